//! Queries cluster state and waits for changes.

use std::time::Duration;

use super::{Cluster, Node, until};
use crate::error::{Context, Failure, Result};
use crate::kafka::Connection;

pub use crate::kafka::{Partition, Quorum};

/// Suspended nodes are never queried, so this timeout can be short.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

impl Cluster {
    /// A connection to a broker.
    ///
    /// # Errors
    ///
    /// Fails if the connection cannot be opened.
    pub fn connect(&self, id: i32) -> Result<Connection> {
        let address = self.node(id)?.address().context(format!("node {id} is not a broker"))?;
        let connection = match &self.tunnel {
            Some(tunnel) => tunnel.open(&address)?,
            None => Connection::open(&address)?,
        };
        connection.set_read_timeout(REQUEST_TIMEOUT)?;
        Ok(connection)
    }

    /// Tries a request on each broker until one succeeds.
    ///
    /// # Errors
    ///
    /// Fails if all brokers fail, with the last error.
    pub fn query<T>(&self, request: impl Fn(&mut Connection) -> Result<T>) -> Result<T> {
        let mut last = Failure::new("no broker is running");
        for node in self.nodes().iter().filter(|node| node.is_responsive()) {
            if node.address().is_none() {
                continue;
            }
            match self.connect(node.id()).and_then(|mut connection| request(&mut connection)) {
                Ok(response) => return Ok(response),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// The partitions of a topic, from the first broker that responds.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds or the topic does not exist.
    pub fn topic(&self, name: &str) -> Result<Vec<Partition>> {
        self.query(|connection| connection.topic_state(name))
    }

    /// The metadata quorum.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds or the quorum has no leader.
    pub fn quorum(&self) -> Result<Quorum> {
        self.query(Connection::quorum)
    }

    /// Creates a topic with up to three replicas, with retries, and waits until every broker
    /// reports leaders and full ISRs.
    ///
    /// # Errors
    ///
    /// Fails if either step takes more than 30 s.
    pub fn create_topic(
        &self,
        name: &str,
        partitions: i32,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        let factor = i16::try_from(self.brokers().len().min(3))?;
        self.create_topic_with_replicas(name, partitions, factor, configs)
    }

    /// Like [`Cluster::create_topic`], with an explicit replication factor.
    ///
    /// # Errors
    ///
    /// See [`Cluster::create_topic`].
    pub fn create_topic_with_replicas(
        &self,
        name: &str,
        partitions: i32,
        factor: i16,
        configs: &[(&str, &str)],
    ) -> Result<()> {
        let limit = Duration::from_secs(30);
        until(&format!("{name} is created"), limit, || {
            self.query(|connection| {
                connection.create_replicated(name, partitions, factor, configs)
            })?;
            Ok(None)
        })?;
        self.await_in_sync(name, limit).map(|_| ())
    }

    /// Waits until every running broker lists this many brokers.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses.
    pub fn await_brokers(&self, count: usize, limit: Duration) -> Result<Duration> {
        let running: Vec<i32> = self.running_brokers();
        until(&format!("every broker lists {count} brokers"), limit, || {
            for id in &running {
                let broker_ids = self.connect(*id)?.brokers()?;
                if broker_ids.len() != count {
                    return Ok(Some(format!("broker {id} lists {broker_ids:?}")));
                }
            }
            Ok(None)
        })
    }

    /// Waits until every running broker sees all replicas of a topic in sync.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses.
    pub fn await_in_sync(&self, topic: &str, limit: Duration) -> Result<Duration> {
        self.await_partitions(topic, "all replicas are in sync", limit, |partition| {
            partition.leader >= 0 && partition.in_sync.len() == partition.replicas.len()
        })
    }

    /// Waits until every partition of a topic satisfies `predicate` on every running broker.
    ///
    /// # Errors
    ///
    /// Fails if `limit` elapses.
    pub fn await_partitions(
        &self,
        topic: &str,
        what: &str,
        limit: Duration,
        predicate: impl Fn(&Partition) -> bool,
    ) -> Result<Duration> {
        let running = self.running_brokers();
        until(&format!("{topic}: {what}"), limit, || {
            for id in &running {
                let state = self.connect(*id)?.topic_state(topic)?;
                if let Some(partition) = state.iter().find(|partition| !predicate(partition)) {
                    return Ok(Some(format!("broker {id} sees {partition:?}")));
                }
            }
            Ok(None)
        })
    }

    fn running_brokers(&self) -> Vec<i32> {
        let brokers = self.nodes().iter().filter(|node| node.address().is_some());
        brokers.filter(|node| node.is_responsive()).map(Node::id).collect()
    }
}
