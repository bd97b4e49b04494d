//! The results that users see, with plain labels: the performance page, the README and its chart.

use barnabas_testkit::error::{Context, Failure, Result};

use super::chart::{self, Pair};
use super::{CPU, Disk, Report, Row, Side, format_number, markdown};
use crate::measurements::median;

/// A row of a published report, and its labels for users.
#[derive(Clone, Copy)]
struct Entry {
    workload: Workload,
    metric: &'static str,
    title: &'static str,
}

#[derive(Clone, Copy)]
struct Workload {
    case: &'static str,
    name: &'static str,
    conditions: &'static str,
}

const PRODUCTION: Workload = Workload {
    case: "production",
    name: "100 keyed records per request",
    conditions: "TLS, 3 replicas, 100 partitions, 1 consumer",
};
const SMALL: Workload = Workload {
    case: "small-requests",
    name: "one record per request",
    conditions: "3 replicas, 1 record per request",
};
const RESTART: Workload =
    Workload { case: "restart", name: "4,000 partitions", conditions: "4,000 partitions" };
const BACKLOG: Workload =
    Workload { case: "backlog", name: "cached backlog", conditions: "backlog in the page cache" };
const TRANSACTIONS: Workload = Workload {
    case: "transactions",
    name: "transactions of 192 KiB",
    conditions: "transactions of 192 KiB at peak rate",
};
const MEMORY: Workload = Workload {
    case: "memory",
    name: "50 MB/s, p99 under 50 ms",
    conditions: "50 MB/s with a p99 under 50 ms",
};
const NO_REPLAY: Workload = Workload { case: "replay", name: "no replay", conditions: "idle disk" };
const ONE_REPLAY: Workload = Workload {
    case: "replay",
    name: "one replaying consumer",
    conditions: "1 consumer replays from a slow disk",
};
const FOUR_REPLAYS: Workload = Workload {
    case: "replay",
    name: "four replaying consumers",
    conditions: "4 consumers replay from a slow disk",
};
const LIMITED: Workload = Workload {
    case: "limited-disk",
    name: "1 KiB for each of 100 partitions",
    conditions: "100 × 1 KiB per request, disk with 3,000 IOPS and 125 MB/s",
};
const SPREAD: Workload =
    Workload { case: "device-writes", conditions: "100 × 1 KiB per request", ..LIMITED };
const LARGE: Workload = Workload {
    case: "device-writes",
    name: "256 KiB for each of 4 partitions",
    conditions: "4 × 256 KiB per request",
};
const KILLED: Workload =
    Workload { case: "failover", name: "killed leader", conditions: "the leader is killed" };
const SILENT: Workload =
    Workload { case: "failover", name: "silent leader", conditions: "the leader hangs" };

/// The README's chart. The last pair is a tie, so that the chart does not show only wins.
const CHARTED: [Entry; 4] = [
    PRODUCTION.entry(CPU, "CPU time per GB produced"),
    PRODUCTION.entry("produce p99", "Produce latency, p99"),
    RESTART.entry("start and read all", "Start and serve all partitions"),
    BACKLOG.entry(CPU, "CPU time per GB consumed"),
];

const COMPARED: [Entry; 15] = [
    SMALL.entry(CPU, "CPU time per GB produced"),
    SMALL.entry("produce p99", "Produce latency, p99"),
    RESTART.entry("clean shutdown", "Clean shutdown"),
    MEMORY.entry("smallest memory limit", "Smallest memory limit"),
    TRANSACTIONS.entry("peak", "Throughput"),
    FOUR_REPLAYS.entry("librdkafka produce p99", "Produce latency, p99"),
    TRANSACTIONS.entry("commit p99 at the peak", "Commit latency, p99"),
    BACKLOG.entry("throughput", "Consumer throughput"),
    NO_REPLAY.entry("librdkafka produce p99", "Produce latency, p99"),
    NO_REPLAY.entry("open-loop produce p99", "Produce latency of 12 producers, p99"),
    NO_REPLAY.entry("open-loop produce p50", "Produce latency, median"),
    ONE_REPLAY.entry("librdkafka produce p99", "Produce latency, p99"),
    ONE_REPLAY.entry("open-loop produce p50", "Produce latency, median"),
    ONE_REPLAY.entry("replay", "Consumer throughput"),
    FOUR_REPLAYS.entry("replay", "Consumer throughput"),
];

/// An entry is shown if its published result includes [`Side::Synced`].
const DURABILITY: [Entry; 12] = [
    PRODUCTION.entry("produce p50", "Produce latency, median"),
    PRODUCTION.entry("achieved rate", "Achieved rate"),
    SMALL.entry("produce p50", "Produce latency, median"),
    SMALL.entry("achieved rate", "Achieved rate"),
    LIMITED.entry("peak", "Peak throughput"),
    SPREAD.entry("flushes of a leader", "Device flushes of the leader"),
    SPREAD.entry("flushes of a follower", "Device flushes of a follower"),
    SPREAD.entry("write requests of a leader", "Device writes of the leader"),
    SPREAD.entry("bytes of a leader", "Bytes written by the leader"),
    SPREAD.entry("bytes of a follower", "Bytes written by a follower"),
    LARGE.entry("bytes of a leader", "Bytes written by the leader"),
    LARGE.entry("bytes of a follower", "Bytes written by a follower"),
];

const FAILOVER: [Entry; 4] = [
    KILLED.entry("wait of a Java producer", "Wait of a Java producer"),
    KILLED.entry("wait of a librdkafka producer", "Wait of a librdkafka producer"),
    SILENT.entry("wait of a Java producer", "Wait of a Java producer"),
    SILENT.entry("wait of a librdkafka producer", "Wait of a librdkafka producer"),
];

const SIZING: [Entry; 7] = [
    memory_of("topics with a partition", "Topic with one partition"),
    memory_of("idle connections", "Idle connection"),
    memory_of("members of a group, joining", "Group member with its connection"),
    memory_of("groups with an offset", "Group with one offset"),
    memory_of("transactional ids", "Transactional id"),
    memory_of("ACLs", "ACL"),
    memory_of("users with a quota", "User with a password and a quota"),
];

/// The tables of the performance page, by the names of their blocks. The comparison includes every
/// row in which Apache Kafka keeps up, whether or not it has a label, unless another table has it.
pub(super) fn tables(reports: &[Report]) -> Result<[(&'static str, String); 4]> {
    let mut durable = DURABILITY.to_vec();
    durable.retain(|entry| entry.find(reports).is_ok_and(|(_, row)| !row.synced.is_empty()));
    let mut compared = lines(reports, &[&CHARTED[..], &COMPARED[..]].concat())?;
    for report in reports {
        for row in report.fair_rows().filter(|row| row.baseline_keeps_up()) {
            let mut listed = CHARTED.iter().chain(&COMPARED).chain(&FAILOVER).chain(&durable);
            if !listed.any(|entry| entry.matches(report, row)) {
                compared.push(Line { label: row.label(), unit: &row.metric.unit, report, row });
            }
        }
    }
    compared.sort_by_key(|line| line.row.baseline_keeps_up());
    let (legend, _) = CHARTED[0].find(reports)?;
    let [baseline, synced, candidate] =
        [Side::Baseline, Side::Synced, Side::Candidate].map(|side| legend.name(side));
    let table = |first, lines: Vec<Line<'_>>| {
        let cells = lines.iter().map(Line::cells);
        markdown::table([first, baseline, synced, candidate, "Note"], cells)
    };
    let disk = legend.environment.disk.as_ref();
    let disk = disk.map_or_else(|| "The disk was not probed.\n".to_owned(), Disk::describe);
    Ok([
        ("comparison", table("Measurement", compared)),
        ("failover", table("Measurement", lines(reports, &FAILOVER)?)),
        ("memory", table("Resource", lines(reports, &SIZING)?)),
        ("durability", format!("{}\n{disk}", table("Measurement", lines(reports, &durable)?))),
    ])
}

/// The README's chart.
pub(super) fn chart(reports: &[Report]) -> Result<String> {
    let mut pairs = Vec::new();
    for entry in &CHARTED {
        let row = entry.fair_row(reports)?;
        let (title, conditions) = (entry.title, entry.workload.conditions);
        pairs.push(Pair {
            title,
            conditions,
            unit: unit(row),
            report: entry.find(reports)?.0,
            row,
        });
    }
    Ok(chart::svg(CHARTED[0].find(reports)?.0, &pairs))
}

/// The README's figures, with links to the files `chart` and `details`.
pub(super) fn summary(reports: &[Report], chart: &str, details: &str) -> Result<String> {
    let [cpu, latency, start, _] = CHARTED.map(|entry| entry.fair_row(reports));
    let cpu_percent =
        100.0 * cpu?.ratio(Side::Baseline).context("the CPU time of a system is missing")?;
    let [latency, start] = [latency?, start?].map(|row| {
        let [ours, theirs] = [&row.candidate, &row.baseline].map(|it| amount(it, unit(row)));
        format!("**{ours} instead of {theirs}**")
    });
    let fair = || reports.iter().flat_map(Report::fair_rows);
    let kept_up = fair().filter(|row| row.baseline_keeps_up()).count();
    Ok(format!(
        "Under the same resource limits as Apache Kafka, Barnabas needs \
         **{cpu_percent:.0}% of the CPU time**,\n\
         acknowledges 99% of writes within {latency},\n\
         and starts in {start}.\n\
         {}\
         Nothing was measured on more than two cores, and Kafka is as good or better in\n\
         [{kept_up} of {} comparisons]({details}).\n\n\
         ![Barnabas and Apache Kafka under equal resource limits]({chart})\n",
        durability(reports)?,
        fair().count()
    ))
}

/// The README's sentences on Kafka with the same guarantee, and on the disk.
fn durability(reports: &[Report]) -> Result<String> {
    let [(report, cpu), (_, latency)] = [CHARTED[0].find(reports)?, CHARTED[1].find(reports)?];
    let Some(ratio) = cpu.ratio(Side::Synced) else { return Ok(String::new()) };
    let (_, rate) = PRODUCTION.entry("achieved rate", "").find(reports)?;
    let cost = if rate.differs(Side::Synced) {
        let [theirs, ours] = [&rate.synced, &rate.candidate].map(|it| format_number(median(it)));
        format!("sustains only {theirs} of the {ours} requests/s")
    } else {
        let caveat = report.synced_note(cpu).map_or_default(|it| format!(" ({it})"));
        let p99 = amount(&latency.synced, unit(latency));
        format!("needs {:.1} times Barnabas's CPU time, with a p99 of {p99}{caveat}", ratio.recip())
    };
    let mut text = format!(
        "Barnabas syncs these writes before it acknowledges them, and Kafka by default does not.\n\
         With `log.flush.interval.messages=1`, Kafka {cost}.\n"
    );
    if report.environment.disk.as_ref().is_some_and(|disk| !disk.seems_to_flush()) {
        text += "The measured disk probably does not really flush, so expect higher latencies.\n";
    }
    Ok(text)
}

/// A line of a table.
struct Line<'a> {
    label: String,
    unit: &'a str,
    report: &'a Report,
    row: &'a Row,
}

impl Line<'_> {
    fn cells(&self) -> [String; 5] {
        let Self { label, unit, report, row } = self;
        let synced = report.synced_note(row);
        let notes =
            [report.caveat(row), synced.as_deref(), row.baseline_keeps_up().then_some("no lead")];
        let note = Vec::from_iter(notes.into_iter().flatten()).join(", ");
        let [baseline, synced, candidate] =
            [&row.baseline, &row.synced, &row.candidate].map(|values| amount(values, unit));
        [label.clone(), baseline, synced, candidate, note]
    }
}

fn lines<'a>(reports: &'a [Report], entries: &[Entry]) -> Result<Vec<Line<'a>>> {
    let line = |entry: &Entry| {
        let (report, row) = entry.find(reports)?;
        let label = match entry.workload.conditions {
            "" => entry.title.to_owned(),
            conditions => format!("{} ({conditions})", entry.title),
        };
        Ok(Line { label, unit: unit(row), report, row })
    };
    entries.iter().map(line).collect()
}

/// The unit without the part that an entry's title states.
fn unit(row: &Row) -> &str {
    row.metric.unit.trim_end_matches("/GB").trim_end_matches(" each")
}

fn amount(values: &[f64], unit: &str) -> String {
    if values.is_empty() {
        return "–".to_owned();
    }
    format!("{} {unit}", format_number(median(values)))
}

const fn memory_of(name: &'static str, title: &'static str) -> Entry {
    Workload { case: "scalability", name, conditions: "" }.entry("memory", title)
}

impl Workload {
    const fn entry(self, metric: &'static str, title: &'static str) -> Entry {
        Entry { workload: self, metric, title }
    }
}

impl Entry {
    fn matches(&self, report: &Report, row: &Row) -> bool {
        let Workload { case, name, .. } = self.workload;
        report.case == case && row.workload == name && row.metric.name == self.metric
    }

    fn find<'a>(&self, reports: &'a [Report]) -> Result<(&'a Report, &'a Row)> {
        let mut rows = reports.iter().flat_map(|it| it.rows.iter().map(move |row| (it, row)));
        let found = rows.find(|(report, row)| self.matches(report, row));
        found.ok_or_else(|| self.unusable("no result"))
    }

    fn fair_row<'a>(&self, reports: &'a [Report]) -> Result<&'a Row> {
        let (report, row) = self.find(reports)?;
        report.caveat(row).map_or(Ok(row), |caveat| Err(self.unusable(caveat)))
    }

    fn unusable(&self, cause: &str) -> Failure {
        let Workload { case, name, .. } = self.workload;
        Failure::new(format!("{name}, {}: {cause}: run {case} again with --publish", self.metric))
    }
}
