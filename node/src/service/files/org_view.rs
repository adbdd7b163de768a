//! One revision of an organisation as one caller sees it, for work on a blocking thread.

use std::cell::OnceCell;
use std::sync::Arc;

use bailiwick_admin::backend::{CallError, Reader};
use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_policy::authority::visibility::{Viewer, reduced};
use bailiwick_policy::command::Command;
use bailiwick_policy::decide::PolicyView;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_policy::limits::PAGE_ROWS_MAX;
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::Attachment;
use bailiwick_policy::plan::pending_resumptions;
use bailiwick_policy::report::attachments::visible_attachments;
use bailiwick_policy::report::list::{self, Anchor, Item, List, ListQuery};
use bailiwick_policy::state::State;
use bailiwick_reads::browse;
use bailiwick_reads::preview::row_faults;
use bailiwick_rpc::api::{ApiError, ClusterVersion, RowFault};

pub(super) struct OrgView {
    pub view: Arc<PolicyView>,
    pub viewer: Viewer,
    pub org: OrgCode,
    reduced: OnceCell<Option<State>>,
}

impl OrgView {
    pub fn new(view: Arc<PolicyView>, viewer: Viewer, org: OrgCode) -> Self {
        Self { view, viewer, org, reduced: OnceCell::new() }
    }

    /// The state without the objects that the caller may not see.
    pub fn visible_state(&self) -> &State {
        let state = &self.view.state;
        self.reduced.get_or_init(|| reduced(state, &self.viewer)).as_ref().unwrap_or(state)
    }

    pub fn item(&self, id: &ObjectId) -> Option<Item> {
        list::item(&self.view.state, &self.viewer, id)
    }

    /// The attachments of all objects that the caller may see.
    pub fn visible_attachments(&self) -> Vec<Attachment> {
        visible_attachments(&self.view.state, &self.viewer, &self.org, &[], None, 0, usize::MAX)
    }

    /// The opening hours that the caller may see.
    pub fn visible_hours(&self) -> Vec<Hours> {
        let org = self.visible_state().orgs.get(&self.org);
        org.iter().flat_map(|org| org.hours.values()).map(|hours| (**hours).clone()).collect()
    }

    /// All rows of a list that the caller may see.
    pub fn items(&self, list: List) -> Result<Vec<Item>, Error> {
        let mut query = ListQuery {
            org: Some(self.org.clone()),
            list,
            text: String::new(),
            anchor: Anchor::Start,
            limit: PAGE_ROWS_MAX,
        };
        let mut items = Vec::new();
        loop {
            let window = browse::window(&self.view.state, &self.viewer, &query)?;
            let next = window.items.last().filter(|_| window.more_after).map(Item::key);
            items.extend(window.items);
            match next {
                Some(key) => query.anchor = Anchor::After(key),
                None => return Ok(items),
            }
        }
    }
}

impl Reader for OrgView {
    async fn get(&self, id: ObjectId) -> Result<Item, CallError> {
        let not_found = || CallError::new(ApiError::NOT_FOUND, format!("`{id}` not found"));
        self.item(&id).ok_or_else(not_found)
    }

    async fn list(&self, _: &OrgCode, list: List) -> Result<Vec<Item>, CallError> {
        self.items(list).map_err(super::to_call_error)
    }

    async fn attachments(&self, _: &OrgCode) -> Result<Vec<Attachment>, CallError> {
        Ok(self.visible_attachments())
    }

    async fn hours(&self, _: &OrgCode) -> Result<Vec<Hours>, CallError> {
        Ok(self.visible_hours())
    }

    async fn resumptions(&self, org: &OrgCode) -> Result<Vec<ObjectId>, CallError> {
        let org = self.visible_state().orgs.get(org);
        Ok(org.map(|org| pending_resumptions(org)).unwrap_or_default())
    }

    async fn time(&self) -> Result<Tick, CallError> {
        Ok(wall_clock())
    }

    async fn cluster_version(&self) -> Result<ClusterVersion, CallError> {
        Ok(self.view.state.cluster_version)
    }

    async fn caller(&self) -> Result<Option<UserId>, CallError> {
        Ok(self.viewer.user().cloned())
    }

    async fn is_owner(&self) -> Result<bool, CallError> {
        Ok(self.viewer.sees_all(&self.view.state, self.org.as_str()))
    }

    async fn validate_rows(&self, command: &Command) -> Result<Vec<RowFault>, CallError> {
        Ok(row_faults(self.visible_state(), command))
    }
}
