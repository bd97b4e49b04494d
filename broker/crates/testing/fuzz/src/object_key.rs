//! The keys in the listing of a bucket, where users may also keep objects of their own.

use barnabas_backup_core::{Catalog, Orphans, Scan, generation_of, generation_prefix};
use barnabas_tiering::{Committer, Manifest, ObjectId, ObjectKind, PartitionId};
use barnabas_wire::Source;

use crate::json::{CLUSTER, PARTITION, segment};

/// Parses a key. Only its canonical form may be accepted, and the sweeper may delete nothing
/// outside the cluster's directory and the probes.
pub fn run(data: &[u8]) {
    let key = String::from_utf8_lossy(data);
    if let Some((id, kind)) = ObjectId::from_key(&key) {
        assert_eq!(id.key(kind), key);
    }
    if let Some(id) = PartitionId::from_manifest_key(CLUSTER, &key) {
        assert_eq!(id.manifest_key(CLUSTER), key);
    }
    if let Some(generation) = generation_of(CLUSTER, &key) {
        assert!(key.starts_with(&generation_prefix(CLUSTER, generation)), "{key}");
    }
    let mut orphans = Orphans::default();
    // The first scan only marks an orphan.
    for time_ms in 0..2 {
        let mut scan = Scan::default();
        scan.add_key(CLUSTER, key.to_string());
        for id in scan.retain_topics(|_| false) {
            scan.add_manifest(CLUSTER, &Manifest::new(id, ""));
        }
        for deleted in orphans.sweep(scan, &Catalog::default(), time_ms, 0).delete {
            let is_own = deleted.split_once('/').is_some_and(|(first, _)| first == CLUSTER);
            assert!(is_own || deleted.starts_with(Scan::PROBES), "{deleted}");
        }
    }
}

/// The key of a segment, a page, a manifest, a backup or a probe.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let (id, number) = (segment(source.below(100) as u8).id, source.number() >> source.below(64));
    let key = match source.below(6) {
        0 => id.key(ObjectKind::Log),
        1 => ObjectId { committer: Committer::Generation(number), ..id }.key(ObjectKind::Index),
        2 => ObjectId { nonce: number, ..id }.key(ObjectKind::Page),
        3 => PARTITION.manifest_key(CLUSTER),
        4 => generation_prefix(CLUSTER, number) + "topics.json",
        _ => format!("{}{number:016x}", Scan::PROBES),
    };
    key.into_bytes()
}
