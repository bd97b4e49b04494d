//! A node's access control.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::access::{AllowAll, Authorizer, ClientQuotas, DelegationTokens, Quotas};
use crate::audit::Audit;
use crate::config::SaslConfig;
use crate::tls::NodeTls;

/// Authentication, authorization, quotas and the audit log.
#[derive(Debug)]
pub struct Security {
    /// Access control.
    pub authorizer: Arc<dyn Authorizer>,
    /// Logs who was not let in, who was refused what, and who changed what.
    pub(crate) audit: Audit,
    /// Quotas.
    pub quotas: Arc<dyn Quotas>,
    /// How clients authenticate.
    pub sasl: Arc<SaslConfig>,
    /// The delegation tokens that they may log in with.
    pub tokens: DelegationTokens,
    /// What connections are encrypted with.
    pub tls: Arc<NodeTls>,
}

impl Security {
    /// Starts with an authorizer that allows everything, and without SASL or TLS.
    pub(super) fn new(properties: &BTreeMap<String, String>, quotas: ClientQuotas) -> Self {
        Self {
            authorizer: Arc::new(AllowAll),
            audit: Audit::default(),
            quotas: Arc::new(quotas),
            sasl: Arc::default(),
            tokens: DelegationTokens::new(properties),
            tls: Arc::default(),
        }
    }
}
