//! Metadata records, the immutable image, configs and feature levels.
//!
//! No I/O, clocks or threads. The controller generates the records, and the quorum stores them.

pub mod block;
pub mod config;
pub mod connections;
pub mod durability;
pub mod feature;
pub mod group_hashing;
pub mod image;
mod levels;
pub mod link;
mod link_state;
pub mod live;
pub mod machines;
pub mod min_isr;
pub mod mixed;
pub mod quota;
pub mod record;
mod release;
pub mod reserved;
pub mod restore;
pub mod revocation;
pub mod tenant;
mod tenant_topics;
pub mod usage;

pub use image::Image;
pub use levels::{EXTENSIONS_LEVEL, FORMAT_LEVEL, OWN_FEATURES, is_outdated, level_record};
pub use live::LiveConfig;
pub use record::MetadataRecord;
pub use release::Release;
pub use reserved::{EXTENSIONS_FEATURE, FORMAT_FEATURE, NodeSoftware};

/// The topic of the metadata log.
pub const METADATA_TOPIC: &str = "__cluster_metadata";
