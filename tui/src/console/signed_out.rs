//! The state of the console while the cluster refuses its credential.

use bailiwick_rpc::api::ApiError;
use ratatui::layout::Rect;

use super::model::Model;
use super::query::QueryKey;
use super::widgets::canvas::{Canvas, wrap};
use crate::api::CallError;

/// Whether an error can mean that the credential is no longer valid.
fn is_refusal(error: &CallError) -> bool {
    matches!(error, CallError::Refused(_)) || error.code() == ApiError::FORBIDDEN
}

/// Why the credential is refused, if it was accepted before. Any valid credential may ask who it
/// is.
pub fn cause(model: &Model) -> Option<&CallError> {
    model.who.as_ref()?;
    model.requests.error(QueryKey::WhoAmI).filter(|error| is_refusal(error))
}

/// Asks for the identity as soon as a refusal suggests that the credential has become invalid, and
/// reloads everything once it is valid again.
pub fn on_reply(model: &mut Model, was_signed_out: bool, key: QueryKey, error: Option<&CallError>) {
    if cause(model).is_some() {
        return;
    }
    if was_signed_out {
        model.requests.restart();
        return;
    }

    let is_poll_refused =
        matches!(key, QueryKey::Watch | QueryKey::Status) && error.is_some_and(is_refusal);
    let is_identity_requested = model.requests.since(QueryKey::WhoAmI).is_some();
    if is_poll_refused && !is_identity_requested {
        model.requests.forget(QueryKey::WhoAmI);
    }
}

/// Draws the cause and the remedy in place of a screen, whose data the user may no longer see.
pub fn draw(model: &Model, cause: &CallError, canvas: &mut Canvas<'_>, area: Rect) {
    let cause = match (&model.health.sign_in_problem, cause) {
        (Some(problem), _) => problem.clone(),
        (None, CallError::Api(error)) => error.message.clone(),
        (None, other) => other.to_string(),
    };
    let remedy = format!(
        "Ask an owner to restore your access, or press {} to sign in with an invitation code. If \
         you use single sign-on, run `bailiwick login --sso` for this profile in another \
         terminal: the console then continues, with your pending changes.",
        model.keymap.key(None, super::switch::BINDING.name)
    );

    let inner = canvas.titled(area, "Signed out", "", true);
    let inner = Rect { x: inner.x + 2, width: inner.width.saturating_sub(4), ..inner };

    let paragraphs =
        [(&*cause, model.theme.bad), ("", model.theme.text), (&*remedy, model.theme.text)];
    let lines = paragraphs.into_iter().flat_map(|(text, style)| {
        wrap(text, usize::from(inner.width).max(1)).into_iter().map(move |line| (line, style))
    });
    canvas.lines(inner, &lines.collect::<Vec<_>>());
}
