//! Reads back the generations before the newest. They are immutable, so damage is only reported.

use std::collections::BTreeMap;

use barnabas_backup::{Catalog, Generation, GenerationSummary, ReadBack};
use barnabas_backup_store::{BackupReader, ReadError};
use barnabas_tiering::RemoteSegment;

use crate::error::BackupError;
use crate::sample::{check_descriptions, find_damage};

const SAMPLE_SEGMENTS: usize = 4;

/// The coordinator's position and findings, which are only in memory.
#[derive(Default)]
pub(crate) struct OlderGenerations {
    /// The generation that was checked last.
    last: u64,
    /// By generation, the position at which to repeat the sample, and its error.
    damaged: BTreeMap<u64, (usize, ReadError)>,
}

impl OlderGenerations {
    /// Samples the next generation, and adds the bytes to `debt`. Fails while any is damaged.
    pub(crate) async fn check(
        &mut self,
        reader: &BackupReader,
        catalog: &Catalog,
        newest: &Generation,
        random: usize,
        debt: &mut u64,
    ) -> Result<(), BackupError> {
        self.damaged.retain(|number, _| catalog.find(Some(*number)).is_some());
        let Some((latest, older)) = catalog.generations.split_last() else { return Ok(()) };
        // In ascending order, the turn would follow the new generations and never wrap around.
        let next = older.iter().rfind(|it| it.generation < self.last).or(older.last());
        let Some(summary) = next else { return Ok(()) };
        self.last = summary.generation;
        let mut cursor = self.damaged.get(&self.last).map_or(random, |it| it.0);
        let result = if summary.topics == latest.topics {
            check_descriptions(reader, summary).await
        } else {
            read(reader, summary, newest, &mut cursor, debt).await
        };
        match result {
            Ok(()) => self.damaged.remove(&self.last),
            Err(error) if error.is_damage() => self.damaged.insert(self.last, (cursor, error)),
            Err(error) => return Err(error.into()),
        };
        let Some((number, (_, error))) = self.damaged.last_key_value() else { return Ok(()) };
        Err(BackupError::OlderDamaged(*number, error.clone()))
    }
}

/// Reads the descriptions and a sample. Leaves `cursor` at the segment that failed.
async fn read(
    reader: &BackupReader,
    summary: &GenerationSummary,
    newest: &Generation,
    cursor: &mut usize,
    debt: &mut u64,
) -> Result<(), ReadError> {
    check_descriptions(reader, summary).await?;
    let segments = sample(&reader.generation(summary).await?, newest, *cursor);
    for (position, segment, epoch) in segments {
        *cursor = position;
        find_damage(reader, &segment, epoch, debt).await?.map_or(Ok(()), Err)?;
        if *debt >= ReadBack::SAMPLE_BYTES {
            break;
        }
    }
    Ok(())
}

/// The segments from `cursor` on that `newest` lacks, with their positions and leader epochs.
fn sample(
    old: &Generation,
    newest: &Generation,
    cursor: usize,
) -> Vec<(usize, RemoteSegment, i32)> {
    let current: BTreeMap<_, _> = newest.logs().collect();
    let (mut own, mut position) = (Vec::new(), 0_usize);
    for (id, log) in old.logs() {
        for segment in &log.segments {
            if current.get(&id).is_none_or(|it| !it.has(segment)) {
                own.push((position, segment, log.leader_epoch));
            }
            position += 1;
        }
    }
    let first = own.iter().position(|it| it.0 == cursor).or(cursor.checked_rem(own.len()));
    own.rotate_left(first.unwrap_or(0));
    own.into_iter().take(SAMPLE_SEGMENTS).map(|(at, it, epoch)| (at, it.clone(), epoch)).collect()
}
