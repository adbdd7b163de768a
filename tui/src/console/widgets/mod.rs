//! What screens are drawn with: a canvas, tables, dialogs, and what goes round every screen.

pub mod canvas;
pub mod command_form;
pub mod dialog;
pub mod figures;
pub mod grid;
pub mod header;
pub mod help;
pub mod key_bar;
pub mod palette;
pub mod table;
pub mod tabs;
