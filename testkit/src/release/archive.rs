//! Reproducible archives.

use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use tar::Builder;

use crate::error::Result;
use crate::image::append;

/// A compressed tar archive of files, each with its path, mode and content.
pub(super) fn tar_gz(files: &[(&str, u32, &[u8])]) -> Result<Vec<u8>> {
    let mut builder = Builder::new(Vec::new());
    for (path, mode, content) in files {
        append(&mut builder, path, *mode, content)?;
    }
    compress(&builder.into_inner()?)
}

/// Equivalent to `gzip --no-name`.
pub(super) fn compress(content: &[u8]) -> Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content)?;
    Ok(encoder.finish()?)
}
