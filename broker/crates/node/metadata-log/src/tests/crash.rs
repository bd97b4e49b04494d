//! Acknowledged records survive a power loss at any step.

use barnabas_quorum::{ControlRecord, ElectionState, Epoch, LogPosition, LogView, SnapshotHeader};
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{CrashKind, OpenMode};

use super::*;
use crate::log::MetadataLog;

/// Creates topics until the disk fails. Returns the acknowledged topics.
async fn workload(disk: &SimDisk, crash_at: u64) -> Vec<String> {
    disk.crash_at(crash_at);
    let path = PathBuf::from("/metadata");
    let Ok(thread) = start(options(Arc::new(disk.clone()), &path)) else { return Vec::new() };
    let link = MetadataLink::new(&thread);
    let mut acknowledged = Vec::new();
    let mut thread = thread;
    let drain = tokio::spawn(async move { while thread.published.recv().await.is_some() {} });
    let mut registered = false;
    for n in 0..6 {
        let request =
            if registered { create([format!("topic-{n}")].into_iter()) } else { registration(1) };
        let Some(reply) = submit_with_retry(&link, request).await else { break };
        match reply.response {
            Response::BrokerRegistration(response) => {
                registered = true;
                if submit_with_retry(&link, heartbeat(response.broker_epoch)).await.is_none() {
                    break;
                }
            }
            Response::CreateTopics(response) => {
                assert_eq!(response.topics[0].error_code, ErrorCode::NONE);
                acknowledged.push(response.topics[0].name.clone());
            }
            other => panic!("{other:?}"),
        }
    }
    link.shut_down().await;
    drain.abort();
    acknowledged
}

/// Retries until the controller is active. Returns `None` if the thread has stopped.
async fn submit_with_retry(link: &MetadataLink, request: Request) -> Option<ControllerReply> {
    for _ in 0..50 {
        if let Ok(reply) = link.submit(request.clone()).await {
            return Some(reply);
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    None
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_topics_survive_power_loss() {
    let baseline = SimDisk::new(1);
    let all = workload(&baseline, u64::MAX).await;
    assert_eq!(all.len(), 5);
    let operations = baseline.operations();
    let mut lost_something = false;
    for crash_at in (1..operations).step_by(2) {
        let disk = SimDisk::new(crash_at);
        let acknowledged = workload(&disk, crash_at).await;
        let disk = disk.restart(CrashKind::Power, crash_at);
        let restarted = options(Arc::new(disk), &PathBuf::from("/metadata"));
        let found = RunningNode::start(restarted, 2).await.stop().await;
        for topic in &acknowledged {
            assert!(found.contains(topic), "{topic} lost by the crash at {crash_at}");
        }
        lost_something |= found.len() < all.len();
    }
    assert!(lost_something, "at least one crash should interrupt the workload");
}

#[test]
fn fetched_snapshot_replaces_divergent_log() {
    let disk = SimDisk::new(1);
    let options = options(Arc::new(disk.clone()), Path::new("/metadata"));
    let mut log = MetadataLog::open(&options).unwrap();
    let record =
        ControlRecord::SnapshotHeader(SnapshotHeader { last_contained_log_timestamp_ms: 0 });
    for offset in 0..5 {
        let records = batch::control_batch(offset, Epoch(1), 0, std::slice::from_ref(&record));
        log.append(&records, Epoch(1), 0).unwrap();
    }
    log.flush(None).unwrap();
    let election = ElectionState { epoch: Epoch(2), ..ElectionState::default() };
    state::store(&disk, &log.dir, &election, 1, std::iter::empty()).unwrap();
    let fetched = LogPosition { offset: 3, epoch: Epoch(2) };
    disk.open(&log.dir.join(snapshot::file_name(fetched)), OpenMode::Truncate).unwrap();
    drop(log);

    let log = MetadataLog::open(&options).unwrap();
    assert_eq!((log.start_offset(), log.end()), (3, fetched));
}
