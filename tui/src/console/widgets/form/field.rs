//! A field of a form: what it is called, what it expects, and its place on the command line.

use std::fmt::Display;
use std::str::FromStr;

use bailiwick_policy::report::list::List;

use crate::parse::parse_lifetime;

/// Values with their descriptions.
pub type Choices = &'static [(&'static str, &'static str)];

#[derive(Clone, Copy, Debug)]
pub struct FormField {
    /// Unique within a form, unless nothing looks the field up.
    pub label: &'static str,
    pub hint: &'static str,
    pub kind: Kind,
    pub argument: Argument,
    /// The flag that the command line has instead if the field is empty.
    pub flag_if_empty: Option<&'static str>,
    /// Whether the field takes several values, separated by commas.
    pub is_list: bool,
    /// Whether an edit of the field replaces a whole list of the record.
    pub is_replacing: bool,
    /// Whether the field is rarely needed. Such fields come last, and Enter submits the form before
    /// them, so that they are reached only with Tab, Down or the mouse.
    pub is_extra: bool,
}

/// What a field contains.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Text,
    /// Text that a function validates.
    Checked(fn(&str) -> Result<(), String>),
    /// One of a few values. The form's own parser has the last word, so it may accept others.
    Choice(Choices),
    /// Like `Choice`, or an action of a rule or an action table, as in `refund/issue`.
    Action(Choices),
    /// The ID of a record of a list.
    Record(fn() -> List),
    /// A bundle that the form's record has now.
    Held,
    /// A permission set that the form's user group has now.
    GroupSet,
    /// `KIND:CODE`, or a code alone if only one zone, concept or store has it.
    Place,
    /// `KIND:ID`, or an ID alone if only one user, application, store or till has it.
    Subject,
    /// The path of an endpoint, or `module:` and a sub-module.
    Resource,
    /// A path on this machine.
    File {
        must_exist: bool,
    },
    /// A date in the future, or a duration.
    Day(Day),
    /// The labels of a store, as `KEY=VALUE`.
    Labels,
}

impl Kind {
    /// Whether only an object that exists, or one of a few values, makes sense in the field.
    pub fn names_existing(self) -> bool {
        matches!(
            self,
            Self::Record(_)
                | Self::Held
                | Self::GroupSet
                | Self::Place
                | Self::Subject
                | Self::Choice(_)
                | Self::Action(_)
        )
    }
}

/// What a date stands for. Access starts and ends by the store's clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Day {
    First,
    Last,
    Due,
}

/// How a value appears in the equivalent command line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Argument {
    Positional,
    Flag(&'static str),
    /// A flag without a value, which is given if the field is `on`.
    Switch(&'static str),
}

impl FormField {
    pub const fn new(label: &'static str, hint: &'static str, kind: Kind) -> Self {
        Self {
            label,
            hint,
            kind,
            argument: Argument::Positional,
            flag_if_empty: None,
            is_list: false,
            is_replacing: false,
            is_extra: false,
        }
    }

    pub const fn text(label: &'static str, hint: &'static str) -> Self {
        Self::new(label, hint, Kind::Text)
    }

    pub const fn parsed<T: FromStr<Err: Display>>(label: &'static str, hint: &'static str) -> Self {
        let check = |text: &str| text.parse::<T>().map(drop).map_err(|error| error.to_string());
        Self::new(label, hint, Kind::Checked(check))
    }

    pub const fn duration(label: &'static str, hint: &'static str) -> Self {
        let check = |text: &str| parse_lifetime(text).map(drop).map_err(|error| error.to_string());
        Self::new(label, hint, Kind::Checked(check))
    }

    pub const fn choice(label: &'static str, hint: &'static str, choices: Choices) -> Self {
        Self::new(label, hint, Kind::Choice(choices))
    }

    pub const fn record(label: &'static str, hint: &'static str, list: fn() -> List) -> Self {
        Self::new(label, hint, Kind::Record(list))
    }

    pub const fn flag(self, flag: &'static str) -> Self {
        Self { argument: Argument::Flag(flag), ..self }
    }

    pub const fn or_else(self, flag: &'static str) -> Self {
        Self { flag_if_empty: Some(flag), ..self }
    }

    pub const fn switch(self, flag: &'static str) -> Self {
        Self { argument: Argument::Switch(flag), ..self }
    }

    pub const fn positional(self) -> Self {
        Self { argument: Argument::Positional, ..self }
    }

    pub const fn list(self) -> Self {
        Self { is_list: true, ..self.replacing() }
    }

    pub const fn replacing(self) -> Self {
        Self { is_replacing: true, ..self }
    }

    pub const fn extra(self) -> Self {
        Self { is_extra: true, ..self }
    }
}

impl PartialEq for FormField {
    fn eq(&self, other: &Self) -> bool {
        (self.label, self.argument) == (other.label, other.argument)
    }
}
