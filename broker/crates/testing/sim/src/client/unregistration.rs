//! Admin client that unregisters controllers, which must then register again.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::feature::{METADATA_VERSION, MetadataVersion};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::UnregisterControllerRequest;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::Router;
use crate::history::History;

const UNREGISTER_VERSION: i16 = 0;
const FEATURES_VERSION: i16 = 2;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const REGISTRATION_TIMEOUT: Duration = Duration::from_secs(120);

/// Unregisters random controllers until stopped. Then validates a feature update, which succeeds
/// only if every voter is registered.
pub async fn unregister_controllers(
    mut router: Router,
    history: Arc<History>,
    controllers: Vec<i32>,
    stop: watch::Receiver<bool>,
) {
    while !*stop.borrow() {
        sleep(router.random().millis(200..2_000)).await;
        let controller_id = router.random().pick(&controllers);
        let request = UnregisterControllerRequest { controller_id };
        // The controller may be active, or still unregistered.
        let _ = router.send_to_any(UNREGISTER_VERSION, &request, REQUEST_TIMEOUT).await;
    }
    let feature_updates = vec![FeatureUpdateKey {
        feature: METADATA_VERSION.to_owned(),
        max_version_level: MetadataVersion::LATEST_PRODUCTION.level(),
        ..FeatureUpdateKey::default()
    }];
    let request = UpdateFeaturesRequest { timeout_ms: 5_000, feature_updates, validate_only: true };
    let deadline = Instant::now() + REGISTRATION_TIMEOUT;
    loop {
        match router.send_to_any(FEATURES_VERSION, &request, REQUEST_TIMEOUT).await {
            Ok(response) if response.error_code == ErrorCode::NONE => return,
            failure if Instant::now() > deadline => {
                return history.unavailable(&format!("a feature update ({failure:?})"));
            }
            _ => sleep(Duration::from_millis(500)).await,
        }
    }
}
