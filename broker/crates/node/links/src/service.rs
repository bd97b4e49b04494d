//! Starts and stops link tasks as the metadata changes.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_metadata::link::{BrokerReport, LinkStatus};
use barnabas_runtime::Unpoisoned;
use tokio::sync::{Notify, watch};

use crate::context::LinkContext;
use crate::coordinator::Coordinators;
use crate::copier::{Copier, CopierState};

/// Coalesces metadata changes, because each update visits all linked partitions.
const UPDATE_INTERVAL: Duration = Duration::from_millis(50);

/// The cluster links of a broker.
#[derive(Debug)]
pub struct Links {
    context: Arc<LinkContext>,
    coordinators: Coordinators,
    copiers: Mutex<BTreeMap<String, Arc<CopierState>>>,
    changed: Notify,
    /// Has receivers while a copier has a task or a disk job.
    running: watch::Sender<()>,
}

impl Links {
    /// Creates the service, which is idle until [`Links::run`].
    #[must_use]
    pub fn new(context: LinkContext) -> Self {
        Self {
            context: Arc::new(context),
            coordinators: Coordinators::default(),
            copiers: Mutex::default(),
            changed: Notify::new(),
            running: watch::Sender::new(()),
        }
    }

    /// Runs the copiers and coordinators for as long as it is polled.
    pub async fn run(self: Arc<Self>) {
        let coordinators = Box::pin(self.coordinators.run(&self.context));
        futures::future::join(self.run_copiers(), coordinators).await;
    }

    /// Waits until no copier can write to a log. The future of [`Links::run`] must be dropped
    /// first, which aborts their tasks.
    pub async fn stopped(&self) {
        self.copiers.lock().unpoisoned().clear();
        self.running.closed().await;
    }

    /// Must be called after each published image.
    pub fn metadata_changed(&self) {
        self.changed.notify_one();
        self.coordinators.wake();
    }

    /// The state of the link's read-only partitions that this broker leads.
    #[must_use]
    pub fn report(&self, link: &str) -> BrokerReport {
        let copier = self.copiers.lock().unpoisoned().get(link).cloned();
        copier.map_or_default(|copier| copier.report())
    }

    /// The status of a link, if this broker coordinates it.
    #[must_use]
    pub fn status(&self, link: &str, with_topics: bool) -> Option<LinkStatus> {
        self.coordinators.status(&self.context.image.load(), link, with_topics)
    }

    /// The bytes that this broker has copied since it started, by link.
    #[must_use]
    pub fn copied_bytes(&self) -> Vec<(String, u64)> {
        let copiers = self.copiers.lock().unpoisoned();
        copiers.iter().map(|(link, copier)| (link.clone(), copier.copied_bytes())).collect()
    }

    async fn run_copiers(&self) {
        let mut copiers = BTreeMap::new();
        loop {
            self.update(&mut copiers);
            if !copiers.is_empty() {
                tokio::time::sleep(UPDATE_INTERVAL).await;
            }
            self.changed.notified().await;
        }
    }

    fn update(&self, copiers: &mut BTreeMap<String, Copier>) {
        let image = self.context.image.load();
        copiers.retain(|name, _| image.links.get(name).is_some());
        for link in image.links.iter() {
            let start = || {
                Copier::start(
                    Arc::clone(&self.context),
                    link.name.clone(),
                    self.running.subscribe(),
                )
            };
            copiers.entry(link.name.clone()).or_insert_with(start).update(&image, link);
        }
        *self.copiers.lock().unpoisoned() =
            copiers.iter().map(|(name, it)| (name.clone(), Arc::clone(&it.state))).collect();
    }
}
