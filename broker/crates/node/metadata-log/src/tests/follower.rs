//! Tests a broker's Raft driver against a mock quorum leader.

use barnabas_quorum::{
    Epoch, Event, FetchBody, FetchResponse, FetchSnapshotResponse, Leadership, LogView,
    Response as QuorumResponse,
};
use barnabas_storage::SimDisk;
use barnabas_storage::disk::{Fault, FaultKind};
use tokio::sync::mpsc;

use super::recovery::{at, files, one_batch, snapshot_bytes};
use super::*;
use crate::driver::Driver;
use crate::transport::OutgoingRequest;

struct Follower {
    disk: SimDisk,
    driver: Driver,
    sent: mpsc::Receiver<OutgoingRequest>,
}

impl Follower {
    /// Broker 2, which follows node 1 in epoch 1.
    fn start() -> Self {
        let disk = SimDisk::new(1);
        let mut options = options(Arc::new(disk.clone()), Path::new("/metadata"));
        options.quorum.node = NodeId(2);
        options.quorum.is_controller = false;
        options.quorum.timeouts.request_ms = 3_600_000;
        options.quorum.timeouts.retry_backoff_ms = 0;
        let (transport, sent) = mpsc::channel(8);
        let driver = Driver::start(&mut options, Some(transport)).unwrap();
        let mut follower = Self { disk, driver, sent };
        follower.respond_to_fetch(1, FetchBody::Records(bytes::Bytes::new())).unwrap();
        follower
    }

    fn respond(&mut self, response: QuorumResponse) -> Result<(), MetadataError> {
        let id = self.sent.try_recv().unwrap().id;
        self.driver.step(Event::Response { id, response })
    }

    fn respond_to_fetch(&mut self, epoch: i32, body: FetchBody) -> Result<(), MetadataError> {
        self.respond(QuorumResponse::Fetch(FetchResponse {
            error: ErrorCode::NONE,
            leadership: leadership(epoch),
            high_watermark: 0,
            log_start_offset: 0,
            body,
        }))
    }

    /// Responds with the first 10 bytes of a snapshot.
    fn respond_with_snapshot_chunk(&mut self, epoch: i32) {
        let bytes = snapshot_bytes(at(20, 1));
        let response = FetchSnapshotResponse {
            error: ErrorCode::NONE,
            leadership: leadership(epoch),
            snapshot: at(20, 1),
            size: bytes.len() as u64,
            position: 0,
            bytes: bytes.slice(..10),
        };
        self.respond(QuorumResponse::FetchSnapshot(response)).unwrap();
    }
}

fn leadership(epoch: i32) -> Leadership {
    Leadership { epoch: Epoch(epoch), leader: Some(NodeId(1)), endpoint: None }
}

#[test]
fn fails_on_follower_append_error() {
    for kind in [FaultKind::Io, FaultKind::Full] {
        let mut follower = Follower::start();
        follower.disk.inject(Fault { operation: "write", path: ".log", after: 0, times: 1, kind });
        let error = follower.respond_to_fetch(1, FetchBody::Records(one_batch(0, 1))).unwrap_err();
        assert!(error.to_string().contains("00000000000000000000.log"), "{error}");
    }
}

#[test]
fn refetches_invalid_batch() {
    let mut follower = Follower::start();
    let mut corrupt = one_batch(0, 1).to_vec();
    corrupt[30] ^= 1;
    for invalid in [corrupt.into(), one_batch(1, 1)] {
        follower.respond_to_fetch(1, FetchBody::Records(invalid)).unwrap();
        assert_eq!(follower.driver.log.end().offset, 0);
    }
    follower.respond_to_fetch(1, FetchBody::Records(one_batch(0, 1))).unwrap();
    assert_eq!(follower.driver.log.end().offset, 1);
}

#[test]
fn deletes_abandoned_partial_snapshot() {
    let mut follower = Follower::start();
    follower.respond_to_fetch(1, FetchBody::Snapshot(at(20, 1))).unwrap();
    follower.respond_with_snapshot_chunk(1);
    assert_eq!(files(&follower.disk, ".part").len(), 1);
    follower.respond_with_snapshot_chunk(2);
    assert_eq!(files(&follower.disk, ".part").len(), 0);
}
