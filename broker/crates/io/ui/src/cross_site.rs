//! The cross-site rules of all hosts. No I/O.

use warp::http::HeaderMap;

/// What a request does, which determines who may send it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Loads a page that other sites may link to.
    Navigation,
    /// Any other read.
    Read,
    /// May change state.
    Write,
}

impl RequestKind {
    /// Returns the message of a 403 response, if any. `is_origin_allowed` decides for clients that
    /// send no `Sec-Fetch-Site`.
    #[must_use]
    pub fn rejection(self, headers: &HeaderMap, is_origin_allowed: bool) -> Option<&'static str> {
        let site = headers.get("sec-fetch-site");
        let is_own = site.map_or(is_origin_allowed, |it| it == "same-origin" || it == "none");
        if !is_own && self != Self::Navigation {
            return Some("Requests from other sites are not allowed. Open the page directly.");
        }
        // Another origin can set this header only after a CORS preflight, which is never granted.
        let lacks_header = headers.get("x-barnabas-ui").is_none_or(|it| it != "1");
        (self == Self::Write && lacks_header)
            .then_some("This request needs the header x-barnabas-ui: 1.")
    }
}
