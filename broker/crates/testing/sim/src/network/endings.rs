//! Overhears how transactions end: who coordinates, and which markers go to the leaders.

use std::net::{IpAddr, SocketAddr};

use barnabas_wire::api::write_txn_markers::WriteTxnMarkersRequest;
use barnabas_wire::{ApiKey, Decoder, Message, RequestHeader};
use bytes::Bytes;

/// Length of a frame's length.
const PREFIX: usize = 4;
/// Requests with markers that are kept until somebody asks for them.
const MARKERS_MAX: usize = 100;

/// What was heard since somebody asked.
#[derive(Debug, Default)]
pub(super) struct Endings {
    /// The last coordinator that had a transaction to end.
    pub(super) coordinator: Option<IpAddr>,
    /// Markers, and where they went.
    pub(super) markers: Vec<(SocketAddr, WriteTxnMarkersRequest)>,
}

impl Endings {
    /// A client asks a broker something.
    pub(super) fn client_asks(&mut self, broker: SocketAddr, bytes: &[u8]) {
        if key(bytes) == Some(ApiKey::EndTxn as i16) {
            self.coordinator = Some(broker.ip());
        }
    }

    /// A node asks a broker something. Only the first request is heard of those that are written
    /// together.
    pub(super) fn node_asks(&mut self, node: IpAddr, broker: SocketAddr, bytes: &[u8]) {
        if key(bytes) != Some(ApiKey::WriteTxnMarkers as i16) {
            return;
        }
        self.coordinator = Some(node);
        if self.markers.len() < MARKERS_MAX {
            self.markers.extend(markers(bytes).map(|(_, request)| (broker, request)));
        }
    }
}

/// The API of the request at the beginning.
pub(super) fn key(bytes: &[u8]) -> Option<i16> {
    Some(i16::from_be_bytes(*bytes.get(PREFIX..)?.first_chunk()?))
}

/// The frame at the beginning, if it is whole.
pub(super) fn frame(bytes: &[u8]) -> Option<Decoder> {
    let length = usize::try_from(i32::from_be_bytes(*bytes.first_chunk()?)).ok()?;
    Some(Decoder::new(Bytes::copy_from_slice(bytes.get(PREFIX..)?.get(..length)?)))
}

/// The request at the beginning, if it is a whole one with markers.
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
    fn coordinators_and_markers_are_heard_and_nothing_else() {
        let [node, broker] = [1, 2].map(|number| IpAddr::from([10, 0, 0, number]));
        let to = SocketAddr::new(broker, 9092);
        let markers = WriteTxnMarkersRequest { markers: Vec::new() };
        let markers_sent = encode_request(2, 1, Some("sim"), &markers).unwrap().bytes;
        let end = encode_request(5, 1, Some("sim"), &EndTxnRequest::default()).unwrap().bytes;
        let mut heard = Endings::default();
        heard.node_asks(node, to, &end);
        heard.client_asks(to, &markers_sent);
        assert!(heard.coordinator.is_none() && heard.markers.is_empty());
        heard.client_asks(to, &end);
        assert_eq!(heard.coordinator, Some(broker));
        heard.node_asks(node, to, &markers_sent);
        assert_eq!(heard.coordinator, Some(node));
        heard.node_asks(node, to, &markers_sent[..markers_sent.len() - 1]);
        assert_eq!(heard.markers, [(to, markers)], "a part of a request is none");
    }
}
