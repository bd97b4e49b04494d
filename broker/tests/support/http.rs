//! A blocking HTTP client that returns raw responses.

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};

use super::TIMEOUT;

pub(crate) fn get(address: SocketAddr, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    exchange(address, &request).expect("response should arrive")
}

/// Sends JSON. `target` is a method and a path. Each line of `headers` ends with CRLF.
pub(crate) fn send(
    address: SocketAddr,
    target: &str,
    headers: &str,
    body: &str,
) -> io::Result<String> {
    let request = format!(
        "{target} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n{headers}\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    exchange(address, &request)
}

pub(crate) fn exchange(address: SocketAddr, request: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(request.as_bytes())?;
    io::read_to_string(stream)
}
