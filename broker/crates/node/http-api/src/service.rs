//! Runs requests, whether they come from a client or from another broker.

use std::future::poll_fn;
use std::net::IpAddr;
use std::sync::Arc;

use barnabas_net::BusyTime;
use barnabas_runtime::machine;
use barnabas_security::Principal;
use futures::FutureExt;
use hyper::Method;

use crate::memory::{MemoryPool, MemoryShare, Reservation};
use crate::response::JSON;
use crate::{
    Abandonment, AccessControl, Api, ApiError, ApiRequest, ApiResponse, Caller, HttpLimits,
    Throttles,
};

/// An [`Api`] with its quotas and memory limit.
#[derive(Debug)]
pub struct ApiService {
    api: Arc<dyn Api>,
    pub(crate) access: Arc<dyn AccessControl>,
    throttles: Arc<Throttles>,
    memory: Arc<MemoryPool>,
    pub(crate) limits: HttpLimits,
}

impl ApiService {
    /// Creates the service. `access` records quota violations in `throttles`.
    #[must_use]
    pub fn new(
        api: Arc<dyn Api>,
        access: Arc<dyn AccessControl>,
        throttles: Arc<Throttles>,
        limits: HttpLimits,
    ) -> Self {
        let capacity = limits.max_buffered_bytes.max(limits.max_request_bytes.saturating_mul(4));
        Self { api, access, throttles, memory: MemoryPool::new(capacity), limits }
    }

    /// The caller for an authenticated client.
    #[must_use]
    pub fn caller(&self, principal: Principal, address: IpAddr) -> Caller {
        Caller::new(principal, address.to_canonical(), Arc::clone(&self.access))
    }

    /// Handles a buffered request. Dropping the future abandons the request.
    pub async fn call(&self, caller: Caller, request: ApiRequest) -> ApiResponse {
        if caller.is_broker() {
            return self.run(caller, request, None, ()).await;
        }
        match self.admit(&caller, request.body.len()) {
            Ok(reservation) => self.run(caller, request, Some(reservation), ()).await,
            Err(error) => error.into(),
        }
    }

    /// See [`Api::shut_down`].
    pub async fn shut_down(&self) {
        self.api.shut_down().await;
    }

    pub(crate) fn admit(
        &self,
        caller: &Caller,
        body_bytes: usize,
    ) -> Result<Reservation, ApiError> {
        let bytes = self.memory.cap(body_bytes.saturating_mul(self.api.body_copies()));
        match self.throttles.remaining(caller.principal()) {
            Some(time) => Err(ApiError::throttled(time)),
            None => self.memory.reserve(caller.principal(), bytes.max(body_bytes)),
        }
    }

    /// Keeps `held` until the request has ended, even if its client is gone.
    pub(crate) async fn run(
        &self,
        caller: Caller,
        request: ApiRequest,
        reservation: Option<Reservation>,
        held: impl Send + 'static,
    ) -> ApiResponse {
        if request.method == Method::GET && request.path == "/openapi.json" {
            return ApiResponse::ok(JSON, self.api.openapi());
        }
        let (_waiting, abandonment) = Abandonment::guarded();
        let api = Arc::clone(&self.api);
        let mut handling = Box::pin(async move {
            let (busy, memory) = (BusyTime::default(), MemoryShare::new(reservation));
            let request = ApiRequest { abandonment, memory: memory.clone(), ..request };
            let mut handler = busy.measure(|| api.handle(caller.clone(), request));
            let mut response = poll_fn(|cx| busy.measure(|| handler.poll_unpin(cx))).await;
            drop(held);
            caller.charge(busy.take());
            response.body = memory.attach(response.body);
            response
        });
        // Lookups complete at once. Other requests get a task, so a disconnect cannot cancel them.
        if let Some(response) = (&mut handling).now_or_never() {
            return response;
        }
        let stopped = |_| ApiError::unavailable("The broker is shutting down. Retry.").into();
        machine::spawn(handling).await.unwrap_or_else(stopped)
    }
}
