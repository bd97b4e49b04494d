//! A group member that has nothing to do with a cluster link.

use std::time::Duration;

use barnabas_wire::api::ConsumerGroupHeartbeatRequest;

use super::Router;

/// The topic that the member subscribes to. It does not exist, and links exclude it.
pub const BYSTANDER_TOPIC: &str = "elsewhere";

const GROUP: &str = "bystanders";
const HEARTBEAT_VERSION: i16 = 1;
/// Shorter than a session.
const INTERVAL: Duration = Duration::from_secs(2);

/// Keeps a consumer group from becoming empty, until the future is dropped.
pub async fn stay_subscribed(mut router: Router) {
    let join = ConsumerGroupHeartbeatRequest {
        group_id: GROUP.to_owned(),
        member_id: "bystander".to_owned(),
        member_epoch: 0,
        rebalance_timeout_ms: 30_000,
        subscribed_topic_names: Some(vec![BYSTANDER_TOPIC.to_owned()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    loop {
        router.invalidate_coordinator(GROUP);
        if let Ok(coordinator) = router.coordinator(GROUP).await {
            let _ = coordinator.call(HEARTBEAT_VERSION, &join, INTERVAL).await;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
