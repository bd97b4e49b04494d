//! A Prometheus that scrapes what a test has started, and answers questions about it.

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
use crate::process::Running;
use crate::test_cluster::packages;
use crate::{cache, ports, process, progress};

/// Debian's package, and the programs in it.
const PACKAGE: &str = "prometheus";
const PROGRAMS: [&str; 2] = ["prometheus", "promtool"];
const START_MAX: Duration = Duration::from_secs(60);
/// Seconds between two scrapes, and between two looks at the alerts.
const INTERVAL: u32 = 5;
/// The same for whoever waits for one alert after the other.
const SHORT_INTERVAL: u32 = 1;
/// How long it may take until a change is seen here.
const SEEN_MAX: Duration = Duration::from_secs(120);
/// Between two questions. Each is a process, and takes its time from those that are watched.
const PAUSE: Duration = Duration::from_millis(500);
/// The label by which alerts know the nodes of a cluster.
pub const CLUSTER_LABEL: &str = "kafka_barnabas_dev_cluster";

/// Somebody who shows metrics at `/metrics`.
#[derive(Default)]
pub struct Target {
    /// Host and port.
    pub address: String,
    /// What its series get as labels, unless they have them.
    pub labels: Map<String, Value>,
    /// How Prometheus changes these labels before, as its `relabel_configs`.
    pub relabelings: Vec<Value>,
    /// Series about other namespaces are left out.
    pub namespace: String,
}

impl Target {
    /// A node at an address, with the labels that alerts ask for: its namespace, cluster and pod.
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
        // What is about no namespace has an empty one here.
        let about_it = json!({
            "source_labels": ["namespace"],
            "regex": format!("|{}", self.namespace),
            "action": "keep",
        });
        json!({
            "job_name": name.to_string(),
            "honor_labels": true,
            "static_configs": [{"targets": [self.address], "labels": self.labels}],
            "relabel_configs": self.relabelings,
            "metric_relabel_configs": [about_it],
        })
    }
}

/// A time to look back at, in seconds since 1970.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    /// Its first moment.
    pub start: f64,
    /// Its last moment.
    pub end: f64,
    /// Seconds between two values.
    pub step: f64,
}

/// What a query has returned for some labels.
#[derive(Debug, Deserialize)]
pub struct Series {
    /// By name. `__name__` is the metric.
    #[serde(rename = "metric")]
    pub labels: BTreeMap<String, String>,
    /// Seconds since 1970, each with a value as Prometheus writes it.
    values: Vec<(f64, String)>,
}

impl Series {
    /// Seconds since 1970, each with a value. What is no number is left out.
    pub fn points(&self) -> impl Iterator<Item = (f64, f64)> {
        let parsed = self.values.iter().map(|(at, text)| (*at, text.parse().unwrap_or(f64::NAN)));
        parsed.filter(|(_, value)| value.is_finite())
    }
}

/// A server that ends with its owner, with what it has stored.
pub struct Prometheus {
    promtool: PathBuf,
    url: String,
    started: f64,
    interval: u32,
    _server: Running,
    _folder: TempDir,
}

impl Prometheus {
    /// Scrapes these targets and itself, and evaluates the rules of a file.
    ///
    /// # Errors
    /// When it cannot be fetched, or does not start: a rule may be wrong.
    pub fn start(targets: &[Target], rules: &Path) -> Result<Self> {
        Self::start_every(INTERVAL, targets, rules)
    }

    /// The same with the chart's alerts, for whoever waits for them.
    ///
    /// # Errors
    /// As [`Prometheus::start`].
    pub fn of_alerts(targets: &[Target]) -> Result<Self> {
        Self::of_rules(targets, &alerts())
    }

    /// The same with the alerts of another file.
    ///
    /// # Errors
    /// As [`Prometheus::start`].
    pub fn of_rules(targets: &[Target], rules: &Path) -> Result<Self> {
        Self::start_every(SHORT_INTERVAL, targets, rules)
    }

    fn start_every(seconds: u32, targets: &[Target], rules: &Path) -> Result<Self> {
        let folder = TempDir::with_prefix("barnabas-prometheus-")?;
        let [port] = ports::free()?;
        let address = format!("127.0.0.1:{port}");
        let own = json!({"job_name": "0", "static_configs": [{"targets": [address]}]});
        let others = (1..).zip(targets).map(|(name, target)| target.job(name));
        // JSON is YAML, too.
        let interval = format!("{seconds}s");
        let configuration = json!({
            "global": {"scrape_interval": interval, "evaluation_interval": interval},
            "rule_files": [rules],
            "scrape_configs": others.chain([own]).collect::<Vec<_>>(),
        });
        let file = folder.path().join("prometheus.yaml");
        fs::write(&file, configuration.to_string()).context(file.display())?;
        let log = folder.path().join("log");
        let output = File::create(&log)?;
        let mut server = Command::new(find("prometheus")?);
        server
            .arg(format!("--config.file={}", file.display()))
            .arg(format!("--storage.tsdb.path={}", folder.path().join("data").display()))
            .arg(format!("--web.listen-address={address}"))
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        let server = Running(server.spawn().context("prometheus")?);
        until("Prometheus listens", START_MAX, || {
            let refused = TcpStream::connect(&address).err();
            Ok(refused.map(|_| fs::read_to_string(&log).unwrap_or_default()))
        })?;
        let (promtool, url) = (find("promtool")?, format!("http://{address}"));
        let (started, interval) = (now(), seconds);
        Ok(Self { promtool, url, started, interval, _server: server, _folder: folder })
    }

    /// The series that a query returns now, each on a line.
    ///
    /// # Errors
    /// When it is no query, or the server does not answer.
    pub fn ask(&self, query: &str) -> Result<String> {
        let mut promtool = Command::new(&self.promtool);
        let answer = process::output(promtool.args(["query", "instant", &self.url, query]))?;
        Ok(answer.trim().to_owned())
    }

    /// Those of these alerts that are raised, each on a line. They fire only when that lasts for
    /// minutes.
    ///
    /// # Errors
    /// As [`Prometheus::ask`].
    pub fn raised(&self, alerts: &[&str]) -> Result<String> {
        let names = alerts.join("|");
        self.ask(&format!("count by (alertname) (ALERTS{{alertname=~\"{names}\"}})"))
    }

    /// Waits until a query returns something.
    ///
    /// # Errors
    /// When it does not in time.
    pub fn until_shown(&self, query: &str) -> Result<()> {
        until(&format!("Prometheus has {query}"), SEEN_MAX, || {
            thread::sleep(PAUSE);
            Ok(self.ask(query)?.is_empty().then(|| "there is nothing".to_owned()))
        })
        .map(|_| ())
    }

    /// Waits until the expression of an alert has a result. How long that has to last until the
    /// alert fires, promtool tests.
    ///
    /// # Errors
    /// When it has none in time.
    pub fn until_raised(&self, alert: &str) -> Result<()> {
        self.until_shown(&format!("ALERTS{{alertname=\"{alert}\"}}"))
    }

    /// Waits until the expression of an alert has no result any more.
    ///
    /// # Errors
    /// When it still has one after that time.
    pub fn until_ended(&self, alert: &str) -> Result<()> {
        until(&format!("{alert} has ended"), SEEN_MAX, || {
            thread::sleep(PAUSE);
            let raised = self.raised(&[alert])?;
            Ok((!raised.is_empty()).then_some(raised))
        })
        .map(|_| ())
    }

    /// Its life until now.
    pub fn life(&self) -> Period {
        Period { start: self.started, end: now(), step: f64::from(self.interval) }
    }

    /// The series that a query has returned in a period.
    ///
    /// # Errors
    /// As [`Prometheus::ask`].
    pub fn look_back(&self, query: &str, period: Period) -> Result<Vec<Series>> {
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

/// Seconds since 1970.
fn now() -> f64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs_f64()
}

/// Where a program of the package is: on the path, or unpacked in the cache. Nothing is installed.
///
/// # Errors
/// When it is neither here nor in the cache and cannot be fetched.
pub fn find(name: &str) -> Result<PathBuf> {
    if process::exists(name) {
        return Ok(name.into());
    }
    let folder = cache::folder(PACKAGE, &[PACKAGE.as_bytes()], |folder| {
        progress::step("fetch Prometheus (once)", || {
            let package = folder.join("package");
            packages::unpack(PACKAGE, &package)?;
            for name in PROGRAMS {
                let program = package.join("usr/bin").join(name);
                fs::rename(&program, folder.join(name)).context(program.display())?;
            }
            fs::remove_dir_all(&package)?;
            Ok(())
        })
    })?;
    Ok(folder.join(name))
}
