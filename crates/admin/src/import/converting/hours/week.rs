//! The hours of each day of the week, and their stored form.

use bailiwick_policy::condition::Window;

pub(super) const DAY_MINUTES: u16 = 24 * 60;
pub(super) const NOON: u16 = DAY_MINUTES / 2;
const DAY_NAMES: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// Minutes from the start of a day. An end after midnight is more than a day.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Span {
    pub from: u16,
    pub to: u16,
}

/// The spans of each day, from Monday.
#[derive(Default)]
pub(super) struct Week([Vec<Span>; 7]);

impl Span {
    pub const ALL_DAY: Self = Self { from: 0, to: DAY_MINUTES };

    pub fn overlaps(self, other: Self) -> bool {
        self.from < other.to && other.from < self.to
    }
}

impl Week {
    pub fn on(&self, day: usize) -> &[Span] {
        self.0.get(day).map(Vec::as_slice).unwrap_or_default()
    }

    pub fn replace(&mut self, day: usize, spans: Vec<Span>) {
        if let Some(held) = self.0.get_mut(day) {
            *held = spans;
        }
    }

    /// One window for each different span, with all its days.
    pub fn windows(&self) -> Result<Vec<Window>, String> {
        let mut spans: Vec<Span> = Vec::new();
        for span in self.0.iter().flatten() {
            if !spans.contains(span) {
                spans.push(*span);
            }
        }

        let window = |span: Span| {
            let to = if span.to > DAY_MINUTES { span.to - DAY_MINUTES } else { span.to };
            format!("{} {}-{}", self.days_with(span), clock(span.from), clock(to)).parse()
        };
        spans.into_iter().map(window).collect()
    }

    /// `Mon-Wed|Fri`.
    fn days_with(&self, span: Span) -> String {
        let days = DAY_NAMES.into_iter().enumerate();
        let days = Vec::from_iter(days.filter(|(day, _)| self.on(*day).contains(&span)));

        let runs = days.chunk_by(|(one, _), (next, _)| one + 1 == *next);
        let ranges = runs.map(|run| match run {
            [(_, first), .., (_, last)] => format!("{first}-{last}"),
            _ => run.iter().map(|(_, name)| *name).collect(),
        });
        Vec::from_iter(ranges).join("|")
    }
}

pub(super) fn clock(minutes: u16) -> String {
    format!("{:02}:{:02}", minutes / 60, minutes % 60)
}
