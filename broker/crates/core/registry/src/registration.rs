//! Looks up, checks and registers a submitted schema.

use std::cell::OnceCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, de};
use serde_json::{Map, json};

use crate::compatibility::conflicts;
use crate::content::{AVRO, Content, Entry, Reference, Version};
use crate::contract::{Metadata, RuleSet, VERSION_PROPERTY};
use crate::error::{Code, Error};
use crate::image::Image;
use crate::limits::{CONTEXTS, RECORD_BYTES, VERSIONS};
use crate::matching::{Candidate, annotation_filter, is_serialized_form};
use crate::plan::Plan;
use crate::record::Key;
use crate::references::{Dependencies, Parser, target};
use crate::settings::{Config, Mode};
use crate::subject;

/// The body of a registration, lookup or compatibility check.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaRequest {
    /// May be omitted to change only the metadata or rules of the latest version.
    #[serde(default, deserialize_with = "schema_text")]
    pub schema: Option<String>,
    /// Avro by default.
    pub schema_type: Option<String>,
    /// Direct references.
    pub references: Option<Vec<Reference>>,
    /// Inherited from the latest version if omitted.
    pub metadata: Option<Metadata>,
    /// Inherited from the latest version if omitted.
    pub rule_set: Option<RuleSet>,
    /// The id to import. A negative id counts as absent.
    pub id: Option<i32>,
    /// The expected version. -1 requests a new version unless the latest one matches.
    pub version: Option<i32>,
    schema_tags_to_add: Option<Vec<de::IgnoredAny>>,
    schema_tags_to_remove: Option<Vec<de::IgnoredAny>>,
    propagate_schema_tags: Option<bool>,
}

impl SchemaRequest {
    /// The id to import, if any.
    #[must_use]
    pub fn imported_id(&self) -> Option<i32> {
        self.id.filter(|id| *id >= 0)
    }
}

fn schema_text<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let message = "the field 'schema' must be a string that contains the escaped schema";
    Option::deserialize(deserializer).map_err(|_| de::Error::custom(message))
}

/// A schema submitted to a subject. It is parsed at most once, and only when necessary.
pub struct Registration<'a> {
    image: &'a Image,
    parser: &'a dyn Parser,
    subject: &'a str,
    request: &'a SchemaRequest,
    config: Config,
    normalize: bool,
    candidate: OnceCell<Result<Candidate, Error>>,
}

impl<'a> Registration<'a> {
    /// The subject's config can enable normalization even if `normalize` is false.
    pub fn new(
        image: &'a Image,
        parser: &'a dyn Parser,
        subject: &'a str,
        request: &'a SchemaRequest,
        normalize: bool,
    ) -> Self {
        let config = image.config(subject);
        let normalize = (normalize || config.field("normalize") == Some(true))
            && request.imported_id().is_none();
        Self { image, parser, subject, request, config, normalize, candidate: OnceCell::new() }
    }

    /// Finds the subject's highest version with this schema.
    ///
    /// # Errors
    ///
    /// Fails if the schema is invalid.
    pub fn look_up(&self, deleted: bool) -> Result<Option<&'a Arc<Entry>>, Error> {
        self.find(true, |entry| deleted || !entry.is_deleted)
    }

    /// Finds the version that makes registration a no-op. This works in every mode.
    ///
    /// # Errors
    ///
    /// Fails if the schema is invalid, or the request has a field that cannot be applied.
    pub fn existing(&self) -> Result<Option<&'a Arc<Entry>>, Error> {
        self.check_tag_instructions()?;
        let id = self.request.imported_id();
        let version = match self.request.version.unwrap_or(0) {
            0 => None,
            ..0 => self.latest().map(|entry| entry.version),
            number => Some(number),
        };
        let is_layer = |field: &String| field.ends_with("Metadata") || field.ends_with("RuleSet");
        self.find(id.is_some() || !self.config.0.keys().any(is_layer), |entry| {
            !entry.is_deleted
                && id.is_none_or(|id| id == entry.id)
                && version.is_none_or(|version| version == entry.version)
        })
    }

    /// Describes the conflicts with one version or, for `None`, those that registration would find.
    ///
    /// # Errors
    ///
    /// Fails if a schema is invalid or a numbered version does not exist.
    pub fn conflicts(&self, with: Option<Version>) -> Result<Vec<String>, Error> {
        let earlier = match with {
            None => self.image.versions(self.subject).as_slice(),
            Some(Version::Latest) => self.latest().map_or_default(std::slice::from_ref),
            Some(version) => {
                let found = self.image.version(self.subject, version, false);
                std::slice::from_ref(found.map_err(|it| Code::VersionNotFound.with(it.message))?)
            }
        };
        let candidate = self.new_candidate()?;
        let content = self.annotated(candidate.content.clone());
        conflicts(self.image, self.parser, &self.config, &candidate.schema, &content, earlier)
    }

    /// Plans the registration. `force` skips the compatibility check.
    ///
    /// # Errors
    ///
    /// Fails if the schema is invalid or incompatible, or the mode or a limit forbids the change.
    pub fn plan(&self, force: bool) -> Result<Plan<Arc<Entry>>, Error> {
        let (image, subject) = (self.image, self.subject);
        if let Some(existing) = self.existing()? {
            return Ok(Plan::new(Arc::clone(existing)));
        }
        self.check_subject()?;
        let entry = Arc::new(match self.request.imported_id() {
            Some(id) => self.imported_entry(id)?,
            None => self.new_entry(force)?,
        });
        let mut plan = Plan::new(Arc::clone(&entry));
        plan.grows = Some(subject.to_owned());
        let context = subject::context(subject);
        if !image.has_context(context) {
            let value = json!({ "tenant": "default", "context": context });
            plan.put(&Key::Context(context.to_owned()), &value);
        }
        plan.put_entry(&entry);
        if plan.bytes() > RECORD_BYTES {
            return Err(Code::TooLarge.with(format!(
                "The stored schema would exceed {RECORD_BYTES} bytes; split it with references"
            )));
        }
        self.check_stored_text(&entry)?;
        let superseded = image.versions(subject).filter(|old| {
            old.is_deleted
                && old.id == entry.id
                && old.version < entry.version
                && image.referrers(old).next().is_none()
        });
        plan.remove_entries(image, &superseded.collect::<Vec<_>>());
        Ok(plan)
    }

    /// The registry cannot edit tags, and without them, clients skip the rules that mask fields.
    fn check_tag_instructions(&self) -> Result<(), Error> {
        let (image, request) = (self.image, self.request);
        let field = if request.schema_tags_to_add.as_ref().is_some_and(|it| !it.is_empty()) {
            "schemaTagsToAdd"
        } else if request.schema_tags_to_remove.as_ref().is_some_and(|it| !it.is_empty()) {
            "schemaTagsToRemove"
        } else if request.propagate_schema_tags == Some(true)
            && let Some(latest) = self.latest()
            && self.parser.parse(image, latest)?.has_inline_tags()
            && !self.candidate()?.matches(image, self.parser, latest)
        {
            "propagateSchemaTags"
        } else {
            return Ok(());
        };
        Err(Code::InvalidSchema.with(format!(
            "{field} is not supported. Omit it, and write the tags in the schema or in \
             metadata.tags, which later versions inherit."
        )))
    }

    /// Printing can lose information, and an id whose text does not parse is unusable.
    fn check_stored_text(&self, entry: &Entry) -> Result<(), Error> {
        let (image, content) = (self.image, &entry.content);
        let is_parsed = self.normalize || self.request.schema.as_ref() == Some(&content.text);
        if is_parsed || !image.by_id(subject::context(self.subject), entry.id).is_empty() {
            return Ok(());
        }
        let dependencies = Dependencies::resolve(image, self.subject, &content.references)?;
        dependencies.parse(content).map(drop).map_err(|error| {
            error.code.with(format!("The schema's canonical form cannot be stored. {error}"))
        })
    }

    fn check_subject(&self) -> Result<(), Error> {
        let (image, subject) = (self.image, self.subject);
        subject::validate(subject)?;
        image.check_writable(subject)?;
        let is_new_context = !image.has_context(subject::context(subject));
        let problem = match (image.mode(subject) == Mode::Import, self.request.imported_id()) {
            (true, None) => "is in import mode; supply an id, or set the mode READWRITE".into(),
            (false, Some(_)) => "is not in import mode; omit the id, or set the mode IMPORT".into(),
            _ if image.versions(subject).len() >= VERSIONS => {
                format!("has {VERSIONS} versions; permanently delete unused ones")
            }
            _ if is_new_context && image.contexts().count() > CONTEXTS => {
                format!("would exceed the limit of {CONTEXTS} contexts; delete unused ones")
            }
            _ => return Ok(()),
        };
        Err(Code::NotPermitted.with(format!("Subject '{subject}' {problem}")))
    }

    fn new_entry(&self, force: bool) -> Result<Entry, Error> {
        let (image, subject, candidate) = (self.image, self.subject, self.new_candidate()?);
        let conflicts = if force { Vec::new() } else { self.conflicts(None)? };
        if !conflicts.is_empty() {
            return Err(Code::Incompatible.with(format!(
                "Schema being registered is incompatible with an earlier schema for subject \
                 \"{subject}\" under {}. {}.",
                self.config.level().name(),
                conflicts.join(". ")
            )));
        }
        let (version, requested) = (self.next_version()?, self.request.version.unwrap_or(0));
        if requested > 0 && requested != version {
            let message = format!("The next version of '{subject}' is {version}, not {requested}");
            return Err(Code::InvalidSchema.with(message));
        }
        let mut content = self.annotated(candidate.content.clone());
        content.rule_set.as_ref().map_or(Ok(()), RuleSet::check_new)?;
        if requested != 0 || content.property(VERSION_PROPERTY).is_some() {
            let properties = &mut content.metadata.get_or_insert_default().properties;
            properties.insert(VERSION_PROPERTY.to_owned(), version.to_string());
        }
        let context = subject::context(subject);
        if let Some(known) = candidate.find_in_context(image, self.parser, context, &content) {
            return Ok(self.entry(version, known.id, Arc::clone(&known.content)));
        }
        let id = image.max_id(context).checked_add(1).ok_or_else(|| {
            Code::NotPermitted.with(format!("Context '{context}' has no ids left; use another"))
        })?;
        Ok(self.entry(version, id, Arc::new(content)))
    }

    fn imported_entry(&self, id: i32) -> Result<Entry, Error> {
        let (image, subject, candidate) = (self.image, self.subject, self.candidate()?);
        let requested = self.request.version.filter(|version| *version > 0);
        let version = requested.map_or_else(|| self.next_version(), Ok)?;
        if let Some(other) = image.entry(subject, version).filter(|other| other.id != id) {
            return Err(Code::NotPermitted.with(format!(
                "Version {version} of '{subject}' has id {}; permanently delete it first",
                other.id
            )));
        }
        let Some(known) = image.by_id(subject::context(subject), id).first() else {
            let content = Content { is_imported: true, ..candidate.content.clone() };
            return Ok(self.entry(version, id, Arc::new(content)));
        };
        if candidate.matches(image, self.parser, known)
            && annotation_filter(&candidate.content)(known)
        {
            return Ok(self.entry(version, id, Arc::clone(&known.content)));
        }
        let message = format!("Id {id} belongs to a different schema; import into another context");
        Err(Code::NotPermitted.with(message))
    }

    fn entry(&self, version: i32, id: i32, content: Arc<Content>) -> Entry {
        let subject = self.subject.into();
        Entry { subject, version, id, is_deleted: false, content, unknown: Map::new() }
    }

    fn latest(&self) -> Option<&'a Arc<Entry>> {
        self.image.versions(self.subject).rfind(|entry| !entry.is_deleted)
    }

    fn next_version(&self) -> Result<i32, Error> {
        let last = self.image.versions(self.subject).next_back().map_or(0, |entry| entry.version);
        let exhausted = || Code::InvalidVersion.with("The subject has no version numbers left");
        last.checked_add(1).ok_or_else(exhausted)
    }

    /// Searches with the annotations as submitted, if `as_submitted`, then with inherited ones.
    fn find(
        &self,
        as_submitted: bool,
        is_eligible: impl Fn(&Entry) -> bool,
    ) -> Result<Option<&'a Arc<Entry>>, Error> {
        let submitted = self.submitted()?;
        let mut inherited = self.annotated(submitted.clone());
        if let (None, Some(metadata)) = (&submitted.metadata, &mut inherited.metadata) {
            metadata.properties.remove(VERSION_PROPERTY);
        }
        for content in as_submitted.then_some(&submitted).into_iter().chain([&inherited]) {
            let versions = self.image.versions(self.subject).rev();
            let has_annotations = annotation_filter(content);
            let eligible: Vec<_> =
                versions.filter(|it| is_eligible(it) && has_annotations(it)).collect();
            if eligible.is_empty() {
                continue;
            }
            // The closest match wins: an imported subject may have several printings of a schema.
            // The stored text needs no parsing, so it is found even if our parser rejects it.
            let verbatim = |wanted: &Content| {
                eligible.iter().copied().find(|entry| {
                    entry.content.has_same_text(wanted)
                        && entry.content.schema_type == wanted.schema_type
                        && entry.content.references == wanted.references
                })
            };
            if let (false, Some(found)) = (self.normalize, verbatim(content)) {
                return Ok(Some(found));
            }
            let candidate = self.candidate()?;
            let found = verbatim(&candidate.content).or_else(|| {
                eligible.iter().copied().find(|entry| {
                    candidate.matches(self.image, self.parser, entry)
                        || is_serialized_form(self.image, self.parser, content, entry)
                })
            });
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    fn submitted(&self) -> Result<Content, Error> {
        let SchemaRequest { schema, schema_type, references, metadata, rule_set, .. } =
            self.request.clone();
        rule_set.as_ref().map_or(Ok(()), RuleSet::validate)?;
        let base = self.latest().filter(|_| metadata.is_some() || rule_set.is_some());
        let (schema_type, text, references) = match (schema, base) {
            (Some(text), _) if !text.trim().is_empty() => {
                let name = schema_type.as_deref().filter(|name| !name.is_empty()).unwrap_or(AVRO);
                (name.to_ascii_uppercase(), text, references.unwrap_or_default())
            }
            (_, Some(latest)) => {
                if references.is_some_and(|it| !it.is_empty() && it != latest.content.references) {
                    let message = "To change the references, also set the field 'schema'";
                    return Err(Code::InvalidSchema.with(message));
                }
                let Content { schema_type, text, references, .. } = Content::clone(&latest.content);
                (schema_type, text, references)
            }
            _ => return Err(Code::InvalidSchema.with("Empty schema: set the field 'schema'")),
        };
        Ok(Content { schema_type, text, references, metadata, rule_set, ..Content::default() })
    }

    /// Adds the metadata and rules of the latest version and of the config.
    fn annotated(&self, content: Content) -> Content {
        let (config, latest) = (&self.config, self.latest().map(|entry| &entry.content));
        let own = content.metadata.or_else(|| latest?.metadata.clone());
        let metadata = [config.field("defaultMetadata"), own, config.field("overrideMetadata")];
        let own = content.rule_set.or_else(|| latest?.rule_set.clone());
        let rules = [config.field("defaultRuleSet"), own, config.field("overrideRuleSet")];
        Content { metadata: Metadata::merge(metadata), rule_set: RuleSet::merge(rules), ..content }
    }

    /// Applies the stricter rules for new schemas. One that the context already has is exempt.
    fn new_candidate(&self) -> Result<&Candidate, Error> {
        let (image, candidate) = (self.image, self.candidate()?);
        let is_lenient = self.config.field("validateNewSchemas") == Some(false);
        for reference in &candidate.content.references {
            target(image, self.subject, reference, is_lenient)?;
        }
        let is_avro = candidate.content.is_avro();
        if is_lenient && is_avro {
            return Ok(candidate);
        }
        let context = subject::context(self.subject);
        if let Err(error) = candidate.schema.check_new()
            && candidate.find_in_context(image, self.parser, context, &candidate.content).is_none()
        {
            let mut error = Error::from(error);
            if is_avro {
                error
                    .message
                    .push_str(" (or set validateNewSchemas=false in the subject's config)");
            }
            return Err(error);
        }
        Ok(candidate)
    }

    fn candidate(&self) -> Result<&Candidate, Error> {
        self.candidate.get_or_init(|| self.parse()).as_ref().map_err(Error::clone)
    }

    fn with_type_hint(&self, mut error: Error) -> Error {
        let SchemaRequest { schema, schema_type, .. } = self.request;
        if error.code == Code::InvalidSchema && schema.is_some() && schema_type.is_none() {
            error.message.push_str(" (parsed as AVRO; for PROTOBUF or JSON, set schemaType)");
        }
        error
    }

    fn parse(&self) -> Result<Candidate, Error> {
        let mut content = self.submitted()?;
        let mut seen = BTreeSet::new();
        for reference in &mut content.references {
            reference.version = target(self.image, self.subject, reference, true)?.version;
        }
        let dependencies = Dependencies::resolve(self.image, self.subject, &content.references)?;
        let mut schema = dependencies.parse(&content).map_err(|it| self.with_type_hint(it))?;
        if self.normalize {
            // The normalized text may be longer, and must itself be within the limits.
            content.text = schema.normalized();
            schema = dependencies.parse(&content)?;
            // Repeated names are dropped first, so that sorting cannot change which one wins.
            content.references.retain(|reference| seen.insert(reference.name.clone()));
            content.references.sort();
        } else {
            schema.canonical().clone_into(&mut content.text);
        }
        Ok(Candidate::new(schema, content))
    }
}
