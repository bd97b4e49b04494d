//! `--watch`: the same report again and again, as it changes.

use std::io::{self, IsTerminal};
use std::time::Duration;

use clap::Args;
use futures::future::LocalBoxFuture;
use tokio::signal;
use tokio::time::{Instant, sleep_until};

use crate::error::Result;
use crate::output::{Format, Report};
use crate::text::{complain, complaint, say};

/// From one look to the next.
const PERIOD: Duration = Duration::from_secs(2);
/// The terminal's second screen, without a cursor. Long lines are cut.
const OPEN: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l";
/// Everything as it was before.
const CLOSE: &str = "\x1b[?7h\x1b[?25h\x1b[?1049l";

/// What is asked for a report at each look. As a trait object: otherwise each command would have
/// its own copy of the code below.
pub(crate) type Source<'a> = dyn Fn() -> LocalBoxFuture<'a, Result<Report>> + 'a;

#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Watch {
    /// Shows it again every 2 seconds, until Ctrl-C.
    #[arg(long)]
    watch: bool,
}

impl Watch {
    /// Looks once for a report, or shows one after another until it is interrupted.
    pub(crate) async fn repeat(self, format: Format, source: &Source<'_>) -> Result<Report> {
        if !self.watch {
            return source().await;
        }
        tokio::select! {
            biased;
            ended = signal::ctrl_c() => ended?,
            ended = Box::pin(follow(format, source)) => ended?,
        }
        Ok(Report::default())
    }
}

/// Ends only by an error: that of the first look, or of the output.
async fn follow(format: Format, source: &Source<'_>) -> Result<()> {
    let mut begun = Instant::now();
    let mut report = source().await?;
    let mut screen = io::stdout().is_terminal().then(Screen::default);
    loop {
        let text = report.render(format);
        let failures = report.failures.iter().map(ToString::to_string);
        let failures = failures.chain(report.gaps.iter().cloned());
        if let Some(screen) = &mut screen {
            let failures: String = failures.map(|failure| complaint(&failure) + "\n").collect();
            screen.draw(text + &failures)?;
        } else {
            say(&text)?;
            failures.for_each(|failure| complain(&failure));
        }
        sleep_until(begun + PERIOD).await;
        begun = Instant::now();
        report = source().await.unwrap_or_else(Report::failed);
    }
}

/// What a terminal shows. When it ends, the terminal is as before, and below that is what was seen
/// last.
#[derive(Debug, Default)]
struct Screen {
    shown: Option<String>,
}

impl Screen {
    fn draw(&mut self, text: String) -> io::Result<()> {
        let open = if self.shown.is_none() { OPEN } else { "" };
        let frame = frame(&text);
        self.shown = Some(text);
        say(&format!("{open}{frame}"))
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if let Some(shown) = &self.shown {
            // There may be nobody left to see it.
            let _ = say(&format!("{CLOSE}{shown}"));
        }
    }
}

/// What draws lines over earlier ones, which would flicker if they were wiped first. A line that is
/// too far down goes to the last row: nothing scrolls.
fn frame(text: &str) -> String {
    let lines = (1..).zip(text.lines());
    let lines: String = lines.map(|(row, line)| format!("\x1b[{row};1H{line}\x1b[K")).collect();
    format!("\x1b[H{lines}\x1b[J")
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::error::Error;

    async fn missing() -> Result<Report> {
        Err(Error::NotFound("g".to_owned()))
    }

    #[test]
    fn lines_are_drawn_over_the_old_ones_and_the_rest_is_wiped() {
        assert_eq!(frame("a\nb\n"), "\x1b[H\x1b[1;1Ha\x1b[K\x1b[2;1Hb\x1b[K\x1b[J");
        assert_eq!(frame(""), "\x1b[H\x1b[J");
    }

    #[tokio::test]
    async fn a_fault_at_the_first_look_ends_it() {
        let source = || missing().boxed_local();
        let error = Watch { watch: true }.repeat(Format::Table, &source).await.unwrap_err();
        assert_eq!(error.exit_code(), 3);
    }
}
