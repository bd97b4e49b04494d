//! Tests against scripted and misbehaving brokers.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::api_versions::{ApiVersion, ApiVersionsResponse, SupportedFeatureKey};
use barnabas_wire::api::create_acls::{AclCreationResult, CreateAclsResponse};
use barnabas_wire::api::create_topics::{CreatableTopicResult, CreateTopicsResponse};
use barnabas_wire::api::metadata::{MetadataResponse, MetadataResponseBroker};
use barnabas_wire::api::unregister_controller::UnregisterControllerResponse;
use barnabas_wire::api::update_features::UpdateFeaturesResponse;
use barnabas_wire::{ApiKey, ErrorCode, Message, Uuid};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;

use super::{AclEntry, Admin, Error, NewTopic, Transport};
use crate::fake::broker::{Call, finalized};

const METADATA: ApiVersion = api(ApiKey::Metadata, 5, 12);
const CREATE_TOPICS: ApiVersion = api(ApiKey::CreateTopics, 5, 7);

#[tokio::test]
async fn returns_a_result_per_topic() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, CREATE_TOPICS).await;
        let rejected = CreatableTopicResult {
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
        let response =
            CreateTopicsResponse { topics: vec![rejected, created], throttle_time_ms: 0 };
        assert_eq!(respond(&mut stream, &response).await, ApiKey::CreateTopics);
    });
    let results = admin.create_topics(&[topic("old"), topic("new")]).await.unwrap();
    served.await.unwrap();
    assert_eq!(results["new"], Ok(Uuid([7; 16])));
    let rejection = results["old"].clone().unwrap_err();
    assert_eq!(rejection.to_string(), "TOPIC_ALREADY_EXISTS: it is there");
}

#[tokio::test]
async fn rejects_an_oversized_response_and_reconnects() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        Call::read(&mut stream).await.unwrap();
        stream.write_all(&i32::MAX.to_be_bytes()).await.unwrap();
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, CREATE_TOPICS).await;
    });
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::TooLarge(_)), "{error}");
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::Unsupported(ApiKey::Metadata)), "{error}");
    served.await.unwrap();
}

/// Connects to a mock that announces a maximum-size response and never sends it.
async fn staller() -> Admin {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, METADATA).await;
        Call::read(&mut stream).await.unwrap();
        stream.write_all(&(8_i32 << 20).to_be_bytes()).await.unwrap();
        sleep(Duration::from_secs(3600)).await;
    });
    admin
}

/// Connects to a mock whose metadata lists `brokers` brokers of about 70 bytes each.
async fn server_of(brokers: i32) -> Admin {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, METADATA).await;
        let broker = |node_id: i32| MetadataResponseBroker {
            node_id,
            host: format!("events-brokers-{node_id}.events-brokers.kafka.svc"),
            ..MetadataResponseBroker::default()
        };
        let brokers = (0..brokers).map(broker).collect();
        respond(&mut stream, &MetadataResponse { brokers, ..Default::default() }).await;
    });
    admin
}

#[tokio::test(start_paused = true)]
async fn stalled_large_response_delays_large_responses_briefly() {
    let (stalled, other) = (staller().await, server_of(20_000).await);
    let stalled = tokio::spawn(async move { stalled.metadata(&[]).await });
    sleep(Duration::from_secs(1)).await;
    assert_eq!(other.metadata(&[]).await.unwrap().brokers.len(), 20_000);
    assert!(matches!(stalled.await.unwrap(), Err(Error::Io { .. })));
}

#[tokio::test]
async fn stalled_large_response_does_not_delay_ordinary_responses() {
    let (stalled, other) = (staller().await, server_of(5_000).await);
    let stalled = tokio::spawn(async move { stalled.metadata(&[]).await });
    assert_eq!(other.metadata(&[]).await.unwrap().brokers.len(), 5_000);
    assert!(!stalled.is_finished());
}

#[tokio::test]
async fn reports_a_disconnect() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        drop(listener.accept().await.unwrap());
    });
    let error = admin.metadata(&[]).await.unwrap_err();
    assert!(matches!(error, Error::Io { .. }), "{error}");
    served.await.unwrap();
}

#[tokio::test]
async fn retries_a_read_after_a_disconnect() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        for _ in 0..2 {
            let (mut stream, _) = listener.accept().await.unwrap();
            negotiate(&mut stream, METADATA).await;
            respond(&mut stream, &MetadataResponse::default()).await;
        }
    });
    assert!(admin.metadata(&[]).await.unwrap().brokers.is_empty());
    assert!(admin.metadata(&[]).await.unwrap().brokers.is_empty());
    served.await.unwrap();
}

#[tokio::test]
async fn detects_the_number_of_eligible_brokers() {
    let check = async |level: i16, rejected: ErrorCode| {
        let (listener, admin) = peer().await;
        let served = tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let versions = ApiVersionsResponse {
                api_keys: vec![api(ApiKey::ApiVersions, 3, 3), api(ApiKey::CreateTopics, 7, 7)],
                finalized_features: vec![finalized("metadata.version", level)],
                ..ApiVersionsResponse::default()
            };
            let result = CreatableTopicResult { error_code: rejected, ..Default::default() };
            let topics = CreateTopicsResponse { topics: vec![result], throttle_time_ms: 0 };
            for _ in 0..2 {
                respond(&mut stream, &versions).await;
            }
            if level >= 30 {
                respond(&mut stream, &topics).await;
            }
        });
        let is_limited = admin.places_on_at_most(2).await.unwrap();
        served.await.unwrap();
        is_limited
    };
    assert!(!check(30, ErrorCode::NONE).await);
    assert!(check(30, ErrorCode::INVALID_REPLICATION_FACTOR).await);
    assert!(check(29, ErrorCode::NONE).await, "this metadata.version has no cordons");
}

#[tokio::test]
async fn attributes_a_rejected_acl_to_its_user() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, api(ApiKey::CreateAcls, 1, 3)).await;
        let rejected = AclCreationResult {
            error_code: ErrorCode::INVALID_REQUEST,
            error_message: Some("no such resource".to_owned()),
        };
        let results = vec![rejected, AclCreationResult::default(), AclCreationResult::default()];
        respond(&mut stream, &CreateAclsResponse { throttle_time_ms: 0, results }).await;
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
    let by_user = admin.create_acls(&acls).await.unwrap();
    served.await.unwrap();
    assert_eq!(by_user["good"], Ok(()));
    assert_eq!(by_user["bad"].clone().unwrap_err().message, "no such resource");
}

#[tokio::test]
async fn remembers_unregistered_controllers_until_they_run_again() {
    let (listener, admin) = peer().await;
    let served = tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        negotiate(&mut stream, api(ApiKey::UnregisterController, 0, 0)).await;
        for error_code in
            [ErrorCode::NONE, ErrorCode::CONTROLLER_ID_NOT_REGISTERED, ErrorCode::INVALID_REQUEST]
        {
            let response = UnregisterControllerResponse { error_code, ..Default::default() };
            respond(&mut stream, &response).await;
        }
    });
    for (id, expected) in [(3, Some(true)), (4, Some(false)), (5, None)] {
        assert_eq!(admin.unregister_controller(id).await.unwrap().ok(), expected);
    }
    served.await.unwrap();
    assert!(admin.unregistered_controllers(|_| false).into_iter().eq([3, 4]));
    assert!(admin.unregistered_controllers(|id| id == 3).into_iter().eq([4]));
}

#[tokio::test]
async fn finds_highest_metadata_version_of_all_nodes() {
    let (listener, admin) = peer().await;
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let name = "metadata.version";
        let supported = SupportedFeatureKey { name: name.into(), min_version: 7, max_version: 30 };
        let versions = ApiVersionsResponse {
            api_keys: vec![api(ApiKey::ApiVersions, 0, 4), api(ApiKey::UpdateFeatures, 0, 2)],
            supported_features: vec![supported],
            finalized_features: vec![finalized(name, 27)],
            ..ApiVersionsResponse::default()
        };
        for _ in 0..2 {
            respond(&mut stream, &versions).await;
        }
        for error_code in [ErrorCode::INVALID_UPDATE_VERSION, ErrorCode::NONE] {
            let error_message = Some("broker 2 is older".to_owned());
            let response =
                UpdateFeaturesResponse { error_code, error_message, ..Default::default() };
            respond(&mut stream, &response).await;
        }
    });
    let levels = admin.metadata_levels().await.unwrap().unwrap();
    assert_eq!((levels.current, levels.supported), (27, 29));
    assert_eq!(levels.limit.as_deref(), Some("broker 2 is older"));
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

/// Advertises only one API.
async fn negotiate(stream: &mut TcpStream, api: ApiVersion) {
    let response = ApiVersionsResponse { api_keys: vec![api], ..ApiVersionsResponse::default() };
    assert_eq!(respond(stream, &response).await, ApiKey::ApiVersions);
}

const fn api(key: ApiKey, min_version: i16, max_version: i16) -> ApiVersion {
    ApiVersion { api_key: key as i16, min_version, max_version }
}

/// Responds to the next request, and returns its API key.
async fn respond(stream: &mut TcpStream, response: &impl Message) -> ApiKey {
    let call = Call::read(stream).await.unwrap();
    stream.write_all(&call.reply(response)).await.unwrap();
    call.key()
}
