//! A bounded cache of compiled schemas, with second-chance eviction. A hit takes no lock.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};

use arc_swap::ArcSwap;
use barnabas_registry::{Content, Dependencies, Entry, Error, Image, Parser};
use barnabas_runtime::Unpoisoned;
use barnabas_schema::Schema;
use imbl::OrdMap;

/// The memory that the cached schemas retain. A single larger schema is cached alone.
const CAPACITY_BYTES: usize = 32 << 20;
/// The memory of a slot besides its schema or error.
const SLOT_BYTES: usize = 512;

type Parsed = Result<Arc<Schema>, Error>;

/// Keyed by the address of the content, because an import can give a deleted id another schema.
#[derive(Debug, Default)]
pub(crate) struct SchemaCache {
    /// Replaced only while `eviction` is locked.
    by_address: ArcSwap<OrdMap<usize, Arc<Slot>>>,
    eviction: Mutex<Eviction>,
}

#[derive(Debug, Default)]
struct Eviction {
    /// The eviction order. A weak pointer keeps an address unique without retaining deleted text.
    queue: VecDeque<(Weak<Content>, usize)>,
    bytes: usize,
}

#[derive(Debug)]
struct Slot {
    parsed: Parsed,
    is_used: AtomicBool,
}

impl SchemaCache {
    pub(crate) fn get(&self, content: &Arc<Content>) -> Option<Parsed> {
        let by_address = self.by_address.load();
        let slot = by_address.get(&address(content))?;
        // Store only changes, so that all cores keep the slot cached.
        if !slot.is_used.load(Ordering::Relaxed) {
            slot.is_used.store(true, Ordering::Relaxed);
        }
        Some(slot.parsed.clone())
    }

    fn insert(&self, content: &Arc<Content>, parsed: Parsed, bytes: usize) {
        let eviction = &mut *self.eviction.lock().unpoisoned();
        let mut by_address = OrdMap::clone(&self.by_address.load());
        let slot = Arc::new(Slot { parsed, is_used: AtomicBool::new(false) });
        if by_address.insert(address(content), slot).is_some() {
            return;
        }
        eviction.bytes += bytes;
        // Concurrent hits could otherwise renew the slots forever.
        let mut chances = eviction.queue.len();
        // Keeps evicted addresses unique until the new map is published.
        let mut evicted = Vec::new();
        while eviction.bytes > CAPACITY_BYTES
            && let Some((oldest, weight)) = eviction.queue.pop_front()
        {
            let slot = by_address.get(&oldest.as_ptr().addr());
            if chances > 0 && slot.is_some_and(|slot| slot.is_used.swap(false, Ordering::Relaxed)) {
                chances -= 1;
                eviction.queue.push_back((oldest, weight));
            } else {
                by_address.remove(&oldest.as_ptr().addr());
                eviction.bytes -= weight;
                evicted.push(oldest);
            }
        }
        eviction.queue.push_back((Arc::downgrade(content), bytes));
        self.by_address.store(Arc::new(by_address));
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
        assert_eq!(cache.eviction.lock().unwrap().bytes, SLOT_BYTES + schema.retained_bytes());
    }

    #[test]
    fn evicts_unused_schemas_first() {
        let cache = SchemaCache::default();
        let contents: [Arc<Content>; 3] = Default::default();
        for content in &contents {
            cache.insert(content, Err(Error::id_not_found(1)), CAPACITY_BYTES / 2);
            cache.get(&contents[0]);
        }
        // Lookups must not need this lock.
        let _locked = cache.eviction.lock().unwrap();
        assert_eq!(contents.map(|content| cache.get(&content).is_some()), [true, false, true]);
    }
}
