//! TLS, three replicas, 100 partitions, keyed records and a consumer.

use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, PRODUCE_VERSION};
use barnabas_wire::api::produce::PartitionProduceData;
use bytes::Bytes;

use super::deployment::{Deployment, Resources};
use super::session::Session;
use super::traffic::{Consumer, Outcome, Traffic};
use crate::cluster;
use crate::load::BatchShape;

pub(super) const TOPIC: &str = "keyed";
const WORKLOAD: &str = "100 keyed records per request";
const WARM_UP: Duration = Duration::from_secs(180);
const PARTITIONS: i32 = 100;
const BATCH_RECORDS: usize = 3;
/// The mean request: a batch for each of a third of the partitions.
const REQUEST: BatchShape = BatchShape { record_bytes: 1_024, batch_records: 100 };
/// Producer connections, spread over the brokers.
const CONNECTIONS: i32 = 6;

pub(super) fn run(session: &mut Session) -> Result<()> {
    let traffic = Traffic { shape: REQUEST, requests_per_second: 60.0, time: session.window(4) };
    let resources = Resources { has_tls: true, ..Resources::THREE_BROKERS };
    let mut deployments =
        session.deploy(resources, |it| it.cluster.create_topic(TOPIC, PARTITIONS, &[]))?;
    // The JIT compiler counts invocations. Small records keep the volume from filling.
    let shape = BatchShape { record_bytes: 64, ..REQUEST };
    let faster = Traffic { shape, requests_per_second: 300.0, ..traffic };
    session.warm_up_all(&deployments, "small keyed records", WARM_UP, |deployment| {
        Ok(window(faster, deployment)?.cpu_seconds_per_gb)
    });
    traffic.compare(session, &mut deployments, WORKLOAD, WARM_UP, window);
    Ok(())
}

fn window(traffic: Traffic, deployment: &Deployment) -> Result<Outcome> {
    let routes = cluster::routes(&deployment.cluster, TOPIC)?;
    let (mut producers, mut consumers) = (Vec::new(), Vec::new());
    for route in &routes {
        let connection = deployment.connect_tls(&route.address)?;
        consumers.push(Consumer::at_end(connection, TOPIC, &route.partitions)?);
    }
    for (position, route) in (0..CONNECTIONS).zip(routes.iter().cycle()) {
        let mut connection = deployment.connect_tls(&route.address)?;
        // Completes the handshake before the window.
        connection.brokers()?;
        let batch = BatchShape { batch_records: BATCH_RECORDS, ..traffic.shape };
        producers.push((position, connection, request(&route.partitions, batch)?));
    }
    traffic.run_with(deployment, producers, &mut consumers)
}

/// Keys spread a producer's records, so a request has a batch of `shape` for every partition.
pub(super) fn request(partitions: &[i32], shape: BatchShape) -> Result<Bytes> {
    let value = vec![0x5a_u8; shape.record_bytes];
    let batches = partitions.iter().map(|&index| {
        let mut batch = BatchBuilder::new(BatchOptions::default());
        for record in 0..shape.batch_records {
            let key = format!("customer-{index:04}-{record:02}");
            batch.append(kafka::now_ms(), Some(key.as_bytes()), Some(value.as_slice()));
        }
        PartitionProduceData { index, records: Some(batch.build().to_bytes()) }
    });
    let mut request = kafka::produce_request(TOPIC, 0, Bytes::new());
    request.topic_data[0].partition_data = batches.collect();
    kafka::frame(&request, PRODUCE_VERSION)
}
