//! Connection creation rate limits from broker configs and IP quotas (KIP-612).

use std::net::IpAddr;

use barnabas_metadata::image::QuotasImage;
use barnabas_metadata::{LiveConfig, quota};
use barnabas_quotas::ConnectionRates;

const CONFIG: &str = "max.connection.creation.rate";

/// Returns the configured limits.
#[must_use]
pub fn connection_rates(configs: &LiveConfig, quotas: &QuotasImage) -> ConnectionRates {
    let rate = configs.int(CONFIG);
    let mut rates = ConnectionRates {
        total: (rate < i32::MAX).then_some(f64::from(rate)),
        by_listener: configs.by_listener(CONFIG),
        ..ConnectionRates::default()
    };
    for (address, values) in quotas.addresses() {
        let Some(limit) = values.get(quota::CONNECTION_CREATION_RATE) else { continue };
        match address.map(str::parse::<IpAddr>) {
            None => rates.default_address = Some(*limit),
            Some(Ok(address)) => {
                rates.by_address.insert(address.to_canonical(), *limit);
            }
            // Apache Kafka also accepts host names.
            Some(Err(_)) => {}
        }
    }
    rates
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;
    use std::sync::Arc;

    use barnabas_metadata::Image;
    use barnabas_metadata::image::{Delta, Provenance};
    use barnabas_metadata::record::{ClientQuotaRecord, EntityData};

    use super::*;

    #[test]
    fn ip_quotas_use_canonical_addresses() {
        let mut delta = Delta::new(&Image::default());
        for (address, value) in [
            (Some("192.0.2.1"), 1.0),
            (Some("::ffff:192.0.2.2"), 2.0),
            (Some("2001:DB8:0:0::1"), 3.0),
            (Some("host.example"), 4.0),
            (None, 5.0),
        ] {
            let entity_name = address.map(str::to_owned);
            let record = ClientQuotaRecord {
                entity: vec![EntityData { entity_type: quota::IP.to_owned(), entity_name }],
                key: quota::CONNECTION_CREATION_RATE.to_owned(),
                value,
                remove: false,
            };
            delta.replay(&record.into()).unwrap();
        }
        let (image, _) = delta.finish(Provenance::default());
        let rates = connection_rates(&LiveConfig::new(Arc::default()), &image.quotas);
        let expected = [("192.0.2.1", 1.0), ("192.0.2.2", 2.0), ("2001:db8::1", 3.0)];
        let expected = expected.map(|(address, rate)| (address.parse::<IpAddr>().unwrap(), rate));
        assert_eq!(rates.by_address, HashMap::from(expected));
        assert_eq!(rates.default_address, Some(5.0), "other addresses should get the default");
    }
}
