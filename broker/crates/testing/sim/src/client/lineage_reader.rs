//! A consumer of a partition whose log start and log end can jump.

use std::ops::Range;
use std::sync::Arc;

use barnabas_wire::ErrorCode;
use tokio::time::sleep;

use super::Router;
use super::consumer::{fetch, read_range};
use super::ledger::{EARLIEST, LATEST, list_offset};
use crate::history::{History, Partition, Read};

/// Records which leader served which records.
#[derive(Debug)]
pub struct LineageReader {
    /// The client's connections.
    pub router: Router,
    /// The history that records the results.
    pub history: Arc<History>,
    /// The partition to consume.
    pub partition: Partition,
}

impl LineageReader {
    /// Fetches recent and old offsets until aborted.
    pub async fn run(mut self) {
        let (mut start, mut offset) = (0, 0);
        loop {
            sleep(self.router.random().millis(50..400)).await;
            match fetch(&mut self.router, &self.partition, offset, 0).await {
                Ok(fetched) => {
                    self.record(offset, &fetched.decoded.reads);
                    let (end, random) = (fetched.high_watermark, self.router.random());
                    let any = random.within(0..end.unsigned_abs() + 1) as i64;
                    offset = random.pick(&[fetched.next(offset), any, end - 10]).max(start);
                }
                Err(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                    start = list_offset(&mut self.router, &self.partition, EARLIEST).await;
                    offset = start;
                }
                Err(_) => self.router.invalidate_leader(&self.partition),
            }
        }
    }

    /// Reads from the log start to the high watermark, retrying without a limit. Leader changes
    /// must be clean meanwhile.
    pub async fn read_log(&mut self) -> (Range<i64>, Vec<Read>) {
        loop {
            let start = list_offset(&mut self.router, &self.partition, EARLIEST).await;
            let end = list_offset(&mut self.router, &self.partition, LATEST).await;
            if let Some(reads) = read_range(&mut self.router, &self.partition, start..end).await {
                self.record(start, &reads);
                return (start..end, reads);
            }
            sleep(self.router.random().millis(50..400)).await;
        }
    }

    /// A broker serves a fetch only in the leader epoch that the request names.
    fn record(&self, from: i64, reads: &[Read]) {
        self.history.read(&self.partition, from, reads);
        self.history.served(&self.partition, self.router.leader_epoch(&self.partition), reads);
    }
}
