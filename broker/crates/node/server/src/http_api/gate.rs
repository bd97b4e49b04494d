//! Rejects HTTP clients while a restore or a hold keeps the listeners closed.

use std::sync::Arc;

use barnabas_http_api::{Api, ApiError, ApiRequest, ApiResponse, Caller};
use barnabas_restore::{Admission, ListenerGate};
use futures::future::{BoxFuture, ready};

#[derive(Debug)]
pub(super) struct GatedApi {
    pub(super) api: Arc<dyn Api>,
    pub(super) gate: Arc<ListenerGate>,
}

impl Api for GatedApi {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        if self.gate.admission() == Admission::Open {
            return self.api.handle(caller, request);
        }
        let error = ApiError::unavailable("The cluster is starting or being restored. Retry.");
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
