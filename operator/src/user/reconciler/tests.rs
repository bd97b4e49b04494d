mod adoption;
mod broker_tenants;
mod pacing;
mod property;
mod restore;
mod revocation;
mod world;

use std::sync::Mutex;

use barnabas_crds::KafkaClusterStatus;
use barnabas_wire::api::api_versions::{ApiVersion, ApiVersionsResponse};
use barnabas_wire::api::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use barnabas_wire::api::{
    alter_user_scram_credentials as alter_scram, describe_acls, describe_client_quotas,
    describe_user_scram_credentials as describe_scram,
};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, encode_response};
use bytes::Bytes;
use kube::runtime::reflector;
use kube::runtime::watcher::Event;
use kube::{Client, Config};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use warp::Filter;
use warp::http::{Method, StatusCode};

use super::super::plan::tests::resource;
use super::*;
use crate::connections::{ClusterTrust, Connections};
use crate::event::Events;
use crate::metrics::Metrics;
use crate::tenant::Tenants;

/// Requests to Kubernetes and Kafka in order, with the bodies of writes.
type Log = Arc<Mutex<Vec<(String, Value)>>>;

/// A fake API server that stores Secrets. It accepts every write except the status of the KafkaUser
/// `rejected`.
async fn api_server(log: Log) -> Client {
    let query = warp::query::raw().or(warp::any().map(String::new)).unify();
    let request = warp::method().and(warp::path::full()).and(query).and(warp::body::bytes());
    let all = request.map(
        move |method: Method, path: warp::path::FullPath, query: String, body: Bytes| {
            let mut name = path.as_str().rsplit("/namespaces/kafka/").next().unwrap().to_owned();
            let is_secret = name.starts_with("secrets/");
            let is_rejected = name == "kafkausers/rejected/status";
            let mut log = log.lock().unwrap();
            let known = log.iter().rfind(|(call, _)| is_secret && *call == name);
            let mut reply = known.map(|(_, secret)| secret.clone());
            if method == Method::PATCH {
                let body: Value = serde_json::from_slice(&body).unwrap();
                let user = || json!(*resource(&json!({}), &json!({})));
                reply = Some(if is_secret { body.clone() } else { user() });
                if query.contains("dryRun=All") {
                    name.push_str(" (dry run)");
                }
                log.push((name, body));
            }
            let failure = |code: u16, reason: &str| {
                json!({"status": "Failure", "code": code, "reason": reason})
            };
            let (code, reply) = match reply {
                Some(_) if is_rejected => (StatusCode::FORBIDDEN, failure(403, "Forbidden")),
                Some(reply) => (StatusCode::OK, reply),
                None => (StatusCode::NOT_FOUND, failure(404, "NotFound")),
            };
            warp::reply::with_status(warp::reply::json(&reply), code)
        },
    );
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(warp::serve(all).incoming(listener).run());
    Client::try_from(Config::new(address.parse().unwrap())).unwrap()
}

/// A fake broker without users that accepts every change.
async fn broker(log: Log) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, Arc::clone(&log)));
        }
    });
    address
}

async fn serve(mut stream: TcpStream, log: Log) -> std::io::Result<()> {
    loop {
        let size = stream.read_i32().await?;
        let mut body = vec![0; usize::try_from(size).unwrap()];
        stream.read_exact(&mut body).await?;
        let mut body = Decoder::new(Bytes::from(body));
        let header = RequestHeader::decode(&mut body).unwrap();
        log.lock().unwrap().push((format!("{:?}", header.api_key), Value::Null));
        stream.write_all(&respond(&header, &mut body)).await?;
    }
}

fn respond(header: &RequestHeader, body: &mut Decoder) -> Bytes {
    let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
    let user = "app".to_owned();
    let frame = match key {
        ApiKey::ApiVersions => {
            let api = |(api_key, max_version): (ApiKey, i16)| ApiVersion {
                api_key: api_key as i16,
                min_version: 0,
                max_version,
            };
            let apis = [
                (ApiKey::DescribeAcls, 3),
                (ApiKey::CreateAcls, 3),
                (ApiKey::DescribeClientQuotas, 1),
                (ApiKey::DescribeUserScramCredentials, 0),
                (ApiKey::AlterUserScramCredentials, 0),
            ];
            let api_keys = apis.map(api).into();
            let response = ApiVersionsResponse { api_keys, ..ApiVersionsResponse::default() };
            encode_response(key, version, id, &response)
        }
        ApiKey::DescribeAcls => {
            encode_response(key, version, id, &describe_acls::DescribeAclsResponse::default())
        }
        ApiKey::CreateAcls => {
            let count = CreateAclsRequest::decode(body, version).unwrap().creations.len();
            let results = vec![AclCreationResult::default(); count];
            let response = CreateAclsResponse { throttle_time_ms: 0, results };
            encode_response(key, version, id, &response)
        }
        ApiKey::DescribeClientQuotas => {
            let response = describe_client_quotas::DescribeClientQuotasResponse::default();
            encode_response(key, version, id, &response)
        }
        ApiKey::DescribeUserScramCredentials => {
            let unknown = describe_scram::DescribeUserScramCredentialsResult {
                user,
                error_code: ErrorCode::RESOURCE_NOT_FOUND,
                ..Default::default()
            };
            let response = describe_scram::DescribeUserScramCredentialsResponse {
                results: vec![unknown],
                ..Default::default()
            };
            encode_response(key, version, id, &response)
        }
        ApiKey::AlterUserScramCredentials => {
            let done = alter_scram::AlterUserScramCredentialsResult { user, ..Default::default() };
            let response = alter_scram::AlterUserScramCredentialsResponse {
                throttle_time_ms: 0,
                results: vec![done],
            };
            encode_response(key, version, id, &response)
        }
        other => panic!("{other:?}"),
    };
    frame.unwrap().bytes
}

/// A reconciler for a SCRAM cluster with one user.
async fn worker(log: &Log) -> UserReconciler {
    let acls = json!([{"topics": ["orders-*"], "operations": ["Read"]}]);
    let user = resource(&json!({}), &json!({"acls": acls}));
    worker_of(log, broker(Arc::clone(log)).await, vec![user]).await
}

/// A reconciler with the given broker address and users.
async fn worker_of(log: &Log, address: String, users: Vec<Arc<KafkaUser>>) -> UserReconciler {
    let client = api_server(Arc::clone(log)).await;
    let mut cluster = crate::cluster::fixtures::resource();
    let listener = |(port, type_): (i32, &str)| {
        let authentication = json!({"type": type_});
        let name = format!("on-{port}");
        json!({"name": name, "port": port, "tls": true, "authentication": authentication})
    };
    let listeners = [(9093, "scram-sha-512"), (9094, "service-account")].map(listener);
    cluster.spec.listeners = serde_json::from_value(json!(listeners)).unwrap();
    cluster.status =
        Some(KafkaClusterStatus { brokers: Some("1/1".to_owned()), ..Default::default() });
    let key = ClusterKey { namespace: "kafka".to_owned(), cluster: cluster.name_any() };
    let reach = Arc::new(Connections::new(Box::new(move |_| address.clone())));
    reach.set_trust(&key, Some(Arc::new(ClusterTrust::default())));
    let (clusters, mut cluster_writer) = reflector::store();
    let (members, mut user_writer) = reflector::store();
    cluster_writer.apply_watcher_event(&Event::Apply(cluster));
    for user in users {
        user_writer.apply_watcher_event(&Event::Apply((*user).clone()));
    }
    let context = WorkerContext {
        events: Events::new(client.clone(), "test"),
        metrics: Metrics::new().unwrap(),
        connections: reach,
        tenants: Tenants::new().0,
        client,
        members,
        clusters: clusters.into(),
    };
    UserReconciler::new(key, Arc::new(context))
}

#[tokio::test]
async fn user_is_ready_after_secret_and_acls_exist() {
    let log = Log::default();
    let mut worker = worker(&log).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    worker.reconcile(&users, true).await.unwrap();
    let log = log.lock().unwrap();
    let at = |name: &str| log.iter().position(|(call, _)| call == name).expect(name);
    // This order ensures that a crash leaves no orphaned access and no unpublished password.
    assert!(at("kafkausers/app") < at("secrets/app"));
    assert!(at("secrets/app") < at("AlterUserScramCredentials"));
    assert!(at("CreateAcls") < at("kafkausers/app/status"));
    let (_, secret) = &log[at("secrets/app")];
    let password = secret["data"]["password"].as_str().unwrap();
    let (_, status) = &log[at("kafkausers/app/status")];
    assert_eq!(status[1]["value"]["conditions"][0]["status"], "True", "{status}");
    assert_eq!(status[1]["value"]["secretName"], "app");
    assert!(!status.to_string().contains(password));
}

#[tokio::test]
async fn sets_rotated_password_in_kafka_before_secret() {
    let requested = json!({"rotation": {"request": 1}});
    let chosen = json!({"passwordFrom": {"name": "mine"}, "rotation": {"overlapHours": 2}});
    for authentication in [requested, chosen] {
        let log = Log::default();
        let mut worker = worker(&log).await;
        let users = worker.next_batch(&mut BTreeSet::new(), true);
        worker.reconcile(&users, true).await.unwrap();
        let mine = json!({"metadata": {"name": "mine"}, "data": {"password": "bWluZQ=="}});
        log.lock().unwrap().push(("secrets/mine".to_owned(), mine));
        let start = log.lock().unwrap().len();
        let spec = json!({"authentication": authentication});
        worker.reconcile(&[resource(&json!({}), &spec)], true).await.unwrap();
        let log = log.lock().unwrap();
        let is_password =
            |call: &str| call.starts_with("secrets/") || call == "AlterUserScramCredentials";
        let call = log[start..].iter().map(|(call, _)| call.as_str());
        let call: Vec<&str> = call.filter(|call| is_password(call)).collect();
        // The dry run keeps Kafka unchanged if the Secret would be rejected.
        assert_eq!(call, ["secrets/app (dry run)", "AlterUserScramCredentials", "secrets/app"]);
        let secrets = log.iter().filter(|(call, _)| call == "secrets/app");
        let passwords: BTreeSet<&str> =
            secrets.map(|(_, secret)| secret["data"]["password"].as_str().unwrap()).collect();
        assert_eq!(passwords.len(), 2);
    }
}

#[tokio::test]
async fn records_service_accounts_before_creating_acls() {
    let spec = json!({
        "authentication": {"type": "service-account", "serviceAccounts": ["web", "worker"]},
        "acls": [{"topics": ["orders"], "operations": ["Read"]}],
    });
    let log = Log::default();
    let address = broker(Arc::clone(&log)).await;
    let mut worker = worker_of(&log, address, vec![resource(&json!({}), &spec)]).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    worker.reconcile(&users, true).await.unwrap();
    let log = log.lock().unwrap();
    let at = |name: &str| log.iter().position(|(call, _)| call == name).expect(name);
    assert!(at("kafkausers/app") < at("kafkausers/app/status"));
    assert!(at("kafkausers/app/status") < at("CreateAcls"));
    let names = json!(["web", "worker"]);
    assert_eq!(log[at("kafkausers/app/status")].1[1]["value"]["serviceAccounts"], names);
    assert_eq!(log.iter().filter(|(call, _)| call == "secrets/app").count(), 1);
    let (last, status) = log.last().unwrap();
    assert_eq!(last, "kafkausers/app/status");
    assert_eq!(status[1]["value"]["conditions"][0]["status"], "True", "{status}");
    assert_eq!(status[1]["value"]["serviceAccounts"], names);
}

#[tokio::test]
async fn rejected_status_blocks_no_other_user() {
    let spec = json!({
        "authentication": {"type": "service-account", "serviceAccounts": ["web"]},
        "acls": [{"topics": ["orders"], "operations": ["Read"]}],
    });
    let rejected = resource(&json!({"name": "rejected", "uid": "2"}), &spec);
    let log = Log::default();
    let address = broker(Arc::clone(&log)).await;
    let other = resource(&json!({}), &json!({}));
    let mut worker = worker_of(&log, address, vec![rejected, other]).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(worker.reconcile(&users, true).await.is_err(), "must be retried");
    let log = log.lock().unwrap();
    let was_called = |name: &str| log.iter().any(|(call, _)| call == name);
    assert!(was_called("AlterUserScramCredentials"));
    assert!(!was_called("CreateAcls"), "the ACLs would have no recorded owner");
}

#[tokio::test]
async fn users_stay_ready_during_unreachable_grace_period() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    // The broker closes every connection immediately.
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let ready = json!({"observedGeneration": 1, "conditions": [{
        "type": "Ready", "status": "True", "reason": "InSync", "message": "",
        "lastTransitionTime": "2026-11-21T12:00:00Z", "observedGeneration": 1,
    }]});
    let new = resource(&json!({"name": "new", "uid": "2"}), &json!({}));
    let mut in_sync = (*resource(&json!({}), &json!({}))).clone();
    in_sync.status = Some(serde_json::from_value(ready).unwrap());
    let log = Log::default();
    let mut worker = worker_of(&log, address, vec![Arc::new(in_sync), new]).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&users, true).await, Err(ReconcileError::Kafka(_))));
    let log = log.lock().unwrap();
    let paths: Vec<&str> = log.iter().map(|(written, _)| written.as_str()).collect();
    assert_eq!(paths, ["kafkausers/new/status"]);
}
