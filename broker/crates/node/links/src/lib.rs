//! The cluster link tasks of a broker: a copier for the linked partitions that it leads, and the
//! coordinators of the links that are assigned to it.

mod context;
mod coordinator;
mod copier;
mod failure;
mod service;

pub use context::{ClusterAccess, LinkContext, SourceAccess};
pub use service::Links;
