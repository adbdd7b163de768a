//! Zones and concepts: the two trees in which stores are arranged.

use bailiwick_policy::command::{Command, ConceptRow, PutMode, ZoneRow};
use bailiwick_policy::ids::{ConceptCode, ObjectId, OrgCode, ZoneCode};
use bailiwick_policy::name::Name;
use bailiwick_policy::report::list::{Item, List};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::rest::routes::differences::{keep, omit};
use crate::api::rest::types::replacing;
use crate::api::rest::{Api, Editable, Edits, Kind, Metadata, NoFilter, Problem, Valid};
use crate::service::Entry;

pub fn register(api: &mut Api) {
    api.tag("Zones", "The geographic tree of an organisation's stores.");
    register_tree::<zones::Tree>(api);
    api.tag("Concepts", "The tree of an organisation's store formats and brands.");
    register_tree::<concepts::Tree>(api);
}

fn register_tree<K: Editable>(api: &mut Api) {
    api.readable::<K>();
    api.creatable::<K>();
    api.replaceable::<K>(true);
    api.deletable::<K>().description("It must be empty, and its code cannot be used again.");
    api.suspendable::<K>();
}

/// `$kind` is the name of the representation, and of the variants of `ObjectId` and `Item`.
macro_rules! tree {
    ($plural:ident, $noun:ident, $kind:ident, $code:ty, $list:ident, $put:ident, $row:ident) => {
        mod $plural {
            use super::*;

            pub struct Tree;

            #[derive(Deserialize, JsonSchema)]
            pub struct NodePath {
                /// The code.
                code: Valid<$code>,
            }

            #[derive(Serialize, JsonSchema)]
            pub struct $kind {
                /// The same as `code`.
                id: Valid<$code>,
                code: Valid<$code>,
                name: Valid<Name>,
                /// The code of the parent, or null at the top of the tree.
                parent: Option<Valid<$code>>,
                /// False if it is suspended itself.
                active: bool,
                #[serde(flatten)]
                metadata: Metadata,
            }

            #[derive(Deserialize, JsonSchema)]
            #[serde(deny_unknown_fields)]
            pub struct NodeBody {
                /// The code, which never changes.
                code: Valid<$code>,
                name: Valid<Name>,
                /// The code of the parent, or null at the top of the tree.
                parent: Option<Valid<$code>>,
                /// False closes all stores in it. If omitted, this is unchanged, and true at first.
                active: Option<bool>,
            }

            impl NodeBody {
                fn command(&self, org: &OrgCode, current: Option<&$kind>) -> Command {
                    let mut row = $row {
                        code: self.code.0.clone(),
                        name: Some(self.name.0.clone()),
                        parent: replacing(self.parent.clone().map(|parent| parent.0)),
                    };
                    if let Some(current) = current {
                        omit(&mut row.name, &current.name.0);
                        keep(&mut row.parent, current.parent.as_ref().map(|parent| &parent.0));
                    }
                    let mode = if current.is_some() { PutMode::Edit } else { PutMode::Create };
                    Command::$put { org: org.clone(), mode, rows: vec![row] }
                }
            }

            impl Kind for Tree {
                const NAME: &'static str = stringify!($noun);
                const PLURAL: &'static str = stringify!($plural);
                const COLLECTION: &'static str = concat!("/v1/orgs/{org}/", stringify!($plural));
                const ITEM: &'static str =
                    concat!("/v1/orgs/{org}/", stringify!($plural), "/{code}");

                type Path = NodePath;
                type Filter = NoFilter;
                type View = $kind;

                fn object_id(org: OrgCode, path: NodePath) -> ObjectId {
                    ObjectId::$kind(org, path.code.0)
                }

                fn key(id: &ObjectId) -> Option<String> {
                    let ObjectId::$kind(_, code) = id else { return None };
                    Some(code.to_string())
                }

                fn list(_: NoFilter) -> List {
                    List::$list
                }

                fn view(entry: &Entry) -> Option<$kind> {
                    let Item::$kind { $noun: node, .. } = &entry.item else { return None };
                    Some($kind {
                        id: Valid(node.code.clone()),
                        code: Valid(node.code.clone()),
                        name: Valid(node.name.clone()),
                        parent: node.parent.clone().map(Valid),
                        active: !node.suspended,
                        metadata: (&node.meta).into(),
                    })
                }
            }

            impl Editable for Tree {
                type Body = NodeBody;

                fn create(edits: &mut Edits<'_>, body: NodeBody) -> Result<(), Problem> {
                    let org = edits.org.clone();
                    edits.push(body.command(&org, None));
                    edits.set_active(&ObjectId::$kind(org, body.code.0), true, body.active);
                    Ok(())
                }

                fn replace(
                    edits: &mut Edits<'_>,
                    current: &Entry,
                    body: NodeBody,
                ) -> Result<(), Problem> {
                    let org = edits.org.clone();
                    let current =
                        Self::view(current).ok_or_else(|| Problem::not_found(&body.code.0))?;
                    let differs = body.name != current.name || body.parent != current.parent;
                    edits.push_if(differs, body.command(&org, Some(&current)));
                    let id = ObjectId::$kind(org, body.code.0);
                    edits.set_active(&id, current.active, body.active);
                    Ok(())
                }
            }
        }
    };
}

tree!(zones, zone, Zone, ZoneCode, Zones, PutZones, ZoneRow);
tree!(concepts, concept, Concept, ConceptCode, Concepts, PutConcepts, ConceptRow);
