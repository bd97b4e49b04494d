//! What this broker fetches from others, in which steps and how fast.
//!
//! [`crate::replica`] does it.

mod fetchers;
mod settings;
mod throttles;

pub use fetchers::{Fetchers, Source};
pub use settings::ReplicaSettings;
pub use throttles::Throttles;
