//! The endpoints of external listeners. Each has a Service, and optionally routes of the same name.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Listener, ListenerType, NODE_ID_PLACEHOLDER};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::listeners;
use crate::cluster::spec::{Pool, Spec};

/// Label with the listener name of a Service or route.
pub(crate) const LISTENER: &str = "kafka.barnabas.dev/listener";

type Entries = BTreeMap<String, String>;

/// One external address of a listener.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Endpoint<'a> {
    pub listener: &'a Listener,
    /// The broker's ID and pool, or `None` for the bootstrap address.
    pub broker: Option<(i32, &'a Pool)>,
}

/// Returns the endpoints of all listeners.
pub(crate) fn all(spec: &Spec) -> impl Iterator<Item = Endpoint<'_>> {
    spec.listeners.iter().flat_map(|listener| of_listener(spec, listener))
}

/// Returns a listener's endpoints: the brokers by ID, then the bootstrap address.
pub(crate) fn of_listener<'a>(spec: &'a Spec, listener: &'a Listener) -> Vec<Endpoint<'a>> {
    if listener.effective_type() == ListenerType::Internal {
        return Vec::new();
    }
    let brokers = spec.nodes().filter(|(_, pool)| pool.broker).map(Some);
    let bootstrap = spec.layout.has_bootstrap(listener).then_some(None);
    brokers.chain(bootstrap).map(|broker| Endpoint { listener, broker }).collect()
}

impl Endpoint<'_> {
    /// The name of the Service and routes.
    pub(crate) fn name(&self, spec: &Spec) -> String {
        let broker = self.broker.map(|(id, pool)| (id, pool.full_name.as_str()));
        spec.layout.external_service(&spec.name, self.listener, broker)
    }

    /// The host that clients connect to, if the spec determines it.
    pub(crate) fn host(&self) -> Option<String> {
        match self.id() {
            Some(id) => listeners::advertised_host(self.listener, &id.to_string()),
            None => self.listener.bootstrap.as_ref()?.host.clone(),
        }
    }

    /// The port that clients connect to, if the spec determines it.
    pub(crate) fn port(&self) -> Option<i32> {
        listeners::advertised_port(self.listener, self.id())
    }

    /// Builds the metadata of the Service or a route. The operator's labels take precedence.
    pub(super) fn metadata(&self, spec: &Spec) -> ObjectMeta {
        let pool = self.broker.map(|(_, pool)| pool);
        let mut metadata = super::metadata(spec, &self.name(spec), pool);
        let mut labels = self.expand(&self.listener.labels);
        let mut annotations = self.expand(&self.listener.annotations);
        if let (None, Some(bootstrap)) = (self.broker, &self.listener.bootstrap) {
            labels.extend(bootstrap.labels.clone());
            annotations.extend(bootstrap.annotations.clone());
        }
        labels.extend(metadata.labels.take().unwrap_or_default());
        labels.insert(LISTENER.to_owned(), self.listener.name.clone());
        metadata.labels = Some(labels);
        metadata.annotations = (!annotations.is_empty()).then_some(annotations);
        metadata
    }

    /// Substitutes the broker ID. The bootstrap address gets only the entries that need none.
    fn expand(&self, entries: &Entries) -> Entries {
        let expand = |value: &String| match self.id() {
            Some(id) => Some(value.replace(NODE_ID_PLACEHOLDER, &id.to_string())),
            None => (!value.contains(NODE_ID_PLACEHOLDER)).then(|| value.clone()),
        };
        entries.iter().filter_map(|(key, value)| Some((key.clone(), expand(value)?))).collect()
    }

    fn id(&self) -> Option<i32> {
        self.broker.map(|(id, _)| id)
    }
}
