//! Captures EndTxn and WriteTxnMarkers requests.

use std::net::{IpAddr, SocketAddr};

use barnabas_wire::api::write_txn_markers::WriteTxnMarkersRequest;
use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader};
use bytes::Bytes;

/// Size of a frame's length prefix.
const PREFIX: usize = 4;
/// Maximum number of captured WriteTxnMarkers requests.
const MARKERS_MAX: usize = 100;

/// Transaction traffic captured since it was last drained.
#[derive(Debug, Default)]
pub(super) struct TxnTap {
    /// The last coordinator seen completing a transaction.
    pub(super) coordinator: Option<IpAddr>,
    /// Marker requests and their destinations.
    pub(super) markers: Vec<(SocketAddr, WriteTxnMarkersRequest)>,
}

impl TxnTap {
    /// Inspects a request from a client.
    pub(super) fn on_client_request(&mut self, broker: SocketAddr, bytes: &[u8]) {
        if key(bytes) == Some(ApiKey::EndTxn as i16) {
            self.coordinator = Some(broker.ip());
        }
    }

    /// Inspects a request from a node. Only the first request of each write is captured.
    pub(super) fn on_node_request(&mut self, node: IpAddr, broker: SocketAddr, bytes: &[u8]) {
        if key(bytes) != Some(ApiKey::WriteTxnMarkers as i16) {
            return;
        }
        self.coordinator = Some(node);
        if self.markers.len() < MARKERS_MAX {
            self.markers.extend(markers(bytes).map(|(_, request)| (broker, request)));
        }
    }
}

/// The API key of the first request in `bytes`.
pub(super) fn key(bytes: &[u8]) -> Option<i16> {
    Some(i16::from_be_bytes(*bytes.get(PREFIX..)?.first_chunk()?))
}

/// The first frame in `bytes`, if it is complete.
pub(super) fn frame(bytes: &[u8]) -> Option<Decoder> {
    let length = usize::try_from(i32::from_be_bytes(*bytes.first_chunk()?)).ok()?;
    Some(Decoder::new(Bytes::copy_from_slice(bytes.get(PREFIX..)?.get(..length)?)))
}

/// The first request in `bytes`, if it is a complete WriteTxnMarkers request.
pub(super) fn markers(bytes: &[u8]) -> Option<(RequestHeader, WriteTxnMarkersRequest)> {
    key(bytes).filter(|key| *key == ApiKey::WriteTxnMarkers as i16)?;
    let mut decoder = frame(bytes)?;
    let header = RequestHeader::decode(&mut decoder).ok()?;
    let request = WriteTxnMarkersRequest::decode(&mut decoder, header.api_version).ok()?;
    Some((header, request))
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::end_txn::EndTxnRequest;
    use barnabas_wire::encode_request;

    use super::*;

    #[test]
    fn captures_only_coordinators_and_markers() {
        let [node, broker] = [1, 2].map(|number| IpAddr::from([10, 0, 0, number]));
        let to = SocketAddr::new(broker, 9092);
        let markers = WriteTxnMarkersRequest { markers: Vec::new() };
        let markers_sent = encode_request(2, 1, Some("sim"), &markers).unwrap().bytes;
        let end = encode_request(5, 1, Some("sim"), &EndTxnRequest::default()).unwrap().bytes;
        let mut tap = TxnTap::default();
        tap.on_node_request(node, to, &end);
        tap.on_client_request(to, &markers_sent);
        assert!(tap.coordinator.is_none() && tap.markers.is_empty());
        tap.on_client_request(to, &end);
        assert_eq!(tap.coordinator, Some(broker));
        tap.on_node_request(node, to, &markers_sent);
        assert_eq!(tap.coordinator, Some(node));
        tap.on_node_request(node, to, &markers_sent[..markers_sent.len() - 1]);
        assert_eq!(tap.markers, [(to, markers)], "a partial request is ignored");
    }
}
