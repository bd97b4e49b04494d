//! A bounded cache of compiled schemas, with second-chance eviction.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, Weak};

use barnabas_registry::{Content, Dependencies, Entry, Error, Image, Parser};
use barnabas_runtime::Unpoisoned;
use barnabas_schema::Schema;

/// The memory that the cached schemas retain. A single larger schema is cached alone.
const CAPACITY_BYTES: usize = 32 << 20;
/// The memory of a slot besides its schema or error.
const SLOT_BYTES: usize = 512;

type Parsed = Result<Arc<Schema>, Error>;

/// Keyed by the address of the content, because an import can give a deleted id another schema.
#[derive(Debug, Default)]
pub(crate) struct SchemaCache(Mutex<Slots>);

#[derive(Debug, Default)]
struct Slots {
    by_address: HashMap<usize, Slot>,
    /// The eviction order. A weak pointer keeps an address unique without retaining deleted text.
    queue: VecDeque<(Weak<Content>, usize)>,
    bytes: usize,
}

#[derive(Debug)]
struct Slot {
    parsed: Parsed,
    is_used: bool,
}

impl SchemaCache {
    pub(crate) fn get(&self, content: &Arc<Content>) -> Option<Parsed> {
        let mut slots = self.0.lock().unpoisoned();
        let slot = slots.by_address.get_mut(&address(content))?;
        slot.is_used = true;
        Some(slot.parsed.clone())
    }

    fn insert(&self, content: &Arc<Content>, parsed: Parsed, bytes: usize) {
        let slots = &mut *self.0.lock().unpoisoned();
        if slots.by_address.insert(address(content), Slot { parsed, is_used: false }).is_some() {
            return;
        }
        slots.bytes += bytes;
        while slots.bytes > CAPACITY_BYTES
            && let Some((oldest, weight)) = slots.queue.pop_front()
        {
            let slot = slots.by_address.get_mut(&oldest.as_ptr().addr());
            if slot.is_some_and(|slot| std::mem::take(&mut slot.is_used)) {
                slots.queue.push_back((oldest, weight));
            } else {
                slots.by_address.remove(&oldest.as_ptr().addr());
                slots.bytes -= weight;
            }
        }
        slots.queue.push_back((Arc::downgrade(content), bytes));
    }
}

impl Parser for SchemaCache {
    fn parse(&self, image: &Image, entry: &Entry) -> Parsed {
        let content = &entry.content;
        if let Some(parsed) = self.get(content) {
            return parsed;
        }
        // A missing reference is not cached: a mirror may still deliver it.
        let dependencies = Dependencies::resolve(image, &entry.subject, &content.references)?;
        // A schema that was compiled on first use would outgrow its weight.
        let parsed = dependencies.parse(content).inspect(Schema::compile).map(Arc::new);
        let bytes = parsed.as_ref().map_or_else(|it| it.message.len(), |it| it.retained_bytes());
        self.insert(content, parsed.clone(), SLOT_BYTES + bytes);
        parsed
    }
}

fn address(content: &Arc<Content>) -> usize {
    Arc::as_ptr(content).addr()
}

#[cfg(test)]
mod tests {
    use barnabas_registry::{Provenance, StoredRecord};
    use serde_json::json;

    use super::*;

    #[test]
    fn weight_covers_schema_after_validation() {
        let text = json!({ "type": "string", "pattern": r"^\p{L}{1,40}$" }).to_string();
        let value = json!({ "id": 1, "schemaType": "JSON", "schema": text }).to_string();
        let record = StoredRecord {
            offset: 0,
            key: br#"{"keytype":"SCHEMA","subject":"a","version":1}"#,
            value: Some(value.as_bytes()),
            provenance: Provenance::Native,
        };
        let (mut image, cache) = (Image::default(), SchemaCache::default());
        image.apply(&record).unwrap();
        let schema = cache.parse(&image, &image.by_id(".", 1)[0]).unwrap();
        schema.validate(br#""Ann""#).unwrap();
        assert_eq!(cache.0.lock().unwrap().bytes, SLOT_BYTES + schema.retained_bytes());
    }

    #[test]
    fn evicts_unused_schemas_first() {
        let cache = SchemaCache::default();
        let contents: [Arc<Content>; 3] = Default::default();
        for content in &contents {
            cache.insert(content, Err(Error::id_not_found(1)), CAPACITY_BYTES / 2);
            cache.get(&contents[0]);
        }
        assert_eq!(contents.map(|content| cache.get(&content).is_some()), [true, false, true]);
    }
}
