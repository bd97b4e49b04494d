//! Read-only views that come from admin requests instead of snapshots.

pub(crate) mod acls;
pub(crate) mod backups;
pub(crate) mod configs;
pub(crate) mod connections;
pub(crate) mod group;
pub(crate) mod links;
pub(crate) mod listing;
pub(crate) mod tenants;
pub(crate) mod topic_access;
