//! `kafka-acls.sh`.

use std::collections::{BTreeMap, BTreeSet};

use clap::{ArgGroup, Args};

use super::session::Connection;
use crate::admin::acls::pattern::{
    self, ANY, LITERAL, MATCH, OPERATIONS, PREFIXED, Pattern, RESOURCES, name_of,
};
use crate::admin::acls::{self, Acl, Filter};
use crate::error::Error;
use crate::output::Report;
use crate::text::{print_note, printable};

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("action").required(true)))]
#[command(group(ArgGroup::new("grantee").multiple(true).conflicts_with("list")))]
pub(super) struct Acls {
    #[command(flatten)]
    connection: Connection,
    /// List ACLs.
    #[arg(long, group = "action")]
    list: bool,
    /// Create ACLs.
    #[arg(long, group = "action", requires = "grantee")]
    add: bool,
    /// Delete ACLs. Without a principal, deletes all ACLs of the resources.
    #[arg(long, group = "action", requires = "force")]
    remove: bool,
    /// Confirm --remove. This tool never prompts.
    #[arg(long)]
    force: bool,
    /// Topic name (repeatable).
    #[arg(long)]
    topic: Vec<String>,
    /// Group name (repeatable).
    #[arg(long)]
    group: Vec<String>,
    /// Transactional ID (repeatable).
    #[arg(long)]
    transactional_id: Vec<String>,
    /// Select the cluster. A name is ignored.
    #[arg(long, num_args = 0..=1, default_missing_value = "kafka-cluster")]
    cluster: Option<String>,
    /// How names match: literal, prefixed, any or match.
    #[arg(long, default_value = "literal", value_parser = pattern_type)]
    resource_pattern_type: i8,
    /// Principal to list (repeatable).
    #[arg(long, conflicts_with_all = ["add", "remove"])]
    principal: Vec<String>,
    /// Principal to allow, such as User:alice (repeatable).
    #[arg(long, group = "grantee")]
    allow_principal: Vec<String>,
    /// Principal to deny (repeatable).
    #[arg(long, group = "grantee", conflicts_with_all = ["producer", "consumer"])]
    deny_principal: Vec<String>,
    /// Address of the allowed principals (repeatable; default: *).
    #[arg(long, requires = "allow_principal")]
    allow_host: Vec<String>,
    /// Address of the denied principals (repeatable; default: *).
    #[arg(long, requires = "deny_principal", conflicts_with_all = ["producer", "consumer"])]
    deny_host: Vec<String>,
    /// Operation, such as Read (repeatable; default: All).
    #[arg(long, requires = "grantee", conflicts_with_all = ["producer", "consumer"])]
    operation: Vec<String>,
    /// Write and Describe on topics and transactional IDs, and Create on topics.
    #[arg(long, requires_all = ["topic", "allow_principal"])]
    producer: bool,
    /// Read on topics and groups, and Describe on topics.
    #[arg(long, requires_all = ["topic", "group", "allow_principal"])]
    consumer: bool,
    /// With --producer, also idempotent writes on the cluster.
    #[arg(long, requires = "producer", conflicts_with_all = ["operation", "deny_principal"])]
    idempotent: bool,
}

impl Acls {
    pub(super) async fn run(&self) -> Result<Report, Error> {
        let resources = self.resources().map_err(Error::Usage)?;
        let acls = self.acls(&resources).map_err(Error::Usage)?;
        let mut filters: Vec<Filter> = acls.iter().map(Acl::filter).collect();
        if self.allow_principal.is_empty() && self.deny_principal.is_empty() {
            let patterns = resources.into_iter().map(|(_, on)| Some(on));
            filters.extend(patterns.map(|on| Filter { on, ..Filter::default() }));
        }
        let cluster = self.connection.connect().await?;
        if self.add {
            let report = acls::create(&cluster, &acls, "added", false).await?;
            return self.connection.finish(report.with_text(listing("Adding", " \n ", &acls)));
        }
        if self.remove {
            let report = acls::delete(&cluster, &filters, false, false).await;
            return self.connection.finish(report.with_text(String::new()));
        }
        if filters.is_empty() {
            filters.push(Filter::default());
        }
        let mut found = Vec::new();
        for filter in filters {
            found.extend(filter.find(&cluster).await?);
        }
        let of_principal = |name: &String| {
            let own = found.iter().filter(|acl| acl.principal == *name);
            format!("ACLs for principal `{}`\n{}", printable(name), listing("Current", "\n", own))
        };
        Ok(Report::default().with_text(if self.principal.is_empty() {
            listing("Current", "\n", &found)
        } else {
            self.principal.iter().map(of_principal).collect()
        }))
    }

    /// Returns each resource with the name of its type.
    fn resources(&self) -> Result<Vec<(&'static str, Pattern)>, String> {
        let pattern_type = self.resource_pattern_type;
        if self.add && ![LITERAL, PREFIXED].contains(&pattern_type) {
            return Err("--add requires --resource-pattern-type literal or prefixed".to_owned());
        }
        let mut all = Vec::new();
        for (kind, names) in [
            ("topic", &self.topic),
            ("group", &self.group),
            ("transactional-id", &self.transactional_id),
        ] {
            for name in names {
                let on = Pattern::parse(&format!("{kind}:{}", name.trim()))?.literal_if(true);
                all.push((kind, Pattern { pattern_type, ..on }));
            }
        }
        if (self.cluster.is_some() && pattern_type == LITERAL) || self.idempotent {
            all.push(("cluster", Pattern::parse("cluster")?));
        } else if self.cluster.is_some() {
            print_note("as in Apache Kafka, --cluster is ignored unless the pattern is literal");
        }
        if all.is_empty() && !self.list {
            return Err("specify --topic, --group, --transactional-id or --cluster".to_owned());
        }
        Ok(all)
    }

    fn acls(&self, resources: &[(&str, Pattern)]) -> Result<Vec<Acl>, String> {
        let (mut acls, any_host) = (Vec::new(), ["*".to_owned()]);
        let mut grantees = Vec::new();
        for (principals, hosts, is_deny) in [
            (&self.deny_principal, &self.deny_host, true),
            (&self.allow_principal, &self.allow_host, false),
        ] {
            let hosts = if hosts.is_empty() { &any_host[..] } else { &hosts[..] };
            for host in hosts {
                grantees.extend(principals.iter().map(|it| (it.trim(), host.trim(), is_deny)));
            }
        }
        for (kind, on) in resources {
            for name in self.operations(kind) {
                let operation =
                    pattern::operation(name).map_err(|it| format!("--operation {name}: {it}"))?;
                acls.extend(grantees.iter().map(|&(principal, host, is_deny)| Acl {
                    principal: principal.to_owned(),
                    on: on.clone(),
                    operation,
                    host: host.to_owned(),
                    is_deny,
                }));
            }
        }
        Ok(acls)
    }

    fn operations(&self, kind: &str) -> Vec<&str> {
        match (kind, self.producer, self.consumer) {
            (_, false, false) if self.operation.is_empty() => vec!["all"],
            (_, false, false) => self.operation.iter().map(String::as_str).collect(),
            ("topic", true, true) => vec!["read", "write", "describe", "create"],
            ("topic", true, false) => vec!["write", "describe", "create"],
            ("topic", false, true) => vec!["read", "describe"],
            ("group", _, true) => vec!["read"],
            ("transactional-id", true, _) => vec!["write", "describe"],
            ("cluster", true, _) if self.idempotent => vec!["idempotent-write"],
            _ => Vec::new(),
        }
    }
}

/// Prints ACLs below a heading for each resource. `gap` follows the heading.
fn listing<'a>(verb: &str, gap: &str, acls: impl IntoIterator<Item = &'a Acl>) -> String {
    let constant = |name: &str| name.to_ascii_uppercase().replace('-', "_");
    let mut by_resource: BTreeMap<&Pattern, BTreeSet<String>> = BTreeMap::new();
    for acl in acls {
        by_resource.entry(&acl.on).or_default().insert(format!(
            "\t(principal={}, host={}, operation={}, permissionType={})\n",
            printable(&acl.principal),
            printable(&acl.host),
            constant(name_of(&OPERATIONS, acl.operation)),
            if acl.is_deny { "DENY" } else { "ALLOW" },
        ));
    }
    let section = |(on, lines): (&Pattern, BTreeSet<String>)| {
        format!(
            "{verb} ACLs for resource `ResourcePattern(resourceType={}, name={}, \
             patternType={})`:{gap}{}\n",
            constant(name_of(&RESOURCES, on.resource_type)),
            printable(&on.name),
            if on.pattern_type == PREFIXED { "PREFIXED" } else { "LITERAL" },
            String::from_iter(lines),
        )
    };
    by_resource.into_iter().map(section).collect()
}

fn pattern_type(text: &str) -> Result<i8, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "literal" => Ok(LITERAL),
        "prefixed" => Ok(PREFIXED),
        "any" => Ok(ANY),
        "match" => Ok(MATCH),
        _ => Err("expected literal, prefixed, any or match"),
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn added(options: &str) -> Vec<Acl> {
        let line = format!("acls -b h --add --allow-principal U:a {options}");
        let matches =
            Acls::augment_args(Command::new("acls")).try_get_matches_from(line.split(' '));
        let tool = Acls::from_arg_matches(&matches.unwrap()).unwrap();
        tool.acls(&tool.resources().unwrap()).unwrap()
    }

    #[test]
    fn selects_cluster_only_with_literal_patterns() {
        assert_eq!(added("--cluster --topic t").len(), 2);
        assert_eq!(added("--cluster --topic t --resource-pattern-type prefixed").len(), 1);
    }

    #[test]
    fn expands_roles_and_keeps_names_literal() {
        let acls = added("--consumer --topic t* --group g");
        let names: Vec<String> = acls.iter().map(Acl::to_string).collect();
        assert_eq!(names, ["U:a read topic:t*", "U:a describe topic:t*", "U:a read group:g"]);
        assert!(acls.iter().all(|it| it.on.pattern_type == LITERAL && !it.is_deny));
    }
}
