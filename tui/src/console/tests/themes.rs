//! One dump with styles for each theme, because snapshots of text don't show styles.

use std::sync::Arc;

use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier};

use super::driver::Driver;
use crate::console::screens::view;
use crate::console::theme::{Background, Theme, ThemeName};

fn drawn(theme: ThemeName) -> Buffer {
    let mut driver = Driver::settled();
    driver.size(100, 20);
    driver.model.theme = Theme::new(theme, Background::Dark);
    driver.press("4 end enter down w v down");
    let mut terminal = Terminal::new(TestBackend::new(100, 20)).expect("a screen in memory");
    terminal.draw(|frame| view(&driver.model, frame)).expect("it draws").buffer.clone()
}

/// Each line, then its runs of style: from which column on, and which.
fn styled(buffer: &Buffer) -> String {
    let mut out = String::new();
    for y in 0..buffer.area.height {
        let mut line = String::new();
        let mut runs = Vec::new();
        let mut last = None;
        for x in 0..buffer.area.width {
            let cell = buffer.cell((x, y)).expect("inside");
            line.push_str(cell.symbol());
            let style = (cell.fg, cell.bg, cell.modifier);
            if last != Some(style) {
                runs.push(format!("{x}:{}/{}/{:?}", cell.fg, cell.bg, cell.modifier));
                last = Some(style);
            }
        }
        out.push_str(&format!("{}\n    {}\n", line.trim_end(), runs.join(" ")));
    }
    out
}

#[test]
fn each_theme_matches_its_snapshot() {
    for (name, theme) in [
        ("default", ThemeName::Default),
        ("16", ThemeName::Sixteen),
        ("mono", ThemeName::Monochrome),
        ("ascii", ThemeName::Ascii),
    ] {
        insta::assert_snapshot!(format!("theme-{name}"), styled(&drawn(theme)));
    }
}

/// The contrast of two colours, from 1 to 21, as the Web Content Accessibility Guidelines define
/// it.
fn contrast(one: Color, other: Color) -> f64 {
    let light = |colour: Color| {
        let Color::Rgb(red, green, blue) = colour else {
            panic!("{colour} depends on the terminal")
        };
        let linear = |part: u8| match f64::from(part) / 255.0 {
            part if part <= 0.04045 => part / 12.92,
            part => ((part + 0.055) / 1.055).powf(2.4),
        };
        0.2126 * linear(red) + 0.7152 * linear(green) + 0.0722 * linear(blue) + 0.05
    };
    let (one, other) = (light(one), light(other));
    one.max(other) / one.min(other)
}

#[test]
fn the_default_theme_is_legible_on_a_light_terminal_too() {
    let buffer = drawn(ThemeName::Default);
    let header = (0..buffer.area.width)
        .filter_map(|x| buffer.cell((x, 0)))
        .filter(|cell| cell.symbol().chars().all(char::is_alphanumeric));
    header.for_each(|cell| {
        assert!(
            contrast(cell.fg, cell.bg) >= 3.0,
            "`{}`: {} on {}",
            cell.symbol(),
            cell.fg,
            cell.bg
        )
    });
    let changed = Theme::new(ThemeName::Default, Background::Dark).changed.fg.expect("a colour");
    for ground in [Color::Rgb(255, 255, 255), Color::Rgb(0, 0, 0)] {
        assert!(contrast(changed, ground) >= 3.0, "{changed} on {ground}");
    }
}

#[test]
fn every_colour_of_the_light_theme_is_legible() {
    let it = Theme::new(ThemeName::Default, Background::Light);
    let backgrounds = [
        Color::Rgb(255, 255, 255),
        it.header.bg.expect("a colour"),
        it.cursor.bg.expect("a colour"),
    ];
    for style in
        [it.dim, it.key, it.changed, it.read, it.write, it.good, it.warn, it.bad, it.cursor]
    {
        let colour = style.fg.expect("a colour");
        for (background, least) in backgrounds.into_iter().zip([4.5, 4.5, 4.0]) {
            assert!(contrast(colour, background) >= least, "{colour} on {background}");
        }
    }
}

/// In Solarized Dark, bright black is the background colour, so such text would be invisible.
#[test]
fn the_sixteen_colour_theme_dims_text_without_bright_black() {
    let buffer = drawn(ThemeName::Sixteen);
    assert!(buffer.content().iter().all(|cell| cell.fg != Color::DarkGray));
    assert!(buffer.content().iter().any(|cell| cell.modifier.contains(Modifier::DIM)));
}

#[test]
fn a_long_org_name_is_truncated_to_keep_the_header_badges_visible() {
    for columns in [60, 84, 120] {
        let mut driver = Driver::settled();
        driver.size(columns, 20);
        let org = driver.model.org_record.as_mut().map(Arc::make_mut).expect("the org");
        org.name = "The Harbour and Vale Company of Grocers and Merchants".parse().expect("a name");
        org.active = false;
        (driver.model.target.environment, driver.model.read_only) = ("eu-prod".to_owned(), true);
        let mut terminal =
            Terminal::new(TestBackend::new(columns, 20)).expect("a screen in memory");
        let buffer =
            terminal.draw(|frame| view(&driver.model, frame)).expect("it draws").buffer.clone();
        let header: String =
            (0..columns).filter_map(|x| buffer.cell((x, 0))).map(|cell| cell.symbol()).collect();
        assert!(
            ["… EU-PROD ", " SUSPENDED ", " READ-ONLY "].iter().all(|part| header.contains(part)),
            "{header}"
        );
        let production = driver.model.theme.production.bg;
        assert!(buffer.content().iter().any(|cell| Some(cell.bg) == production), "{header}");
    }
}

#[test]
fn the_monochrome_theme_uses_no_colour_and_the_ascii_theme_only_ascii() {
    for theme in [ThemeName::Monochrome, ThemeName::Ascii] {
        let buffer = drawn(theme);
        let plain = |color: Color| color == Color::Reset;
        assert!(buffer.content().iter().all(|cell| plain(cell.fg) && plain(cell.bg)), "{theme:?}");
        assert!(
            buffer.content().iter().any(|cell| cell.modifier.contains(Modifier::REVERSED)),
            "{theme:?}: the cursor is seen"
        );
    }
    // Names and prose of policy keep their own characters; what the console draws is ASCII.
    for cell in drawn(ThemeName::Ascii).content() {
        assert!(cell.symbol().is_ascii(), "`{}` is drawn under the ASCII theme", cell.symbol());
    }
}
