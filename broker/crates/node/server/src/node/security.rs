//! A node's access control.

use std::sync::Arc;

use barnabas_metadata::LiveConfig;
use barnabas_net::Headroom;

use crate::access::{
    AllowAll, Authorizer, ClientQuotas, DelegationTokens, LimitedAnonymous, ListMemory, Operation,
    Quotas, Requester, Resource, TenantAccounts,
};
use crate::audit::Audit;
use crate::config::SaslConfig;
use crate::logins::Logins;
use crate::tls::NodeTls;

/// Authentication, authorization, quotas and the audit log.
#[derive(Debug)]
pub struct Security {
    /// Access control.
    pub authorizer: Arc<dyn Authorizer>,
    /// The audit log.
    pub(crate) audit: Audit,
    /// The authenticated connections.
    pub(crate) logins: Arc<Logins>,
    /// Quotas.
    pub quotas: Arc<dyn Quotas>,
    /// Memory for clients' requests with long lists.
    pub list_memory: ListMemory,
    /// The traffic of tenants.
    pub tenants: Arc<TenantAccounts>,
    /// The SASL configuration.
    pub sasl: Arc<SaslConfig>,
    /// Delegation token credentials.
    pub tokens: DelegationTokens,
    /// TLS for inbound and outbound connections.
    pub tls: Arc<NodeTls>,
}

impl Security {
    /// Starts with an authorizer that allows everything, and without SASL or TLS.
    pub(super) fn new(config: &LiveConfig, quotas: ClientQuotas) -> Self {
        Self {
            authorizer: Arc::new(AllowAll),
            audit: Audit::default(),
            logins: Arc::default(),
            tenants: Arc::clone(&quotas.tenants),
            quotas: Arc::new(quotas),
            list_memory: ListMemory::new(Headroom::of_process()),
            sasl: Arc::default(),
            tokens: DelegationTokens::new(config),
            tls: Arc::default(),
        }
    }

    /// Keeps unauthenticated clients from the tenants' resources and from administration, whatever
    /// the current authorizer allows them.
    pub fn limit_anonymous(&mut self) {
        self.authorizer = Arc::new(LimitedAnonymous::new(Arc::clone(&self.authorizer)));
        self.audit.anonymous_hint = Some(
            "a listener without authentication cannot administer, and reaches no name that a \
             tenant may have: authenticate, or set spec.anonymousAccess: Full in the KafkaCluster",
        );
    }

    /// Until the ACLs are loaded, brokers and clients are indistinguishable.
    pub(crate) fn has_cluster_action(&self, requester: Requester<'_>) -> bool {
        !self.authorizer.is_ready()
            || self.authorizer.allows(requester, Operation::ClusterAction, Resource::Cluster)
    }
}
