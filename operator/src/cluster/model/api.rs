//! The kinds and fields of the model's objects, and its admission of pods.

use serde_json::Value;

pub(super) use crate::fake::store::{CLAIMS, is_terminating, name, owners, uid};

pub(super) const CLUSTERS: &str = "kafkaclusters";
pub(super) const SETS: &str = "statefulsets";

/// Returns the message of a rejection.
pub(super) fn admit_pod(spec: &Value) -> Result<(), &'static str> {
    if spec["priorityClassName"] == "typo" { Err("no such PriorityClass") } else { Ok(()) }
}

pub(super) fn annotation<'a>(object: &'a Value, key: &str) -> &'a str {
    object["metadata"]["annotations"][key].as_str().unwrap_or_default()
}

/// The node ID at the end of a name.
pub(super) fn ordinal(name: &str) -> i32 {
    name.rsplit('-').next().unwrap().parse().unwrap()
}

/// The node IDs of a StatefulSet.
pub(super) fn ordinals(set: &Value) -> std::ops::Range<i32> {
    let [first, count] = [&set["spec"]["ordinals"]["start"], &set["spec"]["replicas"]]
        .map(|it| i32::try_from(it.as_i64().unwrap()).unwrap());
    first..first + count
}
