//! Counts records where they are read.

use std::cell::RefCell;
use std::io;
use std::ops::ControlFlow;

use barnabas_client::cluster::Sink;
use barnabas_records::{Codec, Record};
use tokio::time::Instant;

use super::tally::Tally;
use super::writer::{due_us, since};
use crate::error::{Error, Result};

/// The consumer of a benchmark.
pub(super) struct Arrivals<'a> {
    pub tally: &'a RefCell<Tally>,
    pub begun: Instant,
    /// Only records of the same benchmark as this one count; without it, all do.
    pub like: Option<&'a [u8]>,
    /// How many are enough.
    pub records: u64,
    /// When it is enough, µs since the beginning.
    pub end_us: u64,
}

impl Sink for Arrivals<'_> {
    type Error = Error;

    fn take(
        &mut self,
        _: &str,
        _: i32,
        _: Codec,
        record: &Record<'_>,
    ) -> io::Result<ControlFlow<()>> {
        let now_us = since(self.begun);
        let value = record.value.unwrap_or_default();
        let size = value.len() + record.key.map_or(0, <[u8]>::len);
        let mut tally = self.tally.borrow_mut();
        match self.like {
            None => tally.add(size, None),
            Some(like) => {
                if let Some(due_us) = due_us(value, like) {
                    tally.add(size, Some(now_us.saturating_sub(due_us)));
                }
            }
        }
        let is_enough = tally.records >= self.records || now_us >= self.end_us;
        Ok(if is_enough { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    async fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}
