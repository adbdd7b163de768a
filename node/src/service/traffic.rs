//! Collects the counts of recent checks from all nodes.

use std::time::Duration;

use bailiwick_pdp::Error;
use bailiwick_pdp::freshness::wall_clock;
use bailiwick_pdp::traffic::{self, History};
use bailiwick_policy::ids::OrgCode;
use bailiwick_rpc::api::Traffic;

use super::Inner;
use super::peer_requests::ask_members;

/// The topic of the request for a node's traffic. Nodes that do not know it count as silent.
pub(super) const TOPIC: &str = "traffic";

/// How long the other nodes have to answer.
const PEER_WAIT: Duration = Duration::from_millis(500);

/// This node's traffic for an org, or for all orgs. The caller has already been authorized.
pub(super) fn local(service: &Inner, org: Option<&OrgCode>) -> History {
    service.pdp.usage().traffic().history(org.map(OrgCode::as_str))
}

/// The traffic of all nodes that respond in time, and the nodes that do not.
pub(super) async fn collect(
    service: &Inner,
    org: Option<OrgCode>,
) -> Result<(Traffic, Vec<u64>), Error> {
    let (mut histories, silent) = ask_members(service, TOPIC, &org, PEER_WAIT).await?;
    histories.push(local(service, org.as_ref()));
    Ok((traffic::intervals(&traffic::merge(&histories), wall_clock().0 / 1_000), silent))
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use bailiwick_policy::ids::Revision;
    use bailiwick_rpc::api::{At, CheckRequest, OverviewPart, OverviewRequest};

    use super::super::testing::{Fixture, QUOTAS};
    use super::*;

    fn request(org: &str, part: OverviewPart) -> OverviewRequest {
        OverviewRequest { org: org.parse().ok(), part, at: At::Local }
    }

    /// Sends denied checks, and records them a few seconds in the past.
    async fn deny(fixture: &Fixture, org: &str, times: usize, is_test: bool) {
        let [subject, action, resource] = ["till:s/t", "GET", "/orders"].map(str::to_owned);
        let org = Some(org.to_owned());
        let check = CheckRequest { org, subject, action, resource, is_test, ..Default::default() };
        for _ in 0..times {
            let deadline = Instant::now() + Duration::from_secs(30);
            fixture.service.check(&fixture.operator, check.clone(), deadline).await.unwrap();
        }
        fixture.pdp.usage().traffic().close_second(wall_clock().0 / 1_000 - 5);
    }

    #[tokio::test]
    async fn traffic_is_counted_by_org_and_shown_only_to_those_who_see_all_of_it() {
        let fixture = Fixture::new(QUOTAS).await;
        let (service, owner) = (&fixture.service, fixture.owner("ann-1").await.identity);
        deny(&fixture, "acme", 3, false).await;
        deny(&fixture, "acme", 7, true).await;
        deny(&fixture, "rival", 2, false).await;
        let totals = async |caller, org, part| {
            let traffic = service.read(caller, request(org, part)).await.ok()?.traffic?;
            Some([traffic.checks, traffic.denied].map(|counts| counts.iter().sum::<u64>()))
        };
        assert_eq!(totals(&owner, "acme", OverviewPart::Traffic).await, Some([3, 3]));
        assert_eq!(totals(&fixture.operator, "", OverviewPart::ClusterTraffic).await, Some([5, 5]));
        assert_eq!(totals(&owner, "rival", OverviewPart::Traffic).await, None);
        assert_eq!(totals(&owner, "acme", OverviewPart::ClusterTraffic).await, None);
    }

    #[tokio::test]
    async fn the_summary_has_the_changes_and_denials_of_one_org() {
        let fixture = Fixture::new(QUOTAS).await;
        let (service, owner) = (&fixture.service, fixture.owner("ann-1").await.identity);
        deny(&fixture, "acme", 3, false).await;
        deny(&fixture, "rival", 2, false).await;
        let summary = |org| request(org, OverviewPart::Summary);
        let reply = service.read(&owner, summary("acme")).await.unwrap();
        assert_eq!(
            reply.changes.iter().map(|change| change.action.as_str()).collect::<Vec<_>>(),
            [
                "issued a credential for Ann",
                "made Admin the default group of the organisation",
                "created the organisation"
            ]
        );
        assert_eq!(reply.most_denied.iter().map(|denied| denied.count).collect::<Vec<_>>(), [3]);

        let past = OverviewRequest { at: At::AtExactly(Revision(2)), ..summary("acme") };
        assert!(matches!(service.read(&owner, past).await, Err(Error::BadRequest(_))));
        assert!(service.read(&owner, summary("rival")).await.is_err());
        assert!(service.read(&fixture.gateway().await.identity, summary("acme")).await.is_err());
    }
}
