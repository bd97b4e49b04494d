//! The feature level that tenants and cluster links need.

use barnabas_crds::cluster::{EXTENSIONS_FEATURE, METADATA_VERSION};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::api_versions::{ApiVersionsResponse, SupportedFeatureKey};
use barnabas_wire::api::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};

use crate::fake::broker::finalized;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ExtensionsFeature {
    pub level: i16,
    /// Whether a tenant or a link exists.
    pub is_in_use: bool,
}

impl ExtensionsFeature {
    pub(super) fn advertise(&self, response: &mut ApiVersionsResponse) {
        let (name, max_version) =
            (METADATA_VERSION.to_owned(), response.finalized_features[0].max_version_level);
        response.supported_features.push(SupportedFeatureKey { name, min_version: 0, max_version });
        response.finalized_features.push(finalized(EXTENSIONS_FEATURE, self.level));
    }

    pub(super) fn update(&mut self, request: &UpdateFeaturesRequest) -> UpdateFeaturesResponse {
        let update = &request.feature_updates[0];
        assert_eq!((&*update.feature, update.max_version_level), (EXTENSIONS_FEATURE, 0));
        if self.is_in_use {
            let error_code = ErrorCode::INVALID_UPDATE_VERSION;
            return UpdateFeaturesResponse { error_code, ..Default::default() };
        }
        if !request.validate_only {
            self.level = 0;
        }
        UpdateFeaturesResponse::default()
    }
}
