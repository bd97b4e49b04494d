//! Who sent a request, as far as access and quotas depend on it.

use std::net::IpAddr;

use crate::Principal;

/// The sender of a request (`AuthorizableRequestContext`).
#[derive(Clone, Copy, Debug)]
pub struct Requester<'a> {
    /// Who the connection acts for.
    pub principal: &'a Principal,
    /// Where the connection comes from.
    pub address: IpAddr,
    /// The client's name for itself.
    pub client_id: Option<&'a str>,
}
