//! Client metrics subscriptions.

use std::collections::BTreeSet;

use barnabas_metadata::config::ClientMetricsConfig;
use twox_hash::XxHash32;

use crate::Client;

/// The wildcard for all metrics.
const ALL: &str = "*";
/// The polling interval for clients that match no subscription.
const IDLE_INTERVAL_MS: i32 = 300_000;

/// All configured subscriptions.
#[derive(Debug, Default)]
pub struct Subscriptions(Vec<ClientMetricsConfig>);

/// The union of the subscriptions that match one client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// A hash of the client instance, interval and metrics, identical on all brokers.
    pub id: i32,
    /// The push interval.
    pub interval_ms: i32,
    /// Metric name prefixes. A lone `*` selects all metrics, and an empty list selects none.
    pub metrics: Vec<String>,
}

impl Subscriptions {
    /// Creates the subscriptions from their configs.
    #[must_use]
    pub fn new(configs: Vec<ClientMetricsConfig>) -> Self {
        Self(configs)
    }

    /// Computes the effective subscription of a client.
    #[must_use]
    pub fn for_client(&self, client: &Client<'_>) -> Subscription {
        let matching: Vec<_> = self.0.iter().filter(|config| client.matches(config)).collect();
        let interval_ms = matching.iter().map(|config| config.interval_ms).min();
        let interval_ms = interval_ms.unwrap_or(IDLE_INTERVAL_MS);
        let mut metrics: BTreeSet<&str> =
            matching.iter().flat_map(|config| &config.metrics).map(String::as_str).collect();
        if metrics.contains(ALL) {
            metrics = BTreeSet::from([ALL]);
        }
        let metrics: Vec<String> = metrics.into_iter().map(str::to_owned).collect();
        let mut bytes = client.instance_id.0.to_vec();
        bytes.extend(interval_ms.to_be_bytes());
        bytes.extend(metrics.join(",").into_bytes());
        let id = XxHash32::oneshot(0, &bytes).cast_signed();
        Subscription { id, interval_ms, metrics }
    }
}

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use barnabas_metadata::image::ResourceConfigs;
    use barnabas_wire::Uuid;

    use super::*;

    fn config(pairs: &[(&str, &str)]) -> ClientMetricsConfig {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let configs: ResourceConfigs = pairs.iter().map(owned).collect();
        ClientMetricsConfig::new(&configs).unwrap()
    }

    fn client(client_id: &str) -> Client<'_> {
        let peer = SocketAddr::from(([10, 0, 0, 9], 4711));
        Client {
            instance_id: Uuid([7; 16]),
            client_id: Some(client_id),
            software_name: None,
            software_version: None,
            peer,
        }
    }

    #[test]
    fn merges_matching_subscriptions() {
        let subscriptions = Subscriptions::new(vec![
            config(&[("metrics", "b,a"), ("interval.ms", "60000")]),
            config(&[("metrics", "a,c"), ("interval.ms", "1000"), ("match", "client_id=app-.*")]),
            config(&[("metrics", "*"), ("match", "client_id=all,client_source_port=4711")]),
        ]);
        let other = subscriptions.for_client(&client("other"));
        assert_eq!((other.interval_ms, other.metrics.join(",").as_str()), (60_000, "a,b"));
        let app = subscriptions.for_client(&client("app-1"));
        assert_eq!((app.interval_ms, app.metrics.join(",").as_str()), (1000, "a,b,c"));
        assert_eq!(subscriptions.for_client(&client("all")).metrics, ["*"]);
        assert_ne!(other.id, app.id);
        assert_eq!(
            other,
            subscriptions.for_client(&client("another")),
            "the client id is not hashed"
        );
    }

    #[test]
    fn missing_attribute_matches_no_pattern() {
        let config = config(&[("metrics", "*"), ("match", "client_software_name=.*")]);
        let subscriptions = Subscriptions::new(vec![config]);
        let unnamed = client("app");
        let subscription = subscriptions.for_client(&unnamed);
        assert_eq!((subscription.interval_ms, subscription.metrics.len()), (IDLE_INTERVAL_MS, 0));
        let named = Client { software_name: Some("librdkafka"), ..unnamed };
        assert_eq!(subscriptions.for_client(&named).metrics, ["*"]);
    }
}
