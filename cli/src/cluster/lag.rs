//! Consumer lag in records. `None` means unknown.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_client::cluster::{Partition, TopicEnds};

/// The lag in every partition of the topics that a group has committed to or is `assigned`.
pub(crate) fn partition_lags(
    committed: &BTreeMap<Partition, i64>,
    assigned: &[String],
    ends: &TopicEnds,
) -> Vec<Option<i64>> {
    let topics: BTreeSet<&String> = committed.keys().map(|it| &it.0).chain(assigned).collect();
    let mut partitions: BTreeSet<&Partition> = committed.keys().collect();
    for topic in topics {
        let (first, last): (Partition, Partition) = ((topic.clone(), 0), (topic.clone(), i32::MAX));
        partitions.extend(ends.range(first..=last).map(|(partition, _)| partition));
    }
    let lag = |it: &Partition| partition_lag(committed.get(it).copied(), *ends.get(it)?);
    partitions.into_iter().map(lag).collect()
}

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
    fn covers_partitions_without_commit_or_leader() {
        let ends = [("t", 0, Some(4)), ("t", 1, Some(9)), ("t", 2, None), ("u", 0, Some(1))];
        let ends =
            TopicEnds::from(ends.map(|(topic, index, end)| ((topic.to_owned(), index), end)));
        let committed = BTreeMap::from([0, 2].map(|index| (("t".to_owned(), index), 5)));
        assert_eq!(partition_lags(&committed, &[], &ends), [Some(0), None, None]);
        assert_eq!(partition_lags(&committed, &["u".to_owned()], &ends).len(), 4);
    }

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
