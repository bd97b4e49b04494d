//! A complaint that comes again and again is logged once and counted.
//!
//! A broker with ten thousand partitions on a disk that fails has the same to say of each.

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

/// How long repetitions are counted until that is logged.
const WINDOW: Duration = Duration::from_secs(60);
/// The same of so many different things, such as partitions, is logged in that time.
const DIFFERENT_MAX: usize = 20;
/// The target of the lines that count repetitions. They are never left out.
const TARGET: &str = "barnabas_broker::repeats";

/// Leaves warnings and errors out that were logged a moment ago, and says later how many.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    complaints: Arc<Mutex<Complaints>>,
}

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _context: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if *metadata.level() > Level::WARN || metadata.target() == TARGET {
            return true;
        }
        let mut said = Said::default();
        event.record(&mut said);
        let mut complaints = lock(&self.complaints);
        let is_new = complaints.admit(metadata.callsite(), &said, Instant::now());
        if !is_new && !complaints.is_watched {
            let watched = Arc::clone(&self.complaints);
            let thread = thread::Builder::new().name("repeats".to_owned());
            // Without a thread to give, the system has other worries than a count.
            complaints.is_watched = thread.spawn(move || watch(&watched)).is_ok();
        }
        is_new
    }
}

/// Logs what was left out, for as long as there is any.
fn watch(complaints: &Mutex<Complaints>) {
    loop {
        let next = {
            let mut complaints = lock(complaints);
            let next = complaints.next();
            complaints.is_watched = next.is_some();
            next
        };
        let Some(next) = next else { return };
        thread::sleep(next.saturating_duration_since(Instant::now()));
        // Not under the lock: this is an event, too.
        let ended = lock(complaints).take(Instant::now());
        for Repeated { times, what } in ended {
            tracing::warn!(target: TARGET, times, what, "complaints were left out as repeated");
        }
    }
}

fn lock(complaints: &Mutex<Complaints>) -> MutexGuard<'_, Complaints> {
    complaints.lock().unpoisoned()
}

/// What was logged lately, by the place in the program that it comes from.
#[derive(Debug, Default)]
struct Complaints {
    recent: HashMap<Identifier, Recent>,
    /// A thread waits to log what was left out.
    is_watched: bool,
}

#[derive(Debug)]
struct Recent {
    until: Instant,
    /// Hashes of what was logged.
    logged: HashSet<u64>,
    left_out: u64,
    message: String,
}

/// What was left out.
#[derive(Debug, PartialEq, Eq)]
struct Repeated {
    times: u64,
    what: String,
}

impl Complaints {
    /// Whether to log it.
    fn admit(&mut self, place: Identifier, said: &Said, now: Instant) -> bool {
        let recent = self.recent.entry(place).or_insert_with(|| Recent {
            until: now + WINDOW,
            logged: HashSet::new(),
            left_out: 0,
            message: said.message.clone(),
        });
        if recent.until <= now && recent.left_out == 0 {
            recent.until = now + WINDOW;
            recent.logged.clear();
        }
        let is_new = recent.logged.len() < DIFFERENT_MAX && recent.logged.insert(said.digest());
        recent.left_out += u64::from(!is_new);
        is_new
    }

    /// When the next count of repetitions is due.
    fn next(&self) -> Option<Instant> {
        self.recent.values().filter(|it| it.left_out > 0).map(|it| it.until).min()
    }

    /// What was left out until now, and is to be logged.
    fn take(&mut self, now: Instant) -> Vec<Repeated> {
        let ended = self.recent.extract_if(|_, it| it.until <= now && it.left_out > 0);
        ended.map(|(_, it)| Repeated { times: it.left_out, what: it.message }).collect()
    }
}

/// The text of an event.
#[derive(Debug, Default)]
struct Said {
    message: String,
    fields: String,
}

impl Said {
    fn digest(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (&self.message, &self.fields).hash(&mut hasher);
        hasher.finish()
    }
}

impl Visit for Said {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        let text = if field.name() == "message" { &mut self.message } else { &mut self.fields };
        // A string takes whatever is written to it.
        let _ = write!(text, "{value:?} ");
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use tracing_subscriber::layer::SubscriberExt;

    use super::*;

    /// What a log is written to.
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

    fn logged(complain: impl FnOnce()) -> (Vec<String>, Arc<Mutex<Complaints>>) {
        let lines = Lines::default();
        let writer = lines.clone();
        let repeats = Repeats::default();
        // No thread: the test asks by itself.
        repeats.complaints.lock().unwrap().is_watched = true;
        let complaints = Arc::clone(&repeats.complaints);
        let format = tracing_subscriber::fmt::layer().with_writer(move || writer.clone());
        let subscriber = tracing_subscriber::registry().with(repeats).with(format);
        tracing::subscriber::with_default(subscriber, complain);
        let text = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
        (text.lines().map(str::to_owned).collect(), complaints)
    }

    #[test]
    fn the_same_is_logged_once_and_counted() {
        let (lines, complaints) = logged(|| {
            for _ in 0..1_000 {
                tracing::error!(dir = "/data", "the disk fails");
                tracing::info!("nothing is wrong");
            }
        });
        let errors = lines.iter().filter(|line| line.contains("the disk fails")).count();
        assert_eq!((errors, lines.len()), (1, 1_001));
        let mut complaints = complaints.lock().unwrap();
        assert_eq!(complaints.take(Instant::now()), []);
        let later = complaints.next().unwrap();
        let repeated = complaints.take(later);
        assert_eq!((repeated.len(), repeated[0].times), (1, 999));
        assert!(repeated[0].what.contains("the disk fails"));
        assert_eq!(complaints.next(), None);
    }

    #[test]
    fn the_same_of_many_things_is_logged_of_some() {
        let (lines, complaints) = logged(|| {
            for partition in 0..10_000 {
                tracing::warn!(partition, "it is offline");
            }
            tracing::warn!("something else");
        });
        assert_eq!(lines.len(), DIFFERENT_MAX + 1);
        let mut complaints = complaints.lock().unwrap();
        let later = complaints.next().unwrap();
        assert_eq!(complaints.take(later)[0].times, 10_000 - DIFFERENT_MAX as u64);
    }

    #[test]
    fn what_is_said_again_after_a_while_is_news() {
        let (_, complaints) = logged(|| tracing::warn!("again"));
        let mut complaints = complaints.lock().unwrap();
        let place = complaints.recent.keys().next().unwrap().clone();
        let until = complaints.recent[&place].until;
        let said = Said { message: "again ".to_owned(), fields: String::new() };
        assert!(complaints.admit(place.clone(), &said, until));
        assert!(!complaints.admit(place, &said, until));
    }
}
