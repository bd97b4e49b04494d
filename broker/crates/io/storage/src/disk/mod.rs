//! File handling for logs, on top of the [`Disk`] abstraction of `barnabas-disk`.

mod file;
mod file_slot;
mod partition_dir;
mod reserve;
mod unsynced;

pub(crate) use barnabas_disk::FileLease;
pub use barnabas_disk::{
    Capacity, CrashKind, DIRECT_ALIGNMENT, Disk, DiskError, DiskFile, Entry, Fault, FaultKind,
    Lock, Metadata, OpenFiles, OpenMode, ReadMode, RealDisk, Severity, SimDisk, Volume,
};

pub(crate) use self::file::{
    DeviceReads, PAGE, create_file, read_full, read_full_with, read_salvaging, stage,
};
pub use self::file::{read_file, write_atomically};
pub(crate) use self::file_slot::FileSlot;
pub(crate) use self::partition_dir::{PARTITION_METADATA_FILE, PartitionDir};
pub use self::reserve::ReserveDisk;
pub(crate) use self::unsynced::{DueSync, Unsynced};
