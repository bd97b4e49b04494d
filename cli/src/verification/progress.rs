//! Progress on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::cell::Cell;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

use crate::text::print_note;

const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// Counts the source offsets that have been read.
pub(super) struct Progress {
    bar: ProgressBar,
    next_line: Cell<Duration>,
}

impl Progress {
    pub(super) fn new(offsets: u64) -> Self {
        let bar = ProgressBar::new(offsets).with_finish(ProgressFinish::AndClear);
        if let Ok(style) = ProgressStyle::with_template("{bar:16} {percent}% {msg}") {
            bar.set_style(style);
        }
        Self { bar, next_line: Cell::new(LINE_INTERVAL) }
    }

    pub(super) fn advance(&self, offsets: u64, activity: String) {
        self.bar.inc(offsets);
        if self.bar.is_hidden() && self.bar.elapsed() >= self.next_line.get() {
            let (done, total) = (self.bar.position(), self.bar.length().unwrap_or_default());
            print_note(&format!("{done}/{total} offsets read: {activity}"));
            self.next_line.set(self.bar.elapsed() + LINE_INTERVAL);
        }
        self.bar.set_message(activity);
    }
}
