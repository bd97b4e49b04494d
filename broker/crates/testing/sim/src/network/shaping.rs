//! Traffic shaping between nodes: delays, connection resets and bandwidth limits.

use std::net::IpAddr;
use std::ops::Range;
use std::time::Duration;

use barnabas_wire::ApiKey;
use tokio::time::Instant;

use crate::random::Random;

/// APIs of the connection setup, which belong to no kind of traffic.
const SETUP: [ApiKey; 3] = [ApiKey::ApiVersions, ApiKey::SaslHandshake, ApiKey::SaslAuthenticate];

/// A set of APIs, at brokers and at controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Apis {
    /// One bit per API key.
    broker_apis: u128,
    controller_apis: u128,
}

impl Apis {
    /// The requests by which a node follows the metadata log.
    pub const METADATA_FETCHES: Self = Self {
        broker_apis: 0,
        controller_apis: 1 << ApiKey::Fetch as i16 | 1 << ApiKey::FetchSnapshot as i16,
    };
    /// Fetch requests to brokers.
    pub const REPLICA_FETCHES: Self =
        Self { broker_apis: 1 << ApiKey::Fetch as i16, controller_apis: 0 };
    /// Vote, including pre-votes.
    pub const VOTES: Self = Self { broker_apis: 0, controller_apis: 1 << ApiKey::Vote as i16 };
    /// WriteTxnMarkers.
    pub const MARKERS: Self =
        Self { broker_apis: 1 << ApiKey::WriteTxnMarkers as i16, controller_apis: 0 };
    /// Every request to a broker.
    pub const BROKERS: Self = Self { broker_apis: u128::MAX, controller_apis: 0 };
    /// Every request.
    pub const ALL: Self = Self { broker_apis: u128::MAX, controller_apis: u128::MAX };

    /// A random half of all APIs.
    #[must_use]
    pub fn half(random: &Random) -> Self {
        let bits = || u128::from(random.number()) << 64 | u128::from(random.number());
        Self { broker_apis: bits(), controller_apis: bits() }
    }

    fn contains(self, exchange: Exchange) -> bool {
        let bits = if exchange.to_controller { self.controller_apis } else { self.broker_apis };
        let key = u32::try_from(exchange.api_key).ok();
        key.and_then(|key| bits.checked_shr(key)).is_some_and(|bits| bits & 1 == 1)
    }
}

/// The effect on traffic that a [`Rule`] matches.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Randomly delays messages and resets connections.
    Flaky {
        /// The probability that a response is late. Requests are late a quarter as often.
        late: f64,
        /// The delay of a late message, in milliseconds.
        delay_ms: Range<u64>,
        /// The probability that a request breaks its connection.
        reset: f64,
    },
    /// No response arrives before the rule ends.
    Stalled,
    /// No request arrives before the rule ends.
    Held,
    /// Limits responses to this many bytes per second per connection.
    Narrow(u64),
}

/// A fault of some requests that nodes send, and of their responses.
#[derive(Clone, Debug)]
pub struct Rule {
    /// The node that sends the requests; `None` for all nodes.
    pub sender: Option<IpAddr>,
    /// The APIs of the requests.
    pub apis: Apis,
    /// The effect on matching traffic.
    pub effect: Effect,
    /// When the rule ends.
    pub until: Instant,
}

/// The latest request on a connection between nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exchange {
    sender: IpAddr,
    to_controller: bool,
    api_key: i16,
}

impl Exchange {
    /// `None` for a request of the connection setup.
    pub(super) fn new(sender: IpAddr, to_controller: bool, api_key: i16) -> Option<Self> {
        let is_setup = SETUP.iter().any(|key| *key as i16 == api_key);
        (!is_setup).then_some(Self { sender, to_controller, api_key })
    }
}

/// The combined effect of the rules on one message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct MessageFault {
    pub(super) delay: Duration,
    pub(super) resets: bool,
}

/// The rules in force.
#[derive(Debug, Default)]
pub(super) struct Shaping {
    pub(super) rules: Vec<Rule>,
}

impl Shaping {
    /// Applies the rules to the request or response of an exchange.
    pub(super) fn fault(
        &self,
        exchange: Exchange,
        is_request: bool,
        random: &Random,
    ) -> MessageFault {
        let mut fault = MessageFault::default();
        for rule in self.matching(exchange) {
            match &rule.effect {
                Effect::Flaky { late, delay_ms, reset } => {
                    if random.chance(if is_request { late / 4.0 } else { *late }) {
                        fault.delay = fault.delay.max(random.millis(delay_ms.clone()));
                    }
                    fault.resets |= is_request && random.chance(*reset);
                }
                effect @ (Effect::Stalled | Effect::Held) => {
                    if is_request == matches!(effect, Effect::Held) {
                        fault.delay = fault.delay.max(rule.until - Instant::now());
                    }
                }
                Effect::Narrow(_) => {}
            }
        }
        fault
    }

    /// The bandwidth for the response of an exchange, in bytes per second; `None` if unlimited.
    pub(super) fn bandwidth(&self, exchange: Exchange) -> Option<u64> {
        let rate = |rule: &Rule| match rule.effect {
            Effect::Narrow(rate) => Some(rate),
            _ => None,
        };
        self.matching(exchange).filter_map(rate).min()
    }

    fn matching(&self, exchange: Exchange) -> impl Iterator<Item = &Rule> {
        self.rules.iter().filter(move |rule| {
            rule.sender.is_none_or(|sender| sender == exchange.sender)
                && rule.apis.contains(exchange)
                && Instant::now() < rule.until
        })
    }
}
