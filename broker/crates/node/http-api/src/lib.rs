//! The HTTP listener of the Schema Registry, the REST proxy and the console.
//!
//! The listener authenticates a request, applies limits and quotas, buffers the body and passes it
//! to an [`Api`]. An API reaches the rest of the cluster through [`ClusterAccess`].

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod api;
mod authentication;
mod body;
mod browsers;
mod caller;
mod cluster;
mod envelope;
mod error;
mod host;
mod json;
mod limits;
mod links;
mod listener;
mod memory;
mod meter;
mod passwords;
mod request;
mod response;
mod service;
mod sessions;
mod slots;
mod throttles;
mod transfer;
mod write_deadline;

pub use api::{Api, ApiKind};
pub use barnabas_security::{Operation, Principal, Resource};
pub use caller::{AccessControl, Caller};
pub use cluster::{ClusterAccess, ForwardError};
pub use envelope::{EnvelopePayload, encode_forwarded_response};
pub use error::ApiError;
pub use host::{ListenerEvents, UserStore};
pub use hyper::{HeaderMap, Method, StatusCode, header};
pub use json::{check_json, parse_json, parse_json_with};
pub use limits::HttpLimits;
pub use links::BrokerLinks;
pub use listener::HttpListener;
pub use memory::MemoryShare;
pub use meter::ConnectionMeter;
pub use request::{Abandonment, ApiRequest, Query, encode_segment};
pub use response::ApiResponse;
pub use service::ApiService;
pub use sessions::{Revocations, SessionLayer, SessionRef, Visitor};
pub use throttles::Throttles;
pub use transfer::Transfer;
