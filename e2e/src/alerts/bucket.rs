//! The alerts for a bucket that cannot be written or read back.

use std::fs;
use std::path::Path;
use std::thread;
use std::time::Duration;

use barnabas_testkit::broker::{Broker, CLUSTER_ID};
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};

const TOPIC: &str = "archive";
const ALERTS: [&str; 3] = ["KafkaBucketUnusable", "KafkaBackupOverdue", "KafkaUploadsStalled"];
const UNVERIFIED: &str = "KafkaBackupUnverified";

pub(super) fn run(binary: &Path) -> Result<()> {
    let (dir, store) = (tempfile::tempdir()?, tempfile::tempdir()?);
    // A file in place of the directory fails every write, also for root.
    let bucket = store.path().join("bucket");
    fs::write(&bucket, "")?;
    let url = format!("barnabas.bucket.url=file://{}", bucket.display());
    let properties = [
        url.as_str(),
        "barnabas.backup.enable=true",
        "barnabas.backup.interval.ms=3000",
        "remote.log.manager.task.interval.ms=1000",
        "remote.log.storage.system.enable=true",
    ];
    let broker = Broker::start(binary, dir.path(), &properties)?;
    let target = ScrapeTarget::node(broker.http().to_string(), ["here", "alone", "alone-0"]);
    let prometheus = Prometheus::with_chart_alerts(&[target])?;
    let mut client = Connection::open(&broker.bootstrap())?;
    let configs = [("remote.storage.enable", "true"), ("segment.bytes", "1048576")];
    client.create_topic(TOPIC, 1, &configs)?;
    let value = vec![0; 600_000];
    for _ in 0..3 {
        client.produce(TOPIC, 0, kafka::batch(kafka::now_ms(), [value.as_slice()]))?;
    }
    ALERTS.iter().try_for_each(|alert| prometheus.until_raised(alert))?;
    prometheus.until_present(&format!("ALERTS{{topic=\"{TOPIC}\",partition=\"0\"}}"))?;
    fs::remove_file(&bucket)?;
    fs::create_dir_all(&bucket)?;
    ALERTS.iter().try_for_each(|alert| prometheus.until_resolved(alert))?;

    let catalog = bucket.join(CLUSTER_ID).join("backups/catalog.json");
    let intact = fs::read(&catalog)?;
    until("the read-back fails", Duration::from_secs(120), || {
        // A concurrent write of the broker can undo the damage.
        fs::write(&catalog, "damaged")?;
        thread::sleep(Duration::from_secs(1));
        Ok(prometheus.raised(&[UNVERIFIED])?.is_empty().then(|| "no alert".to_owned()))
    })?;
    fs::write(&catalog, intact)?;
    prometheus.until_resolved(UNVERIFIED)
}
