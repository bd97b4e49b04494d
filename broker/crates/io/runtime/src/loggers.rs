//! Log levels that can be changed at runtime (KIP-412). Changes do not survive a restart.

use std::collections::BTreeMap;
use std::fmt::{self, Debug, Formatter};
use std::sync::Mutex;

use crate::Unpoisoned;

/// Kafka's name for the logger that supplies the default level.
pub const ROOT: &str = "root";

/// Configurable loggers. Each is a crate or module, including its submodules.
const LOGGERS: &[&str] = &[
    "barnabas_backups",
    "barnabas_broker",
    "barnabas_client",
    "barnabas_cloud_stores",
    "barnabas_console",
    "barnabas_coordinators",
    "barnabas_http",
    "barnabas_http_api",
    "barnabas_links",
    "barnabas_metadata_log",
    "barnabas_metrics",
    "barnabas_net",
    "barnabas_oauth",
    "barnabas_partitions",
    "barnabas_registry_api",
    "barnabas_remote_reads",
    "barnabas_rest_proxy",
    "barnabas_restore",
    "barnabas_runtime",
    "barnabas_server",
    "barnabas_server::api",
    "barnabas_server::audit",
    "barnabas_server::cluster_events",
    "barnabas_server::config",
    "barnabas_server::controller_link",
    "barnabas_server::creation",
    "barnabas_server::follower",
    "barnabas_server::http_api",
    "barnabas_server::lag",
    "barnabas_server::lifecycle",
    "barnabas_server::links",
    "barnabas_server::producer_ids",
    "barnabas_server::share_states",
    "barnabas_server::telemetry",
    "barnabas_server::tls",
    "barnabas_storage",
    "barnabas_tiered_storage",
    "barnabas_tls",
];

/// Pairs of current and former logger names. Former names remain valid as aliases.
const FORMER_NAMES: &[(&str, &str)] = &[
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
    /// Disables logging. Fatal errors are printed when the process exits.
    Fatal,
    /// Failures.
    Error,
    /// Conditions that need an administrator's attention.
    Warn,
    /// Infrequent events.
    Info,
    /// Frequent events.
    Debug,
    /// Everything.
    Trace,
}

impl LogLevel {
    /// All levels, sorted by name.
    pub const NAMES: [(&str, Self); 6] = [
        ("DEBUG", Self::Debug),
        ("ERROR", Self::Error),
        ("FATAL", Self::Fatal),
        ("INFO", Self::Info),
        ("TRACE", Self::Trace),
        ("WARN", Self::Warn),
    ];

    /// Parses an upper-case level name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::NAMES.iter().find(|(candidate, _)| *candidate == name).map(|(_, level)| *level)
    }

    /// The name of the level in upper case, as `from_name` accepts it.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES.iter().find(|(_, level)| *level == self).map_or("", |(name, _)| name)
    }
}

/// Levels by logger. An unlisted logger inherits the level of its closest ancestor.
pub type Levels = BTreeMap<String, LogLevel>;

type Apply = Box<dyn Fn(&Levels) + Send + Sync>;

/// The loggers of a process.
pub struct Loggers {
    /// The levels at startup. Always includes [`ROOT`].
    initial: Levels,
    changed: Mutex<Levels>,
    apply: Apply,
}

impl Loggers {
    /// Creates loggers with initial levels. `apply` installs the full set of levels after each
    /// change.
    #[must_use]
    pub fn new(mut initial: Levels, apply: impl Fn(&Levels) + Send + Sync + 'static) -> Self {
        initial.entry(ROOT.to_owned()).or_insert(LogLevel::Fatal);
        let loggers = Self { initial, changed: Mutex::default(), apply: Box::new(apply) };
        loggers.change([]);
        loggers
    }

    /// Whether the level of this logger can be set.
    #[must_use]
    pub fn exists(&self, name: &str) -> bool {
        names().any(|candidate| candidate == name) || self.initial.contains_key(name)
    }

    /// Returns the effective level of every logger, sorted by name.
    #[must_use]
    pub fn all(&self) -> Levels {
        let levels = self.levels(&self.changed.lock().unpoisoned());
        let names = names().chain(self.initial.keys().map(String::as_str));
        names.map(|name| (name.to_owned(), effective(&levels, name))).collect()
    }

    /// Sets levels. `None` resets a logger to its initial level.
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
        let mut levels = self.initial.clone();
        levels.extend(changed.clone());
        for (name, former) in FORMER_NAMES {
            // The more specific filter wins. On a tie, the current name wins.
            let (current, before) = (closest(&levels, name), closest(&levels, former));
            if let Some((length, level)) = before
                && !levels.contains_key(*name)
                && current.is_none_or(|(current, _)| {
                    specificity(former, length) > specificity(name, current)
                })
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
    /// Disables all logging.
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
    LOGGERS.iter().copied().chain(FORMER_NAMES.iter().map(|(_, former)| *former))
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

/// Returns the name length and level of the closest configured logger, excluding [`ROOT`].
fn closest(levels: &Levels, name: &str) -> Option<(usize, LogLevel)> {
    let ancestors = levels.iter().filter(|(candidate, _)| name.starts_with(candidate.as_str()));
    ancestors.map(|(candidate, level)| (candidate.len(), *level)).max_by_key(|(length, _)| *length)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;
    use std::sync::Arc;

    use super::*;

    #[test]
    fn logger_inherits_level_of_closest_ancestor() {
        let initial = [(ROOT, LogLevel::Warn), ("barnabas_broker", LogLevel::Info)];
        let initial = initial.map(|(name, level)| (name.to_owned(), level)).into();
        let loggers = Loggers::new(initial, |_| {});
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
    fn former_name_applies_unless_current_name_is_set() {
        let applied = Arc::new(Mutex::new(Levels::new()));
        let captured = Arc::clone(&applied);
        let loggers = Loggers::new(Levels::new(), move |levels| {
            levels.clone_into(&mut captured.lock().unwrap());
        });
        let level = |name: &str| effective(&applied.lock().unwrap(), name);
        for (name, former) in FORMER_NAMES {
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
            let initial = [("barnabas_server", LogLevel::Warn), (filter, LogLevel::Debug)];
            let initial = initial.map(|(name, level)| (name.to_owned(), level)).into();
            let levels = Loggers::new(initial, |_| {}).levels(&Levels::new());
            assert_eq!(effective(&levels, target), LogLevel::Debug, "{filter}");
        }
    }

    #[test]
    fn every_logging_module_has_a_logger() {
        let mut found =
            BTreeSet::from(["barnabas_broker".to_owned(), "barnabas_server".to_owned()]);
        let layers = Path::new("../..").read_dir().expect("source directory should be readable");
        let layers = layers
            .map(|layer| layer.expect("source directory should be readable").path())
            .filter(|it| it.is_dir());
        for entry in
            layers.flat_map(|layer| layer.read_dir().expect("source directory should be readable"))
        {
            let path = entry.expect("source directory should be readable").path();
            match path
                .file_name()
                .and_then(|name| name.to_str())
                .expect("file name should be UTF-8")
            {
                // These crates are not linked into the broker.
                "fuzz" | "sim" => {}
                "server" => {
                    for entry in
                        path.join("src").read_dir().expect("source directory should be readable")
                    {
                        let path = entry.expect("source directory should be readable").path();
                        let module = path.file_stem().and_then(|stem| stem.to_str());
                        if logs(&path) {
                            found.insert(format!(
                                "barnabas_server::{}",
                                module.expect("file name should be UTF-8")
                            ));
                        }
                    }
                }
                name if path.is_dir() && logs(&path.join("src")) => {
                    found.insert(format!("barnabas_{}", name.replace('-', "_")));
                }
                _ => {}
            }
        }
        assert_eq!(found, LOGGERS.iter().copied().map(str::to_owned).collect());
    }

    /// Whether the file or directory contains a logging call.
    fn logs(path: &Path) -> bool {
        if path.is_dir() {
            let mut entries = path.read_dir().expect("source directory should be readable");
            return entries
                .any(|entry| logs(&entry.expect("source directory should be readable").path()));
        }
        // This file contains the search string itself.
        !path.ends_with("loggers.rs")
            && std::fs::read_to_string(path)
                .expect("source file should be UTF-8")
                .contains("tracing::")
    }
}
