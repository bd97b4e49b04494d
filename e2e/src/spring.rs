//! Runs Spring for Apache Kafka with Spring Cloud Stream's Avro converter, against one broker and
//! its Schema Registry. The application is in `clients/spring`.

use std::path::Path;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::Result;
use barnabas_testkit::{clients, ports, process, registry, repository};

/// Runs the application against a new broker.
///
/// # Errors
///
/// Fails if the application cannot be built or one of its checks fails.
pub fn run(binary: &Path) -> Result<()> {
    let mut application = clients::spring(&repository().join("e2e/clients"))?;
    let dir = tempfile::tempdir()?;
    let [port] = ports::free()?;
    let listener = registry::listener_config(port);
    let configs = [listener.as_str(), "auto.create.topics.enable=false"];
    let mut broker = Broker::start(binary, dir.path(), &configs)?;
    application.env("BOOTSTRAP", broker.bootstrap());
    process::output(application.env("REGISTRY_URL", format!("http://127.0.0.1:{port}")))?;
    broker.terminate()?;
    Ok(())
}
