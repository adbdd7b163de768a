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

    /// An option with its value, in backticks. The value is quoted for a shell or encoded for a
    /// URL.
    pub(crate) fn option(self, flag: &str, value: &str) -> String {
        let name = self.name(flag);
        let value = abbreviate(value);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "=:._-".contains(c);
        match self {
            Self::Flags if value.chars().all(is_plain) => format!("`{name} {value}`"),
            Self::Flags => format!("`{name} '{}'`", value.replace('\'', "'\\''")),
            Self::Form => format!("`{value}` under {name}"),
            Self::QueryParameters => {
                let value = percent_encoding::utf8_percent_encode(&value, QUERY_VALUE);
                format!("`{name}={value}`")
            }
        }
    }
}

const QUERY_VALUE: &percent_encoding::AsciiSet =
    &percent_encoding::NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b':');
