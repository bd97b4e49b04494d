//! Fails over between the instances of one registry.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_registry_client::{Method, RegistryError, Request, Response, Transport};
use futures::future::BoxFuture;
use tokio::time::timeout;

/// Applies while another instance is left to try.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// Stays with the instance that last responded.
#[derive(Debug)]
pub(super) struct Failover {
    instances: Vec<Arc<dyn Transport>>,
    current: AtomicUsize,
}

impl Failover {
    pub(super) fn new(instances: Vec<Arc<dyn Transport>>) -> Self {
        Self { instances, current: AtomicUsize::new(0) }
    }
}

impl Transport for Failover {
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
        Box::pin(async move {
            let (first, count) = (self.current.load(Ordering::Relaxed), self.instances.len());
            for attempt in 0..count {
                let index = (first + attempt) % count;
                self.current.store(index, Ordering::Relaxed);
                let response = self.instances[index].send(request.clone());
                // Deletions are not idempotent.
                if attempt + 1 == count || request.method == Method::DELETE {
                    return response.await;
                }
                match timeout(ATTEMPT_TIMEOUT, response).await {
                    Err(_) | Ok(Err(RegistryError::Connection(_))) => {}
                    Ok(outcome) => return outcome,
                }
            }
            Err(RegistryError::Invalid("schema.registry.url contains no URL"))
        })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_registry_client::RegistryClient;
    use serde_json::json;

    use super::*;
    use crate::registry::mock::Mock;

    #[derive(Debug)]
    struct Hung;

    impl Transport for Hung {
        fn send(&self, _: Request) -> BoxFuture<'_, Result<Response, RegistryError>> {
            Box::pin(std::future::pending())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn fails_over_except_during_deletion() {
        let (_, mock) = Mock::start(json!({"GET /subjects": ["a"], "DELETE /subjects/a": [1]}));
        let failover = Failover::new(vec![Arc::new(Hung), mock]);
        let client = RegistryClient::new(Arc::new(failover), 3 * ATTEMPT_TIMEOUT);
        assert!(client.delete_subject("a", false).await.is_err());
        assert_eq!(client.subjects(false).await.unwrap(), ["a"]);
        assert_eq!(client.delete_subject("a", false).await.unwrap(), [1]);
    }
}
