//! Request handlers, one file per API, and their [routing table](ROUTES).
//!
//! To add an API, write `api/<area>/<api>.rs` with `async fn handle(<node components>, ctx:
//! &RequestContext, request: XRequest) -> XResponse` and add a line to [`ROUTES`]. ApiVersions,
//! decoding, quotas and encoding are derived from that line.

mod admission;
mod authentication;
mod call;
mod chunks;
mod cluster;
mod configs;
mod context;
mod data;
mod dispatch;
mod early_batches;
mod envelope;
mod forward;
mod groups;
mod http_envelope;
mod listener_users;
mod mutations;
mod patterns;
mod peer;
mod queries;
mod quorum;
mod rejection;
mod reply;
mod resource_error;
mod restore_gate;
mod route;
mod security;
mod served;
mod session;
mod shares;
mod table;
mod telemetry;
mod topics;
mod transactions;
mod user_controller;

pub use context::RequestContext;
pub(crate) use listener_users::ListenerUsers;
pub use reply::{IntoReply, Reply};
pub use route::Route;
pub(crate) use session::authenticated_service;
pub use session::service;
pub use table::ROUTES;
