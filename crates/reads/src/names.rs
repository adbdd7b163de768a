//! Looks up the people and places that a caller has typed.

use bailiwick_pdp::Error;
use bailiwick_pdp::check::authorize_check;
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::report::names::Resolver;
use bailiwick_rpc::call::NamesRequest;

use crate::{Callers, Context, Read, Snapshot};

impl Read for NamesRequest {
    /// `look_up` admits the credentials that may send checks.
    fn callers(&self) -> Callers {
        Callers::Any
    }

    /// A revocation names its user.
    fn is_urgent(&self) -> bool {
        true
    }

    fn size(&self) -> usize {
        self.names.iter().map(|name| size_of::<String>() + name.len()).sum()
    }

    async fn serve(self, cx: Context) -> Result<Vec<Vec<String>>, Error> {
        if self.names.len() > PAGE_ROWS_MAX {
            let message = format!("too many names: look up at most {PAGE_ROWS_MAX} at once");
            return Err(Error::BadRequest(message));
        }
        cx.evaluate(self.at.clone(), self, look_up).await
    }
}

fn look_up(snapshot: &Snapshot, request: NamesRequest) -> Result<Vec<Vec<String>>, Error> {
    let viewer = snapshot.viewer()?;
    authorize_check(&viewer)?;
    snapshot.caller.ensure_own_org(request.org.as_ref())?;

    let state = snapshot.whole_state();
    let code = request.org.as_ref().or(viewer.org()).ok_or_else(Error::org_required)?;
    let org = state.orgs.get(code).ok_or_else(|| Error::org_not_found(code))?;

    let resolver = Resolver::new(state, org, &viewer);
    Ok(request.names.iter().map(|name| resolver.meanings(request.kind, name)).collect())
}
