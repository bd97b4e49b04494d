//! How much room brokers have for records.

use barnabas_wire::api::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use crate::cluster::{Cluster, Metadata};

const GIB: f64 = (1_u64 << 30) as f64;

/// What is free in a log directory, bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Free {
    usable: i64,
    total: i64,
}

impl Free {
    pub(super) fn gib(self) -> f64 {
        (self.usable as f64 / GIB * 10.0).round() / 10.0
    }

    pub(super) fn percent(self) -> i64 {
        i64::try_from(i128::from(self.usable) * 100 / i128::from(self.total)).unwrap_or_default()
    }
}

/// The free space that each broker reports, with the broker's id.
pub(super) async fn disks(cluster: &Cluster, metadata: &Metadata) -> Vec<(i32, Free)> {
    // The directories alone, without what is in them.
    let request = DescribeLogDirsRequest { topics: Some(Vec::new()) };
    let answers = cluster.describe_log_dirs(metadata, &request).await;
    answers.iter().filter_map(|(id, answer)| Some((*id, fullest(answer)?))).collect()
}

/// The directory with the smallest free part: it is the first one that fails.
fn fullest(answer: &DescribeLogDirsResponse) -> Option<Free> {
    let measured = answer.results.iter().filter(|dir| dir.total_bytes > 0 && dir.usable_bytes >= 0);
    let free = measured.map(|dir| Free { usable: dir.usable_bytes, total: dir.total_bytes });
    free.min_by_key(|free| free.percent())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::describe_log_dirs::DescribeLogDirsResult;

    use super::*;

    #[test]
    fn the_fullest_directory_of_a_broker_counts() {
        let dir = |(usable_bytes, total_bytes)| DescribeLogDirsResult {
            usable_bytes,
            total_bytes,
            ..DescribeLogDirsResult::default()
        };
        let free_of = |dirs: &[(i64, i64)]| {
            let results = dirs.iter().copied().map(dir).collect();
            let answer = DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() };
            fullest(&answer).map(|free| (free.gib(), free.percent()))
        };
        let gib = 1 << 30;
        assert_eq!(free_of(&[(9 * gib, 10 * gib), (25 * gib / 2, 100 * gib)]), Some((12.5, 12)));
        assert_eq!(free_of(&[(-1, -1)]), None, "older brokers do not report it");
    }
}
