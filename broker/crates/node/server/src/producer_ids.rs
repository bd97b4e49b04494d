//! Producer ids, from blocks that the controller hands out (KIP-730).

use std::ops::Range;
use std::sync::Mutex;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::allocate_producer_ids::AllocateProducerIdsRequest;
use tokio::sync::Mutex as AsyncMutex;

use crate::controller_link::ControllerHandle;

/// The block that this broker takes ids from.
#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    block: Mutex<Range<i64>>,
    /// Taken only while the block is empty. Its queue advances as fast as the waiting connections
    /// are polled, so a flood of requests would keep it from draining.
    refill: AsyncMutex<()>,
}

impl ProducerIds {
    /// Allocates a new producer id on broker `broker_id`.
    ///
    /// # Errors
    ///
    /// Fails with the retriable `COORDINATOR_LOAD_IN_PROGRESS` if no block is available.
    pub(crate) async fn next(
        &self,
        broker_id: i32,
        image: &ArcSwap<Image>,
        controller: &ControllerHandle,
    ) -> Result<i64, ErrorCode> {
        let take = || self.take(image.load().links.producer_id_floor());
        if let Some(id) = take() {
            return Ok(id);
        }
        let _refill = self.refill.lock().await;
        if let Some(id) = take() {
            return Ok(id);
        }
        let block = allocate(broker_id, image, controller).await?;
        *self.block.lock().unpoisoned() = block;
        take().ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
    }

    /// Skips the ids below `floor`, which clients may bring from the source of a cluster link.
    fn take(&self, floor: i64) -> Option<i64> {
        let mut block = self.block.lock().unpoisoned();
        block.start = block.start.max(floor);
        block.next()
    }
}

async fn allocate(
    broker_id: i32,
    image: &ArcSwap<Image>,
    controller: &ControllerHandle,
) -> Result<Range<i64>, ErrorCode> {
    let registered = image.load().cluster.broker(broker_id).map(|broker| broker.epoch);
    let broker_epoch = registered.ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?;
    let request = AllocateProducerIdsRequest { broker_id, broker_epoch };
    match controller.call(request).await {
        Ok(block) if block.error_code == ErrorCode::NONE => {
            let next = block.producer_id_start;
            Ok(next..next + i64::from(block.producer_id_len))
        }
        Ok(response) => {
            tracing::warn!(?response, "failed to allocate a producer id block");
            Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        }
        Err(error) => {
            tracing::warn!(%error, "failed to allocate a producer id block");
            Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discards_block_below_floor() {
        let ids = ProducerIds { block: Mutex::new(0..1_000), ..ProducerIds::default() };
        assert_eq!(ids.take(0), Some(0));
        assert_eq!(ids.take(1 << 32), None);
    }
}
