//! Opening hours as people write and read them.
//!
//! Windows add up, although people often expect a later one to replace an earlier one. Where that
//! matters, the later window must start with `also`. Like `overnight`, the word is not stored.

use std::str::FromStr;

use super::Opening;
use crate::condition::{Date, DayWindow, Window};

const ALSO: &str = "also ";

/// Hours that someone has written, which may repeat the stored ones in an ambiguous way.
#[derive(Clone, Debug)]
pub struct WrittenOpening {
    pub opening: Opening,
    /// Why the hours are not acceptable as new ones.
    pub ambiguity: Option<InvalidWindow>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidWindow {
    /// The window's position in its list, from 0.
    pub index: usize,
    pub cause: String,
}

impl WrittenOpening {
    /// Parses the windows of a date, or without one the weekly windows.
    pub fn parse(date: Option<Date>, texts: &[String]) -> Result<Self, InvalidWindow> {
        let Some(date) = date else { return Self::parse_weekly(texts) };

        let windows: Vec<DayWindow> = parse_each(texts.iter().map(String::as_str))?;
        let mut checked = windows.iter().zip(texts).enumerate();
        let ambiguity = checked.find_map(|(index, (hours, text))| {
            Some(ambiguous(index, text, &hours.check_unambiguous().err()?))
        });
        Ok(Self { opening: Opening::Dated { date, windows }, ambiguity })
    }

    /// The hours, unless they are ambiguous and differ from the stored ones.
    pub fn accept(self, stored: Option<&Opening>) -> Result<Opening, InvalidWindow> {
        match self.ambiguity {
            Some(ambiguity) if stored != Some(&self.opening) => Err(ambiguity),
            Some(_) | None => Ok(self.opening),
        }
    }

    fn parse_weekly(texts: &[String]) -> Result<Self, InvalidWindow> {
        let bare = texts.iter().map(|text| text.trim().trim_start_matches(ALSO));
        let windows: Vec<Window> = parse_each(bare)?;

        let ambiguity = texts.iter().enumerate().find_map(|(index, text)| {
            Some(ambiguous(index, text, &check_weekly(&windows, index, text).err()?))
        });
        Ok(Self { opening: Opening::Weekly(windows), ambiguity })
    }
}

impl Opening {
    /// The windows, in a form that is never ambiguous.
    pub fn written(&self) -> Vec<String> {
        match self {
            Self::Weekly(windows) => {
                let prefix = |index| earlier_conflict(windows, index).map_or("", |_| ALSO);
                windows.iter().enumerate().map(|(at, it)| format!("{}{it}", prefix(at))).collect()
            }
            Self::Dated { windows, .. } => windows.iter().map(DayWindow::to_string).collect(),
        }
    }
}

/// The earlier window that a reader may expect the one at `index` to replace.
pub(super) fn earlier_conflict(windows: &[Window], index: usize) -> Option<&Window> {
    let later = windows.get(index)?;
    windows.iter().take(index).find(|earlier| earlier.conflicts_with(later))
}

fn check_weekly(windows: &[Window], index: usize, text: &str) -> Result<(), String> {
    windows.get(index).map_or(Ok(()), |window| window.hours().check_unambiguous())?;

    match earlier_conflict(windows, index) {
        Some(earlier) if !text.trim().starts_with(ALSO) => Err(format!(
            "they overlap `{earlier}`: to give a day other hours, omit it from the other window, \
             or to keep both, write `{ALSO}{}`",
            text.trim()
        )),
        Some(_) | None => Ok(()),
    }
}

fn parse_each<'a, W: FromStr<Err = String>>(
    texts: impl Iterator<Item = &'a str>,
) -> Result<Vec<W>, InvalidWindow> {
    let parse =
        |(index, text): (usize, &str)| text.parse().map_err(|cause| InvalidWindow { index, cause });
    texts.enumerate().map(parse).collect()
}

fn ambiguous(index: usize, text: &str, cause: &str) -> InvalidWindow {
    InvalidWindow { index, cause: format!("ambiguous hours `{}`: {cause}", text.trim()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn weekly(text: &str) -> WrittenOpening {
        WrittenOpening::parse(None, &Vec::from_iter(text.split("; ").map(str::to_owned))).unwrap()
    }

    #[test]
    fn ambiguous_hours_are_refused_with_each_meaning_unless_they_are_stored() {
        for (text, usual, literal) in [
            ("Mon-Sat 09:00-05:30", "`09:00-17:30`", "09:00-05:30 overnight"),
            ("Sun 12:30-05:00", "`12:30-17:00`", "12:30-05:00 overnight"),
            ("Sat 9:00-1:00", "`09:00-13:00`", "09:00-01:00"),
            ("Sun 1:00-5:00", "`13:00-17:00`", "01:00-05:00"),
            ("Sun 23:00-18:00", "correct them", "23:00-18:00 overnight"),
            ("Mon-Sat 08:00-20:00; Wed 08:00-12:00", "omit it", "also Wed 08:00-12:00"),
        ] {
            let cause = weekly(text).accept(None).unwrap_err().cause;
            assert!(cause.contains(usual) && cause.contains(&format!("`{literal}`")), "{cause}");

            let stored = weekly(text).opening;
            let exported = stored.written().join("; ");
            assert!(exported.ends_with(literal), "{exported}");
            assert_eq!(weekly(&exported).accept(None).as_ref(), Ok(&stored));
            assert_eq!(weekly(text).accept(Some(&stored)), Ok(stored));
        }
    }

    #[test]
    fn usual_hours_need_no_marker() {
        for text in [
            "Fri 22:00-06:00",
            "Mon-Fri 06:00-02:00",
            "Mon-Sun 00:00-24:00",
            "Sat 09:00-12:00; Sat 12:00-18:00",
            "Mon-Sat 08:00-20:00; Thu 08:00-22:00",
        ] {
            assert_eq!(weekly(text).accept(None).unwrap().written().join("; "), text);
        }
        assert!("Mon 09:00-17:30 overnight".parse::<Window>().is_err());
    }

    #[test]
    fn the_markers_are_not_stored() {
        let opening = weekly("Mon 09:00-05:30 overnight; also Mon 10:00-11:00").opening;
        let stored = r#"{"weekly":["Mon 09:00-05:30","Mon 10:00-11:00"]}"#;

        assert_eq!(serde_json::to_string(&opening).unwrap(), stored);
        assert_eq!(serde_json::from_str::<Opening>(stored).unwrap(), opening);
    }

    #[test]
    fn the_hours_of_a_date_are_checked_too() {
        let parse = |text: &str| {
            WrittenOpening::parse("2027-12-24".parse().ok(), &[text.to_owned()])?.accept(None)
        };
        assert!(parse("09:00-04:00").is_err_and(|it| it.cause.contains("`09:00-16:00`")));
        assert!(parse("09:00-04:00 overnight").is_ok());
    }
}
