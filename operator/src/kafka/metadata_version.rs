//! Reads and changes the levels of `metadata.version` (KIP-778) and of Barnabas's own features.

use std::ops::RangeInclusive;

use barnabas_client::cluster::{ClientError, feature_update, finalized_level};
use barnabas_crds::cluster::{
    EXTENSIONS_FEATURE, EXTENSIONS_LATEST, Extensions, FormatVersion, METADATA_VERSION,
    MetadataVersion, SHARE_VERSION,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::ApiVersionsResponse;

use super::{Admin, ApiError, Error};

const KRAFT_VERSION: &str = "kraft.version";

/// The levels of a feature in a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FeatureLevels {
    /// The finalized level.
    pub current: i16,
    /// The highest level that all nodes support and the operator knows. At least `current`.
    pub supported: i16,
    /// The controller's reason for rejecting the level above `supported`, or a requested downgrade.
    pub limit: Option<String>,
}

impl Admin {
    /// Returns the levels of `metadata.version`, `barnabas.format.version` and
    /// `barnabas.extensions.version`, unless the broker reports no finalized features.
    pub(crate) async fn feature_levels(
        &self,
        extensions: Option<Extensions>,
    ) -> Result<Option<[FeatureLevels; 3]>, Error> {
        let response = self.client.api_versions().await.map_err(Error::of_request)?;
        let is_supported = response.supported_features.iter().any(|it| it.name == METADATA_VERSION);
        if !is_supported || finalized_level(&response, METADATA_VERSION) == 0 {
            return Ok(None);
        }
        let known = MetadataVersion::OLDEST.level()..=MetadataVersion::LATEST_PRODUCTION.level();
        let metadata = self.levels(&response, METADATA_VERSION, known).await?;
        let known = 0..=FormatVersion::LATEST.level();
        let format = self.levels(&response, FormatVersion::FEATURE, known).await?;
        // Only the user raises a level above 0, because that ends the option to roll back.
        let is_first = extensions == Some(Extensions::Enabled)
            && finalized_level(&response, EXTENSIONS_FEATURE) == 0;
        let requested = 0..=if is_first { EXTENSIONS_LATEST } else { 0 };
        let mut levels = self.levels(&response, EXTENSIONS_FEATURE, requested).await?;
        if extensions == Some(Extensions::Disabled) && levels.current > 0 {
            let result = self.update_features(&[(EXTENSIONS_FEATURE, 0)], true).await?;
            levels.limit = result.err().map(|error| error.message);
        }
        Ok(Some([metadata, format, levels]))
    }

    /// Only the controller knows what every node supports, so higher levels are tested with
    /// validate-only requests.
    async fn levels(
        &self,
        response: &ApiVersionsResponse,
        feature: &str,
        known: RangeInclusive<i16>,
    ) -> Result<FeatureLevels, Error> {
        let current = finalized_level(response, feature);
        let mut levels = FeatureLevels { current, supported: current, limit: None };
        let range = response.supported_features.iter().find(|it| it.name == feature);
        let highest = range.map_or(0, |it| it.max_version).min(*known.end());
        let lowest = current.saturating_add(1).max(*known.start());
        for level in (lowest..=highest).rev() {
            match self.update_features(&[(feature, level)], true).await? {
                Ok(()) => return Ok(FeatureLevels { supported: level, ..levels }),
                Err(error) if error.code == ErrorCode::INVALID_UPDATE_VERSION => {
                    levels.limit = Some(error.message);
                }
                Err(error) => return Err(Error::Rejected(error.code)),
            }
        }
        Ok(levels)
    }

    /// Whether ACLs can have CIDR ranges. Older brokers store a range, but ignore it.
    pub(crate) async fn supports_cidr_acls(&self) -> Result<bool, Error> {
        let version = MetadataVersion::at_most(self.finalized_level(METADATA_VERSION).await?);
        Ok(version.is_some_and(MetadataVersion::supports_cidr_acls))
    }

    /// Raises `metadata.version`. The controller rejects a lower or unsupported version.
    pub(crate) async fn raise_metadata_version(
        &self,
        version: MetadataVersion,
    ) -> Result<Result<(), ApiError>, Error> {
        let share_level = self.finalized_level(SHARE_VERSION).await?;
        self.update_features(&upgrades(version, share_level), false).await
    }

    /// Raises `barnabas.format.version`. The controller rejects a lower or unsupported level.
    pub(crate) async fn raise_format_version(
        &self,
        level: i16,
    ) -> Result<Result<(), ApiError>, Error> {
        self.update_features(&[(FormatVersion::FEATURE, level)], false).await
    }

    /// Whether the metadata log lists the voters, so that they can change (KIP-853).
    pub(crate) async fn has_dynamic_quorum(&self) -> Result<bool, Error> {
        Ok(self.finalized_level(KRAFT_VERSION).await? > 0)
    }

    /// The controller rejects this until all voters have reported their directories.
    pub(crate) async fn make_quorum_dynamic(&self) -> Result<Result<(), ApiError>, Error> {
        self.update_features(&[(KRAFT_VERSION, 1)], false).await
    }

    /// Sets `barnabas.extensions.version`. The controller rejects 0 while a tenant exists.
    pub(crate) async fn set_extensions_level(
        &self,
        level: i16,
    ) -> Result<Result<(), ApiError>, Error> {
        self.update_features(&[(EXTENSIONS_FEATURE, level)], false).await
    }

    pub(crate) async fn has_extensions(&self) -> Result<bool, Error> {
        Ok(self.extensions_level().await? > 0)
    }

    pub(crate) async fn extensions_level(&self) -> Result<i16, Error> {
        self.finalized_level(EXTENSIONS_FEATURE).await
    }

    pub(super) async fn finalized_level(&self, feature: &str) -> Result<i16, Error> {
        let response = self.client.api_versions().await.map_err(Error::of_request)?;
        Ok(finalized_level(&response, feature))
    }

    async fn update_features(
        &self,
        levels: &[(&str, i16)],
        validate_only: bool,
    ) -> Result<Result<(), ApiError>, Error> {
        let updates = levels.iter().map(|&(feature, level)| feature_update(feature, level));
        match self.client.update_features(updates.collect(), validate_only).await {
            Err(ClientError::Rejected(rejection)) => Ok(Err(rejection.into())),
            other => Ok(other?.into_iter().try_for_each(|(_, it)| it.map_err(ApiError::from))),
        }
    }
}

/// The levels to set atomically. Kafka 4.4 adds dead-letter queues, unless share groups are off.
fn upgrades(version: MetadataVersion, share_level: i16) -> Vec<(&'static str, i16)> {
    let mut levels = vec![(METADATA_VERSION, version.level())];
    if version >= MetadataVersion::V4_4_IV0 && share_level == 1 {
        levels.push((SHARE_VERSION, 2));
    }
    levels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kafka_4_4_raises_share_version_if_enabled() {
        let levels = |name, share| upgrades(MetadataVersion::from_name(name).unwrap(), share);
        assert_eq!(levels("4.3", 1), [(METADATA_VERSION, 30)]);
        assert_eq!(levels("4.4", 0), [(METADATA_VERSION, 33)]);
        assert_eq!(levels("4.4", 1), [(METADATA_VERSION, 33), (SHARE_VERSION, 2)]);
    }
}
