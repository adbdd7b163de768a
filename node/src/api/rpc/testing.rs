//! Calls the RPC services without a listener.

use std::collections::BTreeMap;

use bailiwick_rpc::api::{Admin, ApiError, Browse, Check, Reports};
use bailiwick_rpc::identity::CallerIdentity;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tarpc::server::Serve;

use super::Adapter;
use crate::service::Service;

/// Sends a request as the first of a new connection. `request` is the JSON form of a request of
/// the named service, such as `{"Lint": {"org": "acme"}}` for `browse`.
pub async fn call<Reply: DeserializeOwned>(
    service: &Service,
    caller: &CallerIdentity,
    name: &str,
    request: Value,
) -> Result<Reply, ApiError> {
    let _session = service
        .open_session(caller)
        .map_err(|error| ApiError::new("unauthenticated", error.to_string()))?;
    let adapter = Adapter { service: service.clone(), caller: caller.clone() };
    let response = match name {
        "check" => Box::pin(respond(Check::serve(adapter), request)).await,
        "admin" => Box::pin(respond(Admin::serve(adapter), request)).await,
        "browse" => Box::pin(respond(Browse::serve(adapter), request)).await,
        "reports" => Box::pin(respond(Reports::serve(adapter), request)).await,
        other => panic!("unknown RPC service `{other}`"),
    };
    // A response is an enum with one variant for each method.
    let mut variant: BTreeMap<String, Result<Reply, ApiError>> =
        rmp_serde::from_slice(&response).unwrap();
    variant.pop_first().unwrap().1
}

async fn respond<S>(server: S, request: Value) -> Vec<u8>
where
    S: Serve<Req: DeserializeOwned, Resp: Serialize>,
{
    let decoded = serde_json::from_value::<S::Req>(request.clone());
    let decoded = decoded.unwrap_or_else(|error| panic!("{request}: {error}"));
    let response = server.serve(tarpc::context::current(), decoded).await.unwrap();
    rmp_serde::to_vec_named(&response).unwrap()
}
