//! A read-only web page for developers: topics, latest records and consumer lag.
//!
//! The page is served on loopback only. Producers control the displayed data, so it is rendered as
//! text, and the content security policy allows only the page's own script. Cross-site reads are
//! blocked.

mod excerpt;
mod groups;
mod records;
mod source;
mod topics;

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use barnabas_http::client::Url;
use barnabas_runtime::machine;
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, watch};
use warp::Filter;
use warp::http::{HeaderValue, StatusCode};
use warp::path::FullPath;
use warp::reply::{Reply, Response, with_status};

pub use crate::source::PageSource;

/// The default port.
const PORT: u16 = 9080;
const DOCUMENT: &str = include_str!("page.html");
/// Placeholder in the document for the per-response CSP nonce.
const NONCE: &str = "{nonce}";

/// The headers of every response.
const HEADERS: [(&str, &str); 4] = [
    ("cache-control", "no-store"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

#[derive(Debug)]
struct Page {
    node: Arc<dyn PageSource>,
    /// Serializes API requests.
    request_lock: Mutex<()>,
}

/// Serves the page on loopback until `stop` becomes true. The port defaults to 9080, or to a free
/// port if 9080 is in use. Returns the bound address and the server future.
///
/// # Errors
///
/// Fails if the port cannot be bound.
pub async fn serve(
    port: Option<u16>,
    node: Arc<dyn PageSource>,
    mut stop: watch::Receiver<bool>,
) -> io::Result<(SocketAddr, impl Future<Output = ()> + Send)> {
    let listener = bind(port).await?;
    let address = listener.local_addr()?;
    let stopped = async move {
        // The sender is dropped when the node stops.
        let _ = stop.wait_for(|stop| *stop).await;
    };
    let page = Arc::new(Page { node, request_lock: Mutex::default() });
    Ok((address, barnabas_http::serve(listener, routes(page), stopped)))
}

async fn bind(port: Option<u16>) -> io::Result<TcpListener> {
    let on = |port: u16| barnabas_http::bind((Ipv4Addr::LOCALHOST, port).into());
    match on(port.unwrap_or(PORT)).await {
        Err(error) if port.is_none() && error.kind() == ErrorKind::AddrInUse => on(0).await,
        bound => bound,
    }
}

fn routes(
    page: Arc<Page>,
) -> impl Filter<Extract = (impl Reply,), Error = warp::Rejection> + Clone {
    warp::get()
        .and(warp::path::full())
        .and(warp::header::optional::<String>("host"))
        .and(warp::header::optional::<String>("sec-fetch-site"))
        .then(move |path: FullPath, host: Option<String>, site: Option<String>| {
            let page = Arc::clone(&page);
            async move {
                let path = path.as_str();
                let mut response = match rejection_reason(path, host.as_deref(), site.as_deref()) {
                    Some(reason) => with_status(reason, StatusCode::FORBIDDEN).into_response(),
                    None => page.respond(path).await,
                };
                for (name, value) in HEADERS {
                    response.headers_mut().insert(name, HeaderValue::from_static(value));
                }
                response
            }
        })
}

/// Returns the reason to reject a request, if any. Non-local host names are rejected to prevent DNS
/// rebinding.
fn rejection_reason(path: &str, host: Option<&str>, site: Option<&str>) -> Option<&'static str> {
    let url = host.and_then(|host| Url::parse(&format!("http://{host}/")));
    if url.is_none_or(|url| !url.is_local()) {
        return Some("This page is only available on localhost.\n");
    }
    // Other sites may link to the page, but may not call the API.
    let is_own = matches!(site, None | Some("same-origin" | "none"));
    (path != "/" && !is_own).then_some("Cross-site requests are not allowed.\n")
}

impl Page {
    async fn respond(&self, path: &str) -> Response {
        if path == "/" {
            return document();
        }
        let segments: Vec<&str> = path.split('/').skip(1).collect();
        let node = &self.node;
        let _guard = self.request_lock.lock().await;
        match segments[..] {
            ["api", "topics"] => json(&machine::wait_for_disk(|| topics::list(node.as_ref()))),
            ["api", "topics", name, "records"] => newest_records(node.as_ref(), name),
            ["api", "groups"] => json(&groups::list(node).await),
            _ => StatusCode::NOT_FOUND.into_response(),
        }
    }
}

fn newest_records(node: &dyn PageSource, topic: &str) -> Response {
    let image = node.image();
    let Some(topic) = image.topics.by_name(topic) else {
        return with_status("Topic not found.\n", StatusCode::NOT_FOUND).into_response();
    };
    json(&machine::wait_for_disk(|| records::newest(node, topic)))
}

fn json(body: &impl Serialize) -> Response {
    warp::reply::json(body).into_response()
}

/// Renders the page with a new CSP nonce, which blocks injected scripts and styles.
fn document() -> Response {
    let nonce = format!("{:032x}", machine::random::<u128>());
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; \
         connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; \
         require-trusted-types-for 'script'; trusted-types 'none'"
    );
    #[expect(clippy::expect_used, reason = "the nonce has hexadecimal digits only")]
    let policy = HeaderValue::from_str(&policy).expect("visible ASCII");
    let mut response = warp::reply::html(DOCUMENT.replace(NONCE, &nonce)).into_response();
    response.headers_mut().insert("content-security-policy", policy);
    response
}

#[cfg(test)]
mod tests {
    use regex::Regex;

    use super::*;

    #[test]
    fn accepts_only_local_host_names() {
        for host in ["localhost:9080", "127.0.0.1:9080", "[::1]:81", "localhost"] {
            assert_eq!(rejection_reason("/", Some(host), None), None, "{host}");
        }
        for host in
            ["", "example.com:9080", "localhost.example.com", "127.0.0.1.example.com", "10.0.0.1"]
        {
            assert!(rejection_reason("/", Some(host), None).is_some(), "{host}");
        }
        assert!(rejection_reason("/", None, None).is_some());
    }

    #[test]
    fn allows_cross_site_links_but_not_api_requests() {
        let is_allowed =
            |path, site| rejection_reason(path, Some("localhost:9080"), Some(site)).is_none();
        assert!(
            is_allowed("/", "cross-site")
                && is_allowed("/", "none")
                && is_allowed("/api/topics", "same-origin")
        );
        assert!(
            !is_allowed("/api/topics", "cross-site") && !is_allowed("/api/groups", "same-site")
        );
    }

    #[test]
    fn document_loads_only_script_and_style_with_nonce() {
        for tag in ["<script", "<style"] {
            assert_eq!(DOCUMENT.matches(tag).count(), 1);
            assert!(DOCUMENT.contains(&format!("{tag} nonce=\"{NONCE}\">")), "{tag}");
        }
        let unsafe_attribute =
            Regex::new(r"<[^>]* (on[a-z]+|style|src|action)=").expect("well formed");
        assert_eq!(unsafe_attribute.find(DOCUMENT), None);
        // APIs that interpret text as markup or code.
        for forbidden in ["innerHTML", "outerHTML", "insertAdjacentHTML", "write(", "eval("] {
            assert!(!DOCUMENT.contains(forbidden), "{forbidden}");
        }
    }
}
