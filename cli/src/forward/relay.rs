//! One connection of a client, passed on to a broker.

use std::collections::BTreeMap;
use std::io;
use std::sync::Mutex;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::PeerStream;
use barnabas_wire::{ApiKey, FrameBuffer};
use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

use super::rewrite::{Local, names_nodes, rewrite};

/// Largest frame in either direction, bytes.
const FRAME_MAX: usize = 256 << 20;
/// Requests whose answers name brokers, and that wait for them.
const WAITING_MAX: usize = 1000;

/// Requests by correlation id, with API and version.
type Waiting = Mutex<BTreeMap<i32, (ApiKey, i16)>>;

/// Passes on requests and answers until one side hangs up. The failure is for the person at the
/// terminal.
///
/// A broker that wants to hear again who the client is closes the connection in time; the client
/// then opens another one.
pub(super) async fn relay(
    client: TcpStream,
    broker: Box<dyn PeerStream>,
    local: Local<'_>,
) -> Result<(), String> {
    // Small requests must not wait for others.
    let _ = client.set_nodelay(true);
    let (from_client, to_client) = tokio::io::split(client);
    let (from_broker, to_broker) = tokio::io::split(broker);
    let waiting = Waiting::default();
    let requests = copy(from_client, to_broker, |frame| {
        note(&waiting, &frame)?;
        Ok(frame)
    });
    let answers = copy(from_broker, to_client, |frame| answer(&waiting, local, frame));
    tokio::select! {
        ended = requests => ended,
        ended = answers => ended,
    }
}

/// Copies frames, each as `change` returns it.
async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    change: impl Fn(Bytes) -> Result<Bytes, String>,
) -> Result<(), String> {
    let mut input = FrameBuffer::of_responses(FRAME_MAX);
    loop {
        while let Some(frame) = input.next_frame().map_err(|error| error.to_string())? {
            if write(&mut to, &change(frame)?).await.is_err() {
                return Ok(());
            }
        }
        // Whoever hangs up has no more to say.
        match from.read_buf(&mut input.room()).await {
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

/// Remembers a request whose answer has to be changed.
fn note(waiting: &Waiting, request: &Bytes) -> Result<(), String> {
    let Some(&[k0, k1, v0, v1, c0, c1, c2, c3]) = request.first_chunk() else {
        return Err("a client sent a request without a header".to_owned());
    };
    let key = ApiKey::try_from(i16::from_be_bytes([k0, k1])).ok();
    let Some(key) = key.filter(|key| names_nodes(*key)) else { return Ok(()) };
    let version = i16::from_be_bytes([v0, v1]);
    let correlation_id = i32::from_be_bytes([c0, c1, c2, c3]);
    let mut waiting = waiting.lock().unpoisoned();
    if waiting.len() >= WAITING_MAX {
        return Err("a client does not wait for answers".to_owned());
    }
    waiting.insert(correlation_id, (key, version));
    Ok(())
}

fn answer(waiting: &Waiting, local: Local<'_>, frame: Bytes) -> Result<Bytes, String> {
    let id = frame.first_chunk::<4>().map(|bytes| i32::from_be_bytes(*bytes));
    let asked = id.and_then(|id| waiting.lock().unpoisoned().remove(&id));
    match asked {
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
    fn only_requests_whose_answers_name_brokers_are_remembered() {
        let waiting = Waiting::default();
        let metadata = encode_request(12, 0x1234_8765, None, &MetadataRequest::default()).unwrap();
        note(&waiting, &metadata.bytes.slice(4..)).unwrap();
        let heartbeat = encode_request(4, 7, None, &HeartbeatRequest::default()).unwrap();
        note(&waiting, &heartbeat.bytes.slice(4..)).unwrap();
        let found: Vec<_> = waiting.lock().unwrap().clone().into_iter().collect();
        assert_eq!(found, [(0x1234_8765, (ApiKey::Metadata, 12))]);
        assert!(note(&waiting, &Bytes::from_static(b"short")).is_err());
    }
}
