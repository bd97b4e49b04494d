//! Creates and updates the objects that a KafkaConnect or a KafkaMirror owns. An object with
//! another owner is never changed or used.

use std::collections::BTreeMap;

use barnabas_crds::connect::LABEL;
use barnabas_crds::{KafkaConnect, KafkaMirror};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{ObjectMeta, OwnerReference};
use kube::api::{Api, DynamicObject, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::MANAGER;
use crate::condition::Health;
use crate::event::{error_text, is_namespace_terminating};
use crate::k8s::apply::merge_patch;
use crate::k8s::ownership::Owner;
use crate::k8s::quantity;
use crate::k8s::rendered::rendered;
use crate::k8s::secret::{SecretWrite, apply_secret};
use crate::reason::Reason;

/// Label with the name of the KafkaMirror.
const MIRROR_LABEL: &str = "kafka.barnabas.dev/mirror";

/// The content of a Secret.
pub(super) type SecretData = BTreeMap<String, Vec<u8>>;

/// A resource that owns objects in its namespace.
#[derive(Clone, Debug)]
pub(super) struct Parent {
    pub namespace: String,
    label: &'static str,
    reference: OwnerReference,
}

impl From<&KafkaConnect> for Parent {
    fn from(connect: &KafkaConnect) -> Self {
        Self::new(connect, LABEL)
    }
}

impl From<&KafkaMirror> for Parent {
    fn from(mirror: &KafkaMirror) -> Self {
        Self::new(mirror, MIRROR_LABEL)
    }
}

impl Parent {
    fn new(resource: &impl Resource<DynamicType = ()>, label: &'static str) -> Self {
        let reference = resource.controller_owner_ref(&()).unwrap_or_default();
        Self { namespace: resource.namespace().unwrap_or_default(), label, reference }
    }

    /// The labels of owned objects and of pods.
    pub(super) fn labels(&self) -> BTreeMap<String, String> {
        let labels = [
            (self.label, self.reference.name.as_str()),
            ("app.kubernetes.io/name", "barnabas"),
            ("app.kubernetes.io/component", "connect"),
            ("app.kubernetes.io/managed-by", MANAGER),
        ];
        labels.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
    }

    /// The metadata of an owned object.
    pub(super) fn metadata(&self, name: &str) -> ObjectMeta {
        ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(self.namespace.clone()),
            labels: Some(self.labels()),
            owner_references: Some(vec![self.reference.clone()]),
            ..ObjectMeta::default()
        }
    }

    /// Makes an object match `desired`, and returns it. Writes only if it differs.
    pub(super) async fn ensure<K>(&self, client: &Client, desired: K) -> Result<K, Health>
    where
        K: Resource<DynamicType = ()> + Serialize + DeserializeOwned,
    {
        let mut desired = rendered(desired);
        let (title, namespace) = (desired.title(), self.namespace.as_str());
        let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &desired.api);
        let found = api.get_opt(&desired.name).await.map_err(|error| failure(&title, &error))?;
        match &found {
            Some(found) => self.check_owner(&title, &found.metadata)?,
            None => desired = desired.only_if_new(),
        }
        let mut live = json!(found);
        if !is_subset(&desired.value, &live) {
            let (manager, patch) = (PatchParams::apply(MANAGER).force(), &desired.value);
            let applied = api.patch(&desired.name, &manager, &Patch::Apply(patch)).await;
            live = json!(applied.map_err(|error| failure(&title, &error))?);
        }
        serde_json::from_value(live).map_err(|it| failure(&title, &kube::Error::SerdeError(it)))
    }

    /// Reads an owned object.
    pub(super) async fn get<K>(&self, api: &Api<K>, name: &str) -> Result<Option<K>, Health>
    where
        K: Resource<DynamicType = ()> + Clone + DeserializeOwned + std::fmt::Debug,
    {
        let title = format!("{} {name}", K::kind(&()));
        let found = api.get_opt(name).await.map_err(|error| failure(&title, &error))?;
        found.map(|found| self.check_owner(&title, found.meta()).map(|()| found)).transpose()
    }

    /// Reads the content of an owned Secret.
    pub(super) async fn read_secret(
        &self,
        client: &Client,
        name: &str,
    ) -> Result<Option<SecretData>, Health> {
        let api = Api::<Secret>::namespaced(client.clone(), &self.namespace);
        Ok(self.get(&api, name).await?.map(secret_data))
    }

    /// Replaces the content of an owned Secret, if it differs from `before`.
    pub(super) async fn write_secret(
        &self,
        client: &Client,
        name: &str,
        before: Option<&SecretData>,
        data: &SecretData,
    ) -> Result<(), Health> {
        if before == Some(data) {
            return Ok(());
        }
        let api = Api::<Secret>::namespaced(client.clone(), &self.namespace);
        let encoded = data.iter().map(|(key, value)| (key.clone(), ByteString(value.clone())));
        let (metadata, encoded) = (self.metadata(name), Some(encoded.collect()));
        let secret = Secret { metadata, data: encoded, ..Secret::default() };
        let failed = |error: kube::Error| failure(&format!("Secret {name}"), &error);
        let write = SecretWrite { is_new: before.is_none(), dry_run: false };
        apply_secret(&api, secret, write).await.map_err(failed)?;
        // An apply keeps the keys that a restore from backup wrote.
        let removed = before.into_iter().flatten().filter(|(key, _)| !data.contains_key(*key));
        let removed: BTreeMap<&String, ()> = removed.map(|(key, _)| (key, ())).collect();
        if !removed.is_empty() {
            merge_patch(&api, name, None, json!({"data": removed})).await.map_err(failed)?;
        }
        Ok(())
    }

    fn check_owner(&self, title: &str, object: &ObjectMeta) -> Result<(), Health> {
        let OwnerReference { kind, name, uid, .. } = &self.reference;
        let mut owners = object.owner_references.iter().flatten();
        let is_leftover = owners.any(|it| (&it.kind, &it.name) == (kind, name) && it.uid != *uid);
        if is_leftover || object.deletion_timestamp.is_some() {
            return Err(Health::reconciling(
                Reason::TryingAgain,
                format!("{title} is being deleted"),
            ));
        }
        if (Owner { label: self.label, name, uid: Some(uid) }).owns(object) {
            return Ok(());
        }
        let message = format!(
            "{title} exists and does not belong to this {kind}: delete it, or create the {kind} \
             with another name"
        );
        Err(Health::stalled(Reason::NameTaken, message))
    }
}

/// The content of a Secret.
pub(super) fn secret_data(secret: Secret) -> SecretData {
    secret.data.into_iter().flatten().map(|(key, value)| (key, value.0)).collect()
}

/// The health after a failed request for the object `title`.
pub(super) fn failure(title: &str, error: &kube::Error) -> Health {
    let message = format!("{title}: {}", error_text(error));
    match error {
        kube::Error::Api(status)
            if [400, 403, 422].contains(&status.code) && !is_namespace_terminating(error) =>
        {
            Health::stalled(Reason::Rejected, format!("the API server rejected {message}"))
        }
        _ => Health::reconciling(Reason::TryingAgain, message),
    }
}

/// Whether `live` has every field of `desired`. The API server omits empty values, and normalizes
/// quantities. Removed fields change the fingerprint annotation, so they are detected too.
fn is_subset(desired: &Value, live: &Value) -> bool {
    match (desired, live) {
        (Value::Object(fields), _) => fields.iter().all(|(key, it)| is_subset(it, &live[key])),
        (Value::Array(desired), Value::Array(live)) => {
            desired.len() == live.len() && desired.iter().zip(live).all(|(a, b)| is_subset(a, b))
        }
        (Value::String(a), Value::String(b)) => a == b || quantity::is_equal(a, b),
        (_, Value::Null) => [json!(null), json!([]), json!(""), json!(false)].contains(desired),
        _ => desired == live,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ignores_defaults_and_normalization_but_detects_drift() {
        let desired = json!({"cpu": "1000m", "list": [{"a": 1}], "empty": [], "off": false});
        assert!(is_subset(&desired, &json!({"cpu": "1", "list": [{"a": 1, "default": 2}]})));
        for live in [
            json!(null),
            json!({"cpu": "2", "list": [{"a": 1}]}),
            json!({"cpu": "1", "list": [{"a": 1}, {"a": 2}]}),
            json!({"cpu": "1", "list": [{"a": 1}], "off": true}),
        ] {
            assert!(!is_subset(&desired, &live), "{live}");
        }
    }
}
