use barnabas_metadata::block::Block;
use barnabas_metadata::image::{ConfigResource, NO_LEADER, RevocationsImage};
use barnabas_metadata::level_record;
use barnabas_metadata::link::{CutoverKind, DesiredState, LinkStep, TopicAccess, TopicStep};
use barnabas_metadata::record::{
    AccessControlEntryRecord, ClientQuotaRecord, DelegationTokenRecord, EntityData,
    ProducerIdsRecord, RemoveTopicRecord, UserScramCredentialRecord,
};
use barnabas_metadata::reserved::is_restore_resource;
use barnabas_metadata::restore::{
    HOLD_CONFIG, RestoredLog, SOURCE_CONFIG, has_legacy_placement, legacy_placement_record,
    offset_retention_start_ms,
};
use barnabas_metadata::tenant::Tenant;
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, RequestPartitionData, RequestTopicData,
};
use barnabas_wire::api::{AssignReplicasToDirsRequest, assign_replicas_to_dirs as dirs};

use super::*;
use crate::tests::{Cluster, registration, topic};
use crate::{RECORDS_PER_OPERATION_MAX, Request, Response};

const TOPIC_ID: Uuid = Uuid([7; 16]);

fn saved_topic(partitions: usize) -> RestoredTopic {
    let configs = [
        ("unclean.leader.election.enable", "true"),
        ("leader.replication.throttled.replicas", "0:1"),
    ];
    RestoredTopic {
        name: "t".to_owned(),
        id: TOPIC_ID,
        configs: configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        replication_factor: 3,
        leader_epochs: vec![5; partitions],
        offsets: (0..).take(partitions).map(|number| number..number + 3).collect(),
        rewind_until_ms: 9,
        copy_ends: None,
    }
}

fn credential(name: &str, iterations: i32) -> MetadataRecord {
    let name = name.to_owned();
    UserScramCredentialRecord { name, mechanism: 1, iterations, ..Default::default() }.into()
}

fn backup(partitions: usize) -> RestoredCluster {
    let mut old = Cluster::new(1);
    old.configure(4, "", "log.retention.ms", Some("5"));
    old.configure(4, "", HOLD_CONFIG, Some("false"));
    old.configure(4, "", "barnabas.backup.generations", Some("1"));
    old.configure(4, "0", "log.retention.ms", Some("6"));
    let entity = vec![EntityData { entity_type: "user".to_owned(), entity_name: None }];
    let key = "producer_byte_rate".to_owned();
    let records = [
        ClientQuotaRecord { entity, key, value: 9.0, remove: false }.into(),
        AccessControlEntryRecord { id: Uuid([1; 16]), ..Default::default() }.into(),
        ProducerIdsRecord { next_producer_id: 3_000, ..Default::default() }.into(),
        DelegationTokenRecord { token_id: "token".to_owned(), ..Default::default() }.into(),
        credential("admin", 4096),
        credential("app", 4096),
    ];
    let source = ClusterRestore {
        source_cluster_id: "old".to_owned(),
        generation: 4,
        backup_time_ms: 1,
        has_credentials: true,
    };
    let image = old.controller.preview(&records).unwrap();
    RestoredCluster {
        source,
        image,
        topics: vec![saved_topic(partitions)],
        topic_defaults: [].into(),
        brokers: 2,
        warning: Some("lacks topics".to_owned()),
    }
}

fn with_source(mut cluster: Cluster) -> Cluster {
    cluster.controller.config.file.insert(SOURCE_CONFIG.to_owned(), "file:///old".to_owned());
    cluster
}

fn send(cluster: &mut Cluster, request: RestoreRequest) -> RestoreResponse {
    match cluster.send(&Request::Restore(request)) {
        Response::Restore(response) => response,
        other => panic!("{other:?}"),
    }
}

fn phase(cluster: &Cluster) -> RestorePhase {
    RestorePhase::of(cluster.controller.state(), &cluster.controller.config.file).unwrap()
}

fn restore_all(cluster: &mut Cluster, backup: RestoredCluster) {
    let request = RestoreRequest::Cluster(Arc::new(backup));
    while phase(cluster) <= RestorePhase::Metadata {
        send(cluster, request.clone()).unwrap();
        assert!((1..=RECORDS_PER_OPERATION_MAX).contains(&cluster.records.len()));
        let state = cluster.controller.state();
        assert!(state.topics.is_empty() || state.acls.iter().count() == 1);
    }
}

fn report_loaded(cluster: &mut Cluster, broker_id: i32, leader_epoch: i32) -> ErrorCode {
    let new_isr = vec![broker_id];
    let partition_epoch = cluster.partition("t").partition_epoch;
    let partitions =
        vec![RequestPartitionData { leader_epoch, partition_epoch, new_isr, ..Default::default() }];
    let topic_id = cluster.controller.state().topics.by_name("t").unwrap().id;
    let request = AlterPartitionRequest {
        broker_id,
        broker_epoch: cluster.broker(broker_id).epoch,
        topics: vec![RequestTopicData { topic_id, partitions }],
    };
    match cluster.send(&Request::AlterPartition(request)) {
        Response::AlterPartition(response) => response.topics[0].partitions[0].error_code,
        other => panic!("{other:?}"),
    }
}

/// A restored topic whose only in-sync replica is on broker 0.
fn loaded_once(allows_unclean: bool) -> Cluster {
    let mut cluster = with_source(Cluster::new(2));
    restore_all(&mut cluster, backup(1));
    cluster.configure(2, "t", "unclean.leader.election.enable", Some(&allows_unclean.to_string()));
    let epoch = cluster.partition("t").leader_epoch;
    assert_eq!(report_loaded(&mut cluster, 0, epoch), ErrorCode::NONE);
    cluster
}

fn assign(cluster: &mut Cluster, broker_id: i32, id: Uuid) {
    let partitions = vec![dirs::RequestPartitionData { partition_index: 0 }];
    let topics = vec![dirs::RequestTopicData { topic_id: TOPIC_ID, partitions }];
    cluster.send(&Request::AssignReplicasToDirs(AssignReplicasToDirsRequest {
        broker_id,
        broker_epoch: cluster.broker(broker_id).epoch,
        directories: vec![dirs::RequestDirectoryData { id, topics }],
    }));
}

#[test]
fn loads_again_instead_of_electing_uncleanly() {
    let mut cluster = loaded_once(true);
    let led_epoch = cluster.partition("t").leader_epoch;
    cluster.expire_session(0);
    assert!(cluster.partition("t").is_restoring());
    send(&mut cluster, RestoreRequest::Advance(RestorePhase::Independent)).unwrap_err();
    let epoch = cluster.partition("t").leader_epoch;
    assert!(epoch > led_epoch);
    assert_eq!(report_loaded(&mut cluster, 1, epoch), ErrorCode::NONE);
    assert_eq!(cluster.partition("t").leader, 1);

    send(&mut cluster, RestoreRequest::Advance(RestorePhase::Independent)).unwrap();
    cluster.restart(0, false);
    cluster.expire_session(1);
    assert_eq!(cluster.partition("t").leader, 0, "the source may be gone");
}

#[test]
fn loads_again_only_if_last_leader_has_replaced_its_log() {
    // While another replica has a log, a broker reopens its own only if the files are back.
    for (lost, is_replaced) in [(&[0][..], false), (&[1, 0][..], true)] {
        let mut cluster = loaded_once(false);
        lost.iter().for_each(|broker| assign(&mut cluster, *broker, Uuid::LOST_DIR));
        assert!(!cluster.partition("t").is_restoring());
        let directory = cluster.broker(0).log_dirs[0];
        assign(&mut cluster, 0, directory);
        assert_eq!(cluster.partition("t").is_restoring(), is_replaced);
    }
}

#[test]
fn elects_uncleanly_once_source_is_removed() {
    let mut cluster = loaded_once(true);
    cluster.controller.config.file.remove(SOURCE_CONFIG);
    cluster.expire_session(0);
    assert_eq!(cluster.partition("t").leader, 1);
}

#[test]
fn waits_for_crashed_leader_instead_of_loading_again() {
    let mut cluster = loaded_once(false);
    cluster.expire_session(0);
    assign(&mut cluster, 1, Uuid::LOST_DIR);
    let directory = cluster.broker(1).log_dirs[0];
    assign(&mut cluster, 1, directory);
    assert!(!cluster.partition("t").is_restoring());
    cluster.restart(0, false);
    assert_eq!(cluster.partition("t").leader, 0);
}

#[test]
fn restores_metadata_in_bounded_batches() {
    let mut cluster = with_source(Cluster::new(2));
    cluster.controller.apply(&[credential("admin", 8192)]).unwrap();
    restore_all(&mut cluster, backup(10_050));
    assert_eq!(phase(&cluster), RestorePhase::Serving);
    let state = cluster.controller.state();
    assert_eq!(ClusterRestore::of(state), Some(backup(1).source));
    assert_eq!(restore_warning(state), Some("lacks topics"));
    assert_eq!(state.topics.by_id(TOPIC_ID).unwrap().partitions.len(), 10_050);
    let offsets = [10_049, 10_050].map(|it| Some(RestoredLog::of(state, TOPIC_ID, it)?.offsets));
    assert_eq!(offsets, [Some(10_049..10_052), None]);
    assert_eq!(cluster.partition("t").replicas.len(), 2);
    assert_eq!(state.configs.get(&ConfigResource::topic("t")).unwrap().len(), 1);
    let defaults = ConfigResource::default_broker();
    assert_eq!(state.configs.value(&defaults, "log.retention.ms"), Some("5"));
    assert_eq!(state.configs.value(&defaults, "barnabas.backup.generations"), None);
    assert_eq!(state.configs.get(&ConfigResource::broker(0)), None);
    assert_eq!(state.scram.get(1, "admin").unwrap().iterations, 8192);
    assert!(state.scram.get(1, "app").is_some() && state.tokens.get("token").is_some());
    assert!(state.producer_ids.next_producer_id > 3_000);
    let quotas = state.quotas.get(&[("user".to_owned(), None)].into()).unwrap();
    assert_eq!(quotas.get("producer_byte_rate"), Some(&9.0));
}

#[test]
fn elects_only_first_replica_that_has_loaded() {
    let mut cluster = with_source(Cluster::new(2));
    restore_all(&mut cluster, backup(1));
    cluster.expire_session(0);
    let epoch = cluster.partition("t").leader_epoch;
    assert_eq!(report_loaded(&mut cluster, 0, epoch), ErrorCode::INELIGIBLE_REPLICA);
    cluster.restart(0, false);
    assert_eq!(cluster.elect_preferred(), NO_LEADER);
    assert_eq!(cluster.controller.activate().unwrap(), []);
    assert!(cluster.partition("t").is_restoring(), "even with unclean elections");
    assert_eq!(report_loaded(&mut cluster, 1, epoch), ErrorCode::NONE);
    assert_eq!(report_loaded(&mut cluster, 0, epoch), ErrorCode::FENCED_LEADER_EPOCH);
    let partition = cluster.partition("t");
    assert_eq!((partition.leader, &partition.isr[..]), (1, &[1][..]));
    assert!(partition.leader_epoch > epoch && epoch > 5);
}

#[test]
fn holds_until_released_and_omits_tokens() {
    let mut cluster = with_source(Cluster::new(2));
    cluster.controller.config.file.insert(HOLD_CONFIG.to_owned(), "true".to_owned());
    restore_all(&mut cluster, backup(1));
    for early in [RestorePhase::Serving, RestorePhase::Independent, RestorePhase::Refused] {
        send(&mut cluster, RestoreRequest::Advance(early)).unwrap();
        assert_eq!(phase(&cluster), RestorePhase::Held);
    }
    assert!(cluster.controller.state().tokens.is_empty());
    cluster.configure(4, "", HOLD_CONFIG, Some("false"));
    send(&mut cluster, RestoreRequest::Advance(RestorePhase::Serving)).unwrap();
    cluster.configure(4, "", HOLD_CONFIG, None);
    assert_eq!(phase(&cluster), RestorePhase::Serving);
}

#[test]
fn starts_offset_retention_once_when_restore_ends() {
    let start = |cluster: &Cluster| offset_retention_start_ms(cluster.controller.state());
    assert_eq!(start(&Cluster::new(1)), i64::MIN);
    for is_ended_by_old_release in [false, true] {
        let mut cluster = loaded_once(false);
        cluster.controller.activate().unwrap();
        assert_eq!(start(&cluster), i64::MAX);
        cluster.controller.set_wall_ms(70);
        if is_ended_by_old_release {
            let mut records = [RestorePhase::Independent.record()];
            use_numeric_names(cluster.controller.state(), &mut records);
            cluster.controller.apply(&records).unwrap();
            assert_eq!(start(&cluster), i64::MAX);
            assert_eq!(cluster.controller.activate().unwrap().len(), 1);
        } else {
            send(&mut cluster, RestoreRequest::Advance(RestorePhase::Independent)).unwrap();
        }
        cluster.controller.set_wall_ms(90);
        assert_eq!(cluster.controller.activate().unwrap(), []);
        assert_eq!((start(&cluster), phase(&cluster)), (70, RestorePhase::Independent));
    }
}

#[test]
fn waits_for_brokers_and_keeps_pinned_generation() {
    let mut cluster = with_source(Cluster::new(2));
    assert_eq!(cluster.create(topic("t", 1, 1)).error_code, ErrorCode::REQUEST_TIMED_OUT);
    let mut step = |backup| send(&mut cluster, RestoreRequest::Cluster(Arc::new(backup)));
    let error = step(RestoredCluster { brokers: 3, ..backup(1) }).unwrap_err();
    assert!(error.message.contains("2 of 3"), "{error}");
    step(backup(1)).unwrap();
    let mut later = backup(1);
    later.source.generation = 5;
    assert!(step(later).unwrap_err().message.contains("started with generation 4"));
}

#[test]
fn leaves_cluster_with_topics_unchanged() {
    let mut cluster = Cluster::new(2);
    cluster.create_on("mine", &[0]);
    let mut cluster = with_source(cluster);
    send(&mut cluster, RestoreRequest::Cluster(Arc::new(backup(1)))).unwrap();
    assert_eq!(cluster.records, []);
    assert_eq!(phase(&cluster), RestorePhase::Refused);
    cluster.create_on("another", &[0]);
}

#[test]
fn restores_single_topic_with_new_id() {
    let mut cluster = Cluster::new(1);
    let request = |name: &str| RestoreRequest::Topic {
        topic: RestoredTopic { name: name.to_owned(), ..saved_topic(1) },
        generation: 4,
        validate_only: false,
    };
    let id = send(&mut cluster, request("t")).unwrap().unwrap();
    let source = TopicRestore { generation: 4, source_topic_id: TOPIC_ID };
    assert_ne!(id, TOPIC_ID);
    assert_eq!(TopicRestore::all(cluster.controller.state()), [(id, source)].into());
    assert_eq!(send(&mut cluster, request("t")).unwrap_err().code, ErrorCode::TOPIC_ALREADY_EXISTS);
    assert!(send(&mut cluster, request("__consumer_offsets")).is_err());
    let epoch = cluster.partition("t").leader_epoch;
    assert_eq!(report_loaded(&mut cluster, 0, epoch), ErrorCode::NONE);
    let next = send(&mut cluster, request("u")).unwrap().unwrap();
    assert_eq!(TopicRestore::all(cluster.controller.state()), [(next, source)].into());
    let log = RestoredLog { source_topic_id: TOPIC_ID, offsets: 0..3, rewind_until_ms: 9 };
    assert_eq!(RestoredLog::of(cluster.controller.state(), id, 0), Some(log));
    let deleted = cluster.controller.preview(&[RemoveTopicRecord { topic_id: id }.into()]).unwrap();
    assert_eq!(RestoredLog::removals(&deleted).count(), 1);
}

#[test]
fn keeps_source_defaults_where_own_would_delete_more() {
    for (name, old, new, is_kept) in [
        ("cleanup.policy", "compact", "delete", true),
        ("cleanup.policy", "delete", "delete", false),
        ("retention.bytes", "-1", "9", true),
        ("retention.bytes", "10", "9", true),
        ("retention.bytes", "9", "9", false),
        ("retention.bytes", "9", "-1", false),
    ] {
        let (mut cluster, synonym) = (with_source(Cluster::new(2)), format!("log.{name}"));
        cluster.controller.config.file.insert(synonym.clone(), new.to_owned());
        let topic_defaults = [(name.to_owned(), old.to_owned())].into();
        restore_all(&mut cluster, RestoredCluster { topic_defaults, ..backup(1) });
        let configs = &cluster.controller.state().configs;
        let set = configs.value(&ConfigResource::default_broker(), &synonym);
        assert_eq!(set, is_kept.then_some(old), "{name}: {old} to {new}");
    }
}

/// A backup whose topic violates the limits and the placement of its tenant.
fn backup_with_tenant() -> RestoredCluster {
    let saved = backup(2);
    let tenant = Tenant::parse("shop", "topicPrefix=t\npartitions=1\nbrokers=7").unwrap();
    let mut all = saved.image.records();
    all.extend([level_record(EXTENSIONS_FEATURE, 2), tenant.record()]);
    all.extend(saved.image.owner_records(&[("app", Some("shop"))].into()));
    RestoredCluster { image: Image::from_records(&all, Default::default()).unwrap(), ..saved }
}

#[test]
fn restores_level_tenants_and_owners_before_acls() {
    let (mut cluster, saved) = (with_source(Cluster::new(2)), backup_with_tenant());
    let batch = records::missing(cluster.controller.state(), &saved.image, false);
    let acl = batch.iter().position(|it| matches!(it, MetadataRecord::AccessControlEntry(_)));
    let before = cluster.controller.preview(&batch[..acl.unwrap()]).unwrap();
    assert!(before.has_extensions() && before.user_owners.contains("app"));
    assert_eq!(before.tenants, saved.image.tenants);
    restore_all(&mut cluster, saved);
    let state = cluster.controller.state();
    assert_eq!(state.topics.by_name("t").unwrap().partitions.len(), 2);
    assert!(!state.owners_of(std::iter::once("app"))["app"].is_stale);
}

#[test]
fn restores_blocks() {
    let (mut cluster, saved) = (with_source(Cluster::new(2)), backup(2));
    let mut all = saved.image.records();
    all.push(RevocationsImage::block_record("app", Some(&Block::Login)));
    let image = Image::from_records(&all, Default::default()).unwrap();
    restore_all(&mut cluster, RestoredCluster { image, ..saved });
    assert!(cluster.controller.state().revocations.is_locked_out("app"));
}

#[test]
fn waits_until_every_node_supports_tenants() {
    let (mut cluster, mut old) = (with_source(Cluster::new(2)), registration(2, 1));
    old.features.retain(|it| it.name != EXTENSIONS_FEATURE);
    cluster.register_with(old);
    let request = RestoreRequest::Cluster(Arc::new(backup_with_tenant()));
    assert!(send(&mut cluster, request).unwrap_err().message.contains("broker 2"));
}

#[test]
fn stores_progress_under_numeric_names() {
    let (mut cluster, mut saved) = (with_source(Cluster::new(2)), backup(1));
    let all = [saved.image.records(), vec![legacy_placement_record(true)]].concat();
    saved.image = Image::from_records(&all, Default::default()).unwrap();
    restore_all(&mut cluster, saved);
    let epoch = cluster.partition("t").leader_epoch;
    report_loaded(&mut cluster, 0, epoch);
    send(&mut cluster, RestoreRequest::Advance(RestorePhase::Independent)).unwrap();
    assert_eq!(phase(&cluster), RestorePhase::Independent);
    let state = cluster.controller.state();
    assert!(has_legacy_placement(state));
    let stored = state.configs.iter().filter(|(it, _)| is_restore_resource(&it.name));
    let names: Vec<bool> = stored.map(|(it, _)| it.name.parse::<i32>().is_ok()).collect();
    assert_eq!(names, [true; 4]);
}

fn restore_with_link(old: &Cluster, topic: &str) -> Cluster {
    let acl = AccessControlEntryRecord { id: Uuid([1; 16]), ..Default::default() };
    let image = old.controller.preview(&[acl.into()]).unwrap();
    let (name, id) = (topic.to_owned(), image.topics.by_name(topic).unwrap().id);
    let topics = vec![RestoredTopic { name, id, ..saved_topic(1) }];
    let mut cluster = with_source(Cluster::new(2));
    restore_all(&mut cluster, RestoredCluster { image, topics, ..backup(1) });
    cluster
}

#[test]
fn restored_copy_is_sealed_by_its_epoch_from_level_2() {
    for (level, expected) in [(1, None), (2, Some(10_009))] {
        let mut cluster = Cluster::new(1);
        cluster.controller.apply(&[level_record(EXTENSIONS_FEATURE, level)]).unwrap();
        let (leader_epochs, copy_ends) = (vec![5, 9], Some(vec![3, 4]));
        let topic = RestoredTopic { leader_epochs, copy_ends, ..saved_topic(2) };
        let request = RestoreRequest::Topic { topic, generation: 4, validate_only: false };
        let id = send(&mut cluster, request).unwrap().unwrap();
        let links = &cluster.controller.state().links;
        assert_eq!(links.topic(id).map(|it| it.epoch_floor), expected);
        assert_eq!(links.cutovers(id).last().map(|it| it.offset), expected.map(|_| 4));
        assert_eq!(cluster.partition("t").leader_epoch, expected.unwrap_or(10_005));
        assert!(!cluster.controller.state().is_read_only("t"));
    }
}

#[test]
fn drops_claims_and_pauses_waiting_promotion() {
    let mut old = Cluster::with_copy();
    let id = old.claim_new_topic("a");
    old.put("old", "*", DesiredState::Promoted);
    let mut cluster = restore_with_link(&old, "a");
    assert_eq!(cluster.controller.state().links.topic(id), None);
    assert_eq!(cluster.put("old", "a*", DesiredState::Promoted), ErrorCode::NONE);
    assert!(!cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
}

#[test]
fn pauses_link_that_was_backed_up_during_cutover() {
    let (mut old, stop) = (Cluster::with_copy(), || LinkStep::Stop(CutoverKind::Failover));
    old.put("old", "*", DesiredState::FailedOver);
    assert!(old.try_step(stop()));
    assert_eq!(old.step_topic("old", "t", TopicStep::Seal), None);
    let mut cluster = restore_with_link(&old, "t");
    let linked = cluster.controller.state().read_only_topic("t").unwrap();
    assert_eq!((linked.access, linked.fault.is_some()), (TopicAccess::Mirroring, true));
    assert_eq!(cluster.partition("t").leader_epoch, linked.epoch_floor + 10_000);
    assert!(cluster.controller.state().links.get("old").unwrap().is_restored);
    assert!(!cluster.try_step(stop()));
    cluster.put("old", "*", DesiredState::FailedOver);
    assert!(cluster.try_step(stop()));
}

#[test]
fn restores_and_kafka_brokers_exclude_each_other() {
    let mut kafka = registration(5, 1);
    kafka.features.retain(|feature| !feature.name.starts_with("barnabas."));
    kafka.features.reverse();
    let request =
        RestoreRequest::Topic { topic: saved_topic(1), generation: 4, validate_only: false };

    let mut mixed = Cluster::new(2);
    mixed.register_with(kafka.clone());
    assert!(send(&mut mixed, request.clone()).unwrap_err().message.contains("(broker 5)"));
    let whole = RestoreRequest::Cluster(Arc::new(backup(1)));
    assert!(send(&mut with_source(mixed), whole).unwrap_err().message.contains("(broker 5)"));

    let mut cluster = Cluster::new(2);
    send(&mut cluster, request).unwrap();
    assert_eq!(cluster.register_with(kafka).error_code, ErrorCode::UNSUPPORTED_VERSION);
}
