//! Admin client that upgrades a feature.

use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::Router;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const VERSION: i16 = 2;

/// Raises a feature during faults.
#[derive(Debug)]
pub struct Upgrader {
    /// The client's connections.
    pub router: Router,
    /// The name of the feature.
    pub feature: &'static str,
    /// The level to raise it to.
    pub level: i16,
    /// Mean delay before the first attempt.
    pub pause_ms: u64,
}

impl Upgrader {
    /// Retries until the upgrade succeeds. It is rejected while a voter is down or there is no
    /// leader.
    pub async fn run(mut self) {
        let update = FeatureUpdateKey {
            feature: self.feature.to_owned(),
            max_version_level: self.level,
            ..FeatureUpdateKey::default()
        };
        let request = UpdateFeaturesRequest {
            timeout_ms: 5_000,
            feature_updates: vec![update],
            validate_only: false,
        };
        tokio::time::sleep(self.router.random().millis(0..self.pause_ms * 2 + 1)).await;
        loop {
            let response = self.router.send_to_any(VERSION, &request, REQUEST_TIMEOUT).await;
            if response.is_ok_and(|response| response.error_code == ErrorCode::NONE) {
                return;
            }
            tokio::time::sleep(self.router.random().millis(100..1_000)).await;
        }
    }
}
