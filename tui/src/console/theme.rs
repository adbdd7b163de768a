//! Themes: styles by role. Screens name a role, never a colour.
//!
//! Whatever a colour distinguishes is also distinguished by a word or a shape. The default palette
//! is based on Okabe and Ito's, which stays distinct under the common kinds of colour blindness.

pub use bailiwick_client::profile::ThemeName;
use ratatui::style::{Color, Modifier, Style};

/// Roles of style.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Theme {
    /// Whether the console's symbols are replaced with ASCII.
    pub is_ascii: bool,
    pub text: Style,
    pub dim: Style,
    pub heading: Style,
    /// The title of the pane with the focus, and the name of an open record.
    pub title: Style,
    /// A key that can be pressed.
    pub key: Style,
    /// The active tab, and other text that stands out.
    pub accent: Style,
    /// Plain text of the header, with its background.
    pub header: Style,
    pub cursor: Style,
    /// The row or cell under the cursor in a pane that doesn't have the focus.
    pub cursor_off: Style,
    pub marked: Style,
    /// Staged changes.
    pub changed: Style,
    /// A Read grant, shown as `R`.
    pub read: Style,
    /// A Write grant, shown as `W`.
    pub write: Style,
    /// A permit, a held right, gained access or a success, shown with `✓` or `+`.
    pub good: Style,
    pub warn: Style,
    /// A denial, lost access or an error, shown with `✗` or `-`.
    pub bad: Style,
    /// The name of a production environment.
    pub production: Style,
    /// The name of any other environment.
    pub environment: Style,
    pub disabled: Style,
    pub frame: Style,
    /// Frames of the pane with the focus.
    pub frame_on: Style,
}

/// The background of the terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Background {
    #[default]
    Dark,
    Light,
}

impl Theme {
    pub fn new(name: ThemeName, background: Background) -> Self {
        // Okabe and Ito's colours, lightened for a dark background and darkened for a light one.
        // Each has a fallback among the sixteen ANSI colours.
        let colour = |dark: (u32, Color), light: (u32, Color)| {
            let (rgb, ansi) = if background == Background::Light { light } else { dark };
            match name {
                ThemeName::Default => Color::from_u32(rgb),
                ThemeName::Sixteen => ansi,
                ThemeName::Monochrome | ThemeName::Ascii => Color::Reset,
            }
        };
        let dim = colour((0x8a8f98, Color::Reset), (0x5f6670, Color::Reset));
        let accent = colour((0xa5a8f5, Color::LightBlue), (0x4547b8, Color::Blue));
        let bad = colour((0xeb6e32, Color::LightRed), (0xb53a00, Color::Red));
        let on_bad = colour((0x141414, Color::Black), (0xffffff, Color::White));
        let on_cursor = colour((0xf0f2f5, Color::White), (0x14171c, Color::White));

        // Each role has a colour, and modifiers for themes with and without colours.
        let is_plain = matches!(name, ThemeName::Monochrome | ThemeName::Ascii);
        let role = |colour: Color, coloured: Modifier, plain: Modifier| {
            Style::new().fg(colour).add_modifier(if is_plain { plain } else { coloured })
        };
        let none = Modifier::empty();
        let bold = Modifier::BOLD;
        let underlined = Modifier::UNDERLINED;
        let reversed = Modifier::REVERSED;
        // ANSI dark grey is the background in some palettes, such as Solarized Dark.
        let faint = if name == ThemeName::Default { none } else { Modifier::DIM };

        Self {
            is_ascii: name == ThemeName::Ascii,
            text: Style::new().fg(Color::Reset),
            dim: role(dim, faint, faint),
            heading: role(dim, bold, underlined),
            title: role(Color::Reset, bold, bold),
            key: role(accent, bold, bold),
            accent: role(accent, bold, bold),
            header: role(
                colour((0xf0f2f5, Color::Reset), (0x14171c, Color::Reset)),
                none,
                reversed,
            )
            .bg(colour((0x242933, Color::Reset), (0xeceff4, Color::Reset))),
            cursor: role(on_cursor, bold, reversed)
                .bg(colour((0x2d425c, Color::Blue), (0xcfe0f7, Color::Blue)))
                .remove_modifier(Modifier::DIM | Modifier::CROSSED_OUT),
            cursor_off: Style::new().add_modifier(underlined),
            marked: role(accent, none, bold),
            changed: role(
                colour((0xcc79a7, Color::LightMagenta), (0xa1306f, Color::Magenta)),
                bold,
                bold | underlined,
            ),
            read: role(colour((0x56b4e9, Color::Cyan), (0x0063a3, Color::Blue)), bold, none),
            write: role(
                colour((0xe8d44d, Color::LightYellow), (0x756000, Color::Magenta)),
                bold,
                bold,
            ),
            good: role(colour((0x2fbf9a, Color::Green), (0x00704f, Color::Green)), none, none),
            warn: role(colour((0xe69f00, Color::Yellow), (0x935700, Color::Red)), none, bold),
            bad: role(bad, bold, bold | reversed),
            production: role(on_bad, bold, bold | reversed).bg(bad),
            environment: role(on_bad, bold, bold).bg(accent),
            disabled: role(dim, faint | Modifier::CROSSED_OUT, faint | Modifier::CROSSED_OUT),
            frame: role(colour((0x545a66, Color::Reset), (0xaab0ba, Color::Reset)), faint, faint),
            frame_on: role(accent, none, bold),
        }
    }
}

/// The console's symbols. A symbol accompanies a word and never replaces one: `✓` good, `▲`
/// warning, `✗` bad, `◌` waiting, `±` staged, `●` marked, `★` the default, `◑` in part.
const SYMBOLS: &str = "▸→›●±…★◑✓╭╮╰╯▲✗◌·─│▅▆▁▂▃▄▇█µ↑↓▾¦×▏▎▍▌▋▊▉░┃┼┬┴├┤↳←";
/// The ASCII replacement for each of [`SYMBOLS`], in the same order.
const ASCII_SYMBOLS: &str = ">>>*~~=%+++++!x?--|||..::##u^vv|x|||####.|+++++><";

/// The ASCII replacement for a symbol. Other characters, such as the letters of names, have none.
pub fn ascii(symbol: &str) -> Option<char> {
    let mut pairs = SYMBOLS.chars().zip(ASCII_SYMBOLS.chars());
    pairs.find(|(unicode, _)| symbol.starts_with(*unicode)).map(|(_, replacement)| replacement)
}
