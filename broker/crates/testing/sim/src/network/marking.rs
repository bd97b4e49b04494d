//! Overhears how far a leader's log is replicated at the moment when it confirms a marker.

use barnabas_partitions::PartitionKey;
use barnabas_server::Node;
use barnabas_wire::api::write_txn_markers::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use barnabas_wire::{ApiKey, ErrorCode, Message, RequestHeader, ResponseHeader};

use super::Heard;
use super::endings::frame;

/// A request with markers that is not answered yet.
#[derive(Debug)]
pub(super) struct Marking {
    header: RequestHeader,
    /// The partitions that the broker led when the request was sent: epoch and end of the log.
    ends: Vec<(PartitionKey, i32, i64)>,
}

impl Marking {
    /// The request is sent to this node.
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
                indexes.filter_map(|it| node.replicas.partitions.named(&image, &topic.name, *it));
            ends.extend(named.filter_map(|replica| {
                Some((replica.key, replica.leading_epoch()?.0, replica.log.end_offset()))
            }));
        }
        Self { header, ends }
    }

    /// What the node confirms, if these bytes begin with its answer.
    pub(super) fn answered(&self, node: &Node, bytes: &[u8]) -> Option<Vec<Heard>> {
        let RequestHeader { correlation_id, api_version, .. } = self.header;
        let mut decoder = frame(bytes)?;
        let header = ResponseHeader::decode(&mut decoder, ApiKey::WriteTxnMarkers, api_version);
        header.ok().filter(|header| header.correlation_id == correlation_id)?;
        let response = WriteTxnMarkersResponse::decode(&mut decoder, api_version).ok()?;
        let mut heard = Vec::new();
        for topic in response.markers.iter().flat_map(|marker| &marker.topics) {
            let done = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE);
            heard.extend(done.filter_map(|it| self.marked(node, &topic.name, it.partition_index)));
        }
        Some(heard)
    }

    fn marked(&self, node: &Node, topic: &str, index: i32) -> Option<Heard> {
        let replica = node.replicas.partitions.named(&node.cluster.image.load(), topic, index)?;
        // Under another leader the log may have been cut.
        let led = (replica.key, replica.leading_epoch()?.0);
        let (partition, _, end) =
            *self.ends.iter().find(|(key, epoch, _)| (*key, *epoch) == led)?;
        Some(Heard::Marked { partition, end, high_watermark: replica.high_watermark() })
    }
}
