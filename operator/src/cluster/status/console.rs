//! Warns about a console that the NetworkPolicy closes to all sources. No I/O.

use barnabas_crds::condition::WARNING;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use jiff::Timestamp;

use crate::cluster::resources::network_policy::console_peers;
use crate::cluster::target::Target;
use crate::reason::Reason;
use crate::tenant::{Warning, warn};

const MESSAGE: &str = "the NetworkPolicy closes the console's port 8083, because the \
    networkPolicy lists of console.listener and console.oidc.listener have no entry in common: \
    add the same namespace or IP range to both";

/// Sets the `Warning` condition, unless the bucket needs it.
pub(crate) fn report(
    status: &mut KafkaClusterStatus,
    cluster: &KafkaCluster,
    target: &Target,
    now: Timestamp,
) {
    // The bucket's report may have carried over the last warning.
    status.conditions.retain(|it| it.reason != Reason::ConsoleUnreachable);
    let is_closed = console_peers(target).is_some_and(|peers| peers.is_empty());
    if is_closed && status.conditions.iter().all(|it| it.type_ != WARNING) {
        let before = cluster.status.as_ref().map_or_default(|it| it.conditions.as_slice());
        let warning = Warning { reason: Reason::ConsoleUnreachable, message: MESSAGE.to_owned() };
        warn(&mut status.conditions, &[warning], before, now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::resource;
    use crate::cluster::resources::console::tests::{BOTH, with_console};

    #[test]
    fn warns_while_listeners_share_no_peer() {
        let (mut target, mut status) = (with_console(BOTH), KafkaClusterStatus::default());
        for (peers, warns) in [("[]", false), ("[shop]", true), ("[shop, ingress]", false)] {
            target.spec.listeners[0].network_policy = serde_yaml::from_str(peers).unwrap();
            report(&mut status, &resource(), &target, Timestamp::UNIX_EPOCH);
            assert_eq!(
                status.conditions.iter().any(|it| it.reason == Reason::ConsoleUnreachable),
                warns,
                "{peers}"
            );
        }
    }
}
