//! Requests to the API server: its address, how long an answer may take, and when a refused request
//! may be repeated.

use std::time::Duration;

use futures::FutureExt;
use kube::client::AuthError;
use kube::core::{NamespaceResourceScope, Status};
use kube::runtime::watcher;
use kube::{Api, Client, Config, Error, Resource};
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};

use crate::event::error_text;

/// How long the API server may say nothing on a connection that waits for it. It gives up a request
/// after a minute itself.
const ANSWER_MAX: Duration = Duration::from_secs(90);
/// How many seconds a watch lasts before it is begun anew where it ended. Nothing has to happen in
/// that time, not even a bookmark has to come: silence must not be taken for a broken connection,
/// which is noticed a few seconds after the end.
const WATCH_SECONDS: u32 = 60;
/// The longest pause that the API server, or a webhook that it asks, can ask for.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// How long the API server may take to say that it is there, before it is asked again.
const HERE_MAX: Duration = Duration::from_secs(10);
/// How often it is asked that.
const HERE_EVERY: Duration = Duration::from_secs(1);

/// A client of the API server that the environment names.
///
/// # Errors
/// There is none, or its address or credentials cannot be used.
pub(crate) async fn client() -> Result<Client, Error> {
    let config = Config::infer().await.map_err(Error::InferConfig)?;
    Client::try_from(patient(config))
}

/// A lost answer ends a pass, not all work: kube itself would wait for it for ever.
fn patient(mut config: Config) -> Config {
    config.read_timeout = Some(ANSWER_MAX);
    // Otherwise the time between two requests on a connection would count.
    config.reset_reader_on_write = true;
    // Kube would retry up to 15 times before it returns a refusal. For minutes, nothing would be
    // reported, and other resources would wait.
    config.default_retry = false;
    config
}

/// Waits until the API server answers, and says once that it does not.
///
/// # Errors
/// It refuses this client, or is none.
pub(crate) async fn answers(client: &Client) -> Result<(), Error> {
    let mut is_logged = false;
    loop {
        match within(HERE_MAX, client.apiserver_version()).await {
            Ok(_) => return Ok(()),
            Err(error) if !may_pass(&error) => return Err(error),
            Err(error) if !is_logged => {
                let error = error_text(&error);
                tracing::warn!(error, "cannot reach the API server, trying again");
                is_logged = true;
            }
            Err(_) => {}
        }
        sleep(HERE_EVERY).await;
    }
}

/// The answer to a request, or an error if there is none in time. A request that hangs takes its
/// connection with it: the next one gets another.
///
/// # Errors
/// Those of the request, too.
pub(crate) fn within<T>(
    limit: Duration,
    answer: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<T, Error>> {
    let late = |_| Err(Error::Service("no answer in time".into()));
    timeout(limit, answer).map(move |answer| answer.unwrap_or_else(late))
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

/// How anything is watched.
#[must_use]
pub(crate) fn watching() -> watcher::Config {
    watcher::Config::default().timeout(WATCH_SECONDS)
}

/// How long the API server wants to be left alone, if it says so.
#[must_use]
pub(crate) fn asked_to_wait(answer: &Status) -> Option<Duration> {
    let seconds = answer.details.as_ref()?.retry_after_seconds;
    (seconds > 0).then(|| Duration::from_secs(seconds.into()).min(PAUSE_MAX))
}

/// Whether the same request may be taken later: the API server is busy, starts, or did not answer.
#[must_use]
pub(crate) fn may_pass(error: &Error) -> bool {
    match error {
        Error::Api(answer) => answer.code == 429 || answer.code >= 500,
        // Without credentials nothing is asked.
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

    #[tokio::test(start_paused = true)]
    async fn a_request_that_is_never_answered_fails() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let client = Client::try_from(patient(Config::new(address.parse().unwrap()))).unwrap();
        let answer = timeout(ANSWER_MAX * 2, client.apiserver_version()).await;
        assert!(answer.expect("it is waited for").is_err());
    }

    #[tokio::test]
    async fn a_refusal_is_returned_at_once_with_the_pause_that_it_asks_for() {
        let asked = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&asked);
        let busy = warp::any().map(move || {
            count.fetch_add(1, Ordering::Relaxed);
            let status = json!({
                "kind": "Status", "status": "Failure", "code": 429, "message": "too many requests",
                "details": {"retryAfterSeconds": 7},
            });
            let busy = StatusCode::TOO_MANY_REQUESTS;
            warp::reply::with_status(warp::reply::json(&status), busy)
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(warp::serve(busy).incoming(listener).run());
        let client = Client::try_from(patient(Config::new(address.parse().unwrap()))).unwrap();
        let error = client.apiserver_version().await.unwrap_err();
        assert_eq!(asked.load(Ordering::Relaxed), 1);
        let Error::Api(answer) = &error else { panic!("{error}") };
        assert_eq!(asked_to_wait(answer), Some(Duration::from_secs(7)));
        assert!(may_pass(&error));
    }

    /// An API server without pods. Its watches say nothing until they end when they were asked to.
    async fn quiet(stream: TcpStream) -> std::io::Result<()> {
        let mut stream = BufStream::new(stream);
        loop {
            let mut line = String::new();
            stream.read_line(&mut line).await?;
            let seconds = line.split_once("timeoutSeconds=").map(|(_, rest)| {
                let digits = rest.split(|c: char| !c.is_ascii_digit()).next();
                digits.and_then(|digits| digits.parse().ok()).expect("a number")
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
                tokio::time::sleep(Duration::from_secs(seconds.expect("it has an end"))).await;
                stream.write_all(b"0\r\n\r\n").await?;
            } else {
                let list = r#"{"metadata": {"resourceVersion": "1"}, "items": []}"#;
                let answer = format!("{head}Content-Length: {}\r\n\r\n{list}", list.len());
                stream.write_all(answer.as_bytes()).await?;
            }
            stream.flush().await?;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_watch_without_events_is_not_broken() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(quiet(stream));
            }
        });
        let client = Client::try_from(patient(Config::new(address.parse().unwrap()))).unwrap();
        let mut events = watcher(api::<Pod>(&client, None), watching()).boxed();
        let watched = async {
            while let Some(event) = events.next().await {
                event.expect("silence is no failure");
            }
        };
        assert!(timeout(ANSWER_MAX * 5, watched).await.is_err(), "it goes on");
    }
}
