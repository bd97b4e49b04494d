//! What a catalog keeps, and how the brokers' configs combine.

use std::collections::BTreeMap;

use barnabas_metadata::Image;
use barnabas_metadata::config::Layers;
use barnabas_metadata::image::ConfigResource;
use serde::{Deserialize, Serialize};

/// What a catalog keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Retention {
    /// The number of most recent generations.
    pub generations: usize,
    /// The number of UTC days whose first generation is kept.
    pub daily: usize,
    /// The same for weeks, which start on Monday.
    pub weekly: usize,
    /// How long a deleted or rewound topic is kept.
    pub deleted_topic_ms: i64,
}

impl Retention {
    /// The most that the configs allow, for a broker whose static configs are unknown.
    pub const MAX: Self =
        Self { generations: 1000, daily: 366, weekly: 520, deleted_topic_ms: i64::MAX };

    /// The broker configs that set the fields, in the same order.
    pub const CONFIGS: [&str; 4] = [
        "barnabas.backup.generations",
        "barnabas.backup.daily.generations",
        "barnabas.backup.weekly.generations",
        "barnabas.backup.deleted.topic.retention.ms",
    ];

    /// The retention that a broker's static configs set.
    pub fn of_file(file: &BTreeMap<String, String>) -> Self {
        let none = BTreeMap::new();
        let layers = Layers { broker: &none, default_broker: &none, file };
        Self::default().overridden(|name| layers.get(name)?.0.trim().parse().ok())
    }

    /// The retention that keeps whatever any broker would keep. `files` has the static retention of
    /// each, which the dynamic configs of `image` override.
    pub fn of_cluster(files: &BTreeMap<i32, Self>, image: &Image) -> Self {
        let apply = |lower: Self, resource: &ConfigResource| {
            lower.overridden(|name| image.configs.value(resource, name)?.parse().ok())
        };
        let brokers = files.iter().map(|(id, file)| {
            apply(apply(*file, &ConfigResource::default_broker()), &ConfigResource::broker(*id))
        });
        brokers.reduce(Self::union).unwrap_or(Self::MAX)
    }

    fn overridden(self, config: impl Fn(&str) -> Option<i64>) -> Self {
        let [generations, daily, weekly, deleted_topic_ms] = Self::CONFIGS.map(config);
        let count = |value: Option<i64>| usize::try_from(value?).ok();
        Self {
            generations: count(generations).unwrap_or(self.generations),
            daily: count(daily).unwrap_or(self.daily),
            weekly: count(weekly).unwrap_or(self.weekly),
            deleted_topic_ms: deleted_topic_ms.unwrap_or(self.deleted_topic_ms),
        }
    }

    fn union(self, other: Self) -> Self {
        Self {
            generations: self.generations.max(other.generations),
            daily: self.daily.max(other.daily),
            weekly: self.weekly.max(other.weekly),
            deleted_topic_ms: self.deleted_topic_ms.max(other.deleted_topic_ms),
        }
    }
}
