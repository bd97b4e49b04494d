//! Feature levels and the controller quorum.

use barnabas_metadata::feature::{SAFE_DOWNGRADE, UPGRADE};
use barnabas_wire::api::describe_quorum::{
    RequestPartitionData, RequestTopicData, ResponsePartitionData,
};
use barnabas_wire::api::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use barnabas_wire::api::{ApiVersionsRequest, ApiVersionsResponse, DescribeQuorumRequest};

use super::{Outcomes, outcome};
use crate::cluster::Client;
use crate::cluster::error::{Rejection, Result};

/// The metadata log is partition 0 of this topic.
const METADATA_TOPIC: &str = "__cluster_metadata";

impl Client {
    /// Returns the APIs and features of a bootstrap broker, and the cluster's feature levels.
    pub async fn api_versions(&self) -> Result<ApiVersionsResponse> {
        let request = ApiVersionsRequest {
            client_software_name: self.config.client_id.to_owned(),
            client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
            ..ApiVersionsRequest::default()
        };
        let response = self.boxed_admin(request).await?;
        Rejection::check("features", response.error_code, None)?;
        Ok(response)
    }

    /// Sets feature levels. From Apache Kafka 4.0 on, the updates are atomic and have no outcomes.
    pub async fn update_features(
        &self,
        feature_updates: Vec<FeatureUpdateKey>,
        validate_only: bool,
    ) -> Result<Outcomes> {
        let timeout_ms = self.config.operation_timeout_ms;
        let request = UpdateFeaturesRequest { timeout_ms, feature_updates, validate_only };
        // Version 0 has no `validate_only`.
        let response = Box::pin(self.admin_in(1, 2, request)).await?;
        Rejection::check("features", response.error_code, response.error_message)?;
        let results = response.results.into_iter();
        Ok(results.map(|it| outcome(it.feature, it.error_code, it.error_message, ())).collect())
    }

    /// Describes the metadata quorum. Fails if no controller is active.
    pub async fn describe_quorum(&self) -> Result<Option<ResponsePartitionData>> {
        let response = self.boxed_admin(quorum_request()).await?;
        Rejection::check("quorum", response.error_code, response.error_message)?;
        let quorum = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        if let Some(it) = &quorum {
            Rejection::check("quorum", it.error_code, it.error_message.clone())?;
        }
        Ok(quorum)
    }
}

/// The update that raises a feature to `level`, or disables it if `level` is 0.
#[must_use]
pub fn feature_update(feature: &str, level: i16) -> FeatureUpdateKey {
    FeatureUpdateKey {
        feature: feature.to_owned(),
        max_version_level: level,
        allow_downgrade: false,
        upgrade_type: if level == 0 { SAFE_DOWNGRADE } else { UPGRADE },
    }
}

/// Returns the finalized level of a feature, or 0 if it is disabled or unknown.
#[must_use]
pub fn finalized_level(versions: &ApiVersionsResponse, feature: &str) -> i16 {
    let found = versions.finalized_features.iter().find(|it| it.name == feature);
    found.map_or(0, |it| it.max_version_level)
}

pub(in crate::cluster) fn quorum_request() -> DescribeQuorumRequest {
    let partitions = vec![RequestPartitionData { partition_index: 0 }];
    let topic = RequestTopicData { topic_name: METADATA_TOPIC.to_owned(), partitions };
    DescribeQuorumRequest { topics: vec![topic] }
}
