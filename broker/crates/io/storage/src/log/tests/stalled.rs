//! Tests of concurrent log operations on a stalled disk.

use std::fmt;
use std::io::IoSlice;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, OnceLock};
use std::thread::{Builder, JoinHandle};
use std::time::Duration;

use super::*;
use crate::Marker;
use crate::disk::{Capacity, DiskError, DiskFile, Entry, Lock, Metadata, OpenMode, ReadMode};

/// A disk without a page cache that calls a hook before each read and sync.
#[derive(Debug)]
struct StalledDisk {
    disk: SimDisk,
    gate: Gate,
}

/// Receives `read` or `sync` and the file name.
type Hook = dyn Fn(&'static str, &str) + Send + Sync;

#[derive(Clone)]
struct Gate(Arc<Hook>);

impl fmt::Debug for Gate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Gate")
    }
}

#[derive(Debug)]
struct StalledFile {
    file: Arc<dyn DiskFile>,
    gate: Gate,
}

impl StalledFile {
    fn run_hook(&self, operation: &'static str) {
        let name = self.path().file_name().unwrap_or_default().to_string_lossy().into_owned();
        (self.gate.0)(operation, &name);
    }
}

impl Disk for StalledDisk {
    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.create_dir(path)
    }
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.disk.list(dir)
    }
    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        self.disk.metadata(path)
    }
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = self.disk.open(path, mode)?;
        Ok(Arc::new(StalledFile { file, gate: self.gate.clone() }))
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.disk.rename(from, to)
    }
    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.remove_file(path)
    }
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.remove_dir(path)
    }
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.disk.sync_dir(path)
    }
    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        self.disk.lock(path)
    }
    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        self.disk.capacity(path)
    }
}

impl DiskFile for StalledFile {
    fn path(&self) -> &Path {
        self.file.path()
    }
    fn read_at(&self, buffer: &mut [u8], position: u64) -> Result<usize, DiskError> {
        self.run_hook("read");
        self.file.read_at(buffer, position)
    }
    fn read_with(
        &self,
        mode: ReadMode,
        buffer: &mut [u8],
        position: u64,
    ) -> Result<usize, DiskError> {
        if mode == ReadMode::Cached {
            return Err(DiskError::cache_miss());
        }
        self.read_at(buffer, position)
    }
    fn write_at(&self, slices: &[IoSlice<'_>], position: u64) -> Result<(), DiskError> {
        self.file.write_at(slices, position)
    }
    fn size(&self) -> Result<u64, DiskError> {
        self.file.size()
    }
    fn truncate(&self, size: u64) -> Result<(), DiskError> {
        self.file.truncate(size)
    }
    fn sync(&self) -> Result<(), DiskError> {
        self.run_hook("sync");
        self.file.sync()
    }
    fn drop_cache(&self, position: u64) -> Result<(), DiskError> {
        self.file.drop_cache(position)
    }
    fn allocate(&self, position: u64, len: u64) -> Result<(), DiskError> {
        self.file.allocate(position, len)
    }
    fn os_file(&self) -> Option<&Arc<std::fs::File>> {
        self.file.os_file()
    }
}

/// A multi-segment log on a [`StalledDisk`].
fn gated(gate: impl Fn(&'static str, &str) + Send + Sync + 'static) -> Arc<Log> {
    gated_with(None, gate)
}

fn gated_with(
    marker: Option<Marker>,
    gate: impl Fn(&'static str, &str) + Send + Sync + 'static,
) -> Arc<Log> {
    let gate = Gate(Arc::new(gate));
    let disk: Arc<dyn Disk> = Arc::new(StalledDisk { disk: SimDisk::new(1), gate });
    let config = LogConfig { segment_bytes: 500, ..LogConfig::default() };
    let options = OpenOptions { config, marker, ..options("/data/topic-0") };
    let log = Arc::new(Log::open(&disk, options).unwrap());
    log.assign_epoch(0, 0);
    for time in 0..10 {
        append(&log, batch(3, time));
    }
    log
}

type Stalled = (Arc<Log>, Receiver<String>, Sender<()>);

/// A gated log, a channel that reports its syncs, and a channel that resumes them.
fn stalled() -> Stalled {
    let (begun, syncs) = channel();
    let (permit, resume) = channel();
    let resume = Mutex::new(resume);
    let log = gated(move |operation, name| {
        if operation == "sync" {
            begun.send(name.to_owned()).unwrap();
            resume.lock().unpoisoned().recv().unwrap();
        }
    });
    (log, syncs, permit)
}

/// A log that, once armed, calls `meanwhile` during the next `operation` on a matching file.
fn interrupted(
    operation: &'static str,
    name: &'static str,
    meanwhile: impl Fn(&Arc<Log>) + Send + Sync + 'static,
) -> (Arc<Log>, Arc<OnceLock<Arc<Log>>>) {
    let armed: Arc<OnceLock<Arc<Log>>> = Arc::default();
    let (gate, once) = (Arc::clone(&armed), OnceLock::new());
    let log = gated(move |found, file| {
        if let Some(log) = gate.get()
            && found == operation
            && file.contains(name)
            && once.set(()).is_ok()
        {
            meanwhile(log);
        }
    });
    (log, armed)
}

#[test]
fn truncation_during_flush_keeps_recovery_point() {
    let (log, armed) = interrupted("sync", "leader-epoch", |log| {
        log.truncate_to(15, 1_000).unwrap();
        for time in 0..6 {
            append(log, batch(3, time));
        }
    });
    armed.set(Arc::clone(&log)).unwrap();
    log.flush(30).unwrap();
    assert_eq!(
        (log.end_offset(), log.recovery_point()),
        (33, 0),
        "recovery point should not advance"
    );
    log.flush_all().unwrap();
    assert_eq!(log.recovery_point(), 33);
}

#[test]
fn cleaning_does_not_start_during_truncation() {
    let (sender, begun) = channel();
    let begun = Mutex::new(begun);
    let (log, armed) = interrupted("read", ".log", move |log| {
        let (log, sender) = (Arc::clone(log), sender.clone());
        std::thread::spawn(move || {
            let options = CleanOptions {
                key_bytes: 1 << 20,
                load_factor: 0.9,
                buffer_bytes: 100,
                now_ms: 1_000,
                truncations: None,
                removal_bound: i64::MAX,
                has_removable_tombstones: false,
                pace: &|_| {
                    // The receiver may be gone once the truncation completes.
                    let _ = sender.send(());
                    Pace::Continue
                },
            };
            let _ = log.clean(None, &options);
        });
        let begun = begun.lock().unpoisoned();
        assert!(begun.recv_timeout(Duration::from_millis(100)).is_err());
    });
    log.set_high_watermark(30);
    // A cleaning has nothing to sync.
    log.flush_all().unwrap();
    armed.set(Arc::clone(&log)).unwrap();
    log.truncate_to(16, 1_000).unwrap();
}

#[test]
fn read_during_truncation_reports_no_corruption() {
    let (reads, reading) = channel();
    let (truncated, is_truncated) = channel::<()>();
    let (reading, is_truncated) = (Mutex::new(reading), Mutex::new(is_truncated));
    let reader: Arc<Mutex<Option<JoinHandle<_>>>> = Arc::default();
    let started = Arc::clone(&reader);
    let armed: Arc<OnceLock<Arc<Log>>> = Arc::default();
    let gate = Arc::clone(&armed);
    let log = gated(move |operation, name| {
        let Some(log) = gate.get() else { return };
        if operation != "read" || !name.ends_with(".log") {
            return;
        }
        if std::thread::current().name() == Some("reader") {
            // Delay the read until its data has been truncated.
            let _ = reads.send(());
            let _ = is_truncated.lock().unpoisoned().recv();
            return;
        }
        let mut started = started.lock().unwrap();
        if started.is_none() {
            let log = Arc::clone(log);
            let (offset, upper, max_bytes) = (9, 30, 1_000);
            let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
            let read = move || log.read(&request);
            *started = Some(Builder::new().name("reader".to_owned()).spawn(read).unwrap());
            reading.lock().unwrap().recv().unwrap();
        }
    });
    armed.set(Arc::clone(&log)).unwrap();
    log.truncate_to(4, 1_000).unwrap();
    drop(truncated);
    let reader = reader.lock().unwrap().take().expect("reader thread should have started");
    let found = reader.join().unwrap();
    assert!(matches!(found, Err(ReadError::OutOfRange { end: 3, .. })), "{found:?}");
}

#[test]
fn sync_does_not_block_appends() {
    let (log, syncs, permit) = stalled();
    let flushed = Arc::clone(&log);
    let flush = std::thread::spawn(move || flushed.flush_all());
    let mut synced = Vec::new();
    while !flush.is_finished() {
        let Ok(name) = syncs.recv_timeout(Duration::from_millis(10)) else { continue };
        synced.push(name);
        // This would deadlock if the sync held a lock that appends need.
        append(&log, batch(3, 100));
        assert_eq!(log.epoch_of(0), Some(0));
        permit.send(()).unwrap();
    }
    flush.join().unwrap().unwrap();
    assert!(synced.iter().any(|name| name.ends_with(".snapshot")), "{synced:?}");
    assert!(synced.iter().any(|name| name.starts_with("leader-epoch")), "{synced:?}");
}

#[test]
fn deletion_during_sync_is_not_a_disk_error() {
    for at in 0..20 {
        let (log, syncs, permit) = stalled();
        let flushed = Arc::clone(&log);
        let flush = std::thread::spawn(move || flushed.flush_all());
        let mut count = 0;
        while !flush.is_finished() {
            let Ok(_) = syncs.recv_timeout(Duration::from_millis(10)) else { continue };
            if count == at {
                log.mark_deleted(Path::new("/data/topic-0.1-delete")).unwrap();
                log.delete().unwrap();
            }
            count += 1;
            permit.send(()).unwrap();
        }
        match flush.join().unwrap() {
            Ok(()) | Err(LogError::Offline) => {}
            Err(error) => panic!("deleted during sync {at}: {error}"),
        }
        if at >= count {
            return;
        }
    }
    panic!("too many syncs in one flush");
}

/// Otherwise the list could land in the directory of a new topic with the same name.
#[test]
fn directory_keeps_its_name_while_list_is_written() {
    let (renamed, is_renamed) = channel();
    let is_renamed = Arc::new(Mutex::new(is_renamed));
    let armed: Arc<Mutex<Option<Arc<Log>>>> = Arc::default();
    let (gate, early) = (Arc::clone(&armed), Arc::clone(&is_renamed));
    let log = gated_with(Some(Marker::from_random(7)), move |operation, _| {
        let Some(log) = gate.lock().unwrap().take_if(|_| operation == "sync") else { return };
        let renamed = renamed.clone();
        std::thread::spawn(move || renamed.send(log.mark_deleted(Path::new("/data/a-delete"))));
        assert!(early.lock().unwrap().recv_timeout(Duration::from_millis(100)).is_err());
    });
    log.set_high_watermark(30);
    log.increment_start_offset(4).unwrap();
    *armed.lock().unwrap() = Some(Arc::clone(&log));
    log.store_list().unwrap();
    is_renamed.lock().unwrap().recv_timeout(Duration::from_secs(60)).unwrap().unwrap();
    assert_eq!(log.durable_start(), 4);
}

#[test]
fn cold_index_search_does_not_block_appends() {
    let (log, armed) = interrupted("read", ".index", |log| {
        let (log, (appended, done)) = (Arc::clone(log), channel());
        Builder::new().spawn(move || appended.send(append(&log, batch(1, 0))).unwrap()).unwrap();
        done.recv_timeout(Duration::from_secs(60)).expect("the search holds the segment's lock");
    });
    log.set_config(LogConfig { index_interval_bytes: 1, ..LogConfig::default() });
    for time in 0..40 {
        append(&log, batch(1, time));
    }
    log.view.lock().unpoisoned().active().write_indexes().unwrap();
    armed.set(Arc::clone(&log)).unwrap();
    let upper = log.end_offset();
    let request =
        ReadRequest { offset: upper - 30, max_bytes: 1, upper, min_one: true, aborted: false };
    assert!(log.read_cached(&request).unwrap().is_none());
    assert_eq!(log.end_offset(), upper, "the cached read reached the disk");
    assert!(log.read(&request).unwrap().range.is_some());
    assert_eq!(log.end_offset(), upper + 1);
}
