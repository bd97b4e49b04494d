//! Relays one client connection to a broker.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::PeerStream;
use barnabas_wire::{ApiKey, FrameBuffer};
use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use super::rewrite::{PortMapper, needs_rewrite, rewrite};

/// Maximum frame size in either direction, in bytes.
const FRAME_MAX: usize = 256 << 20;
/// Maximum number of in-flight requests whose responses need rewriting.
const MAX_IN_FLIGHT: usize = 1000;

/// API key and version by correlation ID.
type InFlight = Mutex<BTreeMap<i32, (ApiKey, i16)>>;

/// Relays requests and responses until either side disconnects. Errors are user-facing messages.
///
/// The relay does not re-authenticate: the broker closes an expired session and the client
/// reconnects.
pub(super) async fn relay(
    client: TcpStream,
    broker: Box<dyn PeerStream>,
    local: PortMapper<'_>,
) -> Result<(), String> {
    // Send small frames without delay.
    let _ = client.set_nodelay(true);
    let (from_client, to_client) = tokio::io::split(client);
    let (from_broker, to_broker) = tokio::io::split(broker);
    let in_flight = InFlight::default();
    let requests = copy(from_client, to_broker, |frame| {
        track(&in_flight, &frame)?;
        Ok(frame)
    });
    let responses =
        copy(from_broker, to_client, |frame| rewrite_response(&in_flight, local, frame));
    tokio::select! {
        ended = requests => ended,
        ended = responses => ended,
    }
}

/// Copies frames, transforming each with `change`.
async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    change: impl Fn(Bytes) -> Result<Bytes, String>,
) -> Result<(), String> {
    let mut input = FrameBuffer::for_responses(FRAME_MAX);
    loop {
        while let Some(frame) = input.next_frame().map_err(|error| error.to_string())? {
            if write(&mut to, &change(frame)?).await.is_err() {
                return Ok(());
            }
        }
        // A disconnect ends the relay normally.
        match from.read_buf(&mut input.spare_capacity()).await {
            Ok(0) | Err(_) => return Ok(()),
            Ok(_) => {}
        }
    }
}

async fn write(to: &mut (impl AsyncWrite + Unpin), frame: &Bytes) -> io::Result<()> {
    let size = u32::try_from(frame.len()).map_err(io::Error::other)?;
    to.write_all(&size.to_be_bytes()).await?;
    to.write_all(frame).await?;
    to.flush().await
}

/// Tracks a request whose response needs rewriting.
fn track(in_flight: &InFlight, request: &Bytes) -> Result<(), String> {
    let Some(&[k0, k1, v0, v1, c0, c1, c2, c3]) = request.first_chunk() else {
        return Err("a client sent a request without a header".to_owned());
    };
    let key = ApiKey::try_from(i16::from_be_bytes([k0, k1])).ok();
    let Some(key) = key.filter(|key| needs_rewrite(*key)) else { return Ok(()) };
    let version = i16::from_be_bytes([v0, v1]);
    let correlation_id = i32::from_be_bytes([c0, c1, c2, c3]);
    let mut in_flight = in_flight.lock().unpoisoned();
    if in_flight.len() >= MAX_IN_FLIGHT {
        return Err("a client has too many in-flight requests".to_owned());
    }
    in_flight.insert(correlation_id, (key, version));
    Ok(())
}

fn rewrite_response(
    in_flight: &InFlight,
    local: PortMapper<'_>,
    frame: Bytes,
) -> Result<Bytes, String> {
    let id = frame.first_chunk::<4>().map(|bytes| i32::from_be_bytes(*bytes));
    let request = id.and_then(|id| in_flight.lock().unpoisoned().remove(&id));
    match request {
        Some((key, version)) => rewrite(key, version, frame, local),
        None => Ok(frame),
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::{HeartbeatRequest, MetadataRequest};
    use barnabas_wire::encode_request;

    use super::*;

    #[test]
    fn tracks_only_requests_that_need_rewriting() {
        let in_flight = InFlight::default();
        let metadata = encode_request(12, 0x1234_8765, None, &MetadataRequest::default()).unwrap();
        track(&in_flight, &metadata.bytes.slice(4..)).unwrap();
        let heartbeat = encode_request(4, 7, None, &HeartbeatRequest::default()).unwrap();
        track(&in_flight, &heartbeat.bytes.slice(4..)).unwrap();
        let found: Vec<_> = in_flight.lock().unwrap().clone().into_iter().collect();
        assert_eq!(found, [(0x1234_8765, (ApiKey::Metadata, 12))]);
        assert!(track(&in_flight, &Bytes::from_static(b"short")).is_err());
    }
}
