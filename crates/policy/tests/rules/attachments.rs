//! External IDs, service accounts, action tables and search rights.

mod urgency;

use std::sync::Arc;

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{approve, decline, require_approval, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_policy::action_table::{Condition, PropertySource, Row, Scalar, Table};
use bailiwick_policy::authority::visibility::visible;
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow, UserRow, Verb};
use bailiwick_policy::condition::parse_all;
use bailiwick_policy::ids::{ObjectId, Revision};
use bailiwick_policy::object::{
    Attachment, AttachmentEdit, AttachmentKind, AttachmentValue, Delta, Meta, Object, Tombstone,
    UserType,
};
use bailiwick_policy::outcome::RejectionCode;
use bailiwick_policy::platform::ScopeLevel;
use bailiwick_policy::scopes::generated;
use bailiwick_policy::state::State;

fn set(target: ObjectId, value: AttachmentValue) -> Command {
    compound(Vec::new(), vec![AttachmentEdit::Set { target, value }])
}

fn clear(target: ObjectId, kind: AttachmentKind) -> Command {
    compound(Vec::new(), vec![AttachmentEdit::Clear { target, kind }])
}

fn identify(target: ObjectId, text: &str) -> Command {
    compound(Vec::new(), vec![external(target, text)])
}

fn erp() -> ObjectId {
    ObjectId::Application(id("acme"), id("erp"))
}

fn wish() -> ObjectId {
    ObjectId::Entity(id("acme"), id("wish"))
}

fn gate() -> ObjectId {
    ObjectId::Credential(id("acme-gate"))
}

fn row(action: &str, status: Option<&str>, scopes: &[&str]) -> Row {
    let when = status.map(|status| Condition {
        of: PropertySource::Resource,
        property: "status".into(),
        equals: Scalar::Text(status.into()),
        optional: false,
    });
    Row {
        action: action.into(),
        when,
        require: Vec::new(),
        scopes: scopes.iter().map(|it| id(it)).collect(),
    }
}

fn table(rows: Vec<Row>) -> AttachmentValue {
    AttachmentValue::ActionTable(Table { rows, ..Table::default() })
}

fn one_of_each() -> [(ObjectId, AttachmentValue); 5] {
    [
        (user_id("sam"), AttachmentValue::ExternalId(id("00u1"))),
        (erp(), AttachmentValue::ExternalId(id("00u1"))),
        (user_id("sid"), AttachmentValue::ServiceAccount),
        (wish(), table(vec![row("count", None, &["acme.stock"])])),
        (gate(), AttachmentValue::SearchRight),
    ]
}

fn values(state: &State) -> Vec<(ObjectId, AttachmentValue)> {
    let all = state.orgs["acme"].attachments.iter().filter(|it| !it.value.kind().is_internal());
    all.map(|it| (it.target.clone(), it.value.clone())).collect()
}

fn forged(command: fn(Vec<Delta>) -> Command, target: ObjectId, value: AttachmentValue) -> Command {
    let attachment = Attachment { org: id("acme"), target, value, meta: Meta::default() };
    command(vec![Delta { before: None, after: Some(attachment.into()) }])
}

fn as_undo(changes: Vec<Delta>) -> Command {
    Command::Revert { of: Revision(1), changes }
}

fn as_file(changes: Vec<Delta>) -> Command {
    Command::Apply { org: id("acme"), changes }
}

#[test]
fn every_kind_can_be_set_cleared_undone_and_reloaded() {
    for (target, value) in one_of_each() {
        let (mut world, expected) = (two_owners(), vec![(target.clone(), value.clone())]);
        let created = world.ok_row(set(target.clone(), value.clone()));
        assert_eq!((values(&world.state), created.changes.len()), (expected.clone(), 1));
        assert!(!world.ok(set(target.clone(), value.clone())).changed);

        let mut reloaded = empty_state();
        world.state.objects().for_each(|object| reloaded.put(&object));
        assert_eq!(values(&reloaded), expected);

        let cleared = world.ok_row(clear(target, value.kind()));
        assert_eq!(values(&world.state), []);
        world.ok(undo(&cleared));
        assert_eq!(values(&world.state), expected);
        world.ok(undo(&created));
        assert!(values(&world.state).is_empty() && world.acme_state().retired.is_empty());
    }
}

#[test]
fn version_1_stores_no_attachment_by_any_route() {
    let mut world = two_owners().at_version_1();
    for (target, value) in one_of_each() {
        for command in
            [set(target.clone(), value.clone()), forged(as_file, target.clone(), value.clone())]
        {
            assert_eq!(world.no(command), RejectionCode::WrongKind);
        }
        assert_eq!(world.no(forged(as_undo, target, value)), RejectionCode::NotUndoable);
    }
}

#[test]
fn only_owners_change_attachments_by_any_route() {
    for (target, value) in one_of_each() {
        let routes = [
            set(target.clone(), value.clone()),
            forged(as_undo, target.clone(), value.clone()),
            forged(as_file, target, value),
        ];
        for command in routes {
            let mut world = two_owners();
            for actor in ["acme-adm", "acme-sam", "acme-gate", "erp-key", "beta-ann"] {
                world.rejection_as(by(actor), command.clone());
            }
            assert!(world.ok_as(by("acme-ann"), command).changed);
        }
    }
}

#[test]
fn an_admin_gives_an_external_id_only_to_a_new_user() {
    let mut world = two_owners();
    let create = put_users(PutMode::Create, vec![user_row("new", &["zone:North"])]);
    world.ok_as(by("acme-nor"), compound(vec![create], vec![external(user_id("new"), "x")]));
    assert_eq!(world.acme_state().attachments.user_with_external_id("x"), Some(&id("new")));
    let rejection = world.rejection_as(by("acme-nor"), identify(user_id("new"), "y"));
    assert_eq!(rejection.code, RejectionCode::OwnerOnly);
}

#[test]
fn um_4_an_external_id_needs_all_access_of_its_application() {
    let mut world = two_owners();
    world.ok(create_set("Integrations", &[("Administration/Applications", "VE")]));
    world.ok(put_users(PutMode::Edit, vec![user_row("sam", &["org"])]));
    world.ok(give("sam", "Integrations", "org"));
    world.ok_as(by("acme-sam"), identify(erp(), "harmless"));

    world.ok(bailiwick_fixtures::app::roles("erp", Verb::Add, &[crate::app::DEFAULT_ROLE]));
    let replaced = world.ok_row(identify(erp(), "erp-client"));
    for command in [identify(erp(), "sams-client"), undo(&replaced)] {
        let rejection = world.rejection_as(by("acme-sam"), command);
        assert_eq!(rejection.code, RejectionCode::DelegationExceedsOwn);
    }
    world.ok_as(by("acme-sam"), clear(erp(), AttachmentKind::ExternalId));
}

#[test]
fn a_comparison_is_not_stored_as_an_equality_but_a_stored_one_may_stay() {
    let mut world = two_owners();
    let comparing = |property: &str| {
        let (of, equals) = (PropertySource::Resource, Scalar::Integer(500));
        let when = Some(Condition { of, property: property.into(), equals, optional: false });
        Row { when, ..row("issue", None, &["acme.stock"]) }
    };
    for property in ["amount>", "amount <", "amount!", "amount~"] {
        let rejection = world.rejection(set(wish(), table(vec![comparing(property)])));
        assert!(rejection.message.contains("row 1: invalid property"), "{rejection}");
    }
    let (target, value) = (wish(), table(vec![comparing("amount>")]));
    world.state.put(&Attachment { org: id("acme"), target, value, meta: Meta::default() }.into());
    let rows = vec![comparing("amount>"), row("count", None, &["acme.stock"])];
    assert!(world.ok(set(wish(), table(rows))).changed);
}

#[test]
fn an_attachment_is_as_visible_as_its_target() {
    let mut world = two_owners();
    for (user, is_seen) in [("sam", true), ("sid", false)] {
        world.ok(identify(user_id(user), &format!("x-{user}")));
        let attachment = AttachmentKind::ExternalId.id(&id("acme"), &user_id(user));
        assert_eq!(visible(&world.viewer("acme-nor"), &world.state, &attachment), is_seen);
    }
    // Repeating the stored value must not confirm it.
    let hidden = world.rejection_as(by("acme-nor"), identify(user_id("sid"), "x-sid"));
    assert_eq!(hidden.code, RejectionCode::UserUnknown);
}

#[test]
fn an_undo_does_not_confirm_a_guess_about_a_hidden_user() {
    let mut world = two_owners();
    world.ok(identify(user_id("sid"), "right"));
    for (user, guess) in [("sid", "right"), ("sid", "wrong"), ("absent", "right")] {
        let (target, value) = (user_id(user), AttachmentValue::ExternalId(id(guess)));
        let attachment = Attachment { org: id("acme"), target, value, meta: Meta::default() };
        let after = Some(attachment.into());
        for before in [None, after.clone()] {
            let command = as_undo(vec![Delta { before, after: after.clone() }]);
            assert_eq!(
                world.rejection_as(by("acme-nor"), command).code,
                RejectionCode::UserUnknown
            );
        }
    }
}

#[test]
fn a_target_must_exist_in_the_organisation_and_be_of_the_right_kind() {
    let mut world = two_owners();
    let search =
        |credential: &str| set(ObjectId::Credential(id(credential)), AttachmentValue::SearchRight);
    assert_eq!(world.no(search("beta-gate")), RejectionCode::CredentialUnknown);
    assert_eq!(world.no(search("acme-sam")), RejectionCode::WrongKind);
    assert_eq!(
        world.no(identify(ObjectId::User(id("beta"), id("ann")), "x")),
        RejectionCode::UserUnknown
    );
    assert_eq!(world.no(identify(wish(), "x")), RejectionCode::WrongKind);
    let absent = forged(as_file, user_id("absent"), AttachmentValue::ServiceAccount);
    assert_eq!(world.no(absent), RejectionCode::UserUnknown);
}

#[test]
fn a_malformed_record_is_not_stored() {
    let mut world = two_owners();
    let created = world.ok_row(identify(user_id("sam"), "x")).changes.remove(0).after;
    let forged = |what: String| {
        let record = Tombstone::new(id("acme"), what.into(), Meta::default());
        Delta { before: created.clone(), after: Some(Object::Tombstone(Arc::new(record))) }
    };
    for value in ["{", r#"{ "external_id": "y" }"#, r#""service_account""#] {
        let change = forged(format!("attachment:external-id:user:sam\n{value}"));
        assert_eq!(world.no(as_file(vec![change])), RejectionCode::WrongKind);
    }
    // Beside the removal of the attachment, a record without a value looks like its retired ID.
    let removal = Delta { before: created.clone(), after: None };
    let changes = vec![removal, forged("attachment:external-id:user:sam".to_owned())];
    assert_eq!(world.no(as_file(changes)), RejectionCode::WrongKind);
}

#[test]
fn an_external_id_names_one_subject() {
    let mut world = two_owners();
    let with_email = |user: &str, email: &str| {
        let row = UserRow { email: Field::To(email.into()), ..user_row(user, &["org"]) };
        put_users(PutMode::Import, vec![row])
    };
    world.ok(with_email("sid", "sid@example.com"));
    world.ok(identify(user_id("sam"), "taken"));
    world.ok(identify(user_id("nor"), "nor@example.com"));
    for command in [
        identify(user_id("adm"), "taken"),
        identify(user_id("adm"), "sid"),
        identify(user_id("adm"), "SID@example.com"),
        put_users(PutMode::Create, vec![user_row("taken", &["org"])]),
        with_email("adm", "nor@example.com"),
    ] {
        assert_eq!(world.rejection(command).code_name(), "external_id_taken");
    }
    world.ok(identify(user_id("sid"), "sid@example.com"));
    world.ok(identify(erp(), "taken"));

    let swap = vec![external(user_id("sam"), "nor@example.com"), external(user_id("nor"), "taken")];
    assert_eq!(world.ok(compound(Vec::new(), swap)).warnings.len(), 2);
    assert_eq!(world.acme_state().attachments.user_with_external_id("taken"), Some(&id("nor")));
}

#[test]
fn attachments_are_removed_with_their_target_and_restored_with_it() {
    let mut world = two_owners();
    world.ok(identify(user_id("sam"), "x"));
    world.ok_as(by("acme-adm"), forced(user_id("sam")));
    assert_eq!(values(&world.state), []);
    assert_eq!(world.acme_state().attachments.user_with_external_id("x"), None);
    world.ok(identify(user_id("sid"), "y"));

    let own_scope = generated(&id("wish"), ScopeLevel::Read).unwrap();
    world.ok(set(wish(), table(vec![row("peek", None, &[own_scope.as_str()])])));
    let before = values(&world.state);
    let removal = world.ok_row(remove(wish()));
    assert_eq!(values(&world.state).len(), 1);
    world.ok(undo(&removal));
    assert_eq!(values(&world.state), before);
}

#[test]
fn undoing_a_removal_does_not_restore_the_attachments_of_a_lost_user() {
    let mut world = two_owners();
    world.ok(identify(user_id("sam"), "x"));
    let removal =
        world.ok_row(compound(vec![forced(user_id("sam")), stores(&["new"])], Vec::new()));
    world.ok(undo(&removal));
    assert!(values(&world.state).is_empty() && !world.acme_state().stores.contains_key("new"));
}

#[test]
fn an_invalid_action_table_is_rejected_with_its_row() {
    let mut world = two_owners();
    let good = || row("count", None, &["acme.stock"]);
    for (rows, code, text) in [
        (Vec::new(), "action_table_invalid", "it is empty"),
        (
            vec![good(), row(" x", None, &["acme.stock"])],
            "action_table_invalid",
            "row 2: the action",
        ),
        (vec![row("x", None, &[])], "action_table_invalid", "row 1: specify"),
        (
            vec![good(), row("count", Some("old"), &["acme.stock"])],
            "action_table_invalid",
            "row 1 matches first",
        ),
        (vec![good(), row("x", None, &["acme.none"])], "scope_unknown", "row 2: scope `acme.none`"),
        (vec![good(); 201], "action_table_invalid", "201 rows"),
    ] {
        let rejection = world.rejection(set(wish(), table(rows)));
        assert!(rejection.code_name() == code && rejection.message.contains(text), "{rejection}");
    }
}

#[test]
fn a_scope_in_an_action_table_cannot_be_removed() {
    let mut world = two_owners();
    let scope = Command::CreateScope {
        org: id("acme"),
        id: id("acme.archive"),
        description: "".into(),
        own: false,
    };
    world.ok(scope);
    world.ok(set(wish(), table(vec![row("write", Some("archived"), &["acme.archive"])])));
    let removal = remove(ObjectId::Scope(id("acme"), id("acme.archive")));
    let rejection = world.rejection(removal.clone());
    assert_eq!(
        (rejection.code, &*rejection.examples[0]),
        (RejectionCode::ScopeInUse.into(), "entity:wish")
    );
    world.ok(clear(wish(), AttachmentKind::ActionTable));
    world.ok(removal);
}

#[test]
fn a_service_account_proposes_but_never_reviews() {
    let mut world = two_owners();
    world.ok(set(user_id("bob"), AttachmentValue::ServiceAccount));
    assert_eq!(world.acme_state().users["bob"].user_type, UserType::Owner);
    assert_eq!(world.no(require_approval(true)), RejectionCode::ApproversRequired);
    let unmark = clear(user_id("bob"), AttachmentKind::ServiceAccount);
    assert_eq!(world.rejection_as(by("acme-bob"), unmark).code, RejectionCode::Forbidden);

    let by_person = world.proposed("acme-ann", stores(&["one"]));
    for review in [approve(by_person), decline(by_person)] {
        let rejection = world.rejection_as(by("acme-bob"), review);
        assert_eq!(rejection.code_name(), "service_account_forbidden");
    }
    let by_account = world.proposed("acme-bob", stores(&["two"]));
    world.ok_as(by("acme-ann"), approve(by_account));
    assert!(world.acme_state().stores.contains_key("two"));
}

fn entity(name: &str) -> ObjectId {
    ObjectId::Entity(id("acme"), id(name))
}

fn create_entity(name: &str) -> Command {
    Command::CreateEntity { org: id("acme"), id: id(name), name: id(name) }
}

/// Gives an entity a table whose only row has these tests.
fn limit(name: &str, tests: &str) -> Command {
    let require = parse_all(tests).expect("tests");
    let rows = vec![Row { require, ..row("update", None, &["acme.stock"]) }];
    let mut table = Table { rows, ..Table::default() };
    table.declare_properties();
    set(entity(name), AttachmentValue::ActionTable(table))
}

/// The admin `adm` and the standard user `sid` may create and remove entities and stores.
fn with_maintainers() -> World {
    let mut world = two_owners();
    let modules = [("Administration/Scopes and entities", "VCD"), ("Administration/Stores", "VCD")];
    world.ok(create_set("Upkeep", &modules));
    world.ok(put_users(PutMode::Edit, vec![user_row("sid", &["org"])]));
    world.ok(give("sid", "Upkeep", "org"));
    world.ok(give("adm", "Upkeep", "org"));
    world
}

#[test]
fn um_4_only_an_owner_removes_an_entity_that_has_a_table() {
    let mut world = with_maintainers();
    let created = world.ok_row(create_entity("authzen.order"));
    world.ok(limit("authzen.order", "resource.total >= 80"));

    let removal = remove(entity("authzen.order"));
    for command in [removal.clone(), undo(&created), compound(vec![removal.clone()], Vec::new())] {
        let rejection = world.rejection_as(by("acme-sid"), command.clone());
        assert_eq!(rejection.code, RejectionCode::Forbidden);
        assert!(rejection.message.contains("action table applies to `order`"), "{rejection}");
        assert_eq!(world.rejection_as(by("acme-adm"), command).code, RejectionCode::OwnerOnly);
    }

    world.ok_as(by("acme-sid"), remove(wish()));
    world.ok_as(by("acme-ann"), removal);
    assert_eq!(world.acme_state().table_for("order"), None);
}

#[test]
fn um_4_only_an_owner_hides_or_uncovers_the_table_of_a_stand_in() {
    let mut world = with_maintainers();
    world.ok(create_entity("authzen.voucher"));
    world.ok(limit("authzen.voucher", "resource.total >= 80"));

    for (command, effect) in [
        (create_entity("voucher"), "no longer applies"),
        (remove(entity("voucher")), "now applies"),
    ] {
        let rejection = world.rejection_as(by("acme-sid"), command.clone());
        assert_eq!(rejection.code, RejectionCode::Forbidden);
        let expected = format!("the action table of `authzen.voucher` {effect} to `voucher`");
        assert_eq!(world.ok_as(by("acme-ann"), command).warnings, [Arc::from(expected)]);
    }
    world.ok_as(by("acme-sid"), create_entity("keepsake"));
}

#[test]
fn um_4_only_an_owner_replaces_a_store_while_a_table_has_opening_hours() {
    let mut world = with_maintainers();
    world.ok(limit("wish", "time in Mon-Fri 08:00-18:00"));
    let store = StoreRow { time_zone: Field::To("Europe/Oslo".into()), ..store_row("fjord") };
    let created = world.try_as(by("acme-sid"), put_stores(PutMode::Create, vec![store]));
    let created = created.row.expect("the store is created");
    assert_eq!(world.rejection_as(by("acme-sid"), undo(&created)).code, RejectionCode::OwnerOnly);

    let removed = world.try_as(by("acme-sid"), remove(store_id("fjord")));
    let removed = removed.row.expect("the store is removed");
    assert_eq!(world.rejection_as(by("acme-sid"), undo(&removed)).code, RejectionCode::OwnerOnly);

    world.ok(clear(wish(), AttachmentKind::ActionTable));
    world.ok_as(by("acme-sid"), undo(&removed));
}
