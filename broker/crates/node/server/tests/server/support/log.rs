//! Captures the log output of a test's thread.

use std::fmt::{Debug, Write};
use std::sync::{Arc, LazyLock, Mutex};

use tracing::dispatcher::Dispatch;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{DefaultGuard, NoSubscriber, set_default};
use tracing::{Event, Metadata, Subscriber};

/// A second, no-op subscriber. With only one subscriber, the first thread to reach a callsite
/// decides for all threads whether it is enabled, and that may be a test without a [`Log`].
static SECOND: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::new()));

/// Captures log lines until dropped.
pub(crate) struct Log {
    lines: Lines,
    _guard: DefaultGuard,
}

impl Log {
    pub(crate) fn start() -> Self {
        LazyLock::force(&SECOND);
        let lines = Lines::default();
        Self { _guard: set_default(lines.clone()), lines }
    }

    /// The lines of a logger, each with its fields.
    pub(crate) fn lines(&self, logger: &str) -> Vec<String> {
        let lines = self.lines.0.lock().expect("lock should not be poisoned");
        lines.iter().filter(|line| line.0 == logger).map(|line| line.1.clone()).collect()
    }
}

/// Loggers and their lines.
#[derive(Clone, Default)]
struct Lines(Arc<Mutex<Vec<(String, String)>>>);

impl Subscriber for Lines {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let mut text = Text::default();
        event.record(&mut text);
        let line = (event.metadata().target().to_owned(), text.0);
        self.0.lock().expect("lock should not be poisoned").push(line);
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[derive(Default)]
struct Text(String);

impl Visit for Text {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        write!(self.0, "{field}={value:?} ").expect("writing to a String cannot fail");
    }
}
