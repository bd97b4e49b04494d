//! Checks that all nodes have the same metadata at the same offset.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::record::MetadataRecord;

use super::Finding;
use crate::history::ViolationKind;

#[derive(Debug, Default)]
pub(super) struct ImageChecker {
    /// Image records by end offset, with the first node that published them.
    records: BTreeMap<i64, (Vec<MetadataRecord>, i32)>,
    /// End offset of each node's last checked image.
    last_checked: BTreeMap<i32, i64>,
}

impl ImageChecker {
    /// Checks the image that a node has published.
    pub(super) fn observe(&mut self, node: i32, image: &Image) -> Option<Finding> {
        let end = image.provenance.end_offset();
        if self.last_checked.insert(node, end) == Some(end) {
            return None;
        }
        let records = image.records();
        let Some((expected, first)) = self.records.get(&end) else {
            self.records.insert(end, (records, node));
            return None;
        };
        let text = || format!("{first} and {node} differ at offset {end}");
        (*expected != records).then(|| (ViolationKind::MetadataDiverged, text()))
    }
}
