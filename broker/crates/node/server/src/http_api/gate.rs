//! Rejects HTTP clients while a restore or a hold keeps the listeners closed, and while Apache
//! Kafka brokers serve: they cannot handle requests on behalf of a caller.

use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_http_api::{Api, ApiError, ApiRequest, ApiResponse, Caller};
use barnabas_metadata::Image;
use barnabas_restore::{GateState, ListenerGate};
use futures::future::{BoxFuture, ready};

#[derive(Debug)]
pub(super) struct GatedApi {
    pub(super) api: Arc<dyn Api>,
    pub(super) gate: Arc<ListenerGate>,
    pub(super) image: Arc<ArcSwap<Image>>,
}

impl Api for GatedApi {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        let error = if self.gate.state() != GateState::Open {
            ApiError::unavailable("The cluster is starting or being restored. Retry.")
        } else if let Err(error) = self.image.load().serving_kafka_nodes().check("this API") {
            ApiError::unavailable(error.to_string())
        } else {
            return self.api.handle(caller, request);
        };
        Box::pin(ready(ApiResponse::from(error)))
    }

    fn openapi(&self) -> &'static str {
        self.api.openapi()
    }

    fn body_copies(&self) -> usize {
        self.api.body_copies()
    }

    fn shut_down(&self) -> BoxFuture<'_, ()> {
        self.api.shut_down()
    }
}
