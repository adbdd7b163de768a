//! How messages name the options of an import.

use bailiwick_policy::name::abbreviate;

/// How the caller passes options, so that a message can show the remedy in that form.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum OptionSyntax {
    #[default]
    Flags,
    QueryParameters,
    /// The fields of the console's form.
    Form,
}

impl OptionSyntax {
    /// `--base-path` or `base_path`.
    pub(crate) fn name(self, flag: &str) -> String {
        match self {
            Self::Flags => format!("--{flag}"),
            Self::QueryParameters => flag.replace('-', "_"),
            Self::Form => match flag {
                "map" | "ignore" | "label" => "Columns".to_owned(),
                "default" => "Defaults".to_owned(),
                "code-from-name" => "Name and code".to_owned(),
                "create-zones" => "Zone (create new)".to_owned(),
                "create-concepts" => "Concept (create new)".to_owned(),
                _ => {
                    flag.get(..1).unwrap_or_default().to_uppercase()
                        + &flag.get(1..).unwrap_or_default().replace('-', " ")
                }
            },
        }
    }

    /// An option that is turned on, in backticks.
    pub(crate) fn switch(self, flag: &str) -> String {
        match self {
            Self::QueryParameters => self.option(flag, "true"),
            Self::Flags | Self::Form => format!("`{}`", self.name(flag)),
        }
    }

    /// Tells the caller to turn on an option that the console offers as the use of a column.
    pub(crate) fn advise_column_use(self, flag: &str) -> String {
        match self {
            Self::Form => format!("import the column as {}", self.switch(flag)),
            Self::Flags | Self::QueryParameters => format!("add {}", self.switch(flag)),
        }
    }

    /// An option with its value, in backticks. The value is quoted for a shell or encoded for a
    /// URL.
    pub(crate) fn option(self, flag: &str, value: &str) -> String {
        self.exact_option(flag, &abbreviate(value))
    }

    /// Like [`Self::option`], for a value that must work however long it is.
    pub(crate) fn exact_option(self, flag: &str, value: &str) -> String {
        let name = self.name(flag);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "=:._-".contains(c);
        match self {
            Self::Flags if value.chars().all(is_plain) => format!("`{name} {value}`"),
            Self::Flags => format!("`{name} '{}'`", value.replace('\'', "'\\''")),
            Self::Form => format!("`{value}` under {name}"),
            Self::QueryParameters => {
                let value = percent_encoding::utf8_percent_encode(value, QUERY_VALUE);
                format!("`{name}={value}`")
            }
        }
    }
}

const QUERY_VALUE: &percent_encoding::AsciiSet =
    &percent_encoding::NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b':');
