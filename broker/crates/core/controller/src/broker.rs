//! Brokers: registration, heartbeats, fencing.

mod crash;
mod heartbeat;
mod registration;
mod unreachable;
mod unregister;

#[cfg(test)]
mod tests;

use barnabas_metadata::image::Image;
use barnabas_metadata::record::{BrokerRegistrationChangeRecord, MetadataRecord};
use barnabas_wire::ErrorCode;

use crate::partition::Departure;
use crate::{ApiError, Controller};

impl Controller {
    /// Checks that `epoch` is the broker's registered epoch.
    pub(crate) fn check_broker_epoch(&self, broker: i32, epoch: i64) -> Result<(), ApiError> {
        match self.state.cluster.broker(broker) {
            Some(registration) if registration.epoch == epoch => Ok(()),
            Some(registration) => Err(ApiError::new(
                ErrorCode::STALE_BROKER_EPOCH,
                format!(
                    "broker {broker} is registered with epoch {}, the request has {epoch}",
                    registration.epoch
                ),
            )),
            None => Err(ApiError::new(
                ErrorCode::STALE_BROKER_EPOCH,
                format!("broker {broker} is not registered"),
            )),
        }
    }

    /// Returns the records that fence a broker and remove it from all leaderships and ISRs. The
    /// fencing record is last, so its presence implies that the others were written.
    pub(crate) fn fence_records(
        &self,
        image: &Image,
        broker: i32,
        epoch: i64,
    ) -> Vec<MetadataRecord> {
        let record =
            BrokerRegistrationChangeRecord { fenced: 1, ..registration_change(broker, epoch) };
        let mut records = self.departure_records(image, broker, Departure::Clean);
        records.push(record.into());
        records
    }
}

fn registration_change(broker_id: i32, broker_epoch: i64) -> BrokerRegistrationChangeRecord {
    BrokerRegistrationChangeRecord { broker_id, broker_epoch, ..Default::default() }
}
