//! Coordinator tests with encoded requests and `__consumer_offsets` on a simulated disk.

mod audit;
mod broker;
mod client;
mod consumer;
mod failures;
mod lag;
mod lifecycle;
mod markers;
mod peers;
mod placement;
mod producers;
mod share;
mod share_coordinator;
mod shares;
mod standalone_commit;
mod streams;
mod tenants;
mod transactions;
mod versions;
