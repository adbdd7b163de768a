//! Signing in with an invitation code. The console exits when the form is submitted,
//! and its caller signs in and opens a new console.

use bailiwick_rpc::token::Token;
use ratatui::layout::Rect;

use super::effect::Effects;
use super::keys::Binding;
use super::model::Model;
use super::switch;
use super::widgets::canvas::Canvas;
use super::widgets::dialog::Form;
use super::widgets::form::field::FormField;
use crate::cli::SignIn;

const NOTE: &str = "An owner or admin creates the code by inviting you. For single sign-on, run \
                    `bailiwick login --sso` instead.";

const INVITATION_CODE: FormField =
    FormField::text("Invitation code", "It starts with bw_, and works once.");
const NEW_PROFILE: FormField =
    FormField::text("New profile", "Saves the credential for `bailiwick --profile NAME`.");

#[derive(Clone, Debug, Default)]
pub struct SignInState {
    /// Whether the console has no credential, and therefore sends no requests.
    pub is_required: bool,
    /// The request with which the console has ended.
    pub submitted: Option<SignIn>,
}

pub const BINDING: Binding = Binding::new(
    "sign-in",
    "",
    "",
    "Sign in with an invitation code, as yourself or another user",
    |model, _| open(model),
)
.rowless()
.when(can_sign_in);

fn can_sign_in(model: &Model) -> Result<(), &'static str> {
    if model.read_only { Err("read-only") } else { switch::can_leave(model) }
}

pub fn open(model: &mut Model) {
    // Another user's credential must not silently become the default one.
    let profile = if model.sign_in.is_required { "default" } else { "" };
    form("", profile).reopen(model);
}

/// Opens the form again after the cluster has refused its request.
pub fn open_with_error(model: &mut Model, failed: &SignIn, error: String) {
    Form { error: Some(error), ..form(failed.code.reveal(), &failed.profile) }.reopen(model);
}

fn form(code: &str, profile: &str) -> Form {
    Form::new("Sign in", NOTE, &[(INVITATION_CODE, code), (NEW_PROFILE, profile)], submit)
}

fn submit(model: &mut Model, form: &Form, _: &mut Effects) -> Result<(), String> {
    can_sign_in(model)?;

    let code = Token::parse(form.text(0)).map_err(|error| format!("Invitation code: {error}"))?;
    let profile = form.text(1).to_owned();
    if profile.is_empty() {
        return Err("New profile is required".to_owned());
    }

    model.sign_in.submitted = Some(SignIn { common: model.target.common.clone(), code, profile });
    model.quit = true;
    Ok(())
}

/// Draws the placeholder for every screen of a console without a credential.
pub fn draw(model: &Model, canvas: &mut Canvas<'_>, area: Rect) {
    let advice = format!("Press {} to sign in.", model.keymap.key(None, switch::BINDING.name));
    canvas.centered(area, "You are not signed in", model.theme.warn, &advice);
}
