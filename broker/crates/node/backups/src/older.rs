//! Reads back the generations before the newest. They are immutable, so damage is only recorded.

use std::collections::BTreeMap;

use barnabas_backup_core::{Generation, GenerationSummary, ReadBack};
use barnabas_backup_store::ReadError;
use barnabas_tiering::RemoteSegment;

use crate::error::BackupError;
use crate::sample::{Checker, check_descriptions, find_damage, read_descriptions};

/// The limit of a sample's segments, and of the objects with known damage that it reads again.
const SAMPLE_SEGMENTS: usize = 4;

/// Segments with the leader epochs of their partitions.
type Segments = Vec<(RemoteSegment, i32)>;

/// The coordinator's position, which is only in memory.
#[derive(Default)]
pub(crate) struct OlderGenerations {
    /// The generation that was checked last.
    last: u64,
}

impl OlderGenerations {
    /// Samples the next generation, and adds the bytes to `debt`. Fails while any is damaged.
    pub(crate) async fn check(
        &mut self,
        checker: Checker<'_>,
        newest: &Generation,
        random: usize,
        debt: &mut u64,
    ) -> Result<(), BackupError> {
        let Checker { reader, findings, catalog, .. } = checker;
        let Some((latest, older)) = catalog.generations.split_last() else { return Ok(()) };
        // In ascending order, the turn would follow the new generations and never wrap around.
        let next = older.iter().rfind(|it| it.generation < self.last).or(older.last());
        let Some(summary) = next else { return Ok(()) };
        self.last = summary.generation;
        let result = if summary.topics == latest.topics {
            check_descriptions(reader, summary).await.map(|()| None)
        } else {
            read(checker, summary, newest, random, debt).await
        };
        let damage = match result {
            Ok(damage) => damage,
            Err(error) => Some(error.damaged_key().map(str::to_owned).ok_or(error)?),
        };
        findings.update(catalog, |state| {
            state.record_generation(summary.generation, damage);
            let Some((number, key)) = state.generations.last_key_value() else { return Ok(()) };
            Err(BackupError::OlderDamaged(*number, key.clone()))
        })
    }
}

/// Reads the descriptions, the objects with known damage, and a sample. Returns the log key of a
/// damaged segment.
async fn read(
    checker: Checker<'_>,
    summary: &GenerationSummary,
    newest: &Generation,
    random: usize,
    debt: &mut u64,
) -> Result<Option<String>, ReadError> {
    let mut own = own_segments(&read_descriptions(checker.reader, summary).await?, newest);
    let state = checker.findings.get(checker.catalog);
    for (key, segments) in suspects(&own, &state, summary.generation) {
        if !checker.is_intact(&segments, debt).await? {
            return Ok(Some(key));
        }
    }
    let first = random.checked_rem(own.len()).unwrap_or(0);
    own.rotate_left(first);
    own.truncate(SAMPLE_SEGMENTS);
    for (segment, epoch) in own {
        if find_damage(checker.reader, &segment, epoch, debt).await?.is_some() {
            return Ok(Some(segment.log_key()));
        }
        if *debt >= ReadBack::SAMPLE_BYTES {
            break;
        }
    }
    Ok(None)
}

/// The segments that `newest` lacks.
fn own_segments(old: &Generation, newest: &Generation) -> Segments {
    let current: BTreeMap<_, _> = newest.logs().collect();
    let mut own = Vec::new();
    for (id, log) in old.logs() {
        let is_own = |it: &&RemoteSegment| current.get(&id).is_none_or(|new| !new.has(it));
        own.extend(log.segments.iter().filter(is_own).map(|it| (it.clone(), log.leader_epoch)));
    }
    own
}

/// The segments in objects with known damage, by key. The generation's recorded damage is first.
fn suspects(
    own: &[(RemoteSegment, i32)],
    state: &ReadBack,
    generation: u64,
) -> Vec<(String, Segments)> {
    let (known, mut objects) = (state.keys(), BTreeMap::<String, Segments>::new());
    for (segment, epoch) in own.iter().filter(|it| known.contains(&it.0.log_key())) {
        objects.entry(segment.log_key()).or_default().push((segment.clone(), *epoch));
    }
    let recorded = state.generations.get(&generation).and_then(|key| objects.remove_entry(key));
    recorded.into_iter().chain(objects).take(SAMPLE_SEGMENTS).collect()
}
