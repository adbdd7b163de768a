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

    /// Sends a read, or its variant that leaves out the unused objects.
    pub async fn call<C>(self, api: &dyn Api, request: C) -> Result<C::Reply, CallError>
    where
        C: Call,
        InUse<C>: Call<Reply = C::Reply>,
    {
        match self {
            Self::All => api.call(request).await,
            Self::InUse => api.call(InUse(request)).await,
        }
    }

    /// Tells the user of the CLI how to see what is left out.
    pub(crate) fn hint(self) -> Option<&'static str> {
        (self == Self::InUse).then_some("use --built-in to include unused built-in objects")
    }
}
