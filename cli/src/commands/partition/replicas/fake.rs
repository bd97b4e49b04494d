//! Scripted brokers, each with a replica of partition 0.

use std::cell::RefCell;
use std::collections::VecDeque;

use barnabas_wire::api::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsResult, DescribeLogDirsTopic};

use super::*;

/// What a broker reports. `None` is a failed request.
pub(crate) type State = Option<DescribeLogDirsPartition>;

pub(crate) struct FakeBrokers {
    /// By broker, the states that successive requests see. The last one repeats.
    states: RefCell<Vec<VecDeque<State>>>,
    /// The result of AlterReplicaLogDirs. `None` ignores the tagged fields.
    pub code: Option<ErrorCode>,
    /// The log end offsets of the brokers outside the ISR.
    pub out_of_sync: BTreeMap<i32, i64>,
    pub altered: RefCell<Vec<(i32, AlterReplicaLogDirsRequest)>>,
}

/// A replica of 100 bytes. With `is_lost`, offsets 10 to 19 are damaged.
pub(crate) fn replica(
    unverified_size: i64,
    repairs: i32,
    is_lost: Option<bool>,
) -> DescribeLogDirsPartition {
    let range = |is_lost| DamagedOffsets { start_offset: 10, end_offset: 20, is_lost };
    DescribeLogDirsPartition {
        partition_size: 100,
        damage: is_lost.map(range).into_iter().collect(),
        repairs,
        unverified_size,
        ..DescribeLogDirsPartition::default()
    }
}

impl FakeBrokers {
    pub(crate) fn new(states: &[&[State]]) -> Self {
        let states = states.iter().map(|it| it.iter().cloned().collect()).collect();
        Self {
            states: RefCell::new(states),
            code: Some(ErrorCode::NONE),
            out_of_sync: BTreeMap::new(),
            altered: RefCell::default(),
        }
    }

    pub(crate) fn placement(&self) -> Placement {
        (0..).take(self.states.borrow().len()).map(|id| (id, vec![0])).collect()
    }
}

impl Brokers for FakeBrokers {
    async fn describe(
        &self,
        id: i32,
        _: DescribeLogDirsRequest,
    ) -> Result<DescribeLogDirsResponse> {
        tokio::task::yield_now().await;
        let mut all = self.states.borrow_mut();
        let states = &mut all[usize::try_from(id).unwrap()];
        let state = if states.len() > 1 { states.pop_front().unwrap() } else { states[0].clone() };
        let partitions = vec![state.ok_or_else(|| Error::Failed("no response".to_owned()))?];
        let topics = vec![DescribeLogDirsTopic { name: "t".to_owned(), partitions }];
        let results = vec![DescribeLogDirsResult { topics, ..DescribeLogDirsResult::default() }];
        Ok(DescribeLogDirsResponse { results, ..DescribeLogDirsResponse::default() })
    }

    async fn alter(
        &self,
        id: i32,
        request: AlterReplicaLogDirsRequest,
    ) -> Result<AlterReplicaLogDirsResponse> {
        tokio::task::yield_now().await;
        self.altered.borrow_mut().push((id, request));
        let result = |error_code| AlterReplicaLogDirTopicResult {
            topic_name: "t".to_owned(),
            partitions: vec![AlterReplicaLogDirPartitionResult { partition_index: 0, error_code }],
        };
        let results = self.code.map(result).into_iter().collect();
        Ok(AlterReplicaLogDirsResponse { results, ..AlterReplicaLogDirsResponse::default() })
    }

    fn is_in_sync(&self, id: i32, _: &str, _: i32) -> bool {
        !self.out_of_sync.contains_key(&id)
    }

    async fn fetch(&self, id: i32, _: &str, _: i32, offset: i64) -> Result<ErrorCode> {
        tokio::task::yield_now().await;
        let is_beyond = offset > self.out_of_sync[&id];
        Ok(if is_beyond { ErrorCode::OFFSET_OUT_OF_RANGE } else { ErrorCode::NONE })
    }
}
