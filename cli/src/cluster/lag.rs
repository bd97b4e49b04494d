//! Consumer lag in records. `None` means unknown.

/// The lag in one partition. Without a commit, it is known only if nothing was ever written.
pub(crate) fn partition_lag(committed: Option<i64>, end: Option<i64>) -> Option<i64> {
    match end? {
        0 => Some(0),
        end => Some(end.saturating_sub(committed?).max(0)),
    }
}

/// Sums the known lags, which is a lower bound. Zero is reported only if all are known.
pub(crate) fn total_lag(lags: &[Option<i64>]) -> Option<i64> {
    let total = lags.iter().flatten().copied().reduce(i64::saturating_add);
    total.filter(|total| *total > 0 || !lags.contains(&None))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_lag_is_not_zero() {
        assert_eq!(partition_lag(None, Some(5_000)), None);
        assert_eq!(partition_lag(None, Some(0)), Some(0));
        assert_eq!(partition_lag(Some(3), None), None);
        assert_eq!(total_lag(&[]), None);
        assert_eq!(total_lag(&[Some(0), None]), None);
        assert_eq!(total_lag(&[Some(0), Some(0)]), Some(0));
        assert_eq!(total_lag(&[Some(2), None, Some(3)]), Some(5));
    }
}
