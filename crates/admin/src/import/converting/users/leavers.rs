//! The users that a sync suspends, and the limit that keeps a truncated file from suspending most
//! of an organisation.

use std::collections::HashSet;

use bailiwick_policy::ids::{OrgCode, UserId};
use bailiwick_policy::object::{User, UserType};
use bailiwick_policy::place::Place;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_policy::selector::Selector;

use super::{Existing, JobReader};
use crate::backend::Reader;
use crate::import::converting::notes::{Notes, UserNote, list_users};
use crate::import::converting::rows::users::UserImport;
use crate::import::error::ImportError;
use crate::import::recognising::layout::Layout;

/// By default, a sync stops if its leavers exceed both this number and a tenth of the people in
/// scope.
const LEAVERS_ALWAYS_ALLOWED: u64 = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct Leavers {
    /// The existing users to suspend until somebody resumes them.
    pub(super) suspended: Vec<UserId>,
    /// The users to suspend until a file lists them again.
    pub(super) missing: Vec<UserId>,
    /// The number of active users at the selected stores, or else in the file. Former staff and
    /// joiners would dilute the limit.
    in_scope: u64,
}

impl Leavers {
    pub(super) fn among(people: &[UserImport], existing: &Existing) -> Self {
        let mut leavers = Self::default();
        for person in people {
            let Some(user) = existing.user(person) else { continue };
            leavers.in_scope += u64::from(user.active);
            if person.status_change.is_some_and(|change| !change.active) {
                leavers.suspended.push(user.id.clone());
            }
        }
        leavers
    }

    /// Adds the unlisted staff whose own places have only selected stores. `org` never counts,
    /// because it is the place of head office too.
    pub(super) async fn add_missing(
        &mut self,
        reader: &impl Reader,
        org: &OrgCode,
        selector: &str,
        people: &[UserImport],
        jobs: &JobReader<'_>,
        notes: &mut Notes,
    ) -> Result<(), ImportError> {
        let existing = jobs.existing;
        let mut places = selected_stores(reader, org, selector).await?;
        places.extend(jobs.stores.areas_filled_by(&places));
        let listed: HashSet<&UserId> = people.iter().map(|person| &person.row.id).collect();

        let selected = existing.users.values().filter(|user| is_in_scope(user, &places, existing));
        let mut missing: Vec<UserId> = selected.map(|user| user.id.clone()).collect();
        self.in_scope = missing.len() as u64;
        missing.retain(|id| !listed.contains(id));
        missing.sort();

        for note in [UserNote::Suspended, UserNote::Leaver] {
            for id in &missing {
                notes.users.entry(note).or_default().push(id.to_string());
            }
        }
        self.missing = missing;
        Ok(())
    }

    /// Suspends the missing users like any others, for a cluster that cannot store the difference.
    pub(super) fn forget_reasons(&mut self) {
        self.suspended.append(&mut self.missing);
    }

    pub(crate) fn check_count(&self, notes: &Notes, layout: &Layout) -> Result<(), ImportError> {
        let leavers = notes.users.get(&UserNote::Leaver).map(Vec::as_slice).unwrap_or_default();
        let given = layout.users.sync.as_ref().and_then(|options| options.max_leavers);
        let limit = given.unwrap_or(LEAVERS_ALWAYS_ALLOWED.max(self.in_scope / 10));
        if leavers.len() as u64 <= limit {
            return Ok(());
        }

        Err(ImportError::TooManyLeavers(format!(
            "too many leavers, so nothing was applied: {count} of {} people would be suspended or \
             left without a job ({}), and the limit is {limit}; check that the file is complete, \
             or add {}",
            self.in_scope,
            list_users(leavers),
            layout.syntax.option("max-leavers", &leavers.len().to_string()),
            count = leavers.len(),
        )))
    }
}

/// Whether a sync of these places is expected to list a user.
fn is_in_scope(user: &User, selected: &HashSet<Place>, existing: &Existing) -> bool {
    let places = existing.permanent_places(user);
    (user.active || existing.returning.contains(&user.id))
        && user.user_type != UserType::Owner
        && !existing.service_accounts.contains(&user.id)
        && !places.is_empty()
        && places.iter().all(|place| selected.contains(place))
}

async fn selected_stores(
    reader: &impl Reader,
    org: &OrgCode,
    selector: &str,
) -> Result<HashSet<Place>, ImportError> {
    let invalid = |cause: String| ImportError::InvalidOption {
        option: "where",
        message: format!("is invalid: {cause}"),
    };
    let selector = selector.parse::<Selector>().map_err(|error| invalid(error.to_string()))?;

    let all = List::Stores { zone: None, concept: None, group: None, active: None, below: false };
    let mut stores = HashSet::new();
    for item in reader.list(org, all.selected_by(Some(&selector))).await? {
        if let Item::Store { store, .. } = item {
            stores.insert(Place::Store(store.code.clone()));
        }
    }

    if stores.is_empty() {
        return Err(invalid(selector.matches_nothing().to_string()));
    }
    Ok(stores)
}
