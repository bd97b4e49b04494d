//! Runs `make kind`, `make minikube` and `up --target current` against mock tools.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use barnabas_testkit::deployment::{BROKER_IMAGE, OPERATOR_IMAGE};
use barnabas_testkit::{process, repository};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The only real programs on the `PATH`.
const UTILITIES: &str =
    "bash cat chmod date dirname env make mkdir mktemp rm rmdir sed sha256sum uname";
const MOCKS: &str = "docker podman kind minikube kubectl helm cargo musl-gcc nproc rustc sleep";
const USER_KUBECONFIG: &str = "current-context: production\n";

/// A home directory with a space in its path, and mock tools.
struct Laptop(TempDir);

impl Laptop {
    fn new() -> Self {
        Self::without(&[])
    }

    fn without(missing: &[&str]) -> Self {
        let laptop = Self(TempDir::with_prefix("my laptop").unwrap());
        let bin = laptop.path("bin");
        fs::create_dir(&bin).unwrap();
        for name in UTILITIES.split(' ') {
            symlink(process::find(name).unwrap(), bin.join(name)).unwrap();
        }
        for name in MOCKS.split(' ').filter(|name| !missing.contains(name)) {
            symlink(repository().join("xtask/tests/laptop/mock.sh"), bin.join(name)).unwrap();
        }
        laptop.write("kubeconfig", USER_KUBECONFIG);
        laptop.write("pods", "new=True new=True new=True");
        laptop.write("status", "1|1|True||");
        laptop
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
    }

    /// The calls of the last run that contain `text`.
    fn calls(&self, text: &str) -> Vec<String> {
        self.read("calls").lines().filter(|call| call.contains(text)).map(str::to_owned).collect()
    }

    fn make(&self, arguments: &[&str]) -> Result<String, String> {
        self.run(Command::new("make").env_clear().arg("TIMEOUT=60").args(arguments))
    }

    /// Runs `up --target current` until it calls helm. With `broker`, nothing needs to be built.
    fn up(&self, nodes: &[Value], broker: Option<&str>, empty_node: &str) -> String {
        self.write("nodes", &json!({"items": nodes}).to_string());
        let mut up = on_current_cluster("up");
        if let Some(broker) = broker {
            for (variable, content) in [("BARNABAS_BROKER", broker), ("BARNABAS_OPERATOR", "")] {
                self.write(variable, content);
                up.env(variable, self.path(variable));
            }
        }
        self.run(up.env("MOCK_FAIL", "helm").env("MOCK_EMPTY_NODE", empty_node)).unwrap_err()
    }

    /// Returns the command's output, as an error if it fails.
    fn run(&self, command: &mut Command) -> Result<String, String> {
        self.write("calls", "");
        let paths = [("PATH", "bin"), ("KUBECONFIG", "kubeconfig"), ("STATE_DIR", "state")];
        command.envs(paths.map(|(variable, name)| (variable, self.path(name))));
        let output = command.env("HOME", self.0.path()).current_dir(repository()).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        if output.status.success() { Ok(text) } else { Err(text) }
    }

    /// The broker and operator images that helm received. The nodes must have them, and the version
    /// tags too.
    fn deployed(&self) -> [String; 2] {
        let helm = self.calls("upgrade --install").remove(0);
        let value = |key| helm.split(' ').find_map(|word| word.strip_prefix(key)).unwrap();
        let broker = value("brokerImage=").to_owned();
        let operator = format!("localhost/barnabas/operator:{}", value("image.tag="));
        assert_contains(&broker, &[&format!("{BROKER_IMAGE}-")]);
        assert_contains(&operator, &[&format!("{OPERATOR_IMAGE}-")]);
        for image in [BROKER_IMAGE, OPERATOR_IMAGE, &broker, &operator] {
            assert!(self.read("images").lines().any(|loaded| loaded == image), "{image}");
        }
        [broker, operator]
    }
}

fn on_current_cluster(verb: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_barnabas-e2e"));
    command.env_clear().env("CARGO_MANIFEST_DIR", repository().join("xtask"));
    command.args([verb, "--target", "current"]);
    command
}

fn node(provider_id: &str, architecture: &str) -> Value {
    json!({
        "metadata": {"name": "node-1"},
        "spec": {"providerID": provider_id},
        "status": {"nodeInfo": {"architecture": architecture}},
    })
}

fn minikube_node(name: &str) -> Value {
    let mut node = node("", "amd64");
    node["metadata"] = json!({"name": name, "labels": {"minikube.k8s.io/name": "work"}});
    node
}

#[track_caller]
fn assert_contains(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn reports_all_missing_prerequisites_at_once() {
    let laptop = Laptop::without(&["docker", "podman", "kind", "helm"]);
    let error = laptop.make(&["kind", "PROFILE=fast"]).unwrap_err();
    assert_contains(&error, &["docker or podman is not", "kind is not", "helm is not", "'fast'"]);
    assert_eq!(laptop.read("calls"), "");
    assert!(!laptop.path("state").exists());
}

#[test]
fn selects_running_engine_and_keeps_it() {
    let laptop = Laptop::new();
    let error = laptop.make(&["kind", "MOCK_FAIL=info"]).unwrap_err();
    assert_contains(&error, &["docker is not running"]);
    let output = laptop.make(&["kind", "MOCK_FAIL=docker", "MOCK_MEMORY=2147483648"]).unwrap();
    assert_contains(&output, &["podman has only 2048 MiB"]);
    laptop.make(&["kind-down"]).unwrap();
    assert_eq!(laptop.read("provider"), "podman\n");
}

#[test]
fn leaves_other_contexts_untouched() {
    for (platform, context) in [("kind", "kind-barnabas"), ("minikube", "barnabas")] {
        let laptop = Laptop::without(&["cargo"]);
        laptop.make(&[platform, "HELM_KUBEAPISERVER=production"]).unwrap();
        for call in laptop.read("calls").lines() {
            let scope = match call.split_once(' ').unwrap() {
                ("kubectl" | "helm", _) => format!("context {context} "),
                ("kind", _) => "--name barnabas".to_owned(),
                ("minikube", rest) if !rest.starts_with("profile list") => {
                    "--profile barnabas".to_owned()
                }
                _ => continue,
            };
            assert_contains(call, &[&scope]);
        }
        laptop.make(&[&format!("{platform}-down")]).unwrap();
        assert_eq!(laptop.read("kubeconfig"), USER_KUBECONFIG);
        assert!(!laptop.path("cluster").exists() && !laptop.path("state").exists());
    }
}

#[test]
fn reuses_cluster_and_retags_only_changed_images() {
    for (platform, create) in [("kind", "create cluster"), ("minikube", "barnabas start")] {
        let laptop = Laptop::new();
        laptop.make(&[platform]).unwrap();
        assert_eq!(laptop.calls(create).len(), 1);
        let [broker, operator] = laptop.deployed();
        laptop.make(&[platform, "MOCK_BROKER=changed"]).unwrap();
        assert!(laptop.calls(create).is_empty() && laptop.calls("apply -f manifests").is_empty());
        assert_ne!(laptop.deployed()[0], broker);
        assert_eq!(laptop.deployed()[1], operator);
    }
}

#[test]
fn waits_for_rolling_upgrade() {
    for (file, responses) in [
        ("pods", "\nnew=True old=True\nnew=True new=False\nnew=True new=True"),
        ("status", "2|1|True||\n2|2|False||\n2|2|True|True|restarting\n2|2|True||"),
    ] {
        let laptop = Laptop::new();
        laptop.write(file, responses);
        laptop.make(&["kind"]).unwrap();
        assert_eq!(laptop.calls("get pods --selector").len(), 4, "{file}");
    }
}

#[test]
fn reports_operator_message_on_timeout() {
    let laptop = Laptop::new();
    laptop.write("status", "1|1|False|True|no storage class");
    let error = laptop.make(&["kind", "TIMEOUT=1"]).unwrap_err();
    assert_contains(&error, &["waiting for the brokers", "no storage class"]);
}

#[test]
fn installs_nothing_after_failed_build_or_load() {
    for (arguments, message) in [
        (&["kind", "MOCK_FAIL=--target operator"][..], "the operator image did not build"),
        (&["kind", "MOCK_NODES=a b", "MOCK_EMPTY_NODE=b"], "into the node b."),
        (&["minikube", "MOCK_EMPTY_NODE=barnabas"], "minikube did not load"),
        (&["minikube", "MOCK_NODES=a b"], "one node only"),
    ] {
        let laptop = Laptop::new();
        assert_contains(&laptop.make(arguments).unwrap_err(), &[message]);
        assert!(laptop.calls("helm").is_empty());
    }
}

#[test]
fn fails_if_record_is_not_consumed() {
    let error = Laptop::new().make(&["kind", "MOCK_LOSE_RECORD=1"]).unwrap_err();
    assert_contains(&error, &["was not consumed"]);
}

#[test]
fn passes_parameters_to_build_and_cluster() {
    let laptop = Laptop::new();
    let build = ["PROFILE=dev", "BUILDER_IMAGE=rust", "RUNTIME_IMAGE=base", "BUILD_JOBS=1"];
    laptop.make(&[&["kind", "NODE_IMAGE=node", "BUILD_FLAGS=-q"][..], &build].concat()).unwrap();
    assert_contains(&laptop.calls(" -q .")[0], &build);
    assert_contains(&laptop.calls("create cluster")[0], &["--image=node", "hack/kind.yaml"]);
}

#[test]
fn writes_password_only_to_private_files() {
    let laptop = Laptop::new();
    let output = laptop.make(&["kind"]).unwrap();
    assert!(!output.contains("s3cret") && laptop.calls("s3cret").is_empty());
    for file in ["state/kind/kcat.conf", "state/kind/client.properties"] {
        assert_contains(&laptop.read(file), &["servers=localhost:30050\n", "password=s3cret\n"]);
        assert_eq!(fs::metadata(laptop.path(file)).unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[test]
fn container_build_matches_workspace() {
    let read = |name: &str| fs::read_to_string(repository().join(name)).unwrap();
    let (dockerfile, toolchain) = (read("Dockerfile"), read("rust-toolchain.toml"));
    assert_contains(&dockerfile, &[&format!("/rust:{}-", toolchain.split('"').nth(1).unwrap())]);
    for layer in fs::read_dir(repository().join("broker/crates")).unwrap().map(Result::unwrap) {
        if layer.path().is_dir() && layer.file_name() != "testing" {
            let copy = format!("COPY broker/crates/{} ", layer.file_name().display());
            assert_contains(&dockerfile, &[&copy]);
        }
    }
    for member in fs::read_dir(repository()).unwrap().map(Result::unwrap) {
        if member.path().join("Cargo.toml").exists() {
            let allowed = format!("\n!{}", member.file_name().display());
            assert_contains(&read(".dockerignore"), &[&allowed]);
        }
    }
}

/// BuildKit runs independent stages at the same time, each with jobs for all the memory.
#[test]
fn each_image_copies_from_one_compiling_stage() {
    let dockerfile = fs::read_to_string(repository().join("Dockerfile")).unwrap();
    let sources = |stage: &str| {
        let names = stage.split_whitespace().filter(|word| word.starts_with("--from=build-"));
        names.collect::<BTreeSet<_>>().len()
    };
    assert_eq!(dockerfile.split("\nFROM ").map(sources).max(), Some(1));
}

#[test]
fn clusters_default_to_dev_and_images_to_release() {
    for (arguments, profile, message) in [
        (&["kind"][..], "PROFILE=dev", "make kind PROFILE=release"),
        (&["minikube"], "PROFILE=dev", "make minikube PROFILE=release"),
        (&["kind", "PROFILE=release"], "PROFILE=release", "This is a release build"),
        (&["image"], "PROFILE=release", "(release profile)"),
    ] {
        let laptop = Laptop::new();
        assert_contains(&laptop.make(arguments).unwrap(), &[message]);
        assert_contains(&laptop.calls("build --target broker")[0], &[profile]);
    }
}

#[test]
fn starts_cluster_during_build_only_with_enough_memory() {
    for (memory, is_started) in
        [("MOCK_MEMORY=8000000000", true), ("MOCK_MEMORY=4000000000", false)]
    {
        let laptop = Laptop::new();
        let error = laptop.make(&["kind", memory, "MOCK_FAIL=create cluster"]).unwrap_err();
        assert_contains(&error, &["kind could not create the cluster"]);
        assert!(laptop.calls("helm").is_empty());
        laptop.make(&["kind", memory, "MOCK_FAIL=--target broker"]).unwrap_err();
        assert_eq!(laptop.path("cluster").exists(), is_started);
        laptop.make(&["kind", memory]).unwrap();
    }
}

#[test]
fn interrupted_build_leaves_complete_cluster() {
    let laptop = Laptop::new();
    let mut script = Command::new("env");
    script.env_clear().args(["--default-signal=INT", "MOCK_INTERRUPT=1"]);
    // The mock signals its process group, as a terminal does.
    let error = laptop.run(script.args(["hack/laptop.sh", "kind", "up"]).process_group(0));
    assert_contains(&error.unwrap_err(), &["make kind-down"]);
    assert!(laptop.path("cluster").exists());
}

#[test]
fn limits_compiler_jobs_by_memory_and_cpus() {
    let laptop = Laptop::new();
    for (profile, mib, expected) in
        [("dev", 500, 1), ("dev", 3_400, 3), ("release", 3_400, 2), ("release", 64_000, 8)]
    {
        laptop.write("meminfo", &format!("MemFree: 1 kB\nMemAvailable: {} kB\n", mib * 1024));
        let mut jobs = Command::new(repository().join("hack/image/jobs.sh"));
        let printed = laptop.run(jobs.arg(profile).arg(laptop.path("meminfo"))).unwrap();
        assert_eq!(printed, format!("{expected}\n"), "{profile} with {mib} MiB");
    }
}

#[test]
fn check_needs_only_cargo() {
    let laptop = Laptop::new();
    laptop.make(&["check"]).unwrap();
    assert_contains(&laptop.read("calls"), &["cargo fmt", "cargo clippy", "cargo test", "--skip"]);
    laptop.make(&["check", "MOCK_FAIL=clippy"]).unwrap_err();
}

#[test]
#[cfg_attr(not(target_arch = "x86_64"), ignore = "`make up` needs x86-64")]
fn up_builds_only_its_program_and_down_reuses_it() {
    let laptop = Laptop::new();
    let dir = laptop.path("target/up/x86_64-unknown-linux-musl/debug");
    fs::create_dir_all(&dir).unwrap();
    symlink(laptop.path("bin/cargo"), dir.join("barnabas-up")).unwrap();
    let target = format!("CARGO_TARGET_DIR={}", laptop.path("target").display());
    for (profile, operator) in [("PROFILE=dev", "\n"), ("PROFILE=release", "released\n")] {
        laptop.make(&["up", "TARGET=current", profile, &target]).unwrap();
        assert_eq!(laptop.calls("cargo ").len(), 1);
        assert_contains(
            &laptop.read("calls"),
            &["up-build --bin barnabas-up ", "up --target current"],
        );
        assert_eq!(laptop.read("operator"), operator);
    }
    laptop.make(&["down", &target]).unwrap();
    assert_eq!(laptop.read("calls"), "barnabas-up down --target local\n");
    laptop.make(&["down", &target, "MOCK_FAIL=down"]).unwrap_err();
}

#[test]
fn up_rejects_typos_before_building() {
    let laptop = Laptop::new();
    for (setting, message) in [("TARGET=curent", "'curent'"), ("PROFILE=relase", "'relase'")] {
        assert_contains(&laptop.make(&["up", setting]).unwrap_err(), &[message]);
        assert_eq!(laptop.read("calls"), "");
    }
}

#[test]
#[cfg_attr(not(target_arch = "x86_64"), ignore = "`make up` needs x86-64")]
fn up_checks_cluster_before_building() {
    let laptop = Laptop::without(&["minikube"]);
    let error = laptop.make(&["up", "TARGET=current", "MOCK_FAIL=get nodes"]).unwrap_err();
    assert_contains(&error, &["cannot list the nodes of the context dev"]);
    for (node, message) in [
        (node("kind://docker/work/node-1", "arm64"), "builds for amd64"),
        (node("aws:///zone/instance", "amd64"), "neither kind nor minikube"),
        (minikube_node("work"), "install minikube"),
    ] {
        assert_contains(&laptop.up(&[node], None, ""), &[message]);
        assert!(laptop.calls("cargo").is_empty());
    }
}

#[test]
fn up_recognizes_platform_by_nodes_and_tags_by_content() {
    for (node, load) in [
        (node("kind://podman/work/node-1", "amd64"), "kind load image-archive --name work "),
        (minikube_node("work"), "minikube --profile work image load "),
    ] {
        let (laptop, nodes) = (Laptop::without(&["docker"]), [node]);
        let [first, second] = ["first", "second"].map(|broker| {
            assert_contains(&laptop.up(&nodes, Some(broker), ""), &["install the operator"]);
            laptop.deployed()
        });
        assert_contains(&laptop.read("calls"), &[load]);
        assert_ne!(first[0], second[0]);
        assert_eq!(first[1], second[1]);
    }
}

#[test]
fn up_detects_silent_load_failure() {
    let error = Laptop::new().up(&["work", "work-m02"].map(minikube_node), Some(""), "work-m02");
    assert_contains(&error, &["node work-m02 does not have"]);
}

#[test]
fn up_uses_preloaded_images_on_other_clusters() {
    let (laptop, mut node) = (Laptop::new(), node("", "arm64"));
    node["status"]["images"] = json!([{"names": [BROKER_IMAGE]}, {"names": [OPERATOR_IMAGE]}]);
    laptop.up(&[node], None, "");
    assert!(laptop.calls("upgrade --install")[0].ends_with(BROKER_IMAGE));
}

#[test]
fn down_waits_for_volumes_and_names_retained_ones() {
    let volume = |namespace: &str, policy: &str| {
        json!({"metadata": {"name": "pv"}, "spec": {
            "claimRef": {"namespace": namespace},
            "persistentVolumeReclaimPolicy": policy,
            "hostPath": {"path": "/data"},
        }})
    };
    let before = json!({"items": [volume("kafka", "Delete")]});
    let after = json!({"items": [volume("kafka", "Retain"), volume("shop", "Delete")]});
    let laptop = Laptop::new();
    laptop.write("volumes", &format!("{before}\n{after}"));
    let output = laptop.run(&mut on_current_cluster("down")).unwrap();
    assert_eq!(laptop.calls("get persistentvolumes").len(), 2);
    assert_contains(&output, &["retained volumes: pv (/data)\n"]);
}

#[test]
fn runs_documented_make_commands() {
    for platform in ["kind", "minikube"] {
        let page = fs::read_to_string(repository().join("docs/start/quickstart.md")).unwrap();
        let laptop = Laptop::new();
        let targets = page.lines().filter_map(|line| line.strip_prefix("make "));
        let targets = targets.filter(|target| target.starts_with(platform));
        let output: String = targets.map(|target| laptop.make(&[target]).unwrap()).collect();
        assert_contains(&output, &[&format!("Barnabas is running on {platform}"), "is deleted"]);
    }
}
