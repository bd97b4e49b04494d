//! A Prometheus server that scrapes test targets and evaluates queries and alerts.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, SystemTime};

use serde::Deserialize;
use serde_json::{Map, Value, json};
use tempfile::TempDir;

use crate::cluster::until;
use crate::error::{Context, Result};
use crate::process::ChildGuard;
use crate::test_cluster::packages;
use crate::{cache, ports, process, progress};

/// Debian's package, and the binaries in it.
const PACKAGE: &str = "prometheus";
const PROGRAMS: [&str; 2] = ["prometheus", "promtool"];
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// The scrape and rule evaluation interval, in seconds.
const INTERVAL: u32 = 5;
/// A shorter interval for tests that wait for alerts.
const SHORT_INTERVAL: u32 = 1;
/// Timeout for a change to appear in query results.
const WAIT_TIMEOUT: Duration = Duration::from_secs(120);
/// Each query spawns a process, which takes CPU from the targets.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The label that identifies a cluster in the alert rules.
pub const CLUSTER_LABEL: &str = "kafka_barnabas_dev_cluster";

/// A scrape target.
#[derive(Default)]
pub struct ScrapeTarget {
    /// Host and port.
    pub address: String,
    /// Labels added to series that lack them.
    pub labels: Map<String, Value>,
    /// The job's `relabel_configs`.
    pub relabelings: Vec<Value>,
    /// Series for other namespaces are dropped.
    pub namespace: String,
}

impl ScrapeTarget {
    /// A node target with the namespace, cluster and pod labels that the alerts require.
    pub fn node(address: String, [namespace, cluster, pod]: [&str; 3]) -> Self {
        let labels = [("namespace", namespace), (CLUSTER_LABEL, cluster), ("pod", pod)];
        let labels = labels.map(|(name, value)| (name.to_owned(), Value::from(value)));
        Self {
            address,
            labels: labels.into_iter().collect(),
            namespace: namespace.to_owned(),
            ..Self::default()
        }
    }

    fn job(&self, name: usize) -> Value {
        // The empty alternative keeps series without a namespace.
        let namespace_filter = json!({
            "source_labels": ["namespace"],
            "regex": format!("|{}", self.namespace),
            "action": "keep",
        });
        json!({
            "job_name": name.to_string(),
            "honor_labels": true,
            "static_configs": [{"targets": [self.address], "labels": self.labels}],
            "relabel_configs": self.relabelings,
            "metric_relabel_configs": [namespace_filter],
        })
    }
}

/// The time range of a query, in seconds since the Unix epoch.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    /// The start of the range.
    pub start: f64,
    /// The end of the range.
    pub end: f64,
    /// Seconds between two values.
    pub step: f64,
}

/// One series of a range query.
#[derive(Debug, Deserialize)]
pub struct Series {
    /// The labels. `__name__` is the metric name.
    #[serde(rename = "metric")]
    pub labels: BTreeMap<String, String>,
    /// Unix timestamps and unparsed values.
    values: Vec<(f64, String)>,
}

impl Series {
    /// The samples as `(Unix timestamp, value)`, without non-finite values.
    pub fn points(&self) -> impl Iterator<Item = (f64, f64)> {
        let parsed = self.values.iter().map(|(at, text)| (*at, text.parse().unwrap_or(f64::NAN)));
        parsed.filter(|(_, value)| value.is_finite())
    }
}

/// A running server. Dropping it kills the process and removes its data.
pub struct Prometheus {
    promtool: PathBuf,
    url: String,
    started: f64,
    interval: u32,
    _server: ChildGuard,
    _dir: TempDir,
}

impl Prometheus {
    /// Scrapes these targets and itself, and evaluates the rules of a file.
    ///
    /// # Errors
    ///
    /// Fails if Prometheus cannot be downloaded or does not start, for example because of an
    /// invalid rule.
    pub fn start(targets: &[ScrapeTarget], rules: &Path) -> Result<Self> {
        Self::start_every(INTERVAL, targets, rules)
    }

    /// Starts a server with the chart's alerts and a short interval.
    ///
    /// # Errors
    ///
    /// See [`Prometheus::start`].
    pub fn with_chart_alerts(targets: &[ScrapeTarget]) -> Result<Self> {
        Self::with_rules(targets, &alerts())
    }

    /// Like [`Prometheus::with_chart_alerts`], with another rules file.
    ///
    /// # Errors
    ///
    /// See [`Prometheus::start`].
    pub fn with_rules(targets: &[ScrapeTarget], rules: &Path) -> Result<Self> {
        Self::start_every(SHORT_INTERVAL, targets, rules)
    }

    fn start_every(seconds: u32, targets: &[ScrapeTarget], rules: &Path) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-prometheus-")?;
        let [port] = ports::free()?;
        let address = format!("127.0.0.1:{port}");
        let self_job = json!({"job_name": "0", "static_configs": [{"targets": [address]}]});
        let others = (1..).zip(targets).map(|(name, target)| target.job(name));
        // JSON is YAML, too.
        let interval = format!("{seconds}s");
        let configuration = json!({
            "global": {"scrape_interval": interval, "evaluation_interval": interval},
            "rule_files": [rules],
            "scrape_configs": others.chain([self_job]).collect::<Vec<_>>(),
        });
        let file = dir.path().join("prometheus.yaml");
        fs::write(&file, configuration.to_string()).context(file.display())?;
        let log = dir.path().join("log");
        let output = File::create(&log)?;
        let mut server = Command::new(find("prometheus")?);
        server
            .arg(format!("--config.file={}", file.display()))
            .arg(format!("--storage.tsdb.path={}", dir.path().join("data").display()))
            .arg(format!("--web.listen-address={address}"))
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        let server = ChildGuard(server.spawn().context("prometheus")?);
        until("Prometheus listens", START_TIMEOUT, || {
            let error = TcpStream::connect(&address).err();
            Ok(error.map(|_| fs::read_to_string(&log).unwrap_or_default()))
        })?;
        let (promtool, url) = (find("promtool")?, format!("http://{address}"));
        let (started, interval) = (now(), seconds);
        Ok(Self { promtool, url, started, interval, _server: server, _dir: dir })
    }

    /// Runs an instant query and returns one series per line.
    ///
    /// # Errors
    ///
    /// Fails if the query is invalid or the server does not respond.
    pub fn query(&self, query: &str) -> Result<String> {
        let mut promtool = Command::new(&self.promtool);
        let response = process::output(promtool.args(["query", "instant", &self.url, query]))?;
        Ok(response.trim().to_owned())
    }

    /// Returns the pending or firing alerts among `alerts`, one per line.
    ///
    /// # Errors
    ///
    /// See [`Prometheus::query`].
    pub fn raised(&self, alerts: &[&str]) -> Result<String> {
        let names = alerts.join("|");
        self.query(&format!("count by (alertname) (ALERTS{{alertname=~\"{names}\"}})"))
    }

    /// Waits until a query has a result.
    ///
    /// # Errors
    ///
    /// Fails if the wait times out.
    pub fn until_present(&self, query: &str) -> Result<()> {
        until(&format!("Prometheus has {query}"), WAIT_TIMEOUT, || {
            thread::sleep(POLL_INTERVAL);
            Ok(self.query(query)?.is_empty().then(|| "empty result".to_owned()))
        })
        .map(|_| ())
    }

    /// Waits until an alert is pending or firing. The promtool tests cover its `for` duration.
    ///
    /// # Errors
    ///
    /// Fails if the wait times out.
    pub fn until_raised(&self, alert: &str) -> Result<()> {
        self.until_present(&format!("ALERTS{{alertname=\"{alert}\"}}"))
    }

    /// Waits until an alert is resolved.
    ///
    /// # Errors
    ///
    /// Fails if the wait times out.
    pub fn until_resolved(&self, alert: &str) -> Result<()> {
        until(&format!("{alert} is resolved"), WAIT_TIMEOUT, || {
            thread::sleep(POLL_INTERVAL);
            let raised = self.raised(&[alert])?;
            Ok((!raised.is_empty()).then_some(raised))
        })
        .map(|_| ())
    }

    /// The range from server start until now.
    pub fn since_start(&self) -> Period {
        Period { start: self.started, end: now(), step: f64::from(self.interval) }
    }

    /// Runs a range query.
    ///
    /// # Errors
    ///
    /// See [`Prometheus::query`].
    pub fn query_range(&self, query: &str, period: Period) -> Result<Vec<Series>> {
        let Period { start, end, step } = period;
        let mut promtool = Command::new(&self.promtool);
        promtool
            .args(["query", "--format=json", "range"])
            .args([format!("--start={start}"), format!("--end={end}"), format!("--step={step}s")])
            .args([self.url.as_str(), query]);
        Ok(serde_json::from_str(&process::output(&mut promtool)?)?)
    }
}

/// The file with the chart's alerts.
pub fn alerts() -> PathBuf {
    crate::repository().join("charts/barnabas-operator/alerts.yaml")
}

/// Seconds since the Unix epoch.
fn now() -> f64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64()
}

/// Finds a Prometheus binary on `PATH`, or unpacks it into the cache without installing the
/// package.
///
/// # Errors
///
/// Fails if the package cannot be downloaded.
pub fn find(name: &str) -> Result<PathBuf> {
    if process::exists(name) {
        return Ok(name.into());
    }
    let dir = cache::get_or_create(PACKAGE, &[PACKAGE.as_bytes()], |dir| {
        progress::step("fetch Prometheus (once)", || {
            let package = dir.join("package");
            packages::unpack(PACKAGE, &package)?;
            for name in PROGRAMS {
                let program = package.join("usr/bin").join(name);
                fs::rename(&program, dir.join(name)).context(program.display())?;
            }
            fs::remove_dir_all(&package)?;
            Ok(())
        })
    })?;
    Ok(dir.join(name))
}
