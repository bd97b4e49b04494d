//! Rejects plaintext requests and those that another site has started. No I/O.

use barnabas_http_api::{ApiError, ApiRequest};
use barnabas_ui::RequestKind;

/// `url` is the public origin, which differs from the `Host` header behind some proxies.
pub(super) fn check(request: &ApiRequest, url: Option<&str>) -> Result<(), ApiError> {
    let reject = |message: &str| Err(ApiError::new(403, message));
    if !request.is_encrypted {
        return reject("The console requires TLS. Use https://, also from a proxy.");
    }
    let is_origin_allowed = request.headers.get("origin").is_none_or(|origin| {
        *origin == request.base_url() || url.is_some_and(|it| origin == it.trim_end_matches('/'))
    });
    let is_page_load = matches!(request.path.as_str(), "/" | "/auth/callback")
        && request.header("sec-fetch-dest") == Some("document");
    let kind = match request.method.as_str() {
        "GET" | "HEAD" if is_page_load => RequestKind::Navigation,
        "GET" | "HEAD" => RequestKind::Read,
        _ => RequestKind::Write,
    };
    kind.rejection(&request.headers, is_origin_allowed).map_or(Ok(()), reject)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(method: &str, path: &str, headers: &[(&'static str, &str)]) -> bool {
        let mut request = ApiRequest::new(method.parse().unwrap(), path, "");
        for (name, value) in headers {
            request.headers.insert(*name, value.parse().unwrap());
        }
        assert!(check(&request, None).unwrap_err().message.contains("TLS"));
        request.is_encrypted = true;
        check(&request, Some("https://console.test/")).is_ok()
    }

    #[test]
    fn allows_other_sites_only_to_navigate() {
        for site in ["cross-site", "same-site"] {
            let to =
                |it| [("sec-fetch-site", site), ("sec-fetch-dest", it), ("x-barnabas-ui", "1")];
            for path in ["/", "/auth/callback"] {
                assert!(allows("GET", path, &to("document")));
                assert!(!allows("GET", path, &to("iframe")));
                assert!(!allows("POST", path, &to("document")));
            }
            for path in ["/api/topics", "/auth/oidc", "/auth/session"] {
                assert!(!allows("GET", path, &to("document")), "{path}");
            }
        }
    }

    #[test]
    fn requires_header_and_own_origin_for_posts() {
        assert!(!allows("POST", "/auth/login", &[("sec-fetch-site", "same-origin")]));
        let from = |it| allows("POST", "/auth/login", &[("origin", it), ("x-barnabas-ui", "1")]);
        assert!(from("https://console.test") && from("https://localhost"));
        assert!(!from("https://console.test:1") && !from("null"));
    }
}
