//! A response body with records, and the positions that follow them.

use std::collections::BTreeMap;

use barnabas_client::cluster::Partition;

use super::options::ReadOptions;

#[derive(Debug, Default)]
pub(crate) struct Page {
    /// The offset at which each partition continues after this page.
    pub positions: BTreeMap<Partition, i64>,
    pub count: usize,
    pub(super) is_full: bool,
    /// JSON objects, separated by commas.
    records: String,
}

impl Page {
    pub(crate) fn starting_at(positions: BTreeMap<Partition, i64>) -> Self {
        Self { positions, ..Self::default() }
    }

    pub(crate) fn to_json(&self) -> String {
        format!("[{}]", self.records)
    }

    pub(super) fn size(&self) -> usize {
        self.records.len()
    }

    pub(super) fn is_ready(&self, options: &ReadOptions) -> bool {
        self.is_full || self.records.len() >= options.min_bytes
    }

    /// Returns whether the record fits. The first always does, so that a consumer makes progress.
    pub(super) fn push(&mut self, record: &str, options: &ReadOptions) -> bool {
        if self.count > 0 {
            self.is_full |= self.records.len() + record.len() + "[,]".len() > options.max_bytes;
            if self.is_full {
                return false;
            }
            self.records.push(',');
        }
        self.records.push_str(record);
        self.count += 1;
        self.is_full = self.count >= options.max_records;
        true
    }

    pub(super) fn advance(&mut self, partition: &Partition, offset: i64) {
        if let Some(position) = self.positions.get_mut(partition) {
            *position = offset.max(*position);
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_client::cluster::Isolation;

    use super::*;
    use crate::format::Embedded;

    #[test]
    fn holds_a_prefix_within_the_limits() {
        let defaults = ReadOptions::new(Embedded::Json, Isolation::Committed);
        for (max_bytes, max_records, expected) in
            [(1, 9, "[1]"), (6, 9, "[1]"), (7, 9, "[1,222]"), (99, 2, "[1,222]")]
        {
            let mut page = Page::default();
            for record in ["1", "222", "3"] {
                page.push(record, &ReadOptions { max_bytes, max_records, ..defaults });
            }
            assert_eq!(page.to_json(), expected);
        }
    }
}
