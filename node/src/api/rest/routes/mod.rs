//! The operations of the management API, one module for each kind of object or report.

mod access_controls;
mod access_groups;
mod catalogue;
mod ccadmin;
mod differences;
mod endpoints;
mod entities;
mod fields;
mod formats;
mod generated_ids;
mod identity;
mod imports;
mod matrix_import;
mod orgs;
mod places;
mod policy_files;
mod proposals;
mod reports;
mod requests;
mod resources;
mod reviews;
mod rules;
mod schedules;
mod scopes;
mod settings;
mod staff;

use self::identity::{applications, credentials, directories};
use self::places::{stores, tills, trees};
use self::reports::{access_reports, audit, decisions, events, matrices, org_reports};
use self::staff::{exclusions, permission_sets, roles, user_groups, users};

use super::Api;

/// Adds every operation to the table. The tags of the OpenAPI document have this order.
pub fn register(api: &mut Api) {
    orgs::register(api);
    requests::register(api);

    trees::register(api);
    stores::register(api);
    tills::register(api);
    access_groups::register(api);
    resources::register(api);
    endpoints::register(api);

    scopes::register(api);
    entities::register(api);
    access_controls::register(api);
    user_groups::register(api);
    rules::register(api);
    users::register(api);
    permission_sets::register(api);
    roles::register(api);
    exclusions::register(api);

    applications::register(api);
    directories::register(api);
    credentials::register(api);
    settings::register(api);
    catalogue::register(api);

    decisions::register(api);
    access_reports::register(api);
    org_reports::register(api);
    reports::calls::register(api);
    reports::suggestions::register(api);
    matrices::register(api);
    audit::register(api);
    events::register(api);

    proposals::register(api);
    reviews::register(api);
    schedules::register(api);
    policy_files::register(api);
    imports::register(api);
    matrix_import::register(api);
    ccadmin::register(api);
}
