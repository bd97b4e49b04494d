//! The client against a peer that answers what a test scripts, and against hostile ones.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::api_versions::{ApiVersion, ApiVersionsResponse, FinalizedFeatureKey};
use barnabas_wire::api::create_acls::{AclCreationResult, CreateAclsResponse};
use barnabas_wire::api::create_topics::{CreatableTopicResult, CreateTopicsResponse};
use barnabas_wire::api::metadata::{MetadataResponse, MetadataResponseBroker};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, Uuid, encode_response};
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::{AclEntry, Admin, Error, NewTopic, Transport};

#[tokio::test]
async fn each_topic_has_its_own_answer() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        answer_versions(&mut stream).await;
        let header = request(&mut stream).await;
        assert_eq!(header.api_key, ApiKey::CreateTopics);
        let refused = CreatableTopicResult {
            name: "old".to_owned(),
            error_code: ErrorCode::TOPIC_ALREADY_EXISTS,
            error_message: Some("it is there".to_owned()),
            ..CreatableTopicResult::default()
        };
        let created = CreatableTopicResult {
            name: "new".to_owned(),
            topic_id: Uuid([7; 16]),
            ..CreatableTopicResult::default()
        };
        let response = CreateTopicsResponse { topics: vec![refused, created], throttle_time_ms: 0 };
        let frame =
            encode_response(header.api_key, header.api_version, header.correlation_id, &response);
        stream.write_all(&frame.unwrap().bytes).await.unwrap();
    });
    let answers = admin.create_topics(&[topic("old"), topic("new")]).await.unwrap();
    served.await.unwrap();
    assert_eq!(answers["new"], Ok(Uuid([7; 16])));
    let refusal = answers["old"].clone().unwrap_err();
    assert_eq!(refusal.to_string(), "TOPIC_ALREADY_EXISTS: it is there");
}

#[tokio::test]
async fn an_absurd_length_is_refused_and_the_next_call_connects_anew() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        request(&mut stream).await;
        stream.write_all(&i32::MAX.to_be_bytes()).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        answer_versions(&mut stream).await;
    });
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::TooLarge(_)), "{error}");
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::Unsupported(ApiKey::Metadata)), "{error}");
    served.await.unwrap();
}

/// A peer that announces the largest answer and never sends it.
async fn staller() -> Admin {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        answer_versions_of(&mut stream, 3, 12).await;
        request(&mut stream).await;
        stream.write_all(&(8_i32 << 20).to_be_bytes()).await.unwrap();
        sleep(Duration::from_secs(3600)).await;
    });
    admin
}

/// A peer that knows so many brokers, of which each takes some 70 bytes.
async fn server_of(brokers: i32) -> Admin {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        answer_versions_of(&mut stream, 3, 12).await;
        let header = request(&mut stream).await;
        let broker = |node_id: i32| MetadataResponseBroker {
            node_id,
            host: format!("events-brokers-{node_id}.events-brokers.kafka.svc"),
            ..MetadataResponseBroker::default()
        };
        let brokers = (0..brokers).map(broker).collect();
        answer(&mut stream, &header, &MetadataResponse { brokers, ..Default::default() }).await;
    });
    admin
}

#[tokio::test(start_paused = true)]
async fn a_large_answer_that_never_ends_holds_up_large_ones_for_a_moment_only() {
    let (stalled, other) = (staller().await, server_of(20_000).await);
    let stalled = tokio::spawn(async move { stalled.metadata(&[]).await });
    sleep(Duration::from_secs(1)).await;
    assert_eq!(other.metadata(&[]).await.unwrap().brokers.len(), 20_000);
    assert!(matches!(stalled.await.unwrap(), Err(Error::Io { .. })));
}

#[tokio::test]
async fn a_large_answer_that_never_ends_does_not_hold_up_ordinary_ones() {
    let (stalled, other) = (staller().await, server_of(5_000).await);
    let stalled = tokio::spawn(async move { stalled.metadata(&[]).await });
    assert_eq!(other.metadata(&[]).await.unwrap().brokers.len(), 5_000);
    assert!(!stalled.is_finished());
}

#[tokio::test]
async fn a_peer_that_hangs_up_is_an_error() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        drop(listener.accept().await.unwrap());
    });
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::Io { .. }), "{error}");
    served.await.unwrap();
}

#[tokio::test]
async fn a_question_to_a_broker_that_has_gone_is_asked_of_another() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        for answers in [1, 1] {
            let (mut stream, _) = listener.accept().await.unwrap();
            answer_versions_of(&mut stream, 3, 12).await;
            for _ in 0..answers {
                let header = request(&mut stream).await;
                let response = MetadataResponse::default();
                let (key, version) = (header.api_key, header.api_version);
                let frame = encode_response(key, version, header.correlation_id, &response);
                stream.write_all(&frame.unwrap().bytes).await.unwrap();
            }
        }
    });
    assert!(admin.metadata(&[]).await.unwrap().brokers.is_empty());
    assert!(admin.metadata(&[]).await.unwrap().brokers.is_empty());
    served.await.unwrap();
}

#[tokio::test]
async fn the_controllers_show_on_how_many_brokers_they_place_replicas() {
    let asked = async |level: i16, refused: ErrorCode| {
        let (listener, admin) = peer().await;
        let served = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let apis = [(ApiKey::ApiVersions, 3), (ApiKey::CreateTopics, 7)];
            let feature = FinalizedFeatureKey {
                name: "metadata.version".to_owned(),
                max_version_level: level,
                min_version_level: level,
            };
            let versions = ApiVersionsResponse {
                api_keys: apis.map(|(key, version)| api(key as i16, version, version)).into(),
                finalized_features: vec![feature],
                ..ApiVersionsResponse::default()
            };
            let result = CreatableTopicResult { error_code: refused, ..Default::default() };
            let topics = CreateTopicsResponse { topics: vec![result], throttle_time_ms: 0 };
            for _ in 0..2 {
                let header = request(&mut stream).await;
                answer(&mut stream, &header, &versions).await;
            }
            if level >= 30 {
                let header = request(&mut stream).await;
                answer(&mut stream, &header, &topics).await;
            }
        });
        let is_limited = admin.places_on_at_most(2).await.unwrap();
        served.await.unwrap();
        is_limited
    };
    assert!(!asked(30, ErrorCode::NONE).await);
    assert!(asked(30, ErrorCode::INVALID_REPLICATION_FACTOR).await);
    assert!(asked(29, ErrorCode::NONE).await, "it cannot be kept from any");
}

#[tokio::test]
async fn a_refused_acl_is_that_of_its_user() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let header = request(&mut stream).await;
        let api_keys = vec![api(ApiKey::CreateAcls as i16, 1, 3)];
        answer(&mut stream, &header, &ApiVersionsResponse { api_keys, ..Default::default() }).await;
        let header = request(&mut stream).await;
        let refused = AclCreationResult {
            error_code: ErrorCode::INVALID_REQUEST,
            error_message: Some("no such resource".to_owned()),
        };
        let results = vec![refused, AclCreationResult::default(), AclCreationResult::default()];
        answer(&mut stream, &header, &CreateAclsResponse { throttle_time_ms: 0, results }).await;
    });
    let acl = |resource_name: &str| AclEntry {
        resource_type: 2,
        resource_name: resource_name.to_owned(),
        pattern_type: 3,
        host: "*".to_owned(),
        operation: 3,
        permission_type: 3,
    };
    let acls = [("bad", "a"), ("bad", "b"), ("good", "a")];
    let acls = acls.map(|(user, topic)| (user.to_owned(), acl(topic)));
    let answers = admin.create_acls(&acls).await.unwrap();
    served.await.unwrap();
    assert_eq!(answers["good"], Ok(()));
    assert_eq!(answers["bad"].clone().unwrap_err().message, "no such resource");
}

#[tokio::test]
async fn whether_brokers_know_tls_shows_in_their_apis() {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        // The first answer is for the connection itself.
        for more in [ApiKey::Metadata, ApiKey::Metadata, ApiKey::SaslHandshake] {
            let header = request(&mut stream).await;
            let api_keys = vec![api(ApiKey::ApiVersions as i16, 0, 4), api(more as i16, 0, 1)];
            let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
            answer(&mut stream, &header, &response).await;
        }
    });
    assert!(!admin.knows_tls().await.unwrap());
    assert!(admin.knows_tls().await.unwrap());
}

async fn peer() -> (TcpListener, Admin) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let admin = Admin::new(listener.local_addr().unwrap().to_string(), Transport::default());
    (listener, admin)
}

fn topic(name: &str) -> NewTopic {
    NewTopic {
        name: name.to_owned(),
        partitions: 1,
        replicas: 1,
        configs: BTreeMap::new(),
        assignment: Vec::new(),
    }
}

async fn request(stream: &mut TcpStream) -> RequestHeader {
    let size = stream.read_i32().await.unwrap();
    let mut body = vec![0; usize::try_from(size).unwrap()];
    stream.read_exact(&mut body).await.unwrap();
    RequestHeader::decode(&mut Decoder::new(Bytes::from(body))).unwrap()
}

/// The peer speaks CreateTopics 5 to 7, nothing else.
async fn answer_versions(stream: &mut TcpStream) {
    answer_versions_of(stream, 19, 7).await;
}

/// The peer speaks one API, in versions up to `max_version`.
async fn answer_versions_of(stream: &mut TcpStream, api_key: i16, max_version: i16) {
    let header = request(stream).await;
    assert_eq!(header.api_key, ApiKey::ApiVersions);
    let api_keys = vec![api(api_key, 5, max_version)];
    let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
    answer(stream, &header, &response).await;
}

fn api(api_key: i16, min_version: i16, max_version: i16) -> ApiVersion {
    ApiVersion { api_key, min_version, max_version }
}

async fn answer(stream: &mut TcpStream, header: &RequestHeader, response: &impl Message) {
    let (key, version) = (header.api_key, header.api_version);
    let frame = encode_response(key, version, header.correlation_id, response);
    stream.write_all(&frame.unwrap().bytes).await.unwrap();
}
