//! Desired objects, serialized for server-side apply. No I/O.

use kube::Resource;
use kube::core::ApiResource;
use serde::Serialize;
use serde_json::Value;

use crate::fingerprint;

/// Annotation with the fingerprint of what was applied last.
pub(crate) const APPLIED: &str = "kafka.barnabas.dev/applied";

/// An object as the operator wants it.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Rendered {
    pub api: ApiResource,
    pub name: String,
    /// The fields that the operator decides, and no others.
    pub value: Value,
}

impl Rendered {
    /// Kind and name, for people.
    #[must_use]
    pub(crate) fn title(&self) -> String {
        format!("{} {}", self.api.kind, self.name)
    }

    /// The same, to be made and not to replace one that somebody else has made meanwhile. No object
    /// has this version, and where there is none, the API server does not look at it.
    #[must_use]
    pub(crate) fn only_if_new(mut self) -> Self {
        self.value["metadata"]["resourceVersion"] = Value::from("1");
        self
    }

    /// Whether it is to be made.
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
#[expect(clippy::expect_used, reason = "Kubernetes' types are always JSON, and have names here")]
pub(crate) fn rendered<K: Resource<DynamicType = ()> + Serialize>(mut object: K) -> Rendered {
    let text = serde_json::to_string(&object).expect("an object is JSON");
    object
        .meta_mut()
        .annotations
        .get_or_insert_default()
        .insert(APPLIED.to_owned(), fingerprint::of(&text));
    Rendered {
        api: api::<K>(),
        name: object.meta().name.clone().expect("an object has a name"),
        value: serde_json::to_value(&object).expect("an object is JSON"),
    }
}
