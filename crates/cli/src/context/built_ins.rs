//! Whether a read includes the built-in objects that the organisation does not use.

use bailiwick_rpc::call::{Call, InUse};

use crate::api::{Api, CallError};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BuiltIns {
    All,
    InUse,
}

impl BuiltIns {
    pub(crate) fn all_if(is_asked_for: bool) -> Self {
        if is_asked_for { Self::All } else { Self::InUse }
    }

    /// Sends a read. Nodes that cannot leave out the unused objects return all.
    pub async fn call<C>(self, api: &dyn Api, request: C) -> Result<C::Reply, CallError>
    where
        C: Call + Clone,
        InUse<C>: Call<Reply = C::Reply>,
    {
        if self == Self::InUse
            && let Some(reply) = api.call_if_supported(InUse(request.clone())).await?
        {
            return Ok(reply);
        }
        api.call(request).await
    }

    /// Tells the user of the CLI how to see what is left out.
    pub(crate) fn hint(self) -> Option<&'static str> {
        (self == Self::InUse).then_some("use --built-in to include unused built-in objects")
    }
}
