//! Topics and users of a cluster that are in other namespaces: what KafkaTenants allow them.
//!
//! The workers of topics and users ask [`Tenants`] what a namespace may have, and [`rule`] says
//! which of its resources keep to that. What they use is written into the status of the
//! KafkaTenant.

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
pub(crate) use reserved::never_gets_its_name;
pub(crate) use warning::{Warning, warn};
