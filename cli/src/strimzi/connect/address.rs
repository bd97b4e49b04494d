//! Recognizes the Strimzi cluster behind `bootstrapServers`. No I/O.

/// A Strimzi Kafka, identified by one of its Services.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct StrimziCluster<'a> {
    pub name: &'a str,
    /// `None` for the client's own namespace.
    pub namespace: Option<&'a str>,
}

/// Returns the cluster if all addresses belong to it.
pub(super) fn cluster(servers: &str) -> Option<StrimziCluster<'_>> {
    let mut clusters = servers.split(',').map(|address| service(address.trim()));
    let first = clusters.next()??;
    clusters.all(|other| other.as_ref() == Some(&first)).then_some(first)
}

/// Parses `SERVICE[.NAMESPACE[.svc[.DOMAIN]]]:PORT`, or a broker's name below its headless Service.
fn service(address: &str) -> Option<StrimziCluster<'_>> {
    let host = address.rsplit_once(':')?.0;
    let mut labels: Vec<&str> = host.rsplit('/').next()?.split('.').collect();
    if labels.get(1).is_some_and(|label| label.ends_with("-kafka-brokers")) {
        labels.remove(0);
    }
    let (service, namespace) = match labels[..] {
        [service] => (service, None),
        [service, namespace] | [service, namespace, "svc", ..] => (service, Some(namespace)),
        _ => return None,
    };
    // A listener that is not internal has the Service NAME-kafka-LISTENER-bootstrap.
    let (name, rest) = service.rsplit_once("-kafka-")?;
    let is_known = ["bootstrap", "brokers"].contains(&rest) || rest.ends_with("-bootstrap");
    (is_known && !name.is_empty()).then_some(StrimziCluster { name, namespace })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_only_strimzi_services() {
        for (servers, name, namespace) in [
            ("a-kafka-bootstrap:9092", "a", None),
            ("my-kafka-kafka-bootstrap.ns:9093", "my-kafka", Some("ns")),
            ("SSL://a-kafka-tls-bootstrap.ns.svc.cluster.local:9093", "a", Some("ns")),
            ("a-p-0.a-kafka-brokers.ns.svc:1, a-p-1.a-kafka-brokers.ns.svc:1", "a", Some("ns")),
        ] {
            assert_eq!(cluster(servers), Some(StrimziCluster { name, namespace }), "{servers}");
        }
        for servers in [
            "",
            "broker:9092",
            "a-kafka-bootstrap.example.com:443",
            "a-kafka-bootstrap:9092,b-kafka-bootstrap:9092",
        ] {
            assert_eq!(cluster(servers), None, "{servers}");
        }
    }
}
