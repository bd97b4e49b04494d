//! Finds out whether the reader of a pipe has taken the records, before they are committed.
//!
//! An empty pipe proves little: `head -n 1` reads a whole block and then exits. So the last record
//! is written only once the pipe is empty. A reader that takes it too has come back for more.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::mem;
use std::os::fd::AsFd;
use std::os::unix::fs::FileTypeExt;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{ioctl_fionread, retry_on_intr};
use tokio::time::sleep;

/// No event reports an empty pipe.
const POLL_MIN: Duration = Duration::from_millis(1);
const POLL_MAX: Duration = Duration::from_millis(100);

/// The write end of a pipe.
pub(super) struct Pipe {
    file: File,
    /// The text of the last record, which is not written yet.
    pub last: Vec<u8>,
}

impl Pipe {
    /// `None` if `out` is not a pipe.
    pub(super) fn of(out: impl AsFd) -> io::Result<Option<Self>> {
        let file = File::from(out.as_fd().try_clone_to_owned()?);
        Ok(file.metadata()?.file_type().is_fifo().then_some(Self { file, last: Vec::new() }))
    }

    /// Waits until the reader has taken all records. `out` writes to this pipe.
    pub(super) async fn hand_over(&mut self, out: &mut impl Write) -> io::Result<()> {
        out.flush()?;
        self.drained().await?;
        out.write_all(&mem::take(&mut self.last))?;
        out.flush()?;
        self.drained().await
    }

    async fn drained(&self) -> io::Result<()> {
        let mut delay = POLL_MIN;
        loop {
            // Checked first, because the reader may take the rest and exit in between.
            let mut polled = [PollFd::new(&self.file, PollFlags::empty())];
            retry_on_intr(|| poll(&mut polled, Some(&Timespec::default())))?;
            if ioctl_fionread(&self.file)? == 0 {
                return Ok(());
            }
            if polled[0].revents().contains(PollFlags::ERR) {
                return Err(ErrorKind::BrokenPipe.into());
            }
            sleep(delay).await;
            delay = POLL_MAX.min(2 * delay);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader};

    use super::*;

    #[tokio::test]
    async fn succeeds_only_if_reader_takes_every_record() {
        for wanted in 0..=3 {
            let (reader, mut writer) = io::pipe().unwrap();
            let mut pipe = Pipe::of(&writer).unwrap().unwrap();
            writer.write_all(b"a\nb\n").unwrap();
            pipe.last = b"c\n".to_vec();
            let head = std::thread::spawn(move || {
                BufReader::new(reader).lines().take(wanted).map(Result::unwrap).collect::<String>()
            });
            let outcome = pipe.hand_over(&mut writer).await.map_err(|error| error.kind());
            assert_eq!(outcome, if wanted == 3 { Ok(()) } else { Err(ErrorKind::BrokenPipe) });
            assert_eq!(head.join().unwrap(), "abc"[..wanted]);
        }
        assert!(Pipe::of(tempfile::tempfile().unwrap()).unwrap().is_none());
    }
}
