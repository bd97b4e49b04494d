//! What clients check after the faults have ended.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use tokio::time::{Instant, timeout};

use super::clients::Clients;
use super::{RECOVERY, Run};
use crate::client::{Leaver, REMADE_TOPIC, Router, probe_transactional_id, probe_write, read_all};
use crate::history::Partition;
use crate::observer::Excused;
use crate::{hanging, sharing, transfers};

/// How long clients get to finish what they began: longer than a producer's delivery timeout.
const FINISH: Duration = Duration::from_secs(150);

impl Run<'_> {
    /// Waits for the clients, and reads everything once more.
    pub(super) async fn finish(&self, mut router: Router, clients: &mut Clients) {
        let workers = &mut clients.workers;
        let finished = async { while workers.join_next().await.is_some() {} };
        if timeout(FINISH, finished).await.is_err() {
            self.history.unavailable("producing");
        }
        workers.abort_all();
        while let Some(Ok(mut elector)) = clients.electors.join_next().await {
            if let Err(missing) = elector.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut mover)) = clients.movers.join_next().await {
            if let Err(missing) = mover.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut granter)) = clients.granters.join_next().await {
            if let Err(missing) = granter.settle(RECOVERY).await {
                self.history.unavailable(&missing);
            }
        }
        for partition in &self.partitions() {
            match read_all(&mut router, partition, self.history, RECOVERY).await {
                Ok(reads) => self.history.read_finally(partition, &reads),
                Err(code) => {
                    self.history.unavailable(&format!("reading {partition} ({code:?})"));
                }
            }
        }
        if let Some(group) = sharing::group(self.scenario) {
            sharing::judge(&group, self.history);
        }
        if let Some(topic) = transfers::topic(self.scenario) {
            transfers::judge(&topic, self.history, &mut router, RECOVERY).await;
        }
        while let Some(Ok(committer)) = clients.committers.join_next().await {
            committer.check_finally(RECOVERY).await;
        }
    }

    /// Checks that the recovered cluster accepts a write to every partition and a new producer for
    /// every transactional id, and that it removes members that leave.
    pub(super) async fn probe(&self, mut router: Router, image: &Image, excused: &Excused) {
        if self.scenario.workload.hanging_transaction {
            // Before the writes below, which the history does not know.
            hanging::judge(self.history, &mut router, RECOVERY).await;
        }
        let deadline = Instant::now() + RECOVERY;
        // A deletion that timed out may still take effect.
        let is_writable = |name: &str| !is_internal(name) && name != REMADE_TOPIC;
        for topic in image.topics.iter().filter(|topic| is_writable(&topic.name)) {
            let partitions = topic.partitions.keys().map(|it| Partition::new(&topic.name, *it));
            for partition in partitions.filter(|it| !excused.partitions.contains(it)) {
                if let Err(code) = probe_write(&mut router, &partition, deadline).await {
                    self.history.unavailable(&format!("a write to {partition} ({code:?})"));
                }
            }
        }
        for id in self.history.transactional_ids() {
            if let Err(code) = probe_transactional_id(&mut router, &id, deadline).await {
                self.history.unavailable(&format!("InitProducerId of {id} ({code:?})"));
            }
        }
        if self.scenario.workload.hang_ups {
            let partition = Partition::new(&self.scenario.topics[0].name, 0);
            Leaver { router, history: Arc::clone(self.history), partition }.check(RECOVERY).await;
        }
    }
}
