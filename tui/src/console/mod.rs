//! The console: a terminal application in which an operator sees and changes who may do what, and
//! watches the cluster.
//!
//! It is built like an Elm program: `model` is a plain value, `update` is the one pure function
//! that changes it, and `runtime` owns the connection to the cluster, the clock and the terminal.
//! Each screen is a value in a file of its own (`screen`, `screens`). `query` asks for the data
//! that a screen shows and keeps it fresh. `stage` holds, previews and sends the changes that are
//! made on a screen. Read the modules in this order: `screen`, `keys`, `query`, `stage`, `model`,
//! `update`, one of `screens`, `runtime`.

mod abilities;
mod built_ins;
mod command_line;
mod effect;
mod filter;
mod health;
mod keys;
mod links;
mod listing;
mod lookup;
mod model;
mod mouse;
mod names;
mod navigation;
mod places;
mod query;
mod reasons;
mod runtime;
mod screen;
mod screens;
mod sign_in;
mod signed_out;
mod stage;
mod start;
mod switch;
mod terminal;
mod text_input;
mod theme;
mod tour;
mod update;
mod widgets;

#[cfg(test)]
mod tests;

pub use start::start;
