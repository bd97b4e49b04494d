//! An API server for one namespace, with versions, server-side apply and owner references.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::extensions::has_old_image;

pub(super) const CLUSTERS: &str = "kafkaclusters";
pub(super) const CLAIMS: &str = "persistentvolumeclaims";
pub(super) const SETS: &str = "statefulsets";

/// The plural of the kind, and the name.
pub(super) type Id = (String, String);
/// A status code and a message.
pub(super) type Rejection = (u16, &'static str);

const NOT_FOUND: Rejection = (404, "NotFound");
const CONFLICT: Rejection = (409, "Conflict");

#[derive(Clone, Default)]
pub(super) struct ApiServer {
    pub now: Timestamp,
    pub objects: BTreeMap<Id, Value>,
    pub version: u64,
    /// What the operator last applied, by UID.
    applied: BTreeMap<String, Value>,
}

pub(super) struct Request {
    pub method: String,
    pub kind: String,
    pub name: Option<String>,
    pub query: String,
    pub is_apply: bool,
    pub body: Value,
}

impl Request {
    pub(super) fn is_write(&self) -> bool {
        self.method != "GET" && self.kind != "events" && !self.query.contains("dryRun")
    }

    fn selects(&self, object: &Value) -> bool {
        let terms = |key: &'static str| {
            self.query
                .split('&')
                .filter_map(move |it| it.strip_prefix(key))
                .flat_map(|it| it.split(','))
        };
        let labels = &object["metadata"]["labels"];
        terms("labelSelector=").all(|term| match term.split_once('=') {
            Some((name, value)) => labels[name] == value,
            None => labels[term].is_string(),
        }) && terms("fieldSelector=").all(|term| match term.split_once(".name=") {
            Some((field, name)) => object[field]["name"] == name,
            None => true,
        })
    }
}

impl ApiServer {
    pub(super) fn get(&self, kind: &str, name: &str) -> Option<&Value> {
        self.objects.get(&(kind.to_owned(), name.to_owned()))
    }

    pub(super) fn list<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        self.objects.iter().filter(move |(id, _)| id.0 == kind).map(|(_, object)| object)
    }

    pub(super) fn names(&self, kind: &str) -> Vec<String> {
        self.list(kind).map(|it| name(it).to_owned()).collect()
    }

    pub(super) fn put(&mut self, kind: &str, mut object: Value) {
        let id = (kind.to_owned(), name(&object).to_owned());
        let old = self.objects.get(&id);
        if old == Some(&object) {
            return;
        }
        self.version += 1;
        let generation = old.map_or(1, |old| {
            old["metadata"]["generation"].as_i64().unwrap()
                + i64::from(old["spec"] != object["spec"])
        });
        let metadata = &mut object["metadata"];
        if old.is_none() {
            metadata["uid"] = json!(format!("uid-{}", self.version));
            metadata["creationTimestamp"] = json!(self.now.to_string());
        }
        metadata["generation"] = json!(generation);
        metadata["resourceVersion"] = json!((self.version + 1).to_string());
        self.objects.insert(id, object);
    }

    pub(super) fn patch(&mut self, kind: &str, name: &str, patch: &Value) {
        let Some(mut object) = self.get(kind, name).cloned() else { return };
        json_patch::merge(&mut object, patch);
        self.put(kind, object);
    }

    /// Pods and PVCs terminate first.
    pub(super) fn delete(&mut self, kind: &str, name: &str) {
        if kind != "pods" && kind != CLAIMS {
            return self.remove(kind, name);
        }
        self.patch(kind, name, &json!({"metadata": {"deletionTimestamp": self.now.to_string()}}));
    }

    pub(super) fn remove(&mut self, kind: &str, name: &str) {
        self.version +=
            u64::from(self.objects.remove(&(kind.to_owned(), name.to_owned())).is_some());
    }

    /// Deletes an object with `--cascade=orphan`, and returns the UIDs of its dependents.
    pub(super) fn orphan(&mut self, kind: &str, name: &str) -> Vec<String> {
        let owner = self.get(kind, name).map(|it| uid(it).to_owned()).unwrap_or_default();
        self.remove(kind, name);
        let mut dependents = self.objects.clone();
        dependents.retain(|_, it| owners(it).any(|it| it == owner));
        for (kind, name) in dependents.keys() {
            self.patch(kind, name, &json!({"metadata": {"ownerReferences": null}}));
        }
        dependents.values().map(|it| uid(it).to_owned()).collect()
    }

    pub(super) fn handle(&mut self, request: &Request) -> Result<Value, Rejection> {
        let Request { kind, body, .. } = request;
        let Some(name) = &request.name else {
            if request.method == "POST" {
                return admit_pod(&body["spec"]).map(|()| body.clone());
            }
            let items: Vec<_> = self.list(kind).filter(|it| request.selects(it)).collect();
            return Ok(json!({"metadata": {}, "items": items}));
        };
        let old = self.get(kind, name).cloned();
        let expected = body.get("preconditions").unwrap_or(&body["metadata"]);
        let differs = |old: &Value| {
            ["uid", "resourceVersion"]
                .iter()
                .any(|it| !expected[it].is_null() && expected[it] != old["metadata"][it])
        };
        if old.as_ref().is_some_and(differs) {
            return Err(CONFLICT);
        }
        if request.is_apply && kind != CLUSTERS {
            return self.apply(request, name);
        }
        let mut old = old.ok_or(NOT_FOUND)?;
        match request.method.as_str() {
            "GET" => return Ok(old),
            "DELETE" if body["propagationPolicy"] == "Orphan" => drop(self.orphan(kind, name)),
            "DELETE" => self.delete(kind, name),
            _ if request.is_apply => {
                old["status"] = body["status"].clone();
                self.put(kind, old.clone());
            }
            _ => self.patch(kind, name, body),
        }
        Ok(self.get(kind, name).cloned().unwrap_or(old))
    }

    fn apply(&mut self, request: &Request, name: &str) -> Result<Value, Rejection> {
        let (kind, mut body) = (&request.kind, request.body.clone());
        body["metadata"].as_object_mut().unwrap().remove("resourceVersion");
        let old = self.get(kind, name).unwrap_or(&Value::Null);
        let mut object = old.clone();
        merge_applied(&mut object, self.applied.get(uid(old)).unwrap_or(&Value::Null), &body);
        let templates = "/spec/volumeClaimTemplates";
        if !old.is_null() && old.pointer(templates) != object.pointer(templates) {
            return Err((422, "Invalid"));
        }
        if object["spec"]["type"] == "NodePort" {
            let port = old["spec"]["ports"][0]["nodePort"].as_u64();
            object["spec"]["ports"][0]["nodePort"] = json!(port.unwrap_or(30_000 + self.version));
        }

        if kind == "checks" {
            let exit = json!({"exitCode": i32::from(has_old_image(&object)), "message": "checked"});
            let status = json!({"name": "broker", "state": {"terminated": exit}});
            object["status"] = json!({"containerStatuses": [status]});
        }
        if !request.is_write() {
            return Ok(object);
        }
        self.put(kind, object);
        let stored = self.get(kind, name).cloned().unwrap();
        self.applied.insert(uid(&stored).to_owned(), body);
        Ok(stored)
    }
}

pub(super) fn admit_pod(spec: &Value) -> Result<(), Rejection> {
    if spec["priorityClassName"] == "typo" { Err((403, "no such PriorityClass")) } else { Ok(()) }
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

pub(super) fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap()
}

pub(super) fn uid(object: &Value) -> &str {
    object["metadata"]["uid"].as_str().unwrap_or_default()
}

pub(super) fn owners(object: &Value) -> impl Iterator<Item = &str> {
    let all = object["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    all.filter_map(|it| it["uid"].as_str())
}

pub(super) fn annotation<'a>(object: &'a Value, key: &str) -> &'a str {
    object["metadata"]["annotations"][key].as_str().unwrap_or_default()
}

pub(super) fn is_terminating(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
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
