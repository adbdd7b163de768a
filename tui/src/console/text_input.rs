//! A line of text that is being typed.
//!
//! A text that was there before is selected, as in the forms of a browser: the first character
//! typed replaces it, and moving the cursor keeps it.

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers};
use tui_input::backend::crossterm::to_input_request;
use tui_input::{Input, InputRequest};

/// Maximum number of characters in a line: as many as a description may have.
pub const LINE_CHARS_MAX: usize = 4_000;

#[derive(Clone, Debug, Default)]
pub struct TextInput {
    pub input: Input,
    /// Whether what is typed next takes the text's place.
    pub selected: bool,
}

impl TextInput {
    /// Creates a line with a selected text. A text that ends with `/` is a prefix to be continued,
    /// so it is not selected.
    pub fn new(text: impl Into<String>) -> Self {
        let input = Input::new(text.into());
        let selected = !input.value().is_empty() && !input.value().ends_with('/');
        Self { input, selected }
    }

    pub fn value(&self) -> &str {
        self.input.value()
    }

    /// Selects the text: what is typed next takes its place.
    pub fn select(&mut self) {
        self.selected = !self.value().is_empty();
    }

    /// Inserts a text at the cursor. Returns false if the line has no room for all of it, and then
    /// inserts nothing: a part might name something else.
    pub fn insert(&mut self, text: &str) -> bool {
        let kept_chars = if self.selected { 0 } else { self.value().chars().count() };
        if kept_chars + text.chars().count() > LINE_CHARS_MAX {
            return false;
        }

        let was_selected = std::mem::take(&mut self.selected);
        if was_selected && !text.is_empty() {
            self.input.reset();
        }
        for character in text.chars() {
            self.input.handle(InputRequest::InsertChar(character));
        }
        true
    }

    /// Handles a key. Returns true if the text has changed.
    pub fn edit(&mut self, key: &KeyEvent) -> bool {
        let Some(request) = request_for(key) else { return false };
        if let InputRequest::InsertChar(character) = request {
            return self.insert(character.encode_utf8(&mut [0; 4]));
        }

        // A deletion removes the whole selection. Any other key only ends the selection.
        let is_deletion = matches!(
            request,
            InputRequest::DeletePrevChar
                | InputRequest::DeleteNextChar
                | InputRequest::DeletePrevWord
        );
        let was_selected = std::mem::take(&mut self.selected);
        if was_selected && is_deletion {
            self.input.reset();
            return true;
        }

        self.input.handle(request).is_some_and(|changed| changed.value)
    }
}

/// The editing operation that a key stands for.
fn request_for(key: &KeyEvent) -> Option<InputRequest> {
    // The character already reflects Shift.
    let key = KeyEvent { modifiers: key.modifiers - KeyModifiers::SHIFT, ..*key };
    match (key.code, key.modifiers) {
        // By default Ctrl-U would also delete the text after the cursor.
        (KeyCode::Char('u'), KeyModifiers::CONTROL) => Some(InputRequest::DeleteFromStart),
        _ => to_input_request(&Event::Key(key)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(line: &mut TextInput, code: KeyCode) -> bool {
        line.edit(&KeyEvent::new(code, KeyModifiers::NONE))
    }

    #[test]
    fn typing_replaces_the_selected_text() {
        let mut line = TextInput::new("north-7");
        assert!(typed(&mut line, KeyCode::Char('z')) && typed(&mut line, KeyCode::Char('o')));
        assert_eq!(line.value(), "zo");
        line.select();
        assert!(typed(&mut line, KeyCode::Backspace));
        assert_eq!(line.value(), "");
    }

    #[test]
    fn moving_the_cursor_keeps_the_text() {
        let mut line = TextInput::new("north");
        assert!(!typed(&mut line, KeyCode::End));
        typed(&mut line, KeyCode::Char('!'));
        assert_eq!(line.value(), "north!");
    }

    #[test]
    fn text_beyond_the_length_limit_is_rejected() {
        let mut line = TextInput::default();
        assert!(!line.insert(&"x".repeat(LINE_CHARS_MAX + 1)));
        assert_eq!(line.value(), "", "a part might name something else");
        assert!(line.insert(&"x".repeat(LINE_CHARS_MAX)));
        assert!(!typed(&mut line, KeyCode::Char('y')));
    }
}
