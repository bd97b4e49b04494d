//! Log levels of this process, which can change while it runs (KIP-412). They last as long as it
//! does.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Formatter};
use std::sync::Mutex;

use crate::Unpoisoned;

/// The logger whose level counts where no other one is set, as Kafka calls it.
pub const ROOT: &str = "root";

/// Parts of the program whose level can be set: a crate or module, with everything below it.
const PARTS: &[&str] = &[
    "barnabas_broker",
    "barnabas_client",
    "barnabas_coordinators",
    "barnabas_http",
    "barnabas_metadata_log",
    "barnabas_metrics",
    "barnabas_net",
    "barnabas_oauth",
    "barnabas_partitions",
    "barnabas_server",
    "barnabas_server::api",
    "barnabas_server::audit",
    "barnabas_server::cluster_events",
    "barnabas_server::config",
    "barnabas_server::controller_link",
    "barnabas_server::creation",
    "barnabas_server::follower",
    "barnabas_server::lag",
    "barnabas_server::lifecycle",
    "barnabas_server::producer_ids",
    "barnabas_server::share_states",
    "barnabas_server::telemetry",
    "barnabas_server::tls",
    "barnabas_storage",
    "barnabas_tls",
];

/// Parts with the names that they had before: these can still be set, and count for what they stood
/// for.
const FORMER: &[(&str, &str)] = &[
    ("barnabas_client", "barnabas_server::peer"),
    ("barnabas_coordinators", "barnabas_server::coordinator"),
    ("barnabas_metrics", "barnabas_server::metrics"),
    ("barnabas_net", "barnabas_server::net"),
    ("barnabas_partitions", "barnabas_server::partition"),
    ("barnabas_server::follower", "barnabas_server::replica"),
    ("barnabas_server::metadata_log", "barnabas_server::raft"),
    // Entries apply in order, so this one also inherits the level of the previous one.
    ("barnabas_metadata_log", "barnabas_server::metadata_log"),
    ("barnabas_oauth::issuer", "barnabas_server::issuer"),
    ("barnabas_oauth::own_token", "barnabas_server::own_token"),
    ("barnabas_oauth::token_keys", "barnabas_server::token_keys"),
];

/// Kafka's log levels, the quietest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    /// Nothing: what is fatal is said when the process ends.
    Fatal,
    /// What failed.
    Error,
    /// What an administrator should look at.
    Warn,
    /// What happens rarely.
    Info,
    /// What happens often.
    Debug,
    /// Everything.
    Trace,
}

impl LogLevel {
    /// All, by name.
    pub const NAMES: [(&str, Self); 6] = [
        ("DEBUG", Self::Debug),
        ("ERROR", Self::Error),
        ("FATAL", Self::Fatal),
        ("INFO", Self::Info),
        ("TRACE", Self::Trace),
        ("WARN", Self::Warn),
    ];

    /// The level of a name, which is in upper case.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::NAMES.iter().find(|(known, _)| *known == name).map(|(_, level)| *level)
    }

    /// The name of the level in upper case, as `from_name` accepts it.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES.iter().find(|(_, level)| *level == self).map_or("", |(name, _)| name)
    }
}

/// Levels by logger; a logger without one has that of the closest above it.
pub type Levels = BTreeMap<String, LogLevel>;

type Apply = Box<dyn Fn(&Levels) + Send + Sync>;

/// The loggers of a process.
pub struct Loggers {
    /// What the process was started with; [`ROOT`] is always there.
    started: Levels,
    changed: Mutex<Levels>,
    apply: Apply,
}

impl Loggers {
    /// Loggers with these levels. `apply` makes levels count, all of them at once.
    #[must_use]
    pub fn new(mut started: Levels, apply: impl Fn(&Levels) + Send + Sync + 'static) -> Self {
        started.entry(ROOT.to_owned()).or_insert(LogLevel::Fatal);
        let loggers = Self { started, changed: Mutex::default(), apply: Box::new(apply) };
        loggers.change([]);
        loggers
    }

    /// Whether the level of this logger can be set.
    #[must_use]
    pub fn exists(&self, name: &str) -> bool {
        names().any(|known| known == name) || self.started.contains_key(name)
    }

    /// Every logger with the level that counts for it, in name order.
    #[must_use]
    pub fn all(&self) -> Levels {
        let levels = self.levels(&self.changed.lock().unpoisoned());
        let names = names().chain(self.started.keys().map(String::as_str));
        names.map(|name| (name.to_owned(), effective(&levels, name))).collect()
    }

    /// Sets levels; none takes a logger back to what it was started with.
    pub fn change<'a>(&self, changes: impl IntoIterator<Item = (&'a str, Option<LogLevel>)>) {
        let mut changed = self.changed.lock().unpoisoned();
        for (name, level) in changes {
            match level {
                Some(level) => changed.insert(name.to_owned(), level),
                None => changed.remove(name),
            };
        }
        (self.apply)(&self.levels(&changed));
    }

    fn levels(&self, changed: &Levels) -> Levels {
        let mut levels = self.started.clone();
        levels.extend(changed.clone());
        for (name, former) in FORMER {
            // The more specific one counts, and the part's own name before its former one.
            let (own, before) = (closest(&levels, name), closest(&levels, former));
            if let Some((length, level)) = before
                && !levels.contains_key(*name)
                && own.is_none_or(|(own, _)| specificity(former, length) > specificity(name, own))
            {
                levels.insert((*name).to_owned(), level);
            }
            // A filter may also name a submodule by its former path.
            for (target, level) in levels.clone() {
                if let Some(rest) = target.strip_prefix(former).filter(|it| it.starts_with("::")) {
                    levels.entry(format!("{name}{rest}")).or_insert(level);
                }
            }
        }
        levels
    }
}

impl Default for Loggers {
    /// Those of a process that logs nothing.
    fn default() -> Self {
        Self::new(Levels::new(), |_| {})
    }
}

impl Debug for Loggers {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Loggers").field("levels", &self.all()).finish_non_exhaustive()
    }
}

fn names<'a>() -> impl Iterator<Item = &'a str> {
    PARTS.iter().copied().chain(FORMER.iter().map(|(_, former)| *former))
}

/// Ranks a filter that matches the first `length` bytes of `name`. Whole crate names rank equally,
/// regardless of their length.
fn specificity(name: &str, length: usize) -> (bool, usize) {
    let crate_length = name.find("::").unwrap_or(name.len());
    length.checked_sub(crate_length).map_or((false, length), |rest| (true, rest))
}

fn effective(levels: &Levels, name: &str) -> LogLevel {
    let closest = closest(levels, name).map(|(_, level)| level);
    closest.or(levels.get(ROOT).copied()).unwrap_or(LogLevel::Fatal)
}

/// The level of the logger itself, or of the closest above it but for [`ROOT`], and the length of
/// the name that has it.
fn closest(levels: &Levels, name: &str) -> Option<(usize, LogLevel)> {
    let above = levels.iter().filter(|(known, _)| name.starts_with(known.as_str()));
    above.map(|(known, level)| (known.len(), *level)).max_by_key(|(length, _)| *length)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;
    use std::sync::Arc;

    use super::*;

    #[test]
    fn a_logger_has_the_level_of_the_closest_above_it() {
        let started = [(ROOT, LogLevel::Warn), ("barnabas_broker", LogLevel::Info)];
        let started = started.map(|(name, level)| (name.to_owned(), level)).into();
        let loggers = Loggers::new(started, |_| {});
        let level = |name: &str| loggers.all()[name];
        assert_eq!(level("barnabas_server::net"), LogLevel::Warn);
        let debug = Some(LogLevel::Debug);
        loggers.change([("barnabas_server", debug), ("barnabas_broker", debug)]);
        assert_eq!(level("barnabas_server::net"), LogLevel::Debug);
        assert_eq!(level("barnabas_storage"), LogLevel::Warn);
        loggers.change([("barnabas_server", None), ("barnabas_broker", None)]);
        assert_eq!(level("barnabas_server::net"), LogLevel::Warn);
        assert_eq!(level("barnabas_broker"), LogLevel::Info);
    }

    #[test]
    fn the_former_name_of_a_crate_counts_where_its_own_has_no_level() {
        let applied = Arc::new(Mutex::new(Levels::new()));
        let held = Arc::clone(&applied);
        let loggers = Loggers::new(Levels::new(), move |levels| {
            levels.clone_into(&mut held.lock().unwrap());
        });
        let level = |name: &str| effective(&applied.lock().unwrap(), name);
        for (name, former) in FORMER {
            loggers.change([("barnabas_server", Some(LogLevel::Warn))]);
            assert_eq!(level(name), LogLevel::Warn, "{name}");
            loggers.change([(*former, Some(LogLevel::Debug))]);
            assert_eq!((level(name), loggers.all()[*former]), (LogLevel::Debug, LogLevel::Debug));
            loggers.change([(*name, Some(LogLevel::Info))]);
            assert_eq!(level(name), LogLevel::Info, "{name}");
            loggers.change([(*name, None), (*former, None)]);
        }
    }

    #[test]
    fn filters_with_former_module_paths_apply_to_moved_modules() {
        for (filter, target) in [
            ("barnabas_server::raft", "barnabas_metadata_log::thread"),
            ("barnabas_server::metadata_log::thread", "barnabas_metadata_log::thread"),
            ("barnabas_server::token_keys::file", "barnabas_oauth::token_keys::file"),
            ("barnabas_oauth", "barnabas_oauth::issuer"),
        ] {
            let started = [("barnabas_server", LogLevel::Warn), (filter, LogLevel::Debug)];
            let started = started.map(|(name, level)| (name.to_owned(), level)).into();
            let levels = Loggers::new(started, |_| {}).levels(&Levels::new());
            assert_eq!(effective(&levels, target), LogLevel::Debug, "{filter}");
        }
    }

    #[test]
    fn whatever_logs_has_a_logger() {
        let mut found =
            BTreeSet::from(["barnabas_broker".to_owned(), "barnabas_server".to_owned()]);
        let layers = Path::new("../..").read_dir().expect("readable");
        let layers = layers.map(|layer| layer.expect("readable").path()).filter(|it| it.is_dir());
        for entry in layers.flat_map(|layer| layer.read_dir().expect("readable")) {
            let path = entry.expect("readable").path();
            match path.file_name().and_then(|name| name.to_str()).expect("a name") {
                // They are part of no node.
                "fuzz" | "sim" => {}
                "server" => {
                    for entry in path.join("src").read_dir().expect("readable") {
                        let path = entry.expect("readable").path();
                        let module = path.file_stem().and_then(|stem| stem.to_str());
                        if logs(&path) {
                            found.insert(format!("barnabas_server::{}", module.expect("a name")));
                        }
                    }
                }
                name if logs(&path.join("src")) => {
                    found.insert(format!("barnabas_{}", name.replace('-', "_")));
                }
                _ => {}
            }
        }
        assert_eq!(found, PARTS.iter().copied().map(str::to_owned).collect());
    }

    /// Whether something is logged in a file, or anywhere in a folder.
    fn logs(path: &Path) -> bool {
        if path.is_dir() {
            let mut entries = path.read_dir().expect("readable");
            return entries.any(|entry| logs(&entry.expect("readable").path()));
        }
        // This test names what it looks for.
        !path.ends_with("loggers.rs")
            && std::fs::read_to_string(path).expect("text").contains("tracing::")
    }
}
