//! Imports a file into an empty organisation, for the CSV and OpenAPI targets.

use bailiwick_admin::backend::{CallError, Reader};
use bailiwick_admin::import::{self, ImportKind, Layout, ParsedFile};
use bailiwick_policy::command::Command;
use bailiwick_policy::ids::{ObjectId, OrgCode, Tick, UserId};
use bailiwick_policy::model::hours::Hours;
use bailiwick_policy::object::Attachment;
use bailiwick_policy::report::list::{Item, List};
use bailiwick_rpc::api::{ClusterVersion, RowFault, VersionRange};
use futures::executor::block_on;

/// Reads a file, and checks that every row and error has a line that the file can contain.
pub fn read(kind: ImportKind, bytes: &[u8], layout: &Layout) -> ParsedFile {
    let org = "acme".parse().expect("a valid organisation code");
    let file = block_on(import::read(&EmptyOrg, &org, kind, bytes, layout))
        .expect("errors in the content are part of the result");
    assert_eq!(file.rows.len(), file.lines.len());

    // The YAML parser places the end of the input on a line of its own.
    let last = bytes.iter().filter(|byte| matches!(byte, b'\n' | b'\r')).count() as u64 + 2;
    for line in file.errors.iter().map(|error| &error.line).chain(&file.lines) {
        assert!((1..=last).contains(line), "line {line} is outside the file: {:?}", file.errors);
    }
    file
}

struct EmptyOrg;

impl Reader for EmptyOrg {
    async fn get(&self, _: ObjectId) -> Result<Item, CallError> {
        Err(CallError::new("not_found", "the organisation is empty"))
    }

    async fn list(&self, _: &OrgCode, _: List) -> Result<Vec<Item>, CallError> {
        Ok(Vec::new())
    }

    async fn attachments(&self, _: &OrgCode) -> Result<Vec<Attachment>, CallError> {
        Ok(Vec::new())
    }

    async fn hours(&self, _: &OrgCode) -> Result<Vec<Hours>, CallError> {
        Ok(Vec::new())
    }

    async fn resumptions(&self, _: &OrgCode) -> Result<Vec<ObjectId>, CallError> {
        Ok(Vec::new())
    }

    async fn time(&self) -> Result<Tick, CallError> {
        Ok(Tick(0))
    }

    async fn cluster_version(&self) -> Result<ClusterVersion, CallError> {
        Ok(VersionRange::SUPPORTED.max)
    }

    async fn caller(&self) -> Result<Option<UserId>, CallError> {
        Ok(None)
    }

    async fn is_owner(&self) -> Result<bool, CallError> {
        Ok(true)
    }

    async fn validate_rows(&self, _: &Command) -> Result<Vec<RowFault>, CallError> {
        Ok(Vec::new())
    }
}
