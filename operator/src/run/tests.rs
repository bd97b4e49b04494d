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

/// What an API server does with requests.
#[derive(Clone, Copy, Debug, Default)]
enum Mood {
    #[default]
    Answers,
    Hangs,
    Refuses(u16),
}

/// An API server with a lease, and without resources. No socket is between it and its client, so a
/// paused clock stands still while it answers.
#[derive(Clone, Default)]
struct Server {
    mood: Arc<Mutex<Mood>>,
    lease: Arc<Mutex<Option<Value>>>,
    asked: Arc<Mutex<Vec<String>>>,
}

impl Server {
    fn client(&self) -> Client {
        let server = self.clone();
        let answer = move |request: Request<Body>| server.clone().answer(request);
        Client::new(service_fn(answer), "kafka")
    }

    async fn answer(self, request: Request<Body>) -> Result<Response<Body>, Infallible> {
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await.unwrap();
        self.asked.lock().unwrap().push(head.uri.path().to_owned());
        let mood = *self.mood.lock().unwrap();
        let is_watch = head.uri.query().is_some_and(|query| query.contains("watch=true"));
        let found = match mood {
            Mood::Hangs => pending().await,
            Mood::Refuses(code) => Err(code),
            Mood::Answers if is_watch => {
                sleep(Duration::from_secs(1)).await;
                return Ok(Response::new(Body::empty()));
            }
            Mood::Answers if head.uri.path().contains("/leases") => {
                let mut lease = self.lease.lock().unwrap();
                if head.method != Method::GET {
                    *lease = Some(serde_json::from_slice(&body).unwrap());
                }
                lease.clone().ok_or(404)
            }
            Mood::Answers => Ok(json!({"metadata": {"resourceVersion": "1"}, "items": []})),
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

    fn set(&self, mood: Mood) {
        *self.mood.lock().unwrap() = mood;
    }

    /// The paths that were asked for since the last call.
    fn asked(&self) -> Vec<String> {
        take(&mut *self.asked.lock().unwrap())
    }

    fn holder(&self) -> Value {
        let lease = self.lease.lock().unwrap();
        lease.as_ref().map_or(Value::Null, |lease| lease["spec"]["holderIdentity"].clone())
    }

    /// Runs an operator, which is asked to end after `script`, and has to do so in time.
    async fn operate(&self, script: impl AsyncFnOnce(&Metrics, &AtomicBool)) -> Result<(), Error> {
        let arguments = ["barnabas-operator", "run", "--identity=a", "--lease-namespace=kafka"];
        let Command::Run(options) = Cli::parse_from(arguments).command else { panic!() };
        let (metrics, ready) = (Metrics::new().unwrap(), AtomicBool::new(false));
        let (end, ended) = oneshot::channel::<()>();
        let stop = ended.map(drop).boxed().shared();
        let client = self.client();
        let played = async {
            script(&metrics, &ready).await;
            drop(end);
            Instant::now()
        };
        let operator = operate(&client, &options, &metrics, &ready, &stop);
        let (outcome, stopped_at) = tokio::join!(operator, played);
        let took = stopped_at.elapsed();
        assert!(took < GRACE, "it takes {took:?}: Kubernetes kills it");
        outcome
    }
}

async fn seconds(count: u64) {
    sleep(Duration::from_secs(count)).await;
}

#[tokio::test(start_paused = true)]
async fn an_operator_that_lost_its_lease_stops_all_work_until_it_holds_it_again() {
    for outage in [Mood::Hangs, Mood::Refuses(503)] {
        let server = Server::default();
        let outages = async |metrics: &Metrics, _: &AtomicBool| {
            for _ in 0..2 {
                server.set(Mood::Answers);
                seconds(5).await;
                assert_eq!(metrics.leader.get(), 1);
                assert!(server.asked().iter().any(|path| path.ends_with("/kafkatopics")));
                server.set(outage);
                seconds(11).await;
                assert_eq!(metrics.leader.get(), 0);
                server.asked();
                seconds(60).await;
                let asked = server.asked();
                let is_lease = |path: &String| path.contains("/leases");
                assert!(!asked.is_empty() && asked.iter().all(is_lease), "{outage:?}: {asked:?}");
            }
        };
        server.operate(outages).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn an_api_server_that_is_away_at_the_start_is_waited_for() {
    for outage in [Mood::Hangs, Mood::Refuses(503)] {
        let server = Server::default();
        server.set(outage);
        let start = async |metrics: &Metrics, ready: &AtomicBool| {
            seconds(300).await;
            assert!(!ready.load(Ordering::Relaxed));
            server.set(Mood::Answers);
            seconds(15).await;
            assert!(ready.load(Ordering::Relaxed));
            assert_eq!(metrics.leader.get(), 1);
        };
        server.operate(start).await.unwrap();
        assert_eq!(server.holder(), Value::Null, "the next operator need not wait");
    }
}

#[tokio::test(start_paused = true)]
async fn an_operator_whose_credentials_are_refused_ends() {
    let server = Server::default();
    server.set(Mood::Refuses(401));
    let outcome = server.operate(async |_: &Metrics, _: &AtomicBool| seconds(5).await).await;
    assert!(matches!(outcome, Err(Error::Client(_))), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn an_operator_ends_when_it_is_asked_to_while_it_waits() {
    let server = Server::default();
    let lease = json!({"metadata": {"name": "barnabas-operator"}, "spec": {
        "holderIdentity": "b", "leaseDurationSeconds": 15,
    }});
    *server.lease.lock().unwrap() = Some(lease);
    for mood in [Mood::Answers, Mood::Hangs, Mood::Refuses(503)] {
        server.set(mood);
        let wait = async |metrics: &Metrics, _: &AtomicBool| {
            seconds(5).await;
            assert_eq!(metrics.leader.get(), 0);
        };
        server.operate(wait).await.unwrap();
        assert_eq!(server.holder(), "b");
    }
}

#[test]
fn a_blank_namespace_counts_as_unknown() {
    let first = |names: [Option<&str>; 3]| first_non_blank(names.map(|it| it.map(str::to_owned)));
    assert_eq!(first([Some(""), Some("system\n"), Some("leases")]).as_deref(), Some("system"));
    assert_eq!(first([None, None, Some("")]), None);
}
