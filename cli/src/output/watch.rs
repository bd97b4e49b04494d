//! `--watch`: refreshes a report periodically.

use std::io::{self, IsTerminal};
use std::time::Duration;

use clap::Args;
use futures::future::LocalBoxFuture;
use tokio::signal;
use tokio::time::{Instant, sleep_until};

use crate::error::Result;
use crate::output::{Format, Report};
use crate::text::{format_error, print_error, print_stdout};

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
/// Enters the alternate screen, hides the cursor and disables line wrapping.
const OPEN: &str = "\x1b[?1049h\x1b[?25l\x1b[?7l";
/// Restores the terminal.
const CLOSE: &str = "\x1b[?7h\x1b[?25h\x1b[?1049l";

/// Produces the report for each refresh. A trait object avoids monomorphizing per command.
pub(crate) type Source<'a> = dyn Fn() -> LocalBoxFuture<'a, Result<Report>> + 'a;

#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Watch {
    /// Refresh every 2 seconds until interrupted.
    #[arg(long)]
    watch: bool,
}

impl Watch {
    /// Returns a single report or, with `--watch`, prints reports until interrupted.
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

/// Refreshes forever. Fails only if the first report fails or output cannot be written.
async fn follow(format: Format, source: &Source<'_>) -> Result<()> {
    let mut started = Instant::now();
    let mut report = source().await?;
    let mut screen = io::stdout().is_terminal().then(Screen::default);
    loop {
        let text = report.render(format);
        let failures = report.failures.iter().map(ToString::to_string);
        let failures = failures.chain(report.warnings.iter().cloned());
        if let Some(screen) = &mut screen {
            let failures: String = failures.map(|failure| format_error(&failure) + "\n").collect();
            screen.draw(text + &failures)?;
        } else {
            print_stdout(&text)?;
            failures.for_each(|failure| print_error(&failure));
        }
        sleep_until(started + REFRESH_INTERVAL).await;
        started = Instant::now();
        report = source().await.unwrap_or_else(Report::failed);
    }
}

/// The alternate screen. On drop, restores the terminal and prints the last frame.
#[derive(Debug, Default)]
struct Screen {
    shown: Option<String>,
}

impl Screen {
    fn draw(&mut self, text: String) -> io::Result<()> {
        let open = if self.shown.is_none() { OPEN } else { "" };
        let frame = frame(&text);
        self.shown = Some(text);
        print_stdout(&format!("{open}{frame}"))
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        if let Some(shown) = &self.shown {
            // The terminal may already be closed.
            let _ = print_stdout(&format!("{CLOSE}{shown}"));
        }
    }
}

/// Builds a frame that overwrites the previous one in place, to avoid flicker. Excess lines
/// overwrite the last row instead of scrolling.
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
    fn frame_overwrites_lines_and_clears_the_rest() {
        assert_eq!(frame("a\nb\n"), "\x1b[H\x1b[1;1Ha\x1b[K\x1b[2;1Hb\x1b[K\x1b[J");
        assert_eq!(frame(""), "\x1b[H\x1b[J");
    }

    #[tokio::test]
    async fn fails_if_first_report_fails() {
        let source = || missing().boxed_local();
        let error = Watch { watch: true }.repeat(Format::Table, &source).await.unwrap_err();
        assert_eq!(error.exit_code(), 3);
    }
}
