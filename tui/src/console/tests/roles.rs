//! Each of the demo's roles is offered only what works for it.

use bailiwick_policy::authority::rights::AdminModule;
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_rpc::api::ApiError;

use super::driver::Driver;
use super::tasks::limit_jobs::signed_in_with;
use super::who_can::assert_shows;
use crate::console::abilities::may_open;
use crate::console::screen::View;

/// Ines is the owner, Nell a zone's admin, Mona a store's manager who hires, Aldo the auditor, and
/// Victor a store's manager without administrative rights. Noel and Ruth are cashiers.
const POLICY: &str = r#"
permission-sets:
  zone-administration:
    name: Zone administration
    grants: { Administration/Stores: VCE, Administration/Places: V, Administration/Audit: V }
  auditor: { name: Auditor, grants: { EVERYTHING } }
user-groups:
  cashiers: { name: Cashiers }
  managers: { name: Managers }
  hirers: { name: Hirers, may-assign: [cashiers] }
rules:
  till: { group: cashiers, allow: refund/issue, if: [resource.amount in 0..50, creator != subject] }
  office: { group: managers, allow: refund/issue, if: [resource.amount in 0..500] }
  discount: { group: cashiers, allow: discount/apply, if: [resource.percent in 0..10] }
users:
  noel: { name: Noel Pike, type: standard, places: ["store:north-4"], groups: [{ id: cashiers }] }
  ruth: { name: Ruth Reed, type: standard, places: ["store:north-8"], groups: [{ id: cashiers }] }
  victor: { name: Victor Petit, type: standard, places: ["store:north-4"], groups: [{ id: managers }] }
  mona: { name: Mona Hart, type: admin, places: ["store:north-4"], groups: [{ id: hirers }, { id: managers }] }
  nell:
    name: Nell Dale
    type: admin
    places: ["zone:north"]
    groups: [{ id: hirers }]
    permission-sets: [{ id: zone-administration, at: ["zone:north"] }]
  aldo: { name: Aldo Kemp, type: standard, places: [org], permission-sets: [{ id: auditor, at: [org] }] }
"#;

pub(super) fn signed_in(user: &str) -> Driver {
    let grants = AdminModule::ALL.map(|it| format!("{}: V", it.module())).join(", ");

    signed_in_with(&POLICY.replace("EVERYTHING", &grants), user)
}

/// The faults that the screen shows, or that a read has met.
fn faults(driver: &Driver) -> Vec<String> {
    let api = [ApiError::BAD_REQUEST, ApiError::FORBIDDEN, ApiError::NOT_FOUND];
    let codes = RejectionCode::ALL.iter().map(|code| code.as_str()).chain(api);
    let raw = codes.filter(|code| code.contains('_') || api.contains(code));

    let screen = driver.screen();
    let mut found = Vec::from_iter(raw.map(|code| format!("{code}:")));
    found.extend(["─ No access", "no permission to"].map(str::to_owned));
    found.retain(|text| screen.contains(text));

    let model = &driver.model;
    found.extend(model.no_org.then(|| "no organisation".to_owned()));
    let errors = model.shown.iter().filter_map(|key| model.requests.error(*key));
    found.extend(errors.map(|error| error.to_string()));
    found
}

/// Opens every screen, performs every action that it offers, and follows where that leads.
fn try_everything(user: &str) {
    let mut driver = signed_in(user);
    driver.size(120, 40);
    let start = driver.model.clone();
    let mut failures = Vec::new();
    let mut tried = 0;

    for &view in View::ALL.iter().filter(|it| it.section().is_some() && may_open(&start, **it)) {
        driver.model = start.clone();
        let opened = driver.open(view).seconds(1).model.clone();

        for (_, binding, keys) in opened.keymap.pressed_in(view) {
            let Some(key) = keys.split_whitespace().next() else { continue };
            if binding.availability(&opened).is_err() {
                continue;
            }

            driver.model = opened.clone();
            driver.press(key);
            let mut found = faults(&driver);
            if !driver.model.stage.edits.is_empty() {
                found.extend(faults(driver.press("p")));
            }

            failures.extend(found.iter().map(|fault| format!("{view:?} {key}: {fault}")));
            tried += 1;
        }
    }

    assert!(tried > 20, "only {tried} actions are offered");
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn every_offered_action_works_for_an_owner() {
    try_everything("ines");
}

#[test]
fn every_offered_action_works_for_an_admin_of_a_zone() {
    try_everything("nell");
}

#[test]
fn every_offered_action_works_for_a_manager_who_hires() {
    try_everything("mona");
}

#[test]
fn every_offered_action_works_for_an_auditor() {
    try_everything("aldo");
}

#[test]
fn every_offered_action_works_for_staff() {
    try_everything("victor");
}

#[test]
fn staff_open_on_their_own_rights_and_have_no_other_sections() {
    let mut driver = signed_in("victor");

    assert_shows(
        driver.seconds(1),
        &["Your rights, Victor Petit"],
        &["Stores", "People", "Access"],
    );
    assert_eq!(driver.press("3").model.view, View::Rights);
}

#[test]
fn an_auditor_sees_everyone_and_is_offered_no_change() {
    let mut driver = signed_in("aldo");

    assert_shows(driver.press("3"), &["Ines Marlow", "Nell Dale"], &["Create", "Delete", "Edit"]);
    assert!(driver.press("d").model.stage.edits.is_empty());
}
