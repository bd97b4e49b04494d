//! BrokerRegistration and ControllerRegistration.

use barnabas_metadata::feature::{KRAFT_VERSION, METADATA_VERSION};
use barnabas_metadata::record::{
    BrokerEndpoint, BrokerFeature, ControllerEndpoint, ControllerFeature, RegisterBrokerRecord,
    RegisterControllerRecord,
};
use barnabas_metadata::{EXTENSIONS_FEATURE, is_outdated};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse,
};
use barnabas_wire::api::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};

use super::crash::{is_durable_by_default, is_recovering, recovery_feature};
use crate::error::FatalControllerError;
use crate::partition::Departure;
use crate::{ApiError, Controller, ControllerResult};

impl Controller {
    pub(crate) fn register_broker(
        &mut self,
        now_ms: u64,
        request: &BrokerRegistrationRequest,
    ) -> Result<ControllerResult<BrokerRegistrationResponse>, FatalControllerError> {
        if let Err(error) = self.check_registration(now_ms, request) {
            let response =
                BrokerRegistrationResponse { error_code: error.code, ..Default::default() };
            let rejection = (error.code == ErrorCode::UNSUPPORTED_VERSION)
                .then(|| format!("broker {}: {}", request.broker_id, error.message));
            let result = ControllerResult::new(Vec::new(), response);
            return Ok(ControllerResult { rejection, ..result });
        }
        let id = request.broker_id;
        let existing = self.state.cluster.broker(id).cloned();
        let same = existing.as_ref().filter(|old| old.incarnation_id == request.incarnation_id);
        let mut records = Vec::new();
        let was_recovering = existing.as_deref().is_some_and(is_recovering);
        let mut recovers = was_recovering;
        if let (Some(old), None) = (&existing, same) {
            // The shutdown was clean only if the previous incarnation wrote the clean-shutdown file
            // and all of its log directories are still present.
            let complete = old.log_dirs.iter().all(|dir| request.log_dirs.contains(dir));
            let clean = complete && request.previous_broker_epoch == old.epoch;
            records = if clean {
                self.departure_records(&self.state, id, Departure::Restart(&request.log_dirs))
            } else if complete && request.has_durable_logs && is_durable_by_default(old) {
                recovers = true;
                self.crash_records(old, &request.log_dirs)
            } else {
                recovers = false;
                self.departure_records(&self.state, id, Departure::Unclean)
            };
        }
        let mut features = features(request);
        features.extend(recovers.then(recovery_feature));
        if recovers && !was_recovering {
            self.sessions.recovery_starts_ms.insert(id, now_ms);
        }
        let epoch = same.map_or(self.next_offset + records.len() as i64, |old| old.epoch);
        let record = RegisterBrokerRecord {
            broker_id: id,
            is_migrating_zk_broker: false,
            incarnation_id: request.incarnation_id,
            broker_epoch: epoch,
            end_points: endpoints(request),
            features,
            rack: request.rack.clone(),
            fenced: same.is_none_or(|old| old.fenced),
            in_controlled_shutdown: same.is_some_and(|old| old.in_controlled_shutdown),
            log_dirs: self.log_dirs(request),
            cordoned_log_dirs: same.and_then(|old| old.cordoned_log_dirs.clone()),
        };
        let offset = self.next_offset + records.len() as i64;
        records.push(record.into());
        self.sessions.touch(id, epoch, now_ms);
        self.sessions.set_registration_offset(id, offset);
        let response = BrokerRegistrationResponse { broker_epoch: epoch, ..Default::default() };
        Ok(ControllerResult::new(records, response))
    }

    pub(crate) fn register_controller(
        &mut self,
        request: &ControllerRegistrationRequest,
    ) -> ControllerResult<ControllerRegistrationResponse> {
        let mut response = ControllerRegistrationResponse::default();
        if !self.metadata_version().supports_controller_registration() {
            response.error_code = ErrorCode::UNSUPPORTED_VERSION;
            response.error_message = Some(
                "controller registration requires metadata.version 3.7-IV0 or later".to_owned(),
            );
            return ControllerResult::new(Vec::new(), response);
        }
        if let Err(error) = self
            .check_release(request.features.iter().map(|it| (&it.name, it.max_supported_version)))
        {
            response.error_code = error.code;
            response.error_message = Some(error.message);
            return ControllerResult::new(Vec::new(), response);
        }
        let end_points = request.listeners.iter().map(|listener| ControllerEndpoint {
            name: listener.name.clone(),
            host: listener.host.clone(),
            port: listener.port,
            security_protocol: listener.security_protocol,
        });
        let features = request.features.iter().map(|feature| ControllerFeature {
            name: feature.name.clone(),
            min_supported_version: feature.min_supported_version,
            max_supported_version: feature.max_supported_version,
        });
        let record = RegisterControllerRecord {
            controller_id: request.controller_id,
            incarnation_id: request.incarnation_id,
            zk_migration_ready: false,
            end_points: end_points.collect(),
            features: features.collect(),
        };
        ControllerResult::new(vec![record.into()], response)
    }

    fn check_registration(
        &self,
        now_ms: u64,
        request: &BrokerRegistrationRequest,
    ) -> Result<(), ApiError> {
        let reject = |code, message: String| Err(ApiError::new(code, message));
        if request.cluster_id != self.config.cluster_id {
            let message = format!(
                "the broker belongs to cluster {}, not {}",
                request.cluster_id, self.config.cluster_id
            );
            return reject(ErrorCode::INCONSISTENT_CLUSTER_ID, message);
        }
        let id = request.broker_id;
        if let Some(old) = self.state.cluster.broker(id)
            && old.incarnation_id != request.incarnation_id
            && !old.in_controlled_shutdown
            // Log directories are locked, so identical directories prove that the previous
            // incarnation exited. It can be replaced immediately only if it is already fenced.
            && !(old.fenced && !old.log_dirs.is_empty() && old.log_dirs == self.log_dirs(request))
            && self.sessions.is_live(id, old.epoch, now_ms, self.config.session_timeout_ms)
        {
            let message = format!("another live process is registered as broker {id}");
            return reject(ErrorCode::DUPLICATE_BROKER_REGISTRATION, message);
        }
        if request.is_migrating_zk_broker {
            let message = "brokers of ZooKeeper clusters cannot register".to_owned();
            return reject(ErrorCode::BROKER_ID_NOT_REGISTERED, message);
        }
        self.check_log_dirs(request)?;
        self.check_features(request)?;
        self.check_kafka_broker(request)?;
        self.check_release(request.features.iter().map(|it| (&it.name, it.max_supported_version)))
    }

    /// Rejects software that cannot read the formats in use, or would not enforce tenants.
    fn check_release<'a>(
        &self,
        mut max_levels: impl Iterator<Item = (&'a String, i16)> + Clone,
    ) -> Result<(), ApiError> {
        let level = self.state.extensions_level();
        // While older brokers serve, no newer one does, and the upgrade can still be undone.
        let message = if is_outdated(max_levels.clone()) && self.state.outdated_broker().is_none() {
            "the node runs a release before Barnabas 0.5.0: upgrade through 0.5.0, or stop all \
             nodes and start them with the new release"
                .to_owned()
        } else if max_levels.find(|it| it.0 == EXTENSIONS_FEATURE).map_or(0, |it| it.1) < level {
            format!("{EXTENSIONS_FEATURE} is {level}: lower it, or run Barnabas on this node")
        } else {
            return Ok(());
        };
        Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message))
    }

    fn check_log_dirs(&self, request: &BrokerRegistrationRequest) -> Result<(), ApiError> {
        let reject = |message: String| Err(ApiError::new(ErrorCode::INVALID_REGISTRATION, message));
        if !self.metadata_version().supports_directory_assignment() {
            return Ok(());
        }
        let dirs = &request.log_dirs;
        if dirs.is_empty() {
            return reject("a broker needs at least one log directory".to_owned());
        }
        for (n, dir) in dirs.iter().enumerate() {
            if dir.is_reserved_dir() {
                return reject(format!("log directory id {dir} is reserved"));
            }
            if dirs[..n].contains(dir) {
                return reject(format!("duplicate log directory id {dir}"));
            }
            let owner = self
                .state
                .cluster
                .brokers()
                .find(|other| other.id != request.broker_id && other.log_dirs.contains(dir));
            if let Some(owner) = owner {
                return reject(format!("log directory {dir} belongs to broker {}", owner.id));
            }
        }
        Ok(())
    }

    /// Checks that the broker supports every finalized level. An unlisted feature is at level 0.
    fn check_features(&self, request: &BrokerRegistrationRequest) -> Result<(), ApiError> {
        let range = |name: &str| {
            let feature = request.features.iter().find(|feature| feature.name == name);
            feature.map(|feature| (feature.min_supported_version, feature.max_supported_version))
        };
        if range(METADATA_VERSION).is_none() {
            let message = "the broker does not specify its supported metadata.version range";
            return Err(ApiError::new(ErrorCode::INVALID_REGISTRATION, message));
        }
        let kraft = std::iter::once((KRAFT_VERSION, self.config.quorum.kraft_version));
        for (name, level) in self.state.features.iter().chain(kraft) {
            let (min, max) = range(name).unwrap_or((0, 0));
            if !(min..=max).contains(&level) {
                let message =
                    format!("{name} is finalized at {level}, the broker supports {min} to {max}");
                return Err(ApiError::new(ErrorCode::UNSUPPORTED_VERSION, message));
            }
        }
        Ok(())
    }

    fn log_dirs(&self, request: &BrokerRegistrationRequest) -> Vec<barnabas_wire::Uuid> {
        if !self.metadata_version().supports_directory_assignment() {
            return Vec::new();
        }
        let mut dirs = request.log_dirs.clone();
        dirs.sort_unstable();
        dirs
    }
}

fn endpoints(request: &BrokerRegistrationRequest) -> Vec<BrokerEndpoint> {
    let endpoint = |listener: &barnabas_wire::api::broker_registration::Listener| BrokerEndpoint {
        name: listener.name.clone(),
        host: listener.host.clone(),
        port: listener.port,
        security_protocol: listener.security_protocol,
    };
    request.listeners.iter().map(endpoint).collect()
}

fn features(request: &BrokerRegistrationRequest) -> Vec<BrokerFeature> {
    let feature = |feature: &barnabas_wire::api::broker_registration::Feature| BrokerFeature {
        name: feature.name.clone(),
        min_supported_version: feature.min_supported_version,
        max_supported_version: feature.max_supported_version,
    };
    request.features.iter().map(feature).collect()
}
