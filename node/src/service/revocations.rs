//! Recognises revocations before they are admitted, because they have quotas of their own.

use bailiwick_pdp::admission::{QUEUE_WAIT_MAX, Tenant, Work};
use bailiwick_pdp::task::urgently;
use bailiwick_policy::mutation::Mutation;
use bailiwick_policy::state::State;
use bailiwick_rpc::api::decode_command;
use serde_bytes::ByteBuf;

use super::Inner;

/// Larger commands take too long to decode on a thread that serves checks.
const INLINE_BYTES_MAX: usize = 16 * 1024;

/// Whether there are commands, and all of them are revocations. Large ones are decoded as an urgent
/// query of the tenant, and count as ordinary changes if that quota is exhausted.
pub(super) async fn are_revocations(
    service: &Inner,
    tenant: Tenant<'_>,
    commands: &[ByteBuf],
) -> bool {
    let view = service.views.policy();
    let bytes: usize = commands.iter().map(|command| command.len()).sum();
    if bytes <= INLINE_BYTES_MAX {
        return !commands.is_empty() && all_revoke(&view.state, commands);
    }

    let Ok(permit) = service.pdp.acquire(tenant, Work::UrgentQuery, QUEUE_WAIT_MAX).await else {
        return false;
    };
    let commands = commands.to_vec();
    let decode = move || {
        let _permit = permit;
        all_revoke(&view.state, &commands)
    };
    urgently(service.pdp.admission().pool().run_blocking(decode)).await.unwrap_or(false)
}

fn all_revoke(state: &State, commands: &[ByteBuf]) -> bool {
    commands.iter().all(|bytes| {
        decode_command(bytes).is_ok_and(|command| state.is_revocation(&Mutation::from(&command)))
    })
}
