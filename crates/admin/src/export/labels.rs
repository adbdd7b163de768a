//! The columns of a store export that hold labels.

use std::collections::{BTreeSet, HashMap};

use bailiwick_policy::ids::{ObjectId, StoreCode};
use bailiwick_policy::labels::{LABEL_PREFIX, LabelKey, LabelValue, Labels};
use bailiwick_policy::object::Attachment;
use bailiwick_policy::report::list::Item;

/// One column for each key that an exported store has.
pub(super) struct LabelColumns<'a> {
    keys: BTreeSet<&'a LabelKey>,
    by_store: HashMap<&'a StoreCode, &'a Labels>,
}

impl<'a> LabelColumns<'a> {
    pub fn new(items: &[Item], attachments: &'a [Attachment]) -> Self {
        let labelled = attachments.iter().filter_map(|attachment| match &attachment.target {
            ObjectId::Store(_, store) => Some((store, attachment.labels()?)),
            _ => None,
        });
        let mut columns = Self { keys: BTreeSet::new(), by_store: labelled.collect() };
        let exported = items.iter().filter_map(|item| columns.labels_of(item));
        columns.keys = exported.flat_map(|labels| labels.keys()).collect();
        columns
    }

    pub fn headers(&self) -> Vec<String> {
        self.keys.iter().map(|key| format!("{LABEL_PREFIX}{key}")).collect()
    }

    /// The cells of a row, in the order of the headers.
    pub fn values(&self, item: &Item) -> impl Iterator<Item = Option<&LabelValue>> {
        let labels = self.labels_of(item);
        self.keys.iter().map(move |key| labels?.get(*key))
    }

    fn labels_of(&self, item: &Item) -> Option<&'a Labels> {
        let Item::Store { store, .. } = item else { return None };
        self.by_store.get(&store.code).copied()
    }
}
