//! Raises the cluster-wide `min.insync.replicas` after an edit of the nodes' files.

use barnabas_metadata::MetadataRecord;
use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::min_isr::{FileMinIsr, MIN_ISR};

use crate::Controller;

impl Controller {
    pub(crate) fn file_min_isr(&self) -> FileMinIsr {
        FileMinIsr::of(&self.state, &self.config.quorum.voters)
    }

    /// The records that handle an edit, unless a partition would reject writes afterwards.
    pub(crate) fn follow_file_min_isr(&self) -> Vec<MetadataRecord> {
        // Without a stored value, each broker applies its own file.
        let Some(stored) = self.state.default_min_isr() else { return Vec::new() };
        let files = self.file_min_isr();
        if !files.is_raised() || i32::from(files.highest) <= stored {
            return files.handled_record().into_iter().collect();
        }
        if !self.stays_writable(files.highest.unsigned_abs().into()) {
            return Vec::new();
        }
        let value = files.highest.to_string();
        let operation = (MIN_ISR, AlterOp::Set, Some(value.as_str()));
        self.alter_resource(&ConfigResource::default_broker(), &[operation]).unwrap_or_default()
    }

    fn stays_writable(&self, default_min_isr: usize) -> bool {
        self.state.topics.iter().all(|topic| {
            topic.partitions.values().all(|it| it.isr.len() >= it.min_isr(default_min_isr))
                || self.state.configs.value(&ConfigResource::topic(&*topic.name), MIN_ISR).is_some()
        })
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::reserved::FILE_MIN_ISR_FEATURE;
    use barnabas_wire::api::broker_registration::Feature;
    use barnabas_wire::api::controller_registration as controller;

    use super::*;
    use crate::Request;
    use crate::tests::{Cluster, heartbeat, registration};

    /// Registers a broker with this value in its file, and returns the cluster-wide value.
    fn announce(cluster: &mut Cluster, id: i32, value: Option<i16>) -> i32 {
        let mut request = registration(id, 1);
        request.features.extend(value.map(|max_supported_version| Feature {
            name: FILE_MIN_ISR_FEATURE.to_owned(),
            min_supported_version: 0,
            max_supported_version,
        }));
        let epoch = cluster.register_with(request).broker_epoch;
        cluster.heartbeat(heartbeat(id, epoch));
        stored(cluster)
    }

    fn stored(cluster: &Cluster) -> i32 {
        cluster.controller.state().default_min_isr().unwrap()
    }

    fn lagging() -> Cluster {
        let mut cluster = Cluster::new(2);
        cluster.create_on("single", &[1]);
        cluster.create_on("t", &[0, 1]);
        cluster.alter_isr("t", &[0]);
        assert_eq!(announce(&mut cluster, 1, Some(2)), 1);
        cluster
    }

    #[test]
    fn raises_default_when_last_replica_catches_up() {
        let mut cluster = lagging();
        cluster.alter_isr("t", &[0, 1]);
        assert_eq!(stored(&cluster), 2);
    }

    #[test]
    fn does_not_wait_for_topic_with_own_minimum() {
        let mut cluster = lagging();
        cluster.configure(2, "t", MIN_ISR, Some("1"));
        assert_eq!(announce(&mut cluster, 0, Some(1)), 2);
    }

    #[test]
    fn dynamic_change_cancels_waiting_raise() {
        let mut cluster = lagging();
        cluster.configure(4, "", MIN_ISR, Some("1"));
        cluster.alter_isr("t", &[0, 1]);
        assert_eq!(announce(&mut cluster, 0, Some(2)), 1);
    }

    #[test]
    fn raises_once_per_edit_and_never_lowers() {
        let mut cluster = Cluster::new(2);
        assert_eq!(announce(&mut cluster, 0, Some(2)), 2);
        assert_eq!(announce(&mut cluster, 1, Some(1)), 2, "the files differ");
        cluster.configure(4, "", MIN_ISR, Some("1"));
        // A rollback and an upgrade, the rest of the rolling restart, and a new broker.
        for (id, value) in [(0, None), (0, Some(2)), (1, Some(2)), (2, Some(2))] {
            assert_eq!(announce(&mut cluster, id, value), 1);
        }
        assert_eq!(announce(&mut cluster, 0, Some(3)), 3);
        assert_eq!([0, 1, 2].map(|id| announce(&mut cluster, id, Some(1))), [3; 3]);
        cluster.configure(4, "", MIN_ISR, Some("1"));
        assert_eq!(announce(&mut cluster, 2, Some(2)), 2, "the same value is a new edit");
    }

    #[test]
    fn follows_files_of_voters_only() {
        let mut cluster = Cluster::new(1);
        cluster.controller.config.quorum.voters = vec![8];
        for (controller_id, expected) in [(9, 1), (8, 2)] {
            let name = FILE_MIN_ISR_FEATURE.to_owned();
            let feature =
                controller::Feature { name, min_supported_version: 0, max_supported_version: 2 };
            let request = controller::ControllerRegistrationRequest {
                controller_id,
                features: vec![feature],
                ..Default::default()
            };
            cluster.send(&Request::ControllerRegistration(request));
            assert_eq!(stored(&cluster), expected);
        }
    }
}
