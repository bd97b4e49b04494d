//! CPU, memory and disk limits for test processes, with cgroup v1 or v2. Needs root.
//!
//! With v1, a [`Cgroup`] is a child of the caller's cgroup, whose limits still apply. v2 allows no
//! controllers below a cgroup with processes, so the parent is the nearest ancestor that delegates
//! them. The settings of existing cgroups never change.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::error::{Context, Result};

const ROOT: &str = "/sys/fs/cgroup";
/// The CFS period, as in Kubernetes.
const PERIOD_US: u32 = 100_000;

/// Limits of one block device. `None` is unlimited.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskLimits {
    /// Applies to reads that miss the page cache.
    pub read_bytes_per_second: Option<u64>,
    /// With v1, applies to `fsync` and direct I/O, but not to background writeback.
    pub write_bytes_per_second: Option<u64>,
}

/// A new cgroup, initially unlimited. Limits can change while its processes run. Dropping removes
/// the cgroup, provided that its processes have exited.
#[derive(Debug)]
pub struct Cgroup {
    is_v2: bool,
    cpu: PathBuf,
    memory: PathBuf,
    io: PathBuf,
}

impl Cgroup {
    /// Creates a cgroup with a unique name.
    ///
    /// # Errors
    ///
    /// Fails without root, or if the CPU, memory or I/O controller is unavailable.
    pub fn create() -> Result<Self> {
        Self::create_in(Path::new(ROOT), &fs::read_to_string("/proc/self/cgroup")?)
    }

    /// Limits CPU time, like a container's `limits.cpu`.
    ///
    /// # Errors
    ///
    /// Fails if the kernel rejects the limit.
    pub fn limit_cpus(&self, cpus: f64) -> Result<()> {
        let quota_us = format!("{:.0}", cpus * f64::from(PERIOD_US));
        if self.is_v2 {
            return write(&self.cpu, "cpu.max", &format!("{quota_us} {PERIOD_US}"));
        }
        write(&self.cpu, "cpu.cfs_period_us", &PERIOD_US.to_string())?;
        write(&self.cpu, "cpu.cfs_quota_us", &quota_us)
    }

    /// Limits memory, including the page cache, and disables swapping.
    ///
    /// # Errors
    ///
    /// Fails if the kernel rejects the limit.
    pub fn limit_memory(&self, bytes: u64) -> Result<()> {
        let (limit, swap) = if self.is_v2 {
            ("memory.max", "memory.swap.max")
        } else {
            ("memory.limit_in_bytes", "memory.swappiness")
        };
        if self.memory.join(swap).exists() {
            write(&self.memory, swap, "0")?;
        }
        write(&self.memory, limit, &bytes.to_string())
    }

    /// Enables [`Cgroup::socket_bytes`] for the sockets that are opened from now on.
    ///
    /// # Errors
    ///
    /// Fails if the kernel has no accounting of socket buffers.
    pub fn count_sockets(&self) -> Result<()> {
        if self.is_v2 {
            return Ok(());
        }
        // v1 counts only once there is a limit, which is separate from the memory limit.
        write(&self.memory, "memory.kmem.tcp.limit_in_bytes", "1T")
    }

    /// The size of the socket buffers. Only v2 charges them to the memory limit.
    ///
    /// # Errors
    ///
    /// Fails if the counter cannot be read.
    pub fn socket_bytes(&self) -> Result<u64> {
        if self.is_v2 {
            return self.counter("memory.stat", "sock ");
        }
        self.counter("memory.kmem.tcp.usage_in_bytes", "")
    }

    /// Replaces the limits of the disk that stores `path`.
    ///
    /// # Errors
    ///
    /// Fails if `path` is not on a block device, or the kernel rejects a limit.
    pub fn limit_disk(&self, path: &Path, limits: DiskLimits) -> Result<()> {
        self.limit_device(&disk_of(path)?, limits)
    }

    /// Returns a command that joins the cgroup and then executes `command` with the same PID. The
    /// program therefore sees the limits when it sizes its thread pools. Arguments, variables and
    /// the working directory carry over; standard streams do not.
    pub fn wrap(&self, command: &Command) -> Command {
        let script = r#"for f in "$1" "$2" "$3"; do echo $$ >"$f"; done; shift 3; exec "$@""#;
        let mut wrapped = Command::new("sh");
        wrapped.args(["-ec", script, "sh"]).args(self.dirs().map(|dir| dir.join("cgroup.procs")));
        wrapped.arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => wrapped.env(name, value),
                None => wrapped.env_remove(name),
            };
        }
        if let Some(dir) = command.get_current_dir() {
            wrapped.current_dir(dir);
        }
        wrapped
    }

    /// The number of processes that the kernel killed for lack of memory.
    ///
    /// # Errors
    ///
    /// Fails if the counter cannot be read.
    pub fn oom_kills(&self) -> Result<u64> {
        let file = if self.is_v2 { "memory.events" } else { "memory.oom_control" };
        self.counter(file, "oom_kill ")
    }

    /// The number after `prefix` in a file of the memory controller.
    fn counter(&self, file: &str, prefix: &str) -> Result<u64> {
        let text = fs::read_to_string(self.memory.join(file)).context(file)?;
        let count = text.lines().find_map(|line| line.strip_prefix(prefix));
        Ok(count.context(format!("no `{prefix}` in {file}"))?.parse()?)
    }

    /// `membership` is the content of `/proc/self/cgroup`.
    fn create_in(root: &Path, membership: &str) -> Result<Self> {
        static CREATED: AtomicU32 = AtomicU32::new(0);
        let number = CREATED.fetch_add(1, Ordering::Relaxed);
        let name = format!("barnabas-limits-{}-{number}", std::process::id());
        let is_v2 = root.join("cgroup.controllers").exists();
        let dir = |controller: &str| -> Result<PathBuf> {
            if is_v2 {
                return Ok(delegating_ancestor(root, own_path(membership, "")?)?.join(&name));
            }
            Ok(root.join(controller).join(own_path(membership, controller)?).join(&name))
        };
        let cgroup = Self { is_v2, cpu: dir("cpu")?, memory: dir("memory")?, io: dir("blkio")? };
        for dir in cgroup.dirs() {
            if !dir.exists() {
                let what = format!("cannot create the cgroup {} (needs root)", dir.display());
                fs::create_dir(dir).context(what)?;
            }
        }
        Ok(cgroup)
    }

    fn limit_device(&self, device: &str, limits: DiskLimits) -> Result<()> {
        let unlimited = if self.is_v2 { "max" } else { "0" };
        let [reads, writes] = [limits.read_bytes_per_second, limits.write_bytes_per_second]
            .map(|limit| limit.map_or_else(|| unlimited.to_owned(), |rate| rate.to_string()));
        if self.is_v2 {
            return write(&self.io, "io.max", &format!("{device} rbps={reads} wbps={writes}"));
        }
        write(&self.io, "blkio.throttle.read_bps_device", &format!("{device} {reads}"))?;
        write(&self.io, "blkio.throttle.write_bps_device", &format!("{device} {writes}"))
    }

    fn dirs(&self) -> [&Path; 3] {
        [&self.cpu, &self.memory, &self.io]
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        for dir in self.dirs() {
            // Controllers may share a directory.
            let _ignored = fs::remove_dir(dir);
        }
    }
}

/// Flushes the files below `dir` and evicts them from the page cache, so that the next reads reach
/// the disk.
///
/// # Errors
///
/// Fails if a file cannot be opened or flushed.
pub fn evict_from_page_cache(dir: &Path) -> Result<()> {
    for entry in fs::read_dir(dir).context(dir.display())? {
        let path = entry?.path();
        if path.is_dir() {
            evict_from_page_cache(&path)?;
            continue;
        }
        let file = match fs::File::open(&path) {
            // A running broker renames and deletes files.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            file => file.context(path.display())?,
        };
        file.sync_data()?;
        #[cfg(target_os = "linux")]
        rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    }
    Ok(())
}

/// The caller's cgroup, relative to the hierarchy of `controller`, which is empty for v2.
fn own_path<'a>(membership: &'a str, controller: &str) -> Result<&'a str> {
    let mut entries = membership.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
    let found = entries.find(|(names, _)| names.split(',').any(|name| name == controller));
    let (_, path) = found.context(format!("mount the cgroup controller {controller}"))?;
    Ok(path.trim_start_matches('/'))
}

fn delegating_ancestor(root: &Path, own: &str) -> Result<PathBuf> {
    let found = Path::new(own).ancestors().map(|path| root.join(path)).find(|dir| {
        let enabled = fs::read_to_string(dir.join("cgroup.subtree_control")).unwrap_or_default();
        ["cpu", "memory", "io"].iter().all(|name| enabled.split_whitespace().any(|it| it == *name))
    });
    found.context(format!(
        "cgroup controllers are disabled: write `+cpu +memory +io` to {ROOT}/cgroup.subtree_control"
    ))
}

/// `MAJOR:MINOR` of the disk that stores `path`. The kernel throttles disks, not their partitions.
fn disk_of(path: &Path) -> Result<String> {
    let device = rustix::fs::stat(path).context(path.display())?.st_dev;
    let (major, minor) = (rustix::fs::major(device), rustix::fs::minor(device));
    let dir = PathBuf::from(format!("/sys/dev/block/{major}:{minor}"));
    let file = if dir.join("partition").exists() { "../dev" } else { "dev" };
    let what = format!("{} is not on a block device: use ext4 or XFS", path.display());
    Ok(fs::read_to_string(dir.join(file)).context(what)?.trim().to_owned())
}

fn write(dir: &Path, file: &str, value: &str) -> Result<()> {
    let path = dir.join(file);
    fs::write(&path, value).context(format!("cannot write `{value}` to {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limited(root: &Path, membership: &str) -> Cgroup {
        let cgroup = Cgroup::create_in(root, membership).unwrap();
        cgroup.limit_cpus(1.5).unwrap();
        cgroup.limit_memory(4096).unwrap();
        let limits = DiskLimits { read_bytes_per_second: Some(40), ..DiskLimits::default() };
        cgroup.limit_device("7:0", limits).unwrap();
        cgroup
    }

    fn read(dir: &Path, file: &str) -> String {
        fs::read_to_string(dir.join(file)).unwrap()
    }

    #[test]
    fn v1_nests_in_own_cgroups() {
        let root = tempfile::tempdir().unwrap();
        for dir in ["cpu", "memory/job", "blkio"] {
            fs::create_dir_all(root.path().join(dir)).unwrap();
        }
        let cgroup = limited(root.path(), "4:cpuset:/x\n3:blkio:/\n2:memory:/job\n1:cpu,cpuacct:/");
        assert!(cgroup.memory.starts_with(root.path().join("memory/job")));
        assert_eq!(read(&cgroup.cpu, "cpu.cfs_quota_us"), "150000");
        assert_eq!(read(&cgroup.memory, "memory.limit_in_bytes"), "4096");
        assert_eq!(read(&cgroup.io, "blkio.throttle.read_bps_device"), "7:0 40");
        assert_eq!(read(&cgroup.io, "blkio.throttle.write_bps_device"), "7:0 0");
        cgroup.count_sockets().unwrap();
        assert_eq!(read(&cgroup.memory, "memory.kmem.tcp.limit_in_bytes"), "1T");
        write(&cgroup.memory, "memory.kmem.tcp.usage_in_bytes", "8192\n").unwrap();
        assert_eq!(cgroup.socket_bytes().unwrap(), 8192);

        let mut command = Command::new("sh");
        command.args(["-c", "echo $$ $WORD"]).env("WORD", "kept");
        let output = crate::process::output(&mut cgroup.wrap(&command)).unwrap();
        for dir in cgroup.dirs() {
            assert_eq!(output, format!("{} kept\n", read(dir, "cgroup.procs").trim()));
        }
    }

    #[test]
    fn v2_uses_nearest_delegating_ancestor() {
        let root = tempfile::tempdir().unwrap();
        let slice = root.path().join("slice");
        fs::create_dir_all(slice.join("job")).unwrap();
        write(root.path(), "cgroup.controllers", "cpu io memory").unwrap();
        assert!(Cgroup::create_in(root.path(), "0::/slice/job").is_err());
        write(&slice, "cgroup.subtree_control", "cpu io memory pids").unwrap();
        let cgroup = limited(root.path(), "0::/slice/job");
        assert_eq!(cgroup.cpu.parent(), Some(slice.as_path()));
        assert_eq!(read(&cgroup.cpu, "cpu.max"), "150000 100000");
        assert_eq!(read(&cgroup.cpu, "memory.max"), "4096");
        assert_eq!(read(&cgroup.cpu, "io.max"), "7:0 rbps=40 wbps=max");
        write(&cgroup.memory, "memory.stat", "anon 1\nsock_throttled 2\nsock 8192\n").unwrap();
        assert_eq!(cgroup.socket_bytes().unwrap(), 8192);
    }
}
