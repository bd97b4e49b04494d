//! State batches: ranges of records with the same delivery state and count.

use std::collections::BinaryHeap;

use barnabas_wire::Message;

/// The delivery state of an offset range, as encoded in requests and in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Message)]
pub struct StateBatch {
    /// The first offset.
    pub first_offset: i64,
    /// The last offset, inclusive.
    pub last_offset: i64,
    /// The id of Kafka's `RecordState`.
    pub delivery_state: i8,
    /// The number of deliveries.
    pub delivery_count: i16,
}

impl StateBatch {
    /// Orders states by recency: delivery counts only increase, and terminal states are final.
    fn rank(&self) -> (i16, i8) {
        (self.delivery_count, self.delivery_state)
    }
}

/// Merges batches into the fewest that give the latest state of each record from `start_offset` on
/// (`PersisterStateBatchCombiner`). A `start_offset` of -1 keeps all records.
#[must_use]
pub fn combine(mut batches: Vec<StateBatch>, start_offset: i64) -> Vec<StateBatch> {
    batches.retain(|batch| {
        batch.last_offset >= start_offset.max(batch.first_offset) && batch.last_offset < i64::MAX
    });
    for batch in &mut batches {
        batch.first_offset = batch.first_offset.max(start_offset);
    }
    batches.sort_unstable_by_key(|batch| batch.first_offset);
    let ends = |batch: &StateBatch| [batch.first_offset, batch.last_offset + 1];
    let mut edges: Vec<i64> = batches.iter().flat_map(ends).collect();
    edges.sort_unstable();
    edges.dedup();
    let mut combined: Vec<StateBatch> = Vec::new();
    let mut remaining = batches.into_iter().peekable();
    // Batches that contain the current offset, latest state first.
    let mut overlapping: BinaryHeap<((i16, i8), i64)> = BinaryHeap::new();
    for edge in edges.windows(2) {
        let (first_offset, last_offset) = (edge[0], edge[1] - 1);
        while let Some(batch) = remaining.next_if(|batch| batch.first_offset <= first_offset) {
            overlapping.push((batch.rank(), batch.last_offset));
        }
        while overlapping.peek().is_some_and(|(_, last)| *last < first_offset) {
            overlapping.pop();
        }
        let Some(((delivery_count, delivery_state), _)) = overlapping.peek().copied() else {
            continue;
        };
        match combined.last_mut() {
            Some(before)
                if before.last_offset + 1 == first_offset
                    && before.rank() == (delivery_count, delivery_state) =>
            {
                before.last_offset = last_offset;
            }
            _ => combined.push(StateBatch {
                first_offset,
                last_offset,
                delivery_state,
                delivery_count,
            }),
        }
    }
    combined
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn batch((first_offset, last_offset, delivery_state, delivery_count): Parts) -> StateBatch {
        StateBatch { first_offset, last_offset, delivery_state, delivery_count }
    }

    type Parts = (i64, i64, i8, i16);

    fn combined(batches: &[Parts], start_offset: i64) -> Vec<StateBatch> {
        combine(batches.iter().copied().map(batch).collect(), start_offset)
    }

    fn to_batches(batches: &[Parts]) -> Vec<StateBatch> {
        batches.iter().copied().map(batch).collect()
    }

    #[test]
    fn combines_batches_like_kafka() {
        // Contiguous and equal, contiguous and different, not contiguous.
        assert_eq!(combined(&[(0, 4, 0, 1), (5, 9, 0, 1)], -1), to_batches(&[(0, 9, 0, 1)]));
        let different = [(0, 4, 0, 1), (5, 9, 2, 1), (11, 12, 2, 1)];
        assert_eq!(combined(&different, -1), to_batches(&different));
        // A later state in the middle, and an earlier one.
        let middle = [(0, 9, 0, 1), (3, 5, 2, 1)];
        assert_eq!(combined(&middle, -1), to_batches(&[(0, 2, 0, 1), (3, 5, 2, 1), (6, 9, 0, 1)]));
        assert_eq!(combined(&[(0, 9, 2, 2), (3, 5, 0, 1)], -1), to_batches(&[(0, 9, 2, 2)]));
        // Below the start nothing is kept.
        assert_eq!(combined(&[(0, 9, 0, 1), (2, 3, 2, 1)], 4), to_batches(&[(4, 9, 0, 1)]));
        assert_eq!(combined(&[(9, 3, 0, 1)], -1), []);
    }

    proptest! {
        #[test]
        fn keeps_latest_state_per_record(
            batches in prop::collection::vec((0_i64..30, 0_i64..10, 0_i8..5, 1_i16..4), 0..12),
            start_offset in -1_i64..20,
        ) {
            let batches: Vec<Parts> = batches
                .into_iter()
                .map(|(first, more, state, count)| (first, first + more, state, count))
                .collect();
            let mut expected: BTreeMap<i64, (i16, i8)> = BTreeMap::new();
            for (first, last, state, count) in &batches {
                for offset in (*first..=*last).filter(|offset| *offset >= start_offset) {
                    let latest = expected.entry(offset).or_insert((*count, *state));
                    *latest = (*latest).max((*count, *state));
                }
            }
            let combined = combined(&batches, start_offset);
            let actual: BTreeMap<i64, (i16, i8)> = combined
                .iter()
                .flat_map(|batch| {
                    let offsets = batch.first_offset..=batch.last_offset;
                    offsets.map(move |offset| (offset, batch.rank()))
                })
                .collect();
            prop_assert_eq!(actual, expected);
            for pair in combined.windows(2) {
                prop_assert!(pair[0].last_offset < pair[1].first_offset);
            }
        }
    }
}
