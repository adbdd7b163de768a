//! How `node`, `name` and `initial_members` relate. No I/O.
//!
//! A name stands for the peer address of its entry, and the membership in the Raft log maps that
//! address to a node ID. A member therefore keeps its name when it gets a new ID, and the log
//! stores no names.

use std::collections::BTreeSet;

use super::{Config, InitialMember, address};

/// The longest member name: that of a DNS label, and so of a pod's host name.
const NAME_LENGTH: usize = 63;

impl Config {
    /// Each entry of `initial_members`, with the node ID that it has in a new cluster.
    pub fn initial_ids(&self) -> impl Iterator<Item = (u64, &InitialMember)> + Clone {
        (1..)
            .zip(&self.initial_members)
            .map(|(position, member)| (member.id.unwrap_or(position), member))
    }

    /// The entry that forms a new cluster, which is the one with the lowest initial ID.
    pub fn first_member(&self) -> Option<(u64, &InitialMember)> {
        self.initial_ids().min_by_key(|(id, _)| *id)
    }

    /// The entry with a name, and its initial ID.
    pub fn member_named(&self, name: &str) -> Option<(u64, &InitialMember)> {
        self.initial_ids().find(|(_, member)| member.name.as_deref() == Some(name))
    }

    /// This node's entry, and its initial ID.
    pub fn own_member(&self) -> Option<(u64, &InitialMember)> {
        match &self.name {
            Some(name) => self.member_named(name),
            None => self.initial_ids().find(|(id, _)| *id == self.node),
        }
    }

    /// The entry of the member that has this ID and this peer address in the Raft log. An entry's
    /// position says nothing about its current ID, so only an explicit `id` is compared.
    pub fn listed_member(&self, id: u64, logged_peer: &str) -> Option<&InitialMember> {
        let members = || self.initial_members.iter();
        let by_id = members().find(|member| member.id == Some(id));
        by_id.or_else(|| members().find(|member| member.peer == logged_peer))
    }

    /// The command that adds this node to a cluster. A wildcard listen address is replaced by the
    /// placeholder `HOST`.
    pub fn add_command(&self) -> String {
        if let Some(name) = &self.name {
            return format!("`bailiwick cluster add {name}`");
        }
        let place = |listen: &str| match listen.rsplit_once(':') {
            Some(("0.0.0.0" | "[::]" | "", port)) => format!("HOST:{port}"),
            Some(_) | None => listen.to_owned(),
        };
        format!(
            "`bailiwick cluster add {} --peer {} --client {}`",
            self.node,
            place(&self.peer_listen),
            place(&self.client_listen)
        )
    }

    /// Validates `node`, `name` and `initial_members`.
    pub(super) fn check_members(&self) -> Result<(), String> {
        if self.initial_members.is_empty() {
            return Err(
                "`initial_members` is empty: list all initial members, identically on every node"
                    .to_owned(),
            );
        }
        let ids: BTreeSet<u64> = self.initial_ids().map(|(id, _)| id).collect();
        if ids.len() != self.initial_members.len() || ids.contains(&0) {
            return Err("`initial_members`: node IDs must be unique and start at 1; an entry \
                without `id` has its position in the list"
                .to_owned());
        }
        for (id, member) in self.initial_ids() {
            let others = self.initial_ids().filter(|(other, _)| *other != id);
            check_entry(member, others.map(|(_, other)| other)).map_err(|message| match &member
                .name
            {
                Some(name) => {
                    format!("`initial_members`, member `{}`: {message}", name.escape_debug())
                }
                None => format!("`initial_members`, node {id}: {message}"),
            })?;
        }
        match (&self.name, self.node) {
            (None, 0) => Err("set either `name` to this node's name in `initial_members`, or \
                `node` to its ID, which starts at 1"
                .to_owned()),
            (Some(_), 1..) => Err("both `name` and `node` are set: keep only one".to_owned()),
            (Some(name), 0) if self.member_named(name).is_none() => {
                Err(format!("invalid `name`: {}", self.unknown_name(name)))
            }
            (Some(_), 0) | (None, 1..) => Ok(()),
        }
    }

    /// The error message for a name that no entry has.
    pub fn unknown_name(&self, name: &str) -> String {
        let names: Vec<&str> =
            self.initial_members.iter().filter_map(|member| member.name.as_deref()).collect();
        let known = match names.as_slice() {
            [] => "its entries have no names".to_owned(),
            names => format!("it lists {}", names.join(", ")),
        };
        let name = bailiwick_policy::name::abbreviate(name);
        format!("`initial_members` has no member named `{name}` ({known})")
    }
}

/// Whether `node` is omitted.
pub(super) fn is_unset(node: &u64) -> bool {
    *node == 0
}

fn check_entry<'a>(
    member: &InitialMember,
    others: impl Iterator<Item = &'a InitialMember> + Clone,
) -> Result<(), String> {
    let invalid_address = address::validate(&member.peer, others.clone().map(|other| &*other.peer))
        .or_else(|| address::validate(&member.client, others.clone().map(|other| &*other.client)));
    if let Some(message) = invalid_address {
        return Err(message);
    }
    let Some(name) = &member.name else { return Ok(()) };
    // Commands take a name or an ID, so a name must look like neither an ID nor a flag.
    let is_valid = name.len() <= NAME_LENGTH
        && name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_'))
        && !name.chars().all(|c| c.is_ascii_digit());
    if !is_valid {
        return Err(format!(
            "invalid name: use 1 to {NAME_LENGTH} letters, digits, `-`, `.` and `_`, starting with \
             a letter or digit, and not only digits"
        ));
    }
    for other in others {
        if other.name == member.name {
            return Err("another entry has the same name".to_owned());
        }
        if other.peer == member.peer {
            return Err(format!("another entry has the same peer address `{}`", member.peer));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ENTRIES: &str = r#"
        { name = "a", peer = "a:7400", client = "a:7410" },
        { name = "b", peer = "b:7400", client = "b:7410" },
        { name = "c", id = 7, peer = "c:7400", client = "c:7410" },
    "#;

    fn parse(own: &str, entries: &str) -> Result<Config, String> {
        let text = format!(
            r#"
            cluster = "shop"
            {own}
            data = "data"
            peer_listen = "0.0.0.0:7400"
            client_listen = "0.0.0.0:7410"
            first_operator = "operator.pem"
            initial_members = [{entries}]
            tls = {{ ca = "ca.pem", certificate = "node.pem", key = "node.key" }}
            "#
        );
        let config: Config = toml::from_str(&text).expect("a configuration");
        config.check_members().map(|()| config)
    }

    #[test]
    fn an_initial_id_defaults_to_the_position() {
        let config = parse("name = 'b'", ENTRIES).expect("valid");
        assert_eq!(config.initial_ids().map(|(id, _)| id).collect::<Vec<_>>(), [1, 2, 7]);
        assert_eq!(
            config.own_member().map(|(id, member)| (id, &*member.peer)),
            Some((2, "b:7400"))
        );
        assert_eq!(config.add_command(), "`bailiwick cluster add b`");
    }

    #[test]
    fn a_member_is_found_by_its_address_unless_its_entry_has_an_id() {
        let config = parse("name = 'b'", ENTRIES).expect("valid");
        let name = |id, peer| config.listed_member(id, peer)?.name.as_deref();
        assert_eq!(name(2, "a:7400"), Some("a"), "not the entry at position 2");
        assert_eq!(name(7, "old:7400"), Some("c"), "moved");
        assert_eq!(name(8, "c:7400"), Some("c"), "moved, then replaced");
        assert_eq!(name(1, "old:7400"), None);
    }

    #[test]
    fn mistakes_are_reported() {
        for (own, (from, to), expected) in [
            ("", ("", ""), "set either `name`"),
            ("name = 'a'\nnode = 1", ("", ""), "both `name` and `node`"),
            ("name = 'd'", ("", ""), "no member named `d` (it lists a, b, c)"),
            ("name = 'a'", ("id = 7", "id = 2"), "node IDs must be unique"),
            ("name = 'a'", ("\"b\"", "\"a\""), "the same name"),
            ("name = 'a'", ("b:7400", "a:7400"), "the same peer address"),
            ("name = 'a'", ("\"b\"", "\"2\""), "member `2`: invalid name"),
            ("name = 'a'", ("\"b\"", "\"--yes\""), "invalid name"),
            ("name = 'a'", ("\"b\"", "\"b; ls\""), "invalid name"),
        ] {
            let error = parse(own, &ENTRIES.replace(from, to)).expect_err(expected);
            assert!(error.contains(expected), "{error}");
        }
    }
}
