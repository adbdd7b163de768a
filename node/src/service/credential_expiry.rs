//! When credentials expire: the date in lists, the alarm and the metric.
//!
//! The date is stored in the credential if it was known at its creation. Otherwise it comes from the
//! certificates that the credential's holder has presented.

use std::sync::Arc;
use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::authn::seen_certificates::SeenCertificate;
use bailiwick_policy::credential::CertificateName;
use bailiwick_policy::ids::{CredentialId, Tick};
use bailiwick_policy::moment::moment;
use bailiwick_policy::object::{Credential, CredentialKind, Secret};
use bailiwick_policy::report::list::Item;
use bailiwick_policy::state::State;

use super::Inner;
use super::peer_requests::ask_members;

/// The topic by which a node asks the others which certificates they have seen.
pub(super) const TOPIC: &str = "certificate expiry";

/// How long a list waits for the other nodes.
const PEER_WAIT: Duration = Duration::from_millis(250);
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
/// How long before an expiry the alarm is raised.
const NOTICE_MS: u64 = 30 * DAY_MS;
/// How long after an expiry the alarm remains, unless the credential is revoked.
const AFTERMATH_MS: u64 = 7 * DAY_MS;
/// How long a certificate counts as current after its last use. Its holder may since have presented
/// a renewed one to another node.
const CURRENT_MS: u64 = DAY_MS;
/// The longest lifetime of a key that is meant to expire without a successor.
const TEMPORARY_MS: u64 = 7 * DAY_MS;

/// When a credential stops working, and from when that needs attention.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Expiry {
    at: Tick,
    alarm_from: Tick,
}

/// The earliest expiry of a credential that needs a successor, as far as this node knows.
pub(super) fn earliest(service: &Inner, now: Tick) -> Option<Tick> {
    expiries(service, now).into_iter().map(|expiry| expiry.at).min()
}

/// The alarm for credentials that expire soon. It names none, because users of every organisation
/// can read alarms.
pub(super) fn alarm(service: &Inner, now: Tick) -> Option<String> {
    let mut due = expiries(service, now);
    due.retain(|expiry| expiry.alarm_from <= now);
    let first = due.iter().map(|expiry| expiry.at).min()?;
    let (date, verb) = (moment(first), if first <= now { "expired" } else { "expires" });
    let what = match due.len() {
        1 => format!("a credential {verb} on {date}"),
        count => {
            format!("{count} credentials need renewal; the first {verb} on {date}")
        }
    };
    Some(format!("{what}: see `bailiwick credential list`, then renew, replace or revoke"))
}

/// Makes listed credentials show the expiry of their certificates, as seen by any node.
pub(super) async fn complete<'a>(
    service: &Inner,
    items: impl Iterator<Item = &'a mut Item>,
) -> Result<(), Error> {
    let mut credentials: Vec<&mut Arc<Credential>> = items
        .filter_map(|item| match item {
            Item::Credential { credential } if has_certificate(credential) => Some(credential),
            _ => None,
        })
        .collect();
    if credentials.is_empty() {
        return Ok(());
    }
    let ids: Vec<CredentialId> = credentials.iter().map(|listed| listed.id.clone()).collect();
    let (mut replies, _silent) = ask_members(service, TOPIC, &ids, PEER_WAIT).await?;
    replies.push(seen_here(service, &ids));
    for (index, credential) in credentials.iter_mut().enumerate() {
        let seen = replies.iter().filter_map(|reply| *reply.get(index)?).max();
        let until = seen.into_iter().chain(credential.bounds.not_after).min();
        Arc::make_mut(credential).bounds.not_after = until;
    }
    Ok(())
}

/// The expiry of the newest certificate that this node has seen for each credential.
pub(super) fn seen_here(service: &Inner, ids: &[CredentialId]) -> Vec<Option<Tick>> {
    let view = service.views.policy();
    let seen = |id| service.pdp.seen_certificates().get(&view.state.credentials.get(id)?.secret);
    ids.iter().map(|id| seen(id).map(|certificate| certificate.not_after)).collect()
}

fn has_certificate(credential: &Credential) -> bool {
    !credential.revoked && matches!(credential.secret, Secret::CertificateFingerprint(_))
}

fn expiries(service: &Inner, now: Tick) -> Vec<Expiry> {
    let (view, seen) = (service.views.policy(), service.pdp.seen_certificates());
    let expiry = |credential: &Credential| {
        if has_certificate(credential) {
            expiry_of(credential, seen.get(&credential.secret), now)
        } else {
            expiry_of_key(&view.state, credential)
        }
    };

    let all = view.state.credentials.values().filter_map(|credential| expiry(credential));
    all.filter(|expiry| now.0.saturating_sub(expiry.at.0) < AFTERMATH_MS).collect()
}

/// `None` for a key that is meant to end: an invitation, a sign-in, a short-lived key, or one that
/// has a successor.
fn expiry_of_key(state: &State, key: &Credential) -> Option<Expiry> {
    let at = key.bounds.not_after.filter(|_| !key.revoked)?;
    let lifetime = at.0.saturating_sub(key.meta.created_at.0);

    let is_temporary = lifetime <= TEMPORARY_MS
        || matches!(key.kind, CredentialKind::Invitation { .. })
        || state.sign_in_of(key).is_some();
    if is_temporary || has_successor(state, key) {
        return None;
    }
    Some(Expiry { at, alarm_from: Tick(at.0 - NOTICE_MS.min(lifetime / 4)) })
}

/// Enforcement points and operators share their holder, so only a key of a user or an application
/// has a known successor. Others are revoked once they are replaced.
fn has_successor(state: &State, key: &Credential) -> bool {
    let is_personal =
        matches!(key.kind, CredentialKind::User { .. } | CredentialKind::Application { .. });
    let outlasts = |other: &Credential| {
        other.kind == key.kind
            && !other.revoked
            && other.bounds.not_after.is_none_or(|end| Some(end) > key.bounds.not_after)
    };
    is_personal && state.credentials_of(key.kind.holder()).any(|other| outlasts(other))
}

fn expiry_of(credential: &Credential, seen: Option<SeenCertificate>, now: Tick) -> Option<Expiry> {
    let ahead = |at: Tick, ms: u64| Expiry { at, alarm_from: Tick(at.0.saturating_sub(ms)) };
    let stored = credential.bounds.not_after.map(|at| ahead(at, NOTICE_MS));
    let presented = match CertificateName::bound_by(&credential.label, &credential.secret) {
        None => seen.map(|seen| ahead(seen.not_after, NOTICE_MS)),
        Some(_) => seen.and_then(|seen| {
            // Automatic renewal usually happens when a third of the validity period is left.
            let period = seen.not_after.0.saturating_sub(seen.not_before.0);
            let expiry = ahead(seen.not_after, NOTICE_MS.min(period / 4));
            let is_current = now.0.saturating_sub(seen.last_use.0) < CURRENT_MS;
            let is_replaced = now >= expiry.alarm_from && seen.last_use < expiry.alarm_from;
            (is_current && !is_replaced).then_some(expiry)
        }),
    };
    let first = stored.into_iter().chain(presented).min();
    first.filter(|expiry| now.0.saturating_sub(expiry.at.0) < AFTERMATH_MS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u64) -> Tick {
        Tick(number * DAY_MS)
    }

    fn credential(label: &str, until: Option<u64>) -> Credential {
        let by_name = label.parse::<CertificateName>().map(|name| name.secret());
        let mut credential = Credential {
            id: "gateway".parse().unwrap(),
            label: label.parse().unwrap(),
            kind: CredentialKind::Operator,
            secret: by_name.unwrap_or(Secret::CertificateFingerprint([1; 32])),
            revoked: false,
            meta: Default::default(),
            bounds: Default::default(),
        };
        credential.bounds.not_after = until.map(day);
        credential
    }

    /// Whether the alarm is raised on a day, if a certificate for days 100 to 140 was last used
    /// then.
    fn is_raised(credential: &Credential, last_use: Option<u64>, today: u64) -> bool {
        let seen = last_use.map(|last_use| SeenCertificate {
            not_before: day(100),
            not_after: day(140),
            last_use: day(last_use),
        });
        expiry_of(credential, seen, day(today)).is_some_and(|due| due.alarm_from <= day(today))
    }

    #[test]
    fn a_registered_certificate_raises_the_alarm_a_month_ahead() {
        let (stored, older) = (credential("Gateway", Some(140)), credential("Gateway", None));
        for (today, expected) in [(109, false), (110, true), (146, true), (147, false)] {
            assert_eq!(is_raised(&stored, None, today), expected, "day {today}");
            assert_eq!(is_raised(&older, Some(100), today), expected, "day {today}");
            assert!(!is_raised(&older, None, today));
        }
    }

    #[test]
    fn a_key_raises_the_alarm_unless_it_is_short_lived_or_has_a_successor() {
        let key = |id: &str, days: u64| Credential {
            id: id.parse().unwrap(),
            kind: CredentialKind::Application {
                org: "acme".parse().unwrap(),
                application: "erp".parse().unwrap(),
            },
            secret: Secret::TokenHash([days as u8; 32]),
            ..credential("Key", Some(days))
        };
        let alarm_from = |state: &State, key| Some(expiry_of_key(state, &key)?.alarm_from);

        let mut state = State::default();
        assert_eq!(alarm_from(&state, key("year", 365)), Some(day(335)));
        assert_eq!(alarm_from(&state, key("month", 28)), Some(day(21)));
        assert_eq!(alarm_from(&state, key("week", 7)), None);

        state.put(&bailiwick_policy::object::Object::Credential(key("next", 400).into()));
        assert_eq!(alarm_from(&state, key("year", 365)), None);
    }

    #[test]
    fn a_name_raises_the_alarm_only_while_an_overdue_certificate_is_in_use() {
        let named = credential("DNS:gateway.example", None);
        assert!(!is_raised(&named, Some(129), 129));
        assert!(is_raised(&named, Some(130), 130));
        assert!(!is_raised(&named, Some(130), 132));
        assert!(is_raised(&credential("DNS:gateway.example", Some(135)), Some(110), 110));
    }
}
