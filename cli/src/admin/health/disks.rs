//! Free space and damage in the brokers' log directories.

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::DescribeLogDirsResponse;

use crate::error::Error;
use crate::output::Report;

const GIB: f64 = (1_u64 << 30) as f64;
/// Maximum number of partitions named in a message.
const PARTITIONS_MAX: usize = 5;

/// Usable and total bytes of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FreeSpace {
    usable: i64,
    total: i64,
}

impl FreeSpace {
    pub(super) fn gib(self) -> f64 {
        (self.usable as f64 / GIB * 10.0).round() / 10.0
    }

    pub(super) fn percent(self) -> i64 {
        i64::try_from(i128::from(self.usable) * 100 / i128::from(self.total)).unwrap_or_default()
    }
}

/// The free space that each broker reports, with the broker's id.
pub(super) fn disks(responses: &[(i32, DescribeLogDirsResponse)]) -> Vec<(i32, FreeSpace)> {
    responses.iter().filter_map(|(id, response)| Some((*id, fullest(response)?))).collect()
}

/// Adds lost records as a failure, and damage that awaits its repair as a warning.
pub(super) fn add_damage(report: &mut Report, responses: &[(i32, DescribeLogDirsResponse)]) {
    let partitions = |is_lost: bool| {
        let mut found = BTreeSet::new();
        for topic in responses.iter().flat_map(|it| &it.1.results).flat_map(|dir| &dir.topics) {
            let replicas = topic.partitions.iter();
            let damaged = replicas.filter(|it| it.damage.iter().any(|it| it.is_lost == is_lost));
            found.extend(damaged.map(|it| (&topic.name, it.partition_index)));
        }
        let names = found.iter().map(|(topic, index)| format!("{topic}-{index}"));
        let names: Vec<String> = names.take(PARTITIONS_MAX).collect();
        let more = if found.len() > names.len() { ", ..." } else { "" };
        (!found.is_empty()).then(|| format!("{} ({}{more})", found.len(), names.join(", ")))
    };
    report.failures.extend(partitions(true).map(|list| {
        Error::Unhealthy(format!(
            "partitions with lost records: {list}: see `barnabas partition skip-lost TOPIC \
             --dry-run`"
        ))
    }));
    report.warnings.extend(partitions(false).map(|list| {
        format!("partitions with a damaged replica: {list}: the brokers are repairing them")
    }));
}

/// Returns a warning for each of `brokers` without a successful response, unless the user may not
/// describe log directories.
pub(super) fn unchecked(
    brokers: impl Iterator<Item = i32>,
    responses: &[(i32, DescribeLogDirsResponse)],
) -> Vec<String> {
    if responses.iter().any(|(_, it)| it.error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED) {
        return Vec::new();
    }
    let is_checked =
        |id| responses.iter().any(|it| it.0 == id && it.1.error_code == ErrorCode::NONE);
    let warning = |id| {
        format!("broker {id} was not checked for lost records: it did not describe its replicas")
    };
    brokers.filter(|id| !is_checked(*id)).map(warning).collect()
}

/// Returns the log directory with the lowest percentage of free space.
fn fullest(response: &DescribeLogDirsResponse) -> Option<FreeSpace> {
    let measured =
        response.results.iter().filter(|dir| dir.total_bytes > 0 && dir.usable_bytes >= 0);
    let free = measured.map(|dir| FreeSpace { usable: dir.usable_bytes, total: dir.total_bytes });
    free.min_by_key(|free| free.percent())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::describe_log_dirs::{
        DamagedOffsets, DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
    };

    use super::*;

    #[test]
    fn lost_records_fail_and_other_damage_warns() {
        let replica = |partition_index| DescribeLogDirsPartition {
            partition_index,
            damage: vec![DamagedOffsets { is_lost: partition_index == 0, ..Default::default() }],
            ..DescribeLogDirsPartition::default()
        };
        let partitions = (0..7).map(replica).collect();
        let topics = vec![DescribeLogDirsTopic { name: "t".to_owned(), partitions }];
        let results = vec![DescribeLogDirsResult { topics, ..DescribeLogDirsResult::default() }];
        let response = DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() };
        let mut report = Report::default();
        add_damage(&mut report, &[(0, DescribeLogDirsResponse::default())]);
        assert!(report.failures.is_empty() && report.warnings.is_empty());
        add_damage(&mut report, &[(1, response.clone()), (2, response)]);
        assert!(report.failures[0].to_string().contains("lost records: 1 (t-0):"));
        assert!(report.warnings[0].contains("6 (t-1, t-2, t-3, t-4, t-5, ...)"));
    }

    #[test]
    fn warns_of_missing_brokers_unless_access_is_denied() {
        let warnings = |error_code| {
            let response = DescribeLogDirsResponse { error_code, ..Default::default() };
            unchecked(1..=2, &[(1, response)])
        };
        let missing = warnings(ErrorCode::NONE);
        assert!(missing.len() == 1 && missing[0].starts_with("broker 2 "), "{missing:?}");
        assert_eq!(warnings(ErrorCode::UNKNOWN_SERVER_ERROR).len(), 2);
        assert_eq!(warnings(ErrorCode::CLUSTER_AUTHORIZATION_FAILED).len(), 0);
    }

    #[test]
    fn reports_fullest_log_directory() {
        let dir = |(usable_bytes, total_bytes)| DescribeLogDirsResult {
            usable_bytes,
            total_bytes,
            ..DescribeLogDirsResult::default()
        };
        let free_of = |dirs: &[(i64, i64)]| {
            let results = dirs.iter().copied().map(dir).collect();
            let response =
                DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() };
            fullest(&response).map(|free| (free.gib(), free.percent()))
        };
        let gib = 1 << 30;
        assert_eq!(free_of(&[(9 * gib, 10 * gib), (25 * gib / 2, 100 * gib)]), Some((12.5, 12)));
        assert_eq!(free_of(&[(-1, -1)]), None, "older brokers do not report it");
    }
}
