//! Reads a token from a file or a text.

use std::path::Path;

use bailiwick_rpc::token::Token;

use crate::exit::CliError;

pub(crate) fn read_token(file: &Path) -> Result<Token, CliError> {
    if file.to_string_lossy().starts_with("bw_") && !file.exists() {
        let message = "expected the path of a token file, but got a token: save it in a file, or \
                       set BAILIWICK_TOKEN";
        return Err(CliError::Local(message.to_owned()));
    }
    let text = bailiwick_text::read(file)
        .map_err(|error| CliError::Local(format!("{}: {error}", file.display())))?;
    parse_token(&text).map_err(|error| CliError::Local(format!("{}: {error}", file.display())))
}

/// Parses a token, and recognises the JWT of an identity provider in its place.
pub(crate) fn parse_token(text: &str) -> Result<Token, String> {
    let text = bailiwick_text::trim(text);
    if text.starts_with("eyJ") && text.split('.').count() == 3 {
        return Err("expected a Bailiwick token, but got a JWT: sign in through the identity \
                    provider with `login --sso` instead"
            .to_owned());
    }
    Token::parse(text).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_in_place_of_its_file_is_not_shown() {
        let token = Token::generate();
        let error = read_token(Path::new(token.reveal())).unwrap_err().to_string();
        assert!(
            !error.contains(token.reveal()) && error.contains("path of a token file"),
            "{error}"
        );
    }
}
