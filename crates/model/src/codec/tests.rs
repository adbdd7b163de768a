//! The stored forms, which must never change, and the round trips through the engine's types.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::commands::{COMPOUND, EXTENDED, IDEMPOTENT};
use super::objects::tombstone;
use super::*;
use crate::command::{Command, Idempotency};
use crate::ids::{OrgCode, Tick};
use crate::mutation::Mutation;
use crate::object::{AttachmentKind, Delta, Meta, Object};
use crate::outcome::RejectionCode;
use crate::schedule::{NewSchedule, ScheduleCommand};
use crate::version::ClusterVersion;

/// The ID and the value of each kind of attachment and record.
const OBJECTS: &[(&str, &str)] = &[
    ("attachment:external-id:user:ann", r#"{"external_id":"a:b \"c\""}"#),
    ("attachment:external-id:application:erp", r#"{"external_id":"7"}"#),
    ("attachment:service-account:user:ci", r#""service_account""#),
    ("attachment:author:credential:gate", r#"{"author":"operator-1"}"#),
    ("attachment:author:review:q4", r#"{"author":"ann-1"}"#),
    (
        "attachment:intent:proposal:00000000000000000000000007",
        r#"{"intent":{"references":[],"objects":[],"differences":[],"approver":null}}"#,
    ),
    (
        "attachment:intent:schedule:7",
        concat!(
            r#"{"intent":{"references":[{"kind":"user_group","text":"Leads","id":"leads"}],"#,
            r#""objects":[{"user":["acme","ann"]}],"#,
            r#""differences":[[{"before":null,"after":null}]],"approver":"bob-1"}}"#
        ),
    ),
    (
        "attachment:provider-sessions:user:ann",
        r#"{"provider_sessions":{"by_credential":{"sso-1":5},"revoked":[4],"revoked_at":9}}"#,
    ),
    (
        "attachment:exclusions:org:acme",
        r#"{"exclusions":{"pay":{"permission-sets":["a"],"user-groups":["b"],"roles":["c"],"overlapping-places-only":true}}}"#,
    ),
    (
        "attachment:rule:till-refund",
        concat!(
            r#"{"group":"cashiers","allow":"refund/issue","tests":["resource.amount in 0..50","#,
            r#""resource.soldBy != subject","resource.kind != \"subject\"","store is open","#,
            r#""resource.paid <= resource.price"],"at":["zone:a"],"except":["store:b"],"#,
            r#""bounds":{"not_before":null,"not_after":9}}"#
        ),
    ),
    ("attachment:hours:org:weekly", r#"{"weekly":["Mon-Sat 08:00-20:00"]}"#),
    (
        "attachment:hours:store:a:2027-12-24",
        r#"{"dated":{"date":"2027-12-24","windows":["08:00-12:00"]}}"#,
    ),
    (
        "attachment:placed-memberships:user:ann",
        r#"{"placed_memberships":[{"group":"g","place":"store:a","bounds":{"not_before":1,"not_after":9}}]}"#,
    ),
    ("attachment:may-assign:user-group:g", r#"{"may_assign":["h"]}"#),
    (
        "attachment:limits:rule:r",
        concat!(
            r#"{"limits":{"limits":[{"place":"store:s","bounds":{"not_before":null,"not_after":9},"#,
            r#""amount":"19.99"}],"derived":["r-s"],"exceptions":["store:s"]}}"#
        ),
    ),
    ("attachment:modules:org:acme", r#"{"modules":{"Till/Drawer":"VE"}}"#),
    (
        "attachment:action-table:entity:pay",
        r#"{"action_table":{"properties":{"resource.sum":"number"},"rows":[{"action":"a","require":["resource.sum <= 0.5","creator != subject","time in Mon-Fri|Sun 22:00-06:00"],"scopes":["s"]}]}}"#,
    ),
    ("attachment:labels:store:s1", r#"{"labels":{"state":"MA","zip":"02134"}}"#),
    ("attachment:search-right:credential:gate", r#""search_right""#),
    (
        "attachment:follower:credential:shop",
        r#"{"follower":{"place":"store:s1","offline_seconds":60,"enforcement_points":["gate"],"org_wide_users":false,"emails":true}}"#,
    ),
    (
        "attachment:follower-key:credential:k2",
        r#"{"follower_key":{"follower":"shop","retired":false}}"#,
    ),
    ("attachment:directory:application:okta", r#"{"directory":{"places":["zone:north"]}}"#),
    ("attachment:link:user-group:north", r#"{"link":{"directory":"okta"}}"#),
    (
        "attachment:permission-sets:user-group:north",
        concat!(
            r#"{"permission_sets":[{"set":"desk","places":["zone:north"],"#,
            r#""bounds":{"not_before":null,"not_after":7}}]}"#
        ),
    ),
    (
        "attachment:temporary-places:user:ann",
        concat!(
            r#"{"temporary_places":[{"place":"zone:north","source":{"set":"desk"},"#,
            r#""bounds":{"not_before":null,"not_after":7}}]}"#
        ),
    ),
    (
        "attachment:link:user:ann",
        concat!(
            r#"{"link":{"directory":"okta","user_name":"Ann","external_id":"00u1","#,
            r#""name_derived":true,"deactivated":true,"suspended":true}}"#
        ),
    ),
    (
        "attachment:issuer-options:settings:acme",
        concat!(
            r#"{"issuer_options":{"a":{"email_verification":"required","sign_in":"#,
            r#"{"client-id":"cli","scopes":["openid"]}},"#,
            r#""b":{"email_verification":"assumed","audience_claim":"client_id"}}}"#
        ),
    ),
    (
        "attachment:sign-in:credential:sso-1",
        r#"{"sign_in":{"issuer":"a","iss":"i","client_id":"c","issued_at":5,"since":7}}"#,
    ),
    (
        "attachment:action-table:entity:todo",
        concat!(
            r#"{"action_table":{"creator_property":"ownerID","rows":["#,
            r#"{"action":"a","when":{"of":"action","property":"p","equals":true},"#,
            r#""scopes":["x.y"]},{"action":"a","scopes":["x.z"]}]}}"#
        ),
    ),
    (
        "record:schedule:7",
        concat!(
            r#"{"schedule":{"id":7,"due":9,"time_zone":null,"command":{"retire_node":{"node":1}},"#,
            r#""credential":"c","user":"ann","reason":null,"approved":true,"status":"failed","#,
            r#""failure":{"code":"forbidden","message":"m"}}}"#
        ),
    ),
    (
        "record:review:q4",
        r#"{"review":{"id":"q4","name":"Q4","place":"org","due":null,"status":"open"}}"#,
    ),
    (
        "record:review-user:q4/ann",
        concat!(
            r#"{"reviewed_user":{"review":"q4","user":"ann","name":"Ann","rights":[{"key":"role:r","#,
            r#""name":"R","places":["org"],"more_places":0,"until":null,"details":"","#,
            r#""fingerprint":"f","last_use":{"at":3},"decision":{"verdict":"confirmed","#,
            r#""by":"user:bob","at":4,"revision":5,"comment":null},"note":{"ended":6}}]}}"#
        ),
    ),
];

/// The tag and the JSON of each wrapped command.
const COMMANDS: &[(&str, &str)] = &[
    (
        COMPOUND,
        concat!(
            r#"{"org":"acme","commands":[{"resume":{"target":{"user":["acme","ci"]}}}],"#,
            r#""attachments":[{"clear":{"target":{"user":["acme","ci"]},"kind":"external_id"}}]}"#
        ),
    ),
    (EXTENDED, r#"{"provision":{"remove_user":{"id":"ann"}}}"#),
    (EXTENDED, r#"{"reassign":{"move":{"users":["ann"],"from":"store:a","to":"zone:b"}}}"#),
    (EXTENDED, r#"{"reassign":{"transfer":{"kind":"role","from":"a","to":"b","users":[]}}}"#),
    (EXTENDED, r#"{"set_users_active":{"users":["ann"],"active":false}}"#),
    (
        EXTENDED,
        concat!(
            r#"{"sign_in":{"end":{"secret":{"token_hash":[1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,"#,
            r#"1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1]}}}}"#
        ),
    ),
    (
        EXTENDED,
        concat!(
            r#"{"sign_in_with_session":{"request":{"end":{"secret":{"token_hash":[1,1,1,1,1,1,1,1,"#,
            r#"1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1,1]}}},"#,
            r#""session":{"id":4,"authenticated_at":5}}}"#
        ),
    ),
    (
        EXTENDED,
        concat!(
            r#"{"rule":{"id":"r","request":{"set":{"group":"G","allow":"a/b","tests":[],"at":[],"#,
            r#""except":[],"bounds":{"not_before":null,"not_after":null}}}}}"#
        ),
    ),
    (
        EXTENDED,
        concat!(
            r#"{"rule":{"id":"r","request":{"edit":{"group":null,"allow":null,"tests":null,"#,
            r#""at":[],"except":null,"from":"unlimited","until":{"at":9}}}}}"#
        ),
    ),
    (EXTENDED, r#"{"rule":{"id":"r","request":"remove"}}"#),
    (
        EXTENDED,
        concat!(
            r#"{"rule":{"id":"r","request":{"limit":{"set":{"place":"store:s","#,
            r#""bounds":{"not_before":1,"not_after":null},"amount":"20"}}}}}"#
        ),
    ),
    (
        EXTENDED,
        concat!(
            r#"{"rule":{"id":"r","request":{"limit":{"remove":{"place":"store:s","#,
            r#""bounds":{"not_before":null,"not_after":null}}}}}}"#
        ),
    ),
    (
        EXTENDED,
        concat!(
            r#"{"rule":{"id":"r","request":{"amend":{"up_to":"60","add":["store is open"],"#,
            r#""remove":[],"edit":{"group":null,"allow":null,"tests":null,"at":null,"#,
            r#""except":null,"from":null,"until":null}}}}}"#
        ),
    ),
    (EXTENDED, r#"{"hours":{"place":"org","request":{"set":{"weekly":[]}}}}"#),
    (EXTENDED, r#"{"hours":{"place":"org","request":{"remove":{"date":"2027-12-25"}}}}"#),
    (
        EXTENDED,
        r#"{"place_members":{"group":"G","users":["ann"],"places":["org"],"change":"remove"}}"#,
    ),
    (EXTENDED, r#"{"may_assign":{"group":"G","verb":"add","targets":["H"]}}"#),
    (EXTENDED, r#"{"end_trial":{"group":"G","end":"enforce","stores":["s1"]}}"#),
    (EXTENDED, r#"{"end_trial":{"group":"G","end":"drop","stores":null}}"#),
    (
        EXTENDED,
        concat!(
            r#"{"edit_cells":{"columns":[{"column":{"group":"g"},"cells":["#,
            r#"{"row":{"resource":["R","data"]},"seen":0,"value":3},"#,
            r#"{"row":{"endpoint":"GET /a"},"value":0},"#,
            r#"{"row":{"future_endpoints":["R","data"]},"value":0},"#,
            r#"{"row":{"all_endpoints":["R","config"]},"value":1}]},"#,
            r#"{"column":{"set":"s"},"cells":[{"row":{"module":"M"},"value":5}]},"#,
            r#"{"column":{"control":"c"},"cells":[{"row":{"scope":"a.b"},"value":1}]},"#,
            r#"{"column":{"role":"r"},"cells":[{"row":{"privilege":"p"},"value":1}]},"#,
            r#"{"column":{"user":"u"},"cells":[{"row":{"set":["s","org"]},"value":1}]},"#,
            r#"{"column":{"user_group":"g"},"cells":[{"row":{"control":"c"},"value":1}]},"#,
            r#"{"column":{"application":"a"},"cells":[{"row":{"role":"r"},"value":1}]},"#,
            r#"{"column":{"new":["group","G"]},"cells":[]}],"scopes":["a.b"],"#,
            r#""creations":[{"kind":"group","name":"G","description":"","like":"POS"}]}}"#
        ),
    ),
    (EXTENDED, r#"{"erase_user":{"id":"ann"}}"#),
    (EXTENDED, r#"{"readmit_user":{"identifier":"ann@acme.example"}}"#),
    (EXTENDED, r#"{"assign_group_sets":{"group":"g","verb":"add","sets":[]}}"#),
    (
        EXTENDED,
        concat!(
            r#"{"widen":{"sets":{"user":"u","sets":[{"bundle":"a","places":["org"],"#,
            r#""bounds":{"not_before":null,"not_after":7}}]}}}"#
        ),
    ),
    (EXTENDED, r#"{"widen":{"roles":{"user":"u","roles":[],"places":["org"]}}}"#),
    (
        EXTENDED,
        concat!(
            r#"{"widen":{"members":{"group":"g","users":["u"],"#,
            r#""bounds":{"not_before":null,"not_after":7},"places":["org"]}}}"#
        ),
    ),
    (
        EXTENDED,
        r#"{"schedule":{"create":{"due":9,"time_zone":"UTC","command":{"retire_node":{"node":1}}}}}"#,
    ),
    (EXTENDED, r#"{"schedule":{"cancel":{"id":7}}}"#),
    (EXTENDED, r#"{"schedule":{"run":{"id":7}}}"#),
    (EXTENDED, r#"{"schedule":{"fail":{"id":7,"failure":{"code":"c","message":"m"}}}}"#),
    (EXTENDED, r#"{"review":{"delete":{"id":"q4","part":1}}}"#),
];

const MISSPELT: &str =
    r#"{"allocate":{"org":"acme","stores":["s1"],"group":"kiosk","observed":true}}"#;

fn acme() -> OrgCode {
    "acme".parse().unwrap()
}

/// An object in its stored form.
fn encoded(what: String) -> Object {
    Object::Tombstone(tombstone(&acme(), what, &Meta::default()))
}

fn object(key: &str, json: &str) -> Object {
    encoded(format!("{key}\n{json}"))
}

/// The object as a node decodes it.
fn received(object: Object) -> Object {
    rmp_serde::from_slice(&bytes(&object)).unwrap()
}

fn apply(object: Object) -> Command {
    Command::Apply {
        org: acme(),
        changes: vec![Delta { before: None, after: Some(received(object)) }],
    }
}

fn bytes(value: &impl serde::Serialize) -> Vec<u8> {
    rmp_serde::to_vec(value).unwrap()
}

#[test]
fn the_stored_form_of_each_attachment_and_record_never_changes() {
    let mut kinds = BTreeSet::new();
    for (key, json) in OBJECTS {
        let stored = received(object(key, json));
        assert!(!matches!(stored, Object::Tombstone(_)), "{key}");
        assert_eq!(bytes(&stored), bytes(&object(key, json)));
        assert_eq!(stored.id(), object(key, json).id());
        kinds.extend(stored.attachment().map(|attachment| attachment.value.kind()));
    }
    assert_eq!(Vec::from_iter(kinds), AttachmentKind::ALL);
    let marker = encoded("erasure:erased-7".to_owned());
    assert!(matches!(received(marker), Object::Erasure(it) if it.pseudonym.as_str() == "erased-7"));
}

#[test]
fn an_object_that_would_not_encode_identically_is_not_decoded() {
    for (key, json) in [
        ("attachment:external-id:user:ann", r#""service_account""#),
        ("attachment:service-account:entity:todo", r#""service_account""#),
        ("attachment:external-id:user:ann", r#"{"external_id":""}"#),
        ("attachment:external-id:user:ann", r#"{ "external_id":"7"}"#),
        ("attachment:link:user:ann", r#"{"link":{"directory":"okta","later":true}}"#),
        ("attachment:hours:org:2027-12-25", r#"{"weekly":[]}"#),
        ("attachment:later:user:ann", r#""later""#),
        ("record:later:7", r#""later""#),
    ] {
        assert!(received(object(key, json)).is_undecodable(), "{key} {json}");
        let rejection = decode(&apply(object(key, json)), ClusterVersion::V2).unwrap_err();
        assert_eq!(rejection.code, RejectionCode::WrongKind);
    }
    let tombstone = encoded("user:ann".to_owned());
    assert!(!received(tombstone).is_undecodable());
}

#[test]
fn the_stored_form_of_each_wrapped_command_never_changes() {
    for (tag, json) in COMMANDS {
        let command = apply(object(tag, json));
        let mutation = decode(&command, ClusterVersion::V2).expect(json).mutation;
        assert!(!matches!(mutation, Mutation::Apply { .. }), "{json}");
        assert_eq!(bytes(&mutation.into_command()), bytes(&command));
    }
}

#[test]
fn cluster_version_1_unwraps_nothing() {
    for (key, json) in COMMANDS.iter().chain(OBJECTS) {
        let mutation = decode(&apply(object(key, json)), ClusterVersion::V1).unwrap().mutation;
        let Mutation::Apply { changes, .. } = mutation else { panic!("{key} was unwrapped") };
        assert!(matches!(changes[0].after, Some(Object::Tombstone(_))), "{key}");
    }
}

#[test]
fn an_unknown_field_is_rejected_in_every_wrapper() {
    let compound = format!(r#"{{"org":"acme","commands":[{MISSPELT}],"attachments":[]}}"#);
    let scheduled = |json: &str| {
        format!(r#"{{"schedule":{{"create":{{"due":9,"time_zone":null,"command":{json}}}}}}}"#)
    };
    let nested = serde_json::to_string(&apply(object(COMPOUND, &compound))).unwrap();
    for (tag, json) in [
        (COMPOUND, compound),
        (IDEMPOTENT, format!(r#"[{{"key":1,"request":2}},{MISSPELT}]"#)),
        (EXTENDED, scheduled(MISSPELT)),
        (EXTENDED, scheduled(&nested)),
    ] {
        let sent = apply(object(tag, &json));
        let rejection = decode(&sent, ClusterVersion::V2).unwrap_err();
        assert!(rejection.message.contains("observed`"), "{rejection}");
        let corrected = apply(object(tag, &json.replace("observed", "observe")));
        assert!(decode(&corrected, ClusterVersion::V2).is_ok());
    }
}

#[test]
fn only_the_outermost_command_can_have_a_key() {
    let plain = Command::RevokeCredential { id: "old".parse().unwrap() };
    let key = Idempotency::new(b"key", b"request");
    let keyed = plain.clone().with_idempotency(key);
    let decoded = Decoded { idempotency: Some(key), mutation: Mutation::Basic(plain.clone()) };
    assert_eq!(decode(&keyed, ClusterVersion::V2), Ok(decoded));
    let properties = |it: &Command| (it.name(), Mutation::from(it).operation().urgency);
    assert_eq!(properties(&keyed), properties(&plain));
    let rejection = decode(&keyed.with_idempotency(key), ClusterVersion::V2).unwrap_err();
    assert_eq!(rejection.code, RejectionCode::WrongKind);
}

/// A golden text in which a few characters are replaced by JSON-like ones.
fn damaged(golden: &'static [(&str, &str)]) -> impl Strategy<Value = Object> {
    let edit = (any::<Index>(), 0..3usize, r#"[a-c0-9 ,:"{}\[\]\\\n.é-]{0,3}"#);
    (select(golden), prop::collection::vec(edit, 0..3)).prop_map(|((key, json), edits)| {
        let mut text: Vec<char> = format!("{key}\n{json}").chars().collect();
        for (at, removed, inserted) in edits {
            let at = at.index(text.len());
            text.splice(at..text.len().min(at + removed), inserted.chars());
        }
        encoded(text.into_iter().collect())
    })
}

/// A wrapped command inside any legal or illegal nesting of proposals, schedules and compounds.
fn nested_command() -> impl Strategy<Value = Command> {
    let leaf = select(COMMANDS).prop_map(|(tag, json)| apply(object(tag, json)));
    leaf.prop_recursive(6, 12, 3, |inner| {
        let compound = |commands| Compound { org: acme(), commands, attachments: Vec::new() };
        let schedule = |command| {
            let new = NewSchedule { due: Tick(9), time_zone: None, command: Box::new(command) };
            ScheduleCommand::Create(new).into_command(&acme())
        };
        let propose =
            |command| Command::Propose { org: acme(), command: Box::new(command), lasts_ms: None };
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3)
                .prop_map(move |it| compound(it).into_command()),
            inner.clone().prop_map(schedule),
            inner.prop_map(propose),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn decoding_and_encoding_an_object_changes_no_byte(object in damaged(OBJECTS)) {
        let sent = bytes(&object);
        let stored: Object = rmp_serde::from_slice(&sent).unwrap();
        prop_assert_eq!(bytes(&stored), sent);
        prop_assert_eq!(stored.id(), object.id());
    }

    #[test]
    fn decoding_and_encoding_a_command_changes_no_byte(command in nested_command()) {
        let mutation = decode(&command, ClusterVersion::V2).unwrap().mutation;
        prop_assert_eq!(bytes(&mutation.into_command()), bytes(&command));
    }

    #[test]
    fn a_deferred_command_is_kept_as_it_was_sent(object in damaged(COMMANDS)) {
        let command = Box::new(apply(object));
        let proposal = Command::Propose { org: acme(), command, lasts_ms: None };
        prop_assert_eq!(bytes(&Mutation::from(&proposal).into_command()), bytes(&proposal));
    }
}
