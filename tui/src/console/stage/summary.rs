//! The text of a preview: who gains and loses access, the warnings, and the changed objects.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use bailiwick_admin::results::change::ChangeRecord;
use bailiwick_policy::access::{Class, Levels};
use bailiwick_policy::command::Command;
use bailiwick_policy::entitlements::What;
use bailiwick_policy::ids::ResourceId;
use bailiwick_policy::impact::{
    Impact, ImpactRow, PeopleRow, PlacesRow, ResourcePart, Status, among, counted, stores_and_tills,
};
use bailiwick_policy::object::Object;
use bailiwick_policy::risk::{Category, Hazard, HazardKind, NOT_ASSESSED};
use bailiwick_reads::delivery::UNREACHABLE;
use bailiwick_rpc::api::PreviewReply;
use ratatui::style::Style;

use crate::console::screens::records::styled::{action_name, action_names};
use crate::console::theme::Theme;
use crate::console::widgets::canvas::TextLine;
use crate::sentence::capitalised;
use crate::show::impact::{self, Listed};
use crate::show::warnings::grouped;
use crate::show::{
    TRIAL_IMPACT, change_lines, changes_lines, count_places, highlights, only_starts_trial,
};

/// The classes of stores, or of people, that the short form describes.
const SHORT_ROWS: usize = 4;
/// The rights that the short form lists for a class of people.
const SHORT_RIGHTS: usize = 3;
/// The losses in use that a headline names.
const HEADLINE_USED: usize = 4;
/// The further users or stores that a grouped warning names.
const SHORT_SUBJECTS: usize = 2;
/// The most lines about changed objects in the short form.
const SHORT_CHANGE_LINES: usize = 16;
/// The most lines about changed objects in the full form.
const FULL_CHANGE_LINES: usize = 200;

/// A part of the warning by which a node says that a proposal is a request.
const IS_REQUEST: &str = "the proposal is a request";

/// What to do about a warning, by a fragment of its text: warnings have no codes.
const FIXES: &[(&str, &str)] = &[
    ("the assignment gives", "assign the set again, and choose always under Let them act there"),
    (UNREACHABLE, "tell the store manager, and check who can still act there (Stores, Offline)"),
    ("also apply at the added places", "remove those that the user should not use there"),
    ("temporary places remain", "to end them now, remove the assignments (Users, Remove set)"),
    ("temporary places permanent", "to keep them temporary, leave them out of the places"),
    ("is an owner and already has", "discard this change, or make the user an admin first"),
    ("still has permission set", "remove the set at the other places too (Users, Remove set)"),
    (
        "default group",
        "set a default (Access groups, Default), or allocate a group (Stores, Allocate)",
    ),
    ("has no contact", "enter a contact (Organisations, Settings)"),
    ("is suspended", "resume the user (Users, Suspend/resume)"),
    ("remains valid for", "if the key has leaked, rotate it again and choose Revoke now"),
    ("never expires", "rotate the key again and fill in Key lifetime"),
    ("expires automatically", "to keep the group, allocate it instead (Stores, Allocate)"),
    ("has no roles, scopes", "assign a role to it (Applications, Assign role)"),
    ("does not restrict what role", "remove the role (Applications, Remove role)"),
    ("replacing the roles removes", "add the new role instead (Applications, Assign role)"),
    ("tokens from an identity provider", "suspend the application (Applications, Suspend/resume)"),
    ("AuthZEN requests about", "check the rows under Changes against the application's requests"),
    ("previous email address", "change it at the same time in the systems that send it"),
    ("previous external ID", "change the ID in the applications that send it at the same time"),
    ("invit", "issue a new sign-in code (Users, Invite)"),
    ("can already sign in", "revoke the credentials that are not needed (Credentials, Revoke)"),
    ("rotate or revoke", "revoke those credentials (Credentials, Revoke)"),
    ("contain no keys", "issue a key for each (Applications, Rotate key)"),
    ("have cells for resource", "check those groups in the matrix, or choose another name"),
    ("proposed difference", "check the merged result, and decline the proposal if it is outdated"),
    (IS_REQUEST, "add a reason, so that the approver knows why it is needed"),
    (
        "may not make this change, so",
        "decline the request unless you would make the change yourself",
    ),
    ("could sign in as", "pass the secret on without keeping a copy"),
];

/// The headline of a change, and the consequences that its impact doesn't show.
pub fn outcome(theme: &Theme, command: &Command, reply: &PreviewReply) -> Vec<TextLine> {
    combined_outcome(theme, &[command], reply)
}

/// Like [`outcome`], for commands that were previewed together.
pub fn combined_outcome(
    theme: &Theme,
    commands: &[&Command],
    reply: &PreviewReply,
) -> Vec<TextLine> {
    // A request is not planned, so its empty impact means nothing.
    if reply.warnings.iter().any(|warning| warning.contains(IS_REQUEST)) && reply.impact.is_none() {
        return vec![("Its effect is shown to those who can approve it.".to_owned(), theme.dim)];
    }

    // A new key extends the application's access in time, which the impact counts as a gain.
    let rotations = Vec::from_iter(commands.iter().filter_map(|it| rotation_line(theme, it)));
    let mut lines = if rotations.len() == commands.len() {
        hazards(theme, reply)
    } else {
        headline(theme, reply)
    };
    lines.splice(..0, rotations);
    lines.dedup();

    for line in highlights(reply) {
        let style = change_style(theme, &line);
        lines.push((line, style));
    }
    if reply
        .changes
        .iter()
        .any(|it| matches!((&it.before, &it.after), (None, Some(Object::Tombstone(_)))))
    {
        lines.push(("▲ A removed ID cannot be reused".to_owned(), theme.warn));
    }
    lines
}

fn rotation_line(theme: &Theme, command: &Command) -> Option<TextLine> {
    let Command::RotateKey { overlap_ms, .. } = command else { return None };
    let (text, style) = match overlap_ms {
        Some(1..) => {
            ("✓ The new key works at once, and the old keys until the overlap ends", theme.good)
        }
        Some(0) | None => ("✗ The old keys stop working at once", theme.bad),
    };
    Some((text.to_owned(), style))
}

/// Who loses access and whether that is in use, who gains access, and then the hazards.
pub fn headline(theme: &Theme, reply: &PreviewReply) -> Vec<TextLine> {
    let impact = &reply.impact;
    let hazards = hazards(theme, reply);
    let mut lines = Vec::from_iter(losses(impact).map(|line| (line, theme.bad)));
    lines.extend(usage(theme, reply, HEADLINE_USED));

    // A store that opens, or an endpoint that becomes public, is no gain to be reassured about.
    let mut kinds = reply.risk.iter().flat_map(|risk| &risk.hazards).map(|hazard| hazard.kind);
    let opens = kinds.any(|kind| kind == HazardKind::Enforcement);
    lines.extend(gains(impact).map(|line| (line, if opens { theme.warn } else { theme.good })));

    // The impact counts neither credentials nor identifiers, so it must not reassure about those.
    let may_hide_loss = reply.risk.as_ref().is_none_or(|risk| {
        risk.is_irreversible() || risk.hazards.iter().any(|it| it.kind == HazardKind::Identifier)
    });
    if only_starts_trial(reply) && hazards.is_empty() {
        lines.push((format!("✓ {}", capitalised(TRIAL_IMPACT)), theme.good));
    } else if impact.is_none() && hazards.is_empty() {
        lines.push(("✓ No change in access".to_owned(), theme.good));
    } else if !impact.takes_access() && !may_hide_loss && !opens {
        lines.push(("✓ Nobody loses access".to_owned(), theme.good));
    }

    lines.extend(hazards);
    lines
}

fn hazards(theme: &Theme, reply: &PreviewReply) -> Vec<TextLine> {
    let Some(risk) = &reply.risk else {
        return vec![(format!("▲ {}", capitalised(NOT_ASSESSED)), theme.warn)];
    };

    let describe = |hazard: &Hazard| {
        // A reference such as `user:kit` must keep its case, so that it is replaced by a name.
        let text = hazard.to_string();
        let starts_with_name = hazard.examples.first().is_some_and(|it| text.starts_with(&**it));
        let text = if starts_with_name { text } else { capitalised(&text) };

        if hazard.kind.category() == Category::Irreversible {
            (format!("✗ {text}"), theme.bad)
        } else {
            (format!("▲ {text}"), theme.warn)
        }
    };
    risk.hazards.iter().map(describe).collect()
}

/// Whether the losses are in use. At most `used_max` of those that are or may be are named.
fn usage(theme: &Theme, reply: &PreviewReply, used_max: usize) -> Vec<TextLine> {
    let styled = |(line, status): (String, Option<Status>)| match status {
        Some(Status::InUse) => (format!("  ✗ {line}"), theme.bad),
        Some(Status::MayBeInUse) => (format!("  ▲ {line}"), theme.warn),
        Some(Status::Unused) | None => (format!("  · {line}"), theme.dim),
    };
    impact::usage_lines(reply, used_max).into_iter().map(styled).collect()
}

fn losses(impact: &Impact) -> Option<String> {
    let affected = describe_affected(impact, "lose", |row| row.endpoints_lost, |row| row.lost);
    sentence_of("✗", [affected, describe_places(impact, false)])
}

fn gains(impact: &Impact) -> Option<String> {
    let affected = describe_affected(impact, "gain", |row| row.endpoints_gained, |row| row.gained);
    sentence_of("+", [affected, describe_places(impact, true)])
}

fn sentence_of(sign: &str, clauses: [Option<String>; 2]) -> Option<String> {
    let clauses: Vec<String> = clauses.into_iter().flatten().collect();
    (!clauses.is_empty()).then(|| format!("{sign} {}", clauses.join("; ")))
}

/// `1 store opens`, or `3 tills stop working`; `None` if no place does.
fn describe_places(impact: &Impact, opens: bool) -> Option<String> {
    let rows = impact.places.iter().filter(|row| row.opens == opens);
    let count: u64 = rows.clone().map(|row| row.places).sum();

    let places = count_places(rows);
    let are_tills = places == counted(count, "till");
    let ending = if count == 1 { "s" } else { "" };
    (count > 0).then(|| match (are_tills, opens) {
        (true, true) => format!("{places} start{ending} working"),
        (true, false) => format!("{places} stop{ending} working"),
        (false, true) => format!("{places} open{ending}"),
        (false, false) => format!("{places} close{ending}"),
    })
}

/// `2 stores and 6 tills lose access`; `None` if nobody does.
fn describe_affected(
    impact: &Impact,
    verb: &str,
    endpoints: fn(&ImpactRow) -> u64,
    rights: fn(&PeopleRow) -> u64,
) -> Option<String> {
    let mut subjects = Vec::new();

    let rows = || impact.rows.iter().filter(|row| endpoints(row) > 0);
    let stores = rows().map(|row| row.stores).sum();
    let tills = rows().map(|row| row.tills).sum();
    if stores + tills > 0 {
        subjects.push(stores_and_tills(stores, tills));
    }

    let (people, description) = count_people(impact, rights);
    subjects.extend(description);

    let ending = if stores + tills + people == 1 { "s" } else { "" };
    (!subjects.is_empty()).then(|| format!("{} {verb}{ending} access", subjects.join(", ")))
}

/// Counts the users and applications in the rows that have `rights`. If there are any, also
/// describes them, as in `3 users`.
fn count_people(impact: &Impact, rights: fn(&PeopleRow) -> u64) -> (u64, Option<String>) {
    let rows = || impact.people.iter().filter(|row| rights(row) > 0);

    // Someone whose access changes both now and later is in two rows.
    let examples = Vec::from_iter(rows().flat_map(|row| &row.examples));
    let distinct = BTreeSet::from_iter(&examples);
    let repeated = (examples.len() - distinct.len()) as u64;
    let count = rows().map(|row| row.subjects).sum::<u64>().saturating_sub(repeated);
    if count == 0 {
        return (0, None);
    }

    // The kind is known only if the examples name everyone.
    let are_all =
        |kind| distinct.len() as u64 == count && distinct.iter().all(|id| id.starts_with(kind));
    let description = if are_all("user:") {
        counted(count, "user")
    } else if are_all("application:") {
        counted(count, "application")
    } else {
        format!("{count} users or applications")
    };
    (count, Some(description))
}

/// The warnings in groups, each with its fix if it has a specific one.
pub fn warnings(theme: &Theme, warnings: &[String]) -> Vec<TextLine> {
    let mut lines = Vec::new();
    for warning in grouped(warnings, SHORT_SUBJECTS) {
        let known = FIXES.iter().find(|(fragment, _)| warning.contains(fragment));
        lines.push((format!("▲ {}", capitalised(&warning)), theme.warn));
        lines.extend(known.map(|(_, fix)| (format!("  ↳ Fix: {fix}"), theme.text)));
    }
    lines
}

/// What each class of stores and of people gains and loses. The short form has the largest
/// classes, losses first, and names only some rights.
pub fn details(theme: &Theme, reply: &PreviewReply, is_full: bool) -> Vec<TextLine> {
    // Where the headline says which losses are in use, only those stand out.
    let mut impact_theme = *theme;
    if reply.usage.is_some() {
        impact_theme.bad = theme.text;
    }
    let mut lines = impact_details(&impact_theme, &reply.impact, is_full);

    let all_usage = usage(theme, reply, usize::MAX);
    if is_full && all_usage != usage(theme, reply, HEADLINE_USED) {
        lines.push(("usage of all losses:".to_owned(), theme.text));
        lines.extend(all_usage);
    }
    lines
}

fn impact_details(theme: &Theme, impact: &Impact, is_full: bool) -> Vec<TextLine> {
    let limit = if is_full { usize::MAX } else { SHORT_ROWS };
    let mut lines = Vec::new();

    let mut stores: Vec<&ImpactRow> = impact.rows.iter().collect();
    stores.sort_by_key(|row| row.endpoints_lost == 0);
    for row in stores.iter().take(limit) {
        lines.extend(store_lines(theme, row, is_full));
    }

    let people = group_people(impact, is_full);
    for group in people.iter().take(limit) {
        let Some((first, others)) = group.split_first() else { continue };
        lines.extend(people_lines(theme, first, is_full));
        lines.extend(likewise_line(others).map(|line| (line, theme.text)));
    }

    let omitted_stores = stores.iter().skip(limit).map(|row| row.stores).sum::<u64>();
    if omitted_stores > 0 {
        lines.push((format!("and {}", counted(omitted_stores, "more store")), theme.dim));
    }
    let omitted_people = people.iter().skip(limit).flatten().map(|row| row.subjects).sum::<u64>();
    if omitted_people > 0 {
        lines.push((format!("and {omitted_people} more among users and applications"), theme.dim));
    }

    for row in &impact.places {
        lines.extend(place_lines(theme, row, is_full));
    }
    lines
}

fn place_lines(theme: &Theme, row: &PlacesRow, is_full: bool) -> impl Iterator<Item = TextLine> {
    let style = if row.opens { theme.good } else { theme.bad };
    let row = PlacesRow { examples: examples(&row.examples, is_full).to_vec(), ..row.clone() };
    let impact = Impact { places: vec![row], ..Impact::default() };
    impact.lines().into_iter().map(move |line| (line, style))
}

/// The rows of people, losses first. In the full form, each row is a group by itself.
fn group_people(impact: &Impact, is_full: bool) -> Vec<Vec<&PeopleRow>> {
    let mut rows: Vec<&PeopleRow> = impact.people.iter().collect();
    rows.sort_by_key(|row| row.lost == 0);

    if is_full { rows.into_iter().map(|row| vec![row]).collect() } else { group_by_rights(rows) }
}

/// Groups the rows that gain and lose the same rights, at whatever places.
fn group_by_rights(rows: Vec<&PeopleRow>) -> Vec<Vec<&PeopleRow>> {
    let mut groups: Vec<Vec<&PeopleRow>> = Vec::new();
    let mut positions = BTreeMap::new();

    for row in rows {
        let rights = [&row.lost_examples, &row.gained_examples]
            .map(|all| Vec::from_iter(all.iter().map(|right| &right.what)));
        let key = (&row.org, row.later, row.lost, row.gained, rights);

        let position = *positions.entry(key).or_insert(groups.len());
        match groups.get_mut(position) {
            Some(group) => group.push(row),
            None => groups.push(vec![row]),
        }
    }
    groups
}

fn likewise_line(rows: &[&PeopleRow]) -> Option<String> {
    let examples = Vec::from_iter(rows.iter().flat_map(|row| &row.examples).take(2));
    let count = rows.iter().map(|row| row.subjects).sum();

    (count > 0).then(|| format!("  likewise, at their own places: {}", among(&examples, count)))
}

fn store_lines(theme: &Theme, row: &ImpactRow, is_full: bool) -> Vec<TextLine> {
    // A suspended store keeps its group.
    let mut lines = vec![(row.heading().replace("→ no group:", "→ no access:"), theme.text)];

    let gain_style = if row.is_open_after() { theme.warn } else { theme.good };
    for (sign, verb, cells, parts, style) in [
        ("-", "lose", &row.cells_lost, &row.parts_lost, theme.bad),
        ("+", "gain", &row.cells_gained, &row.parts_gained, gain_style),
    ] {
        for levels in [Levels::all(), Levels::W, Levels::R] {
            let names = cell_names(cells, levels);
            if !names.is_empty() {
                let list = list_names(&names, names.len() as u64, is_full);
                lines.push((format!("  {sign} {} {levels} on {list}", row.clause(verb)), style));
            }
        }
        for part in describe_parts(parts, is_full) {
            lines.push((format!("  {sign} {} {part}", row.clause(verb)), style));
        }
    }

    if !row.examples.is_empty() {
        let stores: Vec<String> = row.examples.iter().map(|code| format!("store:{code}")).collect();
        let stores =
            list_names(examples(&stores, is_full), row.stores.max(stores.len() as u64), is_full);
        lines.push((format!("  affected stores: {stores}"), theme.dim));
    }
    lines
}

/// A text for each part. The short form has one for all of them.
fn describe_parts(parts: &[ResourcePart], is_full: bool) -> Vec<String> {
    if is_full || parts.len() < 2 {
        return parts.iter().map(ToString::to_string).collect();
    }

    let mut parts = Vec::from_iter(parts);
    parts.sort_by_key(|part| Reverse(part.endpoints));
    let endpoints = counted(parts.iter().map(|part| part.endpoints).sum(), "endpoint");
    let names = Vec::from_iter(parts.iter().map(|part| part.name()));
    vec![format!("{endpoints} of {}", among(&names, names.len() as u64))]
}

fn cell_names(cells: &[(ResourceId, Class, Levels)], wanted: Levels) -> Vec<String> {
    let cells = cells.iter().filter(|(.., levels)| *levels == wanted);
    cells.map(|(resource, class, _)| format!("{resource} ({class})")).collect()
}

/// Names are long, so the short form gives only one of many objects.
fn examples<T>(all: &[T], is_full: bool) -> &[T] {
    all.get(..1).filter(|_| !is_full && all.len() > 2).unwrap_or(all)
}

/// The first names out of `count`; in the full form, all that are known.
fn list_names(names: &[impl std::fmt::Display], count: u64, is_full: bool) -> String {
    if !is_full {
        return among(names, count);
    }

    let all = names.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match count.saturating_sub(names.len() as u64) {
        0 => all,
        rest => format!("{all} and {rest} more"),
    }
}

fn people_lines(theme: &Theme, row: &PeopleRow, is_full: bool) -> Vec<TextLine> {
    let listed = if is_full { Listed::All } else { Listed::Relevant(SHORT_RIGHTS) };
    let lines = impact::people_lines(row, listed).into_iter();
    lines.map(|line| style_people_line(theme, reword_permissions(line, row))).collect()
}

/// Replaces each of the row's permissions in a line with `ACTION on MODULE`.
fn reword_permissions(mut line: String, row: &PeopleRow) -> String {
    for right in row.lost_examples.iter().chain(&row.gained_examples) {
        if let What::Permission(permission) = &right.what {
            let words = format!("{} on {}", action_name(permission.action), permission.module);
            line = line.replace(&format!("permission {permission}"), &words);
        }
    }
    line
}

/// Marks an indented line as a loss or a gain. Any other line is a heading.
fn style_people_line(theme: &Theme, line: String) -> TextLine {
    match line.strip_prefix("  ") {
        Some(right) if right.starts_with("lose") => (format!("  - {right}"), theme.bad),
        Some(right) => (format!("  + {right}"), theme.good),
        None => (line, theme.text),
    }
}

/// The changed objects. The short form describes objects with the same differences together.
pub fn changes(theme: &Theme, reply: &PreviewReply, is_full: bool) -> Vec<TextLine> {
    let lines = if is_full {
        changes_lines(&reply.changes, reply.changes_total, FULL_CHANGE_LINES)
    } else {
        grouped_changes(reply)
    };
    let reworded = |line: &String| reword_difference(line).unwrap_or_else(|| line.clone());
    lines.iter().map(|line| (reworded(line), change_style(theme, line))).collect()
}

/// Rewords a difference such as `sets: + desk`, so that it refers to objects as `type:id`.
fn reword_difference(line: &str) -> Option<String> {
    let (field, value) = line.strip_prefix("    ")?.split_once(": ")?;
    let item = |kind: &str| value.replacen(' ', &format!(" {kind}:"), 1);

    let value = match (field, value.rsplit_once(' ')) {
        ("sets", _) => item("permission-set"),
        ("groups", _) => item("user-group"),
        ("controls", _) => item("access-control"),
        ("roles", _) => item("role"),
        ("grants", Some((module, letters))) if !module.contains('(') => {
            format!("{module}: {}", action_names(letters.parse().ok()?))
        }
        _ => value.to_owned(),
    };
    Some(format!("    {}: {value}", field.replace('_', " ")))
}

/// The lines of the short form: each group of objects with its differences, up to a limit.
fn grouped_changes(reply: &PreviewReply) -> Vec<String> {
    let mut lines = Vec::new();
    let mut omitted = reply.changes_total;
    for ChangeGroup { sign, objects, differences } in group_by_differences(reply) {
        if lines.len() >= SHORT_CHANGE_LINES {
            break;
        }
        omitted = omitted.saturating_sub(objects.len() as u64);
        lines.push(format!("{sign} {}", among(examples(&objects, false), objects.len() as u64)));
        lines.extend(differences);
    }

    if omitted > 0 {
        lines.push(format!("and {omitted} more"));
    }
    lines
}

/// Changed objects with the same sign and the same differences.
struct ChangeGroup {
    sign: String,
    objects: Vec<String>,
    differences: Vec<String>,
}

fn group_by_differences(reply: &PreviewReply) -> Vec<ChangeGroup> {
    let mut groups: Vec<ChangeGroup> = Vec::new();
    let (changes, _) = ChangeRecord::written(&reply.changes, reply.changes_total);
    for change in changes {
        let mut lines = change_lines(change).into_iter();
        let Some(first) = lines.next() else { continue };
        let (sign, object) = first.split_once(' ').unwrap_or(("~", &first));
        let differences: Vec<String> = lines.collect();

        // New objects are never grouped, because each one's line has all its fields.
        let is_alike = |group: &&mut ChangeGroup| {
            sign != "+" && group.sign == sign && group.differences == differences
        };
        match groups.iter_mut().find(is_alike) {
            Some(group) => group.objects.push(object.to_owned()),
            None => groups.push(ChangeGroup {
                sign: sign.to_owned(),
                objects: vec![object.to_owned()],
                differences,
            }),
        }
    }
    groups
}

/// The style of a line about a change, by the sign of its object or of its field's value.
fn change_style(theme: &Theme, line: &str) -> Style {
    let value = match line.strip_prefix("    ") {
        Some(difference) => difference.split_once(": ").map_or(difference, |(_, value)| value),
        None => line,
    };
    match value.split_once(' ') {
        Some(("+", _)) => theme.good,
        Some(("-", _)) => theme.bad,
        _ => theme.text,
    }
}
