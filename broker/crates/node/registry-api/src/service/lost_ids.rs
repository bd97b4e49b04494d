//! Writes the highest ids back to a log that has lost them, before a restart can forget them.

use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_registry::{Error, Image, max_id_records};
use tokio::time::sleep;

use super::{SchemaRegistry, Shared, TIMEOUT};
use crate::batch;
use crate::log::TopicLink;

const RETRY_INTERVAL: Duration = Duration::from_millis(500);

impl SchemaRegistry {
    /// Never returns.
    pub(super) async fn restore_lost_ids(&self) {
        loop {
            self.0.replay.wait_for(|image| self.must_restore_ids(image)).await;
            if let Err(error) = self.write_max_ids().await {
                tracing::debug!(error = %error.message, "failed to store the highest schema ids");
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Writing to another registry's topic would fence that registry. The topic that replaces a
    /// deleted copy must stay empty, or it could not be linked again.
    fn must_restore_ids(&self, image: &Image) -> bool {
        (image.is_owned() || self.0.settings.takeover)
            && image.has_unlogged_ids()
            && !self.0.replay.is_copy.load(Ordering::SeqCst)
    }

    /// Needs no writer lock, because an append fails if the log has grown.
    async fn write_max_ids(&self) -> Result<(), Error> {
        let Shared { replay, cluster, clock, .. } = &*self.0;
        let leader = replay.log.leader()?;
        if leader.node_id != cluster.node_id() {
            return Ok(());
        }
        let end = replay.log.end_offset(leader)?;
        replay.reach(leader, end).await?;
        let (image, link) = (self.image(), replay.log.link());
        if !self.must_restore_ids(&image) || matches!(link, Some(TopicLink::ReadOnly { .. })) {
            return Ok(());
        }
        let image = self.base_image(&image, link.as_ref());
        let batch = batch::encode(&max_id_records(&image), &replay.cluster_id, clock.wall_ms());
        replay.log.append(leader, end, batch, TIMEOUT).await
    }
}
