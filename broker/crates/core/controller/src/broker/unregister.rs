//! UnregisterBroker: permanently removes a broker's registration.

use barnabas_metadata::record::UnregisterBrokerRecord;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

use crate::partition::Departure;
use crate::{Controller, ControllerResult};

impl Controller {
    /// Unregisters a broker. It keeps its replica assignments but leaves every ISR and ELR.
    pub(crate) fn unregister_broker(
        &mut self,
        request: &UnregisterBrokerRequest,
    ) -> ControllerResult<UnregisterBrokerResponse> {
        let broker_id = request.broker_id;
        let Some(broker) = self.state.cluster.broker(broker_id) else {
            let response = UnregisterBrokerResponse {
                error_code: ErrorCode::BROKER_ID_NOT_REGISTERED,
                error_message: Some(format!("broker {broker_id} is not registered")),
                ..UnregisterBrokerResponse::default()
            };
            return ControllerResult::new(Vec::new(), response);
        };
        let record = UnregisterBrokerRecord { broker_id, broker_epoch: broker.epoch };
        let mut records = self.departure_records(&self.state, broker_id, Departure::Unclean);
        records.push(record.into());
        self.sessions.remove(broker_id);
        ControllerResult::new(records, UnregisterBrokerResponse::default())
    }
}
