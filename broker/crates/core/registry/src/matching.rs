//! Decides whether a submitted schema is one that the registry already has.

use std::cell::OnceCell;
use std::sync::Arc;

use barnabas_schema::Schema;

use crate::content::{Content, Entry, Guid};
use crate::contract::{Metadata, RuleSet, VERSION_PROPERTY};
use crate::image::Image;
use crate::references::{Dependencies, Parser, target};

/// The start of every Protobuf schema in the `serialized` format: the file name `default`.
const SERIALIZED_PREFIX: &str = "CgdkZWZhdWx0";

/// A submitted schema, parsed.
#[derive(Debug)]
pub(crate) struct Candidate {
    pub(crate) schema: Schema,
    /// With canonical or normalized text, and without references to version -1.
    pub(crate) content: Content,
    normalized: OnceCell<(Guid, String)>,
}

impl Candidate {
    pub(crate) fn new(schema: Schema, content: Content) -> Self {
        Self { schema, content, normalized: OnceCell::new() }
    }

    /// Whether `entry` has this schema, with the same references or with all of them inlined.
    pub(crate) fn matches(&self, image: &Image, parser: &dyn Parser, entry: &Entry) -> bool {
        let (own, stored) = (&self.content, &entry.content);
        if own.is_avro() && own.references.is_empty() && !stored.references.is_empty() {
            let is_inlined = |it: Arc<Schema>| it.formatted("resolved") == self.schema.canonical();
            return stored.is_avro() && parser.parse(image, entry).is_ok_and(is_inlined);
        }
        self.is_same_schema(image, parser, entry) || self.is_reordered(image, parser, entry)
    }

    /// Finds this schema, annotated as in `content`, under any subject of the context.
    pub(crate) fn find_in_context<'a>(
        &self,
        image: &'a Image,
        parser: &dyn Parser,
        context: &'a str,
        content: &Content,
    ) -> Option<&'a Arc<Entry>> {
        let exact =
            image.by_guid(context, content.legacy_guid()).find(|it| *it.content == *content);
        // Every printing contains the record's name, so most schemas need no parsing.
        let name = self.schema.record_name().unwrap_or_default();
        let word = name.rsplit(|it: char| !it.is_ascii_alphanumeric()).next().unwrap_or_default();
        exact.or_else(|| {
            let has_annotations = annotation_filter(content);
            image.imported(context).find(|entry| {
                entry.content.text.contains(word)
                    && content.property(VERSION_PROPERTY)
                        == entry.content.property(VERSION_PROPERTY)
                    && self.is_same_schema(image, parser, entry)
                    && has_annotations(entry)
            })
        })
    }

    fn is_same_schema(&self, image: &Image, parser: &dyn Parser, entry: &Entry) -> bool {
        let (own, stored) = (&self.content, &entry.content);
        own.schema_type == stored.schema_type
            && own.references.len() == stored.references.len()
            && (own.has_same_text(stored)
                || (stored.is_imported && self.is_reprint(image, parser, entry)))
            && targets(image, entry, own) == targets(image, entry, stored)
    }

    /// Whether two Avro schemas differ only in the order of their properties.
    fn is_reordered(&self, image: &Image, parser: &dyn Parser, entry: &Entry) -> bool {
        let (own, stored) = (&self.content, &entry.content);
        own.is_avro()
            && stored.is_avro()
            && own.may_be_permutation(stored)
            && targets(image, entry, own) == targets(image, entry, stored)
            && parser.parse(image, entry).is_ok_and(|it| it.is_equivalent(&self.schema))
    }

    /// Compares normalized texts, because other registries change spacing and order.
    fn is_reprint(&self, image: &Image, parser: &dyn Parser, entry: &Entry) -> bool {
        let (hash, text) = self.normalized.get_or_init(|| {
            let text = self.schema.normalized();
            (Guid::of(&text), text)
        });
        let stored = &entry.content;
        // Bypasses the parser's cache, which a scan would flush.
        if stored.normalized_hash.get().is_none()
            && let Ok(found) = Dependencies::resolve(image, &entry.subject, &stored.references)
        {
            let compute = || found.parse(stored).ok().map(|it| Guid::of(&it.normalized()));
            stored.normalized_hash.get_or_init(compute);
        }
        stored.normalized_hash.get() == Some(&Some(*hash))
            && parser.parse(image, entry).is_ok_and(|schema| schema.normalized() == *text)
    }
}

/// Whether `content` is `entry` in the `serialized` format, which deserializers fetch by id and
/// then look up. A descriptor prints differently: it has full type names and no custom options.
pub(crate) fn is_serialized_form(
    image: &Image,
    parser: &dyn Parser,
    content: &Content,
    entry: &Entry,
) -> bool {
    content.text.starts_with(SERIALIZED_PREFIX)
        && content.schema_type == entry.content.schema_type
        && targets(image, entry, content) == targets(image, entry, &entry.content)
        && parser.parse(image, entry).is_ok_and(|it| it.formatted("serialized") == content.text)
}

/// Tests entries for the metadata and rules of `content`, which may omit `confluent:version`.
/// `content` may be as large as a request, so it is processed once for all entries.
pub(crate) fn annotation_filter(content: &Content) -> impl Fn(&Entry) -> bool {
    let wanted = annotations(content);
    let version = content.property(VERSION_PROPERTY).map(|text| (text, text.parse::<i32>().ok()));
    move |entry: &Entry| {
        let has_version = version.is_none_or(|(text, number)| {
            entry.content.property(VERSION_PROPERTY) == Some(text) || number == Some(entry.version)
        });
        has_version && wanted == annotations(&entry.content)
    }
}

fn annotations(content: &Content) -> (Metadata, Option<RuleSet>) {
    let mut metadata = content.metadata.clone().unwrap_or_default();
    metadata.properties.remove(VERSION_PROPERTY);
    (metadata, RuleSet::merge([content.rule_set.clone()]))
}

/// The references of `content` as seen from `entry`, independent of order and spelling.
fn targets<'a>(
    image: &'a Image,
    entry: &Entry,
    content: &'a Content,
) -> Vec<(&'a str, Option<(&'a str, i32)>)> {
    let targets = content.references.iter().map(|reference| {
        let found = target(image, &entry.subject, reference, true).ok();
        (reference.name.as_str(), found.map(|it| (&*it.subject, it.version)))
    });
    let mut targets: Vec<_> = targets.collect();
    targets.sort_unstable();
    targets
}
