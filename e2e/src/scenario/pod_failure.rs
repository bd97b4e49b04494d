//! Records and the offsets of groups survive the deletion of the pod and a kill -9 of the broker.

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka;

use crate::scenario::context::{Fixture, READY_TIMEOUT, topic_manifest};

const RECORDS: i64 = 1_000;
const GROUP: &str = "readers";

/// Writes records and commits an offset, then deletes the pod and kills the broker.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let took = fixture.cluster("durable")?;
    fixture.log(&format!("cluster apply to Ready: {:.1} s (goal 15 s)", took.as_secs_f64()));
    fixture.apply(&topic_manifest("durable", "ledger", "  partitions: 3\n"))?;
    fixture.await_ready("kafkatopic/ledger")?;
    let mut link = fixture.connect("durable")?;
    for partition in 0..3 {
        let values: Vec<String> = (0..RECORDS).map(|n| format!("{partition}-{n}")).collect();
        let batch = kafka::batch(kafka::now_ms(), values.iter().map(String::as_bytes));
        link.connection.produce("ledger", partition, batch)?;
    }
    link.connection.commit(GROUP, "ledger", 1, 417)?;
    drop(link);

    let before = fixture.pod("durable")?;
    fixture.kubectl(&["delete", &before, "--wait=true"])?;
    verify_data(fixture).context("after the deletion of the pod")?;

    let uid = container_of(fixture)?;
    fixture.local_cluster.kill_in_pods("barnabas-broker", &[fixture.pod_uid("durable")?])?;
    fixture
        .kubernetes
        .until("a new container runs", READY_TIMEOUT, || Ok(container_of(fixture)? != uid))?;
    verify_data(fixture).context("after kill -9")
}

fn verify_data(fixture: &Fixture<'_>) -> Result<()> {
    let mut link = fixture.connect("durable")?;
    for partition in 0..3 {
        let end = link.connection.await_end_offset("ledger", partition)?;
        ensure!(end == RECORDS, "partition {partition} ends at {end}");
        let values = kafka::read_values(&mut link.connection, "ledger", partition, 0, end)?;
        let is_intact = values
            .iter()
            .enumerate()
            .all(|(n, value)| *value == format!("{partition}-{n}").into_bytes());
        ensure!(is_intact, "partition {partition} holds something else");
    }
    let committed = link.connection.committed(GROUP, "ledger", 1)?;
    ensure!(committed == 417, "the group is at {committed}");
    fixture.await_ready("kafkacluster/durable")?;
    fixture.await_ready("kafkatopic/ledger")
}

fn container_of(fixture: &Fixture<'_>) -> Result<String> {
    let pod = fixture.pod("durable")?;
    let path = "jsonpath={.status.containerStatuses[0].containerID}\
                {.status.containerStatuses[0].state.running.startedAt}";
    fixture.kubectl(&["get", &pod, "-o", path])
}
