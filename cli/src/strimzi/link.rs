//! Adds the KafkaClusterLink that copies a Strimzi cluster's data. No I/O.

use serde_json::{Value, json};

use super::Conversion;
use super::cluster::REPLICAS;
use super::names::cluster_name;
use super::object::{Object, put};
use crate::error::Error;
use crate::kubernetes::items;

pub(crate) const SUGGESTION: &str = "to copy the topics and groups with their offsets, add --link, \
     which also prints a KafkaClusterLink. A KafkaMirror gives records new offsets";

const OFFSET_REPLICAS: &str = "offsets.topic.replication.factor";

impl Conversion {
    /// `namespace` replaces that of `kafka` in the source's address.
    pub(crate) fn add_link(&mut self, kafka: &Object, namespace: Option<&str>) {
        let name = cluster_name(&kafka.name);
        let Some(cluster) = self.find("KafkaCluster", &name) else { return };
        let default = cluster["spec"]["config"][REPLICAS].as_i64();
        let topics = self.resources.iter().filter(|it| it["kind"] == "KafkaTopic");
        let topics = topics.map(|it| &it["spec"]).filter(|it| it["clusterRef"]["name"] == name);
        // Stands in for the topics that have no KafkaTopic.
        let internal = cluster["spec"]["config"][OFFSET_REPLICAS].as_i64().unwrap_or(3);
        let highest = topics.filter_map(|it| it["replicas"].as_i64()).chain([internal]).max();
        let (source, mut notes) = match source(kafka, namespace.unwrap_or(&kafka.namespace)) {
            Ok(found) => found,
            Err(reason) => {
                self.failures.push(Error::Failed(format!("Kafka {}: {reason}", kafka.name)));
                return;
            }
        };
        let mut spec = json!({
            "clusterRef": {"name": name},
            "source": source,
            "topics": ["*"],
            "excludeTopics": ["__strimzi*", "strimzi.cruisecontrol.*"],
            "groups": ["*"],
            "excludeGroups": ["__strimzi*"],
            "followLogStart": ["*-repartition"],
        });
        // All copies get one replication factor, and none may be less durable than its source.
        if highest > default {
            spec["replicationFactor"] = json!(highest);
            let text = "`replicationFactor` is the highest of the KafkaTopics and the offsets \
                        topic, and applies to all copies: check that the volumes have room";
            notes.push(text.to_owned());
        }
        self.add("KafkaClusterLink", &name, &spec);
        let text = "its topics are read-only until you stop the clients and set `state: Promoted`. \
                    Review `topics`, `groups` and `followLogStart`. `_schemas` needs a second link";
        notes.push(text.to_owned());
        notes.iter().for_each(|note| self.notes.add("KafkaClusterLink", &name, note));
    }
}

/// Builds `source` for the most secure internal listener, and lists what the user must prepare.
fn source(kafka: &Object, namespace: &str) -> Result<(Value, Vec<String>), &'static str> {
    if namespace.is_empty() {
        return Err("its link needs the namespace in which Strimzi runs: add --source-namespace");
    }
    let (name, user) = (&kafka.name, format!("{}-link", kafka.name));
    let usable = items(kafka.peek("/spec/kafka/listeners")).filter_map(|it| {
        let login = match it["authentication"]["type"].as_str() {
            None => Value::Null,
            Some("scram-sha-512") => {
                json!({"type": "scram-sha-512", "secretName": user, "username": user})
            }
            Some("tls") => json!({
                "type": "tls",
                "secretName": user,
                "certificateKey": "user.crt",
                "privateKeyKey": "user.key",
            }),
            Some(_) => return None,
        };
        (it["type"] == "internal").then_some((it, it["port"].as_u64()?, login))
    });
    let best = usable.max_by_key(|(it, _, login)| (login.is_object(), it["tls"] == true));
    let (listener, port, login) = best.ok_or(
        "has no internal listener with SCRAM, mTLS or no authentication: add one, or write the \
         KafkaClusterLink by hand",
    )?;
    let address = format!("{name}-kafka-bootstrap.{namespace}.svc:{port}");
    let (mut source, mut notes) = (json!({"bootstrapServers": address}), Vec::new());
    if listener["configuration"]["brokerCertChainAndKey"].is_object() {
        source["tls"] = json!({});
        notes.push("set `source.tls.ca` to the CA of the listener's own certificate".to_owned());
    } else if listener["tls"] == true {
        let secret = format!("{name}-cluster-ca-cert");
        source["tls"] = json!({"ca": {"secretName": secret}});
        notes.push(format!("copy the Secret {secret} to the new namespace"));
    }
    if let Some(kind) = login["type"].as_str() {
        notes.push(format!(
            "in Strimzi, create the {kind} KafkaUser {user} with Read and DescribeConfigs on the \
             topics and Describe on the groups and the cluster, and copy its Secret to the new \
             namespace"
        ));
    }
    if listener["networkPolicyPeers"].is_array() {
        notes.push(format!("add the new brokers to `networkPolicyPeers` of Strimzi's port {port}"));
    }
    put(&mut source, "authentication", login);
    Ok((source, notes))
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaClusterLinkSpec;

    use super::*;

    #[test]
    fn links_through_authenticated_internal_listener() {
        let login = |kind: &str| json!({"type": kind});
        let listeners = json!([
            {"port": 1, "type": "internal", "tls": true, "authentication": login("tls")},
            {"port": 2, "type": "internal", "tls": false},
            {"port": 3, "type": "internal", "tls": true, "authentication": login("oauth")},
            {"port": 4, "type": "nodeport", "tls": true, "authentication": login("tls")},
        ]);
        let spec = json!({"kafka": {"listeners": listeners}});
        let kafka = Object::read(json!({"metadata": {"name": "shop"}, "spec": spec}));
        let mut conversion = Conversion::default();
        conversion.add("KafkaCluster", "shop", &json!({"config": {REPLICAS: 1}}));
        conversion.add_link(&kafka, Some("old"));
        assert_eq!(conversion.resources[1]["spec"]["replicationFactor"], 3);
        let mut conversion = Conversion::default();
        let config = json!({REPLICAS: 1, OFFSET_REPLICAS: 1});
        conversion.add("KafkaCluster", "shop", &json!({"config": config}));
        conversion.add_link(&kafka, None);
        assert!(conversion.failures[0].to_string().contains("--source-namespace"));
        let topic = json!({"clusterRef": {"name": "shop"}, "replicas": 2});
        conversion.add("KafkaTopic", "orders", &topic);
        conversion.add_link(&kafka, Some("old"));
        let link: KafkaClusterLinkSpec =
            serde_json::from_value(conversion.resources[2]["spec"].clone()).unwrap();
        assert_eq!(link.replication_factor, Some(2));
        assert_eq!(link.source.bootstrap_servers, "shop-kafka-bootstrap.old.svc:1");
        assert_eq!(link.source.tls.unwrap().ca.unwrap().secret_name, "shop-cluster-ca-cert");
        assert_eq!(link.source.authentication.unwrap().secret_name, "shop-link");
    }
}
