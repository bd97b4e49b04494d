//! ACL bindings, and the requests that find and delete them.

use std::fmt::{self, Display, Formatter};

use barnabas_wire::api::create_acls::AclCreation;
use barnabas_wire::api::delete_acls::DeleteAclsFilter;

use super::pattern::{ANY, LITERAL, OPERATIONS, Pattern, name_of};
use crate::cluster::Cluster;
use crate::error::{Error, Rejection, Result};
use crate::output::undo::Undo;

/// `AclPermissionType`.
const DENY: i8 = 2;
const ALLOW: i8 = 3;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Acl {
    pub principal: String,
    pub on: Pattern,
    pub operation: i8,
    pub host: String,
    pub is_deny: bool,
}

/// Selects ACLs. `None` matches any value.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pub principal: Option<String>,
    pub on: Option<Pattern>,
    pub operation: Option<i8>,
    pub host: Option<String>,
    pub is_deny: Option<bool>,
}

impl Acl {
    /// Allows every operation on a resource pattern such as `topic:shop.*`, from any host.
    pub(crate) fn allowing_all(principal: &str, on: &str) -> Result<Self> {
        Ok(Self {
            principal: principal.to_owned(),
            on: Pattern::parse(on).map_err(Error::Usage)?,
            operation: super::pattern::operation("all").map_err(Error::Usage)?,
            host: "*".to_owned(),
            is_deny: false,
        })
    }

    /// Returns the filter that matches only this ACL.
    pub(crate) fn filter(&self) -> Filter {
        Filter {
            principal: Some(self.principal.clone()),
            on: Some(self.on.clone()),
            operation: Some(self.operation),
            host: Some(self.host.clone()),
            is_deny: Some(self.is_deny),
        }
    }

    pub(crate) fn permission(&self) -> &'static str {
        if self.is_deny { "deny" } else { "allow" }
    }

    pub(crate) fn creation(&self) -> AclCreation {
        AclCreation {
            resource_type: self.on.resource_type,
            resource_name: self.on.name.clone(),
            resource_pattern_type: self.on.pattern_type,
            principal: self.principal.clone(),
            host: self.host.clone(),
            operation: self.operation,
            permission_type: permission_code(self.is_deny),
        }
    }

    pub(super) fn undo_creation(&self) -> Undo {
        self.command("acl delete").option("permission", self.permission())
    }

    pub(super) fn undo_deletion(&self) -> Undo {
        let undo = self.command("acl create");
        if self.is_deny { undo.flag("deny") } else { undo }
    }

    fn command(&self, name: &'static str) -> Undo {
        let mut undo = Undo::new(name).argument(&self.principal).option("on", &self.on);
        // Read as a prefix, such a name would cover more resources.
        if self.on.pattern_type == LITERAL && self.on.name != "*" && self.on.name.ends_with('*') {
            undo = undo.flag("literal");
        }
        if self.host != "*" {
            undo = undo.option("host", &self.host);
        }
        undo.option("operation", name_of(&OPERATIONS, self.operation))
    }
}

impl Display for Acl {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.principal, name_of(&OPERATIONS, self.operation), self.on)
    }
}

impl Filter {
    pub(crate) async fn find(&self, cluster: &Cluster) -> Result<Vec<Acl>> {
        let mut found = Vec::new();
        for resource in cluster.describe_acls(self.encode()).await? {
            let (resource_type, pattern_type) = (resource.resource_type, resource.pattern_type);
            let on = Pattern { resource_type, name: resource.resource_name, pattern_type };
            found.extend(resource.acls.into_iter().map(|it| Acl {
                principal: it.principal,
                on: on.clone(),
                operation: it.operation,
                host: it.host,
                is_deny: it.permission_type == DENY,
            }));
        }
        Ok(found)
    }

    /// Returns the outcome for each matching ACL.
    pub(super) async fn delete(
        &self,
        cluster: &Cluster,
        dry_run: bool,
    ) -> Result<Vec<Result<Acl>>> {
        if dry_run {
            return Ok(self.find(cluster).await?.into_iter().map(Ok).collect());
        }
        let mut outcomes = Vec::new();
        for matching in cluster.delete_acls(vec![self.encode()]).await? {
            for it in matching? {
                let (resource_type, pattern_type) = (it.resource_type, it.pattern_type);
                let acl = Acl {
                    principal: it.principal,
                    on: Pattern { resource_type, name: it.resource_name, pattern_type },
                    operation: it.operation,
                    host: it.host,
                    is_deny: it.permission_type == DENY,
                };
                let deleted = Rejection::check(&acl, it.error_code, it.error_message);
                outcomes.push(deleted.map(|()| acl).map_err(Error::from));
            }
        }
        Ok(outcomes)
    }

    fn encode(&self) -> DeleteAclsFilter {
        let on = self.on.as_ref();
        DeleteAclsFilter {
            resource_type_filter: on.map_or(ANY, |on| on.resource_type),
            resource_name_filter: on.map(|on| on.name.clone()),
            pattern_type_filter: on.map_or(ANY, |on| on.pattern_type),
            principal_filter: self.principal.clone(),
            host_filter: self.host.clone(),
            operation: self.operation.unwrap_or(ANY),
            permission_type: self.is_deny.map_or(ANY, permission_code),
        }
    }
}

fn permission_code(is_deny: bool) -> i8 {
    if is_deny { DENY } else { ALLOW }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn undo_never_widens_access() {
        let acl = Acl {
            principal: "User:a".to_owned(),
            on: Pattern::parse("topic:t*").unwrap().literal_if(true),
            operation: 3,
            host: "::1".to_owned(),
            is_deny: true,
        };
        assert_eq!(
            acl.undo_deletion().render(&[]),
            "acl create '--on=topic:t*' --literal --host=::1 --operation=read --deny User:a"
        );
        assert!(acl.undo_creation().render(&[]).contains("--permission=deny"));
    }
}
