//! Stores console sign-outs, as a resource of IncrementalAlterConfigs.

use barnabas_metadata::MetadataRecord;
use barnabas_metadata::image::SignOut;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use crate::{ApiError, Controller};

const USERS_MAX: usize = 50_000;
/// Maximum expired entries that one sign-out removes.
const REMOVALS_MAX: usize = 1_000;
/// Entries outlive their sessions by this time, because a broker's clock may be behind.
const CLOCK_SKEW_MS: i64 = 3_600_000;

impl Controller {
    /// Also removes expired entries, so that they need no timer.
    pub(crate) fn sign_out(
        &self,
        resource: &AlterConfigsResource,
    ) -> Result<Vec<MetadataRecord>, ApiError> {
        let session = match (resource.resource_name.as_str(), resource.configs.as_slice()) {
            ("", [one]) => one.value.as_deref().and_then(|value| SignOut::parse(&one.name, value)),
            _ => None,
        };
        let Some(session) = session else {
            let message = "a sign-out must be one config, USER=ID ISSUED_MS EXPIRES_MS";
            return Err(ApiError::new(ErrorCode::INVALID_CONFIG, message));
        };
        let stored = &self.state.sign_outs;
        let mut records = stored.removals(self.wall_ms.saturating_sub(CLOCK_SKEW_MS), REMOVALS_MAX);
        if stored.count() - records.len() >= USERS_MAX && !stored.contains(session.user) {
            let message = format!(
                "{USERS_MAX} users have unexpired sign-outs: lower console.session.timeout.ms"
            );
            return Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message));
        }
        records.push(stored.record(&session));
        Ok(records)
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Image;
    use barnabas_metadata::reserved::SIGN_OUTS_RESOURCE;

    use super::*;
    use crate::tests::Cluster;

    fn session<'a>(user: &'a str, id: &'a str, issued_ms: i64) -> SignOut<'a> {
        SignOut { user, id, issued_ms, expires_ms: issued_ms + 100 }
    }

    fn end(cluster: &mut Cluster, session: SignOut<'_>) {
        cluster.configure(SIGN_OUTS_RESOURCE, "", session.user, Some(&session.value()));
    }

    fn has_ended(cluster: &Cluster, session: SignOut<'_>) -> bool {
        cluster.controller.state().sign_outs.has_ended(&session)
    }

    #[test]
    fn keeps_sign_out_in_snapshots_but_not_in_configs() {
        let mut cluster = Cluster::new(1);
        let configs = cluster.controller.state().configs.clone();
        end(&mut cluster, session("ann", "a", 5));
        let state = cluster.controller.state();
        let image = Image::from_records(&state.records(), state.provenance).unwrap();
        assert!(image.sign_outs.has_ended(&session("ann", "a", 5)));
        assert!(!image.sign_outs.has_ended(&session("ann", "b", 5)));
        assert_eq!(image.configs, configs);
    }

    #[test]
    fn overflow_ends_older_sessions_of_same_user() {
        let mut cluster = Cluster::new(1);
        for time in 10..50_i64 {
            end(&mut cluster, session("ann", &time.to_string(), time));
        }
        for time in 0..60_i64 {
            assert_eq!(has_ended(&cluster, session("ann", &time.to_string(), time)), time < 50);
        }
        assert!(!has_ended(&cluster, session("bob", "10", 10)));
    }

    #[test]
    fn removes_only_expired_sign_outs() {
        let mut cluster = Cluster::new(1);
        for (user, issued_ms) in [("ann", 0), ("bob", 1), ("bob", 0), ("eve", 0)] {
            end(&mut cluster, session(user, "a", issued_ms));
        }
        cluster.controller.set_wall_ms(CLOCK_SKEW_MS + 101);
        end(&mut cluster, session("eve", "b", CLOCK_SKEW_MS));
        let stored = &cluster.controller.state().sign_outs;
        assert_eq!(["ann", "bob", "eve"].map(|user| stored.contains(user)), [false, true, true]);
    }
}
