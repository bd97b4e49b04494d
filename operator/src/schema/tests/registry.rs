//! A registry in memory. A schema is incompatible if its text is `breaking`.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use barnabas_registry_client::{RegistryError, Request, Response, Transport};
use futures::future::BoxFuture;
use serde_json::{Value, json};

#[derive(Debug, Default)]
pub(super) struct FakeRegistry(Mutex<State>);

#[derive(Debug, Default)]
pub(super) struct State {
    pub subjects: BTreeMap<String, Vec<Value>>,
    pub levels: BTreeMap<String, Value>,
    /// Requests whose path contains this text time out.
    pub failing: Option<&'static str>,
    pub requests: usize,
    ids: Vec<Value>,
}

impl FakeRegistry {
    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }
}

impl State {
    fn handle(&mut self, request: &Request) -> Result<Value, u16> {
        self.requests += 1;
        if self.failing.is_some_and(|it| request.path.contains(it)) {
            return Err(50002);
        }
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        let path: Vec<&str> = request.path.split('/').collect();
        let subject = path[2];
        let versions = self.subjects.get(subject).cloned().unwrap_or_default();
        let level = self.levels.get(subject).cloned().unwrap_or_default();
        let index = match (request.method.as_str(), path[1], &path[3..]) {
            ("GET", "config", []) => return Ok(json!({"compatibilityLevel": level})),
            ("PUT", "config", []) => {
                self.levels.insert(subject.to_owned(), body["compatibility"].clone());
                return Ok(body);
            }
            ("POST", _, ["versions"]) if body["schema"] == "breaking" && level != "NONE" => {
                return Err(40901);
            }
            ("POST", _, ["versions"]) => {
                self.subjects.entry(subject.to_owned()).or_default().push(body.clone());
                self.ids.push(body);
                return Ok(json!({"id": 0}));
            }
            ("DELETE", _, []) => {
                let mut all = self.subjects.values().flatten();
                if all.any(|it| it["references"][0]["subject"] == subject) {
                    return Err(42206);
                }
                return self.subjects.remove(subject).map(|_| json!([])).ok_or(40401);
            }
            ("GET", _, ["versions"]) => return Ok((1..=versions.len()).collect()),
            ("GET", _, ["versions", it]) => it.parse().unwrap_or(versions.len()).checked_sub(1),
            ("POST", _, []) => versions.iter().position(|it| *it == body),
            other => panic!("{other:?}"),
        };
        let index = index.filter(|it| *it < versions.len()).ok_or(40403_u16)?;
        let mut found = versions[index].clone();
        let id = self.ids.iter().position(|it| *it == found).unwrap() + 1;
        json_patch::merge(&mut found, &json!({"subject": subject, "version": index + 1, "id": id}));
        Ok(found)
    }
}

impl Transport for FakeRegistry {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        let (status, body) = match self.state().handle(&request) {
            Ok(body) => (200, body),
            Err(code) => (code / 100, json!({"error_code": code, "message": "at /fields/1"})),
        };
        let (status, body) = (status.try_into().unwrap(), body.to_string().into());
        Box::pin(async move { Ok(Response { status, retry_after: None, body }) })
    }
}
