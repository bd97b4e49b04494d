use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

async fn start_server() -> SocketAddr {
    let listener = bind((Ipv6Addr::UNSPECIFIED, 0).into()).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(serve(listener, warp::path!("livez").map(|| "live\n"), std::future::pending()));
    (Ipv4Addr::LOCALHOST, port).into()
}

async fn probe(stream: &mut TcpStream) -> String {
    stream.write_all(b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    let mut response = vec![0; 1024];
    let read = stream.read(&mut response).await.unwrap();
    String::from_utf8(response[..read].to_vec()).unwrap()
}

#[tokio::test]
async fn binds_both_address_families() {
    let address = start_server().await;
    let taken = bind((Ipv6Addr::UNSPECIFIED, address.port()).into()).await;
    assert_eq!(taken.unwrap_err().kind(), AddrInUse);
}

#[tokio::test]
async fn idle_connections_do_not_block_probes() {
    let address = start_server().await;
    let mut idle = Vec::new();
    for _ in 0..3 * CONNECTIONS_MAX {
        let mut stream = TcpStream::connect(address).await.unwrap();
        assert!(probe(&mut stream).await.starts_with("HTTP/1.1 200"));
        idle.push(stream);
    }
    let mut open = 0;
    for mut stream in idle {
        // Evicted connections return EOF immediately; the others wait for a request.
        let ended = tokio::time::timeout(Duration::from_millis(20), stream.read_u8()).await;
        open += usize::from(ended.is_err());
    }
    assert_eq!(open, CONNECTIONS_MAX);
}

#[tokio::test(start_paused = true)]
async fn incomplete_request_times_out() {
    let mut stream = TcpStream::connect(start_server().await).await.unwrap();
    stream.write_all(b"GET /livez HTTP/1.1\r\nHost").await.unwrap();
    let start = tokio::time::Instant::now();
    let mut rest = Vec::new();
    // The server may send the reason first.
    stream.read_to_end(&mut rest).await.unwrap();
    assert!(start.elapsed() >= HEADER_READ_TIMEOUT && start.elapsed() < 2 * HEADER_READ_TIMEOUT);
}

#[tokio::test]
async fn serves_request_target_without_path() {
    let listener = bind((Ipv4Addr::LOCALHOST, 0).into()).await.unwrap();
    let mut stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let routes = warp::get().and(warp::path::full()).map(|path| format!("{path:?}"));
    tokio::spawn(serve(listener, routes, std::future::pending()));
    stream.write_all(b"GET localhost:1 HTTP/1.1\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
}
