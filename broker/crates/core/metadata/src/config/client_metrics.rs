//! Configs of client metrics subscriptions (KIP-714).

use super::define::def;
use super::{ConfigDef, ConfigType};

pub(super) const DEFINITIONS: &[ConfigDef] = &[
    def("interval.ms", ConfigType::Int, "300000", "Interval between pushes of a client, in ms.")
        .between(100, 3_600_000)
        .per_resource(),
    def(
        "match",
        ConfigType::List,
        "",
        "Client selectors, as `attribute=regular expression`. Each must match the whole value; \
         empty = every client.",
    )
    .per_resource(),
    def("metrics", ConfigType::List, "", "Name prefixes of the requested metrics; `*` = all.")
        .per_resource(),
];
