//! The ACLs of `tenant create --grant`.

use barnabas_metadata::tenant::Tenant;
use barnabas_wire::ErrorCode;

use crate::admin::acls::{Acl, Filter};
use crate::cluster::Cluster;
use crate::error::{Error, Result};

/// Allows a tenant's principals everything under its prefixes. Fails if that would include names
/// of the `others`, or internal topics.
pub(super) fn acls(tenant: &Tenant, others: &[Tenant]) -> Result<Vec<Acl>> {
    let is_internal = |it: &String| it.starts_with("__") || "_schemas".starts_with(it.as_str());
    let problem = if tenant.principals.is_empty() {
        "needs --principal".to_owned()
    } else if tenant.topic_prefixes.is_empty() && tenant.group_prefixes.is_empty() {
        "needs --prefix".to_owned()
    } else if let Some(pattern) = tenant.principals.iter().find(|it| it.ends_with('*')) {
        format!("needs exact principals, because an ACL cannot match {pattern}")
    } else if tenant.topic_prefixes.iter().chain(&tenant.group_prefixes).any(is_internal) {
        "would include internal topics".to_owned()
    } else if let Some(overlap) = overlaps(tenant, others).first() {
        format!("would include another tenant's names, because {overlap}")
    } else {
        return granted(tenant).collect();
    };
    Err(Error::Usage(format!("--grant {problem}: change that, or use `barnabas acl create`")))
}

fn granted(tenant: &Tenant) -> impl Iterator<Item = Result<Acl>> {
    let topics = tenant.topic_prefixes.iter().map(|it| format!("topic:{it}*"));
    let ids = |it| [format!("group:{it}*"), format!("transactional-id:{it}*")];
    let resources = topics.chain(tenant.group_prefixes.iter().flat_map(ids));
    tenant.principals.iter().flat_map(move |principal| {
        resources.clone().map(move |on| Acl::allowing_all(principal, &on))
    })
}

/// The ACLs in the cluster that `--grant` would create for the tenant.
pub(super) async fn existing(cluster: &Cluster, tenant: &Tenant) -> Result<Vec<Acl>> {
    let mut found = Vec::new();
    for principal in &tenant.principals {
        let filter = Filter { principal: Some(principal.clone()), ..Filter::default() };
        match filter.find(cluster).await {
            Err(Error::Rejected(it)) if it.code == ErrorCode::SECURITY_DISABLED => break,
            acls => found.extend(acls?),
        }
    }
    Ok(granted(tenant).flatten().filter(|acl| found.contains(acl)).collect())
}

/// A note if a prefix ends without a separator, as `shop` does, which also covers `shopping`.
pub(super) fn open_ended(tenant: &Tenant) -> Option<String> {
    let mut prefixes = tenant.topic_prefixes.iter().chain(&tenant.group_prefixes);
    let prefix = prefixes.find(|it| !it.ends_with(['.', '_', '-']))?;
    Some(format!(
        "the ACLs cover every name that starts with {prefix}, including existing ones of others: \
         consider the prefix `{prefix}.`"
    ))
}

/// Describes each prefix that shares names with a prefix of another tenant.
pub(super) fn overlaps(tenant: &Tenant, all: &[Tenant]) -> Vec<String> {
    let mut found = Vec::new();
    for other in all.iter().filter(|it| it.name != tenant.name) {
        let topics = (&tenant.topic_prefixes, &other.topic_prefixes);
        for (own, theirs) in [topics, (&tenant.group_prefixes, &other.group_prefixes)] {
            for (a, b) in own.iter().flat_map(|a| theirs.iter().map(move |b| (a, b))) {
                let [a_shown, b_shown] = [a, b].map(|it| if it.is_empty() { "*" } else { it });
                let text = format!("the prefix {a_shown} overlaps {b_shown} of {}", other.name);
                if (a.starts_with(b) || b.starts_with(a)) && !found.contains(&text) {
                    found.push(text);
                }
            }
        }
    }
    found
}
