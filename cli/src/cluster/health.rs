//! The CLI's wording of health problems.

use barnabas_client::cluster::ClientError;

use super::{Cluster, Metadata};
use crate::error::{Error, Result};
use crate::output::{Report, Table};

impl Cluster {
    /// Reports a table of all groups, with the reasons why groups may be missing from it.
    pub(crate) async fn groups_report(&self, table: Table) -> Result<Report> {
        let note = table.is_empty().then(|| "no groups, or ACLs hide them".to_owned());
        let mut report = Report::from_table("groups", table);
        report.warnings.extend(note);
        report.failures.extend(ensure_coordinators(&self.metadata(None).await?).err());
        Ok(report)
    }
}

/// Fails if some groups have no coordinator.
pub(crate) fn ensure_coordinators(metadata: &Metadata) -> Result<()> {
    let Some(warning) = metadata.missing_coordinators() else { return Ok(()) };
    Err(Error::Unhealthy(format!("{warning}; see `barnabas status`")))
}

/// Describes a failed probe. Omits the advice, which is about bootstrap addresses.
pub(crate) fn cause(error: ClientError) -> String {
    Error::from(error).to_string().lines().next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use super::super::tests::metadata_response;
    use super::*;

    #[test]
    fn detects_missing_coordinators() {
        for (leader, is_complete) in [(2, true), (-1, false)] {
            let mut response = metadata_response(&[1, leader]);
            response.topics[0].name = Some("__consumer_offsets".to_owned());
            assert_eq!(ensure_coordinators(&Metadata::from(response)).is_ok(), is_complete);
        }
    }
}
