//! SASL: who is at the other end of a connection (RFC 4422).
//!
//! [`Authenticator`] is the side of a broker, [`Login`] that of a node which connects to another
//! one. Both are given their randomness and the time.

mod authenticator;
mod bearer;
mod client_credentials;
mod denied;
mod jaas;
mod key_refresh;
mod login;
mod mechanism;
mod members;
mod plain;
mod scram;
mod secret;
mod token;
mod token_keys;
mod users;

pub use authenticator::{Authenticator, Handshake, Reauthentication, Unexpected, Verdict};
pub use client_credentials::{ClientCredentials, Grant, InvalidGrant, TokenRenewal};
pub use denied::Denied;
pub use jaas::{JaasError, LoginModule};
pub use key_refresh::{KeyRefresh, RefreshIntervals};
pub use login::{Login, LoginError, Proof};
pub use mechanism::Mechanism;
pub use scram::{
    DelegationKey, DelegationToken, ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential,
    ScramMechanism, ScramUsers, random_text,
};
pub use secret::Secret;
pub use token::{BearerToken, InvalidToken, TokenRules};
pub use token_keys::{InvalidKeys, TokenKeys};
pub use users::Users;
