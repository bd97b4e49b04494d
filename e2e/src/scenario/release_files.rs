//! The files of a release that `make release` has made, to test exactly these.

use std::path::{Path, PathBuf};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::release;
use barnabas_testkit::test_cluster::Bed;

/// The folder that `BARNABAS_RELEASE` names, if it is set.
pub(super) fn given() -> Option<PathBuf> {
    std::env::var_os("BARNABAS_RELEASE").map(PathBuf::from)
}

/// Loads both images of a release into every node.
///
/// # Errors
/// When a file is missing, or containerd refuses it.
pub(super) fn load(bed: &Bed, folder: &Path) -> Result<()> {
    for image in ["broker", "operator"] {
        bed.load_archive(&folder.join(release::image_file(image)))?;
    }
    Ok(())
}

/// The names of its images, the broker's first.
///
/// # Errors
/// When there is no list of them.
pub(super) fn images(folder: &Path) -> Result<Vec<String>> {
    let list = folder.join("images.txt");
    let text = std::fs::read_to_string(&list).context(list.display())?;
    Ok(text.lines().map(str::to_owned).collect())
}
