//! What screens are drawn with: a canvas, tables, dialogs, and what goes round every screen.

pub mod canvas;
pub mod command_form;
pub mod dialog;
pub mod figures;
pub mod header;
pub mod help;
pub mod palette;
pub mod table;
