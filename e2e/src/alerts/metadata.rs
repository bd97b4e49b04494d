//! A broker that gets no more metadata from the controllers, while Prometheus still reaches it.

use std::path::Path;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::ports;
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};
use barnabas_testkit::proxy::Proxy;

const ALERT: &str = "KafkaMetadataBehind";
const END: &str = "kafka_server_raftmetrics_log_end_offset";
/// Number of metadata records, above the alert threshold.
const QUOTAS: usize = 1_500;

/// The first broker is the only controller. It advertises only the address of the [`Proxy`].
pub(super) fn run(binary: &Path) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let [first_port, second_port, controller, proxy_port] = ports::free()?;
    let proxy = Proxy::listen(proxy_port, controller)?;
    let voters = format!("controller.quorum.voters=1@127.0.0.1:{proxy_port}");
    let listeners_for = |controller| {
        format!("PLAINTEXT://127.0.0.1:{first_port},CONTROLLER://127.0.0.1:{controller}")
    };
    let listeners = format!("listeners={}", listeners_for(controller));
    let advertised = format!("advertised.listeners={}", listeners_for(proxy_port));
    let properties = [voters.as_str(), &listeners, &advertised];
    let first = Broker::start_on(first_port, binary, &dir.path().join("first"), &properties)?;
    let listeners = format!("listeners=PLAINTEXT://127.0.0.1:{second_port}");
    let properties = ["node.id=2", "process.roles=broker", &voters, &listeners];
    let second = Broker::start_on(second_port, binary, &dir.path().join("second"), &properties)?;
    let target = |broker: &Broker, pod| {
        ScrapeTarget::node(broker.http().to_string(), ["here", "apart", pod])
    };
    let prometheus =
        Prometheus::with_chart_alerts(&[target(&first, "apart-1"), target(&second, "apart-2")])?;
    prometheus.until_present(&format!("count({END} > 0) == 2"))?;

    drop(proxy);
    let ids = (0..QUOTAS).map(|number| Some(format!("client-{number}")));
    // Each quota writes a metadata record.
    Connection::open(&first.bootstrap())?.set_produce_quotas("client-id", ids, 1_000.0)?;
    prometheus.until_raised(ALERT)?;
    let _proxy = Proxy::listen(proxy_port, controller)?;
    // The alert would also be absent without the second broker's metrics.
    prometheus.until_present(&format!("count({END} > {QUOTAS}) == 2"))?;
    prometheus.until_resolved(ALERT)
}
