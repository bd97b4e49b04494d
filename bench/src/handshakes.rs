//! What new connections with TLS cost a broker: with a full handshake, and with one that resumes an
//! earlier session.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Socket};
use barnabas_testkit::system::System;
use barnabas_testkit::{ensure, fail};
use barnabas_wire::api::api_versions::ApiVersionsRequest;
use rustls::client::Resumption;
use rustls::{ClientConfig, HandshakeKind};

use crate::load::Route;
use crate::measure::{self, Times};
use crate::measurements::{Figures, as_f64, name};
use crate::security::{CIPHER, Listener};

/// The name in the certificate of the broker.
const HOST: &str = "localhost";
/// The last one without the name of the client's software.
const API_VERSIONS_VERSION: i16 = 2;

/// CPU of a new connection with one request.
///
/// # Errors
/// When the broker cannot be started or refuses a connection.
pub(super) fn handshakes(system: &System, times: Times) -> Result<Figures> {
    let listener = Listener::start(system, "SSL", &CIPHER)?;
    let Route { address, access, .. } = listener.route();
    let usual = access.tls.context("a listener without TLS")?;
    let request = kafka::frame(&ApiVersionsRequest::default(), API_VERSIONS_VERSION)?;
    let client = |resumption| {
        let mut config = ClientConfig::clone(&usual);
        config.resumption = resumption;
        Arc::new(config)
    };
    let clients = [
        (name::TLS_FULL_CPU, HandshakeKind::Full, client(Resumption::disabled())),
        (name::TLS_RESUMED_CPU, HandshakeKind::Resumed, client(Resumption::default())),
    ];
    // The first handshake of a client has nothing to resume.
    for (_, _, client) in &clients {
        connect_at_will(&address, client, &request, times.warm_up)?;
    }
    let mut figures = Figures::new();
    for (name, kind, client) in &clients {
        let connect = || connect_at_will(&address, client, &request, times.measure);
        let (kinds, _, cpu) = measure::counted(&listener.server, connect)?;
        if kinds.iter().all(|seen| seen == kind) {
            figures.insert(*name, cpu * 1e6 / as_f64(kinds.len() as u64));
        } else {
            println!("    left out: {name}: not every handshake was of the kind {kind:?}");
        }
    }
    Ok(figures)
}

/// Opens one connection after the other for `time`, and returns the kind of each handshake.
fn connect_at_will(
    address: &str,
    client: &Arc<ClientConfig>,
    request: &[u8],
    time: Duration,
) -> Result<Vec<HandshakeKind>> {
    let deadline = Instant::now() + time;
    let mut kinds = Vec::new();
    while Instant::now() < deadline {
        kinds.push(connect(address, client, request)?);
    }
    Ok(kinds)
}

/// Opens a connection, has a request answered and closes the connection.
fn connect(address: &str, client: &Arc<ClientConfig>, request: &[u8]) -> Result<HandshakeKind> {
    let mut socket = Socket::connect_with_tls(address, HOST, client)?;
    socket.write_all(request)?;
    // Before the answer come the tickets, with which later connections resume the session.
    let mut size = [0; 4];
    socket.read_exact(&mut size)?;
    let size = u64::from(u32::from_be_bytes(size));
    let read = io::copy(&mut (&mut socket).take(size), &mut io::sink())?;
    ensure!(read == size, "the answer ends after {read} of {size} bytes");
    let Socket::Tls(mut stream) = socket else { fail!("a connection without TLS") };
    stream.conn.send_close_notify();
    stream.flush()?;
    stream.conn.handshake_kind().context("no handshake")
}
