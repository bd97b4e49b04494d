//! The API server and the brokers that the operator's tests run against.

mod api;
pub(crate) mod broker;
pub(crate) mod context;
pub(crate) mod http;
mod kafka;
pub(crate) mod store;

pub(crate) use api::{FakeApi, Fault, Id};
pub(crate) use kafka::{APIS, Account, CLUSTER_WIDE, FakeKafka};
