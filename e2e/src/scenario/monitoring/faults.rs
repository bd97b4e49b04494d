//! Real faults, and the alerts that they raise.

use std::slice;
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::group_members::{self, Member};
use barnabas_testkit::kafka::{
    Connection, PRODUCE_VERSION, acknowledged, batch, now_ms, produce_request,
};
use barnabas_testkit::pki::Ca;
use barnabas_testkit::prometheus::Prometheus;
use barnabas_testkit::{ensure, process};
use bytes::Bytes;
use rustix::process::Signal;

use super::alerts::{self, Cause};
use super::{CLUSTER, VISIBLE_TIMEOUT};
use crate::scenario::brokers::{Broker, Brokers};
use crate::scenario::certificate;
use crate::scenario::context::{Fixture, READY_TIMEOUT, topic_manifest};

/// The topic that takes records only while all brokers are in sync.
const STRICT: &str = "strict";
/// Remaining validity of the listener certificate.
const VALIDITY: Duration = Duration::from_secs(10 * 86_400);

/// Creates a nearly expired listener certificate. It must exist before the cluster, because the
/// operator does not watch the Secret.
pub(super) fn create_expiring_certificate(fixture: &Fixture<'_>) -> Result<()> {
    let dir = tempfile::tempdir()?;
    certificate::create_secret(fixture, CLUSTER, &Ca::create(dir.path())?, VALIDITY)
}

/// Produces once to each broker: Prometheus sees no rate where a series begins with the fault.
pub(super) fn prepare(fixture: &Fixture<'_>) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER);
    for partition in brokers.topic(STRICT)? {
        let mut leader = connect(brokers, partition.leader)?;
        leader.produce(STRICT, partition.index, record())?;
    }
    Ok(())
}

/// Stalls a consumer, then sends SIGSTOP to a broker and to the active controller. A stopped
/// process keeps its connections open but does not respond.
pub(super) fn raise_alerts(fixture: &Fixture<'_>, prometheus: &Prometheus) -> Result<()> {
    let all = [Cause::Broker, Cause::Producer, Cause::Quorum, Cause::Consumer];
    await_no_alerts(fixture, prometheus, &all)?;
    await_alerts(fixture, prometheus, &[Cause::Certificate], || Ok(()))?;
    stall_consumer(fixture, prometheus)?;
    fixture.apply(&topic_manifest(CLUSTER, "impossible", "  partitions: 1\n  replicas: 9\n"))?;
    fixture.kubernetes.wait(
        &fixture.namespace,
        "kafkatopic/impossible",
        "Stalled",
        READY_TIMEOUT,
    )?;

    let brokers = Brokers::new(fixture, CLUSTER);
    let only = brokers.topic("single")?.first().context("no partition")?.leader;
    let strict = brokers.topic(STRICT)?.into_iter().find(|partition| partition.leader != only);
    let strict = strict.context("one broker leads everything")?;
    let mut leader = connect(brokers, strict.leader)?;
    let broker = SuspendedBroker::new(fixture, &brokers.by_id(only)?)?;
    // The first record waits until the broker leaves the ISR; the second is rejected immediately.
    for which in ["first", "second"] {
        let request = produce_request(STRICT, strict.index, record());
        let response = leader.request(&request, PRODUCE_VERSION)?;
        ensure!(
            acknowledged(&response).is_err(),
            "{STRICT} accepted a {which} record with a broker down"
        );
    }
    await_alerts(fixture, prometheus, &[Cause::Broker, Cause::Producer], || Ok(()))?;
    let controller = SuspendedBroker::new(fixture, &brokers.by_id(leader.quorum()?.leader)?)?;
    await_alerts(fixture, prometheus, &[Cause::Quorum], || Ok(()))?;
    drop((broker, controller));
    fixture.kubectl(&["delete", "kafkatopic", "impossible", "--timeout=60s"])?;
    await_no_alerts(fixture, prometheus, &[Cause::Broker, Cause::Quorum])
}

/// Keeps a consumer in its group without fetching or committing.
fn stall_consumer(fixture: &Fixture<'_>, prometheus: &Prometheus) -> Result<()> {
    let brokers = Brokers::new(fixture, CLUSTER).list()?;
    let open = |broker: &Broker| Member::open(&format!("{}:9092", broker.address));
    let mut consumers: Vec<Member> = brokers.iter().map(open).collect::<Result<_>>()?;
    let join = |consumer: &mut Member| -> Result<()> {
        consumer.join(0)?;
        group_members::assign(slice::from_mut(consumer))
    };
    await_alerts(fixture, prometheus, &[Cause::Consumer], || {
        // Rejoining replaces heartbeats, and succeeds only at the group's coordinator.
        let joined = consumers.iter_mut().filter_map(|consumer| join(consumer).ok()).count();
        ensure!(joined == 1, "{joined} brokers accepted the consumer");
        Ok(())
    })
}

/// Waits until all alerts for `causes` fire, calling `meanwhile` before each poll.
fn await_alerts(
    fixture: &Fixture<'_>,
    prometheus: &Prometheus,
    causes: &[Cause],
    mut meanwhile: impl FnMut() -> Result<()>,
) -> Result<()> {
    let expected = alerts::triggered_by(causes);
    let taken =
        fixture.kubernetes.until("the faults raise their alerts", VISIBLE_TIMEOUT, || {
            meanwhile()?;
            let raised = prometheus.raised(&expected)?;
            ensure!(
                raised.lines().count() == expected.len(),
                "expected {expected:?}, got:\n{raised}"
            );
            Ok(true)
        })?;
    let (alerts, seconds) = (expected.join(", "), taken.as_secs_f64());
    fixture.log(&format!("raised after {seconds:.1} s: {alerts}"));
    Ok(())
}

fn await_no_alerts(fixture: &Fixture<'_>, prometheus: &Prometheus, causes: &[Cause]) -> Result<()> {
    let none = || {
        let raised = prometheus.raised(&alerts::triggered_by(causes))?;
        ensure!(raised.is_empty(), "{raised}");
        Ok(true)
    };
    fixture
        .kubernetes
        .until("no alert fires on a healthy cluster", VISIBLE_TIMEOUT, none)
        .map(|_| ())
}

fn connect(brokers: Brokers<'_>, id: i32) -> Result<Connection> {
    Connection::open(&format!("{}:9092", brokers.by_id(id)?.address))
}

fn record() -> Bytes {
    batch(now_ms(), [b"record".as_slice()])
}

/// A broker that is stopped until this is dropped.
struct SuspendedBroker(Vec<u32>);

impl SuspendedBroker {
    fn new(fixture: &Fixture<'_>, broker: &Broker) -> Result<Self> {
        let uid = slice::from_ref(&broker.uid);
        let stopped = Self(fixture.local_cluster.processes_in_pods("barnabas-broker", uid)?);
        stopped.0.iter().copied().try_for_each(process::stop_process)?;
        Ok(stopped)
    }
}

impl Drop for SuspendedBroker {
    fn drop(&mut self) {
        self.0.iter().for_each(|pid| process::signal_process(*pid, Signal::CONT));
    }
}
