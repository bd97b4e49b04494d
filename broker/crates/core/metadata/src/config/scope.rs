//! Config scopes.

/// The type of resource that a config applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Topics.
    Topic,
    /// Brokers and controllers.
    Broker,
    /// Groups.
    Group,
    /// Client metrics subscriptions (KIP-714).
    ClientMetrics,
}

impl Scope {
    /// The scope's name in error messages.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Topic => "topic",
            Self::Broker => "broker",
            Self::Group => "group",
            Self::ClientMetrics => "client metrics",
        }
    }
}
