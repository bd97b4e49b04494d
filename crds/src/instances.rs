//! Instantiates the serde code of the largest Kubernetes types once, to speed up debug builds.
//!
//! Each crate normally monomorphizes its own copy, which made up a third of the operator and of its
//! tests. At low optimization levels, rustc reuses the instantiations of dependencies. Release
//! builds exclude this module.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Service};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use kube::core::WatchEvent;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Error, Value, from_str, from_value};

use crate::{KafkaCluster, KafkaTenant, KafkaTopic, KafkaUser};

/// Serializes and deserializes each type in every way that the operator does. Never called: it
/// exists only to force the instantiations.
///
/// # Errors
/// Fails if `text` does not deserialize as each of the types.
pub fn read_and_write(text: &str) -> Result<(), Error> {
    from_str::<Pod>(text)?;
    from_value::<StatefulSet>(write(&from_str::<StatefulSet>(text)?)?)?;
    from_value::<PersistentVolumeClaim>(write(&from_str::<PersistentVolumeClaim>(text)?)?)?;
    write(&from_str::<Service>(text)?)?;
    write(&from_str::<ConfigMap>(text)?)?;
    write(&from_str::<NetworkPolicy>(text)?)?;
    watch::<KafkaCluster>(text)?;
    watch::<KafkaTenant>(text)?;
    watch::<KafkaTopic>(text)?;
    watch::<KafkaUser>(text)
}

/// Deserializes a response body and a watch event.
fn watch<K: DeserializeOwned>(text: &str) -> Result<(), Error> {
    from_str::<K>(text)?;
    from_str::<WatchEvent<K>>(text).map(drop)
}

/// Serializes to a request body and to a JSON value.
fn write<K: Serialize>(object: &K) -> Result<Value, Error> {
    serde_json::to_vec(object)?;
    serde_json::to_value(object)
}
