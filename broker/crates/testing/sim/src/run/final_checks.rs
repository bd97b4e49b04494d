//! Client-side checks after the faults have ended.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::is_internal;
use tokio::time::{Instant, timeout};

use super::clients::Clients;
use super::{RECOVERY_TIMEOUT, Run};
use crate::client::{
    LEDGER_COPY, LEDGER_TOPIC, LeavingMember, RECREATED_TOPIC, Registrar, Router,
    probe_transactional_id, read_all, write_value,
};
use crate::history::Partition;
use crate::scenario::{LINK_TRANSACTION_MS, SCHEMAS_TOPIC};
use crate::{hanging, sharing, transfers};

/// Time allowed for clients to finish. Longer than the producer's delivery timeout.
const FINISH_TIMEOUT: Duration = Duration::from_secs(150);

impl Run<'_> {
    /// Waits for the clients, and reads everything once more.
    pub(super) async fn finish(&self, mut router: Router, clients: &mut Clients) {
        let workers = &mut clients.workers;
        let finished = async { while workers.join_next().await.is_some() {} };
        if timeout(FINISH_TIMEOUT, finished).await.is_err() {
            self.history.unavailable("producing");
        }
        workers.abort_all();
        while let Some(Ok(mut voter_admin)) = clients.voter_admins.join_next().await {
            if let Err(missing) = voter_admin.restore_voters(RECOVERY_TIMEOUT).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut reassigner)) = clients.reassigners.join_next().await {
            if let Err(missing) = reassigner.await_completion(RECOVERY_TIMEOUT).await {
                self.history.unavailable(&missing);
            }
        }
        while let Some(Ok(mut acl_admin)) = clients.acl_admins.join_next().await {
            if let Err(missing) = acl_admin.await_convergence(RECOVERY_TIMEOUT).await {
                self.history.unavailable(&missing);
            }
        }
        for partition in &self.partitions() {
            match read_all(&mut router, partition, self.history, RECOVERY_TIMEOUT).await {
                Ok(reads) => self.history.check_final_read(partition, &reads),
                Err(code) => {
                    self.history.unavailable(&format!("reading {partition} ({code:?})"));
                }
            }
        }
        if let Some(group) = sharing::group(self.scenario) {
            sharing::check(&group, self.history, &mut router, RECOVERY_TIMEOUT).await;
        }
        if let Some(topic) = transfers::topic(self.scenario) {
            transfers::check(&topic, self.history, &mut router, RECOVERY_TIMEOUT).await;
        }
        while let Some(Ok(committer)) = clients.committers.join_next().await {
            committer.final_check(RECOVERY_TIMEOUT).await;
        }
    }

    /// Checks that the recovered cluster accepts a write to every partition and a new producer for
    /// every transactional id, that it has all schemas, and that it removes members that leave.
    pub(super) async fn probe(&self, mut router: Router, image: &Image) {
        if self.scenario.workload.hanging_transaction {
            // Must precede the probe writes, which are not in the history.
            hanging::check(self.history, &mut router, RECOVERY_TIMEOUT).await;
        }
        let deadline = Instant::now() + RECOVERY_TIMEOUT;
        // A deletion that timed out may still take effect. A write to a ledger expires records.
        let excluded = [RECREATED_TOPIC, SCHEMAS_TOPIC, LEDGER_TOPIC, LEDGER_COPY];
        let is_writable = |name: &str| !is_internal(name) && !excluded.contains(&name);
        for topic in image.topics.iter().filter(|topic| is_writable(&topic.name)) {
            let partitions = topic.partitions.keys().map(|it| Partition::new(&topic.name, *it));
            for partition in partitions {
                if let Err(code) = write_value(&mut router, &partition, b"probe", deadline).await {
                    self.history.unavailable(&format!("a write to {partition} ({code:?})"));
                }
            }
        }
        let timeout_ms = if self.scenario.has_link() { LINK_TRANSACTION_MS } else { 10_000 };
        for id in self.history.transactional_ids() {
            if let Err(code) = probe_transactional_id(&mut router, &id, timeout_ms, deadline).await
            {
                self.history.unavailable(&format!("InitProducerId of {id} ({code:?})"));
            }
        }
        let registrar = Registrar { router, history: Arc::clone(self.history) };
        registrar.final_check(RECOVERY_TIMEOUT).await;
        if self.scenario.workload.hang_ups {
            let partition = Partition::new(&self.scenario.topics[0].name, 0);
            LeavingMember {
                router: registrar.router,
                history: Arc::clone(self.history),
                partition,
            }
            .check(RECOVERY_TIMEOUT)
            .await;
        }
    }
}
