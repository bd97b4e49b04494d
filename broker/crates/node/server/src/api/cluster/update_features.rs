//! UpdateFeatures: raises and lowers the levels of features (KIP-584).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::update_features::{
    UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::refused::no_controller;

/// `FeatureUpdate.UpgradeType.SAFE_DOWNGRADE`.
const SAFE_DOWNGRADE: i8 = 2;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: UpdateFeaturesRequest,
) -> UpdateFeaturesResponse {
    let refused = |error_code, message: String| UpdateFeaturesResponse {
        error_code,
        error_message: Some(message),
        ..UpdateFeaturesResponse::default()
    };
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let message = "altering the cluster is not allowed".to_owned();
        return refused(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message);
    }
    let names = request.feature_updates.iter().map(|update| update.feature.clone());
    let names: Vec<String> = names.collect();
    match ctx.controller().ask(modern(request)).await {
        Ok(mut response) => {
            // The controller answers in the newest version, which has no results: all or nothing.
            // Clients of the others look for one of each feature.
            if response.error_code == ErrorCode::NONE && response.results.is_empty() {
                let done = |feature| UpdatableFeatureResult { feature, ..Default::default() };
                response.results = names.into_iter().map(done).collect();
            }
            response
        }
        Err(_) => {
            let no_controller = no_controller();
            refused(no_controller.code, no_controller.message)
        }
    }
}

/// The request of version 0 as the newer ones have it, in which it reaches the controller.
fn modern(mut request: UpdateFeaturesRequest) -> UpdateFeaturesRequest {
    for update in &mut request.feature_updates {
        if std::mem::take(&mut update.allow_downgrade) {
            update.upgrade_type = SAFE_DOWNGRADE;
        }
    }
    request
}
