//! Committed offsets survive coordinator failover.

use std::io;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};

use barnabas_wire::ErrorCode;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::client::Client;
use crate::support::{eventually, poll, requests};

const GROUP: &str = "g";
const TOPIC: &str = "t";
/// The number of commits before the coordinator is killed.
const COMMITS: i64 = 30;

/// Commits increasing offsets from `first` until the coordinator stops. Returns the last
/// acknowledged offset.
fn commit(mut coordinator: Client, first: i64, acked: &AtomicI64) -> i64 {
    for offset in first.. {
        let Ok(code) = coordinator.commit(GROUP, TOPIC, offset) else { break };
        if code != ErrorCode::NONE {
            assert!(code.is_retriable(), "{code:?}");
            break;
        }
        acked.store(offset, Ordering::SeqCst);
    }
    acked.load(Ordering::SeqCst)
}

/// The committed offset; `None` while the coordinator has not loaded it.
pub(crate) fn committed(coordinator: &mut Client) -> io::Result<Option<i64>> {
    let request = requests::offset_fetch(GROUP, Some(TOPIC));
    let group = coordinator.try_call(8, &request)?.groups.remove(0);
    let partition = group.topics.first().map(|topic| topic.partitions[0].clone());
    let codes = [Some(group.error_code), partition.as_ref().map(|found| found.error_code)];
    assert!(codes.iter().flatten().all(|code| *code == ErrorCode::NONE || code.is_retriable()));
    let is_known = codes.iter().flatten().all(|code| *code == ErrorCode::NONE);
    Ok(partition.filter(|_| is_known).map(|found| found.committed_offset))
}

#[test]
fn committed_offsets_survive_coordinator_failover() {
    let mut nodes = TestCluster::start("min.insync.replicas=2\noffsets.topic.num.partitions=1\n");
    assert_eq!(nodes.client(0).create(TOPIC), ErrorCode::NONE);
    let mut stored_offset = -1;
    for _ in 0..3 {
        let is_loaded = |id: &i32| committed(&mut nodes.client(*id)).is_ok_and(|at| at.is_some());
        let victim = poll(TIMEOUT, || nodes.client(0).coordinator(GROUP).filter(is_loaded));
        let (client, acked) = (nodes.client(victim), AtomicI64::new(stored_offset));
        let last = std::thread::scope(|scope| {
            let committer = scope.spawn(|| commit(client, stored_offset + 1, &acked));
            eventually(TIMEOUT, || acked.load(Ordering::SeqCst) >= stored_offset + COMMITS);
            nodes.kill(victim);
            committer.join().expect("committer should not panic")
        });
        let start = Instant::now();
        let mut survivor = nodes.client((victim + 1) % 3);
        stored_offset = poll(TIMEOUT, || {
            let next = survivor.coordinator(GROUP).filter(|next| *next != victim)?;
            committed(&mut nodes.client(next)).ok()?
        });
        let took = start.elapsed();
        // broker.session.timeout.ms is 9 s.
        assert!(took < Duration::from_secs(6), "the group had no coordinator for {took:?}");
        assert!(
            stored_offset == last || stored_offset == last + 1,
            "committed {last}, found {stored_offset}"
        );
        nodes.run(victim);
        let mut restarted = nodes.client(victim);
        eventually(TIMEOUT, || restarted.brokers() == 3);
    }
}
