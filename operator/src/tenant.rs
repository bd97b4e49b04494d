//! Topics and users of a cluster that are in other namespaces: what KafkaTenants allow them.
//!
//! The workers of topics and users ask [`Tenants`] what a namespace may have, and [`rule`] says
//! which of its resources keep to that. What they use is written into the status of the
//! KafkaTenant.

mod controller;
mod grant;
mod limits;
mod namespaces;
mod ruling;
mod status;
mod tenants;

pub use controller::run;
#[cfg(test)]
pub use grant::tests::tenant;
pub use grant::{Broken, Grant, Grants};
pub use limits::{Amounts, ClaimState, Used};
pub use ruling::{Asked, Rulings, rule};
pub use tenants::{Kind, Tenants};
