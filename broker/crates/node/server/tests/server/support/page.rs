//! An HTTP client for the developer page.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use barnabas_console::Services;
use barnabas_server::Node;
use barnabas_server::http_api::HttpListeners;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

pub(crate) struct Page {
    pub address: SocketAddr,
    _stop: watch::Sender<bool>,
}

impl Page {
    pub(crate) async fn for_node(node: &Arc<Node>) -> Self {
        let stop = watch::Sender::new(false);
        let listeners = HttpListeners::new(node, stop.subscribe());
        let services = Services {
            name: "test".to_owned(),
            actions: BTreeSet::new(),
            managed: None,
            cluster: listeners.cluster_access(),
            registry: None,
            clock: Arc::clone(&node.clock),
            cpu: node.cpu.clone(),
            has_controller: Arc::new(|| true),
        };
        let caller = listeners.dev_page_caller();
        let served = services.serve_dev_page(Some(0), caller, stop.subscribe()).await;
        let (address, served) = served.unwrap();
        tokio::spawn(served);
        Self { address, _stop: stop }
    }

    /// Sends a request and returns the raw HTTP response.
    pub(crate) async fn call(&self, request: &str, headers: &[&str]) -> String {
        let mut head = format!("{request} HTTP/1.1\r\nConnection: close\r\n");
        for header in headers {
            head.extend([*header, "\r\n"]);
        }
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.write_all((head + "\r\n").as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        response
    }

    /// Fetches JSON as the page's script does.
    pub(crate) async fn json(&self, path: &str) -> Value {
        let host = format!("Host: {}", self.address);
        let headers = [host.as_str(), "Sec-Fetch-Site: same-origin"];
        let response = self.call(&format!("GET {path}"), &headers).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
    }
}
