//! The owners of users.
//!
//! Kafka has no user object, and earlier releases change credentials and ACLs without updating
//! owners. Each entry therefore has digests of the credentials and ACLs for which it was set.

use std::collections::BTreeMap;

use imbl::OrdMap;

use crate::record::MetadataRecord;
use crate::reserved::{StoredEntry, digest};
use crate::tenant::UserOwner;

use super::Image;

/// `CREDENTIALS_DIGEST ACLS_DIGEST OWNER` by user name. A digest of nothing is 0.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserOwnersImage {
    entries: OrdMap<String, String>,
}

impl UserOwnersImage {
    /// The number of users that have an owner.
    #[must_use]
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Whether a user has an owner.
    #[must_use]
    pub fn contains(&self, user: &str) -> bool {
        self.entries.contains_key(user)
    }

    /// The users that have an owner, in order.
    pub fn users(&self) -> impl Iterator<Item = &str> {
        self.entries.keys().map(String::as_str)
    }

    pub(super) fn replay(&mut self, user: &str, value: Option<&str>) {
        match value {
            Some(value) => self.entries.insert(user.to_owned(), value.to_owned()),
            None => self.entries.remove(user),
        };
    }

    pub(super) fn write(&self, records: &mut Vec<MetadataRecord>) {
        for (user, value) in &self.entries {
            records.push(StoredEntry::UserOwner.record(user, Some(value.clone())));
        }
    }
}

impl Image {
    /// The owners of those `users` that have one. Reads every ACL.
    #[must_use]
    pub fn owners_of<'a>(
        &self,
        users: impl Iterator<Item = &'a str>,
    ) -> BTreeMap<&'a str, UserOwner> {
        let digests = self.access_digests(users.filter(|user| self.user_owners.contains(user)));
        let owners = digests.into_iter().filter_map(|(user, (credentials, acls))| {
            let mut parts = self.user_owners.entries.get(user)?.splitn(3, ' ');
            let pairs = [(credentials, parts.next()?), (acls, parts.next()?)];
            // A restore without the backup key omits credentials, so their absence is no change.
            let is_stale = pairs.iter().any(|(now, then)| *now != 0 && then.parse() != Ok(*now));
            Some((user, UserOwner { owner: parts.next()?.to_owned(), is_stale }))
        });
        owners.collect()
    }

    /// The records that set or clear the `owners` of users, unless unchanged. Reads every ACL.
    #[must_use]
    pub fn owner_records(&self, owners: &BTreeMap<&str, Option<&str>>) -> Vec<MetadataRecord> {
        let digests = self.access_digests(owners.keys().copied());
        let records = digests.into_iter().filter_map(|(user, (credentials, acls))| {
            let value = owners.get(user)?.map(|owner| format!("{credentials} {acls} {owner}"));
            let is_changed = self.user_owners.entries.get(user) != value.as_ref();
            is_changed.then(|| StoredEntry::UserOwner.record(user, value))
        });
        records.collect()
    }

    /// Digests salts and ACL ids, which are random, not secret, and kept by a restore.
    fn access_digests<'a>(
        &self,
        users: impl Iterator<Item = &'a str>,
    ) -> BTreeMap<&'a str, (u64, u64)> {
        let mut digests = BTreeMap::<&'a str, (u64, u64)>::new();
        for user in users {
            let salts = self.scram.salts(user).map(|it| digest(it)).fold(0, u64::wrapping_add);
            digests.insert(user, (salts, 0));
        }
        for acl in self.acls.iter() {
            let user = acl.principal.strip_prefix("User:").unwrap_or(&acl.principal);
            if let Some((_, acls)) = digests.get_mut(user) {
                *acls = acls.wrapping_add(digest(&acl.id.0));
            }
        }
        digests
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;
    use crate::image::Provenance;
    use crate::record::{AccessControlEntryRecord, UserScramCredentialRecord};

    fn password(salt: &'static str) -> MetadataRecord {
        let (name, salt) = ("app".to_owned(), salt.into());
        UserScramCredentialRecord { name, mechanism: 2, salt, ..Default::default() }.into()
    }

    fn acl(id: u8, user: &str) -> MetadataRecord {
        let principal = format!("User:{user}");
        AccessControlEntryRecord { id: Uuid([id; 16]), principal, ..Default::default() }.into()
    }

    #[test]
    fn owner_is_stale_once_user_is_recreated() {
        let first = Image::from_records(&[password("a"), acl(1, "app")], Provenance::default());
        let entry = first.unwrap().owner_records(&[("app", Some("team a"))].into());
        for (access, is_stale) in [
            (vec![password("a"), acl(1, "app"), acl(2, "other")], false),
            (vec![acl(1, "app")], false),
            (vec![], false),
            (vec![password("b"), acl(1, "app")], true),
            (vec![acl(2, "app")], true),
        ] {
            let image = Image::from_records(entry.iter().chain(&access), Provenance::default());
            let owners = image.unwrap().owners_of(["app", "other"].into_iter());
            let expected = UserOwner { owner: "team a".to_owned(), is_stale };
            assert_eq!(UserOwner::parse(&expected.to_string()).as_ref(), Some(&expected));
            assert_eq!(owners, BTreeMap::from([("app", expected)]), "{access:?}");
        }
    }
}
