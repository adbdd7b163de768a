//! Obligations that a caller may not enforce. A caller that ignores one would take a limited permit
//! for a full one, so every API that answers with a plain yes or no denies it.

use bailiwick_policy::decide::request::Obligations;

/// The reason for denying a permit with obligations to a caller that would ignore them.
pub(crate) const OBLIGATIONS_UNSUPPORTED: &str = "obligations_unsupported";

/// The reason for denying a permit, unless the caller enforces all its obligations.
pub(crate) fn veto(required: Obligations, enforced: Obligations) -> Option<&'static str> {
    (!enforced.contains(required)).then_some(OBLIGATIONS_UNSUPPORTED)
}

/// The obligation with this name in the API.
pub(crate) fn named(name: &str) -> Option<Obligations> {
    Obligations::all().iter().find(|obligation| obligation.names().eq([name]))
}

/// Parses names that are separated by commas.
pub(crate) fn parse(list: &str) -> Result<Obligations, String> {
    let unknown = |name: &str| {
        let known = Vec::from_iter(Obligations::all().names()).join(",");
        format!("unknown obligation `{name}`: expected some of `{known}`")
    };
    list.split(',').map(|name| named(name).ok_or_else(|| unknown(name))).collect()
}
