//! Decides which requests the loopback server accepts.

use barnabas_http::client::Url;
use barnabas_security::sasl::Secret;
use warp::http::{HeaderMap, StatusCode};

use crate::cross_site::RequestKind;
use crate::routes;

/// Which local users may call the API. The static files contain no cluster data and need no token.
#[derive(Debug)]
pub enum Access {
    /// Any local user. Only suitable for a cluster without authentication.
    Open,
    /// Requires this bearer token. A cookie would also be sent to every other port of localhost.
    Token(Secret),
}

impl Access {
    /// Returns the response that rejects a request, if any. Non-local host names are rejected to
    /// prevent DNS rebinding.
    pub(crate) fn rejection(
        &self,
        path: &str,
        headers: &HeaderMap,
    ) -> Option<(StatusCode, &'static str)> {
        let header = |name: &str| headers.get(name).map(|it| it.to_str().unwrap_or_default());
        let url = header("host").and_then(|host| Url::parse(&format!("http://{host}/")));
        if url.is_none_or(|url| !url.is_local()) {
            return Some((StatusCode::FORBIDDEN, "This page is only available on localhost.\n"));
        }
        let kind = match routes::find(path) {
            Some((route, _)) if route.method != "GET" => RequestKind::Write,
            None if path == "/" => RequestKind::Navigation,
            _ => RequestKind::Read,
        };
        if let Some(message) = kind.rejection(headers, true) {
            return Some((StatusCode::FORBIDDEN, message));
        }
        let Self::Token(token) = self else { return None };
        let given = header("authorization").and_then(|value| value.strip_prefix("Bearer "));
        let is_allowed = !path.starts_with("/api/") || given.is_some_and(|given| token.is(given));
        let message = "Open the full link that barnabas ui printed. Each run has a new token.\n";
        (!is_allowed).then_some((StatusCode::UNAUTHORIZED, message))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: (&str, &str) = ("host", "localhost:9080");

    fn status(access: &Access, path: &str, headers: &[(&'static str, &str)]) -> u16 {
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            map.insert(*name, value.parse().unwrap());
        }
        access.rejection(path, &map).map_or(200, |(status, _)| status.as_u16())
    }

    #[test]
    fn accepts_only_local_host_names() {
        for host in ["localhost:9080", "127.0.0.1:9080", "[::1]:81", "localhost"] {
            assert_eq!(status(&Access::Open, "/", &[("host", host)]), 200, "{host}");
        }
        for host in
            ["", "example.com:9080", "localhost.example.com", "127.0.0.1.example.com", "10.0.0.1"]
        {
            assert_eq!(status(&Access::Open, "/", &[("host", host)]), 403, "{host}");
        }
        assert_eq!(status(&Access::Open, "/", &[]), 403);
    }

    #[test]
    fn allows_cross_site_links_but_not_api_requests() {
        for (path, site, expected) in [
            ("/", "cross-site", 200),
            ("/", "none", 200),
            ("/api/cluster", "same-origin", 200),
            ("/api/cluster", "cross-site", 403),
            ("/api/acls", "same-site", 403),
        ] {
            let headers = [HOST, ("sec-fetch-site", site)];
            assert_eq!(status(&Access::Open, path, &headers), expected, "{path} {site}");
        }
    }

    #[test]
    fn post_routes_require_csrf_header() {
        for path in ["/api/actions/produce", "/api/topics/a/scan"] {
            assert_eq!(status(&Access::Open, path, &[HOST]), 403);
            assert_eq!(status(&Access::Open, path, &[HOST, ("x-barnabas-ui", "1")]), 200);
        }
    }

    #[test]
    fn api_requires_exact_token() {
        let access = Access::Token(Secret::new("abc"));
        let with = |value| status(&access, "/api/cluster", &[HOST, ("authorization", value)]);
        assert_eq!(with("Bearer abc"), 200);
        assert_eq!(["Bearer ", "Bearer ab", "Bearer abcd", "abc"].map(with), [401; 4]);
        assert_eq!(status(&access, "/api/cluster", &[HOST]), 401);
        assert_eq!(status(&access, "/app.js", &[HOST]), 200);
    }
}
