//! Probes the leader to detect an unresponsive process. The quorum core sets the timing
//! ([`LeaderProbe`]) and handles the result.

use std::sync::Arc;

use barnabas_client::{PeerAddress, PeerError, Probe};
use barnabas_quorum::{Event, LeaderProbe, Leadership, NodeId, Timeouts};
use barnabas_runtime::machine;
use barnabas_runtime::network::Dialer;
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

use super::command::Command;

/// Monitors the current leader until the metadata thread stops.
pub(super) fn start(
    dialer: &Arc<dyn Dialer>,
    local_id: NodeId,
    timeouts: Timeouts,
    leadership: watch::Receiver<Leadership>,
    commands: mpsc::WeakSender<Command>,
) {
    let dialer = Arc::clone(dialer);
    machine::spawn(async move {
        monitor(dialer.as_ref(), local_id, &timeouts, leadership, &commands).await;
    });
}

async fn monitor(
    dialer: &dyn Dialer,
    local_id: NodeId,
    timeouts: &Timeouts,
    mut leadership: watch::Receiver<Leadership>,
    commands: &mpsc::WeakSender<Command>,
) {
    loop {
        let now = leadership.borrow_and_update().clone();
        let leader = match (now.leader, now.endpoint) {
            (Some(NodeId(id)), Some(at)) if id != local_id.0 => {
                Some(PeerAddress { id, host: at.host, port: at.port })
            }
            _ => None,
        };
        let watch = async {
            match &leader {
                Some(leader) => watch(dialer, leader, timeouts, commands).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            changed = leadership.changed() => if changed.is_err() { return },
            () = watch => return,
        }
    }
}

/// Returns when the channel of `commands` is closed.
async fn watch(
    dialer: &dyn Dialer,
    leader: &PeerAddress,
    timeouts: &Timeouts,
    commands: &mpsc::WeakSender<Command>,
) {
    let mut next = LeaderProbe::first(timeouts);
    loop {
        if !next.after.is_zero() {
            sleep(next.after).await;
        }
        let error = match Probe::open(dialer, leader, next.first_limit).await {
            Ok(probe) => probe.monitor(next.interval, next.limit).await,
            Err(error) => error,
        };
        let timed_out = matches!(error, PeerError::Timeout(_));
        next = LeaderProbe::retry(timeouts, timed_out);
        if !timed_out {
            continue;
        }
        let Some(commands) = commands.upgrade() else { return };
        let event = Event::Unresponsive { node: NodeId(leader.id) };
        if commands.send(Command::PeerEvent(event)).await.is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use barnabas_quorum::{Endpoint, Epoch};
    use futures::future::BoxFuture;
    use tokio::io::DuplexStream;
    use tokio::time::{Instant, timeout};

    use super::*;
    use barnabas_runtime::network::PeerStream;

    /// Accepts connections but never responds. Refuses connections if `accepted` is `None`.
    #[derive(Debug)]
    struct MockDialer {
        accepted: Option<mpsc::UnboundedSender<DuplexStream>>,
    }

    impl Dialer for MockDialer {
        fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            Box::pin(async move {
                let accepted = self.accepted.as_ref().ok_or(io::ErrorKind::ConnectionRefused)?;
                let (near, far) = tokio::io::duplex(1 << 10);
                accepted.send(far).unwrap();
                Ok(Box::new(near) as Box<dyn PeerStream>)
            })
        }
    }

    fn led_by(id: i32) -> Leadership {
        let endpoint = Endpoint { listener: String::new(), host: "host".into(), port: 9 };
        Leadership { epoch: Epoch(1), leader: Some(NodeId(id)), endpoint: Some(endpoint) }
    }

    fn unresponsive_node(command: Option<Command>) -> i32 {
        match command {
            Some(Command::PeerEvent(Event::Unresponsive { node })) => node.0,
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn reports_unresponsive_leader_until_leader_changes() {
        let (accepted, _open) = mpsc::unbounded_channel();
        let dialer: Arc<dyn Dialer> = Arc::new(MockDialer { accepted: Some(accepted) });
        let (commands, mut receiver) = mpsc::channel(8);
        let (lead, leadership) = watch::channel(led_by(2));
        let probe_timeout = LeaderProbe::first(&Timeouts::default()).limit;
        let started = Instant::now();
        start(&dialer, NodeId(1), Timeouts::default(), leadership, commands.downgrade());
        assert_eq!(unresponsive_node(receiver.recv().await), 2);
        assert!(started.elapsed() >= probe_timeout && started.elapsed() < probe_timeout * 2);
        let retry_started = Instant::now();
        assert_eq!(unresponsive_node(receiver.recv().await), 2);
        assert!(retry_started.elapsed() < probe_timeout);
        lead.send_replace(led_by(3));
        assert_eq!(unresponsive_node(receiver.recv().await), 3);
        lead.send_replace(led_by(1));
        let waited = timeout(probe_timeout * 10, receiver.recv()).await;
        assert!(waited.is_err(), "the leader should not probe itself");
    }

    #[tokio::test(start_paused = true)]
    async fn does_not_report_refused_connections() {
        let dialer: Arc<dyn Dialer> = Arc::new(MockDialer { accepted: None });
        let (commands, mut receiver) = mpsc::channel(8);
        let (_lead, leadership) = watch::channel(led_by(2));
        start(&dialer, NodeId(1), Timeouts::default(), leadership, commands.downgrade());
        let long = LeaderProbe::first(&Timeouts::default()).limit * 10;
        assert!(timeout(long, receiver.recv()).await.is_err());
    }
}
