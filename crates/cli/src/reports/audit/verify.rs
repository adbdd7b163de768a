//! The text form of `audit verify`.

use bailiwick_rpc::api::{AuditVerification, VerifiedChain};

use crate::exit::Exit;
use crate::output::render::{Render, Text};

impl Render for AuditVerification {
    fn render(&self, text: &mut Text) {
        let row = |chain: &VerifiedChain| {
            vec![
                chain.node.to_string(),
                format!("{} to {}", chain.from, chain.to),
                chain.redacted.to_string(),
                chain.head.clone(),
                chain.redaction_digest.clone().unwrap_or_default(),
            ]
        };
        let header = ["NODE", "REVISIONS", "REDACTED", "HEAD", "REDACTION DIGEST"];
        text.table(&header, self.nodes.iter().map(row));
        text.lines(self.problems.iter().map(|problem| format!("problem: {problem}")));
        if self.problems.is_empty() {
            text.line("the hash chain is intact on every node");
        }
    }

    fn exit(&self) -> Exit {
        if self.problems.is_empty() { Exit::Done } else { Exit::Failed }
    }
}
