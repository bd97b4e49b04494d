//! A cluster with default settings, whose nodes each have a volume on a loop device.

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Controllers};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::loop_volume::{DeviceCounters, LoopVolume};
use barnabas_testkit::system::System;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::frameworks::{SINGLE_BROKER_SETTINGS, TIMEOUT};

const VOLUME_BYTES: u64 = 2 << 30;

/// The fields are dropped in order: processes, mounts, images.
pub(super) struct Machines {
    pub(super) cluster: Cluster,
    /// By node ID.
    volumes: Vec<LoopVolume>,
    /// The nodes that start after a cut.
    survivors: Vec<i32>,
    _dir: TempDir,
}

impl Machines {
    /// Starts nodes that are both brokers and controllers.
    pub(super) fn start(system: &System, brokers: usize) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-power-loss-")?;
        let mount = |id: usize| LoopVolume::mount(&dir.path().join(id.to_string()), VOLUME_BYTES);
        let volumes: Vec<LoopVolume> = (0..brokers).map(mount).collect::<Result<_>>()?;
        let properties = if brokers == 1 { SINGLE_BROKER_SETTINGS } else { &[] };
        let options =
            ClusterOptions { system, brokers, controllers: Controllers::Combined, properties };
        let cluster = Cluster::start_with(&options, |node| {
            let volume = volumes.get(usize::try_from(node.id())?).context("no volume")?;
            node.append_configs(&[format!("log.dirs={}/data", volume.path().display())])
        })?;
        Ok(Self { survivors: cluster.brokers(), cluster, volumes, _dir: dir })
    }

    /// The counters of each node's device.
    pub(super) fn counters(&self) -> Result<Vec<DeviceCounters>> {
        self.volumes.iter().map(LoopVolume::counters).collect()
    }

    pub(super) fn abandon_at_next_cut(&mut self, id: i32) {
        self.survivors.retain(|survivor| *survivor != id);
    }

    /// Cuts the power of all nodes and starts them again, without waiting for them.
    pub(super) fn cut_power(&mut self) -> Result<()> {
        self.ensure_alive()?;
        // No node may see another's connections close, and react.
        for node in self.cluster.nodes() {
            node.signal(Signal::STOP);
        }
        for id in self.cluster.brokers() {
            self.cluster.node_mut(id)?.suspend()?;
        }
        self.cluster.kill_all();
        // In parallel, which leaves the kernel less time to write back.
        std::thread::scope(|scope| {
            let cuts: Vec<_> =
                self.volumes.iter().map(|it| scope.spawn(|| it.cut_power())).collect();
            cuts.into_iter()
                .try_for_each(|it| it.join().map_err(|_| Failure::new("a cut panicked"))?)
        })?;
        self.survivors.iter().try_for_each(|id| self.cluster.node_mut(*id)?.start())
    }

    /// Fails if a node has exited by itself.
    pub(super) fn ensure_alive(&mut self) -> Result<()> {
        self.survivors.iter().try_for_each(|id| self.cluster.node_mut(*id)?.ensure_alive())
    }

    /// Waits until a survivor leads each partition, with all survivors in its ISR.
    pub(super) fn await_in_sync(&self, topics: &[&str]) -> Result<()> {
        for topic in topics {
            self.cluster.await_partitions(topic, "the survivors are in sync", TIMEOUT, |it| {
                self.survivors.contains(&it.leader)
                    && self.survivors.iter().all(|id| it.in_sync.contains(id))
            })?;
        }
        Ok(())
    }
}
