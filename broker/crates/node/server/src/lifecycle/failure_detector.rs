//! The active controller probes brokers, so that a failed broker is fenced long before its session
//! expires. [`FailureDetector`] decides when a broker has failed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Probe};
use barnabas_controller::{
    BrokerProbe, FailureDetector, ProbeAction, ProbeEvent, Request, Response,
};
use barnabas_metadata::{Image, NodeSoftware};
use barnabas_metadata_log::{MetadataLink, NotController};
use barnabas_quorum::{Leadership, NodeId};
use barnabas_runtime::{Unpoisoned, machine};
use tokio::sync::watch;
use tokio::task::AbortHandle;
use tokio::time::sleep;

use crate::node::Node;

/// Retry backoff while the controller is elected but not yet active.
const NOT_ACTIVE_PAUSE: Duration = Duration::from_millis(20);

/// Failure detector settings.
#[derive(Debug)]
pub(super) struct DetectorOptions {
    /// The listener to probe. Falls back to a broker's first listener.
    pub(super) listener: String,
    /// `barnabas.broker.silence.timeout.ms`: how long a connected broker may be unresponsive.
    pub(super) silence: Duration,
}

/// Watches for as long as metadata is applied.
pub(super) async fn run(
    node: Arc<Node>,
    link: MetadataLink,
    mut leadership: watch::Receiver<Leadership>,
    mut applied: watch::Receiver<i64>,
    options: DetectorOptions,
) {
    let local_id = node.cluster.identity.node_id;
    let detector = Arc::new(Mutex::new(FailureDetector::new(local_id, options.silence)));
    let mut watched: BTreeMap<i32, Watched> = BTreeMap::new();
    loop {
        let leader = leadership.borrow_and_update().leader.map(|NodeId(id)| id);
        lock(&detector).set_leader(leader);
        let current_targets = if leader == Some(local_id) {
            targets(&node.cluster.image.load(), local_id, &options.listener)
        } else {
            BTreeMap::new()
        };
        watched.retain(|id, existing| current_targets.get(id) == Some(&existing.target));
        for (id, target) in current_targets {
            watched.entry(id).or_insert_with(|| {
                let begin = lock(&detector).watch(id, target.epoch);
                let (node, link, detector) =
                    (Arc::clone(&node), link.clone(), Arc::clone(&detector));
                let watch = watch(node, link, target.clone(), detector, begin);
                Watched { target, task: machine::spawn(watch).abort_handle() }
            });
        }
        tokio::select! {
            biased;
            changed = leadership.changed() => if changed.is_err() { return },
            changed = applied.changed() => if changed.is_err() { return },
        }
    }
}

/// A broker incarnation and its address.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ProbeTarget {
    epoch: i64,
    address: PeerAddress,
}

struct Watched {
    target: ProbeTarget,
    task: AbortHandle,
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The other brokers that are not fenced. Apache Kafka brokers are left to the session timeout:
/// they refuse connections until after they are unfenced, and pause for garbage collection.
fn targets(image: &Image, local_id: i32, listener: &str) -> BTreeMap<i32, ProbeTarget> {
    let others = image.cluster.brokers().filter(|broker| {
        !broker.fenced
            && !broker.in_controlled_shutdown
            && broker.id != local_id
            && broker.software() != NodeSoftware::Kafka
    });
    let targets = others.filter_map(|broker| {
        let endpoint = broker.endpoint(listener).or_else(|| broker.endpoints.first())?;
        let (host, port) = (endpoint.host.clone(), endpoint.port);
        let address = PeerAddress { id: broker.id, host, port };
        Some((broker.id, ProbeTarget { epoch: broker.epoch, address }))
    });
    targets.collect()
}

fn lock(detector: &Mutex<FailureDetector>) -> MutexGuard<'_, FailureDetector> {
    detector.lock().unpoisoned()
}

async fn watch(
    node: Arc<Node>,
    link: MetadataLink,
    target: ProbeTarget,
    detector: Arc<Mutex<FailureDetector>>,
    (mut probe, mut action): (BrokerProbe, ProbeAction),
) {
    let mut connection = None;
    loop {
        let event = match action {
            ProbeAction::Connect { after, limit } => {
                if !after.is_zero() {
                    sleep(after).await;
                }
                match Probe::open(node.cluster.dialer.as_ref(), &target.address, limit).await {
                    Ok(opened) => {
                        connection = Some(opened);
                        ProbeEvent::Responded
                    }
                    Err(error) => failure(error),
                }
            }
            ProbeAction::Poll { interval, limit } => match connection.take() {
                Some(connection) => failure(connection.monitor(interval, limit).await),
                None => ProbeEvent::Lost,
            },
            ProbeAction::Report { refused } => {
                report(&link, &target, refused).await;
                ProbeEvent::Reported
            }
        };
        action = lock(&detector).step(&mut probe, event);
    }
}

fn failure(error: PeerError) -> ProbeEvent {
    match error {
        PeerError::Timeout(_) => ProbeEvent::TimedOut,
        error if error.is_connection_refused() => ProbeEvent::Refused,
        _ => ProbeEvent::Lost,
    }
}

/// Retries until the active controller accepts the report. The task is aborted when another node
/// becomes leader.
async fn report(link: &MetadataLink, target: &ProbeTarget, refused: bool) {
    let (broker_id, broker_epoch) = (target.address.id, target.epoch);
    let result = loop {
        match link.submit(Request::BrokerUnreachable { broker_id, broker_epoch }).await {
            Ok(result) => break result,
            Err(NotController) => sleep(NOT_ACTIVE_PAUSE).await,
        }
    };
    if matches!(result.response, Response::BrokerUnreachable(true)) {
        tracing::warn!(broker = %target.address, refused, "fenced an unreachable broker");
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::FORMAT_FEATURE;
    use barnabas_metadata::feature::METADATA_VERSION;
    use barnabas_metadata::image::Provenance;
    use barnabas_metadata::record::{
        BrokerEndpoint, BrokerFeature, MetadataRecord, RegisterBrokerRecord,
    };
    use barnabas_metadata_log::{Command, ControllerReply};
    use tokio::time::timeout;

    use super::*;

    #[test]
    fn probes_only_other_barnabas_brokers() {
        let brokers = [(1, FORMAT_FEATURE), (2, METADATA_VERSION), (3, FORMAT_FEATURE)];
        let records = brokers.map(|(broker_id, feature)| {
            MetadataRecord::RegisterBroker(RegisterBrokerRecord {
                broker_id,
                fenced: false,
                end_points: vec![BrokerEndpoint::default()],
                features: vec![BrokerFeature { name: feature.to_owned(), ..Default::default() }],
                ..Default::default()
            })
        });
        let image = Image::from_records(&records, Provenance::default()).unwrap();
        assert_eq!(targets(&image, 1, "INTERNAL").into_keys().collect::<Vec<_>>(), [3]);
    }

    #[tokio::test(start_paused = true)]
    async fn retries_report_until_controller_is_active() {
        let (link, mut commands) = MetadataLink::mock();
        let thread = async {
            for _ in 0..3 {
                drop(commands.recv().await);
            }
            let Some(Command::Submit { request, reply }) = commands.recv().await else { panic!() };
            assert!(matches!(*request, Request::BrokerUnreachable { broker_id: 1, .. }));
            let response = Response::BrokerUnreachable(true);
            reply.send(ControllerReply { response, end_offset: 0 }).unwrap();
        };
        let address = PeerAddress { id: 1, host: "broker".to_owned(), port: 9092 };
        let gone = ProbeTarget { epoch: 7, address };
        let reported = async { tokio::join!(report(&link, &gone, true), thread) };
        timeout(Duration::from_secs(1), reported)
            .await
            .expect("report should complete before the session timeout");
    }
}
