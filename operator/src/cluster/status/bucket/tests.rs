use barnabas_backup_core::{
    Catalog, GenerationSummary, PartitionBackup, TopicBackup, partial_warning,
};
use serde_json::{Value, from_value, json};

use super::*;
use crate::cluster::fixtures::{cluster, resource, with_bucket, with_restore};

/// Reports the responses of `nodes` at the given second, and stores the status in `raw`.
fn reconcile(raw: &mut KafkaCluster, second: i64, nodes: &[Value]) -> (Value, Health) {
    let node = |(id, responses): (i32, &Value)| NodeReport {
        id,
        tiering: from_value(responses["tiering"].clone()).unwrap(),
        backup: from_value(responses["backup"].clone()).unwrap(),
        restore: from_value(responses["restore"].clone()).unwrap(),
    };
    let mut state = ClusterState::default();
    state.bucket.nodes = (0..).zip(nodes).map(node).collect();
    state.observed.at = Timestamp::from_second(second).unwrap();
    let (status, ready) =
        (KafkaClusterStatus::default(), Health::ready(Reason::BrokersReady, "ready"));
    let (status, health) = report(status, ready, raw, &cluster(|it| it.clone_from(raw)), &state);
    raw.status = Some(status);
    (json!(raw.status), health)
}

fn edited(edit: fn(&mut KafkaCluster)) -> KafkaCluster {
    let mut raw = resource();
    edit(&mut raw);
    raw
}

#[test]
fn warning_names_stalled_partition_until_uploads_resume() {
    let mut raw = edited(with_bucket);
    let stalled = |ms: i64| {
        let partition = json!({"topic": "orders", "partition": 2, "stalledMs": ms});
        [json!({"tiering": {"stalled": [partition], "stalledPartitions": 3}})]
    };
    let (status, health) = reconcile(&mut raw, 0, &stalled(60_000));
    let warning = &status["conditions"][0];
    assert_eq!(warning["reason"], "UploadsStalled");
    assert!(warning["message"].to_string().contains("orders-2, and 2 more"), "{warning}");
    assert!(health.ready.0 && health.stalled.is_none());
    assert_eq!(reconcile(&mut raw, 10, &stalled(70_000)).0, status);
    assert_eq!(reconcile(&mut raw, 20, &[json!({})]).0, status, "no broker responds");
    assert_eq!(reconcile(&mut raw, 30, &[json!({"tiering": {}})]).0["conditions"], json!([]));
}

#[test]
fn keeps_latest_backup_and_warns_when_overdue() {
    let mut raw = edited(with_bucket);
    let backup = |generation: i64| {
        json!({"tiering": {}, "backup": {"lastComplete": {
            "generation": generation, "startedMs": 1500, "completedMs": 9000, "logBytes": 1,
            "hasCredentials": true,
        }}})
    };
    let (status, _) = reconcile(&mut raw, 961, &[backup(7), backup(6)]);
    let last =
        json!({"generation": 7, "time": "1970-01-01T00:00:01Z", "includesCredentials": true});
    assert_eq!(status["tieredStorage"]["lastBackup"], last);
    assert_eq!(status["conditions"], json!([]));
    let (status, _) = reconcile(&mut raw, 962, &[]);
    assert_eq!(status["tieredStorage"]["lastBackup"], last);
    assert_eq!(status["conditions"][0]["reason"], "BackupOverdue");
}

#[test]
fn reports_partial_backup_until_later_one_is_complete() {
    let mut raw = edited(with_bucket);
    let partial = json!({"tiering": {}, "backup": {"lastPartial": {
        "generation": 8, "startedMs": 1000, "staleCount": 11, "stalePartitions": ["orders-2"],
    }}});
    let (status, health) = reconcile(&mut raw, 0, &[json!({}), partial.clone()]);
    assert!(health.ready.0 && status["tieredStorage"]["lastBackup"].is_null());
    assert_eq!(status["tieredStorage"]["lastPartialBackup"]["generation"], 8);
    assert_eq!(status["conditions"][0]["reason"], "BackupPartial");
    assert!(status["conditions"][0]["message"].to_string().contains("orders-2 (11 in all)"));
    assert_eq!(reconcile(&mut raw, 1, &[]).0, status, "no broker responds");
    let complete = json!({"backup": {"lastComplete": {
        "generation": 9, "startedMs": 2000, "completedMs": 2000, "logBytes": 1,
        "hasCredentials": false,
    }}});
    let (status, _) = reconcile(&mut raw, 2, &[complete, partial]);
    assert!(status["tieredStorage"]["lastPartialBackup"].is_null());
    assert_eq!(status["conditions"], json!([]));
}

#[test]
fn warns_of_rewound_logs() {
    let nodes = [json!({"backup": {"rewindWarning": "orders"}})];
    let (status, _) = reconcile(&mut edited(with_bucket), 0, &nodes);
    assert_eq!(status["conditions"][0]["reason"], "LogsRewound");
}

#[test]
fn keeps_latest_verification() {
    let mut raw = edited(with_bucket);
    let node = |ms: i64| json!({"backup": {"lastVerified": {"generation": 7, "verifiedMs": ms}}});
    let expected = json!({"generation": 7, "time": "1970-01-01T00:00:05Z"});
    for nodes in [vec![node(5500), node(1000)], vec![node(1000)], vec![]] {
        assert_eq!(reconcile(&mut raw, 9, &nodes).0["tieredStorage"]["lastVerified"], expected);
    }
}

#[test]
fn warns_that_restore_skipped_partial_backup() {
    let partial = GenerationSummary { generation: 1, stale_count: 1, ..Default::default() };
    let generations = vec![GenerationSummary::default(), partial];
    let warning = Catalog { generations, ..Catalog::default() }.newer_partial_warning(0);
    let nodes = [json!({"restore": {"warning": warning}})];
    let (status, _) = reconcile(&mut edited(with_restore), 0, &nodes);
    assert_eq!(status["conditions"][0]["reason"], "PartialBackupSkipped");
}

#[test]
fn names_records_that_need_attention() {
    let stale = PartitionBackup { stale_since_ms: Some(0), ..PartitionBackup::default() };
    let partial = partial_warning(&[TopicBackup {
        name: "t".to_owned(),
        id: barnabas_wire::Uuid::ZERO,
        configs: Default::default(),
        replication_factor: 1,
        partitions: vec![stale],
    }]);
    for (responses, reason) in [
        (json!({"restore": {"warning": partial}}), "PartialRestore"),
        (json!({"restore": {"retentionWarning": "t-0"}}), "RestoredRecordsExpire"),
        (json!({"backup": {"unknownTopics": ["t-0"]}}), "UnknownTopics"),
    ] {
        let (status, _) = reconcile(&mut edited(with_restore), 0, &[responses]);
        assert_eq!(status["conditions"][0]["reason"], reason);
        assert!(status["conditions"][0]["message"].to_string().contains("t-0"));
    }
}

#[test]
fn claimed_prefix_leads_to_restore_on_new_volumes() {
    let claimed = json!({"tiering": {"bucket": "ClaimedByOtherCluster", "message": "why"}});
    let (status, _) = reconcile(&mut edited(with_bucket), 0, &[json!({}), claimed]);
    assert_eq!(status["conditions"][0]["reason"], "PrefixInUse");
    let message = status["conditions"][0]["message"].as_str().unwrap();
    assert!(message.contains("node 1: why. A restore needs new volumes"), "{message}");
    assert!(message.contains("`restoreFrom: {url: s3://kafka/new}`"), "{message}");
}

#[test]
fn reports_errors_of_any_node() {
    for (responses, reason) in [
        (json!({"tiering": {"bucket": "Unavailable", "message": "why"}}), "BucketUnavailable"),
        (json!({"restore": {"error": "why"}}), "RestoreDelayed"),
        (json!({"backup": {"error": "why"}}), "BackupOverdue"),
        (json!({"backup": {"sweepError": "why"}}), "SweepFailed"),
        (json!({"backup": {"verifyError": "why"}}), "BackupUnverified"),
    ] {
        let (status, _) = reconcile(&mut edited(with_bucket), 0, &[json!({}), responses]);
        assert_eq!(status["conditions"][0]["reason"], reason);
        assert!(status["conditions"][0]["message"].as_str().unwrap().ends_with("node 1: why"));
    }
}

#[test]
fn warns_of_missing_topics_until_source_is_removed() {
    let nodes = [json!({"tiering": {}, "restore": {"phase": "Independent", "warning": "orders"}})];
    let (status, _) = reconcile(&mut edited(with_restore), 0, &nodes);
    assert_eq!(status["conditions"][0]["reason"], "TopicsNotRestored");
    assert_eq!(reconcile(&mut edited(with_bucket), 0, &nodes).0["conditions"], json!([]));
}

#[test]
fn restore_advances_with_slowest_node() {
    let mut raw = edited(with_restore);
    let node = |phase: &str| json!({"restore": {"phase": phase}});
    let loading = json!({"restore": {"phase": "Serving", "loadingPartitions": 1}});
    for (nodes, phase, is_ready) in [
        (vec![], "Restoring", false),
        (vec![node("Held"), node("Metadata")], "Restoring", false),
        (vec![node("Held"), json!({})], "Restoring", false),
        (vec![node("Held"), node("Held")], "ReconcilingUsers", false),
        (vec![node("Serving"), loading], "Copying", false),
        (vec![node("Serving"), node("Independent")], "Copying", true),
        (vec![node("Independent")], "Independent", true),
        (vec![json!({})], "Independent", true),
    ] {
        let (status, health) = reconcile(&mut raw, 0, &nodes);
        assert_eq!((&status["restore"]["phase"], health.ready.0), (&json!(phase), is_ready));
    }
}
