//! Converts between options and link definitions. No I/O.

use std::time::Duration;

use barnabas_metadata::link::{DesiredState, LinkDefinition, validate_name};
use clap::{Args, ValueEnum};

use crate::error::{Error, Result};
use crate::input::duration::duration;
use crate::input::{assignment, rate};
use crate::output::undo::Undo;

#[derive(Debug, Args)]
pub(crate) struct Create {
    /// Link name.
    pub name: String,
    #[command(flatten)]
    settings: Settings,
    /// Do not copy until `link resume`.
    #[arg(long)]
    paused: bool,
    /// Print the change without applying it.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct Update {
    /// Link name.
    #[arg(value_name = "LINK")]
    pub name: String,
    #[command(flatten)]
    settings: Settings,
    /// Remove a pattern of --topic (repeatable). Its copies stay read-only.
    #[arg(long, value_name = "PATTERN")]
    remove_topic: Vec<String>,
    /// Remove a pattern of --group (repeatable).
    #[arg(long, value_name = "PATTERN")]
    remove_group: Vec<String>,
    /// Remove a config of --set (repeatable).
    #[arg(long, value_name = "NAME")]
    unset: Vec<String>,
    /// Remove all values of an option (repeatable).
    #[arg(long, value_name = "OPTION", value_enum)]
    clear: Vec<Clearable>,
    /// Print the change without applying it.
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Args)]
struct Settings {
    /// Comma-separated addresses at which the brokers reach the source. A new link requires them.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    source_bootstrap: Vec<String>,
    /// Connect with the client properties in NAME.properties, in each broker's
    /// barnabas.link.credentials.dir (default: plaintext).
    #[arg(long, value_name = "NAME")]
    credentials: Option<String>,
    /// Topics to copy, with `*` for any text (repeatable). A new link requires one.
    #[arg(long, value_name = "PATTERN")]
    topic: Vec<String>,
    /// Topics to leave out (repeatable).
    #[arg(long, value_name = "PATTERN")]
    exclude_topic: Vec<String>,
    /// Groups whose offsets in the link's topics are copied (repeatable; default: `*`).
    #[arg(long, value_name = "PATTERN")]
    group: Vec<String>,
    /// Groups to leave out (repeatable).
    #[arg(long, value_name = "PATTERN")]
    exclude_group: Vec<String>,
    /// Topics whose copies delete what the source deletes, such as `*-repartition` (repeatable).
    #[arg(long, value_name = "PATTERN")]
    follow_log_start: Vec<String>,
    /// Set a topic config on all copies, instead of the source's value (repeatable).
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment::parse)]
    set: Vec<(String, String)>,
    /// Replication factor of new copies (default: the broker's default).
    #[arg(long, alias = "replication-factor")]
    replicas: Option<i16>,
    /// Maximum bytes per second that each broker copies, such as `50Mi`.
    #[arg(long, value_name = "RATE", value_parser = rate::parse)]
    throttle: Option<f64>,
    /// How long the source must be idle before a promotion (default: 10s).
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    quiet_period: Option<Duration>,
    /// Copy this config change of the source although it keeps less data (repeatable).
    /// `TOPIC:compaction=verified` accepts a verified first copy, and `GROUP:position=lost` a
    /// promotion after which a group may miss unread records.
    #[arg(long, value_name = "PATTERN:NAME=VALUE")]
    approve: Vec<String>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Clearable {
    Credentials,
    Topic,
    ExcludeTopic,
    Group,
    ExcludeGroup,
    FollowLogStart,
    Set,
    Replicas,
    Throttle,
    Approve,
}

impl Create {
    pub(super) fn definition(&self) -> Result<LinkDefinition> {
        validate_name(&self.name).map_err(Error::Usage)?;
        if self.settings.source_bootstrap.is_empty() || self.settings.topic.is_empty() {
            return Err(Error::Usage("a link requires --source-bootstrap and --topic".to_owned()));
        }
        let state = if self.paused { DesiredState::Paused } else { DesiredState::Mirroring };
        self.settings.add_to(LinkDefinition { state, ..LinkDefinition::default() })
    }
}

impl Update {
    pub(super) fn apply(&self, old: &LinkDefinition) -> Result<LinkDefinition> {
        let mut new = old.clone().with_explicit_groups();
        let absent = |name: &String| {
            Error::Usage(format!("the link has no entry {name}: see `barnabas link describe`"))
        };
        for (patterns, removed) in [
            (&mut new.topics.include, &self.remove_topic),
            (&mut new.groups.include, &self.remove_group),
        ] {
            if let Some(unknown) = removed.iter().find(|it| !patterns.contains(it)) {
                return Err(absent(unknown));
            }
            patterns.retain(|it| !removed.contains(it));
        }
        for name in &self.unset {
            new.topic_config.remove(name).ok_or_else(|| absent(name))?;
        }
        for option in &self.clear {
            match option {
                Clearable::Credentials => new.credentials = None,
                Clearable::Topic => new.topics.include.clear(),
                Clearable::ExcludeTopic => new.topics.exclude.clear(),
                Clearable::Group => new.groups.include.clear(),
                Clearable::ExcludeGroup => new.groups.exclude.clear(),
                Clearable::FollowLogStart => new.follow_log_start.clear(),
                Clearable::Set => new.topic_config.clear(),
                Clearable::Replicas => new.replication_factor = None,
                Clearable::Throttle => new.throttle_bytes_per_second = None,
                Clearable::Approve => new.approvals.clear(),
            }
        }
        self.settings.add_to(new)
    }
}

impl Settings {
    fn add_to(&self, mut link: LinkDefinition) -> Result<LinkDefinition> {
        if !self.source_bootstrap.is_empty() {
            link.bootstrap = self.source_bootstrap.iter().map(|it| it.trim().to_owned()).collect();
        }
        for (values, added) in [
            (&mut link.topics.include, &self.topic),
            (&mut link.topics.exclude, &self.exclude_topic),
            (&mut link.groups.include, &self.group),
            (&mut link.groups.exclude, &self.exclude_group),
            (&mut link.follow_log_start, &self.follow_log_start),
            (&mut link.approvals, &self.approve),
        ] {
            for value in added {
                if !values.contains(value) {
                    values.push(value.clone());
                }
            }
        }
        link.topic_config.extend(self.set.iter().cloned());
        link.credentials = self.credentials.clone().or(link.credentials);
        link.replication_factor = self.replicas.or(link.replication_factor);
        link.throttle_bytes_per_second =
            self.throttle.map(|it| it as u64).or(link.throttle_bytes_per_second);
        if let Some(period) = self.quiet_period {
            link.quiet_period_ms = i64::try_from(period.as_millis()).unwrap_or(i64::MAX);
        }
        let link = link.with_explicit_groups();
        link.validate().map_err(Error::Usage)?;
        Ok(link)
    }
}

/// Each option with the values that give this definition.
pub(super) fn options(link: &LinkDefinition) -> [(&'static str, Vec<String>); 12] {
    [
        ("source-bootstrap", link.bootstrap.clone()),
        ("credentials", Vec::from_iter(link.credentials.clone())),
        ("topic", link.topics.include.clone()),
        ("exclude-topic", link.topics.exclude.clone()),
        ("group", link.groups.include.clone()),
        ("exclude-group", link.groups.exclude.clone()),
        ("follow-log-start", link.follow_log_start.clone()),
        ("set", link.topic_config.iter().map(|(name, it)| format!("{name}={it}")).collect()),
        ("replicas", link.replication_factor.iter().map(ToString::to_string).collect()),
        ("throttle", link.throttle_bytes_per_second.iter().map(ToString::to_string).collect()),
        ("quiet-period", vec![format!("{}ms", link.quiet_period_ms)]),
        ("approve", link.approvals.clone()),
    ]
}

/// Adds the options that turn the definition `from` into `to`.
pub(super) fn with_difference(mut undo: Undo, from: &LinkDefinition, to: &LinkDefinition) -> Undo {
    for ((name, old), (_, new)) in options(from).into_iter().zip(options(to)) {
        if old != new {
            if !old.is_empty() && Clearable::from_str(name, false).is_ok() {
                undo = undo.option("clear", name);
            }
            undo = new.iter().fold(undo, |undo, value| undo.option(name, value));
        }
    }
    undo
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::arguments::{Arguments, Command};
    use crate::commands::link::LinkCommand;

    fn run(line: &str, old: &LinkDefinition) -> Result<LinkDefinition> {
        let words = ["barnabas", "link"].into_iter().chain(line.split(' '));
        match Arguments::try_parse_from(words).unwrap().command {
            Command::Link(LinkCommand::Create(it)) => it.definition(),
            Command::Link(LinkCommand::Update(it)) => it.apply(old),
            other => panic!("{other:?}"),
        }
    }

    fn created() -> LinkDefinition {
        let line = "create old --source-bootstrap a:1,b:2 --topic a --group g --throttle 1Ki";
        run(line, &LinkDefinition::default()).unwrap()
    }

    #[test]
    fn stores_all_groups_unless_some_are_selected() {
        for (line, expected) in [
            ("create old --source-bootstrap a:1 --topic a", "*"),
            ("update old --clear group", "*"),
            ("update old --topic b", "g"),
        ] {
            assert_eq!(run(line, &created()).unwrap().groups.include, [expected], "{line}");
        }
    }

    #[test]
    fn undo_restores_definition() {
        let line = "update old --topic b --topic a --remove-group g --group f --clear throttle \
                    --source-bootstrap c:3 --credentials x --exclude-topic c --exclude-group h \
                    --follow-log-start b --set retention.ms=5 --quiet-period 1m --replicas 2 \
                    --approve a:retention.ms=1";
        let (old, new) = (created(), run(line, &created()).unwrap());
        assert_eq!(new.topics.include, ["a", "b"]);
        assert_eq!((new.throttle_bytes_per_second, new.quiet_period_ms), (None, 60_000));
        for (from, to) in [(&new, &old), (&old, &new)] {
            let undo = with_difference(Undo::new("update").argument("old"), from, to);
            assert_eq!(run(&undo.render(&[]), from).unwrap(), *to);
        }
    }

    #[test]
    fn rejects_invalid_definitions() {
        for line in [
            "create old --topic a",
            "create ../old --source-bootstrap a:1 --topic a",
            "update old --remove-topic a",
            "update old --remove-group other",
            "update old --unset retention.ms",
            "update old --topic (a|b)",
            "update old --approve retention.ms",
            "update old --throttle 0.5",
        ] {
            assert_eq!(run(line, &created()).unwrap_err().exit_code(), 2, "{line}");
        }
    }
}
