//! Free space in the brokers' log directories.

use barnabas_wire::api::DescribeLogDirsResponse;

const GIB: f64 = (1_u64 << 30) as f64;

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

/// Returns the log directory with the lowest percentage of free space.
fn fullest(response: &DescribeLogDirsResponse) -> Option<FreeSpace> {
    let measured =
        response.results.iter().filter(|dir| dir.total_bytes > 0 && dir.usable_bytes >= 0);
    let free = measured.map(|dir| FreeSpace { usable: dir.usable_bytes, total: dir.total_bytes });
    free.min_by_key(|free| free.percent())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::describe_log_dirs::DescribeLogDirsResult;

    use super::*;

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
