//! A network that delivers the markers of transactions once more, late and in any order.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::Router;
use crate::history::History;
use crate::network::SimNetwork;

const VERSION: i16 = 2;
const REQUEST: Duration = Duration::from_secs(10);

/// Repeats what coordinators have sent to the leaders of partitions.
#[derive(Debug)]
pub struct Repeater {
    /// The way to the brokers.
    pub router: Router,
    /// Where the markers are overheard.
    pub network: SimNetwork,
    /// Knows which producers keep their epoch.
    pub history: Arc<History>,
    /// Says when to stop.
    pub stop: watch::Receiver<bool>,
}

impl Repeater {
    /// Runs until stopped.
    pub async fn run(mut self) {
        let mut late = Vec::new();
        while !*self.stop.borrow() {
            let pause = self.router.random().millis(10..300);
            tokio::time::sleep(pause).await;
            let random = self.router.random();
            let heard = self.network.markers().into_iter();
            late.extend(heard.filter(|_| random.chance(0.2)));
            if late.is_empty() || random.chance(0.3) {
                continue;
            }
            let (leader, mut request) = late.swap_remove(random.index(late.len()));
            // Nothing distinguishes such a producer's old marker from its next one, so coordinators
            // must not send duplicates. TCP does not create any.
            request.markers.retain(|marker| !self.history.keeps_epoch(marker.producer_id));
            // Whatever the answer is: the coordinator has one already.
            let _ = self.router.at(leader, VERSION, &request, REQUEST).await;
        }
    }
}
