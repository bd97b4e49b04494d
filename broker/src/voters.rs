//! The initial voters of a dynamic quorum (KIP-853).

use barnabas_quorum::{Endpoint, KRAFT_VERSION_MAX, NodeId, ReplicaKey, Voter, VoterSet};
use barnabas_server::config::BrokerConfig;
use barnabas_wire::Uuid;

use crate::cli::VoterArguments;
use crate::error::StartError;

/// The voters to format an empty metadata directory with.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum InitialVoters {
    /// The voters come from `controller.quorum.voters`, or from an existing quorum found through
    /// the bootstrap servers.
    #[default]
    Known,
    /// No option was given. This is an error only if the metadata directory is empty.
    Unspecified,
    /// This node only.
    Standalone,
    /// The voters from `--initial-controllers`.
    Initial(VoterSet),
}

impl InitialVoters {
    /// Validates the command-line options against the configuration.
    pub(crate) fn new(
        arguments: &VoterArguments,
        config: &BrokerConfig,
    ) -> Result<Self, StartError> {
        let invalid = |reason: &str| Err(StartError::Voters(reason.to_owned()));
        let VoterArguments { standalone, initial_controllers, no_initial_controllers } = arguments;
        // An empty list means no initial voters. Orchestrators clear it once the quorum has formed.
        let initial = initial_controllers.iter().any(|text| !text.trim().is_empty());
        if !config.quorum.voters.is_empty() && (*standalone || initial || *no_initial_controllers) {
            return invalid("controller.quorum.voters already defines static voters");
        }
        if *standalone {
            if !config.roles.controller {
                return invalid("--standalone requires the controller role");
            }
            return Ok(Self::Standalone);
        }
        if !initial {
            let is_explicit = *no_initial_controllers || !initial_controllers.is_empty();
            let has_static_voters = !config.quorum.voters.is_empty();
            let is_controller = config.roles.controller;
            return Ok(if is_explicit || has_static_voters || !is_controller {
                Self::Known
            } else {
                Self::Unspecified
            });
        }
        let listener = listener(config);
        let mut voters: Vec<Voter> = Vec::new();
        for text in initial_controllers {
            let voter = parse(text, &listener).ok_or_else(|| {
                StartError::Voters(format!("{text}: expected ID@HOST:PORT:DIRECTORY-ID"))
            })?;
            if voters.iter().any(|other| other.key.id == voter.key.id) {
                return invalid(&format!("{} is given twice", voter.key.id));
            }
            voters.push(voter);
        }
        Ok(Self::Initial(VoterSet::new(voters)))
    }

    /// Returns the metadata directory ID that `--initial-controllers` assigns to the node.
    pub(crate) fn directory(&self, node_id: i32) -> Option<Uuid> {
        let Self::Initial(voters) = self else { return None };
        voters.by_id(NodeId(node_id)).and_then(|voter| voter.key.directory)
    }

    /// Returns the voters to write to the bootstrap snapshot, if any.
    pub(crate) fn set(&self, config: &BrokerConfig, directory_id: Uuid) -> Option<VoterSet> {
        match self {
            Self::Known | Self::Unspecified => None,
            Self::Standalone => Some(standalone(config, directory_id)),
            Self::Initial(voters) => Some(voters.clone()),
        }
    }
}

fn listener(config: &BrokerConfig) -> String {
    config.controller_listener_names.first().cloned().unwrap_or_default()
}

fn standalone(config: &BrokerConfig, directory_id: Uuid) -> VoterSet {
    let listener = listener(config);
    let local_endpoint =
        config.controller_endpoints.iter().find(|endpoint| endpoint.name == listener);
    let local_endpoint =
        local_endpoint.filter(|endpoint| !endpoint.host.is_empty() && endpoint.port != 0);
    let local_endpoint = local_endpoint.map(|endpoint| (endpoint.host.clone(), endpoint.port));
    // Any bootstrap server works, because this node is the only controller.
    let address = local_endpoint.or_else(|| config.quorum.bootstrap_servers.first().cloned());
    let endpoints = address.map(|(host, port)| Endpoint { listener, host, port });
    VoterSet::new([voter(config.node_id, directory_id, endpoints)])
}

fn parse(text: &str, listener: &str) -> Option<Voter> {
    let (id, rest) = text.trim().split_once('@')?;
    let (address, directory) = rest.rsplit_once(':')?;
    let (host, port) = address.rsplit_once(':')?;
    let host = host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host);
    let id = id.parse().ok().filter(|id| *id >= 0)?;
    let directory: Uuid = directory.parse().ok()?;
    if host.is_empty() || directory.is_reserved_dir() {
        return None;
    }
    let endpoint =
        Endpoint { listener: listener.to_owned(), host: host.to_owned(), port: port.parse().ok()? };
    Some(voter(id, directory, Some(endpoint)))
}

fn voter(id: i32, directory: Uuid, endpoint: Option<Endpoint>) -> Voter {
    Voter {
        key: ReplicaKey::new(NodeId(id), directory),
        endpoints: endpoint.into_iter().collect(),
        kraft_version_min: 0,
        kraft_version_max: KRAFT_VERSION_MAX,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_kafka_voter_syntax() {
        let voter =
            parse("3@[::1]:9093:J8aAPcfLQt2bqs1JT_rMgQ", "CONTROLLER").expect("voter should parse");
        assert_eq!(voter.key.id, NodeId(3));
        assert_eq!(voter.endpoint("CONTROLLER").map(|at| at.host.as_str()), Some("::1"));
        for bad in ["", "3@h:1", "h:1:J8aAPcfLQt2bqs1JT_rMgQ", "3@:1:J8aAPcfLQt2bqs1JT_rMgQ"] {
            assert_eq!(parse(bad, "CONTROLLER"), None, "{bad}");
        }
    }
}
