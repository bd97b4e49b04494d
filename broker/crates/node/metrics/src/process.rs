//! Process metrics, named as in the Prometheus client libraries.

use prometheus::{Counter, IntGauge, Opts, Registry};

use crate::register::register;

/// Memory, file descriptors and CPU time, read from `/proc` on scrape.
#[derive(Debug)]
pub(super) struct ProcessMetrics {
    resident: IntGauge,
    descriptors: IntGauge,
    threads: IntGauge,
    cpu: Counter,
    disk_read: IntGauge,
    disk_written: IntGauge,
}

impl ProcessMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            register(registry, IntGauge::with_opts(Opts::new(format!("process_{name}"), help)))
        };
        let disk = |name: &str, help: &str| {
            let name = format!("kafka_server_kafkaserver_linux_disk_{name}_bytes");
            register(registry, IntGauge::with_opts(Opts::new(name, help)))
        };
        let cpu = Opts::new("process_cpu_seconds_total", "CPU time used in seconds.");
        Self {
            resident: gauge("resident_memory_bytes", "Resident memory, bytes."),
            descriptors: gauge("open_fds", "Open file descriptors."),
            threads: gauge("threads", "Threads."),
            cpu: register(registry, Counter::with_opts(cpu)),
            disk_read: disk("read", "Bytes read from disks."),
            disk_written: disk("write", "Bytes written to disks."),
        }
    }

    /// Reads `/proc/self`. Unreadable values are left unchanged.
    pub(super) fn update(&self) {
        if let Ok(entries) = std::fs::read_dir("/proc/self/fd") {
            self.descriptors.set(i64::try_from(entries.count()).unwrap_or(i64::MAX));
        }
        // Excludes page cache hits, as in Kafka's LinuxIoMetricsCollector.
        if let Ok(io) = std::fs::read_to_string("/proc/self/io") {
            let field =
                |name: &str| io.lines().find_map(|line| line.strip_prefix(name)?.parse().ok());
            self.disk_read.set(field("read_bytes: ").unwrap_or(0));
            self.disk_written.set(field("write_bytes: ").unwrap_or(0));
        }
        let Ok(stat) = std::fs::read_to_string("/proc/self/stat") else { return };
        let Some(stat) = Stat::parse(&stat) else { return };
        let page = i64::try_from(rustix::param::page_size()).unwrap_or(4096);
        self.resident.set(stat.resident_pages.saturating_mul(page));
        self.threads.set(stat.threads);
        let seconds = stat.cpu_ticks as f64 / rustix::param::clock_ticks_per_second() as f64;
        self.cpu.inc_by((seconds - self.cpu.get()).max(0.0));
    }
}

/// Fields of `/proc/<pid>/stat` (proc(5)).
#[derive(Debug, PartialEq, Eq)]
struct Stat {
    cpu_ticks: u64,
    threads: i64,
    resident_pages: i64,
}

impl Stat {
    fn parse(text: &str) -> Option<Self> {
        // The command name may contain spaces and parentheses, so count fields from its end.
        let (_, rest) = text.rsplit_once(") ")?;
        let fields: Vec<&str> = rest.split_ascii_whitespace().collect();
        let number = |field: usize| fields.get(field - 3)?.parse::<i64>().ok();
        let ticks = number(14)?.checked_add(number(15)?)?;
        Some(Self {
            cpu_ticks: u64::try_from(ticks).ok()?,
            threads: number(20)?,
            resident_pages: number(24)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_command_with_spaces_and_parentheses() {
        let line = "7 (a) b) S 1 7 7 0 -1 4194304 1 0 0 0 12 3 0 0 20 0 9 0 100 1000 55 184 1 1";
        let stat = Stat { cpu_ticks: 15, threads: 9, resident_pages: 55 };
        assert_eq!(Stat::parse(line), Some(stat));
        assert_eq!(Stat::parse("7 (a"), None);
    }
}
