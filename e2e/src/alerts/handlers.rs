//! Saturates the request handlers of a single-threaded broker.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use barnabas_testkit::broker::{self, Broker};
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};
use barnabas_wire::api::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use bytes::Bytes;

const ALERT: &str = "KafkaHandlersBusy";
const IDLE: &str = "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent";
/// Runs the broker as on a single-CPU machine.
const ONE_THREAD: &str = "export TOKIO_WORKER_THREADS=1";
const CLIENTS: usize = 4;
/// Connections per client, so that requests stay queued while the client reads responses.
const CONNECTIONS: usize = 8;
const DESCRIBE_CONFIGS_VERSION: i16 = 4;
/// `ConfigResource.Type` of a broker.
const BROKER: i8 = 4;

/// Independent of machine speed: each request costs the broker far more than the client, and a
/// thread that is waiting for CPU counts as busy.
pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let program = broker::wrapper_script(ONE_THREAD, binary, dir.path())?;
    let broker = Broker::start(&program, dir.path(), &[])?;
    let target = ScrapeTarget::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::with_chart_alerts(&[target])?;
    prometheus.until_present(&format!("{IDLE} > 0.5"))?;

    let (address, expensive_request) = (broker.bootstrap(), expensive_request()?);
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        let client = || flood(&address, &expensive_request, &is_done);
        let clients: Vec<_> = (0..CLIENTS).map(|_| scope.spawn(client)).collect();
        let raised = prometheus.until_raised(ALERT);
        is_done.store(true, Ordering::Relaxed);
        for client in clients {
            client.join().map_err(|_| Failure::new("a client panicked"))??;
        }
        raised
    })?;
    prometheus.until_resolved(ALERT)
}

/// A request for which the broker computes all its configs but returns only one.
fn expensive_request() -> Result<Bytes> {
    let resource = DescribeConfigsResource {
        resource_type: BROKER,
        resource_name: "1".to_owned(),
        configuration_keys: Some(vec!["num.io.threads".to_owned()]),
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource],
        include_synonyms: true,
        include_documentation: true,
    };
    kafka::frame(&request, DESCRIBE_CONFIGS_VERSION)
}

/// Sends the request on all connections concurrently, in a loop.
fn flood(address: &str, expensive_request: &[u8], is_done: &AtomicBool) -> Result<()> {
    let connections = (0..CONNECTIONS).map(|_| Connection::open(address));
    let mut connections = connections.collect::<Result<Vec<_>>>()?;
    while !is_done.load(Ordering::Relaxed) {
        for connection in &mut connections {
            connection.send(expensive_request)?;
        }
        for connection in &mut connections {
            connection.receive_bytes()?;
        }
    }
    Ok(())
}
