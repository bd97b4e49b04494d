mod property;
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
use crate::connections::{Reach, Trust};
use crate::event::Events;
use crate::metrics::Metrics;
use crate::tenant::Tenants;

/// What was asked of Kubernetes and of Kafka, in order, with the bodies of writes.
type Log = Arc<Mutex<Vec<(String, Value)>>>;

/// An API server that has the Secrets that were written. It takes every write but the status of the
/// KafkaUser `refused`.
async fn api_server(log: Log) -> Client {
    let query = warp::query::raw().or(warp::any().map(String::new)).unify();
    let request = warp::method().and(warp::path::full()).and(query).and(warp::body::bytes());
    let all = request.map(
        move |method: Method, path: warp::path::FullPath, query: String, body: Bytes| {
            let mut name = path.as_str().rsplit("/namespaces/kafka/").next().unwrap().to_owned();
            let is_secret = name.starts_with("secrets/");
            let is_refused = name == "kafkausers/refused/status";
            let mut log = log.lock().unwrap();
            let known = log.iter().rfind(|(asked, _)| is_secret && *asked == name);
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
                Some(_) if is_refused => (StatusCode::FORBIDDEN, failure(403, "Forbidden")),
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

/// A broker without users, which takes every change.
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
        stream.write_all(&answer(&header, &mut body)).await?;
    }
}

fn answer(header: &RequestHeader, body: &mut Decoder) -> Bytes {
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

/// The worker of a cluster that asks its clients for passwords, with one user.
async fn worker(log: &Log) -> UserReconciler {
    let acls = json!([{"topics": ["orders-*"], "operations": ["Read"]}]);
    let user = resource(&json!({}), &json!({"acls": acls}));
    worker_of(log, broker(Arc::clone(log)).await, vec![user]).await
}

/// The same with these users and with a broker at this address.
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
    let key = Key { namespace: "kafka".to_owned(), cluster: cluster.name_any() };
    let reach = Arc::new(Reach::new(Box::new(move |_| address.clone())));
    reach.set_trust(&key, Some(Arc::new(Trust::default())));
    let (clusters, mut cluster_writer) = reflector::store();
    let (members, mut user_writer) = reflector::store();
    cluster_writer.apply_watcher_event(&Event::Apply(cluster));
    for user in users {
        user_writer.apply_watcher_event(&Event::Apply((*user).clone()));
    }
    let context = Context {
        events: Events::new(client.clone(), "test"),
        metrics: Metrics::new().unwrap(),
        reach,
        tenants: Tenants::new().0,
        client,
        members,
        clusters,
    };
    UserReconciler::new(key, Arc::new(context))
}

#[tokio::test]
async fn a_user_is_ready_when_its_clients_have_what_they_need() {
    let log = Log::default();
    let mut worker = worker(&log).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    worker.reconcile(&users, true).await.unwrap();
    let log = log.lock().unwrap();
    let at = |name: &str| log.iter().position(|(asked, _)| asked == name).expect(name);
    // Whoever dies half-way leaves nothing that nobody takes back, and no password that nobody has.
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
async fn kafka_knows_a_new_password_before_clients_do() {
    let requested = json!({"rotation": {"request": 1}});
    let chosen = json!({"passwordFrom": {"name": "mine"}, "rotation": {"overlapHours": 2}});
    for authentication in [requested, chosen] {
        let log = Log::default();
        let mut worker = worker(&log).await;
        let users = worker.next_batch(&mut BTreeSet::new(), true);
        worker.reconcile(&users, true).await.unwrap();
        let mine = json!({"metadata": {"name": "mine"}, "data": {"password": "bWluZQ=="}});
        log.lock().unwrap().push(("secrets/mine".to_owned(), mine));
        let begun = log.lock().unwrap().len();
        let spec = json!({"authentication": authentication});
        worker.reconcile(&[resource(&json!({}), &spec)], true).await.unwrap();
        let log = log.lock().unwrap();
        let is_password =
            |asked: &str| asked.starts_with("secrets/") || asked == "AlterUserScramCredentials";
        let asked = log[begun..].iter().map(|(asked, _)| asked.as_str());
        let asked: Vec<&str> = asked.filter(|asked| is_password(asked)).collect();
        // Kafka learns nothing for a Secret that Kubernetes would refuse.
        assert_eq!(asked, ["secrets/app (dry run)", "AlterUserScramCredentials", "secrets/app"]);
        let secrets = log.iter().filter(|(asked, _)| asked == "secrets/app");
        let passwords: BTreeSet<&str> =
            secrets.map(|(_, secret)| secret["data"]["password"].as_str().unwrap()).collect();
        assert_eq!(passwords.len(), 2);
    }
}

#[tokio::test]
async fn a_status_names_service_accounts_before_they_get_rights() {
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
    let at = |name: &str| log.iter().position(|(asked, _)| asked == name).expect(name);
    assert!(at("kafkausers/app") < at("kafkausers/app/status"));
    assert!(at("kafkausers/app/status") < at("CreateAcls"));
    let names = json!(["web", "worker"]);
    assert_eq!(log[at("kafkausers/app/status")].1[1]["value"]["serviceAccounts"], names);
    assert_eq!(log.iter().filter(|(asked, _)| asked == "secrets/app").count(), 1);
    let (last, status) = log.last().unwrap();
    assert_eq!(last, "kafkausers/app/status");
    assert_eq!(status[1]["value"]["conditions"][0]["status"], "True", "{status}");
    assert_eq!(status[1]["value"]["serviceAccounts"], names);
}

#[tokio::test]
async fn a_status_that_kubernetes_refuses_holds_up_no_other_user() {
    let spec = json!({
        "authentication": {"type": "service-account", "serviceAccounts": ["web"]},
        "acls": [{"topics": ["orders"], "operations": ["Read"]}],
    });
    let refused = resource(&json!({"name": "refused", "uid": "2"}), &spec);
    let log = Log::default();
    let address = broker(Arc::clone(&log)).await;
    let other = resource(&json!({}), &json!({}));
    let mut worker = worker_of(&log, address, vec![refused, other]).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(worker.reconcile(&users, true).await.is_err(), "it is tried again");
    let log = log.lock().unwrap();
    let is_asked = |name: &str| log.iter().any(|(asked, _)| asked == name);
    assert!(is_asked("AlterUserScramCredentials"));
    assert!(!is_asked("CreateAcls"), "nobody would know whose rights they are");
}

#[tokio::test]
async fn users_stay_ready_while_only_the_operator_reaches_nobody() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    // It hangs up at once.
    tokio::spawn(async move { while listener.accept().await.is_ok() {} });
    let ready = json!({"observedGeneration": 1, "conditions": [{
        "type": "Ready", "status": "True", "reason": "InSync", "message": "",
        "lastTransitionTime": "2026-11-21T12:00:00Z", "observedGeneration": 1,
    }]});
    let new = resource(&json!({"name": "new", "uid": "2"}), &json!({}));
    let mut well = (*resource(&json!({}), &json!({}))).clone();
    well.status = Some(serde_json::from_value(ready).unwrap());
    let log = Log::default();
    let mut worker = worker_of(&log, address, vec![Arc::new(well), new]).await;
    let users = worker.next_batch(&mut BTreeSet::new(), true);
    assert!(matches!(worker.reconcile(&users, true).await, Err(Failure::Kafka(_))));
    let log = log.lock().unwrap();
    let paths: Vec<&str> = log.iter().map(|(written, _)| written.as_str()).collect();
    assert_eq!(paths, ["kafkausers/new/status"]);
}
