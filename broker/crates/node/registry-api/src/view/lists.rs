//! Lists. Items that the caller may not see are removed before paging.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_http_api::{ApiResponse, Operation, Resource};
use barnabas_registry::subject::{self, ANY_CONTEXT, DEFAULT_CONTEXT};
use barnabas_registry::{Code, Entry, Error, Version};
use serde::Serialize;
use serde_json::json;

use super::render::{MEDIA_TYPE, ok};
use super::{Outcome, View};
use crate::access::{LIST, Permission, READ};

/// The page size of `GET /schemas`, as in Confluent.
const SCHEMAS_MAX: usize = 1_000;
const SCHEMAS_BYTES_MAX: usize = 16 << 20;

impl View<'_> {
    pub(super) fn subjects(&self) -> ApiResponse {
        let subjects = self.with_prefix(LIST, ANY_CONTEXT);
        let shown = subjects.filter(|(_, all)| self.shows(all.iter().all(|it| it.is_deleted)));
        self.list(shown.map(|(subject, _)| subject))
    }

    pub(super) fn versions(&self) -> Outcome {
        let subject = self.subject(LIST)?;
        let as_negative = self.call.query.flag("deletedAsNegative");
        self.image.version(&subject, Version::Latest, as_negative || self.shows(true))?;
        let versions = self.image.versions(&subject).filter_map(|entry| match entry.is_deleted {
            true if as_negative => entry.version.checked_neg(),
            is_deleted => (as_negative || self.shows(is_deleted)).then_some(entry.version),
        });
        Ok(self.list(versions))
    }

    pub(super) fn schemas(&self) -> Outcome {
        let latest_only = self.call.query.flag("latestOnly");
        let rule_type = self.call.query.get("ruleType").filter(|name| !name.is_empty());
        let entries = self.with_prefix(READ, "").flat_map(|(_, versions)| {
            let is_shown = |entry: &Arc<Entry>| self.shows(entry.is_deleted);
            let first = versions.iter().rposition(is_shown).filter(|_| latest_only);
            versions[first.unwrap_or(0)..].iter().filter(move |entry| is_shown(entry))
        });
        let entries = entries.filter(|entry| {
            let rules = entry.content.rule_set.as_ref();
            rule_type.is_none_or(|name| rules.is_some_and(|rules| rules.has_rule_type(name)))
        });
        let mut body = vec![b'['];
        for (count, entry) in self.call.page(entries).take(SCHEMAS_MAX).enumerate() {
            body.extend((count > 0).then_some(b','));
            body.extend_from_slice(&ok(&self.body(entry)).body);
            if body.len() > SCHEMAS_BYTES_MAX {
                let message = format!("The response is too large; set limit={count} and an offset");
                return Err(Code::TooLarge.with(message).into());
            }
        }
        body.push(b']');
        Ok(ApiResponse::ok(MEDIA_TYPE, body))
    }

    pub(super) fn subjects_of_id(&self) -> Outcome {
        let uses = self.uses_of_id()?.into_iter();
        Ok(self.list(uses.map(|(subject, _)| subject).collect::<BTreeSet<_>>()))
    }

    pub(super) fn versions_of_id(&self) -> Outcome {
        let uses = self.uses_of_id()?.into_iter();
        Ok(self
            .list(uses.map(|(subject, version)| json!({"subject": subject, "version": version}))))
    }

    /// As in Confluent, an unknown GUID yields an empty list.
    pub(super) fn ids_of_guid(&self) -> Outcome {
        if let Err(error) = self.by_guid()
            && error.code == Code::Forbidden
        {
            return Err(error.into());
        }
        let mut seen = BTreeSet::new();
        let ids = self
            .uses_of_guid()
            .into_iter()
            .filter(|entry| self.access.may(READ, &entry.subject))
            .map(|entry| (subject::context(&entry.subject), entry.id))
            .filter(|id| seen.insert(*id));
        Ok(self.list(ids.map(|(context, id)| json!({"context": context, "id": id}))))
    }

    pub(super) fn referrers(&self) -> Outcome {
        let referrers = self.image.referrers(self.by_version(true)?).filter(|it| self.lists(it));
        Ok(self.list(referrers.map(|entry| entry.id).collect::<BTreeSet<_>>()))
    }

    /// Without Describe on the cluster, lists only contexts in which the caller sees a subject.
    pub(super) fn contexts(&self) -> ApiResponse {
        let mut contexts = BTreeSet::from([DEFAULT_CONTEXT]);
        if self.access.caller.is_allowed_unaudited(Operation::Describe, Resource::Cluster) {
            contexts.extend(self.image.contexts());
        }
        for (subject, _) in self.image.all_subjects() {
            let context = subject::context(subject);
            if !contexts.contains(context) && self.access.may(LIST, subject) {
                contexts.insert(context);
            }
        }
        let prefix = self.call.query.get("contextPrefix").unwrap_or_default();
        self.list(contexts.into_iter().filter(|context| context.starts_with(prefix)))
    }

    fn uses_of_id(&self) -> Result<BTreeSet<(&str, i32)>, Error> {
        let found = self.by_id()?;
        let entries = self.image.by_id(subject::context(&found.subject), found.id).iter();
        Ok(entries.filter(|it| self.lists(it)).map(|it| (&*it.subject, it.version)).collect())
    }

    fn with_prefix(
        &self,
        permission: Permission,
        default: &str,
    ) -> impl Iterator<Item = (&str, &[Arc<Entry>])> {
        let default = if self.call.context.is_some() { "" } else { default };
        let prefix = self.call.query.get("subjectPrefix").unwrap_or(default);
        let is_wildcard = prefix.starts_with(ANY_CONTEXT);
        let prefix = if is_wildcard { prefix.to_owned() } else { self.call.qualify(prefix) };
        self.image.all_subjects().filter(move |(subject, _)| {
            subject::has_prefix(subject, &prefix) && self.access.may(permission, subject)
        })
    }

    fn lists(&self, entry: &Entry) -> bool {
        self.shows(entry.is_deleted) && self.access.may(LIST, &entry.subject)
    }

    fn shows(&self, is_deleted: bool) -> bool {
        let query = &self.call.query;
        if query.flag("deletedOnly") { is_deleted } else { !is_deleted || query.flag("deleted") }
    }

    fn list(&self, items: impl IntoIterator<Item = impl Serialize>) -> ApiResponse {
        ok(&self.call.page(items).collect::<Vec<_>>())
    }
}
