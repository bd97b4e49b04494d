use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::{SystemClock, machine};
use barnabas_storage::{Origin, SimDisk};
use futures::FutureExt;

use super::*;
use crate::fixture::{DIR_ID, KEY, apply, start};
use crate::{ReadKind, ReadPermit};

const PARAMS: ReadParams = ReadParams {
    offset: 0,
    max_bytes: 100,
    min_one: true,
    kind: ReadKind::Replica,
    leader_only: false,
    current_leader_epoch: -1,
    last_fetched_epoch: -1,
};

fn append(replica: &Replica) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(1, None, Some(&[7; 1000]));
    replica.log.append_as_leader(&[batch.build()], 0, Origin::Client, 1).unwrap();
}

async fn filled(disk: &SimDisk) -> Arc<Replica> {
    let partitions = start(disk, Vec::new());
    partitions.set_started();
    partitions.remove_strays().await;
    apply(&partitions, DIR_ID, &[2, 1]).await;
    let replica = partitions.get(&KEY).unwrap();
    (0..40).for_each(|_| append(&replica));
    let _ = replica.core_mut().appended(40, 40_000, 0);
    replica
}

/// Takes every turn except that of replication.
fn saturate(replica: &Replica) -> Vec<ReadPermit> {
    let dir = replica.dir();
    std::iter::from_fn(|| dir.reads.admit(&Reader::Background, 0).now_or_never()?.ok()).collect()
}

async fn fetch(replica: &Arc<Replica>, reader: &Reader) -> bytes::Bytes {
    let mut read = replica.locate(&PARAMS, reader).await.unwrap();
    replica.load(&mut read, reader, &SystemClock::default()).await.unwrap();
    read.range.unwrap().read().unwrap()
}

#[tokio::test]
async fn busy_disk_delays_only_cold_reads_of_clients() {
    let (disk, user) = (SimDisk::new(0), Reader::Principal("alice".into()));
    let replica = filled(&disk).await;
    let busy = saturate(&replica);
    let cached = fetch(&replica, &user).now_or_never().unwrap();
    disk.set_cache_misses(1);
    let mut cold = Box::pin(fetch(&replica, &user));
    assert!((&mut cold).now_or_never().is_none());
    append(&replica);
    assert_eq!(fetch(&replica, &Reader::Replication).await, cached);
    drop(busy);
    assert_eq!(cold.await, cached);
}

#[tokio::test]
async fn long_searches_delay_neither_reads_nor_the_opening_of_logs() {
    let disk = SimDisk::new(0);
    let replica = filled(&disk).await;
    disk.set_cache_misses(1);
    let (started, mut running) = tokio::sync::mpsc::channel(8);
    let mut releases = Vec::new();
    for _ in 0..8 {
        let (release, released) = std::sync::mpsc::channel::<()>();
        releases.push(release);
        let (replica, started) = (Arc::clone(&replica), started.clone());
        let search = move |_: &Replica| Ok((started.try_send(()), released.recv()));
        machine::spawn(async move { replica.search(&Reader::Background, search).await });
    }
    running.recv().await.unwrap();
    assert!(!fetch(&replica, &Reader::Background).await.is_empty());
    replica.dir().threads.run(|| ()).await.unwrap();
}

#[tokio::test]
async fn rejects_records_that_were_replaced_after_the_lookup() {
    let replica = filled(&SimDisk::new(0)).await;
    let mut read = replica.read(&ReadParams { offset: 1, ..PARAMS }).unwrap();
    replica.log.truncate_to(1, 0).unwrap();
    append(&replica);
    let loaded = replica.load(&mut read, &Reader::Background, &SystemClock::default()).await;
    assert!(matches!(loaded, Err(PartitionError::NotLeader)), "{loaded:?}");
}

#[tokio::test]
async fn catching_up_never_waits_for_the_disk() {
    let disk = SimDisk::new(0);
    let replica = filled(&disk).await;
    let locate = || replica.locate_or_prefetch(&PARAMS, NodeId(2)).now_or_never().unwrap().unwrap();
    assert!(matches!(locate(), (ReadResult { range: Some(_), .. }, None)));
    disk.set_cache_misses(1);
    let dir = replica.dir();
    let _busy = (saturate(&replica), dir.reads.admit(&Reader::Replication, 0).await);
    for _ in 0..2 {
        assert!(matches!(locate(), (ReadResult { range: None, is_final: false, .. }, Some(_))));
    }
}

#[tokio::test]
async fn only_prefetched_records_are_sent_while_probes_miss() {
    let disk = SimDisk::new(0);
    let replica = filled(&disk).await;
    disk.set_cache_misses(1);
    let sent = async |offset: i64, max_bytes: usize| {
        let params = ReadParams { offset, max_bytes, ..PARAMS };
        let (read, prefetch) = replica.locate_or_prefetch(&params, NodeId(2)).await.unwrap();
        if let Some(prefetch) = prefetch {
            prefetch.done().await;
        }
        read.range.map(|range| range.len())
    };
    assert_eq!(sent(0, 3_000).await, None);
    assert_eq!(sent(0, 9_000).await, Some(3_000));
    assert_eq!(sent(2, 3_000).await, None);
    assert_eq!(sent(9, 3_000).await, None);
    assert_eq!(sent(9, 3_000).await, Some(3_000));
}
