//! BrokerHeartbeat: fencing, unfencing, controlled shutdown (KIP-631).

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_metadata::image::BrokerImage;
use barnabas_metadata::record::{BrokerRegistrationChangeRecord, MetadataRecord};
use barnabas_wire::api::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};

use super::crash::is_recovering;
use super::registration_change;
use crate::error::FatalControllerError;
use crate::partition::Departure;
use crate::{Controller, ControllerResult};

/// The state of a broker after a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BrokerState {
    Fenced,
    Unfenced,
    ControlledShutdown,
    ShutdownNow,
}

impl Controller {
    pub(crate) fn broker_heartbeat(
        &mut self,
        now_ms: u64,
        request: &BrokerHeartbeatRequest,
    ) -> Result<ControllerResult<BrokerHeartbeatResponse>, FatalControllerError> {
        let id = request.broker_id;
        if let Err(error) = self.check_broker_epoch(id, request.broker_epoch) {
            let response = BrokerHeartbeatResponse { error_code: error.code, ..Default::default() };
            return Ok(ControllerResult::new(Vec::new(), response));
        }
        let Some(broker) = self.state.cluster.broker(id).cloned() else {
            return Ok(ControllerResult::new(Vec::new(), BrokerHeartbeatResponse::default()));
        };
        self.sessions.touch(id, broker.epoch, now_ms);
        self.sessions.set_metadata_offset(id, request.current_metadata_offset);
        let next = self.next_state(&broker, request);
        let mut records = self.directory_records(&broker, request)?;
        if next == BrokerState::Unfenced && is_recovering(&broker) {
            records.extend(self.recovery_end_records(&self.preview(&records)?, id));
        }
        records.extend(self.transition_records(&broker, next, &records)?);
        match next {
            // A broker that has applied the last of these records has the new leaders.
            BrokerState::ControlledShutdown => {
                self.sessions.begin_shutdown(id, self.next_offset + records.len() as i64 - 1);
            }
            // Lets the next incarnation register immediately.
            BrokerState::ShutdownNow => self.sessions.end(id),
            BrokerState::Fenced | BrokerState::Unfenced => {}
        }
        let response = BrokerHeartbeatResponse {
            is_caught_up: self.is_caught_up(&broker, request),
            is_fenced: matches!(next, BrokerState::Fenced | BrokerState::ShutdownNow),
            should_shut_down: next == BrokerState::ShutdownNow,
            tenant_usage: self.usage_reports.exchange(&self.state, id, &request.tenant_usage),
            ..Default::default()
        };
        Ok(ControllerResult::new(records, response))
    }

    fn next_state(&self, broker: &BrokerImage, request: &BrokerHeartbeatRequest) -> BrokerState {
        if broker.in_controlled_shutdown && !broker.fenced {
            return if self.is_handover_applied(broker) == Some(true) && !self.leads_any(broker.id) {
                BrokerState::ShutdownNow
            } else {
                BrokerState::ControlledShutdown
            };
        }
        let caught_up = self.is_caught_up(broker, request);
        match (broker.fenced, request.want_fence) {
            (false, false) if request.want_shut_down && self.may_lead(broker.id, request) => {
                BrokerState::ControlledShutdown
            }
            _ if request.want_shut_down => BrokerState::ShutdownNow,
            (fenced, false) if caught_up || !fenced => BrokerState::Unfenced,
            _ => BrokerState::Fenced,
        }
    }

    /// Whether the broker has applied its own registration.
    fn is_caught_up(&self, broker: &BrokerImage, request: &BrokerHeartbeatRequest) -> bool {
        let registered = self.sessions.registration_offset(broker.id).unwrap_or(broker.epoch);
        request.current_metadata_offset >= registered
    }

    /// Whether the broker leads a partition, or may still act as leader on stale metadata.
    fn may_lead(&self, id: i32, request: &BrokerHeartbeatRequest) -> bool {
        self.leads_any(id) || request.current_metadata_offset < self.next_offset - 1
    }

    /// Whether this broker and all active brokers have applied the leadership changes. Until then,
    /// the broker may accept appends that will never be replicated. `None` if this controller has
    /// not written them.
    fn is_handover_applied(&self, broker: &BrokerImage) -> Option<bool> {
        let offset = self.sessions.shutdown_offset(broker.id)?;
        let is_relevant = |other: &&Arc<BrokerImage>| other.is_active() || other.id == broker.id;
        let mut brokers = self.state.cluster.brokers().filter(is_relevant);
        Some(brokers.all(|other| offset <= self.sessions.metadata_offset(other.id)))
    }

    fn transition_records(
        &self,
        broker: &BrokerImage,
        next: BrokerState,
        before: &[MetadataRecord],
    ) -> Result<Vec<MetadataRecord>, FatalControllerError> {
        let change = registration_change(broker.id, broker.epoch);
        match next {
            BrokerState::Unfenced if broker.fenced => {
                let record = BrokerRegistrationChangeRecord { fenced: -1, ..change };
                let mut all = before.to_vec();
                all.push(record.clone().into());
                let mut records = vec![record.into()];
                records.extend(self.arrival_records(&self.preview(&all)?, broker.id));
                Ok(records)
            }
            BrokerState::Fenced | BrokerState::ShutdownNow if !broker.fenced => {
                Ok(self.fence_records(&self.preview(before)?, broker.id, broker.epoch))
            }
            BrokerState::ControlledShutdown => {
                // A stopping broker polls, and cannot join an ISR or be elected meanwhile.
                if broker.in_controlled_shutdown && self.is_handover_applied(broker) == Some(false)
                {
                    return Ok(Vec::new());
                }
                let image = self.preview(before)?;
                let mut records = self.departure_records(&image, broker.id, Departure::Clean);
                if !broker.in_controlled_shutdown {
                    let record =
                        BrokerRegistrationChangeRecord { in_controlled_shutdown: 1, ..change };
                    records.push(record.into());
                }
                Ok(records)
            }
            _ => Ok(Vec::new()),
        }
    }

    /// Returns the records for newly offline and cordoned log directories.
    fn directory_records(
        &self,
        broker: &BrokerImage,
        request: &BrokerHeartbeatRequest,
    ) -> Result<Vec<MetadataRecord>, FatalControllerError> {
        let version = self.metadata_version();
        let mut change = registration_change(broker.id, broker.epoch);
        let offline: BTreeSet<_> = request
            .offline_log_dirs
            .iter()
            .copied()
            .filter(|dir| broker.log_dirs.contains(dir))
            .collect();
        if !offline.is_empty() {
            let online = broker.log_dirs.iter().copied().filter(|dir| !offline.contains(dir));
            change.log_dirs = online.collect();
        }
        if version.supports_cordoned_log_dirs()
            && request.cordoned_log_dirs.is_some()
            && request.cordoned_log_dirs.as_deref().unwrap_or_default()
                != broker.cordoned_log_dirs.as_deref().unwrap_or_default()
        {
            change.cordoned_log_dirs.clone_from(&request.cordoned_log_dirs);
        }
        if change == registration_change(broker.id, broker.epoch) {
            return Ok(Vec::new());
        }
        let mut records = vec![MetadataRecord::from(change)];
        let image = self.preview(&records)?;
        records.extend(self.directory_failure(&image, broker.id, &offline));
        Ok(records)
    }
}
