//! Instantiates the serde code of built-in Kubernetes types once, to speed up debug builds.
//!
//! Each crate normally monomorphizes its own copy, which made up a third of the operator and of its
//! tests. At low optimization levels, rustc reuses the instantiations of dependencies. Release
//! builds exclude this module.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, PersistentVolumeClaim, Pod, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::NetworkPolicy;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube::core::WatchEvent;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Error, Value};

/// Serializes and deserializes each type in every way that the operator does. Never called: it
/// exists only to force the instantiations.
///
/// # Errors
/// Fails if `text` does not deserialize as each of the types.
pub fn read_and_write(text: &str) -> Result<(), Error> {
    read::<Pod>(text)?;
    let set = write(&read::<StatefulSet>(text)?)?;
    serde_json::from_value::<StatefulSet>(set)?;
    let claim = write(&read::<PersistentVolumeClaim>(text)?)?;
    serde_json::from_value::<PersistentVolumeClaim>(claim)?;
    write(&read::<Service>(text)?)?;
    write(&read::<ServiceAccount>(text)?)?;
    write(&read::<ConfigMap>(text)?)?;
    write(&read::<NetworkPolicy>(text)?)?;
    write(&read::<PodDisruptionBudget>(text)?)?;
    Ok(())
}

/// Deserializes a response body and a watch event.
fn read<K: DeserializeOwned>(text: &str) -> Result<K, Error> {
    serde_json::from_str::<WatchEvent<K>>(text)?;
    serde_json::from_str(text)
}

/// Serializes to a request body and to a JSON value.
fn write<K: Serialize>(object: &K) -> Result<Value, Error> {
    serde_json::to_vec(object)?;
    serde_json::to_value(object)
}
