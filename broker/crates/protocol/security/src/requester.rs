//! Request identity for authorization and quotas.

use std::net::IpAddr;

use crate::Principal;

/// The sender of a request (`AuthorizableRequestContext`).
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    /// Principal of the connection.
    pub principal: &'a Principal,
    /// Client IP address.
    pub address: IpAddr,
    /// Client id from the request header.
    pub client_id: Option<&'a str>,
}
