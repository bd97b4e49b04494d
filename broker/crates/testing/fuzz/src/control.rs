//! Control records of the metadata log: leader changes, snapshot marks, voters.

use barnabas_quorum::{
    ControlRecord, Endpoint, LeaderChange, NodeId, ReplicaKey, SnapshotHeader, Voter, VoterSet,
};
use barnabas_wire::{Source, Uuid};

use crate::files::{push, split};
use crate::memory::proportional;

/// Decodes a key and a value (see [`crate::files`]). Accepted records must round-trip.
pub fn run(data: &[u8]) {
    for [(_, key), (_, value)] in split(data, 1).as_chunks().0 {
        let length = key.len() + value.len();
        let Ok(record) = proportional(length, || ControlRecord::decode(key, value)) else {
            continue;
        };
        let decoded = ControlRecord::decode(&record.key(), &record.value());
        assert_eq!(decoded, Ok(record));
    }
}

/// Generates a valid input for `run`: the key and the value of one control record.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let nodes = |source: &mut Source| (0..source.below(4)).map(|_| node(source)).collect();
    let record = match source.below(5) {
        0 => ControlRecord::LeaderChange(LeaderChange {
            leader: node(source),
            voters: nodes(source),
            granting: nodes(source),
        }),
        1 => ControlRecord::SnapshotHeader(SnapshotHeader::default()),
        2 => ControlRecord::SnapshotFooter,
        3 => ControlRecord::KraftVersion(1),
        _ => ControlRecord::Voters(VoterSet::new((0..source.below(4)).map(|_| voter(source)))),
    };
    let mut data = Vec::new();
    push(&mut data, 0, &record.key());
    push(&mut data, 0, &record.value());
    data
}

fn voter(source: &mut Source) -> Voter {
    let endpoint = |port| Endpoint {
        listener: "CONTROLLER".to_owned(),
        host: "controller.example".to_owned(),
        port,
    };
    Voter {
        key: ReplicaKey { id: node(source), directory: Some(Uuid([7; 16])) },
        endpoints: (0..source.below(3)).map(|at| endpoint(9091 + at as u16)).collect(),
        kraft_version_min: 0,
        kraft_version_max: 1,
    }
}

fn node(source: &mut Source) -> NodeId {
    NodeId(source.below(5) as i32)
}
