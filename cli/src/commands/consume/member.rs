//! Reads as a member of a consumer group.
//!
//! The classic protocol works with every broker and group type. A KIP-848 member would convert a
//! running application's group.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::Duration;

use barnabas_client::cluster::{ClassicMember, ClientError, CommittedOffset};
use tokio::time::{sleep, timeout};

use super::reader::{Offsets, Output, Reader};
use crate::cluster::Partition;
use crate::error::{Error, Result};
use crate::input::interrupt::Interrupts;
use crate::text::print_note;

/// The interval of heartbeats and commits.
const INTERVAL: Duration = Duration::from_secs(2);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the reader of a pipe has to take the printed records after a signal.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

type ClientResult = std::result::Result<(), ClientError>;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Group<'a> {
    pub name: &'a str,
    /// `enable.auto.commit`.
    pub commits: bool,
}

struct Member<'a> {
    reader: &'a Reader<'a>,
    group: ClassicMember,
    commits: bool,
    /// The group's offsets, as this member last read or wrote them.
    committed: Offsets,
}

/// Reads until the end, `stop`, a signal or an error. Then commits and leaves the group.
pub(super) async fn run(
    reader: &Reader<'_>,
    Group { name, commits }: Group<'_>,
    output: &mut impl Output,
    stop: impl Future<Output = ()>,
) -> Result<()> {
    let mut interrupts = Interrupts::all()?;
    let interrupted = || Error::Failed("interrupted".to_owned());
    let group = ClassicMember::new(name.to_owned());
    let mut member = Member { reader, group, commits, committed: Offsets::new() };
    let outcome = tokio::select! {
        biased;
        () = interrupts.next() => {
            // The group gets the records again if this fails.
            let _ = timeout(FLUSH_TIMEOUT, reader.flush(output)).await;
            if reader.ends.is_some() { Err(interrupted()) } else { Ok(()) }
        }
        outcome = Box::pin(member.consume(output)) => outcome,
        () = stop => Ok(()),
    };
    if matches!(&outcome, Err(Error::Write(error)) if error.kind() == ErrorKind::BrokenPipe) {
        print_note(&format!(
            "the output was closed, so {name} may get the last records again: use --max to stop \
             after a number of records"
        ));
    }
    let closed = tokio::select! {
        closed = Box::pin(member.close()) => closed.map_err(Error::from),
        () = interrupts.another() => Err(interrupted()),
    };
    let Err(error) = closed else { return outcome };
    let text = format!("cannot commit, so {name} will get some records again: {error}");
    outcome.inspect_err(|_| print_note(&text))?;
    Err(Error::Failed(text))
}

impl Member<'_> {
    async fn consume(&mut self, output: &mut impl Output) -> Result<()> {
        let reader = self.reader;
        loop {
            let assigned = self.group.join(reader.cluster, reader.selection.topics).await?;
            self.load_offsets(&assigned).await?;
            for partition in assigned {
                // The start is committed too, or a successor would resolve `end` again and skip
                // records. A partition that was added later is read from its beginning.
                let start = self.committed.get(&partition).or(reader.starts.get(&partition));
                reader.written.borrow_mut().entry(partition).or_insert(start.map_or(0, |it| *it));
            }
            let from = reader.written.borrow().clone();
            tokio::select! {
                outcome = Box::pin(reader.read(&from, output)) => return outcome,
                ended = Box::pin(self.keep_alive()) => tolerate_rebalance(ended)?,
            }
            reader.flush(output).await?;
            if output.is_full() {
                return Ok(());
            }
            tolerate_rebalance(self.commit().await)?;
        }
    }

    /// Ends only with an error, which is how the coordinator announces a rebalance.
    async fn keep_alive(&mut self) -> ClientResult {
        loop {
            self.commit().await?;
            sleep(INTERVAL).await;
            self.group.heartbeat(self.reader.cluster).await?;
        }
    }

    /// Fetches the group's offsets. Uncommitted progress survives where no other client has
    /// committed since, so that output that blocks beyond the session timeout is not repeated.
    async fn load_offsets(&mut self, partitions: &[Partition]) -> ClientResult {
        let found = self.group.committed(self.reader.cluster, partitions).await?;
        let found: Offsets = found.into_iter().map(|(key, it)| (key, it.offset)).collect();
        self.reader.written.borrow_mut().retain(|partition, _| {
            partitions.contains(partition) && found.get(partition) == self.committed.get(partition)
        });
        self.committed = found;
        Ok(())
    }

    async fn commit(&mut self) -> ClientResult {
        let mut changed = self.reader.written.borrow().clone();
        changed.retain(|partition, offset| self.committed.get(partition).copied() != Some(*offset));
        if self.commits && !changed.is_empty() {
            let entry = |offset: i64| CommittedOffset { offset, metadata: String::new() };
            let offsets: BTreeMap<_, _> =
                changed.iter().map(|(key, offset)| (key.clone(), entry(*offset))).collect();
            self.group.commit(self.reader.cluster, &offsets).await?;
            self.committed.extend(changed);
        }
        Ok(())
    }

    async fn close(&mut self) -> ClientResult {
        let committed = self.commit().await;
        // The session timeout removes a member that fails to leave.
        let _ = timeout(LEAVE_TIMEOUT, self.group.leave(self.reader.cluster)).await;
        if !committed.as_ref().is_err_and(ClassicMember::must_rejoin) {
            return committed;
        }
        // The session expired. A group without other members still accepts the offsets.
        let partitions: Vec<Partition> = self.reader.written.borrow().keys().cloned().collect();
        self.load_offsets(&partitions).await?;
        self.commit().await
    }
}

/// Ignores errors that joining again either resolves or reports.
fn tolerate_rebalance(result: ClientResult) -> ClientResult {
    match result {
        Err(error) if ClassicMember::must_rejoin(&error) || error.is_retriable() => Ok(()),
        result => result,
    }
}
