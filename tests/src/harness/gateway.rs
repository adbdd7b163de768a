//! A gateway as nodes see it. It asks by HTTP as nginx does, and by gRPC as Envoy does, with
//! messages made from Envoy's published definitions. The module also has an identity provider that
//! signs tokens.

use std::collections::HashMap;
use std::path::Path;

use bailiwick_pdp::http::envoy::*;
use bailiwick_pdp::http::grpc::frame;
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::Revision;
use bailiwick_policy::issuer::{Algorithm, KeyNumbers, PublicKey};
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::api::CheckReply;
use bailiwick_rpc::token::Token;
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use prost::Message;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value as Json, json};

use super::ask::code;
use super::caller::Caller;
use super::web::Web;

/// What a [`Gateway`] declares that its API enforces.
const OBLIGATIONS: &str = "omit_pci,mask,own_only,places,empty";

/// A call that a gateway asks about.
#[derive(Clone, Copy, Debug, Default)]
pub struct Asked<'a> {
    pub method: &'a str,
    pub path: &'a str,
    /// The header `Authorization`.
    pub authorization: Option<&'a str>,
    /// The subject that the gateway believes the caller to be.
    pub subject: Option<&'a str>,
}

/// A node's answer, over HTTP or gRPC.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Answered {
    /// The HTTP status that the gateway acts on.
    pub status: u16,
    /// The caller's subject, as determined by the node.
    pub subject: Option<String>,
    /// The rest of the answer, as the rpc service would return it.
    pub reply: CheckReply,
}

impl Answered {
    fn new(status: u16, header: impl Fn(&str) -> Option<String>) -> Self {
        let list = |name: &str| {
            header(name).map_or_else(Vec::new, |text| {
                text.split(',').filter(|word| !word.is_empty()).map(str::to_owned).collect()
            })
        };
        let reply = CheckReply {
            reason: header("x-bailiwick-reason").unwrap_or_default(),
            obligations: list("x-bailiwick-obligations"),
            places: list("x-bailiwick-places"),
            would_deny: header("x-bailiwick-would-deny"),
            ..CheckReply::default()
        };
        Self {
            status,
            subject: header("x-bailiwick-subject").filter(|subject| !subject.is_empty()),
            reply,
        }
    }
}

/// A gateway that asks one node.
#[derive(Clone)]
pub struct Gateway {
    web: Web,
    key: Option<String>,
}

impl Gateway {
    /// A gateway that identifies itself with this key, or that has none.
    pub fn new(address: &str, ca: &Path, key: Option<&Token>) -> Self {
        Self { web: Web::new(address, Some(ca)), key: key.map(|key| key.reveal().to_owned()) }
    }

    /// The key of a new enforcement point of an org, and the revision from which nodes know it.
    pub async fn credential(operator: &Caller, org: &str) -> (Token, Revision) {
        let (token, id) = (Token::generate(), format!("{org}-gateway"));
        let kind = CredentialKind::EnforcementPoint { org: code(org), place: None };
        let (_, revision) = operator
            .change(&Command::CreateCredential {
                id: code(&id),
                label: code(&id),
                kind,
                secret: Secret::TokenHash(token.hash()),
            })
            .await;
        (token, revision)
    }

    /// Asks as nginx does.
    pub async fn nginx(&self, asked: Asked<'_>) -> Result<Answered, String> {
        let headers = [
            ("x-original-method", Some(asked.method)),
            ("x-original-uri", Some(asked.path)),
            ("x-bailiwick-key", self.key.as_deref()),
            ("authorization", asked.authorization),
            ("x-bailiwick-subject", asked.subject),
        ];
        let headers: Vec<(&str, &str)> =
            headers.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        let route = format!("/authorize/obligations={OBLIGATIONS}/original/trust=subject");
        let reply = self.web.send("GET", &route, &headers, "").await?;
        Ok(Answered::new(reply.status, |name| reply.header(name)))
    }

    /// Asks as Envoy does.
    pub async fn envoy(&self, asked: Asked<'_>) -> Result<Answered, String> {
        let headers = asked
            .authorization
            .map(|value| ("authorization".to_owned(), value.to_owned()))
            .into_iter()
            .collect();
        let http = HttpRequest {
            method: asked.method.to_owned(),
            path: asked.path.to_owned(),
            headers,
            ..HttpRequest::default()
        };
        let context: HashMap<String, String> = asked
            .subject
            .map(|subject| ("subject".to_owned(), subject.to_owned()))
            .into_iter()
            .chain([("obligations".to_owned(), OBLIGATIONS.to_owned())])
            .collect();
        self.envoy_about(http, context, Peer::default()).await
    }

    /// Like [`envoy`](Self::envoy), with every field of the request that a node reads.
    pub async fn envoy_about(
        &self,
        http: HttpRequest,
        context_extensions: HashMap<String, String>,
        source: Peer,
    ) -> Result<Answered, String> {
        let attributes = Some(AttributeContext {
            request: Some(Request { http: Some(http) }),
            context_extensions,
            source: Some(source),
        });
        let mut headers = vec![("content-type", "application/grpc"), ("te", "trailers")];
        headers.extend(self.key.as_deref().map(|key| ("x-bailiwick-key", key)));
        let reply = self
            .web
            .send(
                "POST",
                "/envoy.service.auth.v3.Authorization/Check",
                &headers,
                frame(&CheckRequest { attributes }),
            )
            .await?;
        if reply.trailers.get("grpc-status").is_none_or(|status| status != "0") {
            return Err(format!("{reply:?}"));
        }
        let answer = reply.body.get(5..).map(CheckResponse::decode).ok_or("no answer")?;
        Ok(of_envoy(&answer.map_err(|why| why.to_string())?))
    }
}

fn of_envoy(answer: &CheckResponse) -> Answered {
    let code = answer.status.as_ref().map_or(-1, |status| status.code);
    let (status, headers) = match &answer.http_response {
        Some(HttpResponse::Ok(ok)) => (200, &ok.headers),
        Some(HttpResponse::Denied(denied)) => {
            (denied.status.as_ref().map_or(0, |status| status.code), &denied.headers)
        }
        None => panic!("an answer without a response: {answer:?}"),
    };
    assert_eq!(
        code == 0,
        status == 200,
        "Envoy lets through by the code, and callers see the status: {answer:?}"
    );
    let header = |name: &str| {
        headers
            .iter()
            .filter_map(|option| option.header.as_ref())
            .find(|header| header.key == name)
            .map(|header| header.value.clone())
    };
    Answered::new(u16::try_from(status).expect("an HTTP status"), header)
}

/// An identity provider with one key.
pub struct Identity {
    pub issuer: String,
    pub key_id: String,
    signs: EcdsaKeyPair,
}

fn part(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

impl Identity {
    /// Creates a provider with a new P-256 key.
    pub fn new(issuer: &str, key_id: &str) -> Self {
        let key =
            EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new())
                .expect("a key");
        let signs = EcdsaKeyPair::from_pkcs8(
            &ECDSA_P256_SHA256_FIXED_SIGNING,
            key.as_ref(),
            &SystemRandom::new(),
        )
        .expect("the same");
        Self { issuer: issuer.to_owned(), key_id: key_id.to_owned(), signs }
    }

    /// The coordinates of the public key's point, in base64.
    fn point(&self) -> [String; 2] {
        // The first byte says that both coordinates follow.
        let (x, y) = self.signs.public_key().as_ref()[1..].split_at(32);
        [x, y].map(part)
    }

    /// The public key.
    pub fn public(&self) -> PublicKey {
        let [x, y] = self.point().map(|number| number.as_str().into());
        PublicKey {
            id: Some(self.key_id.as_str().into()),
            algorithm: Some(Algorithm::ES256),
            numbers: KeyNumbers::P256 { x, y },
            issuer: None,
        }
    }

    /// The public key as a JSON Web Key Set, as issuers publish it.
    pub fn jwks(&self) -> Json {
        let [x, y] = self.point();
        json!({"keys": [{"kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": self.key_id, "x": x, "y": y}]})
    }

    /// The claims of a token for the audience `api` that expires in `seconds` seconds. Claims in
    /// `more` replace these.
    pub fn claims(&self, seconds: i64, more: &Json) -> Json {
        let now = std::time::SystemTime::now()
            .duration_since(std::time::UNIX_EPOCH)
            .expect("after 1970")
            .as_secs();
        let now = i64::try_from(now).expect("a time");
        let mut all = json!({"iss": self.issuer, "aud": "api", "iat": now, "exp": now + seconds});
        all.as_object_mut()
            .expect("an object")
            .extend(more.as_object().expect("an object").clone());
        all
    }

    /// The value of an `Authorization` header, `Bearer TOKEN`, for a token with these
    /// [`claims`](Self::claims).
    pub fn bearer(&self, seconds: i64, more: Json) -> String {
        let header = json!({"typ": "JWT", "alg": "ES256", "kid": self.key_id});
        let signed = format!(
            "{}.{}",
            part(header.to_string()),
            part(self.claims(seconds, &more).to_string())
        );
        let signature = self.signs.sign(&SystemRandom::new(), signed.as_bytes()).expect("signed");
        format!("Bearer {signed}.{}", part(signature.as_ref()))
    }
}
