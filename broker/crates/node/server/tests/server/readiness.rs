//! Readiness of a running broker.

use std::path::Path;
use std::sync::Arc;

use barnabas_metadata_log::MetadataOptions;
use barnabas_runtime::SystemClock;
use barnabas_storage::SimDisk;
use barnabas_wire::Uuid;
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;

use super::support::StandaloneBroker;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fenced_broker_is_not_ready_without_heartbeat_response() {
    let (disk, clock) = (Arc::new(SimDisk::new(1)), Arc::new(SystemClock::default()));
    let id = Uuid([7; 16]);
    let metadata = MetadataOptions::standalone(disk, clock, "/metadata".into(), id);
    // This broker sends no heartbeats of its own once it runs.
    let broker = StandaloneBroker::start(&[(Path::new("/a"), id)], metadata).await;
    assert!(broker.node.monitoring.health.is_ready());
    for want_fence in [true, false] {
        let request = BrokerHeartbeatRequest {
            broker_id: 1,
            broker_epoch: broker.lifecycle.broker_epoch(),
            current_metadata_offset: i64::MAX,
            want_fence,
            ..BrokerHeartbeatRequest::default()
        };
        broker.node.cluster.controller.call(request).await.unwrap();
        broker.until(|image| image.cluster.broker(1).unwrap().fenced == want_fence).await;
        assert_eq!(broker.node.monitoring.health.is_ready(), !want_fence);
    }
    broker.stop().await;
}
