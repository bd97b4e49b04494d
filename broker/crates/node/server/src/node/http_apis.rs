//! The HTTP APIs of a broker, as its inter-broker listener sees them.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use barnabas_http_api::{ApiKind, ApiService};
use barnabas_net::ConnectionContext;
use barnabas_wire::ErrorCode;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum number of connections that other brokers may delegate to their HTTP clients.
const DELEGATED_MAX: usize = 16_384;

/// The enabled HTTP APIs. The default has none.
#[derive(Debug)]
pub struct HttpApis {
    pub(crate) inter_broker_listener: Arc<str>,
    /// Weak, because the services refer to the node.
    services: BTreeMap<ApiKind, OnceLock<Weak<ApiService>>>,
    delegated: Arc<Semaphore>,
}

impl Default for HttpApis {
    fn default() -> Self {
        Self::new("", [])
    }
}

impl HttpApis {
    /// Enables APIs, which are unavailable until they have started.
    #[must_use]
    pub fn new(inter_broker_listener: &str, enabled: impl IntoIterator<Item = ApiKind>) -> Self {
        Self {
            inter_broker_listener: inter_broker_listener.into(),
            services: enabled.into_iter().map(|kind| (kind, OnceLock::new())).collect(),
            delegated: Arc::new(Semaphore::new(DELEGATED_MAX)),
        }
    }

    pub(crate) fn accepts_envelopes(&self, connection: &ConnectionContext) -> bool {
        !self.services.is_empty() && connection.listener == self.inter_broker_listener
    }

    pub(crate) fn install(&self, kind: ApiKind, service: &Arc<ApiService>) {
        if let Some(slot) = self.services.get(&kind) {
            slot.get_or_init(|| Arc::downgrade(service));
        }
    }

    pub(crate) fn service(&self, kind: ApiKind) -> Result<Arc<ApiService>, ErrorCode> {
        let slot = self.services.get(&kind).ok_or(ErrorCode::UNSUPPORTED_VERSION)?;
        slot.get().and_then(Weak::upgrade).ok_or(ErrorCode::BROKER_NOT_AVAILABLE)
    }

    pub(crate) fn admit_delegation(&self) -> Result<OwnedSemaphorePermit, ErrorCode> {
        let permit = Arc::clone(&self.delegated).try_acquire_owned();
        permit.map_err(|_| ErrorCode::THROTTLING_QUOTA_EXCEEDED)
    }
}
