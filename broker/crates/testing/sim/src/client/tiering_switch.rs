//! Admin client that stops and resumes the tiering of a topic (KIP-950).

use barnabas_metadata::image::ConfigResource;
use barnabas_wire::ErrorCode;
use tokio::sync::watch;
use tokio::time::sleep;

use super::admin::alter_configs;
use super::{Router, TopicSpec};

/// Switches a topic between its original configs and `disabling`.
#[derive(Debug)]
pub struct TieringSwitch {
    /// The client's connections.
    pub router: Router,
    /// The topic, as it was created.
    pub topic: TopicSpec,
    /// The configs that stop tiering.
    pub disabling: &'static [(&'static str, &'static str)],
}

impl TieringSwitch {
    /// Alternates until stopped. Either state may stay, so the responses do not matter.
    pub async fn run(mut self, stop: watch::Receiver<bool>) {
        let mut is_enabled = true;
        while !*stop.borrow() {
            // Short phases end before the brokers have acted on them.
            let pause_max_ms = self.router.random().pick(&[1_000, 8_000, 8_000]);
            sleep(self.router.random().millis(0..pause_max_ms)).await;
            is_enabled = !is_enabled;
            self.request(is_enabled).await;
        }
    }

    /// Enables or disables tiering, retrying without a limit.
    pub async fn set(&mut self, is_enabled: bool) {
        while !self.request(is_enabled).await {
            sleep(self.router.random().millis(100..300)).await;
        }
    }

    async fn request(&mut self, is_enabled: bool) -> bool {
        let configs = self.disabling.iter().map(|&(name, value)| {
            let original = self.topic.configs.iter().find(|it| it.0 == name);
            (name, if is_enabled { original.map(|it| it.1.as_str()) } else { Some(value) })
        });
        let configs: Vec<_> = configs.collect();
        let topic = ConfigResource::topic(self.topic.name.as_str());
        let broker = self.router.random().pick(self.router.bootstrap());
        alter_configs(&mut self.router, broker, &topic, &configs).await == Ok(ErrorCode::NONE)
    }
}
