//! The consumer protocol, which classic groups of protocol type `consumer` embed in JoinGroup and
//! SyncGroup. Each message is prefixed with its version as an INT16.

pub mod assignment;
pub mod subscription;

pub use assignment::ConsumerProtocolAssignment;
pub use subscription::ConsumerProtocolSubscription;
