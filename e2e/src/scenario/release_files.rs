//! Prebuilt artifacts from `make release`.

use std::path::{Path, PathBuf};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::release;
use barnabas_testkit::test_cluster::LocalCluster;

/// The directory in `BARNABAS_RELEASE`, if set.
pub(super) fn prebuilt_dir() -> Option<PathBuf> {
    std::env::var_os("BARNABAS_RELEASE").map(PathBuf::from)
}

/// Loads both release images into every node.
pub(super) fn load(local_cluster: &LocalCluster, dir: &Path) -> Result<()> {
    for image in ["broker", "operator"] {
        local_cluster.load_archive(&dir.join(release::image_file(image)))?;
    }
    Ok(())
}

/// Returns the release's image names, broker first.
pub(super) fn images(dir: &Path) -> Result<Vec<String>> {
    let list = dir.join("images.txt");
    let text = std::fs::read_to_string(&list).context(list.display())?;
    Ok(text.lines().map(str::to_owned).collect())
}
