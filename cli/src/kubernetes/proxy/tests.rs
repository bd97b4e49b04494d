use std::io;

use kube::Api;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tungstenite::handshake::derive_accept_key;

use super::*;
use crate::kubernetes::pods;

/// Starts to read a byte from a pod, and returns the mock proxy's end of the connection.
async fn port_forward(scheme: &str) -> (TcpStream, JoinHandle<io::Result<u8>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut config = Config::new(format!("http://{address}").parse().unwrap());
    config.auth_info.token = Some("secret".to_owned().into());
    let proxy: Uri = format!("{scheme}://ann:hunter%32@{address}").parse().unwrap();
    let api = Api::namespaced(client(&config, &proxy).unwrap(), "shop");
    let read = tokio::spawn(async move { pods::connect(&api, "a", 80).await?.read_u8().await });
    (listener.accept().await.unwrap().0, read)
}

async fn read_until(stream: &mut TcpStream, end: &str) -> String {
    let mut text = String::new();
    while !text.ends_with(end) {
        text.push(stream.read_u8().await.unwrap().into());
    }
    text
}

/// Acts as the API server: upgrades to WebSocket, opens port 80 and sends `!`.
async fn upgrade(stream: &mut TcpStream) {
    let head = read_until(stream, "\r\n\r\n").await;
    assert!(head.starts_with("GET /api/v1/namespaces/shop/pods/a/portforward"), "{head}");
    assert!(head.contains("Bearer secret") && !head.contains("Basic "), "{head}");
    let key = head.lines().find_map(|line| line.strip_prefix("sec-websocket-key: ")).unwrap();
    let response = format!(
        "HTTP/1.1 101 -\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
         Sec-WebSocket-Protocol: v4.channel.k8s.io\r\nSec-WebSocket-Accept: {}\r\n\r\n",
        derive_accept_key(key.as_bytes())
    );
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.write_all(&[0x82, 3, 0, 80, 0, 0x82, 2, 0, b'!']).await.unwrap();
}

#[tokio::test]
async fn port_forwards_through_http_proxy() {
    let (mut stream, read) = port_forward("http").await;
    let head = read_until(&mut stream, "\r\n\r\n").await;
    assert!(head.starts_with("CONNECT ") && head.contains("Basic YW5uOmh1bnRlcjI="), "{head}");
    stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
    upgrade(&mut stream).await;
    assert_eq!(read.await.unwrap().unwrap(), b'!');
}

#[tokio::test]
async fn port_forwards_through_socks_proxy() {
    let (mut stream, read) = port_forward("socks5").await;
    read_until(&mut stream, "\x05\x01\x02").await;
    stream.write_all(&[5, 2]).await.unwrap();
    read_until(&mut stream, "ann\x07hunter2").await;
    stream.write_all(&[1, 0]).await.unwrap();
    stream.read_exact(&mut [0; 10]).await.unwrap();
    stream.write_all(&[5, 0, 0, 1, 127, 0, 0, 1, 0, 0]).await.unwrap();
    upgrade(&mut stream).await;
    assert_eq!(read.await.unwrap().unwrap(), b'!');
}

#[tokio::test]
async fn reports_rejection_without_password() {
    let (mut stream, read) = port_forward("http").await;
    read_until(&mut stream, "\r\n\r\n").await;
    stream.write_all(b"HTTP/1.1 407 -\r\n\r\n").await.unwrap();
    let error = read.await.unwrap().unwrap_err().to_string();
    assert!(error.contains("authorization required") && error.contains(ADVICE), "{error}");
    assert!(!error.contains("hunter"), "{error}");
}

#[test]
fn loopback_and_no_proxy_hosts_bypass_the_proxy() {
    let url = |host: &str| format!("https://{host}:6443").parse::<Uri>().unwrap();
    let direct = [
        ("127.0.0.1", ""),
        ("[::1]", ""),
        ("localhost", ""),
        ("192.168.49.2", ",*"),
        ("api.example.com", "*"),
        ("api.example.com", "a.org, Example.com"),
        ("api.example.com", ".example.com"),
        ("api.example.com", "*.example.com:6443"),
        ("192.168.49.2", "192.168.49.2"),
        ("192.168.49.2", "fd00::/8,192.168.0.0/16"),
        ("[fd00::1]", "fd00::/8"),
        ("[fd00::1]", "[fd00::1]:6443"),
    ];
    for (host, no_proxy) in direct {
        assert!(is_bypassed(&url(host), no_proxy), "{host} with {no_proxy}");
    }
    let by_proxy = [
        ("api.example.com", ""),
        ("api.example.com", "ample.com,,"),
        ("api.example.com", "example.com:443"),
        ("example.com", ".example.com"),
        ("192.168.49.2", "49.2,192.168.0.0/24,192.168.0.0/x"),
    ];
    for (host, no_proxy) in by_proxy {
        assert!(!is_bypassed(&url(host), no_proxy), "{host} with {no_proxy}");
    }
}
