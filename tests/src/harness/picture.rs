//! Renders a terminal screen as an SVG picture, in its colours.

use anstyle::{Ansi256Color, Color, RgbColor, Style};

fn colour(of: vt100::Color) -> Option<Color> {
    match of {
        vt100::Color::Default => None,
        vt100::Color::Idx(number) => Some(Ansi256Color(number).into()),
        vt100::Color::Rgb(red, green, blue) => Some(RgbColor(red, green, blue).into()),
    }
}

fn style(cell: &vt100::Cell) -> Style {
    let (front, back) = (colour(cell.fgcolor()), colour(cell.bgcolor()));
    let (front, back) = if cell.inverse() { (back, front) } else { (front, back) };
    let style = Style::new().fg_color(front).bg_color(back);
    if cell.bold() { style.bold() } else { style }
}

/// Returns the SVG of a screen.
pub fn picture(screen: &vt100::Screen) -> String {
    let (rows, columns) = screen.size();
    let mut text = String::new();
    for row in 0..rows.get() {
        let mut now = Style::new();
        for cell in (0..columns.get())
            .filter_map(|column| screen.cell(row, column))
            .filter(|cell| !cell.is_wide_continuation())
        {
            let next = style(cell);
            if next != now {
                text += &format!("{now:#}{next}");
                now = next;
            }
            text.push_str(if cell.has_contents() { cell.contents() } else { " " });
        }
        text += &format!("{now:#}\n");
    }
    anstyle_svg::Term::new().render_svg(&text)
}
