//! Reads objects and lists, filtered by what the caller may see.

use bailiwick_pdp::Error;
use bailiwick_policy::authority::visibility::Viewer;
use bailiwick_policy::credential::{PlatformRole, Principal};
use bailiwick_policy::ids::Tick;
use bailiwick_policy::report::list::{self, ListQuery, Window};
use bailiwick_policy::state::State;
use bailiwick_rpc::api::{GetReply, ListReply, WhoAmI};
use bailiwick_rpc::call::{GetRequest, ListRequest, WhoAmIRequest};

use crate::{Callers, Context, Cost, Read, Snapshot, display_order};

impl Read for WhoAmIRequest {
    fn callers(&self) -> Callers {
        Callers::Any
    }

    fn cost(&self) -> Cost {
        Cost::Free
    }

    async fn serve(self, cx: Context) -> Result<WhoAmI, Error> {
        Ok(whoami(&cx, cx.cluster_time().await))
    }
}

impl Read for ListRequest {
    /// The console and the CLI find the targets of a revocation in lists.
    fn is_urgent(&self) -> bool {
        true
    }

    async fn serve(self, cx: Context) -> Result<ListReply, Error> {
        let mut reply = cx.evaluate(self.at.clone(), self, list).await?;
        cx.add_certificate_expiries(&mut reply.window.items).await?;
        Ok(reply)
    }
}

impl Read for GetRequest {
    fn cost(&self) -> Cost {
        Cost::Lookup(self.at.clone())
    }

    async fn serve(self, cx: Context) -> Result<GetReply, Error> {
        let snapshot = cx.snapshot(&self.at).await?;
        let mut item = list::item(snapshot.state(), &snapshot.viewer()?, &self.id)
            .ok_or_else(|| Error::NotFound(format!("`{}` not found", self.id)))?;
        cx.add_certificate_expiries(std::slice::from_mut(&mut item)).await?;
        Ok(GetReply { item, revision: snapshot.revision(), staleness_ms: snapshot.staleness_ms() })
    }
}

fn whoami(cx: &Context, now: Tick) -> WhoAmI {
    let viewer = cx.viewer();
    let view = cx.latest();

    let (kind, user, application) = match &viewer.principal {
        Principal::Operator => ("operator", None, None),
        Principal::User { user, .. } => ("user", Some(user), None),
        Principal::EnforcementPoint { .. } => ("enforcement_point", None, None),
        Principal::Follower { .. } => ("follower", None, None),
        Principal::Application { application: id, .. } | Principal::Directory { id, .. } => {
            ("application", None, Some(id))
        }
        Principal::Platform(role) => (role.name(), None, None),
        Principal::Invitation { user, .. } => ("invitation", Some(user), None),
    };

    let credential = view.state.credentials.get(&viewer.credential);
    // The audit role can read nothing but the audit log, and sees all of that.
    let sees_all = viewer.principal == Principal::Platform(PlatformRole::Audit)
        || viewer.reads_all(&view.state, viewer.org().map_or("", |org| org.as_str()));

    WhoAmI {
        credential: viewer.credential.to_string(),
        label: viewer.label.to_string(),
        kind: kind.to_owned(),
        org: viewer.principal.org().cloned(),
        user: user.map(ToString::to_string),
        application: application.map(ToString::to_string),
        until: credential.and_then(|credential| credential.bounds.not_after),
        administers: Some(viewer.administers(&view.state)),
        sees_all: Some(sees_all),
        cluster: cx.node().cluster.to_owned(),
        node: cx.node().id,
        now: Some(now),
        cluster_version: Some(view.state.cluster_version),
    }
}

fn list(snapshot: &Snapshot, request: ListRequest) -> Result<ListReply, Error> {
    let viewer = snapshot.viewer()?;
    let window = display_order::window(&request, |query| window(snapshot.state(), &viewer, query))?;
    Ok(ListReply { window, revision: snapshot.revision(), staleness_ms: snapshot.staleness_ms() })
}

/// A window of a list. An invalid selector is the caller's error.
pub fn window(state: &State, viewer: &Viewer, query: &ListQuery) -> Result<Window, Error> {
    list::try_list(state, viewer, query).map_err(|error| Error::BadRequest(error.to_string()))
}
