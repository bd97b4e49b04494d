//! Passes the requests of signed-in users to their own UI.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http_api::{Api, ApiRequest, ApiResponse, Caller, Method};
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_ui::{Request, ScanLimits, Ui};
use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::backend::Services;
use crate::cache::{CallerCache, CallerKey};

const EVICTION_INTERVAL: Duration = Duration::from_secs(15);

/// The routes under `/api/`. Callers share no connections, snapshots or schemas.
pub struct Console {
    services: Services,
    limits: Arc<ScanLimits>,
    cache: Mutex<CallerCache<Ui>>,
}

impl Console {
    /// Creates the console, and a task that releases the state of idle users until it is dropped.
    #[must_use]
    pub fn start(services: Services) -> Arc<Self> {
        let cache = Mutex::new(CallerCache::new());
        let console = Arc::new(Self { services, limits: Arc::default(), cache });
        let weak = Arc::downgrade(&console);
        machine::spawn(async move {
            loop {
                tokio::time::sleep(EVICTION_INTERVAL).await;
                let Some(console) = weak.upgrade() else { return };
                console.evict();
            }
        });
        console
    }

    fn ui(&self, caller: Caller) -> Arc<Ui> {
        let key = CallerKey::new(caller.principal(), caller.address());
        let new = || self.services.ui(caller, Arc::clone(&self.limits), true);
        self.cache.lock().unpoisoned().get(key, Instant::now(), new)
    }

    fn evict(&self) {
        let evicted = self.cache.lock().unpoisoned().evict(Instant::now(), Ui::retained_bytes);
        // Large snapshots are freed outside the lock.
        drop(evicted);
    }
}

impl Api for Console {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        Box::pin(async move {
            let ApiRequest { method, path, query, body, .. } = request.clone();
            let ui = self.ui(caller);
            let response = Box::pin(ui.handle(Request { method, path, query, body })).await;
            self.evict();
            let (head, body) = response.into_parts();
            // The result of a POST must arrive, because it may report a change.
            if request.method == Method::GET
                && let Err(error) = request.reserve(body.len())
            {
                return ApiResponse::from(error);
            }
            ApiResponse { status: head.status, headers: head.headers, body }
        })
    }

    /// Never served: only paths under `/api/` reach this API.
    fn openapi(&self) -> &'static str {
        "{}"
    }

    /// The body, its parsed fields, and the record batch of a produce action.
    fn body_copies(&self) -> usize {
        3
    }
}

impl fmt::Debug for Console {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Console").finish_non_exhaustive()
    }
}
