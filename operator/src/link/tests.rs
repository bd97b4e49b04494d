mod worker;

use barnabas_crds::{KafkaClusterLink, KafkaClusterLinkStatus};
use barnabas_metadata::link::{
    CutoverKind, DesiredState, Link, LinkPhase, LinkStatus, LinkWarning, Problem,
    Reason as ProblemReason,
};
use jiff::Timestamp;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::Api;
use serde_json::{from_value, json};

use super::credentials::{self, SourceSecrets};
use super::status::{StatusInputs, is_urgent};
use super::{plan, secret};
use crate::fake::FakeApi;
use crate::reason::Reason;

fn resource(state: &str) -> KafkaClusterLink {
    let login = json!({"type": "scram-sha-512", "secretName": "old", "username": "link"});
    let source = json!({"bootstrapServers": "a.invalid:9092", "tls": {}, "authentication": login});
    let spec = json!({
        "clusterRef": {"name": "events"}, "source": source, "topics": ["shop.*"], "state": state,
    });
    from_value(json!({"metadata": {"name": "old", "namespace": "kafka"}, "spec": spec})).unwrap()
}

fn stored(state: &str) -> LinkStatus {
    let link = Link { definition: plan::definition(&resource(state)), ..Link::default() };
    LinkStatus { link, is_observed: true, topic_count: 1, ..LinkStatus::default() }
}

fn observe(
    state: &str,
    before: &KafkaClusterLinkStatus,
    found: &LinkStatus,
    second: i64,
) -> KafkaClusterLinkStatus {
    let now = Timestamp::from_second(second).unwrap();
    StatusInputs { link: &resource(state), before, now }.observed(found, None)
}

fn last_condition(status: &KafkaClusterLinkStatus) -> String {
    status.conditions.last().map(|it| format!("{} {}", it.type_, it.reason)).unwrap()
}

fn put_secret(api: &FakeApi, name: &str, key: &str, text: &str) {
    let data = json!({key: ByteString(text.into())});
    api.put("secrets", ("kafka", name), json!({"metadata": {"name": name}, "data": data}));
}

#[test]
fn pauses_and_fails_over_without_credentials() {
    let (before, found) = (KafkaClusterLinkStatus::default(), stored("Mirroring").link);
    assert_eq!(found.definition.validate(), Ok(()));
    assert_eq!(plan::change(&resource("Mirroring"), &before, None, false), None);
    for state in ["Paused", "FailedOver"] {
        let mut link = resource(state);
        link.spec.source.bootstrap_servers = "b.invalid:9092".to_owned();
        let change = plan::change(&link, &before, Some(&found), false);
        assert_eq!(change, Some(stored(state).link.definition));
    }
}

#[test]
fn stores_omitted_groups_as_all() {
    let mut found = stored("Mirroring").link;
    found.definition.groups.include.clear();
    let before = KafkaClusterLinkStatus::default();
    let change = plan::change(&resource("Mirroring"), &before, Some(&found), true);
    assert_eq!(change.unwrap().groups.include, ["*"]);
}

#[test]
fn ignores_revert_and_recreation_after_promotion() {
    let (new, mut found) = (KafkaClusterLinkStatus::default(), stored("Promoted"));
    assert!(plan::ends_with_resource(&found));
    found.link.phase = LinkPhase::Finished(CutoverKind::Promotion);
    found.link.stopped_at_ms = Some(1000);
    assert!(!plan::ends_with_resource(&found));
    assert_eq!(plan::change(&resource("Mirroring"), &new, Some(&found.link), true), None);
    let status = observe("Mirroring", &new, &found, 0);
    assert_eq!(status.conditions[0].reason, "Promoted");
    assert_eq!(last_condition(&status), "Warning AlreadyCutOver");
    assert_eq!(plan::change(&resource("Mirroring"), &status, None, true), None);
}

#[test]
fn restored_link_resumes_only_after_edit() {
    for (in_backup, specs, expected) in [
        ("Mirroring", "Mirroring", None),
        ("Mirroring", "Promoted", None),
        ("Paused", "Mirroring", None),
        ("Paused", "Mirroring Paused Mirroring", Some(DesiredState::Mirroring)),
        ("Mirroring", "Paused Mirroring", Some(DesiredState::Mirroring)),
        ("Mirroring", "FailedOver", Some(DesiredState::FailedOver)),
    ] {
        let (mut status, mut found) = (KafkaClusterLinkStatus::default(), stored(in_backup));
        found.link.is_restored = true;
        for state in specs.split(' ').flat_map(|state| [state; 2]) {
            if let Some(new) = plan::change(&resource(state), &status, Some(&found.link), true) {
                found.link.is_restored &= new.state == found.link.definition.state;
                found.link.definition = new;
            }
            status = observe(state, &status, &found, 0);
        }
        let resumed = (!found.link.is_restored).then_some(found.link.definition.state);
        assert_eq!(resumed, expected, "{in_backup} {specs:?}");
    }
}

#[test]
fn lists_warnings_and_stays_ready() {
    let mut found = stored("Mirroring");
    found.warnings = LinkWarning::list("FromLaterRelease", vec![("billing", String::new()); 9]);
    let status = observe("Mirroring", &KafkaClusterLinkStatus::default(), &found, 0);
    assert_eq!((last_condition(&status).as_str(), status.warnings.len()), ("Ready Mirroring", 5));
    assert_eq!(status.warnings[0].subject.as_deref(), Some("billing"));
}

#[test]
fn reports_problems_at_once_and_lag_later() {
    let mut found = stored("Mirroring");
    let mut status = observe("Mirroring", &KafkaClusterLinkStatus::default(), &found, 0);
    assert_eq!(last_condition(&observe("Promoted", &status, &found, 0)), "Reconciling Applying");
    found.lag_records = Some(7);
    assert!(!is_urgent(&status, &observe("Mirroring", &status, &found, 1)));
    for (reason, second, expected) in [
        (ProblemReason::ConfigApprovalRequired, 1, "Warning ConfigApprovalRequired"),
        (ProblemReason::SourceTruncated, 2, "Stalled SourceTruncated"),
        (ProblemReason::SourceUnreachable, 3, "Reconciling SourceUnreachable"),
        (ProblemReason::SourceUnreachable, 303, "Stalled SourceUnreachable"),
    ] {
        found.problems = vec![Problem { reason, subject: "a".into(), message: "b".into() }; 9];
        let next = observe("Mirroring", &status, &found, second);
        assert!(is_urgent(&status, &next));
        assert_eq!((last_condition(&next).as_str(), next.problems.len()), (expected, 5));
        status = next;
    }
}

#[tokio::test]
async fn escapes_passwords_and_rejects_node_identity() {
    let (fake, mut link) = (FakeApi::default(), resource("Mirroring"));
    let api = Api::<Secret>::namespaced(fake.client(), "kafka");
    put_secret(&fake, "old", "password", "a\";\nb=\\");
    let text = Box::pin(SourceSecrets { api: &api, link: &link }.render()).await.unwrap();
    let parsed = barnabas_properties::parse(&text).unwrap();
    let values: Vec<&str> = parsed.iter().map(|it| &*it.value).collect();
    assert_eq!((values.len(), values[2]), (3, "SASL_SSL"));
    assert!(values[1].ends_with(r#"username="link" password="a\";\nb=\\";"#));
    put_secret(&fake, "events-tls", "password", "key");
    for (name, reason) in
        [("events-tls", Reason::SecretUnusable), ("absent", Reason::SecretNotFound)]
    {
        link.spec.source.authentication.as_mut().unwrap().secret_name = name.to_owned();
        let result = Box::pin(SourceSecrets { api: &api, link: &link }.render()).await;
        assert_eq!(result.unwrap_err().stalled, Some(reason));
    }
}

#[tokio::test]
async fn keeps_one_file_per_link_in_owned_secret() {
    let (fake, mut link) = (FakeApi::default(), resource("Mirroring"));
    let api = Api::<Secret>::namespaced(fake.client(), "kafka");
    let (cluster, id) = (crate::cluster::fixtures::resource().into(), ("kafka", "events-links"));
    let store = async |link: &KafkaClusterLink, bytes: Option<usize>| {
        Box::pin(secret::store(&api, &cluster, link, bytes.map(|it| "a".repeat(it)))).await
    };
    let data = || fake.get("secrets", id).unwrap()["data"].clone();
    put_secret(&fake, id.1, "password", "of a KafkaUser");
    assert!(store(&link, Some(1)).await.is_err());
    store(&link, None).await.unwrap();
    fake.remove("secrets", id);
    for (address, writes) in [("a.invalid:1", 1), ("a.invalid:1", 1), ("b.invalid:1", 2)] {
        link.spec.source.bootstrap_servers = address.to_owned();
        store(&link, Some(1)).await.unwrap();
        let key = credentials::name(&link).unwrap() + ".properties";
        assert_eq!((data(), fake.writes()), (json!({key: "YQ=="}), writes));
    }
    let first = data();
    link.metadata.name = Some("second".to_owned());
    assert!(store(&link, Some(1_000_000)).await.is_err());
    store(&link, Some(1)).await.unwrap();
    store(&link, None).await.unwrap();
    assert_eq!(data(), first);
}
