use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

async fn started() -> SocketAddr {
    let listener = bind((Ipv6Addr::UNSPECIFIED, 0).into()).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(serve(listener, warp::path!("livez").map(|| "live\n"), std::future::pending()));
    (Ipv4Addr::LOCALHOST, port).into()
}

async fn ask(stream: &mut TcpStream) -> String {
    stream.write_all(b"GET /livez HTTP/1.1\r\nHost: a\r\n\r\n").await.unwrap();
    let mut answer = vec![0; 1024];
    let read = stream.read(&mut answer).await.unwrap();
    String::from_utf8(answer[..read].to_vec()).unwrap()
}

#[tokio::test]
async fn the_port_is_taken_for_both_families() {
    let address = started().await;
    let taken = bind((Ipv6Addr::UNSPECIFIED, address.port()).into()).await;
    assert_eq!(taken.unwrap_err().kind(), AddrInUse);
}

#[tokio::test]
async fn probes_get_through_however_many_connections_others_keep() {
    let address = started().await;
    let mut idle = Vec::new();
    for _ in 0..3 * CONNECTIONS_MAX {
        let mut stream = TcpStream::connect(address).await.unwrap();
        assert!(ask(&mut stream).await.starts_with("HTTP/1.1 200"));
        idle.push(stream);
    }
    let mut open = 0;
    for mut stream in idle {
        // Those that were ended say so at once, the others wait for a request.
        let ended = tokio::time::timeout(Duration::from_millis(20), stream.read_u8()).await;
        open += usize::from(ended.is_err());
    }
    assert_eq!(open, CONNECTIONS_MAX);
}

#[tokio::test(start_paused = true)]
async fn whoever_never_asks_is_hung_up_on() {
    let mut stream = TcpStream::connect(started().await).await.unwrap();
    stream.write_all(b"GET /livez HTTP/1.1\r\nHost").await.unwrap();
    let begun = tokio::time::Instant::now();
    let mut rest = Vec::new();
    // The server may send the reason first.
    stream.read_to_end(&mut rest).await.unwrap();
    assert!(begun.elapsed() >= HEAD_MAX && begun.elapsed() < 2 * HEAD_MAX);
}
