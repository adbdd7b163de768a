//! Hides unused built-in objects on the screens that have the key [`TOGGLE`]. Filters and pickers
//! still find them.

use bailiwick_policy::report::list::List;
use bailiwick_rpc::api::OverviewPart;

use super::effect::{Effects, Read};
use super::keys::Binding;
use super::model::{Model, Tone};
use super::query::QueryKey;
use super::screen::View;
use super::screens::matrices;

pub const TOGGLE: Binding = Binding::new(
    "toggle-built-in",
    "B",
    "Built-in",
    "Show or hide the built-in objects that are not in use",
    toggle,
)
.rowless();

/// The hint on an empty screen that hides unused built-in objects.
pub const HINT: &str = "Press B to show the unused built-in objects.";

/// Whether the current screen hides unused built-in objects.
pub fn are_hidden(model: &Model) -> bool {
    model.view.screen().keys.iter().any(|binding| binding.name == TOGGLE.name)
        && !model.views_with_built_ins.contains(&model.view)
}

/// Restricts the read of a screen's main query to the objects in use, unless the user asks for all.
pub fn restrict(model: &Model, key: QueryKey, read: Read) -> Read {
    let is_restricted = match (key, &read) {
        (QueryKey::Data(View::Home, _), Read::Lint(_)) => true,
        (_, Read::Overview(request)) => request.part == OverviewPart::Summary,
        // This leaves out the resources that only the built-in groups name.
        (QueryKey::Data(View::Grants, 0), Read::Matrix(request)) => {
            request.query.kind.class().is_some()
        }
        // A node applies the filters of a matrix to all objects.
        (QueryKey::Data(_, 0), Read::Matrix(_) | Read::Lint(_)) => are_hidden(model),
        (QueryKey::Rows(view, 0), _) => are_hidden(model) && model.filter_text(view).is_empty(),
        // The catalogue has so many roles that they would fill the palette.
        (QueryKey::Palette(_), Read::List(query, _)) => query.list == List::Roles,
        (QueryKey::Branch(_), Read::List(query, _)) => {
            are_hidden(model) && matches!(query.list, List::Groups { .. })
        }
        _other => false,
    };

    if is_restricted { Read::InUse(Box::new(read)) } else { read }
}

/// The flag with which a command shows the same objects as the current screen.
pub fn flag(model: &Model) -> Option<String> {
    model.views_with_built_ins.contains(&model.view).then(|| "--built-in".to_owned())
}

fn toggle(model: &mut Model, _: &mut Effects) {
    let view = model.view;
    if model.views_with_built_ins.remove(&view) {
        model.notify(Tone::Plain, "hiding unused built-in objects");
    } else {
        model.views_with_built_ins.insert(view);
        model.notify(Tone::Plain, "showing all built-in objects");
    }

    // Reload everything that was read with the previous setting.
    model.lists.remove(&QueryKey::Rows(view, 0));
    model.requests.forget(QueryKey::Rows(view, 0));
    model.requests.forget(QueryKey::Data(view, 0));
    model.tree.outdated = true;
    matrices::unload(model);
}
