//! Finds names that couldn't be given any more, because they are older than the rules (AG-9).

use bailiwick_model::ids::ObjectId;
use bailiwick_model::name::{confusable, is_visible};
use bailiwick_model::report::lint::Finding;
use bailiwick_model::state::{EMAIL, NameEntry, OrgState, external_id_of, shown_name};

use super::{LintCode, finding};

/// Returns findings about names that are invisible, can't be told apart, or name nobody.
pub fn names(org: &OrgState) -> Vec<Finding> {
    let blank = |object: &_| shown_name(object).is_some_and(|name| !is_visible(name.as_str()));
    let blank = org.objects().filter(blank).map(|object| {
        finding(
            LintCode::NameBlank,
            object.id().to_string(),
            "the name has no visible characters: rename the object",
        )
    });

    let entries: Vec<&NameEntry> = org.names.iter().collect();
    // Names are sorted by their lookup keys, so names that look alike are next to each other.
    let mut alike: Vec<Finding> = entries
        .windows(2)
        .filter_map(|pair| match pair {
            [one, two]
                if (one.kind, &one.key) == (two.kind, &two.key)
                    && one.id != two.id
                    && confusable(&one.name, &two.name) =>
            {
                let kind = if one.kind == EMAIL { "user" } else { one.kind };
                let text = format!(
                    "the name `{}` looks the same as the name of `{kind}:{}`: rename one of them",
                    two.name, one.id
                );
                Some(finding(LintCode::NamesAlike, format!("{kind}:{}", two.id), text))
            }
            _others => None,
        })
        .collect();

    alike.sort_by(|one, two| one.place.cmp(&two.place));
    alike.dedup();
    blank.chain(alike).chain(retired_external_ids(org)).collect()
}

fn retired_external_ids(org: &OrgState) -> impl Iterator<Item = Finding> {
    let of_users = org.attachments.iter().filter(|it| matches!(it.target, ObjectId::User(..)));
    of_users.filter_map(move |attachment| {
        let id = external_id_of(attachment)?;
        org.user_tombstone(id.as_str())?;

        let text = format!(
            "the external ID `{id}` was the ID of a removed user, so requests and tokens that use \
             it name nobody: give the user another one"
        );
        Some(finding(LintCode::ExternalIdRetired, attachment.target.to_string(), text))
    })
}
