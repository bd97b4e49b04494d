//! Suppresses and counts repeated warnings and errors.
//!
//! Otherwise, a failing disk with ten thousand partitions would log the same error for each.

use std::collections::{HashMap, HashSet};
use std::fmt::{Debug, Write};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_runtime::Unpoisoned;
use tracing::callsite::Identifier;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

/// The period over which repeats are counted before a summary is logged.
const WINDOW: Duration = Duration::from_secs(60);
/// Maximum number of distinct events logged per callsite and window.
const DISTINCT_MAX: usize = 20;
/// The target of the summaries, which are never suppressed.
const TARGET: &str = "barnabas_broker::repeats";

/// A layer that suppresses recently logged warnings and errors, and later logs their count.
#[derive(Debug, Default)]
pub(crate) struct RepeatFilter {
    history: Arc<Mutex<EventHistory>>,
}

impl<S: Subscriber> Layer<S> for RepeatFilter {
    fn event_enabled(&self, event: &Event<'_>, _context: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN || metadata.target() == TARGET {
            return true;
        }
        let mut text = EventText::default();
        event.record(&mut text);
        let mut history = lock(&self.history);
        let is_new = history.admit(metadata.callsite(), &text, Instant::now());
        if !is_new && !history.is_watched {
            let watched = Arc::clone(&self.history);
            let thread = thread::Builder::new().name("repeats".to_owned());
            // Best effort: if spawning fails, the next suppressed event retries.
            history.is_watched = thread.spawn(move || watch(&watched)).is_ok();
        }
        is_new
    }
}

/// Logs summaries until no suppressed events remain.
fn watch(history: &Mutex<EventHistory>) {
    loop {
        let next = {
            let mut history = lock(history);
            let next = history.next();
            history.is_watched = next.is_some();
            next
        };
        let Some(next) = next else { return };
        thread::sleep(next.saturating_duration_since(Instant::now()));
        // Release the lock before logging, because the summary passes through this layer.
        let ended = lock(history).take(Instant::now());
        for RepeatSummary { times, what } in ended {
            tracing::warn!(target: TARGET, times, what, "suppressed repeated log messages");
        }
    }
}

fn lock(history: &Mutex<EventHistory>) -> MutexGuard<'_, EventHistory> {
    history.lock().unpoisoned()
}

/// Recently logged events, by callsite.
#[derive(Debug, Default)]
struct EventHistory {
    recent: HashMap<Identifier, CallsiteWindow>,
    /// Whether the summary thread is running.
    is_watched: bool,
}

#[derive(Debug)]
struct CallsiteWindow {
    until: Instant,
    /// Hashes of the logged events.
    logged: HashSet<u64>,
    suppressed: u64,
    message: String,
}

/// A summary of the suppressed events of one callsite.
#[derive(Debug, PartialEq, Eq)]
struct RepeatSummary {
    times: u64,
    what: String,
}

impl EventHistory {
    /// Returns whether to log the event.
    fn admit(&mut self, callsite: Identifier, text: &EventText, now: Instant) -> bool {
        let recent = self.recent.entry(callsite).or_insert_with(|| CallsiteWindow {
            until: now + WINDOW,
            logged: HashSet::new(),
            suppressed: 0,
            message: text.message.clone(),
        });
        if recent.until <= now && recent.suppressed == 0 {
            recent.until = now + WINDOW;
            recent.logged.clear();
        }
        let is_new = recent.logged.len() < DISTINCT_MAX && recent.logged.insert(text.digest());
        recent.suppressed += u64::from(!is_new);
        is_new
    }

    /// Returns when the next summary is due.
    fn next(&self) -> Option<Instant> {
        self.recent.values().filter(|it| it.suppressed > 0).map(|it| it.until).min()
    }

    /// Removes and returns the summaries that are due.
    fn take(&mut self, now: Instant) -> Vec<RepeatSummary> {
        let ended = self.recent.extract_if(|_, it| it.until <= now && it.suppressed > 0);
        ended.map(|(_, it)| RepeatSummary { times: it.suppressed, what: it.message }).collect()
    }
}

/// The text of an event.
#[derive(Debug, Default)]
struct EventText {
    message: String,
    fields: String,
}

impl EventText {
    fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.message, &self.fields).hash(&mut hasher);
        hasher.finish()
    }
}

impl Visit for EventText {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let text = if field.name() == "message" { &mut self.message } else { &mut self.fields };
        // Writing to a `String` cannot fail.
        let _ = write!(text, "{value:?} ");
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    /// An in-memory log sink.
    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn logged(emit: impl FnOnce()) -> (Vec<String>, Arc<Mutex<EventHistory>>) {
        let lines = Lines::default();
        let writer = lines.clone();
        let repeats = RepeatFilter::default();
        // Prevent the summary thread from starting. The test takes the summaries itself.
        repeats.history.lock().unwrap().is_watched = true;
        let history = Arc::clone(&repeats.history);
        let format = tracing_subscriber::fmt::layer().with_writer(move || writer.clone());
        let subscriber = tracing_subscriber::registry().with(repeats).with(format);
        tracing::subscriber::with_default(subscriber, emit);
        let text = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
        (text.lines().map(str::to_owned).collect(), history)
    }

    #[test]
    fn logs_duplicate_once_and_counts_repeats() {
        let (lines, history) = logged(|| {
            for _ in 0..1_000 {
                tracing::error!(dir = "/data", "the disk fails");
                tracing::info!("nothing is wrong");
            }
        });
        let errors = lines.iter().filter(|line| line.contains("the disk fails")).count();
        assert_eq!((errors, lines.len()), (1, 1_001));
        let mut history = history.lock().unwrap();
        assert_eq!(history.take(Instant::now()), []);
        let later = history.next().unwrap();
        let repeated = history.take(later);
        assert_eq!((repeated.len(), repeated[0].times), (1, 999));
        assert!(repeated[0].what.contains("the disk fails"));
        assert_eq!(history.next(), None);
    }

    #[test]
    fn limits_distinct_events_per_callsite() {
        let (lines, history) = logged(|| {
            for partition in 0..10_000 {
                tracing::warn!(partition, "it is offline");
            }
            tracing::warn!("something else");
        });
        assert_eq!(lines.len(), DISTINCT_MAX + 1);
        let mut history = history.lock().unwrap();
        let later = history.next().unwrap();
        assert_eq!(history.take(later)[0].times, 10_000 - DISTINCT_MAX as u64);
    }

    #[test]
    fn logs_event_again_after_window() {
        let (_, history) = logged(|| tracing::warn!("again"));
        let mut history = history.lock().unwrap();
        let callsite = history.recent.keys().next().unwrap().clone();
        let until = history.recent[&callsite].until;
        let text = EventText { message: "again ".to_owned(), fields: String::new() };
        assert!(history.admit(callsite.clone(), &text, until));
        assert!(!history.admit(callsite, &text, until));
    }
}
