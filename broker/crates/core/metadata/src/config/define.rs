//! Const builders for the config definition tables.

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

/// Reasons for ignoring or rejecting a config. Each completes "… has no effect: …".
pub(super) mod reason {
    pub(in super::super) const ASSIGNOR: &str = "there is no other assignor";
    pub(in super::super) const ASYNC: &str = "this broker does not use fixed-size pools";
    pub(in super::super) const BACKLOG: &str = "the backlog is fixed at 1024";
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
        "token requests time out after 10 s, and tokens are refreshed at 80% of their lifetime";
    pub(in super::super) const OFFLOAD: &str = "assignments are computed during the heartbeat";
    pub(in super::super) const WARMUP: &str = "no warm-up tasks are assigned";
    pub(in super::super) const PEERS: &str = "request.timeout.ms applies instead";
    pub(in super::super) const KERBEROS: &str = "Kerberos (GSSAPI) is not supported";
    pub(in super::super) const JVM_CHOICE: &str = "it selects a JVM component";
    pub(in super::super) const LINGER: &str = "records are written immediately";
    pub(in super::super) const PREALLOCATE: &str = "segments are not preallocated";
    pub(in super::super) const PROTOCOL: &str = "ssl.enabled.protocols applies instead";
    pub(in super::super) const PURGATORY: &str = "completed requests do not need purging";
    pub(in super::super) const SAMPLES: &str = "throttles do not use samples";
    pub(in super::super) const SOCKETS: &str = "the kernel sizes these buffers automatically";
    pub(in super::super) const STARTUP: &str =
        "only the registration has a limit, initial.broker.registration.timeout.ms";
    pub(in super::super) const STORE: &str = "the store format is detected from its content";
    pub(in super::super) const TIERED: &str = "the built-in tiered storage does not need it";
    pub(in super::super) const TIMERS: &str =
        "each transaction and transactional id has its own timer";
    pub(in super::super) const TRACE: &str = "controller events are not timed";
    pub(in super::super) const UNSTABLE: &str = "unstable APIs and features are not supported";
}
