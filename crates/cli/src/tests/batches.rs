//! Changes that take several batches.

use super::*;

#[test]
fn a_script_applies_no_batch_if_a_later_one_is_invalid() {
    let fake = Fake::acme();
    let rows: String = (0..2_001).map(|n| format!("bulk-{n},Bulk {n},east\n")).collect();
    let stores = file(&fake, "bulk.csv", &format!("code,name,zone\n{rows}"));
    done(&fake, &format!("import stores {stores}"));
    let before = fake.revision();
    // The unknown store sorts last, into the second batch.
    let seen =
        bailiwick(&fake, "store allocate --group Instore --zone east zz-missing --yes --json");
    assert_eq!(seen.exit, Exit::Failed);
    assert_eq!(
        ["outcome", "code", "applied", "batches"].map(|name| seen.field(name)),
        ["rejected", "store_unknown", "0", "2"]
    );
    assert_eq!(fake.revision(), before);
}

#[test]
fn apply_with_a_digest_has_the_leader_check_every_batch() {
    let fake = Fake::acme();
    let stores: String = (0..1_001).map(|n| format!("  bulk-{n}: {{name: Bulk {n}}}\n")).collect();
    let policy = file(&fake, "bulk.yaml", &format!("stores:\n{stores}"));
    let digest = done(&fake, &format!("--dry-run policy apply {policy} --json")).field("digest");
    let line = |digest: &str| format!("policy apply {policy} --json --expect '{digest}'");
    assert_eq!(shelled(&fake, &line("0123")).field("code"), "conflict");
    assert_eq!(fake.arrived.borrow().len(), 0);

    assert_eq!(shelled(&fake, &line(&digest)).field("outcome"), "committed");
    let guarded: Vec<bool> =
        fake.arrived.borrow().iter().map(|request| request.expect.is_some()).collect();
    assert_eq!(guarded, [true, true]);
}

#[test]
fn a_file_too_large_for_a_node_to_preview_is_previewed_and_applied_with_its_digest() {
    let fake = Fake::acme();
    // Over 7 MB of descriptions, and a change of access that comes after them.
    let description = "\u{1f3ea}".repeat(900);
    let resources: String = (0..2_000).map(|n| format!("  r{n}: {description}\n")).collect();
    let suspension = "stores:\n  north-7: {suspended: true}\n";
    let small = file(&fake, "small.yaml", suspension);
    let large = file(&fake, "large.yaml", &format!("resources:\n{resources}{suspension}"));

    let of_node = done(&fake, &format!("--dry-run policy apply {small} --json"));
    let preview = done(&fake, &format!("--dry-run policy apply {large} --json"));
    assert_eq!(preview.field("changes_total"), "2001");
    assert_eq!(preview.field("impact"), of_node.field("impact"));

    let line = |digest: &str| format!("policy apply {large} --json --expect '{digest}'");
    assert_eq!(shelled(&fake, &line(&of_node.field("digest"))).field("code"), "conflict");
    assert_eq!(fake.arrived.borrow().len(), 0);

    let applied = shelled(&fake, &line(&preview.field("digest")));
    assert_eq!(applied.field("outcome"), "committed", "{applied:?}");
    let batches = fake.arrived.borrow().len();
    assert_has(&applied.stderr, &format!("batch {batches} of {batches} committed"));
    assert_eq!(
        fake.state.borrow().orgs["acme"].stores.get("north-7").map(|it| it.active),
        Some(false)
    );
}
