//! OAuth I/O for SASL/OAUTHBEARER: loads the keys (JWKS) that verify client tokens, and obtains
//! this node's own token and those of console users. Token validation is in `barnabas_security`.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are not simulated"))]

pub mod code_flow;
mod issuer;
pub mod own_token;
pub mod token_keys;

pub use issuer::{ALLOWED_URLS, IssuerPolicy};
