//! Sends RPC requests without a listener.

use std::time::Instant;

use bailiwick_rpc::api::*;
use bailiwick_rpc::call::*;
use bailiwick_rpc::codec::decode;
use bailiwick_rpc::identity::CallerIdentity;
use bailiwick_rpc::limits::DEADLINE_MAX;
use serde::de::DeserializeOwned;
use serde_bytes::ByteBuf;
use serde_json::Value;

use crate::service::Service;

/// Sends a request as the first of a new connection. `name` is `submit`, or that of a read.
/// `request` is in its JSON form, such as `{"org": "acme"}` for `lint`.
pub async fn call<Reply: DeserializeOwned>(
    service: &Service,
    caller: &CallerIdentity,
    name: &str,
    request: Value,
) -> Result<Reply, ApiError> {
    let _session = service
        .open_session(caller)
        .map_err(|error| ApiError::new("unauthenticated", error.to_string()))?;
    let reply = Box::pin(call_encoded(service, caller, name, request)).await?;
    Ok(decode(&reply).unwrap())
}

/// Like [`call`], on a connection that is already open. Returns the encoded reply.
pub(super) async fn call_encoded(
    service: &Service,
    caller: &CallerIdentity,
    name: &str,
    request: Value,
) -> Result<ByteBuf, ApiError> {
    let deadline = Instant::now() + DEADLINE_MAX;
    let reply = match name {
        "submit" => encode_body(&service.submit(caller, parse(request), deadline).await?),
        "check" => encode_body(&service.check(caller, parse(request), deadline).await?),
        "explain" => encode_body(&service.explain(caller, parse(request), deadline).await?),
        _ => Ok(service.call(caller, name, encode_read(name, request), deadline).await?),
    };
    Ok(reply.unwrap())
}

fn encode_read(name: &str, request: Value) -> ByteBuf {
    macro_rules! encode {
        ($($section:ident { $($name:literal: $kind:ty => $reply:ty,)* })*) => {
            match name {
                $($($name => encode_body(&parse::<$kind>(request)).unwrap(),)*)*
                other => panic!("unknown read `{other}`"),
            }
        };
    }
    bailiwick_rpc::with_calls!(encode)
}

fn parse<T: DeserializeOwned>(request: Value) -> T {
    T::deserialize(&request).unwrap_or_else(|error| panic!("{request}: {error}"))
}
