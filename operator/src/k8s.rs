//! Kubernetes helpers shared by all controllers. Independent of any custom resource.

pub(crate) mod api_server;
pub(crate) mod apply;
pub(crate) mod availability;
pub(crate) mod ownership;
pub(crate) mod patch;
pub(crate) mod pod_template;
pub(crate) mod pods;
pub(crate) mod rendered;
pub(crate) mod requests;
pub(crate) mod secret;
pub(crate) mod security;
pub(crate) mod watch;

pub(crate) use barnabas_crds::quantity;
