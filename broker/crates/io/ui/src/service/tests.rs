//! Dispatch, with a cluster that is unreachable.

use std::io;
use std::sync::{Arc, Mutex};

use barnabas_client::cluster::{Client, ClientConfig};
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;

use super::*;
use crate::backend::{Action, Host};

#[derive(Debug)]
struct Unreachable;

impl Dialer for Unreachable {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        Box::pin(async { Err(io::Error::other("no route")) })
    }
}

fn client() -> Client {
    Client::new(Arc::new(Unreachable), ClientConfig::new("test", vec![("seed".to_owned(), 9092)]))
}

#[derive(Default)]
struct AuditLog(Mutex<Vec<String>>);

impl Host for AuditLog {
    fn audit(&self, action: &str, target: &str) {
        self.0.lock().unwrap().push(format!("{action} {target}"));
    }
}

fn ui(actions: &[Action], host: Arc<dyn Host>) -> Ui {
    Ui::new(Backend {
        name: String::new(),
        client: client(),
        connect: Box::new(|_| client()),
        schemas: None,
        host,
        limits: Arc::default(),
        owner: String::new(),
        actions: actions.iter().copied().collect(),
        managed: None,
    })
}

async fn status(actions: &[Action], method: &str, target: &str) -> u16 {
    let ui = ui(actions, Arc::new(()));
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let (method, path, query) = (method.parse().unwrap(), path.to_owned(), query.to_owned());
    ui.handle(Request { method, path, query, body: "{".into() }).await.status().as_u16()
}

#[tokio::test]
async fn enables_each_action_separately() {
    for route in ROUTES.iter().filter(|it| it.path.starts_with("/api/actions/")) {
        for action in Action::ALL {
            let expected = if route.path.contains(action.name()) { 400 } else { 403 };
            assert_eq!(status(&[action], "POST", route.path).await, expected, "{route:?}");
        }
        assert_eq!(status(&Action::ALL, "GET", route.path).await, 405);
    }
}

#[tokio::test]
async fn audits_denied_action_without_record_contents() {
    let log = Arc::new(AuditLog::default());
    let request = Request {
        method: "POST".parse().unwrap(),
        path: "/api/actions/produce".to_owned(),
        query: String::new(),
        body: r#"{"topic": "t", "value": {"text": "secret"}}"#.into(),
    };
    ui(&[], Arc::<AuditLog>::clone(&log)).handle(request).await;
    let entries = log.0.lock().unwrap().join("\n");
    assert!(entries.starts_with("produce denied: t: ") && !entries.contains("secret"), "{entries}");
}

#[tokio::test]
async fn rejects_invalid_targets() {
    for (target, expected) in [
        ("/api/features", 200),
        ("/api/features/", 404),
        ("/api/topics", 404),
        ("/api/topics//configs", 404),
        ("/api/topics/a/b/configs", 404),
        ("/api/brokers/x/configs", 404),
        ("/api/topics/a/record?partition=0", 400),
        ("/api/subject?version=x", 400),
        ("/api/partitions?condition=x", 400),
        ("/api/partitions?page=-1", 400),
    ] {
        assert_eq!(status(&[], "GET", target).await, expected, "{target}");
    }
}

#[tokio::test(start_paused = true)]
async fn reports_outages_instead_of_empty_views() {
    for view in [
        "partitions?condition=under_min_isr&broker=1&role=out_of_sync&page=2",
        "acls",
        "connections",
        "tenants",
        "links",
        "backups",
        "topics/a/configs",
        "brokers/1/configs",
    ] {
        assert_eq!(status(&[], "GET", &format!("/api/{view}")).await, 502, "{view}");
    }
}
