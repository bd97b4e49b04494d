//! Loopback listeners.

use std::net::SocketAddr;
use std::sync::Arc;

use barnabas_net::{BoundListener, Encryption, ListenerConfig, ListenerRole, bind};
use barnabas_runtime::network::{SocketBuffers, TcpNetwork};
use barnabas_server::{Node, api};
use tokio::sync::watch;

/// Serves a node on a free port until `stop` is set. Only `PLAINTEXT` is a client listener.
pub(crate) fn listen(node: &Arc<Node>, name: &str, stop: &watch::Sender<bool>) -> SocketAddr {
    serve(node, bound(name), stop)
}

/// Like [`listen`], for a TLS client listener.
pub(crate) fn listen_with_tls(
    node: &Arc<Node>,
    encryption: Encryption,
    stop: &watch::Sender<bool>,
) -> SocketAddr {
    serve(node, bound("PLAINTEXT").with_encryption(encryption), stop)
}

fn bound(name: &str) -> BoundListener {
    let config = ListenerConfig {
        name: name.into(),
        address: "127.0.0.1:0".parse().unwrap(),
        role: ListenerRole::Broker,
        is_internal: name != "PLAINTEXT",
        buffers: SocketBuffers::default(),
    };
    bind(&TcpNetwork, config).unwrap()
}

fn serve(node: &Arc<Node>, bound: BoundListener, stop: &watch::Sender<bool>) -> SocketAddr {
    let address = bound.address();
    tokio::spawn(bound.listen().unwrap().run(
        Arc::clone(&node.connections),
        api::service(node),
        stop.subscribe(),
    ));
    address
}
