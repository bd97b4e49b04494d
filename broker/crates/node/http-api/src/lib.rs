//! The HTTP listener of the Schema Registry and the REST proxy.
//!
//! The listener authenticates a request, applies limits and quotas, buffers the body and passes it
//! to an [`Api`]. An API reaches the rest of the cluster through [`ClusterAccess`].

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod api;
mod caller;
mod cluster;
mod error;
mod json;
mod request;
mod response;

pub use api::{Api, ApiKind};
pub use barnabas_security::{Operation, Principal, Resource};
pub use caller::{AccessControl, Caller};
pub use cluster::{ClusterAccess, ForwardError};
pub use error::ApiError;
pub use hyper::{HeaderMap, Method, StatusCode, header};
pub use json::{check_json, parse_json};
pub use request::{Abandonment, ApiRequest, Query, encode_segment};
pub use response::ApiResponse;
