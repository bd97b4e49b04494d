//! An operator that is killed at any point of cluster creation must complete it after a restart.

use std::time::Duration;

use barnabas_testkit::error::{Context, Result};

use crate::scenario::context::{Fixture, cluster, topic_manifest};
use crate::scenario::operator;

/// Delays between apply and kill, from before the first reconciliation until after the last.
const KILLED_AFTER_MS: [u64; 4] = [0, 150, 600, 2_500];

/// One cluster and topic for each point.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    for (number, after) in KILLED_AFTER_MS.into_iter().enumerate() {
        let name = format!("interrupted{number}");
        fixture.apply(&cluster(&name))?;
        fixture.apply(&topic_manifest(&name, &name, "  partitions: 3\n"))?;
        std::thread::sleep(Duration::from_millis(after));
        // Other scenarios cover Lease expiry, which would only add waiting here.
        operator::kill_without_lease(fixture).context("killing the operator")?;
        fixture
            .await_ready(&format!("kafkacluster/{name}"))
            .context(format!("after {after} ms"))?;
        fixture.await_ready(&format!("kafkatopic/{name}")).context(format!("after {after} ms"))?;
    }
    Ok(())
}
