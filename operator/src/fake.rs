//! The API server and the brokers that the operator's tests run against.

mod api;
pub(crate) mod broker;
mod kafka;

pub(crate) use api::{FakeApi, Fault};
pub(crate) use kafka::{APIS, Account, CLUSTER_WIDE, FakeKafka};
