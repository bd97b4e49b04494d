//! Causes of failed dead-letter writes.

/// The reason that dead letters were not written. Every cause is retried.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum DeadLetterError {
    #[error("{0}")]
    Denied(String),
    #[error(
        "topic {topic} does not start with {prefix}: choose another topic, or change the broker \
         config errors.deadletterqueue.topic.name.prefix"
    )]
    Prefix { topic: String, prefix: String },
    #[error("topic {0} does not exist: create it with errors.deadletterqueue.group.enable=true")]
    Missing(String),
    #[error("topic {0} is being created")]
    Creating(String),
    #[error(
        "topic {0} accepts no dead letters: set errors.deadletterqueue.group.enable=true on it"
    )]
    NotEnabled(String),
    #[error("topic {0} is read-only: promote its cluster link, or choose another topic")]
    ReadOnly(String),
    #[error("cannot read the source records: {0}")]
    Source(String),
    #[error("cannot produce to topic {topic}: {cause}")]
    Produce { topic: String, cause: String },
}
