//! A notation for tables of definitions.

use super::definition::{ConfigDef, Importance, Support, UpdateMode};
use super::{ConfigType, Validator};

/// A definition with a default.
pub(super) const fn def(
    name: &'static str,
    config_type: ConfigType,
    default: &'static str,
    doc: &'static str,
) -> ConfigDef {
    ConfigDef { default: Some(default), ..null(name, config_type, doc) }
}

/// A definition whose default is null.
pub(super) const fn null(
    name: &'static str,
    config_type: ConfigType,
    doc: &'static str,
) -> ConfigDef {
    ConfigDef {
        name,
        config_type,
        default: None,
        required: false,
        validator: Validator::Any,
        importance: Importance::Medium,
        update_mode: UpdateMode::ReadOnly,
        support: Support::Full,
        internal: false,
        doc,
    }
}

impl ConfigDef {
    pub(super) const fn required(self) -> Self {
        Self { required: true, ..self }
    }

    pub(super) const fn high(self) -> Self {
        Self { importance: Importance::High, ..self }
    }

    pub(super) const fn low(self) -> Self {
        Self { importance: Importance::Low, ..self }
    }

    pub(super) const fn internal(self) -> Self {
        Self { internal: true, ..self }
    }

    pub(super) const fn cluster_wide(self) -> Self {
        Self { update_mode: UpdateMode::ClusterWide, ..self }
    }

    pub(super) const fn per_broker(self) -> Self {
        Self { update_mode: UpdateMode::PerBroker, ..self }
    }

    pub(super) const fn per_resource(self) -> Self {
        Self { update_mode: UpdateMode::PerResource, ..self }
    }

    pub(super) const fn at_least(self, min: i64) -> Self {
        Self { validator: Validator::Range { min, max: i64::MAX }, ..self }
    }

    pub(super) const fn between(self, min: i64, max: i64) -> Self {
        Self { validator: Validator::Range { min, max }, ..self }
    }

    pub(super) const fn check(self, validator: Validator) -> Self {
        Self { validator, ..self }
    }

    pub(super) const fn inert(self, reason: &'static str) -> Self {
        Self { support: Support::Inert(reason), ..self }
    }

    pub(super) const fn default_only(self, reason: &'static str) -> Self {
        Self { support: Support::DefaultOnly(reason), ..self }
    }
}

/// Why a config is inert or refused; each reads as the end of "… has no effect: …".
pub(super) mod reason {
    pub(in super::super) const ASSIGNOR: &str = "there is no other assignor";
    pub(in super::super) const ASYNC: &str = "work is not bound to pools of a fixed size here";
    pub(in super::super) const BACKLOG: &str = "the queue holds 1024";
    pub(in super::super) const EARLY: &str =
        "controller listeners open first, and all others when the broker is ready";
    pub(in super::super) const FEATURES: &str =
        "the feature levels group.version, share.version and streams.version enable protocols";
    pub(in super::super) const INTERNAL: &str = "it is for Apache Kafka's own tests";
    pub(in super::super) const JMX: &str = "metrics are read at /metrics, not sampled";
    pub(in super::super) const JVM: &str = "there is no JVM to load a Java class";
    pub(in super::super) const OAUTH: &str =
        "a node gets its token with a client id and secret, or from a file";
    pub(in super::super) const TOKENS: &str =
        "requests for tokens take at most 10 s, and come after 80 % of the life of the last token";
    pub(in super::super) const PEERS: &str = "request.timeout.ms applies instead";
    pub(in super::super) const KERBEROS: &str = "Kerberos (GSSAPI) is not supported";
    pub(in super::super) const JVM_CHOICE: &str = "it chooses among the parts of a JVM";
    pub(in super::super) const LINGER: &str = "records are written as they come";
    pub(in super::super) const PREALLOCATE: &str = "segments are not preallocated";
    pub(in super::super) const PROTOCOL: &str = "ssl.enabled.protocols decides";
    pub(in super::super) const PURGATORY: &str = "finished requests leave nothing to purge here";
    pub(in super::super) const SAMPLES: &str = "throttles keep no samples here";
    pub(in super::super) const SOCKETS: &str = "the kernel sizes these buffers by itself";
    pub(in super::super) const STARTUP: &str =
        "only the registration has a limit, initial.broker.registration.timeout.ms";
    pub(in super::super) const STORE: &str = "what a store is shows in its content";
    pub(in super::super) const TIERED: &str = "tiered storage (KIP-405) is not supported yet";
    pub(in super::super) const TIMERS: &str =
        "each transaction and each transactional id has a time of its own";
    pub(in super::super) const TRACE: &str = "controller events are not timed";
    pub(in super::super) const UNSTABLE: &str = "nothing unfinished is offered";
}
