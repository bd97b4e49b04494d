use barnabas_metadata::MetadataRecord;
use barnabas_metadata::image::Delta;
use barnabas_metadata::record::{PartitionRecord, RegisterBrokerRecord, TopicRecord};
use barnabas_quorum::{Epoch, NodeId};
use barnabas_wire::Uuid;
use tokio::time::Instant;

use super::summary::{BrokerChange, BrokerStatus, PartitionEvent};
use super::*;

const TOPIC: Uuid = Uuid([7; 16]);

fn partition(leader: i32, isr: &[i32]) -> PartitionRecord {
    let (replicas, isr) = (vec![1, 2], isr.to_vec());
    PartitionRecord {
        topic_id: TOPIC,
        partition_id: 0,
        replicas,
        isr,
        leader,
        ..PartitionRecord::default()
    }
}

fn image(records: impl IntoIterator<Item = MetadataRecord>) -> Image {
    let mut delta = Delta::new(&Image::default());
    delta.replay(&TopicRecord { name: "t".into(), topic_id: TOPIC }.into()).unwrap();
    for record in records {
        delta.replay(&record).unwrap();
    }
    delta.image().clone()
}

fn thousand_partitions(leader: i32) -> Image {
    image(
        (0..1_000).map(|partition_id| {
            PartitionRecord { partition_id, ..partition(leader, &[1, 2]) }.into()
        }),
    )
}

fn summarize(before: &Image, after: &Image) -> ChangeSummary {
    ChangeSummary::between(before, after, &ImageChanges::between(before, after))
}

fn lines(old: &PartitionRecord, new: &PartitionRecord) -> Vec<String> {
    let summary = summarize(&image([old.clone().into()]), &image([new.clone().into()]));
    let events = summary.partitions.iter();
    events
        .map(|(event, affected)| format!("{} {}", event.message(), affected.examples[0]))
        .collect()
}

#[test]
fn reports_leader_and_isr_changes() {
    let (healthy, degraded) = (partition(1, &[1, 2]), partition(2, &[2]));
    assert_eq!(
        lines(&healthy, &degraded),
        ["partition leaders changed t-0: 1 -> 2", "ISR shrank t-0: [1, 2] -> [2]"]
    );
    assert_eq!(lines(&degraded, &partition(2, &[2, 1])), ["ISR expanded t-0: [2] -> [2, 1]"]);
    assert_eq!(lines(&degraded, &partition(-1, &[2])), ["partitions went offline t-0: 2 -> -1"]);
    let unclean = PartitionRecord { leader_recovery_state: 1, ..partition(1, &[1]) };
    assert_eq!(lines(&degraded, &unclean)[0], "unclean leader elections t-0: 2 -> 1");
    assert!(lines(&healthy, &partition(1, &[2, 1])).is_empty());
}

#[test]
fn reports_each_reassignment_stage_once() {
    let on =
        |replicas: &[i32]| PartitionRecord { replicas: replicas.to_vec(), ..partition(1, &[1]) };
    let moving =
        PartitionRecord { adding_replicas: vec![3], removing_replicas: vec![2], ..on(&[1, 3, 2]) };
    assert_eq!(lines(&on(&[1, 2]), &moving), ["reassignments started t-0: [1, 2] -> [1, 3]"]);
    assert!(lines(&moving, &PartitionRecord { partition_epoch: 9, ..moving.clone() }).is_empty());
    assert_eq!(lines(&moving, &on(&[1, 3])), ["reassignments completed t-0: [1, 2] -> [1, 3]"]);
    assert_eq!(lines(&moving, &on(&[1, 2])), ["reassignments cancelled t-0: [1, 3, 2] -> [1, 2]"]);
    assert_eq!(lines(&on(&[1, 2]), &on(&[1])), ["reassignments completed t-0: [1, 2] -> [1]"]);
}

#[test]
fn ignores_created_deleted_and_unlisted_partitions() {
    let (before, after) = (thousand_partitions(1), thousand_partitions(2));
    assert!(summarize(&Image::default(), &before).is_empty());
    assert!(summarize(&before, &Image::default()).is_empty());
    assert!(ChangeSummary::between(&before, &after, &ImageChanges::default()).is_empty());
}

#[test]
fn reports_fencing_that_ended_within_the_interval() {
    let [fenced, unfenced] = [true, false].map(|fenced| {
        image([RegisterBrokerRecord { broker_id: 1, fenced, ..Default::default() }.into()])
    });
    let mut summary = summarize(&Image::default(), &fenced);
    for (before, after) in [(&fenced, &unfenced), (&unfenced, &fenced), (&fenced, &unfenced)] {
        summary.merge(summarize(before, after));
    }
    assert_eq!(
        summary.brokers[&1],
        BrokerChange { status: BrokerStatus::Unfenced, times_fenced: 1 }
    );
}

#[tokio::test(start_paused = true)]
async fn reports_suppressed_changes_when_the_interval_ends() {
    let (before, after) = (thousand_partitions(1), thousand_partitions(2));
    let (events, start, mut logged) = (ClusterEventLog::default(), Instant::now(), Vec::new());
    let report = events.report(|summary| {
        let affected = &summary.partitions[&PartitionEvent::LeaderChanged];
        logged.push((start.elapsed().as_secs(), affected.count, affected.examples.len()));
    });
    let change = async {
        for _ in 0..4 {
            events.record(&before, &after, &ImageChanges::between(&before, &after));
            sleep(Duration::from_secs(1)).await;
        }
        sleep(SUMMARY_INTERVAL * 10).await;
    };
    tokio::select! {
        biased;
        () = report => {}
        () = change => {}
    }
    assert_eq!(logged, [(0, 1_000, 5), (5, 3_000, 5)]);
}

#[tokio::test(start_paused = true)]
async fn reports_the_latest_controller_once() {
    let state = |epoch, leader: Option<i32>| Leadership {
        epoch: Epoch(epoch),
        leader: leader.map(NodeId),
        endpoint: None,
    };
    let (sender, receiver) = watch::channel(state(0, None));
    let elect = async move {
        for (epoch, leader, ms) in [
            (1, None, 10),
            (2, Some(1), 10),
            (3, Some(2), 10),
            (4, Some(3), 5_000),
            (5, None, 5_000),
            (6, None, 5_000),
        ] {
            sender.send_replace(state(epoch, leader));
            sleep(Duration::from_millis(ms)).await;
        }
    };
    let mut epochs = Vec::new();
    tokio::join!(elect, watch_controller(receiver, |current| epochs.push(current.epoch.0)));
    assert_eq!(epochs, [2, 4, 5]);
}
