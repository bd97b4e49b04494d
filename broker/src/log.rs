//! Logging setup.

use std::io::IsTerminal;
use std::sync::Arc;

use barnabas_runtime::loggers::{Levels, LogLevel, Loggers, ROOT};
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{fmt, reload};

use crate::cli::{LogArguments, LogFormat};
use crate::error::StartError;
use crate::repeats::RepeatFilter;

/// Installs a subscriber that logs to standard error, with reloadable levels.
pub(crate) fn start(arguments: &LogArguments) -> Result<Arc<Loggers>, StartError> {
    let targets: Targets = arguments
        .log
        .parse()
        .map_err(|error| StartError::LogFilter(arguments.log.clone(), format!("{error}")))?;
    let initial = levels(&targets);
    let terminal = std::io::stderr().is_terminal();
    let format = match arguments.log_format {
        Some(format) => format,
        None if terminal => LogFormat::Text,
        None => LogFormat::Json,
    };
    let (filter, handle) = reload::Layer::new(targets);
    let filtered = tracing_subscriber::registry().with(filter).with(RepeatFilter::default());
    let lines = fmt::layer().with_writer(std::io::stderr);
    match format {
        LogFormat::Text => filtered.with(lines.with_ansi(terminal)).init(),
        LogFormat::Json => filtered.with(lines.json().flatten_event(true)).init(),
    }
    Ok(Arc::new(Loggers::new(initial, move |levels| {
        if let Err(error) = handle.reload(filter_of(levels)) {
            tracing::error!(%error, "failed to change log levels");
        }
    })))
}

fn levels(targets: &Targets) -> Levels {
    let root = targets.default_level().unwrap_or(LevelFilter::OFF);
    let mut levels = Levels::from([(ROOT.to_owned(), level_of(root))]);
    levels.extend(targets.iter().map(|(target, filter)| (target.to_owned(), level_of(filter))));
    levels
}

fn filter_of(levels: &Levels) -> Targets {
    levels.iter().fold(Targets::new(), |targets, (name, level)| match name.as_str() {
        ROOT => targets.with_default(level_filter(*level)),
        target => targets.with_target(target, level_filter(*level)),
    })
}

const LEVELS: [(LogLevel, LevelFilter); 6] = [
    (LogLevel::Fatal, LevelFilter::OFF),
    (LogLevel::Error, LevelFilter::ERROR),
    (LogLevel::Warn, LevelFilter::WARN),
    (LogLevel::Info, LevelFilter::INFO),
    (LogLevel::Debug, LevelFilter::DEBUG),
    (LogLevel::Trace, LevelFilter::TRACE),
];

fn level_filter(level: LogLevel) -> LevelFilter {
    LEVELS.iter().find(|(entry, _)| *entry == level).map_or(LevelFilter::OFF, |(_, filter)| *filter)
}

fn level_of(filter: LevelFilter) -> LogLevel {
    LEVELS.iter().find(|(_, entry)| *entry == filter).map_or(LogLevel::Fatal, |(level, _)| *level)
}
