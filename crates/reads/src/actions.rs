//! The rows of action tables and the rules that subjects and user groups have.

use bailiwick_pdp::Error;
use bailiwick_policy::decide::request::Subject;
use bailiwick_policy::ids::lower_store_case;
use bailiwick_policy::report::actions;
use bailiwick_rpc::call::{ActionMatrixReply, ActionMatrixRequest, ActionsReply, ActionsRequest};

use crate::subjects::resolve_org_and_subject;
use crate::{Callers, Context, Read, Snapshot};

impl Read for ActionsRequest {
    fn callers(&self) -> Callers {
        Callers::Subjects
    }

    async fn serve(self, cx: Context) -> Result<ActionsReply, Error> {
        cx.evaluate(self.at.clone(), self, of_subject).await
    }
}

impl Read for ActionMatrixRequest {
    async fn serve(self, cx: Context) -> Result<ActionMatrixReply, Error> {
        cx.evaluate(self.at.clone(), self, matrix).await
    }
}

fn of_subject(snapshot: &Snapshot, request: ActionsRequest) -> Result<ActionsReply, Error> {
    let (code, subject) = resolve_org_and_subject(snapshot, request.org, &request.subject)?;
    let subject = Subject::parse(&subject).map_err(Error::BadRequest)?;

    let state = &snapshot.access().state;
    let place = request.place.map(lower_store_case);
    let place = place.as_deref();
    let is_visible = place.is_none_or(|place| snapshot.caller.viewer.knows_place(state, place));
    let Some(org) = state.orgs.get(&code).filter(|_| is_visible) else { return Ok(Vec::new()) };

    let mut rights = actions::of_subject(state, org, subject, place, request.with_rules);
    if request.with_may_assign {
        rights.extend(actions::assignable(state, org, subject, place));
    }
    Ok(rights)
}

fn matrix(snapshot: &Snapshot, request: ActionMatrixRequest) -> Result<ActionMatrixReply, Error> {
    let state = snapshot.state();
    let code = snapshot.caller.resolve_org(request.org)?;
    let org = state.orgs.get(&code).ok_or_else(|| Error::org_not_found(&code))?;
    Ok(ActionMatrixReply::new(
        actions::matrix(state, org, &snapshot.viewer()?, request.with_rules),
        snapshot.revision(),
    ))
}
