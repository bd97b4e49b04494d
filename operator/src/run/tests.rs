use std::convert::Infallible;
use std::mem::take;
use std::sync::Mutex;

use clap::Parser;
use kube::client::Body;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tower::service_fn;
use warp::http::{Method, Request, Response, StatusCode};

use super::*;
use crate::cli::{Cli, Command};

/// How long Kubernetes waits after SIGTERM: `terminationGracePeriodSeconds` of the chart.
const GRACE: Duration = Duration::from_secs(20);

/// The behavior of the fake API server.
#[derive(Clone, Copy, Debug, Default)]
enum Behavior {
    #[default]
    Responds,
    Hangs,
    Rejects(u16),
}

/// A fake API server with a lease and no resources. It uses no socket, so a paused clock does not
/// advance during a request.
#[derive(Clone, Default)]
struct Server {
    behavior: Arc<Mutex<Behavior>>,
    lease: Arc<Mutex<Option<Value>>>,
    requests: Arc<Mutex<Vec<String>>>,
    /// Further arguments of the operator.
    arguments: &'static [&'static str],
}

impl Server {
    fn client(&self) -> Client {
        let server = self.clone();
        let respond = move |request: Request<Body>| server.clone().respond(request);
        Client::new(service_fn(respond), "kafka")
    }

    async fn respond(self, request: Request<Body>) -> Result<Response<Body>, Infallible> {
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await.unwrap();
        self.requests.lock().unwrap().push(head.uri.path().to_owned());
        let behavior = *self.behavior.lock().unwrap();
        let is_watch = head.uri.query().is_some_and(|query| query.contains("watch=true"));
        let found = match behavior {
            Behavior::Hangs => pending().await,
            Behavior::Rejects(code) => Err(code),
            Behavior::Responds if is_watch => {
                sleep(Duration::from_secs(1)).await;
                return Ok(Response::new(Body::empty()));
            }
            Behavior::Responds if head.uri.path().contains("/leases") => {
                let mut lease = self.lease.lock().unwrap();
                if head.method != Method::GET {
                    *lease = Some(serde_json::from_slice(&body).unwrap());
                }
                lease.clone().ok_or(404)
            }
            Behavior::Responds => Ok(json!({"metadata": {"resourceVersion": "1"}, "items": []})),
        };
        let (code, reply) = match found {
            Ok(found) => (200, found),
            Err(404) => (404, json!({"status": "Failure", "code": 404, "reason": "NotFound"})),
            Err(code) => (code, json!({"status": "Failure", "code": code})),
        };
        let mut response = Response::new(Body::from(reply.to_string().into_bytes()));
        *response.status_mut() = StatusCode::from_u16(code).unwrap();
        Ok(response)
    }

    fn set(&self, behavior: Behavior) {
        *self.behavior.lock().unwrap() = behavior;
    }

    /// The paths requested since the last call.
    fn requests(&self) -> Vec<String> {
        take(&mut *self.requests.lock().unwrap())
    }

    fn holder(&self) -> Value {
        let lease = self.lease.lock().unwrap();
        lease.as_ref().map_or(Value::Null, |lease| lease["spec"]["holderIdentity"].clone())
    }

    /// Runs an operator during `script`, then asserts that it shuts down within the grace period.
    async fn operate(&self, script: impl AsyncFnOnce(&Metrics, &AtomicBool)) -> Result<(), Error> {
        let arguments = ["barnabas-operator", "run", "--identity=a", "--lease-namespace=kafka"];
        let Command::Run(options) = Cli::parse_from(arguments.iter().chain(self.arguments)).command
        else {
            panic!()
        };
        let (metrics, ready) = (Metrics::new().unwrap(), AtomicBool::new(false));
        let (end, ended) = oneshot::channel::<()>();
        let stop = ended.map(drop).boxed().shared();
        let client = self.client();
        let scripted = async {
            script(&metrics, &ready).await;
            drop(end);
            Instant::now()
        };
        let operator = operate(&client, &options, &metrics, &ready, &stop);
        let (outcome, stopped_at) = tokio::join!(operator, scripted);
        let took = stopped_at.elapsed();
        assert!(took < GRACE, "shutdown took {took:?}, longer than the grace period");
        outcome
    }
}

async fn seconds(count: u64) {
    sleep(Duration::from_secs(count)).await;
}

#[tokio::test(start_paused = true)]
async fn stops_controllers_until_lease_is_reacquired() {
    for outage in [Behavior::Hangs, Behavior::Rejects(503)] {
        let server = Server::default();
        let outages = async |metrics: &Metrics, _: &AtomicBool| {
            for _ in 0..2 {
                server.set(Behavior::Responds);
                seconds(9).await;
                assert_eq!(metrics.leader.get(), 1);
                assert!(server.requests().iter().any(|path| path.ends_with("/kafkatopics")));
                server.set(outage);
                seconds(13).await;
                assert_eq!(metrics.leader.get(), 0);
                server.requests();
                seconds(60).await;
                let requests = server.requests();
                let is_lease = |path: &String| path.contains("/leases");
                assert!(
                    !requests.is_empty() && requests.iter().all(is_lease),
                    "{outage:?}: {requests:?}"
                );
            }
        };
        server.operate(outages).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn longer_lease_outlasts_outage() {
    let arguments = &["--lease-duration-seconds=60", "--lease-renew-deadline-seconds=50"];
    let server = Server { arguments, ..Server::default() };
    let outage = async |metrics: &Metrics, _: &AtomicBool| {
        seconds(9).await;
        let lease = server.lease.lock().unwrap().clone().unwrap();
        assert_eq!(lease["spec"]["leaseDurationSeconds"], 60);
        server.set(Behavior::Hangs);
        seconds(45).await;
        assert_eq!(metrics.leader.get(), 1);
        seconds(6).await;
        assert_eq!(metrics.leader.get(), 0);
    };
    server.operate(outage).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn exits_if_leader_would_outlast_lease() {
    let server = Server { arguments: &["--lease-duration-seconds=10"], ..Server::default() };
    let outcome = server.operate(async |_: &Metrics, _: &AtomicBool| seconds(5).await).await;
    assert!(matches!(outcome, Err(Error::LeaseTimings(_))), "{outcome:?}");
    assert!(server.requests().is_empty());
}

#[tokio::test(start_paused = true)]
async fn waits_for_api_server_at_startup() {
    for outage in [Behavior::Hangs, Behavior::Rejects(503)] {
        let server = Server::default();
        server.set(outage);
        let start = async |metrics: &Metrics, ready: &AtomicBool| {
            seconds(300).await;
            assert!(!ready.load(Ordering::Relaxed));
            server.set(Behavior::Responds);
            seconds(15).await;
            assert!(ready.load(Ordering::Relaxed));
            assert_eq!(metrics.leader.get(), 1);
        };
        server.operate(start).await.unwrap();
        assert_eq!(server.holder(), Value::Null, "the next operator need not wait");
    }
}

#[tokio::test(start_paused = true)]
async fn exits_if_credentials_are_rejected() {
    let server = Server::default();
    server.set(Behavior::Rejects(401));
    let outcome = server.operate(async |_: &Metrics, _: &AtomicBool| seconds(5).await).await;
    assert!(matches!(outcome, Err(Error::Client(_))), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn shuts_down_while_waiting_for_lease() {
    let server = Server::default();
    let lease = json!({"metadata": {"name": "barnabas-operator"}, "spec": {
        "holderIdentity": "b", "leaseDurationSeconds": 15,
    }});
    *server.lease.lock().unwrap() = Some(lease);
    for behavior in [Behavior::Responds, Behavior::Hangs, Behavior::Rejects(503)] {
        server.set(behavior);
        let wait = async |metrics: &Metrics, _: &AtomicBool| {
            seconds(5).await;
            assert_eq!(metrics.leader.get(), 0);
        };
        server.operate(wait).await.unwrap();
        assert_eq!(server.holder(), "b");
    }
}

#[test]
fn treats_blank_namespace_as_unknown() {
    let first = |names: [Option<&str>; 3]| first_non_blank(names.map(|it| it.map(str::to_owned)));
    assert_eq!(first([Some(""), Some("system\n"), Some("leases")]).as_deref(), Some("system"));
    assert_eq!(first([None, None, Some("")]), None);
}
