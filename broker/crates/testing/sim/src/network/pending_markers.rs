//! Captures a leader's high watermark at the moment it acknowledges a marker.

use barnabas_partitions::PartitionKey;
use barnabas_server::Node;
use barnabas_wire::api::write_txn_markers::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use barnabas_wire::{ApiKey, ErrorCode, Message, RequestHeader, ResponseHeader};

use super::WireEvent;
use super::txn_tap::frame;

/// A WriteTxnMarkers request awaiting its response.
#[derive(Debug)]
pub(super) struct PendingMarkers {
    header: RequestHeader,
    /// Leader epoch and log end offset of the partitions that the broker led at request time.
    ends: Vec<(PartitionKey, i32, i64)>,
}

impl PendingMarkers {
    /// Records the state of `node` when the request is sent.
    pub(super) fn new(
        node: &Node,
        header: RequestHeader,
        request: &WriteTxnMarkersRequest,
    ) -> Self {
        let image = node.cluster.image.load();
        let mut ends = Vec::new();
        for topic in request.markers.iter().flat_map(|marker| &marker.topics) {
            let indexes = topic.partition_indexes.iter();
            let named =
                indexes.filter_map(|it| node.replicas.partitions.by_name(&image, &topic.name, *it));
            ends.extend(named.filter_map(|replica| {
                Some((replica.key, replica.leading_epoch()?.0, replica.log.end_offset()))
            }));
        }
        Self { header, ends }
    }

    /// Returns the acknowledged markers, if `bytes` starts with the matching response.
    pub(super) fn on_response(&self, node: &Node, bytes: &[u8]) -> Option<Vec<WireEvent>> {
        let RequestHeader { correlation_id, api_version, .. } = self.header;
        let mut decoder = frame(bytes)?;
        let header = ResponseHeader::decode(&mut decoder, ApiKey::WriteTxnMarkers, api_version);
        header.ok().filter(|header| header.correlation_id == correlation_id)?;
        let response = WriteTxnMarkersResponse::decode(&mut decoder, api_version).ok()?;
        let mut events = Vec::new();
        for topic in response.markers.iter().flat_map(|marker| &marker.topics) {
            let done = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE);
            events.extend(done.filter_map(|it| self.marked(node, &topic.name, it.partition_index)));
        }
        Some(events)
    }

    fn marked(&self, node: &Node, topic: &str, index: i32) -> Option<WireEvent> {
        let replica = node.replicas.partitions.by_name(&node.cluster.image.load(), topic, index)?;
        // After a leader change the log may have been truncated.
        let led = (replica.key, replica.leading_epoch()?.0);
        let (partition, _, end) =
            *self.ends.iter().find(|(key, epoch, _)| (*key, *epoch) == led)?;
        Some(WireEvent::Marked { partition, end, high_watermark: replica.high_watermark() })
    }
}
