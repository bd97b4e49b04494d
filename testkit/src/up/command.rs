//! The commands of `barnabas-up`, which `barnabas-e2e` also accepts.

use std::path::PathBuf;

use clap::Subcommand;

use super::{Target, down, up};
use crate::error::{Context, Result};
use crate::test_cluster::{LocalCluster, storage};

/// Deploy Barnabas, and manage Kubernetes test clusters.
#[derive(Subcommand)]
pub enum DeployCommand {
    /// Manage three-node Kubernetes test clusters on this host.
    #[command(subcommand)]
    TestCluster(TestClusterCommand),
    /// Deploy the operator and a sample cluster, then verify a produce and consume round trip.
    Up {
        /// The Kubernetes cluster to deploy to.
        #[arg(long, value_enum, default_value = "local")]
        target: Target,
    },
    /// Remove the resources that `up` created.
    Down {
        /// The Kubernetes cluster that `up` deployed to.
        #[arg(long, value_enum, default_value = "local")]
        target: Target,
    },
}

/// Manage three-node Kubernetes test clusters on this host.
#[derive(Subcommand)]
pub enum TestClusterCommand {
    /// Start a test cluster unless it is already running.
    Up {
        /// The test cluster's name. Several clusters can run concurrently.
        #[arg(long, default_value = "bed")]
        name: String,
    },
    /// Stop a test cluster and remove its resources.
    Down {
        /// The test cluster's name.
        #[arg(long, default_value = "bed")]
        name: String,
    },
    /// List this host's test clusters and their processes.
    Status,
    /// Kill a node's kubelet, containerd and pods. Volumes are kept.
    KillNode {
        /// The test cluster's name.
        #[arg(long, default_value = "bed")]
        name: String,
        /// The node: node1, node2 or node3.
        node: String,
    },
    /// Restart a killed node.
    StartNode {
        /// The test cluster's name.
        #[arg(long, default_value = "bed")]
        name: String,
        /// The node: node1, node2 or node3.
        node: String,
    },
    /// Run the volume provisioner (started by `test-cluster up`).
    #[command(hide = true)]
    Provisioner {
        /// The parent directory of the volumes.
        #[arg(long)]
        folder: PathBuf,
    },
}

impl DeployCommand {
    /// Runs the command.
    ///
    /// # Errors
    ///
    /// Fails if one of its steps fails.
    pub fn run(self) -> Result<()> {
        match self {
            Self::TestCluster(command) => test_cluster(command),
            Self::Up { target } => up(target),
            Self::Down { target } => down(target),
        }
    }
}

fn find_cluster(name: &str) -> Result<LocalCluster> {
    LocalCluster::find(name)?.context(format!("test cluster {name} not found"))
}

fn test_cluster(command: TestClusterCommand) -> Result<()> {
    match command {
        TestClusterCommand::Up { name } => {
            let local = LocalCluster::up(&name)?;
            println!("export KUBECONFIG={}", local.kubeconfig().display());
            println!("export PATH={}:$PATH", local.bin_dir().display());
        }
        TestClusterCommand::Down { name } => match LocalCluster::find(&name)? {
            Some(local) => {
                local.down();
                println!("{name} is down");
            }
            None => println!("test cluster {name} not found"),
        },
        TestClusterCommand::KillNode { name, node } => find_cluster(&name)?.kill_node(&node)?,
        TestClusterCommand::StartNode { name, node } => find_cluster(&name)?.start_node(&node)?,
        TestClusterCommand::Status => {
            for local in LocalCluster::all()? {
                let state = if local.is_alive() { "running" } else { "broken" };
                println!("{} {state} {}", local.name(), local.kubeconfig().display());
                for daemon in local.daemons() {
                    let state = if daemon.is_alive() { "running" } else { "ended" };
                    println!("  {:<26} {:>8} {state}", daemon.name, daemon.pid);
                }
            }
        }
        TestClusterCommand::Provisioner { folder } => {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async {
                let client = kube::Client::try_default().await?;
                storage::serve(client, folder).await
            })?;
        }
    }
    Ok(())
}
