//! The names of the objects that belong to a KafkaConnect.

/// Label with the name of the KafkaConnect, on its pods and other objects.
pub const LABEL: &str = "kafka.barnabas.dev/connect";
/// The port of the REST API.
pub const REST_PORT: u16 = 8083;

/// Identifies a KafkaConnect and derives the names of its objects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ConnectNames {
    /// Namespace of the KafkaConnect.
    pub namespace: String,
    /// Name of the KafkaConnect.
    pub name: String,
}

impl ConnectNames {
    /// The StatefulSet, its headless Service and the other workload objects. Also the KafkaUser and
    /// its Secret.
    #[must_use]
    pub fn workers(&self) -> String {
        format!("{}-connect", self.name)
    }

    /// The Service of the REST API.
    #[must_use]
    pub fn api_service(&self) -> String {
        format!("{}-connect-api", self.name)
    }

    /// The DNS name of [`Self::api_service`], for which every worker has a certificate.
    #[must_use]
    pub fn api_host(&self) -> String {
        format!("{}.{}.svc", self.api_service(), self.namespace)
    }

    /// The DNS domain of the workers' pods.
    #[must_use]
    pub fn worker_domain(&self) -> String {
        format!("{}.{}.svc", self.workers(), self.namespace)
    }

    /// The Secret with `ca.crt`, `tls.crt` and `tls.key` for the REST API.
    #[must_use]
    pub fn tls_secret(&self) -> String {
        format!("{}-connect-tls", self.name)
    }

    /// The Secret with the workers' configuration files.
    #[must_use]
    pub fn config_secret(&self) -> String {
        format!("{}-connect-config", self.name)
    }

    /// The Secret with copies of the values that connectors reference.
    #[must_use]
    pub fn values_secret(&self) -> String {
        format!("{}-connect-values", self.name)
    }

    /// The label selector of the workers' pods.
    #[must_use]
    pub fn selector(&self) -> String {
        format!("{LABEL}={}", self.name)
    }
}
