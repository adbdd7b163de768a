//! The exceptions of an access group's cell that name none of its endpoints. A typing error there
//! would grant the endpoint that was meant, so a file lists the intended ones in `except-absent`.

use bailiwick_policy::access::{Class, Grant, Narrow};
use bailiwick_policy::ids::{EndpointId, ObjectId, ResourceId};
use bailiwick_policy::object::{Delta, Endpoint, Group, Object};
use bailiwick_policy::report::document::{BadDocument, CellPart, Document};
use bailiwick_policy::state::OrgState;

/// Moves the exceptions that are left over from removed or moved endpoints to `except-absent`.
pub(super) fn mark_absent(document: &mut Document, org: &OrgState) {
    let grants = document.access_groups.values_mut().flat_map(|group| &mut group.grants);
    for (resource, cells) in grants {
        for (class, cell) in [(Class::Data, &mut cells.data), (Class::Config, &mut cells.config)] {
            let Some(CellPart::Narrowed(cell)) = cell else { continue };

            let is_present = |id: &EndpointId| {
                org.endpoints.get(id).is_some_and(|it| is_in(it, resource, class))
            };
            (cell.except, cell.except_absent) =
                std::mem::take(&mut cell.except).into_iter().partition(is_present);
        }
    }
}

/// Refuses a new exception that the changes leave without an endpoint, unless it is marked.
pub(super) fn check(
    document: &Document,
    org: &OrgState,
    changes: &[Delta],
) -> Result<(), BadDocument> {
    for change in changes {
        let Some(Object::Group(group)) = &change.after else { continue };

        for cell in group.grants.iter() {
            let stored =
                org.groups.get(&group.id).and_then(|it| it.cell(&cell.resource, cell.class));
            let is_mistake = |id: &&EndpointId| {
                !stored.is_some_and(|stored| exceptions(stored).contains(id))
                    && !marked(document, group, cell).contains(id)
                    && !endpoint_after(org, changes, id).is_some_and(|it| it.is_of(cell))
            };

            if let Some(id) = exceptions(cell).iter().find(is_mistake) {
                let class = cell.class.to_string().to_ascii_lowercase();
                return Err(BadDocument {
                    place: format!("access-groups.{}.grants.{}.{class}", group.id, cell.resource),
                    cause: format!(
                        "`{id}` is not an endpoint of this resource and class, so excepting it \
                         withholds nothing: correct it, or move it to `except-absent` in this \
                         spelling"
                    ),
                });
            }
        }
    }
    Ok(())
}

fn is_in(endpoint: &Endpoint, resource: &ResourceId, class: Class) -> bool {
    endpoint.resource.as_ref() == Some(resource) && endpoint.class == class
}

fn exceptions(cell: &Grant) -> &[EndpointId] {
    if let Some(Narrow::Except(ids)) = &cell.narrow { ids } else { &[] }
}

/// What the document lists in `except-absent` for a cell.
fn marked<'a>(document: &'a Document, group: &Group, cell: &Grant) -> &'a [EndpointId] {
    let cells = document.access_groups.get(&group.id).and_then(|it| it.grants.get(&cell.resource));
    let part = cells.and_then(|cells| match cell.class {
        Class::Data => cells.data.as_ref(),
        Class::Config => cells.config.as_ref(),
    });

    if let Some(CellPart::Narrowed(part)) = part { &part.except_absent } else { &[] }
}

fn endpoint_after<'a>(
    org: &'a OrgState,
    changes: &'a [Delta],
    id: &EndpointId,
) -> Option<&'a Endpoint> {
    let target = Some(ObjectId::Endpoint(org.org.org.clone(), id.clone()));

    match changes.iter().find(|change| change.id() == target).map(|change| &change.after) {
        Some(Some(Object::Endpoint(endpoint))) => Some(endpoint),
        Some(_removed) => None,
        None => org.endpoints.get(id).map(|endpoint| &**endpoint),
    }
}
