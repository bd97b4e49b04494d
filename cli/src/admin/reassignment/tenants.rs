//! Keeps planned moves within the brokers of tenants. The controller does not check reassignments.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_balancer::{Broker, Infeasible, Model};
use barnabas_metadata::image::is_internal;
use barnabas_metadata::tenant::Tenant;
use barnabas_metadata::tenant::policy::choose_brokers;
use barnabas_wire::ErrorCode;

use crate::cluster::Cluster;
use crate::error::Result;
use crate::text::print_note;

/// The tenants that have allowed or default brokers.
#[derive(Default)]
pub(crate) struct TenantBrokers(Vec<Tenant>);

impl TenantBrokers {
    pub(crate) async fn fetch(cluster: &Cluster) -> Result<Self> {
        if Box::pin(cluster.extensions_level()).await?.unwrap_or(0) == 0 {
            return Ok(Self::default());
        }
        let mut all = match Box::pin(cluster.tenants()).await {
            // Only a dry run can succeed, because the ACL for moves also shows all tenants.
            Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
                print_note("without DescribeConfigs on the cluster, the plan ignores tenants");
                Vec::new()
            }
            other => other?,
        };
        all.retain(|it| it.policy.brokers.is_some() || it.policy.default_brokers.is_some());
        Ok(Self(all))
    }

    /// Restricts destinations to the default brokers, or to the allowed ones if too few of those
    /// remain. Causes no moves.
    pub(crate) fn confine(&self, model: &mut Model) {
        let is_open = |it: &&Broker| !(it.is_cordoned || it.is_leaving || it.is_drained);
        let open: BTreeSet<i32> = model.brokers.iter().filter(is_open).map(|it| it.id).collect();
        for partitions in model.partitions.chunk_by_mut(|a, b| a.topic == b.topic) {
            let tenants = self.of_topic(&partitions[0].topic);
            if tenants.is_empty() {
                continue;
            }
            let policies: Vec<_> = tenants.iter().map(|it| &it.policy).collect();
            for it in partitions {
                let factor = it.replication_factor.unwrap_or(it.replicas.len());
                let targets = choose_brokers(&policies, &open, factor);
                it.allowed = Some(Arc::new(targets.iter().chain(&it.replicas).copied().collect()));
            }
        }
    }

    /// The message of `error`, with the tenants that restrict its topic.
    pub(crate) fn explain(&self, error: &Infeasible) -> String {
        let names: Vec<&str> =
            self.of_topic(&error.topic).into_iter().map(|it| &*it.name).collect();
        if names.is_empty() {
            return error.to_string();
        }
        format!("{error}, or extend the allowed and default brokers of tenant {}", names.join(", "))
    }

    fn of_topic(&self, topic: &str) -> Vec<&Tenant> {
        let covers = |prefix: &String| topic.starts_with(prefix.as_str()) && !is_internal(topic);
        self.0.iter().filter(|it| it.topic_prefixes.iter().any(covers)).collect()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_balancer::{Partition, Scope, plan};

    use super::*;

    /// Drains brokers, and returns the destinations of a partition on broker 0.
    fn drain(topic: &str, leaving: &[i32]) -> std::result::Result<Vec<i32>, String> {
        let shop = Tenant::parse("shop", "topicPrefix=shop.\nbrokers=2,3\ndefaultBrokers=3");
        let tenants = TenantBrokers(vec![shop.unwrap()]);
        let broker =
            |id: i32| Broker { id, is_leaving: leaving.contains(&id), ..Broker::default() };
        let it = Partition { topic: topic.to_owned(), replicas: vec![0], ..Partition::default() };
        let mut model = Model { brokers: (0..4).map(broker).collect(), partitions: vec![it] };
        tenants.confine(&mut model);
        let plan = plan(&model, Scope::Required).map_err(|error| tenants.explain(&error))?;
        Ok(plan.moves.into_iter().flat_map(|it| it.to).collect())
    }

    #[test]
    fn moves_replicas_only_to_brokers_of_tenant() {
        assert_eq!(drain("shop.a", &[1]), Ok(Vec::new()));
        assert_eq!(drain("shop.a", &[0]), Ok(vec![3]));
        assert_eq!(drain("shop.a", &[0, 3]), Ok(vec![2]));
        assert!(drain("shop.a", &[0, 2, 3]).unwrap_err().contains("tenant shop"));
        assert_eq!(drain("other", &[0, 2, 3]), Ok(vec![1]));
    }
}
