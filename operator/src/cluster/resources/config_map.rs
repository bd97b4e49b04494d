//! The quorum settings that a pool's nodes read at each start. They change without a restart.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::quorum;
use crate::cluster::spec::Pool;
use crate::cluster::spec::bucket::BucketSettings;
use crate::cluster::target::Target;

/// Key of the controller addresses.
pub(super) const CONTROLLERS: &str = "controllers";
/// Key of the initial voters. Empty once the quorum has formed.
pub(super) const INITIAL_CONTROLLERS: &str = "initial-controllers";
/// Key of the voters of an adopted quorum. Empty once the metadata log lists them.
pub(super) const STATIC_VOTERS: &str = "static-voters";
/// Key that records the `metadata.version` with which the cluster was created.
const INITIAL_VERSION: &str = "initial-metadata-version";
/// Key that records the bucket settings that have passed their check.
const BUCKET: &str = "bucket";
/// Key of the token of a client hold that has ended.
pub(crate) const RELEASED_TOKEN: &str = "released-token";

/// The ConfigMap of a pool.
pub(super) fn build(target: &Target, pool: &Pool) -> ConfigMap {
    let mut data = BTreeMap::from([(CONTROLLERS.to_owned(), quorum::bootstrap_servers(target))]);
    if pool.controller {
        data.insert(INITIAL_CONTROLLERS.to_owned(), quorum::initial_controllers(target));
    }
    if target.layout.may_have_static_quorum() {
        data.insert(STATIC_VOTERS.to_owned(), target.static_voters.clone().unwrap_or_default());
    }
    if let Some(version) = &target.initial_metadata_version {
        data.insert(INITIAL_VERSION.to_owned(), version.clone());
    }
    data.extend(target.bucket.as_ref().map(|it| (BUCKET.to_owned(), json!(it).to_string())));
    let released = target.client_hold.as_ref().filter(|it| it.is_released && pool.broker);
    data.extend(released.map(|it| (RELEASED_TOKEN.to_owned(), it.token.clone())));
    ConfigMap {
        metadata: super::pool_record::metadata(target, pool),
        data: Some(data),
        ..ConfigMap::default()
    }
}

/// Returns the pod names of the initial voters in a pool's ConfigMap.
pub(crate) fn voters_of(config_map: &Value) -> Vec<&str> {
    let text = config_map["data"][INITIAL_CONTROLLERS].as_str().unwrap_or_default();
    text.split(',').filter_map(|voter| voter.split_once('@')?.1.split('.').next()).collect()
}

/// Returns the voters of a static quorum in a pool's ConfigMap.
pub(crate) fn static_voters_of(config_map: &Value) -> Option<&str> {
    config_map["data"][STATIC_VOTERS].as_str().filter(|it| !it.is_empty())
}

/// Returns the bucket settings in a pool's ConfigMap.
pub(crate) fn bucket_of(config_map: &Value) -> Option<Box<BucketSettings>> {
    serde_json::from_str(config_map["data"][BUCKET].as_str()?).ok()
}

/// Returns the initial `metadata.version` in a pool's ConfigMap.
pub(crate) fn initial_version_of(config_map: &Value) -> Option<&str> {
    config_map["data"][INITIAL_VERSION].as_str()
}
