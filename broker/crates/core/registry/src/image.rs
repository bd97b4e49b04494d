//! The state of the registry at one offset of `_schemas`.

mod footprint;
mod replay;
mod scopes;

use std::sync::Arc;

use barnabas_schema::framing::SchemaId;
use bytes::Bytes;
use imbl::{OrdMap, OrdSet};

pub use self::replay::Skipped;
use crate::content::{Entry, Guid, Version};
use crate::error::{Code, Error};
use crate::record::Key;
use crate::settings::{Config, Mode};
use crate::subject::{self, DEFAULT_CONTEXT};

type Entries = Arc<Vec<Arc<Entry>>>;
type SubjectVersion = (Arc<str>, i32);

/// All schemas and settings. Clones share their data.
#[derive(Clone, Debug, Default)]
pub struct Image {
    /// Each subject's versions, ascending and never empty.
    subjects: OrdMap<Arc<str>, Entries>,
    /// By context. An id space outlives its context, so that ids are not reused.
    id_spaces: OrdMap<String, IdSpace>,
    contexts: OrdSet<String>,
    /// Pairs of a referenced version and a version that references it.
    references: OrdSet<(SubjectVersion, SubjectVersion)>,
    configs: OrdMap<String, Arc<Config>>,
    modes: OrdMap<String, Mode>,
    /// Other encodings of a key that have a value in the log. Each needs its own tombstone.
    spellings: OrdMap<Key, Vec<Bytes>>,
    /// The keys of foreign records that were skipped because another schema has their id.
    duplicates: OrdSet<Key>,
    /// Whether another producer wrote the last record; `None` if there is no record.
    is_last_foreign: Option<bool>,
    /// `seq` minus offset of the last valid record from Redpanda.
    sequence_drift: Option<i64>,
    /// Versions and bytes by unqualified subject, summed over all contexts.
    usage: OrdMap<String, (usize, usize)>,
    version_count: usize,
    bytes: usize,
}

#[derive(Clone, Debug, Default)]
struct IdSpace {
    max_id: i32,
    /// The highest id in the log. Below `max_id` if the log has lost records.
    logged_max_id: i32,
    /// The versions that have each id; never empty.
    entries: OrdMap<i32, Entries>,
    guids: OrdSet<(Guid, i32)>,
    imported: OrdSet<i32>,
}

impl Image {
    /// An empty image with this one's ids and ownership, for replaying a log that has lost records.
    #[must_use]
    pub fn emptied(&self) -> Self {
        let space = |max_id| IdSpace { max_id, ..IdSpace::default() };
        let spaces = self.max_ids().map(|(context, max_id)| (context.to_owned(), space(max_id)));
        let is_last_foreign = self.is_owned().then_some(false);
        Self { id_spaces: spaces.collect(), is_last_foreign, ..Self::default() }
    }

    /// This image with the next `count` ids of each context reserved. The next change stores that.
    #[must_use]
    pub fn skipping_ids(&self, count: i32) -> Self {
        let mut image = self.clone();
        for (context, max_id) in [(DEFAULT_CONTEXT, 0)].into_iter().chain(self.max_ids()) {
            let space = image.id_spaces.entry(context.to_owned()).or_default();
            space.max_id = max_id.saturating_add(count);
        }
        image
    }

    /// Whether the log has lost the highest id of a context, which a restart would then free.
    #[must_use]
    pub fn has_unlogged_ids(&self) -> bool {
        self.id_spaces.values().any(|space| space.logged_max_id < space.max_id)
    }

    /// Whether another registry wrote the last record.
    #[must_use]
    pub fn is_foreign(&self) -> bool {
        self.is_last_foreign == Some(true)
    }

    /// Whether this cluster's registry wrote the last record.
    #[must_use]
    pub fn is_owned(&self) -> bool {
        self.is_last_foreign == Some(false)
    }

    /// The number of subjects, including soft-deleted ones.
    #[must_use]
    pub fn subject_count(&self) -> usize {
        self.subjects.len()
    }

    /// The number of versions, including soft-deleted ones.
    #[must_use]
    pub fn version_count(&self) -> usize {
        self.version_count
    }

    /// An estimate of the image's memory.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The subjects that have an undeleted version, sorted.
    pub fn subjects(&self) -> impl Iterator<Item = &str> {
        let live = self.all_subjects().filter(|(_, all)| all.iter().any(|it| !it.is_deleted));
        live.map(|(subject, _)| subject)
    }

    /// All subjects with all their versions, sorted.
    pub fn all_subjects(&self) -> impl Iterator<Item = (&str, &[Arc<Entry>])> {
        self.subjects.iter().map(|(subject, versions)| (&**subject, versions.as_slice()))
    }

    /// The subject's versions in ascending order, including soft-deleted ones.
    pub fn versions(&self, subject: &str) -> std::slice::Iter<'_, Arc<Entry>> {
        self.subjects.get(subject).map_or_default(|versions| versions.iter())
    }

    /// Finds a version. Soft-deleted ones count if `deleted` is set.
    ///
    /// # Errors
    ///
    /// Fails if the subject or the version does not exist.
    pub fn version(
        &self,
        subject: &str,
        version: Version,
        deleted: bool,
    ) -> Result<&Arc<Entry>, Error> {
        let is_visible = |entry: &&Arc<Entry>| deleted || !entry.is_deleted;
        let latest = self.versions(subject).rfind(is_visible);
        let latest = latest.ok_or_else(|| Error::subject_not_found(subject))?;
        let Version::Number(number) = version else { return Ok(latest) };
        let found = self.entry(subject, number).filter(is_visible);
        found.ok_or_else(|| Code::VersionNotFound.with(format!("Version {number} not found.")))
    }

    pub(crate) fn entry(&self, subject: &str, version: i32) -> Option<&Arc<Entry>> {
        let versions = self.versions(subject).as_slice();
        versions.get(versions.binary_search_by_key(&version, |entry| entry.version).ok()?)
    }

    /// The versions that have this id, including soft-deleted ones.
    #[must_use]
    pub fn by_id(&self, context: &str, id: i32) -> &[Arc<Entry>] {
        let entries = self.id_spaces.get(context).and_then(|space| space.entries.get(&id));
        entries.map_or(&[], |entries| entries.as_slice())
    }

    /// The subject's highest version with this id, including soft-deleted ones.
    #[must_use]
    pub fn version_with_id(&self, subject: &str, id: i32) -> Option<&Arc<Entry>> {
        self.versions(subject).rfind(|entry| entry.id == id)
    }

    /// The versions whose content has this GUID, by ascending id.
    pub fn by_guid(&self, context: &str, guid: Guid) -> impl Iterator<Item = &Arc<Entry>> {
        let space = self.id_spaces.get(context).into_iter();
        let ids = space.flat_map(move |it| it.guids.range((guid, i32::MIN)..=(guid, i32::MAX)));
        ids.flat_map(move |(_, id)| self.by_id(context, *id))
    }

    /// The version of the subject, or of its alias target, that has this id or GUID. An unqualified
    /// subject is sought in every context, like in Confluent's `getSchemaKeyUsingContexts`.
    #[must_use]
    pub fn version_using(&self, subject: &str, id: SchemaId) -> Option<&Arc<Entry>> {
        if subject::is_context(subject) {
            return None;
        }
        let subject = self.resolve_alias(subject);
        self.search_path(&subject).find_map(|name| match id {
            SchemaId::Id(id) => self.version_with_id(&name, id),
            SchemaId::Guid(guid) => {
                self.by_guid(subject::context(&name), guid.into()).find(|it| *it.subject == *name)
            }
        })
    }

    /// Whether a producer may use the id for the subject. Other contexts count only if the subject
    /// does not exist in its own, because they bypass its compatibility checks and its mode.
    #[must_use]
    pub fn is_registered(&self, subject: &str, id: SchemaId) -> bool {
        self.version_using(subject, id).is_some_and(|entry| {
            let target = self.resolve_alias(subject);
            *entry.subject == *target || self.versions(&target).as_slice().is_empty()
        })
    }

    /// The versions that `id` stands for in a record of `subject`, starting with
    /// [`Self::version_using`]. Without that one, a number belongs to the subject's own context.
    pub fn resolve<'a>(
        &'a self,
        subject: &str,
        id: SchemaId,
    ) -> impl Iterator<Item = &'a Arc<Entry>> + use<'a> {
        let (own, target) = (self.version_using(subject, id), self.resolve_alias(subject));
        let context = subject::context(own.map_or(&*target, |entry| &*entry.subject));
        let (by_id, guid) = match id {
            SchemaId::Id(id) => (self.by_id(context, id), None),
            SchemaId::Guid(guid) => (&[][..], Some(Guid::from(guid))),
        };
        let mut by_guid: Vec<_> = guid.into_iter().flat_map(|it| self.all_by_guid(it)).collect();
        // A GUID covers only the names of references, whose targets differ between contexts.
        by_guid.sort_by_key(|entry| subject::context(&entry.subject) != context);
        own.into_iter().chain(by_id).chain(by_guid)
    }

    /// The versions with this id that `TopicRecordNameStrategy` may have registered for the topic
    /// of `subject`, in any context unless an alias selects one. The caller checks the record name.
    #[must_use]
    pub fn named_after_topic(&self, subject: &str, id: i32) -> Vec<&Arc<Entry>> {
        if subject::context(&self.resolve_alias(subject)) != DEFAULT_CONTEXT {
            return Vec::new();
        }
        let prefix = format!("{}-", subject::topic(subject));
        let entries = self.contexts().flat_map(|context| self.by_id(context, id));
        let named = entries.filter(|entry| {
            let name = subject::split(&entry.subject).1.strip_prefix(prefix.as_str());
            // A further hyphen indicates a topic with a longer name.
            name.is_some_and(|it| !it.contains('-') && !matches!(it, "key" | "value"))
        });
        named.collect()
    }

    /// Like [`Self::by_guid`], for all contexts.
    pub(crate) fn all_by_guid(&self, guid: Guid) -> impl Iterator<Item = &Arc<Entry>> {
        self.contexts().flat_map(move |context| self.by_guid(context, guid))
    }

    /// One version for each id whose text came from another registry.
    pub(crate) fn imported(&self, context: &str) -> impl Iterator<Item = &Arc<Entry>> {
        let space = self.id_spaces.get(context).into_iter();
        space.flat_map(|it| it.imported.iter().filter_map(|id| it.entries.get(id)?.first()))
    }

    /// The highest id that the context has ever had; 0 if none.
    #[must_use]
    pub fn max_id(&self, context: &str) -> i32 {
        self.id_spaces.get(context).map_or(0, |space| space.max_id)
    }

    pub(crate) fn max_ids(&self) -> impl Iterator<Item = (&str, i32)> {
        self.id_spaces.iter().map(|(context, space)| (context.as_str(), space.max_id))
    }

    /// All contexts, starting with the default one.
    pub fn contexts(&self) -> impl Iterator<Item = &str> {
        std::iter::once(DEFAULT_CONTEXT).chain(self.contexts.iter().map(String::as_str))
    }

    /// Whether a schema was registered in the context, or it is the default one.
    #[must_use]
    pub fn has_context(&self, context: &str) -> bool {
        context == DEFAULT_CONTEXT || self.contexts.contains(context)
    }

    /// The subjects that a lookup tries in turn: an unqualified name is sought in every context.
    pub fn search_path(&self, subject: &str) -> impl Iterator<Item = String> {
        let (context, name) = subject::split(subject);
        let others = self.contexts.iter().take_while(move |_| context == DEFAULT_CONTEXT);
        std::iter::once(subject.to_owned()).chain(others.map(move |it| subject::join(it, name)))
    }

    /// The versions that reference `entry`, including soft-deleted ones.
    pub fn referrers(&self, entry: &Entry) -> impl Iterator<Item = &Arc<Entry>> {
        let target = (Arc::clone(&entry.subject), entry.version);
        let pairs = self.references.range((target.clone(), (Arc::from(""), i32::MIN))..);
        let pairs = pairs.take_while(move |(referenced, _)| *referenced == target);
        pairs.filter_map(|(_, (subject, version))| self.entry(subject, *version))
    }

    pub(crate) fn duplicates(&self) -> impl Iterator<Item = &Key> {
        self.duplicates.iter()
    }

    pub(crate) fn spellings(&self, key: &Key) -> &[Bytes] {
        self.spellings.get(key).map_or(&[], Vec::as_slice)
    }
}
