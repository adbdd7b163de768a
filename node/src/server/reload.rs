//! Applies the settings that can change while a node runs, on SIGHUP.

use std::collections::BTreeSet;
use std::sync::Arc;

use bailiwick_pdp::Pdp;
use futures::StreamExt;
use futures::stream::BoxStream;
use tracing::{error, info, warn};

use super::Host;
use crate::config::Config;
use crate::error::BoxError;
use crate::service::Service;

/// Reloads the configuration on each signal. An invalid one changes nothing. Never returns.
pub(super) async fn run(
    host: Arc<dyn Host>,
    mut hangup: BoxStream<'static, ()>,
    mut active: Config,
    service: Service,
    pdp: Pdp,
) {
    publish_settings(&service, &active);

    while hangup.next().await.is_some() {
        let host = host.clone();
        let loaded = tokio::task::spawn_blocking(move || host.reload_config()).await;
        let applied = loaded.map_err(BoxError::from).and_then(|new| apply(&mut active, new?, &pdp));

        match applied {
            Ok(ignored) => {
                publish_settings(&service, &active);
                info!("configuration reloaded");
                for key in ignored {
                    warn!(key, "this setting has changed, but takes effect only after a restart");
                }
            }
            Err(error) => error!(%error, "cannot reload the configuration, keeping the old one"),
        }
    }

    std::future::pending().await
}

fn publish_settings(service: &Service, config: &Config) {
    service.set_settings(config.to_toml().unwrap_or_else(|error| format!("# {error}")));
}

/// Applies the reloadable settings, and returns the keys of the other settings that have changed.
fn apply(active: &mut Config, new: Config, pdp: &Pdp) -> Result<BTreeSet<String>, BoxError> {
    // A member with a name learns its ID at runtime.
    let new = Config { node: if new.name.is_some() { active.node } else { new.node }, ..new };

    *active = active.with_reloadable_of(&new)?;
    pdp.admission().set_quotas(active.shares.quotas());
    pdp.reader().set_stale_answers(active.serve_stale());

    let old = toml::Table::try_from(&*active)?;
    let new = toml::Table::try_from(new)?;
    Ok(old.keys().chain(new.keys()).filter(|key| old.get(*key) != new.get(*key)).cloned().collect())
}
