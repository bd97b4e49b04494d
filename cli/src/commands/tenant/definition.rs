//! Converts between flags and a tenant's definition.

use barnabas_crds::quantity::{self, Quantity};
use barnabas_crds::tenant::allowed_config;
use barnabas_metadata::config::{ConfigType, Scope, lookup};
use barnabas_metadata::tenant::{Limit, Tenant, TenantOption, TopicPolicy};
use clap::Args;

use crate::admin::acls;
use crate::error::{Error, Result};
use crate::input::assignment;
use crate::input::suggestion::did_you_mean;
use crate::output::undo::Undo;

const CONFIGS: &str = "allowed-configs";
const MIN_REPLICAS: &str = "min-replicas";
const MAX_REPLICAS: &str = "max-replicas";
const BROKERS: &str = "allowed-brokers";
const DEFAULT_BROKERS: &str = "default-brokers";
/// The flags of the topic rules.
const RULES: [&str; 5] = [CONFIGS, MIN_REPLICAS, MAX_REPLICAS, BROKERS, DEFAULT_BROKERS];
/// The flags of the options.
const OPTIONS: [(&str, TenantOption); 2] = [
    ("allow-broker-configs", TenantOption::AllowBrokerConfigs),
    ("expire-transactional-ids", TenantOption::ExpireTransactionalIds),
];
/// Stands for the empty prefix, which an unset shell variable must not yield.
const EVERY_NAME: &str = "*";
/// Stands for the empty list.
const NONE: &str = "none";

type Parsed<T> = std::result::Result<T, String>;

#[derive(Debug, Default, PartialEq, Args)]
pub(crate) struct Definition {
    /// Principal whose traffic counts (repeatable): `alice`, `shop.*` for a prefix, or
    /// `Group:oauth:PROVIDER:NAME`.
    #[arg(long, value_parser = principal)]
    principal: Vec<String>,
    /// Prefix of topics, schema subjects, groups and transactional IDs (repeatable). `*` alone
    /// matches every name.
    #[arg(long, value_parser = prefix)]
    prefix: Vec<String>,
    /// Prefix of topics and schema subjects only (repeatable).
    #[arg(long, value_name = "PREFIX", value_parser = prefix)]
    topic_prefix: Vec<String>,
    /// Prefix of groups and transactional IDs only (repeatable).
    #[arg(long, value_name = "PREFIX", value_parser = prefix)]
    group_prefix: Vec<String>,
    /// Limit (repeatable). Cluster-wide: `topics`, `partitions`, `storedBytes`, `groups`,
    /// `transactionalIds`, `schemas`, and for retention configs `storageBytes` and
    /// `remoteStorageBytes`. Per broker: `sharedProducerByteRate`, `sharedConsumerByteRate`,
    /// `sharedRequestPercentage`, `connections` and `producerIdRate`. Values accept units, such as
    /// `10Gi`.
    #[arg(long, value_name = "NAME=VALUE", value_delimiter = ',', value_parser = limit)]
    limit: Vec<(Limit, u64)>,
    /// Comma-separated configs that topics may set, or `none`. Replaces the current list. An
    /// integer config can have bounds, such as `segment.bytes=50Mi..` or
    /// `retention.ms=..604800000`.
    #[arg(long, value_name = "NAMES", value_parser = configs)]
    allowed_configs: Option<List<String>>,
    /// Lowest replication factor.
    #[arg(long, value_name = "COUNT")]
    min_replicas: Option<i16>,
    /// Highest replication factor.
    #[arg(long, value_name = "COUNT")]
    max_replicas: Option<i16>,
    /// Comma-separated brokers that may get new replicas.
    #[arg(long, value_name = "IDS", value_parser = brokers)]
    allowed_brokers: Option<List<i32>>,
    /// Comma-separated brokers for topics without a manual assignment.
    #[arg(long, value_name = "IDS", value_parser = brokers)]
    default_brokers: Option<List<i32>>,
    /// Let the principals read the few broker configs that ksqlDB needs.
    #[arg(long)]
    allow_broker_configs: bool,
    /// At the limit `transactionalIds`, delete the IDs that have been idle longest, after at least
    /// `transaction.max.timeout.ms`.
    #[arg(long)]
    expire_transactional_ids: bool,
}

#[derive(Debug, Default, PartialEq, Args)]
pub(crate) struct Alteration {
    #[command(flatten)]
    definition: Definition,
    /// Principal to remove (repeatable).
    #[arg(long, value_name = "PRINCIPAL", value_parser = principal)]
    remove_principal: Vec<String>,
    /// Topic or group prefix to remove (repeatable).
    #[arg(long, value_name = "PREFIX", value_parser = prefix)]
    remove_prefix: Vec<String>,
    /// Limit, topic rule or option to remove (repeatable), such as `partitions` or `min-replicas`.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = setting)]
    unset: Vec<String>,
    /// Remove everything that the other flags do not specify.
    #[arg(long, conflicts_with_all = ["remove_principal", "remove_prefix", "unset"])]
    replace: bool,
}

/// The value of one flag. clap would take a `Vec` for a repeated flag.
#[derive(Clone, Debug, PartialEq)]
struct List<T>(Vec<T>);

impl Definition {
    /// Applies the flags and validates the result.
    pub(super) fn add_to(&self, mut tenant: Tenant) -> Result<Tenant> {
        add(&mut tenant.principals, &self.principal);
        add(&mut tenant.topic_prefixes, &self.prefix);
        add(&mut tenant.topic_prefixes, &self.topic_prefix);
        add(&mut tenant.group_prefixes, &self.prefix);
        add(&mut tenant.group_prefixes, &self.group_prefix);
        tenant.limits.extend(self.limit.iter().copied());
        if let Some((limit, _)) = self.limit.iter().find(|it| tenant.limit(it.0) != Some(it.1)) {
            return Err(Error::Usage(format!("{} is repeated: specify one value", limit.key())));
        }
        let options = &mut tenant.options;
        options.extend(self.allow_broker_configs.then_some(TenantOption::AllowBrokerConfigs));
        options
            .extend(self.expire_transactional_ids.then_some(TenantOption::ExpireTransactionalIds));
        let old = tenant.policy;
        tenant.policy = TopicPolicy {
            configs: self.allowed_configs.clone().map(|it| it.0).or(old.configs),
            min_replicas: self.min_replicas.or(old.min_replicas),
            max_replicas: self.max_replicas.or(old.max_replicas),
            brokers: self.allowed_brokers.clone().map(|it| it.0).or(old.brokers),
            default_brokers: self.default_brokers.clone().map(|it| it.0).or(old.default_brokers),
            ..old
        };
        tenant.validate().map_err(|error| Error::Usage(error.to_string()))?;
        Ok(tenant)
    }
}

impl Alteration {
    /// Applies the removals, then the additions. Keeps the fields that only the operator sets.
    pub(super) fn apply(&self, old: &Tenant) -> Result<Tenant> {
        if *self == Self::default() {
            let text = "nothing to change: see `barnabas tenant alter --help`";
            return Err(Error::Usage(text.to_owned()));
        }
        let prefixes = [old.topic_prefixes.as_slice(), old.group_prefixes.as_slice()].concat();
        check_listed(old, &self.remove_principal, &old.principals)?;
        check_listed(old, &self.remove_prefix, &prefixes)?;
        let keeps =
            |removed: &[String], name: &str| !self.replace && removed.iter().all(|it| it != name);
        let mut new = old.clone();
        new.principals.retain(|it| keeps(&self.remove_principal, it));
        new.topic_prefixes.retain(|it| keeps(&self.remove_prefix, it));
        new.group_prefixes.retain(|it| keeps(&self.remove_prefix, it));
        new.limits.retain(|limit, _| keeps(&self.unset, limit.key()));
        new.policy.configs.take_if(|_| !keeps(&self.unset, CONFIGS));
        new.policy.min_replicas.take_if(|_| !keeps(&self.unset, MIN_REPLICAS));
        new.policy.max_replicas.take_if(|_| !keeps(&self.unset, MAX_REPLICAS));
        new.policy.brokers.take_if(|_| !keeps(&self.unset, BROKERS));
        new.policy.default_brokers.take_if(|_| !keeps(&self.unset, DEFAULT_BROKERS));
        for (_, option) in OPTIONS.iter().filter(|(flag, _)| !keeps(&self.unset, flag)) {
            new.options.remove(option);
        }
        self.definition.add_to(new)
    }
}

/// Appends the name and the flags that define `tenant`.
pub(super) fn with_definition(undo: Undo, tenant: &Tenant) -> Undo {
    let limits = tenant.limits.iter().map(|(limit, value)| format!("{}={value}", limit.key()));
    let lists = [
        ("principal", tenant.principals.clone()),
        ("topic-prefix", shown_prefixes(&tenant.topic_prefixes)),
        ("group-prefix", shown_prefixes(&tenant.group_prefixes)),
        ("limit", limits.collect::<Vec<_>>()),
    ];
    let options =
        lists.into_iter().flat_map(|(flag, all)| all.into_iter().map(move |it| (flag, it)));
    let undo = option_flags(tenant).fold(undo.argument(&tenant.name), Undo::flag);
    let options = options.chain(topic_rules(&tenant.policy));
    options.fold(undo, |undo, (flag, value)| undo.option(flag, value))
}

/// The flags and values of the topic rules and options that are set.
pub(super) fn rules(tenant: &Tenant) -> impl Iterator<Item = (&'static str, String)> {
    let options = option_flags(tenant).map(|flag| (flag, true.to_string()));
    topic_rules(&tenant.policy).into_iter().chain(options)
}

fn option_flags(tenant: &Tenant) -> impl Iterator<Item = &'static str> {
    OPTIONS.into_iter().filter_map(|(flag, option)| tenant.has(option).then_some(flag))
}

fn topic_rules(policy: &TopicPolicy) -> Vec<(&'static str, String)> {
    let all = [
        (CONFIGS, policy.configs.as_deref().map(joined)),
        (MIN_REPLICAS, policy.min_replicas.map(|it| it.to_string())),
        (MAX_REPLICAS, policy.max_replicas.map(|it| it.to_string())),
        (BROKERS, policy.brokers.as_deref().map(joined)),
        (DEFAULT_BROKERS, policy.default_brokers.as_deref().map(joined)),
    ];
    all.into_iter().filter_map(|(flag, value)| Some((flag, value?))).collect()
}

pub(super) fn shown_prefixes(all: &[String]) -> Vec<String> {
    all.iter().map(|it| if it.is_empty() { EVERY_NAME.to_owned() } else { it.clone() }).collect()
}

fn joined<T: ToString>(items: &[T]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    if items.is_empty() { NONE.to_owned() } else { items.join(",") }
}

fn add(list: &mut Vec<String>, items: &[String]) {
    for item in items {
        if !list.contains(item) {
            list.push(item.clone());
        }
    }
}

fn check_listed(tenant: &Tenant, removed: &[String], listed: &[String]) -> Result<()> {
    let Some(missing) = removed.iter().find(|it| !listed.contains(it)) else { return Ok(()) };
    let hint = did_you_mean(missing, &listed.iter().map(String::as_str).collect::<Vec<_>>());
    Err(Error::NotFound(format!(
        "tenant {} does not list {missing:?}{hint}: see `barnabas tenant describe`",
        tenant.name
    )))
}

fn principal(text: &str) -> Parsed<String> {
    // Certificate subjects and group names can contain commas.
    if (text.contains(',') && !text.contains(['=', ':'])) || text.contains(",User:") {
        return Err("repeat the flag for each principal".to_owned());
    }
    Ok(acls::principal(text))
}

fn prefix(text: &str) -> Parsed<String> {
    if text == EVERY_NAME {
        return Ok(String::new());
    }
    if text.is_empty() || text.contains(['*', ',']) || text.trim() != text {
        return Err("expected one prefix without wildcards, such as `shop.`".to_owned());
    }
    Ok(text.to_owned())
}

fn limit(text: &str) -> Parsed<(Limit, u64)> {
    let (name, value) = assignment::parse(text)?;
    let limit =
        Limit::from_key(&name).ok_or_else(|| unknown(&name, &Limit::ALL.map(Limit::key)))?;
    let value = amount(value.trim()).ok_or(
        "expected an integer or a quantity, such as 50, 500M or 1.5Ti (to remove a limit, use \
         `barnabas tenant alter --unset`)",
    )?;
    Ok((limit, value))
}

/// Parses a quantity as in a KafkaTenant, or as in `barnabas quota` (`5K`, `1GiB`).
fn amount(text: &str) -> Option<u64> {
    let text = text.strip_suffix('B').unwrap_or(text);
    // `500m` and `1.000` would become far lower limits than intended.
    let is_fraction = text.contains('.') && text.ends_with(|it: char| it.is_ascii_digit());
    if is_fraction || text.contains(['m', '-']) {
        return None;
    }
    let text = text.strip_suffix('K').map_or_else(|| text.to_owned(), |it| format!("{it}k"));
    quantity::bytes(&Quantity(text)).filter(|it| i64::try_from(*it).is_ok())
}

fn setting(name: &str) -> Parsed<String> {
    let known = [&Limit::ALL.map(Limit::key)[..], &RULES, &OPTIONS.map(|(flag, _)| flag)].concat();
    if known.contains(&name) { Ok(name.to_owned()) } else { Err(unknown(name, &known)) }
}

fn unknown(name: &str, known: &[&str]) -> String {
    format!("unknown name{}: expected one of {}", did_you_mean(name, known), known.join(", "))
}

fn configs(text: &str) -> Parsed<List<String>> {
    list(text, |entry| {
        let name = entry.split_once('=').map_or(entry, |(name, _)| name);
        let config = lookup(Scope::Topic, name).map_err(|error| error.to_string())?;
        if name != entry && !matches!(config.config_type, ConfigType::Int | ConfigType::Long) {
            return Err(format!("{name} is not an integer: remove its bounds"));
        }
        allowed_config(entry)
            .ok_or_else(|| format!("expected {name}=MIN..MAX, with integers such as 60000 or 1Gi"))
    })
}

fn brokers(text: &str) -> Parsed<List<i32>> {
    list(text, |id| {
        let id = id.parse::<i32>().ok().filter(|id| *id >= 0);
        id.ok_or_else(|| "expected broker IDs, such as 1,2,3".to_owned())
    })
}

fn list<T>(text: &str, item: impl Fn(&str) -> Parsed<T>) -> Parsed<List<T>> {
    if text == NONE {
        return Ok(List(Vec::new()));
    }
    text.split(',').map(|it| item(it.trim())).collect::<Parsed<Vec<T>>>().map(List)
}
