use std::io::IoSlice;
use std::path::{Path, PathBuf};

use super::*;
use crate::disk::{
    Capacity, Disk, DiskFile, Entry, Fault, FaultKind, Lock, Metadata, OpenFiles, SimDisk, Unsynced,
};

const DIR: &str = "/d";
/// A seed that gives the disk a low open file limit.
const LOW_LIMIT_SEED: u64 = 3;

/// A disk without volume-wide sync.
#[derive(Debug)]
struct PlainDisk(SimDisk);

impl Disk for PlainDisk {
    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.0.create_dir(path)
    }
    fn list(&self, dir: &Path) -> Result<Vec<Entry>, DiskError> {
        self.0.list(dir)
    }
    fn metadata(&self, path: &Path) -> Result<Option<Metadata>, DiskError> {
        self.0.metadata(path)
    }
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        self.0.open(path, mode)
    }
    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.0.rename(from, to)
    }
    fn remove_file(&self, path: &Path) -> Result<(), DiskError> {
        self.0.remove_file(path)
    }
    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.0.remove_dir(path)
    }
    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        self.0.sync_dir(path)
    }
    fn lock(&self, path: &Path) -> Result<Lock, DiskError> {
        self.0.lock(path)
    }
    fn capacity(&self, path: &Path) -> Result<Capacity, DiskError> {
        self.0.capacity(path)
    }
    fn open_files(&self) -> Arc<OpenFiles> {
        self.0.open_files()
    }
}

struct File {
    name: String,
    slot: FileSlot,
    unsynced: Unsynced,
}

impl File {
    fn new(number: usize) -> Self {
        let name = format!("{number}.log");
        Self { name, slot: FileSlot::default(), unsynced: Unsynced::default() }
    }

    fn open(&self, partition_dir: &PartitionDir) -> Result<FileLease, DiskError> {
        self.slot.open(partition_dir, || self.name.clone(), OpenMode::Create)
    }

    fn write(&mut self, partition_dir: &PartitionDir, byte: u8) {
        let FileLease { file, handle } = self.open(partition_dir).unwrap();
        file.write_at(&[IoSlice::new(&[byte])], file.size().unwrap()).unwrap();
        self.unsynced.record(partition_dir, handle);
    }

    fn sync(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        let due = self.unsynced.due(partition_dir, self.open(partition_dir)?);
        self.unsynced = Unsynced::default();
        due.run()
    }

    fn path(&self) -> PathBuf {
        Path::new(DIR).join(&self.name)
    }
}

/// Creates many files and writes to each in turn, twice.
fn written(disk: Arc<dyn Disk>) -> (PartitionDir, Vec<File>) {
    disk.create_dir(Path::new(DIR)).unwrap();
    let partition_dir = PartitionDir::new(disk, PathBuf::from(DIR));
    let mut files: Vec<File> = (0..50).map(File::new).collect();
    for byte in [1, 2] {
        for file in &mut files {
            file.write(&partition_dir, byte);
            assert!(partition_dir.files().count() <= partition_dir.files().limit());
        }
    }
    (partition_dir, files)
}

#[test]
fn many_files_need_few_handles() {
    let (partition_dir, files) = written(Arc::new(SimDisk::new(LOW_LIMIT_SEED)));
    for file in &files {
        let mut content = [0; 3];
        assert_eq!(file.open(&partition_dir).unwrap().file.read_at(&mut content, 0).unwrap(), 2);
        assert_eq!(content, [1, 2, 0]);
    }
    assert_eq!(partition_dir.files().count(), partition_dir.files().limit());
    drop(files);
    assert_eq!(partition_dir.files().count(), 0);
}

#[test]
fn keeps_frequently_used_file_open() {
    let (partition_dir, files) = written(Arc::new(SimDisk::new(LOW_LIMIT_SEED)));
    let busy = File::new(100);
    let first = busy.open(&partition_dir).unwrap().handle;
    for file in &files {
        file.open(&partition_dir).unwrap();
        assert_eq!(busy.open(&partition_dir).unwrap().handle, first);
    }
}

#[test]
fn volume_sync_covers_files_closed_unsynced() {
    let disk = SimDisk::new(LOW_LIMIT_SEED);
    let (partition_dir, mut files) = written(Arc::new(disk.clone()));
    assert!(!disk.is_synced(&files[0].path()));
    let before = disk.operations();
    files[0].sync(&partition_dir).unwrap();
    files[1].sync(&partition_dir).unwrap();
    assert_eq!(disk.operations(), before + 1, "one sync for both");
    assert!(files.iter().all(|file| disk.is_synced(&file.path())));
}

#[test]
fn failed_volume_sync_is_reported_permanently() {
    let disk = SimDisk::new(LOW_LIMIT_SEED);
    let (partition_dir, mut files) = written(Arc::new(disk.clone()));
    disk.inject(Fault { operation: "sync", path: "", after: 0, times: 1, kind: FaultKind::Io });
    files[0].sync(&partition_dir).unwrap_err();
    files[1].sync(&partition_dir).unwrap_err();
}

#[test]
fn syncs_before_close_without_volume_sync() {
    let disk = SimDisk::new(LOW_LIMIT_SEED);
    let (_partition_dir, files) = written(Arc::new(PlainDisk(disk.clone())));
    let open = files.iter().filter(|file| !disk.is_synced(&file.path())).count();
    assert!(open <= disk.open_files().limit(), "{open} closed files are not synced");
}

#[test]
fn file_is_unusable_after_failed_sync_on_close() {
    let disk = SimDisk::new(LOW_LIMIT_SEED);
    let (partition_dir, files) = written(Arc::new(PlainDisk(disk.clone())));
    let failing = File::new(100);
    let fault = Fault { operation: "sync", path: "100", after: 0, times: 1, kind: FaultKind::Io };
    disk.inject(fault);
    failing.open(&partition_dir).unwrap();
    files.iter().for_each(|file| drop(file.open(&partition_dir).unwrap()));
    assert_eq!(failing.open(&partition_dir).unwrap_err().operation, "sync");
}
