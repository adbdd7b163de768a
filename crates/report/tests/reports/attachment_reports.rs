//! Attachments in reports: who reads them, and how their changes are described.

use bailiwick_fixtures::attachments::{compound, external};
use bailiwick_fixtures::people::*;
use bailiwick_fixtures::proposals::{propose, two_owners};
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{Command, PutMode};
use bailiwick_model::ids::ObjectId;
use bailiwick_model::object::{AttachmentEdit, AttachmentValue};
use bailiwick_report::attachments::visible_attachments;
use bailiwick_report::history::audit_part;
use bailiwick_report::overview::summarize_change;

fn identify_sam_and_sid() -> Command {
    compound(Vec::new(), vec![external(user_id("sam"), "a"), external(user_id("sid"), "b")])
}

#[test]
fn a_viewer_reads_only_the_attachments_of_visible_objects() {
    let mut world = two_owners();
    world.ok(identify_sam_and_sid());
    let read = |credential: &str, targets: &[ObjectId], skip| {
        let viewer = world.viewer(credential);
        let found = visible_attachments(&world.state, &viewer, &id("acme"), targets, None, skip, 9);
        found.iter().map(|one| one.target.to_string()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(read("acme-ann", &[], 0), "user:sam user:sid");
    assert_eq!(read("acme-ann", &[], 1), "user:sid");
    assert_eq!(read("acme-ann", &[user_id("sid"), user_id("sid"), user_id("no")], 0), "user:sid");
    assert_eq!(read("acme-nor", &[], 0), "user:sam");
    assert_eq!(read("acme-sid", &[], 0), "user:sid");
    for hidden_from in ["acme-nor", "acme-sam", "acme-gate", "beta-ann"] {
        assert_eq!(read(hidden_from, &[user_id("sid")], 0), "", "{hidden_from}");
    }
}

#[test]
fn an_admin_sees_the_changed_attachments_of_their_own_users_only() {
    let mut world = two_owners();
    let mut row = world.ok_row(identify_sam_and_sid());
    row.reason = Some("sid moved to the new provider".into());
    let part = audit_part(&world.viewer("acme-nor"), &world.state, row).expect("a part");
    let targets: Vec<_> =
        part.changes.iter().filter_map(|it| Some(it.attachment_key()?.1)).collect();
    assert_eq!((targets, part.changes.len(), part.reason), (vec![user_id("sam")], 1, None));
}

#[test]
fn the_overview_describes_attachments_by_their_targets() {
    let mut world = two_owners();
    let mark = |user| AttachmentEdit::Set {
        target: user_id(user),
        value: AttachmentValue::ServiceAccount,
    };
    let gate = ObjectId::Credential(id("acme-gate"));
    let search = AttachmentEdit::Set { target: gate, value: AttachmentValue::SearchRight };
    let create = put_users(PutMode::Create, vec![user_row("ci", &["org"])]);
    let edits = |edits| compound(Vec::new(), edits);
    for (command, sentence) in [
        (identify_sam_and_sid(), "set the external ID of 2 users"),
        (edits(vec![external(user_id("sam"), "c")]), "set the external ID of sam"),
        (edits(vec![external(user_id("sam"), "d"), mark("sam")]), "changed sam"),
        (edits(vec![search]), "allowed credential acme-gate to search"),
        (compound(vec![create], vec![mark("ci")]), "created ci"),
        (forced(user_id("ci")), "removed ci"),
        (propose(edits(vec![mark("sid")])), "proposed to make user sid a service account"),
    ] {
        let row = world.try_as(by("acme-ann"), command).row.expect(sentence);
        let summary = summarize_change(&world.state, &world.viewer("acme-ann"), &id("acme"), row);
        assert_eq!(summary.expect(sentence).action, sentence);
    }
}
