//! A client for any API version, over TCP.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_wire::Request;
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::wire;

pub(crate) struct Client {
    pub stream: TcpStream,
    /// How long a read may take.
    timeout: Duration,
    correlation_id: i32,
}

impl Client {
    pub(crate) async fn connect(address: SocketAddr, timeout: Duration) -> Self {
        let stream = TcpStream::connect(address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        Self { stream, timeout, correlation_id: 0 }
    }

    pub(crate) async fn call<R: Request>(&mut self, version: i16, request: &R) -> R::Response {
        let id = self.send(version, request).await;
        self.receive::<R>(version, id).await
    }

    /// Sends a request without waiting; returns its correlation id.
    pub(crate) async fn send<R: Request>(&mut self, version: i16, request: &R) -> i32 {
        self.send_while(version, request, async {}).await
    }

    /// Like [`Self::send`], but runs `meanwhile` after sending half of the frame.
    pub(crate) async fn send_while<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        meanwhile: impl Future<Output = ()>,
    ) -> i32 {
        self.correlation_id += 1;
        let frame = wire::encode(version, self.correlation_id, "test", request);
        let (half, rest) = frame.split_at(frame.len() / 2);
        self.stream.write_all(half).await.unwrap();
        meanwhile.await;
        self.stream.write_all(rest).await.unwrap();
        self.correlation_id
    }

    pub(crate) async fn receive<R: Request>(&mut self, version: i16, id: i32) -> R::Response {
        wire::decode::<R>(version, id, self.frame().await.unwrap())
    }

    /// Reads a response without its length prefix. Fails if the broker closes the connection.
    pub(crate) async fn frame(&mut self) -> io::Result<Bytes> {
        let read = async {
            let mut frame = vec![0; self.stream.read_u32().await? as usize];
            self.stream.read_exact(&mut frame).await.map(|_| frame.into())
        };
        timeout(self.timeout, read).await.expect("broker should respond or disconnect")
    }

    /// Whether the broker closes the connection without sending another byte.
    pub(crate) async fn is_closed(&mut self) -> bool {
        timeout(self.timeout, self.stream.read_u8()).await.is_ok_and(|read| read.is_err())
    }
}
