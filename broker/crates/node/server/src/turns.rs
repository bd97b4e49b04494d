//! The order in which a partition gets the batches of a producer, while the producer's transaction
//! is verified.
//!
//! A client sends several batches without waiting for answers, and a partition takes them only in
//! their order. The first one of a transaction waits for the coordinator (KIP-890). Those that
//! come meanwhile line up behind it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_partitions::PartitionKey;
use barnabas_runtime::Unpoisoned;
use tokio::sync::oneshot;

/// A partition, and the id of a producer.
pub(crate) type Line = (PartitionKey, i64);

/// The lines of requests that wait. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Turns(Arc<Mutex<Lines>>);

#[derive(Debug, Default)]
struct Lines {
    /// The last request in each line, with a receiver that is notified when it finishes.
    last: BTreeMap<Line, (u64, oneshot::Receiver<()>)>,
    requests: u64,
}

/// The place of a request in some lines. When it is dropped, the next request has its turn.
#[derive(Debug)]
pub(crate) struct Turn {
    turns: Turns,
    request: u64,
    lines: BTreeSet<Line>,
    earlier: Vec<oneshot::Receiver<()>>,
    _finished: Vec<oneshot::Sender<()>>,
}

impl Turns {
    /// Whether somebody is in a line.
    #[must_use]
    pub(crate) fn is_taken(&self, line: &Line) -> bool {
        self.lines().last.contains_key(line)
    }

    /// Takes a place at the end of each line. All of them at once: two requests never wait for each
    /// other.
    #[must_use]
    pub(crate) fn line_up(&self, wanted: BTreeSet<Line>) -> Turn {
        let mut lines = self.lines();
        lines.requests += 1;
        let request = lines.requests;
        let (mut earlier, mut finished) = (Vec::new(), Vec::new());
        for line in &wanted {
            let (sender, receiver) = oneshot::channel();
            let before = lines.last.insert(*line, (request, receiver));
            earlier.extend(before.map(|(_, finished)| finished));
            finished.push(sender);
        }
        drop(lines);
        Turn { turns: self.clone(), request, lines: wanted, earlier, _finished: finished }
    }

    fn lines(&self) -> MutexGuard<'_, Lines> {
        self.0.lock().unpoisoned()
    }
}

impl Turn {
    /// Waits until all earlier requests have finished.
    pub(crate) async fn comes(&mut self) {
        while let Some(finished) = self.earlier.last_mut() {
            // Nothing is ever sent: the other end is dropped.
            let _ = finished.await;
            self.earlier.pop();
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut lines = self.turns.lines();
        for line in &self.lines {
            if lines.last.get(line).is_some_and(|(request, _)| *request == self.request) {
                lines.last.remove(line);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;
    use futures::FutureExt;

    use super::*;

    fn lines(partitions: &[i32]) -> BTreeSet<Line> {
        let line =
            |partition: &i32| (PartitionKey { topic: Uuid([1; 16]), partition: *partition }, 7);
        partitions.iter().map(line).collect()
    }

    #[test]
    fn requests_have_their_turn_in_the_order_in_which_they_came() {
        let turns = Turns::default();
        let mut first = turns.line_up(lines(&[0, 1]));
        let mut second = turns.line_up(lines(&[1, 2]));
        let mut third = turns.line_up(lines(&[2, 0]));
        assert!(first.comes().now_or_never().is_some());
        assert!(second.comes().now_or_never().is_none());
        drop(first);
        assert!(second.comes().now_or_never().is_some());
        assert!(third.comes().now_or_never().is_none());
        drop(second);
        assert!(third.comes().now_or_never().is_some());
    }

    #[test]
    fn a_line_is_free_when_its_last_request_has_finished() {
        let turns = Turns::default();
        let line = lines(&[0]).pop_first().unwrap();
        let first = turns.line_up(lines(&[0]));
        let second = turns.line_up(lines(&[0]));
        drop(first);
        assert!(turns.is_taken(&line));
        drop(second);
        assert!(!turns.is_taken(&line));
    }
}
