//! Multi-tenancy: KafkaTenants grant other namespaces access to a cluster.
//!
//! The topic and user workers get each namespace's grant from [`Tenants`], and [`rule`] checks
//! resources against it. Usage is reported in the KafkaTenant's status.

mod admission;
mod controller;
mod diagnostics;
mod grant;
mod limits;
mod namespace_cache;
mod namespaces;
mod overlap;
mod registry;
mod reserved;
mod status;
mod warning;

pub(crate) use admission::{Asked, Rulings, rule};
pub(crate) use controller::run;
#[cfg(test)]
pub(crate) use grant::tests::tenant;
pub(crate) use grant::{Broken, Grant, Grants};
pub(crate) use limits::{Amounts, ClaimState, Used};
pub(crate) use registry::{Kind, Tenants};
pub(crate) use reserved::is_name_rejected;
pub(crate) use warning::{Warning, warn};
