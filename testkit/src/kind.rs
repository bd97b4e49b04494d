//! The tools and base images that `make kind` needs in the [podman sandbox](crate::podman).
//! `testkit/kind/README.md` lists how the images differ from the published ones.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::error::{Context, Result};
use crate::go_tool::COMPOSE;
use crate::podman::{Podman, asset};
use crate::test_cluster::packages;
use crate::{artifacts, cache, process, progress};

/// conda-forge packages for the host and the nodes.
const TOOLS: &[&str] = &[
    "kubernetes-kind=0.31.0",
    "kubernetes-server=1.34.3",
    "kubernetes-node=1.34.3",
    "kubernetes-client=1.34.3",
    "kubernetes-helm=3.19.0",
    "coredns=1.8.4",
];
const SCCACHE: &str = "sccache=0.11.0";
const PROVISIONER: &str = "github.com/rancher/local-path-provisioner@v0.0.37";
/// The Debian packages of a node.
const NODE_PACKAGES: &str = "busybox,containerd,containernetworking-plugins,dbus,etcd-server,\
                             iproute2,iptables,mount,runc,systemd";
/// Signal 37 is SIGRTMIN+3, which shuts systemd down.
const NODE_CONFIG: &[&str] = &[r#"ENTRYPOINT ["/usr/local/bin/entrypoint.sh"]"#, "STOPSIGNAL 37"];
/// sccache keeps a rebuild of the dependency layer short after a change to `Cargo.lock`.
const BUILDER_CONFIG: &[&str] = &[
    "ENV PATH=/opt/rust/bin:/opt/sccache/bin:/usr/sbin:/usr/bin",
    "ENV CARGO_HOME=/cargo",
    "ENV CARGO_NET_OFFLINE=true",
    "ENV RUSTC_WRAPPER=sccache",
    "ENV SCCACHE_DIR=/sccache",
    "ENV SCCACHE_CACHE_SIZE=2G",
    "ENV SCCACHE_IDLE_TIMEOUT=0",
];

/// The container engine of a [`KindHost`].
#[derive(Clone, Copy, Debug)]
pub enum Engine {
    /// Docker Engine with BuildKit and Compose, limited to 4 GiB of memory.
    Docker,
    /// Rootful Podman.
    Podman,
}

impl Engine {
    /// The name of the engine's CLI.
    pub fn program(self) -> &'static str {
        match self {
            Self::Docker => "docker",
            Self::Podman => "podman",
        }
    }
}

/// A sandbox with a container engine, kind, kubectl, helm and local base images.
pub struct KindHost {
    podman: Podman,
    environment: Vec<(&'static str, String)>,
}

impl KindHost {
    /// Starts the sandbox, and assembles the images that are not cached.
    ///
    /// # Errors
    ///
    /// Fails without root, micromamba or Go, or if a package cannot be fetched.
    pub fn start(engine: Engine) -> Result<Self> {
        process::require(&[("micromamba", "micromamba"), ("go", "Go")])?;
        let podman = Podman::start("kind")?;
        // Every change to the sources adds layers to the store.
        podman.run(&["image", "prune", "--all", "--force", "--filter", "until=72h"])?;
        let bin = conda_prefix("kind", TOOLS)?.join("bin");
        let path = format!("{}:{}", bin.display(), std::env::var("PATH")?);
        let node = node_image(&podman, &bin)?;
        let (builder, runtime) = (builder_image(&podman)?, podman.runtime_image()?);
        let mut host = Self { podman, environment: vec![("NODE_IMAGE", node.clone())] };
        match engine {
            Engine::Docker => host.start_docker(&path, [builder, runtime, node])?,
            Engine::Podman => host.environment.extend([
                ("PATH", path),
                ("CONTAINER_ENGINE", engine.program().to_owned()),
                ("BUILDER_IMAGE", builder),
                ("RUNTIME_IMAGE", runtime),
                ("BUILD_FLAGS", build_flags()?),
            ]),
        }
        Ok(host)
    }

    fn start_docker(&mut self, path: &str, images: [String; 3]) -> Result<()> {
        packages::ensure(&[("containerd", "containerd"), ("jq", "jq"), ("tini-static", "tini")])?;
        // Installing the package would start an engine on the host.
        let usr = packages::unpacked("docker.io")?.join("usr");
        let store = cache::root().join("docker");
        let plugins = store.join("cli-plugins");
        fs::create_dir_all(&plugins).context(plugins.display())?;
        let compose = COMPOSE.find()?.display().to_string();
        process::write_wrapper(&plugins.join("docker-compose"), "", [compose])?;
        self.environment.extend([
            ("PATH", format!("{0}/bin:{0}/sbin:{path}", usr.display())),
            ("DOCKER_CONFIG", store.display().to_string()),
            // As in a VM with 4 GiB and two CPUs. Containers see the host's memory, not the limit.
            ("BUILD_JOBS", "2".to_owned()),
        ]);
        let mut start = self.command(asset("docker.sh"));
        start.arg(store).arg(crates()?).args(images);
        progress::step("start Docker Engine", || process::output(&mut start)).map(drop)
    }

    /// A command in the sandbox, with the tools on its path and the settings of `make kind`.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = self.podman.command(program);
        command.envs(self.environment.iter().cloned());
        for inherited in ["KIND_CONFIG", "MAKEFLAGS", "MAKELEVEL", "PROFILE", "STATE_DIR"] {
            command.env_remove(inherited);
        }
        command
    }
}

fn node_image(podman: &Podman, bin: &Path) -> Result<String> {
    let script = asset("node-image.sh");
    let inputs = [&hash_tree(&script)?, &hash_tree(&asset("node"))?, NODE_PACKAGES, PROVISIONER];
    let inputs: Vec<&[u8]> = inputs.iter().chain(TOOLS).map(|input| input.as_bytes()).collect();
    podman.base_image("node", &inputs, NODE_CONFIG, |archive| {
        let debian = archive.with_file_name("debian.tar");
        let include = format!("--include={NODE_PACKAGES}");
        process::output(Command::new(asset("debian.sh")).arg(&debian).arg(include))?;
        let mut assemble = podman.command(&script);
        process::output(assemble.arg(archive).arg(debian).arg(bin).arg(provisioner()?)).map(drop)
    })
}

fn builder_image(podman: &Podman) -> Result<String> {
    let rustc = |option| {
        process::output(Command::new("rustc").arg(option).current_dir(crate::repository()))
    };
    let script = asset("builder-image.sh");
    let inputs = [&hash_tree(&script)?, &rustc("--version")?, SCCACHE];
    podman.base_image("builder", &inputs.map(str::as_bytes), BUILDER_CONFIG, |archive| {
        let mut assemble = Command::new(&script);
        assemble.arg(archive).arg(rustc("--print=sysroot")?.trim());
        process::output(assemble.arg(conda_prefix("sccache", &[SCCACHE])?)).map(drop)
    })
}

/// Options for an offline `podman build`. The host's crates are mounted as an overlay, so that the
/// builder image does not depend on `Cargo.lock`.
fn build_flags() -> Result<String> {
    let objects = cache::root().join("kind-sccache");
    fs::create_dir_all(&objects).context(objects.display())?;
    // sccache needs a loopback interface. The "host" network is that of the sandbox.
    Ok(format!(
        "--pull=never --network=host --volume={}:/cargo/registry:O --volume={}:/sccache",
        crates()?.display(),
        objects.display()
    ))
}

/// Cargo's registry directory, with all crates of the workspace.
fn crates() -> Result<PathBuf> {
    process::output(artifacts::cargo().args(["fetch", "--locked"]))?;
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(std::env::home_dir()?.join(".cargo")));
    Ok(home.context("neither CARGO_HOME nor HOME is set")?.join("registry"))
}

/// Returns a directory with local-path-provisioner and its manifest.
fn provisioner() -> Result<PathBuf> {
    cache::get_or_create("local-path-provisioner", &[PROVISIONER.as_bytes()], |dir| {
        let go = |arguments: &[&str]| {
            let mut go = Command::new("go");
            go.current_dir(dir).env("CGO_ENABLED", "0").env("GOBIN", dir);
            process::output(go.args(arguments).arg(PROVISIONER))
        };
        progress::step("build local-path-provisioner (once, minutes)", || {
            // Unoptimized, to compile faster.
            go(&["install", "-trimpath", "-gcflags=all=-N -l -dwarf=false", "-ldflags=-s -w"])
        })?;
        let module: Value = serde_json::from_str(&go(&["mod", "download", "-json"])?)?;
        let source = Path::new(module["Dir"].as_str().context("go printed no module directory")?);
        let manifest = "local-path-storage.yaml";
        fs::copy(source.join("deploy").join(manifest), dir.join(manifest)).context(manifest)?;
        Ok(())
    })
}

fn conda_prefix(name: &str, packages: &[&str]) -> Result<PathBuf> {
    let dir = cache::get_or_create(name, &[packages.join(" ").as_bytes()], |dir| {
        let mut create = Command::new("micromamba");
        create.args(["create", "--yes", "--override-channels", "--channel", "conda-forge"]);
        create.arg("--prefix").arg(dir.join("packages")).args(packages);
        let what = format!("install {name} from conda-forge (once)");
        progress::step(&what, || process::output(&mut create)).map(drop)
    })?;
    Ok(dir.join("packages"))
}

/// Hashes the names and contents of a file or a directory tree.
fn hash_tree(path: &Path) -> Result<String> {
    let content = if path.is_dir() {
        let hashes = fs::read_dir(path)?.map(|entry| hash_tree(&entry?.path()));
        let mut hashes = hashes.collect::<Result<Vec<_>>>()?;
        hashes.sort_unstable();
        hashes.concat().into_bytes()
    } else {
        fs::read(path).context(path.display())?
    };
    Ok(cache::hash(&[path.file_name().unwrap_or_default().as_encoded_bytes(), &content]))
}
