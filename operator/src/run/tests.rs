use clap::Parser;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::*;
use crate::cli::{Cli, Command};
use crate::fake::{FakeApi, Fault, Id};

/// How long Kubernetes waits after SIGTERM: `terminationGracePeriodSeconds` of the chart.
const GRACE: Duration = Duration::from_secs(20);
const LEASE: Id<'_> = ("kafka", "barnabas-operator");

fn lease(api: &FakeApi) -> Value {
    api.get("leases", LEASE).unwrap()["spec"].take()
}

/// Runs an operator during `script`, then asserts that it shuts down within the grace period.
async fn operate_during(
    api: &FakeApi,
    arguments: &[&str],
    script: impl AsyncFnOnce(&Metrics, &AtomicBool),
) -> Result<(), Error> {
    let command = ["barnabas-operator", "run", "--identity=a", "--lease-namespace=kafka"];
    let Command::Run(options) = Cli::parse_from(command.iter().chain(arguments)).command else {
        panic!()
    };
    let (metrics, ready) = (Metrics::new().unwrap(), AtomicBool::new(false));
    let (end, ended) = oneshot::channel::<()>();
    let stop = ended.map(drop).boxed().shared();
    let client = api.client();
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

async fn seconds(count: u64) {
    sleep(Duration::from_secs(count)).await;
}

#[tokio::test(start_paused = true)]
async fn stops_controllers_until_lease_is_reacquired() {
    for outage in [Fault::Hang, Fault::All(503)] {
        let api = FakeApi::default();
        let outages = async |metrics: &Metrics, _: &AtomicBool| {
            for _ in 0..2 {
                api.set_fault(Fault::None);
                seconds(9).await;
                assert_eq!(metrics.leader.get(), 1);
                assert!(api.take_requests().iter().any(|it| it.path.ends_with("/kafkatopics")));
                api.set_fault(outage);
                seconds(13).await;
                assert_eq!(metrics.leader.get(), 0);
                api.take_requests();
                seconds(60).await;
                let requests = api.take_requests();
                assert!(
                    !requests.is_empty() && requests.iter().all(|it| it.kind == "leases"),
                    "{outage:?}: {requests:?}"
                );
            }
        };
        operate_during(&api, &[], outages).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn longer_lease_outlasts_outage() {
    let arguments = ["--lease-duration-seconds=60", "--lease-renew-deadline-seconds=50"];
    let api = FakeApi::default();
    let outage = async |metrics: &Metrics, _: &AtomicBool| {
        seconds(9).await;
        assert_eq!(lease(&api)["leaseDurationSeconds"], 60);
        api.set_fault(Fault::Hang);
        seconds(45).await;
        assert_eq!(metrics.leader.get(), 1);
        seconds(6).await;
        assert_eq!(metrics.leader.get(), 0);
    };
    operate_during(&api, &arguments, outage).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn exits_if_leader_would_outlast_lease() {
    let (api, arguments) = (FakeApi::default(), ["--lease-duration-seconds=10"]);
    let outcome =
        operate_during(&api, &arguments, async |_: &Metrics, _: &AtomicBool| seconds(5).await)
            .await;
    assert!(matches!(outcome, Err(Error::LeaseTimings(_))), "{outcome:?}");
    assert!(api.take_requests().is_empty());
}

#[tokio::test(start_paused = true)]
async fn waits_for_api_server_at_startup() {
    for outage in [Fault::Hang, Fault::All(503)] {
        let api = FakeApi::default();
        api.set_fault(outage);
        let start = async |metrics: &Metrics, ready: &AtomicBool| {
            seconds(300).await;
            assert!(!ready.load(Ordering::Relaxed));
            api.set_fault(Fault::None);
            seconds(15).await;
            assert!(ready.load(Ordering::Relaxed));
            assert_eq!(metrics.leader.get(), 1);
        };
        operate_during(&api, &[], start).await.unwrap();
        assert_eq!(lease(&api)["holderIdentity"], Value::Null, "the next operator need not wait");
    }
}

#[tokio::test(start_paused = true)]
async fn exits_if_credentials_are_rejected() {
    let api = FakeApi::default();
    api.set_fault(Fault::All(401));
    let outcome =
        operate_during(&api, &[], async |_: &Metrics, _: &AtomicBool| seconds(5).await).await;
    assert!(matches!(outcome, Err(Error::Client(_))), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn shuts_down_while_waiting_for_lease() {
    let api = FakeApi::default();
    let held = json!({"metadata": {"name": "barnabas-operator"}, "spec": {
        "holderIdentity": "b", "leaseDurationSeconds": 15,
    }});
    api.put("leases", LEASE, held);
    for fault in [Fault::None, Fault::Hang, Fault::All(503)] {
        api.set_fault(fault);
        let wait = async |metrics: &Metrics, _: &AtomicBool| {
            seconds(5).await;
            assert_eq!(metrics.leader.get(), 0);
        };
        operate_during(&api, &[], wait).await.unwrap();
        assert_eq!(lease(&api)["holderIdentity"], "b");
    }
}

#[test]
fn treats_blank_namespace_as_unknown() {
    let first = |names: [Option<&str>; 3]| first_non_blank(names.map(|it| it.map(str::to_owned)));
    assert_eq!(first([Some(""), Some("system\n"), Some("leases")]).as_deref(), Some("system"));
    assert_eq!(first([None, None, Some("")]), None);
}
