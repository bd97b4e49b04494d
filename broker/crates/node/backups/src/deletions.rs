//! Records the deletions of topics in the bucket. Every broker does so, in case the others crash.

use std::sync::Arc;

use barnabas_objects::{Condition, StoreError};
use barnabas_runtime::Unpoisoned;
use barnabas_tiering::layout::deletion_key;
use barnabas_wire::Uuid;

use crate::error::Result;
use crate::service::{Backups, Task};

pub(crate) async fn run(backups: Arc<Backups>) {
    backups.bucket.claimed().await;
    loop {
        let next = backups.deletions.lock().unpoisoned().pop_front();
        let Some(topic) = next else {
            backups.deletion_queued.notified().await;
            continue;
        };
        if backups.report(Task::Deletions, mark(&backups, topic).await).is_none() {
            backups.topic_deleted(topic);
            tokio::time::sleep(backups.poll() * 5).await;
        }
    }
}

async fn mark(backups: &Backups, topic: Uuid) -> Result<()> {
    let key = deletion_key(backups.bucket.cluster_id(), topic);
    match backups.bucket.store()?.put(&key, "".into(), Condition::Absent).await {
        Ok(_) | Err(StoreError::Conflict(_)) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
