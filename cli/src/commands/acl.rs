//! `barnabas acl`.

use clap::{ArgGroup, Args, Subcommand};

use crate::admin::acls::pattern::{self, MATCH, Pattern};
use crate::admin::acls::{Acl, Filter, create, delete, list, principal, principal_note};
use crate::admin::managed::Edit;
use crate::cluster::Cluster;
use crate::error::Result;
use crate::output::Report;

#[derive(Debug, Subcommand)]
pub(crate) enum AclCommand {
    /// List ACLs.
    List {
        /// Filter by principal, e.g. alice, User:alice or Group:oauth:PROVIDER:NAME.
        principal: Option<String>,
        /// Only list ACLs that apply to this resource, e.g. topic:orders.
        #[arg(long, value_name = "RESOURCE", value_parser = Pattern::parse)]
        on: Option<Pattern>,
    },
    /// Create ACLs that allow or deny operations.
    Create {
        #[command(flatten)]
        rule: AclArguments,
        /// Deny the operations. Takes precedence over ACLs that allow them.
        #[arg(long)]
        deny: bool,
    },
    /// Delete ACLs by name, or with --all by filter.
    Delete(Delete),
}

#[derive(Debug, Args)]
pub(crate) struct AclArguments {
    /// Principal, e.g. alice or User:alice. `User:*` matches all users. In Barnabas,
    /// `Group:oauth:PROVIDER:NAME` matches the members of an OAuth group, and cannot be denied.
    principal: String,
    /// Resource pattern: topic:NAME, group:NAME, transactional-id:NAME, delegation-token:NAME,
    /// user:NAME or cluster. Use topic:orders-* to match a prefix and topic:* to match all topics.
    #[arg(long, value_name = "RESOURCE", value_parser = Pattern::parse, required = true)]
    on: Pattern,
    /// Take a trailing * in --on as part of the name, not as a prefix.
    #[arg(long)]
    literal: bool,
    /// Comma-separated operations: all, read, write, create, delete, alter, describe, etc.
    #[arg(long, value_name = "OPERATION", value_parser = pattern::operation)]
    #[arg(value_delimiter = ',', required = true)]
    operation: Vec<i8>,
    /// Client IP address or CIDR range, e.g. 10.0.0.0/8, that the ACL applies to.
    #[arg(long, value_name = "ADDRESS", default_value = "*")]
    host: String,
    /// Print the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("scope").required(true).multiple(true)))]
pub(crate) struct Delete {
    /// Principal, e.g. alice, User:alice or Group:oauth:PROVIDER:NAME.
    #[arg(group = "scope", required_unless_present = "all")]
    principal: Option<String>,
    /// Resource pattern, exactly as `acl list` prints it.
    #[arg(long, value_name = "RESOURCE", value_parser = Pattern::parse)]
    #[arg(group = "scope", required_unless_present = "all")]
    on: Option<Pattern>,
    /// Take a trailing * in --on as part of the name, not as a prefix.
    #[arg(long)]
    literal: bool,
    /// Comma-separated operations: all, read, write, create, delete, alter, describe, etc.
    #[arg(long, value_name = "OPERATION", value_parser = pattern::operation)]
    #[arg(value_delimiter = ',', required_unless_present = "all")]
    operation: Vec<i8>,
    /// Client IP address or CIDR range of the ACL (default: *, or any with --all).
    #[arg(long, value_name = "ADDRESS")]
    host: Option<String>,
    /// Delete the ACLs with this permission (default: allow). Deleting a denial can grant access.
    #[arg(long, value_parser = ["allow", "deny"])]
    permission: Option<String>,
    /// Let omitted arguments match any value. Requires a principal or --on.
    #[arg(long)]
    all: bool,
    /// Print the changes without applying them.
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(cluster: &Cluster, command: &AclCommand) -> Result<Report> {
    match command {
        AclCommand::List { principal: user, on } => {
            let on = on.clone().map(|on| Pattern { pattern_type: MATCH, ..on });
            let principal = user.as_deref().map(principal);
            Ok(list(&Filter { principal, on, ..Filter::default() }.find(cluster).await?))
        }
        AclCommand::Create { rule, deny } => {
            let done = if *deny { "created (deny)" } else { "allowed" };
            let mut report = create(cluster, &rule.acls(*deny), done, rule.dry_run).await?;
            report.warnings.extend(principal_note(&principal(&rule.principal), *deny));
            Ok(report)
        }
        AclCommand::Delete(it) => {
            let mut report = delete(cluster, &it.filters(), !it.all, it.dry_run).await;
            report.warnings.extend(it.kept_denials(cluster).await);
            Ok(report)
        }
    }
}

impl AclCommand {
    pub(crate) fn edits(&self) -> Vec<Edit> {
        match self {
            Self::List { .. } => Vec::new(),
            Self::Create { rule, deny } => {
                rule.acls(*deny).into_iter().map(Edit::AclCreation).collect()
            }
            Self::Delete(it) => it.filters().into_iter().map(Edit::AclDeletion).collect(),
        }
    }
}

impl AclArguments {
    fn acls(&self, is_deny: bool) -> Vec<Acl> {
        let acl = |operation: &i8| Acl {
            principal: principal(&self.principal),
            on: self.on.literal_if(self.literal),
            operation: *operation,
            host: self.host.clone(),
            is_deny,
        };
        self.operation.iter().map(acl).collect()
    }
}

impl Delete {
    /// A note if Deny ACLs match a command that names no permission.
    async fn kept_denials(&self, cluster: &Cluster) -> Option<String> {
        for filter in self.filters().into_iter().filter(|_| self.permission.is_none()) {
            let denials = Filter { is_deny: Some(true), ..filter }.find(cluster).await;
            if denials.is_ok_and(|it| !it.is_empty()) {
                return Some(
                    "matching Deny ACLs remain: delete them with --permission deny".into(),
                );
            }
        }
        None
    }

    fn filters(&self) -> Vec<Filter> {
        let filter = |operation: Option<i8>| Filter {
            principal: self.principal.as_deref().map(principal),
            on: self.on.as_ref().map(|on| on.literal_if(self.literal)),
            operation,
            host: self.host.clone().or_else(|| (!self.all).then(|| "*".to_owned())),
            is_deny: Some(self.permission.as_deref() == Some("deny")),
        };
        if self.operation.is_empty() {
            return vec![filter(None)];
        }
        self.operation.iter().copied().map(Some).map(filter).collect()
    }
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use super::*;

    fn filter(line: &str) -> Option<Filter> {
        let command = Delete::augment_args(Command::new("delete").no_binary_name(true));
        let matches = command.try_get_matches_from(line.split(' ')).ok()?;
        Some(Delete::from_arg_matches(&matches).ok()?.filters().remove(0))
    }

    #[test]
    fn deletes_denials_only_on_request() {
        for line in ["a --all", "--all --on cluster", "a --on cluster --operation read"] {
            assert_eq!(filter(line).unwrap().is_deny, Some(false), "{line}");
            assert_eq!(filter(&format!("{line} --permission deny")).unwrap().is_deny, Some(true));
        }
    }

    #[test]
    fn deletion_by_filter_needs_all_and_scope() {
        let hosts = |line: &str| filter(line).map(|it| it.host);
        for line in ["a", "a --on cluster", "--on cluster --operation read", "--all"] {
            assert_eq!(hosts(line), None, "{line}");
        }
        assert_eq!(hosts("a --on cluster --operation read"), Some(Some("*".to_owned())));
        assert_eq!((hosts("a --all"), hosts("--all --on cluster")), (Some(None), Some(None)));
    }
}
