//! The stored form of a generation's topics: layers of changes, which generations share.

use std::collections::BTreeMap;

use barnabas_tiering::{FormatError, format};
use serde::{Deserialize, Serialize};

use crate::error::corrupt;
use crate::generation::{Generation, TopicBackup};
use crate::object::{ObjectRef, V2};

/// A layer weighs at most half as much as the one below it, so no valid list has more.
const BASES_MAX: usize = 64;

/// The changes to the topics of lower layers. A list of version 1 is a layer without bases.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layer {
    /// All lower layers, lowest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bases: Vec<ObjectRef>,
    /// The names of the topics to remove first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed: Vec<String>,
    /// The changed topics, with only their changed partitions and new segments.
    pub topics: Vec<TopicBackup>,
}

/// A generation's topics and the layers that store them.
#[derive(Debug, Default)]
pub struct TopicList {
    /// The layers, lowest first.
    pub layers: Vec<(ObjectRef, Layer)>,
    /// The result of applying them.
    pub content: Generation,
}

impl Layer {
    /// Decodes a list of either version.
    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        let layer: Self = format::decode_up_to(V2, bytes)?;
        if layer.bases.len() > BASES_MAX { Err(corrupt("too many layers")) } else { Ok(layer) }
    }

    fn between(base: &Generation, next: &Generation) -> Self {
        let mut unused: BTreeMap<_, _> = base.topics.iter().map(|it| (&it.name, it)).collect();
        let mut topics = Vec::new();
        for topic in &next.topics {
            let old = unused.get(&topic.name).copied();
            // A loss of metadata can lower the number of partitions.
            let Some(old) = old.filter(|it| it.partitions.len() <= topic.partitions.len()) else {
                topics.push(topic.clone());
                continue;
            };
            unused.remove(&topic.name);
            if old != topic {
                let mut changed = topic.clone();
                changed.partitions.retain(|log| old.partition(log.partition) != Some(log));
                for log in &mut changed.partitions {
                    if let Some(base) = old.partition(log.partition) {
                        log.shrink(base);
                    }
                }
                topics.push(changed);
            }
        }
        Self { bases: Vec::new(), removed: unused.into_keys().cloned().collect(), topics }
    }

    /// The number of entries, as an estimate of the size.
    fn weight(&self) -> usize {
        let entries = |it: &TopicBackup| 1 + it.partitions.len() + it.segments().count();
        self.removed.len() + self.topics.iter().map(entries).sum::<usize>()
    }
}

impl TopicList {
    /// The layer that stores `next`, or `None` if the top layer already does. It absorbs the layers
    /// below twice its weight, so the depth and the writes per entry are logarithmic.
    pub fn next_layer(&self, next: &Generation) -> Result<Option<Layer>, FormatError> {
        let mut layer = Layer::between(&self.content, next);
        let (mut weight, mut kept) = (layer.weight(), self.layers.as_slice());
        if weight == 0 && !kept.is_empty() {
            return Ok(None);
        }
        while let Some(((_, top), lower)) = kept.split_last()
            && top.weight() < 2 * weight
        {
            weight += top.weight();
            kept = lower;
        }
        if kept.len() < self.layers.len() {
            let mut base = Generation::default();
            kept.iter().try_for_each(|(_, lower)| base.apply(lower.clone()))?;
            layer = Layer::between(&base, next);
        }
        layer.bases = kept.iter().map(|(object, _)| object.clone()).collect();
        Ok(Some(layer))
    }
}

impl Generation {
    /// Applies the next layer, and checks that no partition or offset is then missing. The
    /// generation is unusable after an error.
    pub fn apply(&mut self, layer: Layer) -> Result<(), FormatError> {
        let mut topics: BTreeMap<_, _> =
            self.topics.drain(..).map(|it| (it.name.clone(), it)).collect();
        for name in &layer.removed {
            topics.remove(name);
        }
        for mut topic in layer.topics {
            let name = topic.name.clone();
            let old = topics.remove(&name).into_iter().flat_map(|it| it.partitions);
            let mut logs: BTreeMap<_, _> = old.map(|log| (log.partition, log)).collect();
            for mut log in std::mem::take(&mut topic.partitions) {
                let partition = log.partition;
                if let Some(base) = logs.remove(&partition) {
                    log.expand(base.segments);
                }
                if !log.is_contiguous() {
                    return Err(corrupt(format!("the segments of {name}-{partition} have a gap")));
                }
                logs.insert(partition, log);
            }
            if logs.is_empty() || logs.keys().zip(0..).any(|(index, next)| *index != next) {
                return Err(corrupt(format!("topic {name} lacks a partition")));
            }
            topic.partitions = logs.into_values().collect();
            topics.insert(name, topic);
        }
        self.topics = topics.into_values().collect();
        Ok(())
    }
}
