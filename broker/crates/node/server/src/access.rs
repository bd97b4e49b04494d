//! Authorization, delegation tokens and quotas.

mod authorizer;
mod client_quotas;
mod connection_rates;
mod delegation_tokens;
mod handles;
mod list_memory;
mod metered;
mod open_listener;
mod quota;
mod standard;
mod tenant_meter;
mod tenant_rates;
mod tenants;
mod usage;

pub use authorizer::{AllowAll, Authorizer};
pub use barnabas_security::{Operation, Principal, Requester, Resource, ResourceType};
pub use client_quotas::ClientQuotas;
pub use connection_rates::connection_rates;
pub use delegation_tokens::DelegationTokens;
pub use handles::QuotaHandles;
pub use list_memory::{ListMemory, OverCapacity};
pub(crate) use open_listener::LimitedAnonymous;
pub use quota::Quotas;
pub use standard::StandardAuthorizer;
pub(crate) use tenant_meter::{TenantMeter, TooManyConnections};
pub(crate) use tenant_rates::PRODUCE_THROTTLE_MAX;
pub use tenants::TenantAccounts;
pub use usage::Usage;
