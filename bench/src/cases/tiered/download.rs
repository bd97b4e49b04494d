//! The baseline of a replay: `curl` downloads whole segments and discards them.

use std::time::Instant;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::seaweedfs::{self, BUCKET, SeaweedFs};
use barnabas_testkit::{ensure, process};

use crate::measurements::as_f64;

/// The keys of the `.log` objects below `prefix`.
pub(super) fn segment_keys(store: &SeaweedFs, prefix: &str) -> Result<Vec<String>> {
    let listing = process::output(&mut store.curl(&format!("{BUCKET}?prefix={prefix}")))?;
    let keys = listing.split("<Key>").filter_map(|rest| rest.split_once("</Key>"));
    let keys: Vec<_> =
        keys.map(|(key, _)| key.to_owned()).filter(|it| it.ends_with(".log")).collect();
    ensure!(!keys.is_empty(), "the bucket has no segments: {listing}");
    Ok(keys)
}

pub(super) fn mb_per_second(endpoint: &str, keys: &[String], connections: i32) -> Result<f64> {
    let mut curl = seaweedfs::signing_curl();
    curl.args(["--write-out", "%{size_download}\n", "--parallel", "--parallel-immediate"]);
    curl.args(["--parallel-max", &connections.to_string()]);
    for key in keys {
        curl.args(["--output", "/dev/null", &format!("{endpoint}/{BUCKET}/{key}")]);
    }
    let (started_at, mut bytes) = (Instant::now(), 0);
    for size in process::output(&mut curl)?.lines() {
        bytes += size.parse::<u64>().ok().context("unexpected output of curl")?;
    }
    Ok(as_f64(bytes) / 1e6 / started_at.elapsed().as_secs_f64())
}
