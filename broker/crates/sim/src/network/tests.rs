use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use tokio::io::AsyncWrite;

use super::*;

#[derive(Default)]
struct Wakes(AtomicUsize);

impl Wake for Wakes {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::test(start_paused = true)]
async fn a_writer_whose_peer_is_gone_waits_for_the_reset() {
    let trace = Trace::new(false);
    let network = SimNetwork::new(Random::new(1), trace);
    let [near, far] = [1, 2].map(|last| IpAddr::from([10, 0, 0, last]));
    let address = SocketAddr::new(far, 9);
    let claim = network.host(far).bind(address, SocketBuffers::default()).unwrap();
    let acceptor = claim.listen().unwrap();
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
    assert_eq!(wakes.0.load(Ordering::Relaxed), before, "nothing happened");
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert!(matches!(write(), Poll::Ready(Err(_))));
}
