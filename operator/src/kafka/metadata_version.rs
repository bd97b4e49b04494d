//! Reads and changes the levels of `metadata.version` (KIP-778) and of Barnabas's own features.

use barnabas_client::cluster::{ClientError, feature_update, finalized_level};
use barnabas_crds::cluster::{
    EXTENSIONS_FEATURE, FORMAT_FEATURE, METADATA_VERSION, MetadataVersion, SHARE_VERSION,
};
use barnabas_wire::ErrorCode;

use super::{Admin, ApiError, Error};

const KRAFT_VERSION: &str = "kraft.version";

/// The levels of a feature in a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FeatureLevels {
    /// The finalized level.
    pub current: i16,
    /// The highest level that all nodes support and the operator knows. At least `current`.
    pub supported: i16,
    /// The controller's reason for rejecting the level above `supported`.
    pub limit: Option<String>,
}

/// The finalized levels of Barnabas's own features.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnLevels {
    pub format: i16,
    pub extensions: i16,
    /// Why the controller would not lower the level of the extensions, if that is requested.
    pub obstacle: Option<String>,
}

impl Admin {
    pub(crate) async fn own_levels(&self, disables_extensions: bool) -> Result<OwnLevels, Error> {
        let response = self.client.api_versions().await.map_err(Error::of_request)?;
        let [format, extensions] =
            [FORMAT_FEATURE, EXTENSIONS_FEATURE].map(|it| finalized_level(&response, it));
        let mut own = OwnLevels { format, extensions, obstacle: None };
        if disables_extensions && extensions > 0 {
            let result = self.update_features(&[(EXTENSIONS_FEATURE, 0)], true).await?;
            own.obstacle = result.err().map(|error| error.message);
        }
        Ok(own)
    }

    /// Returns `None` if the broker reports no finalized features. Only the controller knows what
    /// every node supports, so higher levels are tested with validate-only requests.
    pub(crate) async fn metadata_levels(&self) -> Result<Option<FeatureLevels>, Error> {
        let response = self.client.api_versions().await.map_err(Error::of_request)?;
        let current = finalized_level(&response, METADATA_VERSION);
        let range = response.supported_features.iter().find(|it| it.name == METADATA_VERSION);
        let Some(range) = range.filter(|_| current > 0) else { return Ok(None) };
        let mut levels = FeatureLevels { current, supported: current, limit: None };
        let known = MetadataVersion::LATEST_PRODUCTION.level();
        let highest = range.max_version.min(known);
        for level in (current.saturating_add(1)..=highest).rev() {
            match self.update_features(&[(METADATA_VERSION, level)], true).await? {
                Ok(()) => return Ok(Some(FeatureLevels { supported: level, ..levels })),
                Err(error) if error.code == ErrorCode::INVALID_UPDATE_VERSION => {
                    levels.limit = Some(error.message);
                }
                Err(error) => return Err(Error::Rejected(error.code)),
            }
        }
        Ok(Some(levels))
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
        Ok(self.finalized_level(EXTENSIONS_FEATURE).await? > 0)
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
