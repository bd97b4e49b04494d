//! Desired objects, serialized for server-side apply. No I/O.

use kube::Resource;
use kube::core::ApiResource;
use serde::Serialize;
use serde_json::Value;

use crate::fingerprint;

/// Annotation with the fingerprint of the last applied object.
pub(crate) const APPLIED: &str = "kafka.barnabas.dev/applied";

/// A desired object.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rendered {
    pub api: ApiResource,
    pub name: String,
    /// Only the fields that the operator manages.
    pub value: Value,
}

impl Rendered {
    /// Returns kind and name for messages.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        format!("{} {}", self.api.kind, self.name)
    }

    /// Makes the apply create-only. No existing object has this resource version, and the API
    /// server ignores it on creation.
    #[must_use]
    pub(crate) fn only_if_new(mut self) -> Self {
        self.value["metadata"]["resourceVersion"] = Value::from("1");
        self
    }

    /// Whether the apply is create-only.
    #[must_use]
    pub(crate) fn is_new(&self) -> bool {
        !self.value["metadata"]["resourceVersion"].is_null()
    }
}

/// The type-erased API of `K`.
pub(crate) fn api<K: Resource<DynamicType = ()>>() -> ApiResource {
    ApiResource::erase::<K>(&())
}

/// Serializes an object and records its fingerprint in the [`APPLIED`] annotation.
#[expect(clippy::expect_used, reason = "Kubernetes types serialize, and callers set a name")]
pub(crate) fn rendered<K: Resource<DynamicType = ()> + Serialize>(mut object: K) -> Rendered {
    let text = serde_json::to_string(&object).expect("object should serialize to JSON");
    object
        .meta_mut()
        .annotations
        .get_or_insert_default()
        .insert(APPLIED.to_owned(), fingerprint::compute(&text));
    Rendered {
        api: api::<K>(),
        name: object.meta().name.clone().expect("object should have a name"),
        value: serde_json::to_value(&object).expect("object should serialize to JSON"),
    }
}
