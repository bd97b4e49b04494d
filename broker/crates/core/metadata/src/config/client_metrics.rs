//! Configs of client metrics subscriptions (KIP-714).

use super::define::def;
use super::{ConfigDef, ConfigType};

pub(super) const DEFINITIONS: &[ConfigDef] = &[
    def("interval.ms", ConfigType::Int, "300000", "Time between two pushes of a client, ms.")
        .between(100, 3_600_000)
        .per_resource(),
    def(
        "match",
        ConfigType::List,
        "",
        "Clients that are asked, as `attribute=regular expression` of whole values, all of which \
         have to fit; empty = every client.",
    )
    .per_resource(),
    def(
        "metrics",
        ConfigType::List,
        "",
        "Metrics that are asked for, by how their names begin; `*` = all.",
    )
    .per_resource(),
];
