//! Broker CPU cost of full and resumed TLS handshakes.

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
use crate::measure::{self, Durations};
use crate::measurements::{Measurements, as_f64, name};
use crate::security::{CIPHER, Listener};

/// The name in the certificate of the broker.
const HOST: &str = "localhost";
/// The last version without the client software name.
const API_VERSIONS_VERSION: i16 = 2;

/// Measures the CPU time of a new connection with one request.
///
/// # Errors
///
/// Fails if the broker cannot be started or rejects a connection.
pub(super) fn handshakes(system: &System, durations: Durations) -> Result<Measurements> {
    let listener = Listener::start(system, "SSL", &CIPHER)?;
    let Route { address, access, .. } = listener.route();
    let base_config = access.tls.context("the listener has no TLS")?;
    let request = kafka::frame(&ApiVersionsRequest::default(), API_VERSIONS_VERSION)?;
    let client = |resumption| {
        let mut config = ClientConfig::clone(&base_config);
        config.resumption = resumption;
        Arc::new(config)
    };
    let clients = [
        (name::TLS_FULL_CPU, HandshakeKind::Full, client(Resumption::disabled())),
        (name::TLS_RESUMED_CPU, HandshakeKind::Resumed, client(Resumption::default())),
    ];
    // The first handshake of a client has nothing to resume.
    for (_, _, client) in &clients {
        connect_repeatedly(&address, client, &request, durations.warm_up)?;
    }
    let mut measurements = Measurements::new();
    for (name, kind, client) in &clients {
        let connect = || connect_repeatedly(&address, client, &request, durations.measure);
        let (kinds, _, cpu) = measure::timed(&listener.server, connect)?;
        if kinds.iter().all(|seen| seen == kind) {
            measurements.insert(*name, cpu * 1e6 / as_f64(kinds.len() as u64));
        } else {
            println!("    skipped {name}: not every handshake was {kind:?}");
        }
    }
    Ok(measurements)
}

/// Opens one connection after the other for `time`, and returns the kind of each handshake.
fn connect_repeatedly(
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

/// Connects, completes one request and disconnects.
fn connect(address: &str, client: &Arc<ClientConfig>, request: &[u8]) -> Result<HandshakeKind> {
    let mut socket = Socket::connect_with_tls(address, HOST, client)?;
    socket.write_all(request)?;
    // Session tickets for resumption arrive before the response.
    let mut size = [0; 4];
    socket.read_exact(&mut size)?;
    let size = u64::from(u32::from_be_bytes(size));
    let read = io::copy(&mut (&mut socket).take(size), &mut io::sink())?;
    ensure!(read == size, "response truncated after {read} of {size} bytes");
    let Socket::Tls(mut stream) = socket else { fail!("expected a TLS connection") };
    stream.conn.send_close_notify();
    stream.flush()?;
    stream.conn.handshake_kind().context("no handshake")
}
