//! The data path as clients see it: produce, fetch, offsets, over real sockets and files.

mod compaction;
mod deletion;
mod fetch;
mod metrics;
mod offsets;
mod page;
mod produce;
mod quotas;
mod remote;
mod server;
mod stored_bytes;
mod tenant_policy;
mod tenant_traffic;
mod topics;
