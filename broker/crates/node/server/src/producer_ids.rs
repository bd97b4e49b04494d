//! Producer ids, from blocks that the controller hands out (KIP-730).

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::allocate_producer_ids::AllocateProducerIdsRequest;
use tokio::sync::Mutex;

use crate::controller_link::ControllerHandle;

/// The block that this broker takes ids from.
#[derive(Debug, Default)]
pub(crate) struct ProducerIds {
    block: Mutex<Block>,
}

#[derive(Debug, Default)]
struct Block {
    next: i64,
    end: i64,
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
        let mut block = self.block.lock().await;
        if block.next == block.end {
            *block = allocate(broker_id, image, controller).await?;
        }
        let id = block.next;
        block.next += 1;
        Ok(id)
    }
}

async fn allocate(
    broker_id: i32,
    image: &ArcSwap<Image>,
    controller: &ControllerHandle,
) -> Result<Block, ErrorCode> {
    let registered = image.load().cluster.broker(broker_id).map(|broker| broker.epoch);
    let broker_epoch = registered.ok_or(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)?;
    let request = AllocateProducerIdsRequest { broker_id, broker_epoch };
    match controller.call(request).await {
        Ok(block) if block.error_code == ErrorCode::NONE => {
            let next = block.producer_id_start;
            Ok(Block { next, end: next + i64::from(block.producer_id_len) })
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
