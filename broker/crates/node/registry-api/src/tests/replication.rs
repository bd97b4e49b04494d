use barnabas_registry::{NewRecord, Provenance};
use barnabas_schema::Format;
use futures::future::join_all;

use super::*;

#[tokio::test(start_paused = true)]
async fn new_leader_waits_for_unconfirmed_write() {
    let cluster = Cluster::start();
    cluster.with(|log| log.stalled_at = Some(0));
    let failover = async {
        sleep(Duration::from_secs(1)).await;
        cluster.elect(Some(2));
        sleep(Duration::from_secs(1)).await;
        cluster.with(|log| log.stalled_at = None);
    };
    let (a, b) = (registration("a", &[]), registration("b", &[]));
    let (a, b, ()) = tokio::join!(cluster.send(1, &a), cluster.send(2, &b), failover);
    let mut ids = [a, b].map(|response| response["id"].as_i64());
    ids.sort_unstable();
    assert_eq!((ids, cluster.with(|log| log.batches.len())), ([Some(1), Some(2)], 2));
}

#[tokio::test(start_paused = true)]
async fn serves_known_schemas_without_leader() {
    let cluster = Cluster::start();
    cluster.registry(2).register_as(&Caller::broker(), "a", Format::Avro, "\"int\"").await.unwrap();
    sleep(Duration::from_secs(1)).await;
    cluster.elect(None);
    let script = r#"
        GET /schemas/ids/1/schema => "int"
        POST /subjects/a/versions {"schema":"\"int\""} => {"id":1}
        GET /subjects => ["a"]
        GET /schemas/ids/2 => 50004
        DELETE /subjects/a => 50004
    "#;
    cluster.expect(&Caller::broker(), script).await;
}

#[tokio::test(start_paused = true)]
async fn concurrent_misses_share_offset_queries() {
    let cluster = Cluster::start();
    cluster.send(2, &registration("a", &[])).await;
    cluster.with(|log| log.offset_queries = 0);
    assert_eq!(cluster.send(2, "GET /schemas/ids/1/schema").await["name"], "a");
    let responses = join_all((0..20).map(|_| cluster.send(2, "GET /schemas/ids/9"))).await;
    assert_eq!((responses, cluster.with(|log| log.offset_queries)), (vec![json!(40403); 20], 2));
}

#[tokio::test(start_paused = true)]
async fn truncation_reloads_without_reusing_ids() {
    let cluster = Cluster::start();
    cluster.send(0, &registration("a", &[])).await;
    cluster.with(|log| (log.batches, log.end) = (Vec::new(), 0));
    sleep(Duration::from_secs(1)).await;
    assert_eq!(cluster.send(0, "GET /schemas/ids/1").await, 40403);
    assert_eq!(cluster.send(0, &registration("b", &[])).await["id"], 2);
}

#[tokio::test(start_paused = true)]
async fn mirror_of_other_cluster_is_read_only() {
    let cluster = Cluster::start();
    cluster.with(|log| log.push(batch_of("other")));
    let script = r#"
        GET /mode => {"mode":"READONLY"}
        POST /subjects/a/versions {"schema":"{\"type\":\"int\"}"} => {"id":7}
        POST /subjects/a/versions {"schema":"\"long\""} => 42205
        PUT /mode {"mode":"READWRITE"} => 42205
    "#;
    cluster.expect(&Caller::broker(), script).await;
    assert_eq!(cluster.registry(0).accepts_producers(), Some(true));
}

#[tokio::test(start_paused = true)]
async fn restores_lost_ids_only_to_its_own_topic() {
    for (writer, max_id) in [("this", 7), ("other", 0)] {
        let cluster = Cluster::start();
        cluster.with(|log| log.push(batch_of(writer)));
        sleep(Duration::from_secs(1)).await;
        cluster.with(|log| (log.batches, log.end) = (Vec::new(), 0));
        sleep(Duration::from_secs(1)).await;

        let restarted = Cluster::start();
        for batch in cluster.with(|log| std::mem::take(&mut log.batches)) {
            restarted.with(|log| log.push(batch));
        }
        assert_eq!(restarted.send(0, &registration("b", &[])).await["id"], max_id + 1);
        assert_eq!(cluster.registry(0).accepts_producers(), Some(writer == "other"));
    }
}

#[tokio::test(start_paused = true)]
async fn producers_cannot_claim_ownership() {
    let registry = Cluster::start().registry(0);
    registry.check_produced(&batch_of("other").to_bytes()).unwrap();
    let message = registry.check_produced(&batch_of("this").to_bytes()).unwrap_err();
    assert!(message.contains("barnabas.cluster"), "{message}");
}

#[tokio::test(start_paused = true)]
async fn linked_topic_is_read_only_until_cutover() {
    let failed_over = TopicLink::FailedOver { epoch_floor: 1 };
    // After a failback, the copy has this cluster's own records.
    for (writer, cutover, next_id) in [
        ("other", TopicLink::Promoted, 8),
        ("other", failed_over.clone(), 10_008),
        ("this", failed_over, 10_008),
    ] {
        let cluster = Cluster::start();
        assert_eq!(cluster.send(0, "GET /subjects").await, json!([]));
        assert_eq!(cluster.with(|log| log.end), 0, "reads should leave the topic linkable");
        cluster.with(|log| log.link = Some(TopicLink::ReadOnly { link: "old".into() }));
        cluster.with(|log| log.push(batch_of(writer)));
        let script = r#"
            GET /mode => {"mode":"READONLY"}
            POST /subjects/a/versions {"schema":"\"int\""} => {"id":7}
            POST /subjects/b/versions {"schema":"\"long\""} => 42205
        "#;
        cluster.expect(&Caller::broker(), script).await;

        cluster.with(|log| (log.link, log.epoch) = (Some(cutover), 1));
        assert_eq!(cluster.registry(0).accepts_producers(), Some(false));
        assert_eq!(cluster.send(1, &registration("b", &[])).await["id"], next_id);
        cluster.elect(Some(2));
        assert_eq!(cluster.send(1, &registration("c", &[])).await["id"], next_id + 1);
    }
}

#[tokio::test(start_paused = true)]
async fn deleted_copy_can_be_linked_again() {
    let cluster = Cluster::start();
    cluster.with(|log| log.link = Some(TopicLink::ReadOnly { link: "old".into() }));
    cluster.with(|log| log.push(batch_of("this")));
    sleep(Duration::from_secs(1)).await;
    cluster.with(|log| (log.batches, log.end, log.link) = (Vec::new(), 0, None));
    sleep(Duration::from_secs(2)).await;
    assert_eq!(cluster.with(|log| log.end), 0);
    assert_eq!(cluster.send(0, &registration("b", &[])).await["id"], 8);
}

/// Schema 7, as written by the registry of that cluster.
fn batch_of(cluster_id: &str) -> EncodedBatch {
    let record = NewRecord {
        key: r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}"#.into(),
        value: Some(r#"{"id":7,"schema":"\"int\""}"#.into()),
        provenance: Provenance::Native,
    };
    batch::encode(&[record], cluster_id, 0)
}
