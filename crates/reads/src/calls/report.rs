//! The report of which endpoints some stores and applications have called.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::{Viewer, visible};
use bailiwick_policy::ids::{EndpointId, ObjectId, OrgCode};
use bailiwick_policy::report::calls::{Caller, CallsQuery, EndpointCalls};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{CalledEndpoint, CallsReply, CallsRequest};

use super::{collect, select_callers, start_of_period};
use crate::{Context, Read};

/// The number of callers that a row names.
const EXAMPLES: usize = 3;

impl Read for CallsRequest {
    fn size(&self) -> usize {
        (self.callers.stores.len() + self.callers.applications.len()) * size_of::<Caller>()
    }

    async fn serve(self, cx: Context) -> Result<CallsReply, Error> {
        let snapshot = cx.snapshot(&self.at).await?;
        let org = snapshot.caller.resolve_org(self.org)?;
        let viewer = snapshot.viewer()?;
        let view = snapshot.read.view.clone();

        let select = {
            let view = view.clone();
            let viewer = viewer.clone();
            let org = org.clone();
            let selection = self.callers;
            move || select_callers(&view.state, &viewer, &org, &selection)
        };
        let callers = cx.run_blocking(select).await?;
        if callers.is_empty() {
            return Err(Error::NotFound(
                "no store or application matches the selection".to_owned(),
            ));
        }

        let query = CallsQuery { callers, endpoints: Vec::new() };
        let since = start_of_period(self.since, snapshot.now)?;
        let (results, coverage) = collect(&cx, &org, std::slice::from_ref(&query), since).await?;

        let mut reply = CallsReply::default();
        reply.coverage = coverage;
        reply.now = cx.now();
        reply.revision = view.revision;
        (reply.stores, reply.applications) = count(&query.callers);

        let add_rows = move || {
            for calls in results.into_iter().flatten() {
                let name = name(&view.state, &viewer, &org, &calls.endpoint);
                reply.rows.push(row(calls, name, &query.callers));
            }
            Ok(reply)
        };
        cx.run_blocking(add_rows).await
    }
}

fn row(calls: EndpointCalls, name: String, selected: &[Caller]) -> CalledEndpoint {
    let callers = || calls.callers.iter().filter_map(|position| selected.get(position));
    let (stores, applications) = count(callers());
    let examples = callers().take(EXAMPLES).cloned().collect();

    CalledEndpoint {
        endpoint: calls.endpoint,
        name,
        last: calls.last,
        stores,
        applications,
        examples,
    }
}

/// The numbers of stores and of applications.
fn count<'a>(callers: impl IntoIterator<Item = &'a Caller>) -> (u64, u64) {
    callers.into_iter().fold((0, 0), |(stores, applications), caller| match caller {
        Caller::Store(_) => (stores + 1, applications),
        Caller::Application(_) => (stores, applications + 1),
    })
}

/// The endpoint as the catalogue shows it, if the viewer sees it there.
fn name(state: &State, viewer: &Viewer, org: &OrgCode, id: &EndpointId) -> String {
    let endpoint = state.orgs.get(org).and_then(|org| org.endpoints.get(id));
    let is_visible = visible(viewer, state, &ObjectId::Endpoint(org.clone(), id.clone()));

    match endpoint.filter(|_| is_visible) {
        Some(endpoint) => format!("{} {}", endpoint.method, endpoint.template),
        None => id.to_string(),
    }
}
