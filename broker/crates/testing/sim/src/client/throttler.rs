//! Admin client that sets, changes and removes replication throttles.

use std::net::SocketAddr;
use std::time::Duration;

use barnabas_metadata::image::ConfigResource;
use barnabas_wire::ErrorCode;
use tokio::sync::watch;

use super::Router;
use super::admin::alter_configs;

const RATES: [&str; 2] =
    ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
const REPLICAS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
/// Bytes per second. At the lowest, a replica would not catch up within a simulation.
const BYTES_PER_SECOND: [&str; 4] = ["10", "10", "2000", "1000000"];
/// Pause between two removals after the faults have ended.
const REMOVAL: Duration = Duration::from_secs(5);

/// Throttles out-of-sync replicas, which are either being added or catching up.
#[derive(Debug)]
pub struct Throttler {
    /// The client's connections.
    pub router: Router,
    /// The ids and addresses of the brokers.
    pub brokers: Vec<(i32, SocketAddr)>,
    /// The topics whose replicas it throttles.
    pub topics: Vec<String>,
    /// Becomes true when the throttles have to be removed.
    pub stop: watch::Receiver<bool>,
}

impl Throttler {
    /// Runs until aborted. After the stop it keeps removing the rates, because a request that timed
    /// out may still set one.
    pub async fn run(mut self) {
        let random = self.router.random().clone();
        let mut stop = self.stop.clone();
        let changes = async {
            let (mut replicas, mut rate) = (Some("*"), Some(BYTES_PER_SECOND[0]));
            loop {
                let side = random.index(RATES.len());
                self.set_replicas(REPLICAS[side], replicas).await;
                self.set_rates(&RATES[side..=side], rate).await;
                tokio::time::sleep(random.millis(500..5_000)).await;
                replicas = random.chance(0.85).then_some("*");
                rate = random.chance(0.8).then(|| random.pick(&BYTES_PER_SECOND));
            }
        };
        tokio::select! {
            biased;
            _ = stop.wait_for(|is_stopped| *is_stopped) => {}
            () = changes => {}
        }
        loop {
            self.set_rates(&RATES, None).await;
            tokio::time::sleep(REMOVAL).await;
        }
    }

    async fn set_replicas(&mut self, name: &str, value: Option<&str>) {
        for topic in self.topics.clone() {
            let (_, address) = self.router.random().pick(&self.brokers);
            self.set(address, &ConfigResource::topic(topic), &[name], value).await;
        }
    }

    async fn set_rates(&mut self, names: &[&str], value: Option<&str>) {
        for (id, address) in self.brokers.clone() {
            self.set(address, &ConfigResource::broker(id), names, value).await;
        }
    }

    async fn set(
        &mut self,
        broker: SocketAddr,
        resource: &ConfigResource,
        names: &[&str],
        value: Option<&str>,
    ) {
        let configs: Vec<_> = names.iter().map(|name| (*name, value)).collect();
        let code = alter_configs(&mut self.router, broker, resource, &configs).await;
        assert_ne!(code, Ok(ErrorCode::INVALID_CONFIG), "{resource:?}: {configs:?}");
    }
}
