//! Builds the UI of one caller.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::{Client, ClientConfig};
use barnabas_http_api::{Api, ApiKind, Caller, ClusterAccess};
use barnabas_registry_client::RegistryClient;
use barnabas_runtime::Clock;
use barnabas_runtime::cpu::{CpuPool, THREAD_MEMORY_BYTES};
use barnabas_runtime::fair::Account;
use barnabas_ui::{Access, Action, Backend, Host, Managed, ScanLimits, Schemas, Ui};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::watch;

use crate::registry::LocalTransport;

const REGISTRY_TIMEOUT: Duration = Duration::from_secs(5);

/// What the UI needs from its broker.
pub struct Services {
    /// The displayed name of the cluster.
    pub name: String,
    /// The enabled actions.
    pub actions: BTreeSet<Action>,
    /// The KafkaCluster, if the operator manages this cluster.
    pub managed: Option<Managed>,
    /// Opens Kafka connections as a caller.
    pub cluster: Arc<dyn ClusterAccess>,
    /// The Schema Registry, if it is enabled.
    pub registry: Option<Arc<dyn Api>>,
    /// Timestamps produced records.
    pub clock: Arc<dyn Clock>,
    /// Decompresses, decodes and filters records.
    pub cpu: CpuPool,
    /// Whether the broker knows of an active controller.
    pub has_controller: Arc<dyn Fn() -> bool + Send + Sync>,
}

struct BrokerHost {
    caller: Caller,
    clock: Arc<dyn Clock>,
    cpu: CpuPool,
    has_controller: Arc<dyn Fn() -> bool + Send + Sync>,
    /// False for the developer page.
    is_shared: bool,
}

impl Services {
    /// Serves the developer page on loopback, without sign-in, until `stop` becomes true. See
    /// [`barnabas_ui::serve`].
    ///
    /// # Errors
    ///
    /// Fails if the port cannot be bound.
    pub async fn serve_dev_page(
        self,
        port: Option<u16>,
        caller: Caller,
        mut stop: watch::Receiver<bool>,
    ) -> io::Result<(SocketAddr, BoxFuture<'static, ()>)> {
        let stopped = async move {
            // The sender is dropped when the node stops.
            let _ = stop.wait_for(|stop| *stop).await;
        };
        let ui = self.ui(caller, Arc::default(), false);
        barnabas_ui::serve(port, ui, Access::Open, Box::pin(stopped)).await
    }

    pub(crate) fn ui(&self, caller: Caller, limits: Arc<ScanLimits>, is_shared: bool) -> Ui {
        let (cluster, dialer) = (Arc::clone(&self.cluster), self.cluster.dialer(&caller));
        let connect = move |budget: Option<ResponseBudget>| {
            let client_id = ApiKind::Console.name();
            let config = ClientConfig { client_id, budget, ..cluster.client_config() };
            Client::new(Arc::clone(&dialer), config)
        };
        let schemas = self.registry.clone().map(|registry| {
            let transport = Arc::new(LocalTransport { registry, caller: caller.clone() });
            Schemas::new(Ok(RegistryClient::new(transport, REGISTRY_TIMEOUT)))
        });
        let owner = match caller.principal().tenant() {
            Some(tenant) => format!("Tenant:{tenant}"),
            None => caller.principal().to_string(),
        };
        let (cpu, has_controller) = (self.cpu.clone(), Arc::clone(&self.has_controller));
        let clock = Arc::clone(&self.clock);
        Ui::new(Backend {
            name: self.name.clone(),
            client: connect(None),
            connect: Box::new(connect),
            schemas,
            host: Arc::new(BrokerHost { caller, clock, cpu, has_controller, is_shared }),
            limits,
            owner,
            actions: self.actions.clone(),
            managed: self.managed.clone(),
        })
    }
}

impl Host for BrokerHost {
    fn audit(&self, action: &str, target: &str) {
        self.caller.audit_change(action, target);
    }

    fn compute(&self, job: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        let account = Account::from(self.caller.principal());
        Box::pin(self.cpu.run(account, THREAD_MEMORY_BYTES, job).map(move |result| {
            // A full pool drops the job, and the UI reports the missing result.
            if let Ok(((), busy)) = result {
                self.caller.charge(busy);
            }
        }))
    }

    /// The shared console sees the inter-broker listener.
    fn hides_addresses(&self) -> bool {
        self.is_shared
    }

    fn wall_ms(&self) -> i64 {
        self.clock.wall_ms()
    }

    fn has_controller(&self) -> Option<bool> {
        Some((self.has_controller)())
    }
}
