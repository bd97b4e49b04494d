//! Reconciles the KafkaConnectors and KafkaMirrors of one KafkaConnect.
//!
//! Each round lists all connectors in one request. `desired` and `mirror` turn resources into
//! connector configs, `values` resolves their references, and `plan` chooses the steps. Steps run
//! as background `jobs`, because a plugin's validation can take minutes.

mod desired;
mod findings;
mod gate;
mod guard;
mod jobs;
mod lag;
mod mirror;
mod plan;
mod reconcile;
mod references;
mod report;
mod session;
mod status;
mod sync;
#[cfg(test)]
mod tests;
mod values;

pub(super) use reconcile::Connectors;
