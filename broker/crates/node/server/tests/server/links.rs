//! Links between two clusters.

mod cluster;

use std::fmt::Debug;
use std::time::{Duration, Instant};

use barnabas_client::cluster::link_wire::{LinkCall, change_request, parse_reply};
use barnabas_metadata::link::{
    DesiredState, LinkDefinition, LinkRequest, LinkResponse, LinkState, LinkStep, Reason,
    Selection, TopicAccess,
};
use barnabas_net::ListenerRole;
use barnabas_server::access::{Operation, Principal, ResourceType};
use barnabas_server::http::HttpServer;
use barnabas_server::{Node, links};
use barnabas_wire::api::offset_fetch::OffsetFetchRequestGroup;
use barnabas_wire::api::{DeleteGroupsRequest, OffsetFetchRequest};
use barnabas_wire::{ErrorCode, Uuid};
use futures::future::join_all;

use self::cluster::{Cluster, TOPIC};
use crate::support::{LocalClient, TIMEOUT, connection, deny_by_default, records, requests};

const LINK: &str = "old";
/// These groups have different coordinators.
const GROUPS: [&str; 2] = ["shop.a", "shop.b"];

/// Polls `observe`. A timeout prints the status of the link in `target`.
async fn until<T: Debug + PartialEq>(target: &Cluster, expected: T, observe: impl AsyncFn() -> T) {
    let start = Instant::now();
    loop {
        let found = Box::pin(observe()).await;
        if found == expected {
            return;
        }
        if start.elapsed() >= TIMEOUT {
            let status = Box::pin(target.client.link_status(LINK, true)).await;
            panic!("expected {expected:?}, found {found:?}; the link's status: {status:#?}");
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn start(cluster_id: &str) -> Box<Cluster> {
    Box::new(Box::pin(Cluster::start(cluster_id, |_| ())).await)
}

fn shop() -> Selection {
    Selection { include: vec!["shop.*".to_owned()], exclude: Vec::new() }
}

fn definition(source: &Cluster) -> LinkDefinition {
    LinkDefinition {
        bootstrap: vec![format!("127.0.0.1:{}", source.client.bootstrap()[0].port)],
        topics: shop(),
        replication_factor: Some(1),
        quiet_period_ms: 1_000,
        ..LinkDefinition::default()
    }
}

/// A source with the end offsets 2 and 1, and an empty target.
async fn unlinked() -> (Box<Cluster>, Box<Cluster>) {
    let (source, target) = (start("source").await, start("target").await);
    let mut topic = records::topic(TOPIC, Uuid([7; 16]), 2, &[1]);
    topic.extend(records::configs(TOPIC, &[("retention.ms", "-1")]));
    source.quorum.commit(&topic).await;
    for partition in [0, 0, 1] {
        source.produce(partition).await.unwrap();
    }
    (source, target)
}

async fn linked() -> (Box<Cluster>, Box<Cluster>) {
    let (source, target) = Box::pin(unlinked()).await;
    target.client.put_link(LINK, &definition(&source), None).await.unwrap();
    until(&target, Some(vec![2, 1]), async || target.ends().await).await;
    (source, target)
}

async fn edit(target: &Cluster, change: impl FnOnce(&mut LinkDefinition)) {
    let old = target.client.links().await.unwrap().remove(0).definition;
    let mut new = old.clone();
    change(&mut new);
    target.client.put_link(LINK, &new, Some(&old)).await.unwrap();
}

async fn cut_over(target: &Cluster, state: DesiredState, end: LinkState) {
    edit(target, |it| it.state = state).await;
    until(target, end, async || target.client.link_status(LINK, false).await.unwrap().link.state())
        .await;
}

#[tokio::test]
async fn copies_records_and_offsets_into_read_only_topics() {
    let (source, target) = linked().await;
    assert_eq!(target.produce(0).await.unwrap_err().code(), Some(ErrorCode::POLICY_VIOLATION));
    source.produce(1).await.unwrap();
    until(&target, Some(vec![2, 2]), async || target.ends().await).await;
    for group in GROUPS {
        until(&target, true, async || source.commit(group, 1).await).await;
        until(&target, Some((1, -1)), async || target.committed(group).await).await;
    }
    until(&target, Some(0), async || {
        target.client.link_status(LINK, true).await.unwrap().lag_records
    })
    .await;
    let metrics: String = target.members.iter().map(|it| it.node.metrics()).collect();
    assert_eq!(metrics.matches(r#"barnabas_link_state{link="old",state="Mirroring"}"#).count(), 1);

    target.client.delete_link(LINK).await.unwrap();
    let topics = target.client.linked_topics(&[TOPIC.into(), "other".into()]).await.unwrap();
    assert!(topics.values().map(|it| it.access).eq([TopicAccess::Mirroring]));
    assert_eq!(target.produce(0).await.unwrap_err().code(), Some(ErrorCode::POLICY_VIOLATION));
}

#[tokio::test]
async fn copies_the_offsets_of_10_000_groups_with_short_names() {
    let (source, target) = Box::pin(unlinked()).await;
    // Loads the coordinators.
    for group in GROUPS {
        until(&target, true, async || source.commit(group, 1).await).await;
    }
    let ids = Vec::from_iter((0..10_000).map(|id| id.to_string()));
    for chunk in ids.chunks(500) {
        let commit = |id: &String| requests::offset_commit(id, TOPIC, Uuid::ZERO, 1);
        let commits = Vec::from_iter(chunk.iter().map(commit));
        // The broker that is not a group's coordinator rejects the commit.
        for member in &source.members {
            join_all(commits.iter().map(|request| member.call(8, request))).await;
        }
    }
    target.client.put_link(LINK, &definition(&source), None).await.unwrap();
    until(&target, Some((1, -1)), async || target.committed("9999").await).await;

    let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let groups = ids.into_iter().map(group).collect();
    let request = OffsetFetchRequest { groups, ..Default::default() };
    until(&target, 10_000, async || {
        let mut copied = 0;
        for member in &target.members {
            let topics = member.call(8, &request).await.groups.into_iter().flat_map(|it| it.topics);
            copied += topics.filter(|it| it.partitions[0].committed_offset == 1).count();
        }
        copied
    })
    .await;
}

#[tokio::test]
async fn names_unselected_group_and_starts_expiry_of_deleted_one() {
    let (source, target) = linked().await;
    for group in [GROUPS[0], GROUPS[1], "billing"] {
        until(&target, true, async || source.commit(group, 1).await).await;
    }
    // Loads the target's coordinators, so that the first sync succeeds.
    for group in ["local.a", "local.b"] {
        until(&target, true, async || target.commit(group, 0).await).await;
    }
    // An edit starts a survey, and a search for expirable groups.
    let [first, second] = [1, 2].map(|quiet_period_ms| LinkDefinition {
        quiet_period_ms,
        groups: shop(),
        ..definition(&source)
    });
    target.client.put_link(LINK, &first, Some(&definition(&source))).await.unwrap();
    until(&target, GROUPS.map(String::from).to_vec(), async || target.expirable(LINK).await).await;
    let warnings = target.client.link_status(LINK, false).await.unwrap().warnings;
    assert!(warnings.iter().map(|it| it.subject.as_str()).eq(["billing"]), "{warnings:?}");

    let coordinator = source.client.coordinator(GROUPS[0]).await.unwrap();
    let request = DeleteGroupsRequest { groups_names: vec![GROUPS[0].to_owned()] };
    source.client.send(&coordinator, request).await.unwrap();
    target.client.put_link(LINK, &second, Some(&first)).await.unwrap();
    until(&target, vec![GROUPS[1].to_owned()], async || target.expirable(LINK).await).await;
    assert_eq!(target.committed(GROUPS[0]).await, Some((1, -1)));

    edit(&target, |it| it.state = DesiredState::Promoted).await;
    until(&target, vec![Reason::ConfigApprovalRequired], async || {
        let status = target.client.link_status(LINK, false).await.unwrap();
        let blockers =
            status.blockers.iter().filter(|_| status.link.state() == LinkState::Promoting);
        blockers.map(|it| it.reason).collect()
    })
    .await;
    edit(&target, |it| it.approvals.push("*:position=lost".to_owned())).await;
    until(&target, true, async || target.produce(0).await.is_ok()).await;
}

#[tokio::test]
async fn only_first_copy_without_longer_retention_skips_deleted_records() {
    let overtake = async |retention_ms: &str, has_caught_up: bool| {
        let (source, target) = (start("source").await, start("target").await);
        let mut topic = records::topic(TOPIC, Uuid([7; 16]), 1, &[1]);
        topic.extend(records::configs(TOPIC, &[("retention.ms", retention_ms)]));
        source.quorum.commit(&topic).await;
        let mut slow = LinkDefinition { throttle_bytes_per_second: Some(1), ..definition(&source) };
        slow.topic_config.insert("retention.ms".to_owned(), "-1".to_owned());
        let status = async || target.client.link_status(LINK, false).await.unwrap();
        if has_caught_up {
            target.client.put_link(LINK, &slow, None).await.unwrap();
            until(&target, true, async || status().await.link.synced_at_ms.is_some()).await;
        }
        for _ in 0..9 {
            source.produce(0).await.unwrap();
        }
        target.client.put_link(LINK, &slow, None).await.unwrap();
        until(&target, true, async || target.ends().await > Some(vec![0])).await;
        let leader = source.client.metadata(None).await.unwrap().brokers[&1].clone();
        source.client.send(&leader, requests::delete_records(TOPIC, 8)).await.unwrap();
        let fast = LinkDefinition { throttle_bytes_per_second: None, ..slow.clone() };
        target.client.put_link(LINK, &fast, Some(&slow)).await.unwrap();
        let may_skip = retention_ms == "-1" && !has_caught_up;
        until(&target, (may_skip, may_skip, !may_skip), async || {
            let status = status().await;
            (
                target.ends().await == Some(vec![9]),
                status.warnings.iter().any(|it| it.reason == "RecordsSkipped"),
                status.problems.iter().any(|it| it.reason == Reason::SourceAhead),
            )
        })
        .await;
    };
    tokio::join!(
        Box::pin(overtake("-1", false)),
        Box::pin(overtake("-1", true)),
        Box::pin(overtake("9000000000000", false)),
    );
}

#[tokio::test]
async fn promotion_syncs_offsets_and_accepts_writes() {
    let (source, target) = linked().await;
    for group in GROUPS {
        until(&target, true, async || source.commit(group, 1).await).await;
    }
    cut_over(&target, DesiredState::Promoted, LinkState::Promoted).await;
    for group in GROUPS {
        assert_eq!(target.unread(group).await, 1..2);
    }
    assert_eq!(target.ends().await, Some(vec![2, 1]), "a promotion takes no offset");
    target.produce(0).await.unwrap();
    assert_eq!(target.ends().await, Some(vec![3, 1]));
}

#[tokio::test]
async fn failover_during_first_copy_skips_no_record() {
    let (source, target) = Box::pin(unlinked()).await;
    for _ in 0..8 {
        source.produce(0).await.unwrap();
    }
    until(&target, true, async || source.commit(GROUPS[0], 5).await).await;
    // Loads the target's coordinators, so that the first write succeeds.
    until(&target, true, async || target.client.coordinator(GROUPS[0]).await.is_ok()).await;
    let slow = LinkDefinition { throttle_bytes_per_second: Some(1), ..definition(&source) };
    target.client.put_link(LINK, &slow, None).await.unwrap();
    until(&target, true, async || target.ends().await > Some(vec![0, 1])).await;
    // An edit starts a survey.
    edit(&target, |it| it.quiet_period_ms += 1).await;
    until(&target, true, async || target.committed(GROUPS[0]).await.is_some()).await;
    source.stop.send_replace(true);
    cut_over(&target, DesiredState::FailedOver, LinkState::FailedOver).await;
    let unread = target.unread(GROUPS[0]).await;
    assert!(unread.start == 0 && (1..10).contains(&unread.end), "{unread:?}");
}

#[tokio::test]
async fn fails_over_without_source_to_last_copied_offsets() {
    let (source, target) = Box::pin(unlinked()).await;
    for group in GROUPS {
        until(&target, true, async || source.commit(group, 1).await).await;
    }
    target.client.put_link(LINK, &definition(&source), None).await.unwrap();
    for group in GROUPS {
        until(&target, Some((1, -1)), async || target.committed(group).await).await;
    }
    // The pause keeps the next commit from being copied.
    cut_over(&target, DesiredState::Paused, LinkState::Paused).await;
    assert!(source.commit(GROUPS[1], 2).await);
    source.stop.send_replace(true);
    cut_over(&target, DesiredState::FailedOver, LinkState::FailedOver).await;
    for group in GROUPS {
        assert_eq!(target.unread(group).await, 1..2);
    }
    target.produce(0).await.unwrap();
    let status = target.client.link_status(LINK, true).await.unwrap();
    assert!(status.topics[0].partitions.iter().map(|it| it.cutover.unwrap().offset).eq([2, 1]));
}

#[tokio::test]
async fn stops_all_tasks_while_copying() {
    let (source, mut target) = linked().await;
    for (task, member) in std::mem::take(&mut target.tasks).into_iter().zip(&target.members) {
        tokio::time::timeout(TIMEOUT, links::stop(&member.node, task)).await.unwrap();
    }
    source.produce(0).await.unwrap();
    // A running copier would fetch the record sooner than a new link does.
    let other = start("other").await;
    other.client.put_link(LINK, &definition(&source), None).await.unwrap();
    until(&other, Some(vec![3, 1]), async || other.ends().await).await;
    assert_eq!(target.ends().await, Some(vec![2, 1]));
}

#[tokio::test]
async fn links_need_extensions_level() {
    let (source, target) = (start("source").await, start("target").await);
    let (client, valid) = (&target.client, definition(&source));
    let error = client.store_link(LINK, &valid, None).await.unwrap_err();
    assert_eq!(error.code(), Some(ErrorCode::UNSUPPORTED_VERSION));
    assert!(client.link_status(LINK, false).await.unwrap_err().is_not_found());
    client.put_link(LINK, &LinkDefinition::default(), None).await.unwrap_err();
    assert_eq!(client.extensions_level().await.unwrap(), Some(0));

    client.put_link(LINK, &valid, None).await.unwrap();
    client.set_extensions_level(0).await.unwrap_err();
    client.delete_link(LINK).await.unwrap();
    client.set_extensions_level(0).await.unwrap();
}

#[tokio::test]
async fn accepts_steps_only_on_controller_listeners() {
    let cluster = start("target").await;
    let step =
        LinkRequest::Step { name: LINK.into(), revision: 0, now_ms: 0, step: LinkStep::Claim };
    let response = cluster.client.admin(change_request(&step)).await.unwrap();
    assert_eq!(response.responses[0].error_code, ErrorCode::INVALID_CONFIG);
    let request = LinkCall::Controller(step).request();
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        let context = connection(Principal::anonymous(), "PLAINTEXT", role);
        let response = LocalClient::new(&cluster.members[0].node, context).call(4, &request).await;
        assert_eq!(parse_reply::<LinkResponse>(response).is_ok(), role == ListenerRole::Controller);
    }
}

#[tokio::test]
async fn authorizes_reads_changes_and_broker_calls_separately() {
    const DENIED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let enable_acls = |node: &mut Node| node.security.authorizer = deny_by_default();
    for (operation, may_read, may_change, is_broker) in [
        (Operation::Describe, false, false, false),
        (Operation::AlterConfigs, true, false, false),
        (Operation::Alter, true, true, false),
        (Operation::ClusterAction, false, false, true),
    ] {
        let cluster = Box::pin(Cluster::start("target", enable_acls)).await;
        let acl = records::grant(1, operation, ResourceType::Cluster, "*");
        cluster.quorum.commit(&[acl.into()]).await;
        let code = cluster.client.delete_link(LINK).await.err().and_then(|error| error.code());
        assert_eq!(code != Some(DENIED), may_change, "{operation:?}");
        let name = || LINK.to_owned();
        for (call, is_allowed) in [
            (LinkCall::List, may_read),
            (LinkCall::Status { name: name(), with_topics: true }, may_read),
            (LinkCall::Topics(Vec::new()), may_read),
            (LinkCall::LocalStatus { name: name(), with_topics: true }, is_broker),
            (LinkCall::Report { name: name() }, is_broker),
            (LinkCall::ExpirableGroups { name: name() }, is_broker),
            (LinkCall::StoreOffsets { name: name(), revision: 0, groups: Vec::new() }, is_broker),
            (LinkCall::Controller(LinkRequest::Delete { name: name() }), is_broker),
        ] {
            let code = cluster.client.admin(call.request()).await.unwrap().results[0].error_code;
            assert_eq!(code != DENIED, is_allowed, "{operation:?}: {call:?}");
        }
    }
}
