//! What the tasks of all KafkaConnects share.

use std::sync::Arc;

use barnabas_crds::connect::ConnectNames;
use barnabas_crds::{KafkaConnect, KafkaConnector, KafkaMirror};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Client, Resource};

use crate::condition::Health;
use crate::connections::Connections;
use crate::event::Events;
use crate::key::ClusterKey;
use crate::metrics::Metrics;
use crate::tenant::Tenants;

/// The controller's clients and settings.
pub(crate) struct Context {
    pub client: Client,
    pub events: Events,
    pub metrics: Metrics,
    pub connections: Arc<Connections>,
    pub tenants: Arc<Tenants>,
    pub defaults: Defaults,
}

impl Context {
    /// The health of resources that wait for this cluster, if it was stopped deliberately.
    pub(super) fn hibernation(&self, key: &ClusterKey) -> Option<Health> {
        self.tenants.clusters()?.get(key)?.stopped()
    }
}

/// The operator's settings for workers.
#[derive(Clone, Debug)]
pub(crate) struct Defaults {
    pub image: String,
    /// Whether the platform assigns user and group IDs.
    pub assigned_users: bool,
    pub operator_namespace: Option<String>,
}

/// The watch caches. Their methods omit resources that are being deleted.
#[derive(Clone)]
pub(super) struct Stores {
    pub connects: Store<KafkaConnect>,
    pub connectors: Store<KafkaConnector>,
    pub mirrors: Store<KafkaMirror>,
}

/// The resources that refer to one KafkaConnect.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    pub connectors: Vec<Arc<KafkaConnector>>,
    pub mirrors: Vec<Arc<KafkaMirror>>,
}

impl Stores {
    pub(super) fn connect(&self, names: &ConnectNames) -> Option<Arc<KafkaConnect>> {
        let found = self.connects.get(&ObjectRef::new(&names.name).within(&names.namespace));
        found.filter(|connect| is_live(&**connect, names))
    }

    /// The other KafkaConnects in the namespace.
    pub(super) fn siblings(&self, names: &ConnectNames) -> Vec<Arc<KafkaConnect>> {
        let name = Some(names.name.as_str());
        self.connects.state_filter(|it| is_live(it, names) && it.metadata.name.as_deref() != name)
    }

    pub(super) fn members(&self, names: &ConnectNames) -> Members {
        let (connectors, mirrors, name) = (&self.connectors, &self.mirrors, &names.name);
        Members {
            connectors: connectors
                .state_filter(|it| it.spec.connect_ref.name == *name && is_live(it, names)),
            mirrors: mirrors
                .state_filter(|it| it.spec.connect_ref.name == *name && is_live(it, names)),
        }
    }

    /// Whether the KafkaConnect exists, or a resource refers to it.
    pub(super) fn is_used(&self, names: &ConnectNames) -> bool {
        self.connect(names).is_some() || {
            let members = self.members(names);
            !members.connectors.is_empty() || !members.mirrors.is_empty()
        }
    }
}

fn is_live(resource: &impl Resource, names: &ConnectNames) -> bool {
    let meta = resource.meta();
    meta.namespace.as_deref() == Some(&names.namespace) && meta.deletion_timestamp.is_none()
}
