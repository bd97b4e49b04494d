use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use barnabas_wire::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::Instant;

use super::*;

#[derive(Default)]
struct Wakes(AtomicUsize);

impl Wake for Wakes {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(start_paused = true)]
async fn write_to_dropped_peer_blocks_until_reset() {
    let trace = Trace::new(false);
    let network = SimNetwork::new(Random::new(1), trace);
    let [near, far] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
    let address = SocketAddr::new(far, 9);
    let socket = network.host(far).bind(address, SocketBuffers::default()).unwrap();
    let acceptor = socket.listen().unwrap();
    let (stream, accepted) =
        tokio::join!(async { network.host(near).connect(address).await }, acceptor.accept());
    network.delay(near, far, 50..51);
    network.delay(far, near, 50..51);
    let mut stream = stream.unwrap();
    drop(accepted.unwrap());

    let wakes = Arc::new(Wakes::default());
    let waker = Waker::from(Arc::clone(&wakes));
    let mut cx = Context::from_waker(&waker);
    let mut write = || Pin::new(&mut stream).poll_write(&mut cx, &[0; 1 << 20]);
    while let Poll::Ready(written) = write() {
        written.unwrap();
    }
    let before = wakes.0.load(Ordering::Relaxed);
    for _ in 0..10 {
        assert!(write().is_pending());
    }
    assert_eq!(wakes.0.load(Ordering::Relaxed), before, "blocked writer should not be woken");
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(matches!(write(), Poll::Ready(Err(_))));
}

/// A connection from a node to the port of a controller, and its accepted end.
async fn connection_to_controller(network: &SimNetwork) -> (SimStream, Box<dyn Stream>) {
    let [near, far] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
    network.attach_disk(near, SimDisk::new(0));
    let address = SocketAddr::new(far, CONTROLLER_PORT);
    let socket = network.host(far).bind(address, SocketBuffers::default()).unwrap();
    let acceptor = socket.listen().unwrap();
    let stream = network.host(near).connect(address).await.unwrap();
    (stream, acceptor.accept().await.unwrap().0)
}

/// The time from a request until all 1,000 bytes of its response have arrived.
async fn response_time(network: &SimNetwork, api: ApiKey) -> Duration {
    let (mut client, mut server) = connection_to_controller(network).await;
    let start = Instant::now();
    let request = [&2_i32.to_be_bytes()[..], &(api as i16).to_be_bytes()].concat();
    client.write_all(&request).await.unwrap();
    server.read_exact(&mut [0; 6]).await.unwrap();
    server.write_all(&[0; 1_000]).await.unwrap();
    client.read_exact(&mut [0; 1_000]).await.unwrap();
    start.elapsed()
}

fn network_with(effect: Effect) -> SimNetwork {
    let network = SimNetwork::new(Random::new(1), Trace::new(false));
    let until = Instant::now() + Duration::from_secs(60);
    network.shape(Rule { sender: None, apis: Apis::METADATA_FETCHES, effect, until });
    network
}

#[tokio::test(start_paused = true)]
async fn delays_matching_apis_until_rule_expires() {
    let network = network_with(Effect::Stalled);
    assert!(response_time(&network, ApiKey::BrokerHeartbeat).await.as_millis() < 10);
    assert!(response_time(&network, ApiKey::Fetch).await.as_secs() >= 59);
    assert!(response_time(&network, ApiKey::Fetch).await.as_millis() < 10);
}

#[tokio::test(start_paused = true)]
async fn limits_response_bandwidth() {
    let network = network_with(Effect::Narrow(100));
    assert!((9..=10).contains(&response_time(&network, ApiKey::Fetch).await.as_secs()));
    network.unshape();
    assert!(response_time(&network, ApiKey::Fetch).await.as_millis() < 10);
}
