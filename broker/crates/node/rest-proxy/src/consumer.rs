//! Consumer instances.
//!
//! An instance lives in the memory of one broker, which `routing` finds from the URL. A poll has
//! two steps, because that broker cannot see whether the HTTP client is still connected: it returns
//! records with a receipt, and moves its positions only when the broker that holds the HTTP
//! connection confirms the receipt.

mod actions;
mod bodies;
mod instance;
mod instances;
mod membership;
mod positions;
mod routing;
mod settings;

pub(crate) use instances::Instances;
pub(crate) use routing::{create, route};
