//! Cluster links.

use crate::config::define::{def, null};
use crate::config::{ConfigDef, ConfigType};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    null(
        "barnabas.link.credentials.dir",
        ConfigType::String,
        "Directory with the client properties for the sources of cluster links, as \
         `NAME.properties`; changed files apply without a restart. Not a config of Apache Kafka.",
    )
    .internal(),
    def(
        "barnabas.link.restrict.addresses",
        ConfigType::Boolean,
        "false",
        "Whether cluster links reject loopback, link-local and unspecified addresses, and ports \
         9090 and 9091. Defaults to true for `barnabas-broker run` in a Kubernetes pod. Not a \
         config of Apache Kafka.",
    )
    .internal(),
];
