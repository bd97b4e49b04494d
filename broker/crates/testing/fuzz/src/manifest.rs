//! The manifest of a tiered partition: its root and its pages.

use std::collections::BTreeMap;

use barnabas_tiering::bootstrap::{Bootstrap, shared_prefix};
use barnabas_tiering::plan::{self, LeaderLog, Thresholds, TieringMode};
use barnabas_tiering::{Lineage, Manifest, ManifestRoot, ObjectId, Page, PageRef};
use barnabas_wire::Source;

use crate::files::{push, split};
use crate::json::{self, CLUSTER, PARTITION, segment};

/// Decodes a root and then its pages (see [`crate::files`]), and uses the manifest as leaders and
/// followers do. The next revision must read back, before and after a leader's changes.
pub fn run(data: &[u8]) {
    let files = split(data, 1);
    let Some(((_, root), pages)) = files.split_first() else { return };
    let Some(root) = json::decode::<ManifestRoot>(root) else { return };
    let pages: Option<Vec<Page>> = pages.iter().map(|(_, page)| json::decode(page)).collect();
    let Some(pages) = pages else { return };
    let Ok(manifest) = Manifest::assemble(root.clone(), pages.clone()) else { return };
    // An id names one object.
    let stored: BTreeMap<_, _> = root.pages.iter().map(|it| it.id.clone()).zip(pages).collect();
    if stored.len() < root.pages.len() {
        return;
    }
    read(&manifest, &root);
    commit(manifest.clone(), stored.clone());
    for mode in [TieringMode::Enabled, TieringMode::DeleteOnDisable] {
        let mut next = manifest.clone();
        if plan::reconcile(&mut next, &leader_log(), mode).is_ok() {
            plan::expire(&mut next, Thresholds { ms: 95, bytes: 250 }, 50, 100);
            commit(next, stored.clone());
        }
    }
}

/// A root with up to two pages.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let (mut root, _) = Manifest::new(PARTITION, "t").next_revision(CLUSTER, 0);
    let (mut pages, count) = (Vec::new(), source.below(3) as u8);
    for number in 0..count {
        let (first, last) = (segment(2 * number), segment(2 * number + 1));
        root.pages.push(PageRef { id: first.id.clone(), end_offset: last.end_offset });
        pages.push(Page { segments: vec![first, last] });
    }
    root.segments = (2 * count..).take(source.below(3) as usize).map(segment).collect();
    root.log_start_offset = source.below(20) as i64;
    root.was_tiered = source.chance(2);
    let mut data = Vec::new();
    push(&mut data, 0, &json::encode(&root, source));
    for page in pages {
        push(&mut data, 0, &json::encode(&page, source));
    }
    data
}

fn read(manifest: &Manifest, root: &ManifestRoot) {
    let segments = manifest.segments();
    for segment in segments {
        assert_eq!(manifest.segment_at(segment.base_offset), Some(segment));
        assert!(manifest.log_bytes() >= segment.log_bytes);
    }
    for page in &root.pages {
        let _ = manifest.page(page);
    }
    let bootstrap = Bootstrap { follower_end: 0, log_start: 0, local_start: 15, skips_all: true };
    let _ = bootstrap.last_skipped(shared_prefix(segments, 2, 35));
}

/// A log that has the first three segments of a seed.
fn leader_log() -> LeaderLog {
    let epochs = (0..3).flat_map(|number| segment(number).epochs).collect();
    let lineage = Lineage { epochs, end_offset: 45 };
    LeaderLog { start_offset: 5, local_start_offset: 20, lineage }
}

fn commit(mut manifest: Manifest, mut stored: BTreeMap<ObjectId, Page>) {
    let (root, created) = manifest.next_revision(CLUSTER, u64::MAX);
    stored.extend(created);
    let pages = root.pages.iter().map(|page| stored[&page.id].clone()).collect();
    let read = Manifest::assemble(root, pages);
    assert_eq!(read.as_ref().map(Manifest::segments), Ok(manifest.segments()));
}
