//! Progress on standard error: a bar on a terminal, otherwise a line every few seconds.

use std::time::Duration;

use indicatif::{HumanBytes, HumanDuration, ProgressBar, ProgressStyle};
use tokio::time::Instant;

use crate::text::print_note;

const LINE_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct Progress {
    bar: ProgressBar,
    moves: usize,
    bytes: u64,
    printed_at: Option<Instant>,
}

impl Progress {
    pub(crate) fn new(moves: usize, bytes: u64) -> Self {
        let bar = ProgressBar::new(bytes.saturating_add(moves as u64));
        if let Ok(style) = ProgressStyle::with_template("{bar:16} {percent:>3}% {wide_msg}") {
            bar.set_style(style);
        }
        Self { bar, moves, bytes, printed_at: None }
    }

    /// `speed` is the measured bytes per second, if any.
    pub(crate) fn show(&mut self, moves_left: usize, bytes_left: u64, speed: Option<u64>) {
        let done = self.moves - moves_left;
        let estimate = match speed.filter(|_| bytes_left > 0) {
            None => String::new(),
            Some(0) => ", waiting".to_owned(),
            Some(speed) => {
                let time = HumanDuration(Duration::from_secs(bytes_left.div_ceil(speed)));
                format!(", {time:#} at {}/s", HumanBytes(speed))
            }
        };
        let left = HumanBytes(bytes_left);
        let message = format!("{done}/{} partitions, {left} left{estimate}", self.moves);
        if self.bar.is_hidden() && self.printed_at.is_none_or(|at| at.elapsed() >= LINE_INTERVAL) {
            print_note(&message);
            self.printed_at = Some(Instant::now());
        }
        self.bar.set_position(self.bytes.saturating_sub(bytes_left).saturating_add(done as u64));
        self.bar.set_message(message);
    }

    pub(super) fn note(&self, message: &str) {
        self.bar.suspend(|| print_note(message));
    }
}
