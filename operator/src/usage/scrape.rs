//! Streams a broker's `/metrics` into the parser.

use std::net::SocketAddr;

use barnabas_http::exchange::Connection;
use hyper::Request;
use hyper::body::Bytes;
use hyper::header::HOST;
use tokio::net::TcpStream;

use super::counters::{Counters, Parser};

const RESPONSE_BYTES_MAX: usize = 64 << 20;

/// Reads the counters of at most `topics_max` topics. The caller applies the timeout.
pub(super) async fn scrape(address: SocketAddr, topics_max: usize) -> Option<Counters> {
    let mut connection = Connection::open(TcpStream::connect(address).await.ok()?).await.ok()?;
    let request = Request::get("/metrics").header(HOST, address.to_string());
    let request = request.body(Bytes::new()).ok()?;
    let response = connection.send(request, RESPONSE_BYTES_MAX).await.ok();
    let mut body = response.filter(|response| response.status().is_success())?.into_body();
    let mut parser = Parser::new(topics_max);
    while let Some(chunk) = body.chunk().await.ok()? {
        parser.push(&chunk);
    }
    Some(parser.finish())
}
