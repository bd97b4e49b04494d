//! Redelivers transaction markers late and out of order.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::Router;
use crate::history::History;
use crate::network::SimNetwork;

const VERSION: i16 = 2;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Replays captured WriteTxnMarkers requests to partition leaders.
#[derive(Debug)]
pub struct MarkerReplayer {
    /// The client's connections.
    pub router: Router,
    /// The network that captures the markers.
    pub network: SimNetwork,
    /// Identifies the producers that keep their epoch.
    pub history: Arc<History>,
    /// Becomes true when the client has to stop.
    pub stop: watch::Receiver<bool>,
}

impl MarkerReplayer {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let mut late = Vec::new();
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(10..300);
            tokio::time::sleep(pause).await;
            let random = self.router.random();
            let captured = self.network.markers().into_iter();
            late.extend(captured.filter(|_| random.chance(0.2)));
            if late.is_empty() || random.chance(0.3) {
                continue;
            }
            let (leader, mut request) = late.swap_remove(random.index(late.len()));
            // Nothing distinguishes such a producer's old marker from its next one, so coordinators
            // must not send duplicates. TCP does not create any.
            request.markers.retain(|marker| !self.history.keeps_epoch(marker.producer_id));
            // Ignore the response; the coordinator already got the original one.
            let _ = self.router.send_to(leader, VERSION, &request, REQUEST_TIMEOUT).await;
        }
    }
}
