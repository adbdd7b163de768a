//! The stored form of the table. Values are MessagePack with named fields.
//!
//! | Key | Value |
//! |---|---|
//! | Empty | When recording began |
//! | The organisation's code and a zero byte | [`OrgRecord`] |
//! | The same, followed by a subject | The subject's rows |

use bailiwick_policy::ids::{OrgCode, Revision, Tick};
use bailiwick_rpc::codec::{decode, encode};
use serde::{Deserialize, Serialize};

use super::row::Row;
use super::table::Table;
use super::timeline::Timeline;

#[derive(Serialize, Deserialize)]
struct OrgRecord {
    dropped: Timeline,
    erased_to: Revision,
}

impl Table {
    /// Rebuilds a table from its records, or returns `None` if one cannot be decoded. Recording is
    /// known to have been complete only since `not_before`.
    pub fn from_records(records: &[(Vec<u8>, Vec<u8>)], not_before: Tick) -> Option<Self> {
        let mut table = Self::new(not_before);
        for (key, value) in records {
            if key.is_empty() {
                table.since = not_before.max(decode(value).ok()?);
                continue;
            }

            let (org, subject) = str::from_utf8(key).ok()?.split_once('\0')?;
            let org = table.org_mut(&org.parse().ok()?);
            if subject.is_empty() {
                OrgRecord { dropped: org.dropped, erased_to: org.erased_to } =
                    decode(value).ok()?;
                continue;
            }

            for row in decode::<Vec<Row>>(value).ok()? {
                org.insert(subject.into(), row);
            }
            let own = org.subjects.get_mut(subject)?;
            own.is_stored = true;
            own.is_changed = false;
        }
        Some(table)
    }

    /// The records that have changed since the last call, or all of them. A record without a value
    /// is to be deleted. Later records override earlier ones.
    pub fn take_changes(&mut self, needs_all: bool) -> Vec<(Vec<u8>, Option<Vec<u8>>)> {
        let mut changes = Vec::new();
        if !std::mem::replace(&mut self.is_since_saved, true) || needs_all {
            changes.push((Vec::new(), value(&self.since)));
        }

        for (code, org) in &mut self.orgs {
            if std::mem::take(&mut org.is_changed) || needs_all {
                let record = OrgRecord { dropped: org.dropped.clone(), erased_to: org.erased_to };
                changes.push((key(code, ""), value(&record)));
            }

            changes.extend(org.removed.drain(..).map(|subject| (key(code, &subject), None)));
            for (subject, own) in &mut org.subjects {
                if std::mem::take(&mut own.is_changed) || needs_all {
                    own.is_stored = true;
                    changes.push((key(code, subject), value(&own.rows)));
                }
            }
        }
        changes
    }
}

fn key(org: &OrgCode, subject: &str) -> Vec<u8> {
    format!("{org}\0{subject}").into_bytes()
}

/// The limit on a subject's rows keeps every value within the size that can be encoded.
fn value(value: &impl Serialize) -> Option<Vec<u8>> {
    encode(value).ok().map(Vec::from)
}
