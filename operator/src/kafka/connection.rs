//! One connection to a broker: requests and answers in turn.
//!
//! Nodes use `barnabas-client`, which bounds each answer alone. The operator talks to clusters that
//! tenants run: their answers share its memory, so it reads one only when there is room.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::time::Duration;

use barnabas_wire::api::api_versions::ApiVersionsRequest;
use barnabas_wire::{Decoder, Message, Request, ResponseHeader, encode_request};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::select_ok;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{sleep, timeout};

use super::Error;
use super::transport::{Stream, Transport};

const CLIENT_ID: &str = "barnabas-operator";
/// How long a connection may take to be made.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// How long one address is waited for before the next is tried as well.
const NEXT_ADDRESS: Duration = Duration::from_millis(200);
/// How long an answer may take: longer than the time-out inside the requests.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// Metadata of 190,000 partitions with three replicas fit.
const ANSWER_BYTES_MAX: usize = 8 * 1024 * 1024;
/// How long an answer may take to come once it has begun: others may wait for its room.
const ARRIVAL_MAX: Duration = Duration::from_secs(5);
/// Read at a time: memory follows what has come, not what was announced.
const CHUNK: usize = 64 * 1024;
/// Answers up to this size, bytes, have room of their own: metadata of 25,000 partitions.
const ORDINARY_MAX: usize = 1024 * 1024;
/// Room for the answers of all clusters that are larger than a chunk, in KiB: whoever runs one of
/// them must not be able to have the operator killed for the others, nor to keep it from them.
/// Decoded, an answer takes up to four times its size more; the chart's memory limit covers that.
static ORDINARY_ROOM: Semaphore = Semaphore::const_new(8 * 1024);
static LARGE_ROOM: Semaphore = Semaphore::const_new(8 * 1024);

/// A connection whose broker's versions are known.
#[derive(Debug)]
pub(crate) struct Connection {
    address: String,
    stream: Box<dyn Stream>,
    correlation: i32,
    versions: BTreeMap<i16, (i16, i16)>,
}

impl Connection {
    /// Connects to `host:port` and asks for the broker's versions. Of several addresses behind the
    /// name, `turn` says which is tried first.
    ///
    /// # Errors
    /// When the broker cannot be reached or does not speak the protocol.
    pub(crate) async fn open(
        address: &str,
        turn: usize,
        transport: &Transport,
    ) -> Result<Self, Error> {
        let opened = async {
            let stream = connect(address, turn).await?;
            stream.set_nodelay(true)?;
            transport.secure(stream).await
        };
        let stream = in_time(address, CONNECT_MAX, opened).await?;
        let mut connection =
            Self { address: address.to_owned(), stream, correlation: 0, versions: BTreeMap::new() };
        connection.learn_versions().await?;
        Ok(connection)
    }

    /// Sends a request in the highest version that both sides speak and returns its answer.
    ///
    /// # Errors
    /// Any: the connection must not be used again after one.
    pub(crate) async fn send<R: Request>(&mut self, request: &R) -> Result<R::Response, Error> {
        let (low, high) = self.versions.get(&(R::KEY as i16)).copied().unwrap_or((0, -1));
        let version = high.min(R::VERSIONS.max);
        if version < low.max(R::VERSIONS.min) {
            return Err(Error::Unsupported(R::KEY));
        }
        self.send_version(request, version).await
    }

    async fn learn_versions(&mut self) -> Result<(), Error> {
        let response = self.send_version(&introduction(), 3).await?;
        response.error_code.ok().map_err(Error::Refused)?;
        self.versions = response
            .api_keys
            .iter()
            .map(|api| (api.api_key, (api.min_version, api.max_version)))
            .collect();
        Ok(())
    }

    async fn send_version<R: Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> Result<R::Response, Error> {
        self.correlation = self.correlation.wrapping_add(1);
        let frame = encode_request(version, self.correlation, Some(CLIENT_ID), request)?;
        let answer = exchange(&mut self.stream, &frame.bytes);
        let answer = in_time(&self.address, ANSWER_MAX, answer).await?;
        // The room is taken until the answer is decoded.
        let (body, _room) = answer.ok_or(Error::TooLarge(ANSWER_BYTES_MAX))?;
        let mut decoder = Decoder::new(body);
        let header = ResponseHeader::decode(&mut decoder, R::KEY, version)?;
        if header.correlation_id != self.correlation {
            return Err(Error::Correlation);
        }
        Ok(R::Response::decode(&mut decoder, version)?)
    }
}

/// The question what a broker can do, which says who asks.
pub(super) fn introduction() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: CLIENT_ID.to_owned(),
        client_software_version: env!("CARGO_PKG_VERSION").to_owned(),
    }
}

/// Connects to one of the addresses behind a name: the first that answers. Each is tried a moment
/// after the one before it, so that a broker whose node is gone holds nobody up.
async fn connect(address: &str, turn: usize) -> io::Result<TcpStream> {
    let mut found: Vec<_> = lookup_host(address).await?.collect();
    found.sort_unstable();
    let first = turn.checked_rem(found.len()).unwrap_or_default();
    found.rotate_left(first);
    let attempts = (0_u32..).zip(found).map(|(turn, address)| {
        async move {
            sleep(NEXT_ADDRESS * turn).await;
            TcpStream::connect(address).await
        }
        .boxed()
    });
    let attempts: Vec<_> = attempts.collect();
    if attempts.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address"));
    }
    select_ok(attempts).await.map(|(stream, _)| stream)
}

/// An answer with the room that it takes; `None` when it is larger than allowed.
async fn exchange(
    stream: &mut Box<dyn Stream>,
    request: &[u8],
) -> io::Result<Option<(Bytes, Option<SemaphorePermit<'static>>)>> {
    stream.write_all(request).await?;
    stream.flush().await?;
    let size = stream.read_i32().await?;
    let Some(size) = usize::try_from(size).ok().filter(|size| *size <= ANSWER_BYTES_MAX) else {
        return Ok(None);
    };
    let room = if size > CHUNK {
        let kib = u32::try_from(size.div_ceil(1024)).unwrap_or(u32::MAX);
        let room = if size > ORDINARY_MAX { &LARGE_ROOM } else { &ORDINARY_ROOM };
        Some(room.acquire_many(kib).await.map_err(io::Error::other)?)
    } else {
        None
    };
    let Ok(body) = timeout(ARRIVAL_MAX, read(stream, size)).await else {
        return Err(io::Error::new(io::ErrorKind::TimedOut, "the answer stopped half-way"));
    };
    Ok(Some((body?, room)))
}

async fn read(stream: &mut Box<dyn Stream>, size: usize) -> io::Result<Bytes> {
    let mut body = Vec::with_capacity(size.min(CHUNK));
    let mut limited = stream.take(size as u64);
    while body.len() < size {
        body.reserve((size - body.len()).min(CHUNK));
        if limited.read_buf(&mut body).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(body.into())
}

async fn in_time<T>(
    address: &str,
    limit: Duration,
    work: impl Future<Output = io::Result<T>>,
) -> Result<T, Error> {
    match timeout(limit, work).await {
        Ok(result) => result.map_err(|source| io_error(address, source)),
        Err(_) => Err(Error::TimedOut { address: address.to_owned(), seconds: limit.as_secs() }),
    }
}

fn io_error(address: &str, source: io::Error) -> Error {
    Error::Io { address: address.to_owned(), source }
}
