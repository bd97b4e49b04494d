//! The commands. Each parses its arguments, sends requests and builds a report. What two commands
//! share belongs outside this directory.

pub(crate) mod acl;
pub(crate) mod adopt;
pub(crate) mod backup;
pub(crate) mod bench;
pub(crate) mod config;
pub(crate) mod connections;
pub(crate) mod connector;
pub(crate) mod consume;
pub(crate) mod feature;
pub(crate) mod forward;
pub(crate) mod group;
pub(crate) mod import_kafka;
pub(crate) mod import_strimzi;
pub(crate) mod link;
pub(crate) mod mirror;
pub(crate) mod nodes;
pub(crate) mod partition;
pub(crate) mod plan;
pub(crate) mod produce;
pub(crate) mod quota;
pub(crate) mod rebalance;
pub(crate) mod report;
pub(crate) mod schema;
pub(crate) mod status;
pub(crate) mod tenant;
pub(crate) mod top;
pub(crate) mod topic;
pub(crate) mod transaction;
pub(crate) mod ui;
pub(crate) mod user;
pub(crate) mod why;
