//! Registers this controller with the active controller (`ControllerRegistrationManager`, KIP-919).

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::feature::MetadataVersion;
use barnabas_runtime::machine;
use barnabas_wire::api::controller_registration::{
    ControllerRegistrationRequest, Feature, Listener,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::sync::watch;

use super::min_isr;
use super::registration::features;
use crate::node::Node;

/// Backoff between registration attempts.
const RETRY: Duration = Duration::from_millis(500);

/// Registers whenever the image lacks this incarnation, until the process stops. A node that
/// is not a broker `reports_min_isr` here, once it has caught up.
pub(super) async fn keep_registered(
    node: Arc<Node>,
    listeners: Vec<Listener>,
    mut applied: watch::Receiver<i64>,
    mut reports_min_isr: bool,
) {
    let id = node.cluster.identity.node_id;
    let incarnation_id = Uuid(machine::random());
    let request = ControllerRegistrationRequest {
        controller_id: id,
        incarnation_id,
        zk_migration_ready: false,
        listeners,
        features: features()
            .chain(min_isr::feature(&node))
            .map(|(name, min_supported_version, max_supported_version)| Feature {
                name: name.to_owned(),
                min_supported_version,
                max_supported_version,
            })
            .collect(),
    };
    let is_registered = |node: &Node| {
        let image = node.cluster.image.load();
        let registered = image.cluster.controller(id);
        registered
            .is_some_and(|registered| registered.registration.incarnation_id == incarnation_id)
    };
    loop {
        // Before there is any metadata, the cluster has no features to check against.
        let has_metadata = *applied.borrow_and_update() > 0;
        if !accepts_registration(&node.cluster.image.load()) {
            tokio::time::sleep(RETRY).await;
        } else if has_metadata && !is_registered(&node) {
            match node.cluster.controller.call(request.clone()).await {
                Ok(response) if response.error_code == ErrorCode::NONE => {}
                Ok(response) => {
                    let (code, reason) = (response.error_code, response.error_message);
                    tracing::warn!(%code, reason, "controller registration rejected");
                }
                Err(error) => tracing::warn!(%error, "failed to register this controller"),
            }
            tokio::time::sleep(RETRY).await;
        } else {
            if has_metadata && std::mem::take(&mut reports_min_isr) {
                min_isr::report(&node);
            }
            if applied.changed().await.is_err() {
                return;
            }
        }
    }
}

/// Controllers register from `metadata.version` 3.7-IV0 on.
fn accepts_registration(image: &Image) -> bool {
    image.features.metadata_version().is_none_or(MetadataVersion::supports_controller_registration)
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::FeatureLevelRecord;

    use super::*;

    #[test]
    fn registration_requires_supported_metadata_version() {
        for (feature_level, expected) in [(14, false), (15, true)] {
            let mut delta = Delta::new(&Image::default());
            let name = "metadata.version".to_owned();
            delta.replay(&FeatureLevelRecord { name, feature_level }.into()).unwrap();
            assert_eq!(accepts_registration(&delta.finish(Provenance::default()).0), expected);
        }
    }
}
