//! Multi-tenancy: KafkaTenants grant other namespaces access to a cluster.
//!
//! The topic and user workers get each namespace's grant from [`Tenants`], and [`check_tenancy`]
//! checks resources against it. Usage is reported in the KafkaTenant's status.

mod check;
mod controller;
pub(crate) mod definition;
mod diagnostics;
mod enforcement;
mod grant;
mod limits;
mod metrics_access;
mod namespace_cache;
mod namespaces;
mod overlap;
mod registry;
mod reserved;
mod status;
mod warning;

pub(crate) use check::{GrantRequest, TenancyDecisions, check_tenancy};
pub(crate) use controller::{OwnPolicy, run};
pub(crate) use enforcement::Enforcement;
#[cfg(test)]
pub(crate) use grant::tests::tenant;
pub(crate) use grant::{Grant, Grants, PrefixScope, Violation, name_list};
pub(crate) use limits::{Amounts, ClaimState, UsageByTenant};
pub(crate) use registry::{Tenants, UsageKind};
pub(crate) use reserved::is_name_rejected;
pub(crate) use warning::{Warning, warn};
