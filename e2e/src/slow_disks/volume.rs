//! A file system on a loop device, whose writes can be blocked.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::process;

/// Unmounted when dropped.
pub(crate) struct LoopVolume {
    mount_point: PathBuf,
}

/// Writes block until this is dropped. A blocked process cannot even be killed.
pub(super) struct Frozen<'a>(&'a Path);

impl LoopVolume {
    /// Creates the image and the mount point in `dir`.
    pub(crate) fn mount(dir: &Path, bytes: u64) -> Result<Self> {
        let (image, mount_point) = (dir.join("image"), dir.join("volume"));
        File::create(&image)?.set_len(bytes)?;
        fs::create_dir(&mount_point)?;
        process::output(Command::new("mkfs.ext4").arg("-q").arg(&image))?;
        process::output(Command::new("mount").args(["-o", "loop"]).arg(image).arg(&mount_point))?;
        Ok(Self { mount_point })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.mount_point
    }

    pub(super) fn freeze(&self) -> Result<Frozen<'_>> {
        process::output(Command::new("fsfreeze").arg("--freeze").arg(self.path()))?;
        Ok(Frozen(self.path()))
    }
}

impl Drop for Frozen<'_> {
    fn drop(&mut self) {
        // The command prints its own errors.
        let _ignored = Command::new("fsfreeze").arg("--unfreeze").arg(self.0).status();
    }
}

impl Drop for LoopVolume {
    fn drop(&mut self) {
        let _ignored = Command::new("umount").arg(self.path()).status();
    }
}
