//! Progress on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use indicatif::{ProgressBar, ProgressStyle};

use crate::error::Result;
use crate::text::print_note;

/// Concurrent read requests.
pub(crate) const READS: usize = 8;
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Runs `steps`, `concurrency` at a time, until one fails. The results are in order.
pub(crate) async fn run_all<T>(
    label: &'static str,
    concurrency: usize,
    steps: impl ExactSizeIterator<Item = impl Future<Output = Result<T>>>,
) -> Result<Vec<T>> {
    let total = steps.len();
    let bar = ProgressBar::new(total as u64).with_message(label);
    if let Ok(style) = ProgressStyle::with_template("{bar:16} {pos}/{len} {msg}") {
        bar.set_style(style);
    }
    let mut next_line = LINE_INTERVAL;
    let results = stream::iter(steps).buffered(concurrency).inspect_ok(|_| {
        bar.inc(1);
        if bar.is_hidden() && bar.elapsed() >= next_line {
            print_note(&format!("{}/{total} {label}", bar.position()));
            next_line = bar.elapsed() + LINE_INTERVAL;
        }
    });
    results.try_collect().await
}
