//! What clients are asked for.

use std::collections::BTreeSet;

use barnabas_metadata::config::ClientMetricsConfig;
use twox_hash::XxHash32;

use crate::Client;

/// Stands for all metrics.
const ALL: &str = "*";
/// How often a client asks again that no subscription is for, ms.
const IDLE_INTERVAL_MS: i32 = 300_000;

/// Every subscription.
#[derive(Debug, Default)]
pub struct Subscriptions(Vec<ClientMetricsConfig>);

/// What one client is asked for, by all subscriptions together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// Another number for other metrics, another interval or another client. Each broker comes to
    /// the same one.
    pub id: i32,
    /// Time between two pushes, ms.
    pub interval_ms: i32,
    /// How the names of the metrics begin; `*` alone stands for all, none for no metrics.
    pub metrics: Vec<String>,
}

impl Subscriptions {
    /// Those with these configs.
    #[must_use]
    pub fn new(configs: Vec<ClientMetricsConfig>) -> Self {
        Self(configs)
    }

    /// What a client is asked for.
    #[must_use]
    pub fn of(&self, client: &Client<'_>) -> Subscription {
        let fitting: Vec<_> = self.0.iter().filter(|config| client.fits(config)).collect();
        let interval_ms = fitting.iter().map(|config| config.interval_ms).min();
        let interval_ms = interval_ms.unwrap_or(IDLE_INTERVAL_MS);
        let mut metrics: BTreeSet<&str> =
            fitting.iter().flat_map(|config| &config.metrics).map(String::as_str).collect();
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
    fn a_client_is_asked_for_what_all_fitting_subscriptions_want() {
        let subscriptions = Subscriptions::new(vec![
            config(&[("metrics", "b,a"), ("interval.ms", "60000")]),
            config(&[("metrics", "a,c"), ("interval.ms", "1000"), ("match", "client_id=app-.*")]),
            config(&[("metrics", "*"), ("match", "client_id=all,client_source_port=4711")]),
        ]);
        let other = subscriptions.of(&client("other"));
        assert_eq!((other.interval_ms, other.metrics.join(",").as_str()), (60_000, "a,b"));
        let app = subscriptions.of(&client("app-1"));
        assert_eq!((app.interval_ms, app.metrics.join(",").as_str()), (1000, "a,b,c"));
        assert_eq!(subscriptions.of(&client("all")).metrics, ["*"]);
        assert_ne!(other.id, app.id);
        assert_eq!(other, subscriptions.of(&client("another")), "nothing else counts");
    }

    #[test]
    fn what_is_not_known_of_a_client_fits_no_pattern() {
        let config = config(&[("metrics", "*"), ("match", "client_software_name=.*")]);
        let subscriptions = Subscriptions::new(vec![config]);
        let silent = client("app");
        let asked = subscriptions.of(&silent);
        assert_eq!((asked.interval_ms, asked.metrics.len()), (IDLE_INTERVAL_MS, 0));
        let named = Client { software_name: Some("librdkafka"), ..silent };
        assert_eq!(subscriptions.of(&named).metrics, ["*"]);
    }
}
