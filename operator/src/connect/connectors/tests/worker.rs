//! A Kafka Connect worker in memory.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use barnabas_connect_client::{Config, ConnectError, Request, Response, StatusCode, Transport};
use futures::future::BoxFuture;
use serde_json::{Value, json};

use crate::connect::connectors::gate;
use crate::connect::owned::SecretData;

/// A connector with one task.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Stored {
    pub config: Config,
    pub state: String,
    /// The trace of a failed task.
    pub failure: Option<String>,
    /// The number of times that the task was started.
    pub starts: u32,
}

/// What happens to the next requests that change a connector.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) enum Fault {
    #[default]
    None,
    Rebalancing,
    LosesResponses,
    /// Applies to all requests.
    Down,
}

#[derive(Debug, Default)]
pub(super) struct WorkerState {
    pub connectors: BTreeMap<String, Stored>,
    /// The files that the kubelet has delivered.
    pub files: SecretData,
    pub requests: usize,
    pub fault: Fault,
    /// A value of `password` that validation rejects and quotes.
    pub wrong_password: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct FakeWorker(Mutex<WorkerState>);

impl FakeWorker {
    pub(super) fn state(&self) -> MutexGuard<'_, WorkerState> {
        self.0.lock().unwrap()
    }
}

impl Transport for FakeWorker {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, ConnectError>> {
        let mut state = self.state();
        state.requests += 1;
        let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
        if body["host"] == "black-hole" {
            return Box::pin(std::future::pending());
        }
        let path: Vec<&str> = request.target.split('?').next().unwrap().split('/').collect();
        let is_write = request.method != "GET" && path[1] == "connectors";
        let lost = Err(ConnectError::Connection("reset".to_owned()));
        let result = match state.fault {
            Fault::Down => lost,
            Fault::Rebalancing if is_write => Ok((409, json!({"message": "rebalancing"}))),
            fault => {
                let response = state.handle(request.method.as_str(), &path[1..], &body);
                if is_write && fault == Fault::LosesResponses { lost } else { Ok(response) }
            }
        };
        Box::pin(std::future::ready(result.map(|(status, body)| Response {
            status: StatusCode::from_u16(status).unwrap(),
            body: body.to_string().into(),
        })))
    }
}

impl WorkerState {
    /// Replaces the references to delivered files, as the config provider does.
    pub(super) fn resolve(&self, text: &str) -> String {
        self.files.iter().fold(text.to_owned(), |text, (name, content)| {
            let reference = format!("${{mounted:/mnt/values:{name}}}");
            text.replace(&reference, &String::from_utf8_lossy(content))
        })
    }

    fn handle(&mut self, method: &str, path: &[&str], body: &Value) -> (u16, Value) {
        match (method, path) {
            ("GET", ["connectors"]) => return (200, self.listing()),
            ("PUT", ["connector-plugins", ..]) => return (200, self.validate(body)),
            ("POST", ["connectors"]) => {
                let name = body["name"].as_str().unwrap();
                if self.connectors.contains_key(name) {
                    return (409, json!({"message": "exists"}));
                }
                self.put(name, &body["config"]).state =
                    body["initial_state"].as_str().unwrap().into();
            }
            ("PUT", ["connectors", name, "config"]) => drop(self.put(name, body)),
            ("DELETE", ["connectors", name]) => drop(self.connectors.remove(*name)),
            (_, ["connectors", name, action]) => {
                let Some(stored) = self.connectors.get_mut(*name) else { return (404, json!({})) };
                match *action {
                    "resume" => stored.state = "RUNNING".to_owned(),
                    "pause" => stored.state = "PAUSED".to_owned(),
                    "stop" => (stored.state, stored.failure) = ("STOPPED".to_owned(), None),
                    "restart" => (stored.failure, stored.starts) = (None, stored.starts + 1),
                    _ => return (404, json!({})),
                }
            }
            other => panic!("unexpected request {other:?}"),
        }
        (200, json!({}))
    }

    fn put(&mut self, name: &str, config: &Value) -> &mut Stored {
        let config: Config = serde_json::from_value(config.clone()).unwrap();
        for value in config.values() {
            assert!(!self.resolve(value).contains("${mounted"), "{name} cannot resolve {value}");
        }
        let new =
            Stored { config: Config::new(), state: "RUNNING".into(), failure: None, starts: 0 };
        let stored = self.connectors.entry(name.to_owned()).or_insert(new);
        assert!(stored.state != "PAUSED", "the paused tasks of {name} would keep their config");
        (stored.config, stored.failure, stored.starts) = (config, None, stored.starts + 1);
        stored
    }

    fn validate(&self, config: &Value) -> Value {
        let field = |(name, value): (&String, &Value)| {
            let value = self.resolve(value.as_str().unwrap());
            let is_wrong = name == "password" && self.wrong_password.as_ref() == Some(&value);
            let errors = Vec::from_iter(is_wrong.then(|| format!("login with {value} failed")));
            let type_ = if name == "token" { "PASSWORD" } else { "STRING" };
            json!({
                "definition": {"name": name, "type": type_},
                "value": {"name": name, "value": value, "errors": errors},
            })
        };
        json!({"configs": Vec::from_iter(config.as_object().unwrap().iter().map(field))})
    }

    fn listing(&self) -> Value {
        let entry = |stored: &Stored| {
            let is_sink =
                stored.config.get("connector.class").is_some_and(|it| it.contains("Sink"));
            let type_ = if is_sink { "sink" } else { "source" };
            let trace = stored.failure.as_ref().or(stored.config.get(gate::KEY));
            let state = if trace.is_some() { "FAILED" } else { &stored.state };
            let task = json!({"id": 0, "state": state, "worker_id": "w.a:1", "trace": trace});
            let tasks = Vec::from_iter((stored.state != "STOPPED").then_some(task));
            let status =
                json!({"connector": {"state": stored.state}, "tasks": tasks, "type": type_});
            json!({"info": {"config": stored.config}, "status": status})
        };
        self.connectors.iter().map(|(name, stored)| (name.clone(), entry(stored))).collect()
    }
}
