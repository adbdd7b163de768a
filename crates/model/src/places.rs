//! Places, their trees and labels, and the ways to select them.

pub mod labels;
pub mod mentions;
pub mod place;
pub mod place_set;
pub mod reach;
pub mod selector;
pub mod tree;
