//! The consumer side of a benchmark.

use std::cell::RefCell;
use std::io;
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use tokio::time::Instant;

use super::tally::Tally;
use super::writer::{due_us, elapsed_us};
use crate::error::{Error, Result};

/// Counts consumed records and measures their latency.
pub(super) struct Arrivals<'a> {
    pub tally: &'a RefCell<Tally>,
    pub started: Instant,
    /// If set, only records with the same run ID as this value are counted.
    pub template: Option<&'a [u8]>,
    /// Record limit.
    pub records: u64,
    /// Time limit, in µs since the start.
    pub end_us: u64,
}

impl Sink for Arrivals<'_> {
    type Error = Error;

    fn on_record(
        &mut self,
        _: &str,
        _: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let now_us = elapsed_us(self.started);
        let value = record.value.unwrap_or_default();
        let size = value.len() + record.key.map_or(0, <[u8]>::len);
        let mut tally = self.tally.borrow_mut();
        match self.template {
            None => tally.add(size, None),
            Some(template) => {
                if let Some(due_us) = due_us(value, template) {
                    tally.add(size, Some(now_us.saturating_sub(due_us)));
                }
            }
        }
        let is_done = tally.records >= self.records || now_us >= self.end_us;
        Ok(if is_done { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}
