//! Access to a Kubernetes cluster through `kubectl` and `helm`.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::error::{Context, Failure, Result};
use crate::test_cluster::{LocalCluster, binaries};
use crate::{fail, process};

const POLL_INTERVAL_MIN: Duration = Duration::from_millis(100);
const POLL_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// A cluster's kubeconfig and client binaries.
#[derive(Clone, Debug)]
pub struct Kubernetes {
    kubeconfig: Option<PathBuf>,
    bin_dir: PathBuf,
}

impl Kubernetes {
    /// Targets a local test cluster.
    pub fn for_local_cluster(cluster: &LocalCluster) -> Self {
        Self { kubeconfig: Some(cluster.kubeconfig()), bin_dir: cluster.bin_dir().to_owned() }
    }

    /// Targets the cluster of `KUBECONFIG` or `~/.kube/config`. Prefers the tools on the `PATH`.
    ///
    /// # Errors
    ///
    /// Fails if kubectl and helm cannot be installed or built.
    pub fn current() -> Result<Self> {
        if process::exists("kubectl") && process::exists("helm") {
            return Ok(Self { kubeconfig: None, bin_dir: PathBuf::new() });
        }
        binaries::check().context("kubectl or helm is missing, and cannot be installed")?;
        Ok(Self { kubeconfig: None, bin_dir: binaries::dir()? })
    }

    /// An API client, for operations that kubectl does not support.
    ///
    /// # Errors
    ///
    /// Fails if the credentials cannot be read.
    pub async fn client(&self) -> Result<kube::Client> {
        let options = kube::config::KubeConfigOptions::default();
        let config = match &self.kubeconfig {
            Some(path) => {
                let kubeconfig = kube::config::Kubeconfig::read_from(path)?;
                kube::Config::from_custom_kubeconfig(kubeconfig, &options).await?
            }
            None => kube::Config::from_kubeconfig(&options).await?,
        };
        Ok(kube::Client::try_from(config)?)
    }

    /// The name of the current context.
    ///
    /// # Errors
    ///
    /// Fails if no context is set.
    pub fn context(&self) -> Result<String> {
        let context = self.kubectl(&["config", "current-context"])?;
        Ok(context.trim().to_owned())
    }

    /// Runs kubectl and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails if kubectl fails. The error includes its output.
    pub fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        process::output(self.command("kubectl").args(arguments))
    }

    /// Runs helm and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails if helm fails. The error includes its output.
    pub fn helm(&self, arguments: &[&str]) -> Result<String> {
        process::output(self.command("helm").args(arguments))
    }

    /// Applies a manifest in a namespace.
    ///
    /// # Errors
    ///
    /// Fails if the API server rejects it.
    pub fn apply(&self, namespace: &str, manifest: &str) -> Result<String> {
        let mut apply = self.command("kubectl");
        apply.args(["apply", "-n", namespace, "-f", "-"]);
        process::output_with_input(&mut apply, manifest.as_bytes())
    }

    /// Applies a manifest file or directory with server-side apply.
    ///
    /// # Errors
    ///
    /// Fails if the API server rejects it.
    pub fn apply_path(&self, namespace: &str, path: &Path) -> Result<String> {
        let path = path.display().to_string();
        self.kubectl(&["apply", "--server-side", "-n", namespace, "-f", &path])
    }

    /// Creates a namespace that enforces the `restricted` Pod Security Standard.
    ///
    /// # Errors
    ///
    /// Fails if the API server rejects it.
    pub fn restricted_namespace(&self, name: &str) -> Result<()> {
        let manifest = serde_json::json!({
            "apiVersion": "v1",
            "kind": "Namespace",
            "metadata": {
                "name": name,
                "labels": {"pod-security.kubernetes.io/enforce": "restricted"},
            },
        });
        self.apply(name, &manifest.to_string()).map(|_| ())
    }

    /// Returns an object, or `None` if it does not exist.
    ///
    /// # Errors
    ///
    /// Fails if kubectl fails.
    pub fn get(&self, namespace: &str, object: &str) -> Result<Option<Value>> {
        let arguments = ["get", "-n", namespace, object, "--ignore-not-found", "-o", "json"];
        let stdout = self.kubectl(&arguments)?;
        if stdout.trim().is_empty() {
            return Ok(None);
        }
        Ok(Some(serde_json::from_str(&stdout)?))
    }

    /// Waits until an object has a condition, as `kubectl wait --for=condition=` does.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses. The error includes the object's status.
    pub fn wait(
        &self,
        namespace: &str,
        object: &str,
        condition: &str,
        limit: Duration,
    ) -> Result<()> {
        let limit = format!("--timeout={}s", limit.as_secs());
        let condition = format!("--for=condition={condition}");
        let waited = self.kubectl(&["wait", "-n", namespace, object, &condition, &limit]);
        if let Err(error) = waited {
            let status = self.get(namespace, object)?.map_or(Value::Null, |o| o["status"].clone());
            fail!("{error}\nstatus of {object}: {status:#}\n{}", self.events(namespace));
        }
        Ok(())
    }

    /// Polls `predicate` until it returns true, retrying on errors.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses.
    pub fn until(
        &self,
        what: &str,
        limit: Duration,
        mut predicate: impl FnMut() -> Result<bool>,
    ) -> Result<Duration> {
        let started_at = Instant::now();
        loop {
            let polled_at = Instant::now();
            let result = predicate();
            if matches!(result, Ok(true)) {
                return Ok(started_at.elapsed());
            }
            if started_at.elapsed() > limit {
                let cause = result.err().map_or_default(|error| format!(": {error}"));
                fail!("timed out after {} s waiting until {what}{cause}", limit.as_secs());
            }
            // Most polls spawn a process. Sleep as long as the poll took, to leave CPU for the
            // cluster.
            std::thread::sleep(polled_at.elapsed().clamp(POLL_INTERVAL_MIN, POLL_INTERVAL_MAX));
        }
    }

    /// Waits until an object such as `kafkatopic/orders` satisfies `predicate`. Uses a watch,
    /// because a process per poll would overload a small machine.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses. The error includes the last error of `predicate`.
    pub fn until_object(
        &self,
        namespace: &str,
        object: &str,
        what: &str,
        limit: Duration,
        mut predicate: impl FnMut(&Value) -> Result<bool>,
    ) -> Result<Duration> {
        let (kind, name) = object.split_once('/').context("object must be KIND/NAME")?;
        // When watching by name, kubectl misses a change right after the initial read.
        let selector = format!("--field-selector=metadata.name={name}");
        let started_at = Instant::now();
        let mut cause = String::new();
        while let Some(left) = limit.checked_sub(started_at.elapsed()) {
            let timeout = format!("--request-timeout={}s", left.as_secs() + 1);
            let mut kubectl = self.command("kubectl");
            kubectl.args(["get", kind, "-n", namespace, &selector, "-o", "json", "--watch"]);
            kubectl.arg(timeout).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
            let mut watch = process::ChildGuard(kubectl.spawn().context("kubectl")?);
            let stdout = watch.0.stdout.take().context("no pipe from kubectl")?;
            let states = serde_json::Deserializer::from_reader(BufReader::new(stdout));
            for state in states.into_iter::<Value>().map_while(std::result::Result::ok) {
                match predicate(&state) {
                    Ok(true) => return Ok(started_at.elapsed()),
                    Ok(false) => cause.clear(),
                    Err(error) => cause = format!(": {error}"),
                }
            }
            // The API server closes watches periodically.
            std::thread::sleep(POLL_INTERVAL_MIN);
        }
        fail!("timed out after {} s waiting until {what}{cause}", limit.as_secs())
    }

    /// Forwards a port of a pod or Service to this host until the result is dropped.
    ///
    /// # Errors
    ///
    /// Fails if kubectl cannot forward it.
    pub fn forward(&self, namespace: &str, object: &str, port: u16) -> Result<PortForward> {
        let mut kubectl = self.command("kubectl");
        kubectl.args(["port-forward", "-n", namespace, object, &format!(":{port}")]);
        let mut child =
            kubectl.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
        let output = child.stdout.take().context("no pipe from kubectl")?;
        let mut forward = PortForward { child, address: String::new() };
        let mut line = String::new();
        let mut output = BufReader::new(output);
        output.read_line(&mut line)?;
        // Keep draining stdout, or kubectl would exit. The thread stops when kubectl does.
        std::thread::spawn(move || std::io::copy(&mut output, &mut std::io::sink()));
        // "Forwarding from 127.0.0.1:43210 -> 9092"
        let address = line.split_whitespace().nth(2).filter(|_| line.starts_with("Forwarding"));
        address
            .context(format!("failed to port-forward {object}: {}", line.trim()))?
            .clone_into(&mut forward.address);
        Ok(forward)
    }

    fn events(&self, namespace: &str) -> String {
        self.kubectl(&["get", "events,pods", "-n", namespace, "--sort-by=.metadata.name"])
            .unwrap_or_else(|error| error.to_string())
    }

    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(self.bin_dir.join(name));
        if let Some(kubeconfig) = &self.kubeconfig {
            command.env("KUBECONFIG", kubeconfig);
        }
        command
    }
}

/// A forwarded port.
pub struct PortForward {
    child: Child,
    address: String,
}

impl PortForward {
    /// The local address.
    pub fn address(&self) -> &str {
        &self.address
    }
}

impl Drop for PortForward {
    fn drop(&mut self) {
        // kubectl may have exited with the pod.
        let _ignored = self.child.kill();
        let _ignored = self.child.wait();
    }
}

/// The value of a condition of an object.
///
/// # Errors
///
/// Fails if it has no such condition.
pub fn condition<'a>(object: &'a Value, kind: &str) -> Result<&'a Value> {
    object["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten()
        .find(|condition| condition["type"] == kind)
        .ok_or_else(|| Failure::new(format!("no condition {kind}: {}", object["status"])))
}
