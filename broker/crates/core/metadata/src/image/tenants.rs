//! Tenants, indexed by prefix and principal.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;

use crate::record::MetadataRecord;
use crate::tenant::{Tenant, disjoint};

use super::{ReplayError, is_internal};

/// Tenants by name. Lookups take logarithmic time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TenantsImage(Arc<Tenants>);

#[derive(Clone, Debug, Default, PartialEq)]
struct Tenants {
    by_name: OrdMap<Arc<str>, Arc<Tenant>>,
    topic_prefixes: Index,
    group_prefixes: Index,
    users: Index,
    user_prefixes: Index,
    user_groups: Index,
}

/// The tenants of each key, in name order. Never holds an empty list.
#[derive(Clone, Debug, Default, PartialEq)]
struct Index(OrdMap<Vec<u8>, Vec<Arc<Tenant>>>);

impl TenantsImage {
    /// Whether the cluster has no tenants.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.by_name.is_empty()
    }

    /// The number of tenants.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.by_name.len()
    }

    /// Whether one image is an unchanged clone of the other. Takes constant time.
    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// The names of the tenants that were created, changed or deleted since `earlier`, in time
    /// proportional to their number.
    #[must_use]
    pub fn changed_since(&self, earlier: &Self) -> Vec<Arc<str>> {
        let names = earlier.0.by_name.diff(&self.0.by_name).map(|item| match item {
            DiffItem::Add(name, _)
            | DiffItem::Update { new: (name, _), .. }
            | DiffItem::Remove(name, _) => Arc::clone(name),
        });
        names.collect()
    }

    /// A tenant by its name.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Arc<Tenant>> {
        self.0.by_name.get(name)
    }

    /// Every tenant, in name order.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Tenant>> {
        self.0.by_name.values()
    }

    /// Every tenant that a topic or schema subject counts against, once. Kafka's internal topics
    /// have none.
    pub fn of_topic(&self, name: &str) -> impl Iterator<Item = &Arc<Tenant>> {
        self.0.topic_prefixes.matching(name).filter(move |_| !is_internal(name))
    }

    /// Every tenant that a group or transactional id counts against, once.
    pub fn of_group(&self, name: &str) -> impl Iterator<Item = &Arc<Tenant>> {
        self.0.group_prefixes.matching(name)
    }

    /// The tenants with the longest prefix of a group or transactional id. There are several only
    /// if they share that prefix.
    #[must_use]
    pub fn owners_of_group(&self, name: &str) -> Vec<&Arc<Tenant>> {
        // The index lacks the prefixes that a shorter one of the same tenant covers.
        let length = |tenant: &Tenant| {
            let prefixes = tenant.group_prefixes.iter();
            prefixes.filter(|it| name.starts_with(it.as_str())).map(String::len).max()
        };
        let mut owners: Vec<_> = self.of_group(name).collect();
        let longest = owners.iter().filter_map(|tenant| length(tenant)).max();
        owners.retain(|tenant| length(tenant) == longest);
        owners
    }

    /// The tenant of the exact user, else of its longest prefix, else of one of its groups. The
    /// lowest tenant name breaks ties. The arguments lack the types `User:` and `Group:`.
    #[must_use]
    pub fn of_principal(&self, user: &str, groups: &[Arc<str>]) -> Option<&Arc<Tenant>> {
        let Tenants { users, user_prefixes, user_groups, .. } = &*self.0;
        users.first(user).or_else(|| user_prefixes.matching(user).next()).or_else(|| {
            let tenants = groups.iter().filter_map(|group| user_groups.first(group));
            tenants.min_by(|a, b| a.name.cmp(&b.name))
        })
    }

    pub(super) fn replay(&mut self, name: &str, value: Option<&str>) -> Result<(), ReplayError> {
        let new = value.map(|definition| Tenant::parse(name, definition)).transpose();
        let new = new.map_err(|error| ReplayError::InvalidField {
            record: "ConfigRecord",
            field: "value",
            value: format!("tenant {name}: {error}"),
        })?;
        let tenants = Arc::make_mut(&mut self.0);
        if let Some(old) = tenants.by_name.remove(name) {
            tenants.set_indexed(&old, false);
        }
        if let Some(new) = new.map(Arc::new) {
            tenants.set_indexed(&new, true);
            tenants.by_name.insert(Arc::clone(&new.name), new);
        }
        Ok(())
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(self.iter().map(Arc::as_ref).map(Tenant::record));
    }
}

impl Tenants {
    fn set_indexed(&mut self, tenant: &Arc<Tenant>, is_indexed: bool) {
        for prefix in disjoint(&tenant.topic_prefixes) {
            self.topic_prefixes.set(prefix, tenant, is_indexed);
        }
        for prefix in disjoint(&tenant.group_prefixes) {
            self.group_prefixes.set(prefix, tenant, is_indexed);
        }
        for principal in &tenant.principals {
            match principal.split_once(':') {
                Some(("User", user)) => match user.strip_suffix('*') {
                    Some(prefix) => self.user_prefixes.set(prefix, tenant, is_indexed),
                    None => self.users.set(user, tenant, is_indexed),
                },
                Some(("Group", group)) => self.user_groups.set(group, tenant, is_indexed),
                _ => {}
            }
        }
    }
}

impl Index {
    fn first(&self, key: &str) -> Option<&Arc<Tenant>> {
        self.0.get(key.as_bytes())?.first()
    }

    /// The tenants of every key that is a prefix of `name`, longest key first.
    fn matching(&self, name: &str) -> impl Iterator<Item = &Arc<Tenant>> {
        let mut rest = (!self.0.is_empty()).then_some(name.as_bytes());
        let lists = std::iter::from_fn(move || {
            loop {
                let bound = rest?;
                // Every remaining match is also a prefix of the closest key at or below the bound.
                let (key, tenants) = self.0.get_prev(bound)?;
                let common = key.iter().zip(bound).take_while(|(a, b)| a == b).count();
                if common == key.len() {
                    rest = common.checked_sub(1).map(|end| &bound[..end]);
                    return Some(tenants);
                }
                rest = Some(&bound[..common]);
            }
        });
        lists.flatten()
    }

    fn set(&mut self, key: &str, tenant: &Arc<Tenant>, is_indexed: bool) {
        let mut tenants = self.0.remove(key.as_bytes()).unwrap_or_default();
        tenants.retain(|it| it.name != tenant.name);
        if is_indexed {
            let position = tenants.partition_point(|it| it.name < tenant.name);
            tenants.insert(position, Arc::clone(tenant));
        }
        if !tenants.is_empty() {
            self.0.insert(key.as_bytes().to_vec(), tenants);
        }
    }
}
