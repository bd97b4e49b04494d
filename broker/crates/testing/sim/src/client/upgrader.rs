//! Administration: static voters move into the log.

use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};

use super::Router;

const PATIENCE: Duration = Duration::from_secs(10);
const VERSION: i16 = 2;

/// Raises `kraft.version` to 1 while faults happen; done when the cluster says so.
#[derive(Debug)]
pub struct Upgrader {
    /// Asks any broker.
    pub router: Router,
    /// About how long it waits before it asks, ms.
    pub pause_ms: u64,
}

impl Upgrader {
    /// Asks until it is done: refused while a voter is down, or nobody leads.
    pub async fn run(mut self) {
        let update = FeatureUpdateKey {
            feature: "kraft.version".to_owned(),
            max_version_level: 1,
            ..FeatureUpdateKey::default()
        };
        let request = UpdateFeaturesRequest {
            timeout_ms: 5_000,
            feature_updates: vec![update],
            validate_only: false,
        };
        tokio::time::sleep(self.router.random().millis(0..self.pause_ms * 2 + 1)).await;
        loop {
            let answer = self.router.any(VERSION, &request, PATIENCE).await;
            if answer.is_ok_and(|answer| answer.error_code == ErrorCode::NONE) {
                return;
            }
            tokio::time::sleep(self.router.random().millis(100..1_000)).await;
        }
    }
}
