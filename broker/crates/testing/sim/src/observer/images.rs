//! Metadata: at one offset of its log, all nodes have the same.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::record::MetadataRecord;

use super::Finding;
use crate::history::Kind;

#[derive(Debug, Default)]
pub(super) struct Images {
    /// The records of the image that ends at an offset, and who had it first.
    records: BTreeMap<i64, (Vec<MetadataRecord>, i32)>,
    /// The last image that was looked at, per node.
    looked: BTreeMap<i32, i64>,
}

impl Images {
    /// A node has this image.
    pub(super) fn look(&mut self, node: i32, image: &Image) -> Option<Finding> {
        let end = image.provenance.end_offset();
        if self.looked.insert(node, end) == Some(end) {
            return None;
        }
        let records = image.records();
        let Some((known, first)) = self.records.get(&end) else {
            self.records.insert(end, (records, node));
            return None;
        };
        let text = || format!("{first} and {node} differ at offset {end}");
        (*known != records).then(|| (Kind::MetadataDiverged, text()))
    }
}
