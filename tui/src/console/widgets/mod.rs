//! What screens are drawn with: a canvas, tables, dialogs, and what goes round every screen.

pub mod canvas;
pub mod chart;
pub mod command_form;
mod confirm;
pub mod dialog;
pub mod figures;
pub mod form;
pub mod grid;
pub mod header;
pub mod help;
pub mod key_bar;
pub mod palette;
pub mod picker;
mod secret;
pub mod table;
pub mod tabs;
