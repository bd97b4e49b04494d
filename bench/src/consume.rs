//! Consume benchmarks. The systems read the same records in interleaved passes, because machine
//! performance drifts within seconds.

use std::time::Duration;

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};
use barnabas_testkit::system::System;

use crate::comparison::Contender;
use crate::load::{self, FetchLimits, Route};
use crate::measure::{self, LARGE, PACED};
use crate::measurements::{GB, Measurements, as_f64, name};
use crate::sendfile::Files;
use crate::server::Server;

/// The number of 1 KiB records consumed per partition in a pass.
pub(super) const RECORDS: i64 = 80_000;
/// Records per partition when fetching one small batch per request.
const SINGLE_BATCH_RECORDS: i64 = 8_000;
/// The default fetch size, which lagging consumers use in full.
pub(super) const BULK: FetchLimits = FetchLimits { partitions: usize::MAX, bytes: 1 << 20 };
/// One batch per fetch, as for consumers that are caught up.
const SINGLE_BATCH: FetchLimits = FetchLimits { partitions: 1, bytes: 1 };
/// Unmeasured passes for JIT warm-up.
const WARM_UP: u32 = 3;

/// Returns both systems' measurements for each pass. The second system's include the bare
/// `sendfile` baseline.
///
/// # Errors
///
/// Fails if a broker cannot be started or fails under load.
pub(super) fn run_interleaved(
    contenders: &[Contender; 2],
    passes: u32,
) -> Result<Vec<[Measurements; 2]>> {
    let [baseline, candidate] = contenders;
    let (baseline, candidate) = (start_filled(&baseline.system)?, start_filled(&candidate.system)?);
    let files = Files::new()?;
    // Flush first: background writeback would penalize the broker that wrote more.
    rustix::fs::sync();
    let mut all = Vec::new();
    for pass in 0..WARM_UP + passes {
        let baseline = consume(&baseline)?;
        let mut candidate = consume(&candidate)?;
        candidate.insert(name::CONSUME_FLOOR, files.serve()?);
        if pass >= WARM_UP {
            all.push([baseline, candidate]);
        }
    }
    Ok(all)
}

/// Starts a broker and fills each partition with enough records.
fn start_filled(system: &System) -> Result<Server> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    let mut connection = Connection::open(&address)?;
    for (topic, shape, records) in
        [("large", LARGE, RECORDS), ("paced", PACED, SINGLE_BATCH_RECORDS)]
    {
        measure::create_ready_topic(&mut connection, topic)?;
        let mut needs_more = true;
        while needs_more {
            let second = Duration::from_secs(1);
            load::produce_unthrottled(&load::plaintext_routes(&address), topic, shape, 2, second)?;
            needs_more = false;
            for partition in 0..load::PARTITIONS {
                needs_more |= connection.end_offset(topic, partition)? < records;
            }
        }
    }
    Ok(server)
}

fn consume(server: &Server) -> Result<Measurements> {
    let route = Route::single_broker(&server.bootstrap(), &ClientSecurity::default());
    let timed = |topic, records, limits| {
        let work = || load::consume(&route, topic, 2, records, limits);
        let (bytes, seconds, cpu) = measure::timed(server, work)?;
        let bytes = as_f64(bytes);
        Ok::<_, Failure>((cpu / (bytes / GB), bytes / 1e6 / seconds))
    };
    let (cpu, speed) = timed("large", RECORDS, BULK)?;
    let (single_batch_cpu, _) = timed("paced", SINGLE_BATCH_RECORDS, SINGLE_BATCH)?;
    Ok(Measurements::from([
        (name::CONSUME_CPU, cpu),
        (name::CONSUME_PEAK, speed),
        (name::CONSUME_SINGLE_BATCH_CPU, single_batch_cpu),
    ]))
}
