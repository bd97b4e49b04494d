//! Blocks of producer ids (KIP-730).

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::Image;
use barnabas_metadata::record::ProducerIdsRecord;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::allocate_producer_ids::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse,
};

use crate::{Controller, ControllerResult};

/// Ids in a block.
const BLOCK_LEN: i32 = 1_000;
/// Producers that outlive the source of a restore or a link may hold ids that are unknown here.
const PRODUCER_ID_GAP: i64 = 1 << 32;

/// The record that continues allocation far beyond the ids of `image`.
pub(crate) fn skip_producer_ids(image: &Image) -> ProducerIdsRecord {
    let next = image.producer_ids.next_producer_id.max(0).saturating_add(PRODUCER_ID_GAP);
    ProducerIdsRecord { broker_id: -1, broker_epoch: -1, next_producer_id: next }
}

impl Controller {
    pub(crate) fn allocate_producer_ids(
        &mut self,
        request: &AllocateProducerIdsRequest,
    ) -> ControllerResult<AllocateProducerIdsResponse> {
        let reject = |error_code| {
            ControllerResult::new(
                Vec::new(),
                AllocateProducerIdsResponse { error_code, ..Default::default() },
            )
        };
        if let Err(error) = self.check_broker_epoch(request.broker_id, request.broker_epoch) {
            return reject(error.code);
        }
        // Restored logs contain the producer ids of their source.
        if let Err(error) = self.check_not_restoring() {
            return reject(error.code);
        }
        let start = self.state.producer_ids.next_producer_id.max(0);
        let Some(next_producer_id) = start.checked_add(i64::from(BLOCK_LEN)) else {
            return reject(ErrorCode::UNKNOWN_SERVER_ERROR);
        };
        let next_producer_id =
            if is_seeded(Bug::ReuseProducerIds) { start } else { next_producer_id };
        let record = ProducerIdsRecord {
            broker_id: request.broker_id,
            broker_epoch: request.broker_epoch,
            next_producer_id,
        };
        let response = AllocateProducerIdsResponse {
            producer_id_start: start,
            producer_id_len: BLOCK_LEN,
            ..Default::default()
        };
        ControllerResult::new(vec![record.into()], response)
    }
}
