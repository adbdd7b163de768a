//! An identity provider, and the steps that sign in with its ID tokens.
//!
//! | Step | Effect |
//! |---|---|
//! | `sso keys FILE` | Writes the provider's public keys, for `org issuer set` |
//! | `sso issuers ORG` | Lists the issuers that offer single sign-on |
//! | `sso login ORG USER SECONDS` | Signs in with an ID token of that lifetime, and writes `sso.token` |
//! | `sso refresh ORG USER SECONDS`, `sso logout` | Extends or ends the last sign-in |

use bailiwick_client::ClientError;
use bailiwick_rpc::api::{IdToken, SignInRequest};
use bailiwick_rpc::token::Token;
use serde::Serialize;
use serde_json::{Value, json};

use super::shell::Observed;
use super::{Sandbox, shape};
use crate::harness::Identity;

const ISSUER: &str = "https://sso.example.com";
const CLIENT_ID: &str = "bailiwick-cli";
const TOKEN_FILE: &str = "sso.token";

/// The provider, and the secret of the last sign-in.
pub(super) struct Provider {
    identity: Identity,
    /// The number of ID tokens so far. It is their `iat`, which must increase but need not be
    /// recent.
    issued: u64,
    secret: Token,
}

impl Provider {
    pub fn new() -> Self {
        Self { identity: Identity::new(ISSUER, "key-1"), issued: 0, secret: Token::generate() }
    }

    /// Runs a step against the node at `address`.
    pub async fn run(&mut self, sandbox: &Sandbox, address: &str, args: &[&str]) -> Observed {
        let client = sandbox.client_of(vec![address.to_owned()]);
        let write = |file: &str, text: &str| {
            std::fs::write(sandbox.path(file), text).expect("the file is written");
        };
        match args {
            ["keys", file] => {
                write(file, &self.identity.jwks().to_string());
                Observed { result: json!({}), output: Value::Null }
            }
            ["issuers", org] => {
                describe(client.sign_in_issuers(org.parse().expect("a code")).await)
            }
            ["login", org, user, seconds] => {
                self.secret = Token::generate();
                write(TOKEN_FILE, self.secret.reveal());
                describe(client.sign_in(self.request(org, user, seconds)).await)
            }
            ["refresh", org, user, seconds] => {
                describe(client.refresh_sign_in(self.request(org, user, seconds)).await)
            }
            ["logout"] => describe(client.sign_out(self.secret.clone()).await),
            _ => panic!("unknown step: sso {args:?}"),
        }
    }

    fn request(&mut self, org: &str, user: &str, seconds: &str) -> SignInRequest {
        self.issued += 1;
        let session = format!("{:?}", self.secret.hash());
        let claims = json!({"aud": CLIENT_ID, "sub": user, "iat": self.issued, "sid": session});
        let bearer = self.identity.bearer(seconds.parse().expect("a lifetime"), claims);
        SignInRequest {
            org: org.parse().expect("a code"),
            id_token: IdToken(bearer.trim_start_matches("Bearer ").to_owned()),
            token: self.secret.clone(),
        }
    }
}

fn describe(reply: Result<impl Serialize, ClientError>) -> Observed {
    match reply {
        Ok(reply) => {
            let output = json!(reply);
            Observed { result: json!({"json": shape::of(&output)}), output }
        }
        Err(ClientError::Api(error)) => {
            println!("$ sso\n{}", error.message);
            Observed { result: json!({"error": error.code}), output: Value::Null }
        }
        Err(error) => panic!("single sign-on failed: {error}"),
    }
}
