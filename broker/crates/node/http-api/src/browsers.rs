//! Protection against requests from web pages: cross-site request forgery and DNS rebinding.

use std::net::IpAddr;

use hyper::HeaderMap;
use hyper::header::{HOST, ORIGIN, REFERER};
use hyper::http::uri::Authority;

use crate::ApiError;

/// Rejects requests that another site's page has started. This applies with authentication too,
/// because browsers attach cached passwords and client certificates.
pub(crate) fn check_origin(headers: &HeaderMap) -> Result<(), ApiError> {
    let is_foreign = match headers.get("sec-fetch-site") {
        Some(site) => site != "none" && site != "same-origin",
        // Browsers send fetch metadata only to HTTPS and loopback origins.
        None => headers.contains_key(ORIGIN) || headers.contains_key(REFERER),
    };
    if is_foreign {
        let message = "Requests from web pages are not allowed. Call this API from a server, \
                       without Origin and Referer headers.";
        return Err(ApiError::new(403, message));
    }
    Ok(())
}

/// Rejects host names that a web site could point at this listener.
pub(crate) fn check_host(headers: &HeaderMap, allowed: &[String]) -> Result<(), ApiError> {
    let Some(host) = headers.get(HOST) else { return Ok(()) };
    let authority = Authority::try_from(host.as_bytes());
    if authority.is_ok_and(|it| is_allowed(&it.host().to_ascii_lowercase(), allowed)) {
        return Ok(());
    }
    let message = "The Host header is not allowed. Use an advertised host or an IP address, or \
                   add the name to the broker config http.api.allowed.hosts.";
    Err(ApiError::new(403, message))
}

fn is_allowed(host: &str, allowed: &[String]) -> bool {
    let is_safe = match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        // 0.0.0.0 and IPv4-mapped addresses reach loopback without fetch metadata.
        Ok(address) => !address.is_unspecified() && address == address.to_canonical(),
        // A name without a dot, such as a container's, cannot be registered.
        Err(_) => !host.contains('.') || host.ends_with(".localhost"),
    };
    let matches = |pattern: &String| match pattern.strip_prefix('*') {
        Some(suffix) => host.ends_with(suffix),
        None => host == pattern,
    };
    is_safe || allowed.iter().any(matches)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_wildcard_allows_every_host() {
        let headers = HeaderMap::from_iter([(HOST, "page.test".parse().unwrap())]);
        assert!(check_host(&headers, &[]).is_err());
        assert!(check_host(&headers, &["*".to_owned()]).is_ok());
    }
}
