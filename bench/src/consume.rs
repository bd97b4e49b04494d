//! Consuming, in passes over the same records that the systems take in turns: what a machine gives
//! changes within seconds, and only what was measured side by side can be compared.

use std::time::Duration;

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::kafka::{Access, Connection};
use barnabas_testkit::system::System;

use crate::comparison::Rival;
use crate::load::{self, Appetite, Route};
use crate::measure::{self, LARGE, PACED};
use crate::measurements::{Figures, GB, as_f64, name};
use crate::sendfile::Files;
use crate::server::Server;

/// Records that are consumed of each partition in a pass, 1 KiB each.
pub(super) const RECORDS: i64 = 80_000;
/// The same of those that come in smaller batches, each with a request of its own.
const RECORDS_SINGLY: i64 = 8_000;
/// What consumers ask for that have much to catch up with, and by default.
pub(super) const BULK: Appetite = Appetite { partitions: usize::MAX, bytes: 1 << 20 };
/// What consumers get that keep up: one batch at a time.
const SINGLY: Appetite = Appetite { partitions: 1, bytes: 1 };
/// Passes before those that count: a JVM compiles what it runs often.
const WARM_UP: u32 = 3;

/// The figures of each pass of both systems, those of a bare `sendfile` server among the second's.
///
/// # Errors
/// When a broker cannot be started or fails under load.
pub(super) fn in_turns(rivals: &[Rival; 2], passes: u32) -> Result<Vec<[Figures; 2]>> {
    let [other, ours] = rivals;
    let (other, ours) = (filled(&other.system)?, filled(&ours.system)?);
    let files = Files::new()?;
    // The kernel would write meanwhile, the more the faster a broker had been.
    rustix::fs::sync();
    let mut all = Vec::new();
    for pass in 0..WARM_UP + passes {
        let other = consume(&other)?;
        let mut ours = consume(&ours)?;
        ours.insert(name::CONSUME_FLOOR, files.serve()?);
        if pass >= WARM_UP {
            all.push([other, ours]);
        }
    }
    Ok(all)
}

/// A broker with enough records in each partition.
fn filled(system: &System) -> Result<Server> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    let mut connection = Connection::open(&address)?;
    for (topic, shape, records) in [("large", LARGE, RECORDS), ("paced", PACED, RECORDS_SINGLY)] {
        measure::ready_topic(&mut connection, topic)?;
        let mut lacks = true;
        while lacks {
            let second = Duration::from_secs(1);
            load::produce_at_will(&load::all_at(&address), topic, shape, 2, second)?;
            lacks = false;
            for partition in 0..load::PARTITIONS {
                lacks |= connection.end_offset(topic, partition)? < records;
            }
        }
    }
    Ok(server)
}

fn consume(server: &Server) -> Result<Figures> {
    let route = Route::alone(&server.bootstrap(), &Access::default());
    let counted = |topic, records, appetite| {
        let work = || load::consume(&route, topic, 2, records, appetite);
        let (bytes, seconds, cpu) = measure::counted(server, work)?;
        let bytes = as_f64(bytes);
        Ok::<_, Failure>((cpu / (bytes / GB), bytes / 1e6 / seconds))
    };
    let (cpu, speed) = counted("large", RECORDS, BULK)?;
    let (cpu_singly, _) = counted("paced", RECORDS_SINGLY, SINGLY)?;
    Ok(Figures::from([
        (name::CONSUME_CPU, cpu),
        (name::CONSUME_PEAK, speed),
        (name::CONSUME_SINGLY_CPU, cpu_singly),
    ]))
}
