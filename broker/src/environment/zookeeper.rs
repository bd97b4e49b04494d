//! Derives the variables of a single KRaft node from those of a broker that used ZooKeeper.

use super::{PREFIX, SINGLE_REPLICA, Variables, non_empty, on_all_addresses};

const PREFIXES: [&str; 2] = [PREFIX, "KAFKA_CFG_"];
const FIRST_CONTROLLER_PORT: u16 = 29093;
const AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

/// Returns instructions if the variables select ZooKeeper instead of KRaft.
pub(super) fn advice(variables: &Variables) -> Option<String> {
    let prefix_of = |name: &str| {
        PREFIXES.into_iter().find(|it| non_empty(variables, &format!("{it}{name}")).is_some())
    };
    let prefix = prefix_of("ZOOKEEPER_CONNECT").filter(|_| prefix_of("PROCESS_ROLES").is_none())?;
    let mut text = format!(
        "{prefix}ZOOKEEPER_CONNECT is set, but this image has no ZooKeeper mode. To run one KRaft \
         node, remove that variable and the ZooKeeper service, and set:\n\n"
    );
    for (name, new) in kraft_variables(variables) {
        if value(variables, &name) != Some(new.as_str()) {
            text += &format!("  {}{name}: {new:?}\n", prefix_of(&name).unwrap_or(prefix));
        }
    }
    text += "\nKeep the other variables. Use a new volume: data from ZooKeeper mode, including \
             users and ACLs, is not migrated. The controller listener has no authentication, so \
             keep it on 127.0.0.1.";
    Some(text)
}

/// Names are without their prefix.
fn kraft_variables(variables: &Variables) -> Vec<(String, String)> {
    let get = |name: &str| value(variables, name);
    let id = get("NODE_ID").or(get("BROKER_ID")).and_then(|id| id.parse::<u32>().ok()).unwrap_or(1);
    // Kubernetes sets KAFKA_PORT to a URL.
    let port_in = |name: &str| get(name).and_then(|port| port.parse::<u16>().ok());
    let client_port = port_in("PORT").unwrap_or(9092);
    let listeners = match (get("LISTENERS"), get("ADVERTISED_LISTENERS")) {
        (Some(listeners), _) => listeners.trim_end_matches(',').to_owned(),
        (None, Some(advertised)) => on_all_addresses(advertised),
        (None, None) => format!("PLAINTEXT://:{client_port}"),
    };
    let port = (FIRST_CONTROLLER_PORT..u16::MAX).find(|it| !listeners.contains(&format!(":{it}")));
    let controller = format!("127.0.0.1:{}", port.unwrap_or(FIRST_CONTROLLER_PORT));
    let name = if listeners.contains("CONTROLLER://") { "KRAFT" } else { "CONTROLLER" };
    let names = listeners.split(',').filter_map(|it| it.trim().split_once("://"));
    let implied = names.map(|(it, _)| format!("{it}:{it}")).collect::<Vec<_>>().join(",");
    let protocols = get("LISTENER_SECURITY_PROTOCOL_MAP").unwrap_or(&implied).split(',');
    let is_other = |entry: &&str| entry.split_once(':').is_some_and(|(it, _)| it.trim() != name);
    let protocols = protocols.filter(is_other).collect::<Vec<_>>().join(",");
    let mut all = vec![
        ("PROCESS_ROLES", "broker,controller".to_owned()),
        ("NODE_ID", id.to_string()),
        ("CONTROLLER_QUORUM_VOTERS", format!("{id}@{controller}")),
        ("CONTROLLER_LISTENER_NAMES", name.to_owned()),
        ("LISTENERS", format!("{listeners},{name}://{controller}")),
        ("LISTENER_SECURITY_PROTOCOL_MAP", format!("{protocols},{name}:PLAINTEXT")),
    ];
    if let (None, Some(host)) = (get("ADVERTISED_LISTENERS"), get("ADVERTISED_HOST_NAME")) {
        let port = port_in("ADVERTISED_PORT").unwrap_or(client_port);
        all.push(("ADVERTISED_LISTENERS", format!("PLAINTEXT://{host}:{port}")));
    }
    if get("AUTHORIZER_CLASS_NAME").is_some_and(|class| class.starts_with("kafka.security.")) {
        all.push(("AUTHORIZER_CLASS_NAME", AUTHORIZER.to_owned()));
    }
    for (name, new) in [
        ("DEFAULT_REPLICATION_FACTOR", "1"),
        ("MIN_INSYNC_REPLICAS", "1"),
        ("METRIC_REPORTERS", ""),
    ] {
        all.extend(get(name).map(|_| (name, new.to_owned())));
    }
    let single = SINGLE_REPLICA.map(|it| (it.replace('.', "_").to_uppercase(), "1".to_owned()));
    all.into_iter().map(|(name, new)| (name.to_owned(), new)).chain(single).collect()
}

fn value<'a>(variables: &'a Variables, name: &str) -> Option<&'a str> {
    PREFIXES.into_iter().find_map(|prefix| non_empty(variables, &format!("{prefix}{name}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice_with(name: &str, value: &str) -> Option<String> {
        let pairs = [("KAFKA_ZOOKEEPER_CONNECT", "z:2181"), (name, value)];
        advice(&pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).into())
    }

    #[test]
    fn keeps_client_addresses_and_protocols() {
        let text = advice_with("KAFKA_ADVERTISED_LISTENERS", "SSL://kafka:29093").unwrap();
        assert!(text.contains("\"SSL://0.0.0.0:29093,CONTROLLER://127.0.0.1:29094\""), "{text}");
        assert!(text.contains("\"SSL:SSL,CONTROLLER:PLAINTEXT\""), "{text}");
        let text = advice_with("KAFKA_ADVERTISED_HOST_NAME", "kafka").unwrap();
        assert!(text.contains("KAFKA_ADVERTISED_LISTENERS: \"PLAINTEXT://kafka:9092\""), "{text}");
    }

    #[test]
    fn ignores_leftover_variable_of_kraft_node() {
        assert_eq!(advice_with("KAFKA_CFG_PROCESS_ROLES", "broker"), None);
    }
}
