//! A bounded cache of parsed schemas, with second-chance eviction.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex};

use barnabas_registry::{Content, Dependencies, Entry, Error, Image, Parser};
use barnabas_runtime::Unpoisoned;
use barnabas_schema::Schema;

/// The total text of the cached schemas and their references.
const CAPACITY_BYTES: usize = 16 << 20;
/// The minimum weight of a schema, which limits their number to 4,096.
const SLOT_BYTES: usize = 4 << 10;

type Parsed = Result<Arc<Schema>, Error>;

/// Keyed by the address of the content, because an import can give a deleted id another schema.
#[derive(Debug, Default)]
pub(crate) struct SchemaCache(Mutex<Slots>);

#[derive(Debug, Default)]
struct Slots {
    by_address: HashMap<usize, Slot>,
    /// The eviction order. Holding the contents keeps their addresses unique.
    queue: VecDeque<(Arc<Content>, usize)>,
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
            let slot = slots.by_address.get_mut(&address(&oldest));
            if slot.is_some_and(|slot| std::mem::take(&mut slot.is_used)) {
                slots.queue.push_back((oldest, weight));
            } else {
                slots.by_address.remove(&address(&oldest));
                slots.bytes -= weight;
            }
        }
        slots.queue.push_back((Arc::clone(content), bytes));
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
        let parsed = dependencies.parse(content).map(Arc::new);
        let bytes = SLOT_BYTES.max(content.text.len() + dependencies.bytes());
        self.insert(content, parsed.clone(), bytes);
        parsed
    }
}

fn address(content: &Arc<Content>) -> usize {
    Arc::as_ptr(content).addr()
}

#[cfg(test)]
mod tests {
    use super::*;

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
