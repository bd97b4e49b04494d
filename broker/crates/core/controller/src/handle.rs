//! Controller activation and request dispatch.

use barnabas_metadata::record::MetadataRecord;

use crate::configs::UNCLEAN;
use crate::error::FatalControllerError;
use crate::{Controller, ControllerResult, Request, Response};

impl Controller {
    /// Returns the first records of a newly active controller: the bootstrap records if the log has
    /// none, or else the partition changes that the previous controller left unfinished. Also
    /// migrates the metadata, before new registrations hide its origin, and stores the end time of
    /// a restore. Call [`Self::set_wall_ms`] first.
    ///
    /// # Errors
    ///
    /// Fails if the bootstrap records are inconsistent.
    pub fn activate(&mut self) -> Result<Vec<MetadataRecord>, FatalControllerError> {
        let mut records = self.activation_records();
        if records.is_empty() {
            records = self.repair();
        }
        self.apply(&records)?;
        records.extend(self.migrate()?);
        let restore_end = self.missing_restore_end();
        if !restore_end.is_empty() {
            self.apply(&restore_end)?;
            records.extend(restore_end);
        }
        Ok(records)
    }

    /// Handles one request. The returned records are already applied to the state.
    ///
    /// # Errors
    ///
    /// Fails if the records cannot be replayed. The controller must then resign.
    pub fn handle(
        &mut self,
        now_ms: u64,
        request: &Request,
    ) -> Result<ControllerResult<Response>, FatalControllerError> {
        let mut outcome = self.dispatch(now_ms, request)?;
        self.apply(&outcome.records)?;
        match request {
            Request::BrokerHeartbeat(request) => self.record_free_space(now_ms, request),
            Request::BrokerRegistration(_) | Request::UnregisterBroker(_) => {
                self.space.retain_registered(&self.state.cluster);
            }
            Request::DeleteTopics(_) | Request::Link(_) | Request::Restore(_) => {
                let removals = self.obsolete_links();
                self.apply(&removals)?;
                outcome.records.extend(removals);
            }
            _ => {}
        }
        if matches!(
            request,
            Request::BrokerRegistration(_)
                | Request::ControllerRegistration(_)
                | Request::UnregisterBroker(_)
                | Request::Restore(_)
        ) {
            outcome.records.extend(self.migrate()?);
        }
        // Heartbeats cover the rare causes, such as the deletion of an under-replicated topic.
        if matches!(
            request,
            Request::AlterPartition(_)
                | Request::BrokerHeartbeat(_)
                | Request::BrokerRegistration(_)
                | Request::ControllerRegistration(_)
        ) {
            let records = self.follow_file_min_isr();
            self.apply(&records)?;
            outcome.records.extend(records);
        }
        self.schedule.record_write(now_ms, !outcome.records.is_empty());
        if outcome.records.iter().any(allows_unclean) {
            self.schedule.elect_unclean_soon(now_ms);
        }
        Ok(outcome)
    }

    fn dispatch(
        &mut self,
        now_ms: u64,
        request: &Request,
    ) -> Result<ControllerResult<Response>, FatalControllerError> {
        Ok(match request {
            Request::AllocateProducerIds(request) => {
                self.allocate_producer_ids(request).map(Response::AllocateProducerIds)
            }
            Request::AlterClientQuotas(request) => {
                self.alter_client_quotas(request).map(Response::AlterClientQuotas)
            }
            Request::AlterConfigs(request) => self.alter_configs(request).map(Into::into),
            Request::AlterPartition(request) => {
                self.alter_partition(request).map(Response::AlterPartition)
            }
            Request::AlterPartitionReassignments(request) => self
                .alter_partition_reassignments(request)
                .map(Response::AlterPartitionReassignments),
            Request::AlterUserScramCredentials(request) => {
                self.alter_user_scram_credentials(request).map(Response::AlterUserScramCredentials)
            }
            Request::AssignReplicasToDirs(request) => {
                self.assign_replicas_to_dirs(request).map(Response::AssignReplicasToDirs)
            }
            Request::BrokerHeartbeat(request) => {
                self.broker_heartbeat(now_ms, request)?.map(Response::BrokerHeartbeat)
            }
            Request::BrokerRegistration(request) => {
                self.register_broker(now_ms, request)?.map(Response::BrokerRegistration)
            }
            Request::BrokerUnreachable { broker_id, broker_epoch } => self
                .broker_unreachable(now_ms, *broker_id, *broker_epoch)
                .map(Response::BrokerUnreachable),
            Request::ControllerRegistration(request) => {
                self.register_controller(request).map(Response::ControllerRegistration)
            }
            Request::CreateAcls(request) => self.create_acls(request).map(Response::CreateAcls),
            Request::CreateDelegationToken(request) => self.create_token(request).map(Into::into),
            Request::CreatePartitions(request) => {
                self.create_partitions(request).map(Response::CreatePartitions)
            }
            Request::CreateTopics(request) => {
                self.create_topics(request).map(Response::CreateTopics)
            }
            Request::DeleteAcls(request) => self.delete_acls(request).map(Response::DeleteAcls),
            Request::DeleteTopics(request) => {
                self.delete_topics(request).map(Response::DeleteTopics)
            }
            Request::ElectLeaders(request) => {
                self.elect_leaders(request).map(Response::ElectLeaders)
            }
            Request::ExpireDelegationToken(request) => self.expire_token(request).map(Into::into),
            Request::IncrementalAlterConfigs(request) => {
                self.incremental_alter_configs(request).map(Response::IncrementalAlterConfigs)
            }
            Request::Link(request) => self.change_link(request).map(Response::Link),
            Request::ListPartitionReassignments(request) => {
                self.list_partition_reassignments(request).map(Response::ListPartitionReassignments)
            }
            Request::RenewDelegationToken(request) => self.renew_token(request).map(Into::into),
            Request::Restore(request) => self.restore(request).map(Response::Restore),
            Request::UnregisterBroker(request) => self.unregister_broker(request).map(Into::into),
            Request::UnregisterController(request) => {
                self.unregister_controller(request).map(Into::into)
            }
            Request::UpdateFeatures(request) => self.update_features(request).map(Into::into),
        })
    }
}

fn allows_unclean(record: &MetadataRecord) -> bool {
    matches!(record, MetadataRecord::Config(config) if config.name == UNCLEAN)
}
