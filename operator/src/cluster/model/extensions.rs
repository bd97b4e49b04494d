//! The feature level that tenants and cluster links need.

use std::collections::BTreeSet;

use barnabas_crds::cluster::{EXTENSIONS_FEATURE, METADATA_VERSION};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::api_versions::{ApiVersionsResponse, SupportedFeatureKey};
use barnabas_wire::api::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use serde_json::{Value, from_value};

use crate::cluster::resources::pod::runs_links;
use crate::fake::broker::finalized;

/// An image without the feature.
pub(super) const OLD_IMAGE: &str = "broker:0.3.0";

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ExtensionsFeature {
    pub level: i16,
    /// Whether a tenant or a link exists.
    pub is_in_use: bool,
    /// The nodes that last started without the credentials of links.
    pub without_links: BTreeSet<i32>,
    /// The nodes that last started with [`OLD_IMAGE`].
    outdated: BTreeSet<i32>,
}

impl ExtensionsFeature {
    pub(super) fn register(&mut self, id: i32, pod: &Value) {
        let has_links = runs_links(&from_value(pod.clone()).unwrap());
        self.without_links.remove(&id);
        self.without_links.extend((!has_links).then_some(id));
        self.outdated.remove(&id);
        self.outdated.extend(has_old_image(pod).then_some(id));
    }

    pub(super) fn advertise(&self, response: &mut ApiVersionsResponse) {
        let metadata_level = response.finalized_features[0].max_version_level;
        for (name, max_version) in [(METADATA_VERSION, metadata_level), (EXTENSIONS_FEATURE, 1)] {
            let feature =
                SupportedFeatureKey { name: name.to_owned(), min_version: 0, max_version };
            response.supported_features.push(feature);
        }
        response.finalized_features.push(finalized(EXTENSIONS_FEATURE, self.level));
    }

    pub(super) fn update(&mut self, request: &UpdateFeaturesRequest) -> UpdateFeaturesResponse {
        assert_eq!(request.feature_updates[0].feature, EXTENSIONS_FEATURE);
        let level = request.feature_updates[0].max_version_level;
        let is_valid = if level == 0 { !self.is_in_use } else { self.outdated.is_empty() };
        if is_valid && !request.validate_only {
            assert!(level == 0 || self.without_links.is_empty(), "raised too early: {self:?}");
            self.level = level;
        }
        let error_code = if is_valid { ErrorCode::NONE } else { ErrorCode::INVALID_UPDATE_VERSION };
        UpdateFeaturesResponse { error_code, ..Default::default() }
    }
}

/// `pod` may also be a pod template.
pub(super) fn has_old_image(pod: &Value) -> bool {
    pod["spec"]["containers"][0]["image"] == OLD_IMAGE
}
