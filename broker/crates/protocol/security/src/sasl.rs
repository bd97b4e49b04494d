//! SASL authentication (RFC 4422).
//!
//! [`Authenticator`] is the server side and [`SaslCredentials`] the client side. The caller
//! supplies randomness and time to both.

mod authenticator;
mod bearer;
mod client_credentials;
mod denied;
mod jaas;
mod json_object;
mod key_refresh;
mod login;
mod mechanism;
mod plain;
mod scram;
mod secret;
mod token;
mod token_keys;
mod users;

pub use authenticator::{
    Authenticator, HandshakeOutcome, ReauthenticationOutcome, SaslOutcome, UnexpectedRequest,
};
pub use client_credentials::{AccessToken, ClientCredentials, InvalidTokenResponse, TokenRenewal};
pub use denied::SaslError;
pub use jaas::{JaasError, LoginModule};
pub use key_refresh::{KeyRefresh, RefreshIntervals};
pub use login::{ClientExchange, LoginError, SaslCredentials};
pub use mechanism::Mechanism;
pub use scram::{
    DelegationKey, DelegationToken, ITERATIONS_MAX, ITERATIONS_MIN, ScramCredential,
    ScramMechanism, ScramUsers, random_text,
};
pub use secret::Secret;
pub use token::{
    BearerToken, IdTokenRules, InvalidToken, TokenRules, UserClaims, expiry_s, signing_key,
};
pub use token_keys::{InvalidJwks, Jwks};
pub use users::Users;
