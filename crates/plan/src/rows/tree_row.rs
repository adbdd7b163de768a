//! The rows of zones and of concepts, which form trees under the same rules (AG-37).

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::Arc;

use bailiwick_model::command::{ConceptRow, Field, ZoneRow};
use bailiwick_model::ids::{ConceptCode, ObjectId, ZoneCode};
use bailiwick_model::name::Name;
use bailiwick_model::object::{Concept, Meta, Object, Zone};
use bailiwick_model::outcome::RejectionCode;
use bailiwick_model::state::OrgState;

use super::RowKind;

pub(crate) trait TreeRow: Clone + PartialEq {
    type Code: Clone + Ord + Display;
    const KIND: RowKind;

    /// The parent of each place of this kind.
    fn parents(org: &OrgState) -> BTreeMap<Self::Code, Option<Self::Code>>;

    /// The row's code, name and parent.
    fn fields(&self) -> (&Self::Code, Option<&Name>, &Field<Self::Code>);

    fn id(&self, org: &OrgState) -> ObjectId;

    /// The name that the place has before the row, if it exists.
    fn present_name<'a>(&self, org: &'a OrgState) -> Option<&'a Name>;

    /// The place after the row.
    fn applied(&self, org: &OrgState, name: Name, meta: Meta) -> Object;
}

macro_rules! tree_row {
    ($row:ty, $code:ty, $kind:ident, $map:ident, $noun:literal, $exists:ident, $unknown:ident) => {
        impl TreeRow for $row {
            type Code = $code;
            const KIND: RowKind = RowKind {
                noun: $noun,
                column: "code",
                exists: RejectionCode::$exists,
                unknown: RejectionCode::$unknown,
            };

            fn parents(org: &OrgState) -> BTreeMap<$code, Option<$code>> {
                org.$map.values().map(|it| (it.code.clone(), it.parent.clone())).collect()
            }

            fn fields(&self) -> (&$code, Option<&Name>, &Field<$code>) {
                (&self.code, self.name.as_ref(), &self.parent)
            }

            fn id(&self, org: &OrgState) -> ObjectId {
                ObjectId::$kind(org.org.org.clone(), self.code.clone())
            }

            fn present_name<'a>(&self, org: &'a OrgState) -> Option<&'a Name> {
                org.$map.get(&self.code).map(|it| &it.name)
            }

            fn applied(&self, org: &OrgState, name: Name, meta: Meta) -> Object {
                let present = org.$map.get(&self.code);
                let suspended = present.is_some_and(|it| it.suspended);
                let mut parent = present.and_then(|it| it.parent.clone());
                self.parent.clone().apply(&mut parent);

                let org = org.org.org.clone();
                let code = self.code.clone();
                Object::$kind(Arc::new($kind { org, code, name, parent, meta, suspended }))
            }
        }
    };
}

tree_row!(ZoneRow, ZoneCode, Zone, zones, "zone", ZoneExists, ZoneUnknown);
tree_row!(ConceptRow, ConceptCode, Concept, concepts, "concept", ConceptExists, ConceptUnknown);
