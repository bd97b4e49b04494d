//! The objects of one namespace, with versions, server-side apply and owner references.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::http::{Reply, Request, failure};

pub(crate) const CLAIMS: &str = "persistentvolumeclaims";

/// The plural of the kind, and the name.
type Key = (String, String);

#[derive(Clone, Default)]
pub(crate) struct ObjectStore {
    pub now: Timestamp,
    pub objects: BTreeMap<Key, Value>,
    pub version: u64,
    /// What the operator last applied.
    applied: BTreeMap<Key, Value>,
}

impl ObjectStore {
    pub(crate) fn get(&self, kind: &str, name: &str) -> Option<&Value> {
        self.objects.get(&(kind.to_owned(), name.to_owned()))
    }

    pub(crate) fn list<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        self.objects.iter().filter(move |(key, _)| key.0 == kind).map(|(_, object)| object)
    }

    pub(crate) fn names(&self, kind: &str) -> Vec<String> {
        self.list(kind).map(|it| name(it).to_owned()).collect()
    }

    pub(crate) fn put(&mut self, kind: &str, object: Value) {
        self.update((kind.to_owned(), name(&object).to_owned()), object);
    }

    /// Stores an object, and sets the metadata that the API server maintains.
    fn update(&mut self, key: Key, mut object: Value) {
        let old = self.objects.get(&key);
        if old == Some(&object) {
            return;
        }
        self.version += 1;
        let generation = old.map_or(1, |old| {
            old["metadata"]["generation"].as_i64().unwrap_or_default()
                + i64::from(old["spec"] != object["spec"])
        });
        let metadata = &mut object["metadata"];
        if old.is_none() {
            metadata["uid"] = json!(format!("uid-{}", self.version));
            metadata["creationTimestamp"] = json!(self.now.to_string());
        }
        metadata["generation"] = json!(generation);
        metadata["resourceVersion"] = json!((self.version + 1).to_string());
        self.objects.insert(key, object);
    }

    pub(crate) fn patch(&mut self, kind: &str, name: &str, patch: &Value) {
        let Some(mut object) = self.get(kind, name).cloned() else { return };
        json_patch::merge(&mut object, patch);
        self.update((kind.to_owned(), name.to_owned()), object);
    }

    /// Pods and PVCs terminate first.
    pub(crate) fn delete(&mut self, kind: &str, name: &str) {
        if kind != "pods" && kind != CLAIMS {
            return self.remove(kind, name);
        }
        self.patch(kind, name, &json!({"metadata": {"deletionTimestamp": self.now.to_string()}}));
    }

    pub(crate) fn remove(&mut self, kind: &str, name: &str) {
        let key = (kind.to_owned(), name.to_owned());
        self.applied.remove(&key);
        self.version += u64::from(self.objects.remove(&key).is_some());
    }

    /// Deletes an object with `--cascade=orphan`, and returns the UIDs of its dependents.
    pub(crate) fn orphan(&mut self, kind: &str, name: &str) -> Vec<String> {
        let owner = self.get(kind, name).map_or_default(|it| uid(it).to_owned());
        self.remove(kind, name);
        let mut dependents = self.objects.clone();
        dependents.retain(|_, it| owners(it).any(|it| it == owner));
        for (kind, name) in dependents.keys() {
            self.patch(kind, name, &json!({"metadata": {"ownerReferences": null}}));
        }
        dependents.values().map(|it| uid(it).to_owned()).collect()
    }

    pub(super) fn read(&self, kind: &str, name: &str) -> Reply {
        self.get(kind, name).cloned().ok_or_else(|| failure(404, "not found"))
    }

    pub(super) fn select<'a>(&'a self, request: &'a Request) -> impl Iterator<Item = &'a Value> {
        self.list(&request.kind).filter(|it| request.selects(it))
    }

    pub(crate) fn handle(&mut self, request: &Request) -> Reply {
        let Request { kind, body, .. } = request;
        let Some(name) = &request.name else {
            if request.is_read() {
                return Ok(json!({"metadata": {}, "items": Vec::from_iter(self.select(request))}));
            }
            let name = body["metadata"]["name"].as_str().unwrap_or_default();
            return self.commit(request, name, body.clone());
        };
        let expected = body.get("preconditions").unwrap_or(&body["metadata"]);
        let differs = |old: &Value| {
            ["uid", "resourceVersion"]
                .iter()
                .any(|it| !expected[it].is_null() && expected[it] != old["metadata"][it])
        };
        if self.get(kind, name).is_some_and(differs) {
            return Err(failure(409, "the object has been modified"));
        }
        if request.is_apply && !request.is_for_status() {
            return self.apply(request, name);
        }
        let mut object = self.read(kind, name)?;
        match request.method.as_str() {
            "GET" => return Ok(object),
            "DELETE" => {
                if body["propagationPolicy"] == "Orphan" {
                    self.orphan(kind, name);
                } else {
                    self.delete(kind, name);
                }
                return Ok(self.read(kind, name).unwrap_or(object));
            }
            "PUT" => object = body.clone(),
            _ if request.is_apply => object["status"] = body["status"].clone(),
            _ if body.is_array() => apply_json_patch(&mut object, body)?,
            _ => json_patch::merge(&mut object, body),
        }
        self.commit(request, name, object)
    }

    fn apply(&mut self, request: &Request, name: &str) -> Reply {
        let (key, mut body) = ((request.kind.clone(), name.to_owned()), request.body.clone());
        body["metadata"].as_object_mut().unwrap().remove("resourceVersion");
        let old = self.objects.get(&key).unwrap_or(&Value::Null);
        let mut object = old.clone();
        merge_applied(&mut object, self.applied.get(&key).unwrap_or(&Value::Null), &body);
        let templates = "/spec/volumeClaimTemplates";
        if !old.is_null() && old.pointer(templates) != object.pointer(templates) {
            return Err(failure(422, "Invalid"));
        }
        if object["spec"]["type"] == "NodePort" {
            let port = old["spec"]["ports"][0]["nodePort"].as_u64();
            object["spec"]["ports"][0]["nodePort"] = json!(port.unwrap_or(30_000 + self.version));
        }
        if !request.is_dry_run() {
            self.applied.insert(key, body);
        }
        self.commit(request, name, object)
    }

    /// Stores the result of a write, unless it is a dry run.
    fn commit(&mut self, request: &Request, name: &str, object: Value) -> Reply {
        if request.is_dry_run() {
            return Ok(object);
        }
        self.update((request.kind.clone(), name.to_owned()), object);
        self.read(&request.kind, name)
    }
}

fn apply_json_patch(object: &mut Value, operations: &Value) -> Result<(), Value> {
    // Kubernetes omits an empty list, and lets a patch test for its absence with null.
    let normalize = |object: &mut Value| {
        if !has_finalizers(object) {
            object["metadata"]["finalizers"] = Value::Null;
        }
    };
    let patch: json_patch::Patch = serde_json::from_value(operations.clone()).unwrap();
    normalize(object);
    json_patch::patch(object, &patch).map_err(|_| failure(422, "Invalid"))?;
    normalize(object);
    Ok(())
}

/// Sets the fields of `new`, and removes those that only `old` had. Lists are atomic.
fn merge_applied(live: &mut Value, old: &Value, new: &Value) {
    let (Value::Object(fields), Value::Object(desired)) = (&mut *live, new) else {
        return live.clone_from(new);
    };
    fields.retain(|name, _| desired.contains_key(name) || old.get(name).is_none());
    for (name, value) in desired {
        merge_applied(&mut live[name], &old[name], value);
    }
}

pub(crate) fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}

pub(crate) fn uid(object: &Value) -> &str {
    object["metadata"]["uid"].as_str().unwrap_or_default()
}

pub(crate) fn owners(object: &Value) -> impl Iterator<Item = &str> {
    let all = object["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    all.filter_map(|it| it["uid"].as_str())
}

pub(crate) fn is_terminating(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}

pub(super) fn has_finalizers(object: &Value) -> bool {
    object["metadata"]["finalizers"].as_array().is_some_and(|it| !it.is_empty())
}
