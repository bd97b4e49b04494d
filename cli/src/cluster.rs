//! A Kafka cluster, asked by a person: each request goes to the broker that can answer it.

mod ages;
mod configs;
mod directories;
mod metadata;
mod offsets;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_runtime::network::Dialer;
use barnabas_security::SecurityProtocol;
use barnabas_wire::api::{FindCoordinatorRequest, MetadataRequest};
use barnabas_wire::{ErrorCode, Request, VersionRange};
use tokio::time::{Instant, sleep};

pub(crate) use configs::{Change, Resource, ResourceKind};
pub(crate) use metadata::Metadata;
pub(crate) use offsets::{EARLIEST, Isolation, LATEST, Partition};

use crate::advice::Cause;
use crate::error::{Error, Refusal, Result};
use crate::properties::address;
use crate::reasons::{Reason, Reasons};

/// How long a connection may take to come about, login included.
const SETUP_MAX: Duration = Duration::from_secs(10);
/// How long an answer may take: longer than the time-out inside the requests.
const ANSWER_MAX: Duration = Duration::from_secs(30);
/// The time-out inside requests that change something, ms.
pub(crate) const CHANGE_MS: i32 = 20_000;
/// How long a cluster may need to settle, after an election for example.
const SETTLE_MAX: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(100);
/// `FindCoordinatorRequest.key_type` of a group.
const GROUP: i8 = 0;

/// Connections to the brokers of one cluster.
pub(crate) struct Cluster {
    peers: Peers,
    reasons: Arc<Reasons>,
    bootstrap: Vec<PeerAddress>,
    /// Only for advice in errors.
    protocol: SecurityProtocol,
}

impl Cluster {
    /// The cluster behind the first of these addresses that answers.
    pub(crate) fn new(dialer: Arc<dyn Dialer>, bootstrap: &[String]) -> Result<Self> {
        let reasons = Arc::new(Reasons::new(dialer));
        let place = |(number, text): (i32, &String)| {
            let (host, port) = address(text)?;
            Ok(PeerAddress { id: -number, host, port })
        };
        let bootstrap = (1..).zip(bootstrap).map(place).collect::<Result<Vec<_>>>()?;
        let dialer: Arc<dyn Dialer> = reasons.clone();
        let peers = Peers::new(dialer, "barnabas".to_owned()).with_setup_limit(SETUP_MAX);
        Ok(Self { peers, reasons, bootstrap, protocol: SecurityProtocol::Plaintext })
    }

    /// The same cluster, whose dialer connects with this protocol.
    pub(crate) fn with_protocol(self, protocol: SecurityProtocol) -> Self {
        Self { protocol, ..self }
    }

    /// Asks a broker, in the highest version that both sides know.
    pub(crate) async fn ask<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        request: R,
    ) -> Result<R::Response> {
        let answer = self.peers.call(to, request, ANSWER_MAX).await;
        answer.map_err(|error| self.explain(to, error))
    }

    /// Asks a broker, in a version of the range.
    pub(crate) async fn ask_in<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        min: i16,
        max: i16,
        request: R,
    ) -> Result<R::Response> {
        let versions = VersionRange { min, max };
        let answer = self.peers.call_in(to, versions, request, ANSWER_MAX).await;
        answer.map_err(|error| self.explain(to, error))
    }

    /// Asks the first broker that can be reached: for what every broker can answer.
    pub(crate) async fn ask_any<R: Request + Clone + Send + 'static>(
        &self,
        request: R,
    ) -> Result<R::Response> {
        let VersionRange { min, .. } = R::KEY.versions();
        self.ask_any_in(min, R::KEY.latest_stable_version(), request).await
    }

    /// The same in a version of the range.
    pub(crate) async fn ask_any_in<R: Request + Clone + Send + 'static>(
        &self,
        min: i16,
        max: i16,
        request: R,
    ) -> Result<R::Response> {
        let mut failure = Error::Usage("no address of a broker is known: set --bootstrap".into());
        for to in &self.bootstrap {
            match self.ask_in(to, min, max, request.clone()).await {
                Err(error @ Error::Unreachable { .. }) => failure = error,
                answer => return answer,
            }
        }
        Err(failure)
    }

    /// The broker that changes topics and users. With ZooKeeper, only the controller does; with
    /// KRaft, each passes such requests on.
    pub(crate) async fn controller(&self) -> Result<PeerAddress> {
        let metadata = self.metadata(Some(&[])).await?;
        let any = || metadata.brokers.values().next().cloned();
        let found = metadata.controller.clone().or_else(any);
        found.ok_or_else(|| Error::Failed("no broker serves: try again in a moment".to_owned()))
    }

    /// The brokers, with these topics, or with all of them. Topics that do not exist are not
    /// created.
    pub(crate) async fn metadata(&self, topics: Option<&[String]>) -> Result<Metadata> {
        let request = MetadataRequest {
            topics: topics.map(metadata::by_name),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        Ok(Metadata::from(self.ask_any(request).await?))
    }

    /// Waits until new topics can be used: each broker hears of them by itself, a moment after
    /// their creation, and so does each leader.
    pub(crate) async fn await_topics(&self, names: &[String]) -> Result<()> {
        let metadata = settle(async || {
            let metadata = self.metadata(Some(names)).await?;
            let is_absent =
                |name: &&String| metadata.topic(name).is_err_and(|error| error.exit_code() == 3);
            match names.iter().find(is_absent) {
                Some(name) => Err(leaderless(name, 0)),
                None => Ok(metadata),
            }
        })
        .await?;
        let mut wanted = BTreeMap::new();
        for name in names {
            // Whoever may create topics need not be allowed to see them.
            let Ok(topic) = metadata.topic(name) else { continue };
            let partitions = topic.partitions.iter();
            wanted.extend(partitions.map(|it| ((name.clone(), it.partition_index), LATEST)));
        }
        self.offsets(&metadata, &wanted, Isolation::Uncommitted).await.map(|_| ())
    }

    /// The broker that coordinates a group.
    pub(crate) async fn coordinator(&self, group: &str) -> Result<PeerAddress> {
        let request = FindCoordinatorRequest {
            key_type: GROUP,
            coordinator_keys: vec![group.to_owned()],
            ..FindCoordinatorRequest::default()
        };
        settle(async || {
            let answer = self.ask_any_in(4, 6, request.clone()).await?;
            let found = answer.coordinators.into_iter().next();
            let found = found.ok_or_else(|| Error::Failed("an empty answer".to_owned()))?;
            Refusal::unless_none(group, found.error_code, found.error_message)?;
            let port = metadata::port(found.port)?;
            Ok(PeerAddress { id: found.node_id, host: found.host, port })
        })
        .await
    }

    fn explain(&self, to: &PeerAddress, error: PeerError) -> Error {
        let address = format!("{}:{}", to.host, to.port);
        let recorded = |cause: Cause| {
            let reason = self.reasons.of(&to.host, to.port);
            let Reason { text, cause } =
                reason.unwrap_or_else(|| Reason { text: error.to_string(), cause });
            (text, cause.advice(self.protocol))
        };
        match error {
            PeerError::Unreachable(_) => {
                let (reason, advice) = recorded(Cause::Network);
                Error::Unreachable { address, reason, advice }
            }
            PeerError::Timeout(limit) if limit == SETUP_MAX => {
                let causes = [Cause::Network, Cause::Protocol];
                let advice = causes.map(|cause| cause.advice(self.protocol)).join(" ");
                Error::Unreachable { address, reason: error.to_string(), advice }
            }
            PeerError::Disconnected | PeerError::Frame(_) => {
                let (reason, advice) = recorded(Cause::Protocol);
                Error::Unanswered { address, reason: format!("{reason}\n{advice}") }
            }
            PeerError::Unsupported(key) => Error::Unsupported(format!(
                "{address} and this program have no version of {} in common: update the older one",
                key.name()
            )),
            error => Error::Unanswered { address, reason: error.to_string() },
        }
    }
}

/// Repeats what may succeed in a moment.
pub(crate) async fn settle<T>(mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = Instant::now() + SETTLE_MAX;
    loop {
        let outcome = attempt().await;
        let is_final = !outcome.as_ref().is_err_and(Error::is_transient);
        if is_final || Instant::now() >= deadline {
            return outcome;
        }
        sleep(PAUSE).await;
    }
}

/// What a partition without a leader is refused with.
fn leaderless(topic: &str, partition: i32) -> Error {
    let what = format!("{topic}-{partition}");
    let message = "the partition has no leader".to_owned();
    Refusal { what, code: ErrorCode::LEADER_NOT_AVAILABLE, message }.into()
}

#[cfg(test)]
mod tests {
    use std::io;

    use barnabas_runtime::network::PeerStream;
    use barnabas_wire::api::api_versions::ApiVersion;
    use barnabas_wire::api::{ApiVersionsResponse, MetadataResponse};
    use barnabas_wire::{ApiKey, Decoder, RequestHeader, encode_response};
    use futures::future::BoxFuture;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::metadata::tests::response;
    use super::*;

    /// Hosts of which only `up` is there.
    #[derive(Debug)]
    struct Hosts;

    impl Dialer for Hosts {
        fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
            let is_up = host == "up";
            Box::pin(async move {
                if !is_up {
                    return Err(io::Error::other("the cable is cut"));
                }
                let (near, far) = duplex(1 << 16);
                tokio::spawn(serve(far));
                Ok(Box::new(near) as Box<dyn PeerStream>)
            })
        }
    }

    /// Answers ApiVersions and Metadata, until the client hangs up.
    async fn serve(mut stream: DuplexStream) {
        while let Ok(size) = stream.read_u32().await {
            let mut frame = vec![0; usize::try_from(size).unwrap()];
            stream.read_exact(&mut frame).await.unwrap();
            let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
            let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
            let answer = if key == ApiKey::ApiVersions {
                let api = ApiVersion { api_key: 3, min_version: 0, max_version: 12 };
                let answer =
                    ApiVersionsResponse { api_keys: vec![api], ..ApiVersionsResponse::default() };
                encode_response(key, version, id, &answer)
            } else {
                let answer: MetadataResponse = response(&[2]);
                encode_response(key, version, id, &answer)
            };
            stream.write_all(&answer.unwrap().bytes).await.unwrap();
        }
    }

    fn cluster(hosts: &[&str]) -> Cluster {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        Cluster::new(Arc::new(Hosts), &hosts).unwrap()
    }

    #[tokio::test]
    async fn the_first_broker_that_is_there_is_asked() {
        let metadata = cluster(&["down", "up"]).metadata(None).await.unwrap();
        assert_eq!(metadata.leader("t", 0).unwrap().host, "b2");
    }

    #[tokio::test]
    async fn the_controller_changes_topics() {
        assert_eq!(cluster(&["up"]).controller().await.unwrap().host, "b2");
    }

    #[tokio::test]
    async fn an_error_contains_the_reason_of_the_failure() {
        let error = cluster(&["down"]).metadata(None).await.unwrap_err();
        let text = error.to_string();
        assert!(text.starts_with("cannot connect to down:9092: the cable is cut"), "{text}");
        assert_eq!(error.exit_code(), 1);
    }

    #[tokio::test]
    async fn what_a_broker_does_not_know_is_named() {
        let error = cluster(&["up"]).coordinator("g").await.unwrap_err().to_string();
        assert!(error.contains("FindCoordinator"), "{error}");
    }
}
