//! Replica fetchers: partition assignment, settings and throttles.

mod fetchers;
mod settings;
mod throttles;

pub use fetchers::{FetchSource, Fetchers};
pub use settings::ReplicaSettings;
pub use throttles::Throttles;
