//! The index of relations, for rows that release 4a0de200 wrote without it.

use bailiwick_model::command::{Field, ZoneRow};
use bailiwick_model::ids::{ObjectId, Revision};

use super::*;
use crate::engine::{Batch, Order, Space};
use crate::keys::audit_relations;
use crate::{AuditPage, AuditSubject};

/// After the first two entries, one creates a zone, and every third creates a store in it.
fn zoned(index: u64) -> Entry {
    let (org, mode) = (id("acme"), PutMode::Create);
    let command = match index {
        2 => {
            let row = ZoneRow { code: id("north"), name: Some(id("North")), parent: Field::Keep };
            Command::PutZones { org, mode, rows: vec![row] }
        }
        n if n > 0 && n % 3 == 0 => {
            let new = StoreRow::new(id(&format!("s{n}")));
            let row = StoreRow { name: Some(id("Store")), zone: Field::To(id("north")), ..new };
            Command::PutStores { org, mode, rows: vec![row] }
        }
        _ => return entry(index),
    };
    carrying(index, request(index), Actor::Credential(operator()), command)
}

fn listed(store: &Opened) -> Vec<u64> {
    let subject = AuditSubject::Relations(ObjectId::Zone(id("acme"), id("north")));
    let page = AuditPage { from: Revision(0), order: Order::Ascending, max: 100 };
    store.audit.page_about(&subject, page).unwrap().iter().map(|row| row.revision.0).collect()
}

/// A stopped store with 13 rows, of which the older release wrote those after `indexed`.
async fn partly_indexed(indexed: u64) -> MemoryDisk {
    let (disk, mut store) = memory();
    commit(&mut store, (0..13).map(zoned).collect()).await;
    store.storage.close();
    assert_eq!(listed(&store), [4, 7, 10, 13]);
    let mut batch = Batch::default();
    for row in store.audit.rows(Revision(indexed + 1), 100).unwrap() {
        for key in audit_relations::keys(&row) {
            batch.delete(Space::AuditIndex, key);
        }
    }
    match indexed {
        0 => batch.delete(Space::AuditIndex, audit_relations::MARK),
        _ => audit_relations::put_mark(Revision(indexed), &mut batch),
    }
    disk.state().unwrap().write(batch, true).unwrap();
    disk
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_are_complete_while_older_rows_are_indexed() {
    // After an upgrade, and after a rollback and another upgrade.
    for indexed in [0, 5] {
        let disk = partly_indexed(indexed).await;
        let mut store = Storage::open_disk(&disk, Driver::Inline).unwrap();
        let mut expected = vec![4, 7, 10, 13];
        // Each write indexes one slice.
        for index in 13..20 {
            let found = listed(&store);
            assert!(expected.iter().all(|it| found.contains(it)), "{found:?} before {index}");
            commit(&mut store, vec![zoned(index)]).await;
            expected.extend((index % 3 == 0).then_some(index + 1));
        }
        assert_eq!(listed(&store), expected, "the finished index lists no unrelated row");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_node_finishes_the_index_by_itself() {
    let disk = partly_indexed(0).await;
    let store = Storage::open_disk(&disk, Driver::Thread).unwrap();
    let finished = async {
        while listed(&store) != [4, 7, 10, 13] {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), finished).await.unwrap();
}
