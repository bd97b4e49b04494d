//! Probing a new voter.

use std::io;
use std::sync::{Arc, Mutex};

use barnabas_client::{Credentials, SaslDialer};
use barnabas_metadata::image::Provenance;
use barnabas_metadata::level_record;
use barnabas_metadata::mixed::KafkaConflict;
use barnabas_metadata::record::{ConfigRecord, MetadataRecord, TopicRecord};
use barnabas_runtime::network::PeerStream;
use barnabas_security::sasl::{Mechanism, SaslCredentials, Secret};
use barnabas_wire::api::ApiVersionsResponse;
use barnabas_wire::api::add_raft_voter::Listener;
use barnabas_wire::api::api_versions::SupportedFeatureKey;
use barnabas_wire::{ApiKey, Decoder, RequestHeader, Uuid, encode_response};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::*;

/// Connects once.
#[derive(Debug)]
struct OneShotDialer(Mutex<Option<DuplexStream>>);

impl Dialer for OneShotDialer {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let stream = self.0.lock().unwrap().take();
        Box::pin(async move {
            let stream = stream.ok_or(io::ErrorKind::ConnectionRefused)?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}

/// Probes a voter that responds after 3 s and supports only `kraft.version`.
async fn probe(records: &[MetadataRecord]) -> Result<Request, VoterChanged> {
    let image = Image::from_records(records, Provenance::default());
    let image = ArcSwap::from_pointee(image.unwrap());
    let (near, mut far) = tokio::io::duplex(1 << 16);
    let password = Secret::new("pencil");
    let login = SaslCredentials { mechanism: Mechanism::Plain, user: "node".to_owned(), password };
    let inner = Arc::new(OneShotDialer(Mutex::new(Some(near))));
    let dialer = SaslDialer::wrap(inner, Some(&Credentials::Fixed(login)));
    let listener =
        Listener { name: "CONTROLLER".to_owned(), host: "anywhere".to_owned(), port: 9093 };
    let request = AddRaftVoterRequest {
        timeout_ms: 10_000,
        voter_id: 7,
        voter_directory_id: Uuid([1; 16]),
        listeners: vec![listener],
        ..AddRaftVoterRequest::default()
    };
    let serve = async move {
        let size = far.read_i32().await.unwrap();
        let mut frame = vec![0; usize::try_from(size).unwrap()];
        far.read_exact(&mut frame).await.unwrap();
        let header = RequestHeader::decode(&mut Decoder::new(frame.into())).unwrap();
        assert_eq!(header.api_key, ApiKey::ApiVersions);
        let name = KRAFT_VERSION.to_owned();
        let response = ApiVersionsResponse {
            supported_features: vec![SupportedFeatureKey { name, min_version: 0, max_version: 1 }],
            ..ApiVersionsResponse::default()
        };
        let (version, id) = (header.api_version, header.correlation_id);
        let frame = encode_response(ApiKey::ApiVersions, version, id, &response).unwrap();
        tokio::time::sleep(Duration::from_secs(3)).await;
        far.write_all(&frame.bytes).await.unwrap();
        let mut rest = Vec::new();
        far.read_to_end(&mut rest).await.unwrap();
        assert!(rest.is_empty(), "nothing else is sent");
    };
    let prepared = prepare_add_voter(dialer.as_ref(), &image, request, Duration::from_secs(10));
    let (requested, ()) = tokio::join!(prepared, serve);
    requested
}

#[tokio::test(start_paused = true)]
async fn rejects_voter_without_raised_extensions() {
    assert_eq!(
        Box::pin(probe(&[level_record(EXTENSIONS_FEATURE, 2)])).await.unwrap_err().code,
        ErrorCode::INVALID_REQUEST
    );
}

#[tokio::test(start_paused = true)]
async fn probes_slow_new_voter_without_credentials() {
    let requested = Box::pin(probe(&[level_record(EXTENSIONS_FEATURE, 0)])).await;
    let Ok(Request::AddVoter(requested)) = requested else { panic!("{requested:?}") };
    assert_eq!((requested.voter.kraft_version_min, requested.voter.kraft_version_max), (0, 1));
    assert!(
        (6_000..=7_000).contains(&requested.timeout_ms),
        "the probe counts against the timeout"
    );
}

#[tokio::test(start_paused = true)]
async fn rejects_kafka_voter_while_topic_is_tiered() {
    for (tiered, is_rejected) in [("true", true), ("false", false)] {
        let topic = TopicRecord { name: "t".into(), topic_id: Uuid([7; 16]) };
        let (name, value) = ("remote.storage.enable".to_owned(), Some(tiered.to_owned()));
        let config = ConfigRecord { resource_type: 2, resource_name: "t".to_owned(), name, value };
        let result = Box::pin(probe(&[topic.into(), config.into()])).await;
        let expected = is_rejected.then(|| KafkaConflict::Tiered("t".to_owned()).to_string());
        assert_eq!(result.err().and_then(|it| it.message), expected);
    }
}
