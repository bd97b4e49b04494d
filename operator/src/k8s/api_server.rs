//! Kubernetes client setup, timeouts and retry classification.

use std::time::Duration;

use futures::FutureExt;
use kube::client::AuthError;
use kube::core::{ApiResource, DynamicObject, NamespaceResourceScope, PartialObjectMeta, Status};
use kube::runtime::watcher;
use kube::{Api, Client, Config, Error, Resource};
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};

use crate::event::error_text;

/// Read timeout. The API server's own request timeout is one minute.
const READ_TIMEOUT: Duration = Duration::from_secs(90);
/// Duration of a watch request before it is resumed. Shorter than the read timeout, because an idle
/// watch may not even receive bookmarks. A broken connection is detected a few seconds after this
/// time.
const WATCH_SECONDS: u32 = 60;
/// Upper bound for `Retry-After` from the API server or a webhook.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);
/// Timeout of one availability probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(10);
/// Interval between availability probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Creates a client from the environment.
///
/// # Errors
///
/// Fails if the configuration is missing or invalid.
pub(crate) async fn client() -> Result<Client, Error> {
    let config = Config::infer().await.map_err(Error::InferConfig)?;
    Client::try_from(with_timeouts(config))
}

/// Sets a read timeout, without which kube would wait forever for a lost response.
fn with_timeouts(mut config: Config) -> Config {
    config.read_timeout = Some(READ_TIMEOUT);
    // Exclude idle time between requests from the timeout.
    config.reset_reader_on_write = true;
    // By default kube retries up to 15 times, which would delay error reports and other resources
    // for minutes.
    config.default_retry = false;
    config
}

/// Waits until the API server responds, logging the first failure.
///
/// # Errors
///
/// Fails on a non-retriable error, such as rejected credentials.
pub(crate) async fn wait_until_available(client: &Client) -> Result<(), Error> {
    let mut is_logged = false;
    loop {
        match within(PROBE_TIMEOUT, client.apiserver_version()).await {
            Ok(_) => return Ok(()),
            Err(error) if !is_retriable(&error) => return Err(error),
            Err(error) if !is_logged => {
                let error = error_text(&error);
                tracing::warn!(
                    error,
                    "cannot reach the API server; retrying. If this namespace denies egress, set \
                     the chart value egress.mode=always"
                );
                is_logged = true;
            }
            Err(_) => {}
        }
        sleep(PROBE_INTERVAL).await;
    }
}

/// Runs a request with a timeout. A timed-out request drops its connection.
///
/// # Errors
///
/// Fails if the request fails or times out.
pub(crate) fn within<T>(
    limit: Duration,
    response: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<T, Error>> {
    let timed_out = |_| Err(Error::Service("request timed out".into()));
    timeout(limit, response).map(move |response| response.unwrap_or_else(timed_out))
}

/// An API in a namespace, or in all.
pub(crate) fn api<K>(client: &Client, namespace: Option<&str>) -> Api<K>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + DeserializeOwned,
{
    namespace.map_or_else(
        || Api::all(client.clone()),
        |namespace| Api::namespaced(client.clone(), namespace),
    )
}

/// The metadata of an object of any kind. Each type that is watched or requested adds a copy of
/// kube's client code to the build, so prefer this one where the spec and status are not read.
pub(crate) type Metadata = PartialObjectMeta<DynamicObject>;

/// Like [`api`], for the metadata of `kind`.
pub(crate) fn metadata_api(
    client: &Client,
    namespace: Option<&str>,
    kind: &ApiResource,
) -> Api<Metadata> {
    namespace.map_or_else(
        || Api::all_with(client.clone(), kind),
        |namespace| Api::namespaced_with(client.clone(), namespace, kind),
    )
}

/// Returns the configuration shared by all watchers.
#[must_use]
pub(crate) fn watcher_config() -> watcher::Config {
    watcher::Config::default().timeout(WATCH_SECONDS)
}

/// Returns the `Retry-After` delay of an error, if any.
#[must_use]
pub(crate) fn retry_after_delay(response: &Status) -> Option<Duration> {
    let seconds = response.details.as_ref()?.retry_after_seconds;
    (seconds > 0).then(|| Duration::from_secs(seconds.into()).min(RETRY_AFTER_MAX))
}

/// Whether an error is retriable: the API server is overloaded, starting or unreachable.
#[must_use]
pub(crate) fn is_retriable(error: &Error) -> bool {
    match error {
        Error::Api(response) => response.code == 429 || response.code >= 500,
        // Missing credentials are permanent.
        Error::Service(error) => !error.is::<AuthError>(),
        Error::HyperError(_) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::StreamExt;
    use k8s_openapi::api::core::v1::Pod;
    use serde_json::json;
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufStream};
    use tokio::net::{TcpListener, TcpStream};
    use warp::Filter;
    use warp::http::StatusCode;

    use super::*;

    /// These tests need a socket, because they check the HTTP layers that `FakeApi` bypasses.
    async fn listen() -> (TcpListener, Client) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let config = with_timeouts(Config::new(address.parse().unwrap()));
        (listener, Client::try_from(config).unwrap())
    }

    #[tokio::test(start_paused = true)]
    async fn request_without_response_times_out() {
        let (_listener, client) = listen().await;
        let response = timeout(READ_TIMEOUT * 2, client.apiserver_version()).await;
        assert!(response.expect("the client should time out first").is_err());
    }

    #[tokio::test]
    async fn returns_rejection_immediately_with_retry_after() {
        let requests = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&requests);
        let busy = warp::any().map(move || {
            count.fetch_add(1, Ordering::Relaxed);
            let status = json!({
                "kind": "Status", "status": "Failure", "code": 429, "message": "too many requests",
                "details": {"retryAfterSeconds": 7},
            });
            let busy = StatusCode::TOO_MANY_REQUESTS;
            warp::reply::with_status(warp::reply::json(&status), busy)
        });
        let (listener, client) = listen().await;
        tokio::spawn(warp::serve(busy).incoming(listener).run());
        let error = client.apiserver_version().await.unwrap_err();
        assert_eq!(requests.load(Ordering::Relaxed), 1);
        let Error::Api(response) = &error else { panic!("{error}") };
        assert_eq!(retry_after_delay(response), Some(Duration::from_secs(7)));
        assert!(is_retriable(&error));
    }

    /// A mock API server without pods. Watches stay idle until their timeout.
    async fn serve_idle_watches(stream: TcpStream) -> std::io::Result<()> {
        let mut stream = BufStream::new(stream);
        loop {
            let mut line = String::new();
            stream.read_line(&mut line).await?;
            let seconds = line.split_once("timeoutSeconds=").map(|(_, rest)| {
                let digits = rest.split(|c: char| !c.is_ascii_digit()).next();
                digits.and_then(|digits| digits.parse().ok()).expect("parameter should be a number")
            });
            let is_watch = line.contains("watch=true");
            while line != "\r\n" {
                line.clear();
                if stream.read_line(&mut line).await? == 0 {
                    return Ok(());
                }
            }
            let head = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n";
            if is_watch {
                let head = format!("{head}Transfer-Encoding: chunked\r\n\r\n");
                stream.write_all(head.as_bytes()).await?;
                stream.flush().await?;
                tokio::time::sleep(Duration::from_secs(
                    seconds.expect("watch should set a timeout"),
                ))
                .await;
                stream.write_all(b"0\r\n\r\n").await?;
            } else {
                let list = r#"{"metadata": {"resourceVersion": "1"}, "items": []}"#;
                let response = format!("{head}Content-Length: {}\r\n\r\n{list}", list.len());
                stream.write_all(response.as_bytes()).await?;
            }
            stream.flush().await?;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn idle_watch_does_not_fail() {
        let (listener, client) = listen().await;
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve_idle_watches(stream));
            }
        });
        let mut events = watcher(api::<Pod>(&client, None), watcher_config()).boxed();
        let watched = async {
            while let Some(event) = events.next().await {
                event.expect("an idle watch must not fail");
            }
        };
        assert!(timeout(READ_TIMEOUT * 5, watched).await.is_err(), "the watch continues");
    }
}
