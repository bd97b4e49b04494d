//! The broker's topics `tN`, groups `gN` and users `uN`. Their settings depend on `N`, so that a
//! description of the wrong one is noticed.

use std::thread;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection};
use barnabas_wire::api::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialUpsertion,
};
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicConfig, CreateTopicsRequest,
};
use barnabas_wire::{ErrorCode, SecretBytes};

/// The number of topics, of groups and of users.
pub(super) const COUNT: i32 = 10_000;
/// The topic of the small producer.
pub(super) const SMALL: &str = "small";
/// The topic that the oversized requests name.
pub(super) const TARGET: &str = "oversized-requests";
/// A topic with 1 MB in each partition.
pub(super) const BACKLOG: &str = "backlog";
pub(super) const BACKLOG_PARTITIONS: i32 = 4;
/// The topics besides `tN`.
pub(super) const OTHER_TOPICS: [&str; 4] = [SMALL, TARGET, BACKLOG, "__consumer_offsets"];
/// The topics or users in one request.
const CHUNK: i32 = 250;
/// Concurrent commits share a sync.
const COMMITTERS: usize = 16;
const SCRAM_SHA_512: i8 = 2;

/// Every tenth topic has its own `retention.ms`.
pub(super) fn retention_ms(number: i32) -> Option<i32> {
    (number % 10 == 0).then_some(1_000_000_000 + number)
}

pub(super) fn iterations(number: i32) -> i32 {
    4_096 + number
}

/// The group `gN` gets the offset `N` in the topic `tN`.
pub(super) fn create(address: &str) -> Result<()> {
    let mut connection = Connection::open(address)?;
    connection.create_topic(SMALL, 1, &[])?;
    connection.create_topic(TARGET, 1, &[])?;
    connection.create_topic(BACKLOG, BACKLOG_PARTITIONS, &[])?;
    let batch = kafka::batch(kafka::now_ms(), [[7; 1_000].as_slice(); 100]);
    for index in 0..10 * BACKLOG_PARTITIONS {
        connection.produce(BACKLOG, index % BACKLOG_PARTITIONS, batch.clone())?;
    }
    for chunk in 0..COUNT / CHUNK {
        let numbers = chunk * CHUNK..(chunk + 1) * CHUNK;
        let topics = numbers.clone().map(topic).collect();
        let request = CreateTopicsRequest { topics, ..CreateTopicsRequest::default() };
        for result in connection.request(&request, 4)?.topics {
            ensure!(result.error_code == ErrorCode::NONE, "{result:?}");
        }
        let upsertions = numbers.clone().map(user).collect();
        let request = AlterUserScramCredentialsRequest { deletions: Vec::new(), upsertions };
        for result in connection.request(&request, 0)?.results {
            ensure!(result.error_code == ErrorCode::NONE, "{result:?}");
        }
        connection.await_end_offset(&format!("t{}", numbers.end - 1), 0)?;
    }
    let commit = |first| {
        let mut connection = Connection::open(address)?;
        let mut numbers = (first..COUNT).step_by(COMMITTERS);
        numbers.try_for_each(|n| connection.commit(&format!("g{n}"), &format!("t{n}"), 0, n.into()))
    };
    thread::scope(|scope| {
        let threads = (0..).take(COMMITTERS).map(|first| scope.spawn(move || commit(first)));
        Vec::from_iter(threads).into_iter().try_for_each(super::join)
    })?;
    await_loaded(&mut connection)
}

/// Waits for a sample of the partitions, and for all group coordinators.
pub(super) fn await_loaded(connection: &mut Connection) -> Result<()> {
    for topic in OTHER_TOPICS {
        connection.await_end_offset(topic, 0)?;
    }
    for number in COUNT - CHUNK..COUNT {
        let topic = &format!("t{number}");
        connection.await_end_offset(topic, 0)?;
        let offset = connection.committed(&format!("g{number}"), topic, 0)?;
        ensure!(offset == i64::from(number), "g{number} has the offset {offset}");
    }
    Ok(())
}

/// A topic with one partition and one replica.
pub(super) fn plain_topic(name: String) -> CreatableTopic {
    CreatableTopic { name, num_partitions: 1, replication_factor: 1, ..CreatableTopic::default() }
}

fn topic(number: i32) -> CreatableTopic {
    let config = retention_ms(number).map(|ms| CreatableTopicConfig {
        name: "retention.ms".to_owned(),
        value: Some(ms.to_string()),
    });
    CreatableTopic { configs: Vec::from_iter(config), ..plain_topic(format!("t{number}")) }
}

fn user(number: i32) -> ScramCredentialUpsertion {
    ScramCredentialUpsertion {
        name: format!("u{number}"),
        mechanism: SCRAM_SHA_512,
        iterations: iterations(number),
        salt: SecretBytes(vec![1; 16].into()),
        salted_password: SecretBytes(vec![2; 64].into()),
    }
}
