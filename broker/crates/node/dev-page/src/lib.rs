//! A page for a developer: topics, newest records, groups with their lag. It changes nothing.
//!
//! Only this machine is served. Whoever can produce writes what is shown here, so that the page
//! makes text of it, and the browser runs no script but the page's own. Other sites in the same
//! browser can read nothing.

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

/// Where the page is unless the port is taken.
const PORT: u16 = 9080;
/// The whole page.
const DOCUMENT: &str = include_str!("page.html");
/// Stands in the document where the nonce of a response belongs.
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
    /// Answers are made one at a time, however many browsers ask.
    turn: Mutex<()>,
}

/// Serves the page on a port of this machine until `stop` turns true. Without a port it is 9080 or,
/// if that is taken, a free one. Returns the address at once, and a future that ends with the page.
///
/// # Errors
/// Those of the operating system, mostly that the port is taken.
pub async fn serve(
    port: Option<u16>,
    node: Arc<dyn PageSource>,
    mut stop: watch::Receiver<bool>,
) -> io::Result<(SocketAddr, impl Future<Output = ()> + Send)> {
    let listener = bind(port).await?;
    let address = listener.local_addr()?;
    let stopped = async move {
        // An error means that the sender is gone, and so is the node.
        let _ = stop.wait_for(|stop| *stop).await;
    };
    let page = Arc::new(Page { node, turn: Mutex::default() });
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
                let mut response = match refusal(path, host.as_deref(), site.as_deref()) {
                    Some(reason) => with_status(reason, StatusCode::FORBIDDEN).into_response(),
                    None => page.answer(path).await,
                };
                for (name, value) in HEADERS {
                    response.headers_mut().insert(name, HeaderValue::from_static(value));
                }
                response
            }
        })
}

/// Why a browser that asks like that gets nothing. Any name but this machine's own may have been
/// pointed here by the owner of a hostile site (DNS rebinding).
fn refusal(path: &str, host: Option<&str>, site: Option<&str>) -> Option<&'static str> {
    let url = host.and_then(|host| Url::parse(&format!("http://{host}/")));
    if url.is_none_or(|url| !url.is_local()) {
        return Some("This page is for its own machine: ask for localhost.\n");
    }
    // A link on another site may lead to the page, but no other site may ask for data.
    let is_own = matches!(site, None | Some("same-origin" | "none"));
    (path != "/" && !is_own).then_some("Another site asked for this.\n")
}

impl Page {
    async fn answer(&self, path: &str) -> Response {
        if path == "/" {
            return document();
        }
        let segments: Vec<&str> = path.split('/').skip(1).collect();
        let node = &self.node;
        let _turn = self.turn.lock().await;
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
        return with_status("There is no such topic.\n", StatusCode::NOT_FOUND).into_response();
    };
    json(&machine::wait_for_disk(|| records::newest(node, topic)))
}

fn json(answer: &impl Serialize) -> Response {
    warp::reply::json(answer).into_response()
}

/// The page, with a script and a style that no injected element can pass for.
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
    fn only_this_machine_s_own_names_lead_to_the_page() {
        for host in ["localhost:9080", "127.0.0.1:9080", "[::1]:81", "localhost"] {
            assert_eq!(refusal("/", Some(host), None), None, "{host}");
        }
        for host in
            ["", "example.com:9080", "localhost.example.com", "127.0.0.1.example.com", "10.0.0.1"]
        {
            assert!(refusal("/", Some(host), None).is_some(), "{host}");
        }
        assert!(refusal("/", None, None).is_some());
    }

    #[test]
    fn other_sites_may_link_to_the_page_but_not_ask_for_data() {
        let ask = |path, site| refusal(path, Some("localhost:9080"), Some(site)).is_none();
        assert!(ask("/", "cross-site") && ask("/", "none") && ask("/api/topics", "same-origin"));
        assert!(!ask("/api/topics", "cross-site") && !ask("/api/groups", "same-site"));
    }

    #[test]
    fn every_script_and_style_has_the_nonce_and_nothing_else_is_asked_for() {
        for tag in ["<script", "<style"] {
            assert_eq!(DOCUMENT.matches(tag).count(), 1);
            assert!(DOCUMENT.contains(&format!("{tag} nonce=\"{NONCE}\">")), "{tag}");
        }
        let asks = Regex::new(r"<[^>]* (on[a-z]+|style|src|action)=").expect("well formed");
        assert_eq!(asks.find(DOCUMENT), None);
        // What makes markup of text.
        for forbidden in ["innerHTML", "outerHTML", "insertAdjacentHTML", "write(", "eval("] {
            assert!(!DOCUMENT.contains(forbidden), "{forbidden}");
        }
    }
}
