//! Evidence for an auditor: exports the filtered audit log, and verifies its hash chain.

use super::COLUMNS;
use crate::cli::args::{AuditFilter, AuditVerb};
use crate::console::effect::Effects;
use crate::console::filter::split;
use crate::console::screens::prelude::*;
use crate::time::{parse_past, parse_past_until};

pub const EXPORT: Binding = Binding::new(
    "export",
    "X",
    "Export",
    "Export the entries that match the filter as JSON lines or CSV",
    |model, _| match export_form(model) {
        Ok(form) => form.open(model),
        Err(why) => model.notify(Tone::Warn, why),
    },
)
.rowless();

/// The chain covers every organisation, so none of their users may verify it.
pub const VERIFY: Binding =
    Binding::new("verify-audit", "", "", "Verify the hash chain on every node", verify)
        .rowless()
        .offered_if(may_verify);

fn may_verify(model: &Model) -> bool {
    model.who.as_ref().is_some_and(|who| matches!(who.kind.as_str(), "operator" | "audit"))
}

fn export_form(model: &Model) -> Result<Form, String> {
    let (columns, text) = split(model.filter_text(View::Audit), COLUMNS)?;
    if columns.contains_key("right") {
        return Err("a right's history cannot be exported: filter with object: instead".to_owned());
    }

    let column = |name: &str| columns.get(name).copied();
    let filter = AuditFilter {
        by: column("by").map(str::to_owned),
        actor: column("actor").map(str::to_owned),
        object: column("object").map(str::to_owned),
        since: column("since").map(parse_past).transpose()?,
        until: column("until").map(parse_past_until).transpose()?,
    };
    let text_flag = (!text.is_empty()).then(|| format!("--text={text}"));
    let build = move |[file]: [FormEntry; 1]| {
        let file = file.required()?.into();
        Ok(Subcommand::Audit(AuditVerb::Export {
            file,
            filter: filter.clone(),
            text: text.clone(),
        }))
    };

    let note = "Saves every entry that matches the filter, such as since:90d, with its changes. \
                A name that ends in .csv gets a table instead. A platform operator can verify the log with `bailiwick audit verify`.";
    let file = format!("audit-r{}.jsonl", model.revision);
    let lines = [(fields::NEW_FILE, file.as_str())];
    let mut form = Form::command("Export the audit log", note, &["audit", "export"], lines, build);
    form.words.extend(columns.iter().map(|(name, value)| format!("--{name}={value}")));
    form.words.extend(text_flag);
    Ok(form)
}

fn verify(model: &mut Model, _: &mut Effects) {
    let command = Invocation::shown_as(Subcommand::Audit(AuditVerb::Verify), &["audit", "verify"]);
    command_line::ask(model, command, None, None);
}
