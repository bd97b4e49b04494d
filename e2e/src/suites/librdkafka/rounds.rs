//! Groups the tests by the broker setup they need. Most need one plaintext broker.

use std::collections::VecDeque;
use std::path::Path;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use barnabas_testkit::broker::Broker;
use barnabas_testkit::clients::security::{self, AUTHORIZER, AuthMethod, SCRAM_LOGIN, Security};
use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::ports;
use barnabas_testkit::proxy::Proxy;
use barnabas_testkit::system::System;

use super::runner::{Runner, Test};
use super::{certificates, users};

/// Concurrent tests of the plaintext round. They mostly wait, so there are more than cores.
const WORKERS: usize = 8;
/// Concurrent tests on one cluster of three brokers.
const CLUSTER_WORKERS: usize = 3;
/// Tests that take a minute or more, longest first. They start first, so that none ends up last.
const LONG: [&str; 18] = [
    "0113", "0170", "0172", "0184", "0174", "0171", "0178", "0177", "0173", "0176", "0077", "0033",
    "0185", "0179", "0089", "0181", "0091", "0094",
];
/// Tests that need several brokers, network latency, authentication or other broker properties.
const DEMANDING: [&str; 7] = ["0081", "0097", "0103", "0115", "0135", "0142", "0180"];
/// Tests that use group membership or offsets. They run with both group protocols, as 0045 does in
/// [`with_latency`] and 0113 in [`subscription_changes`].
const GROUPS: [&str; 45] = [
    "0014", "0015", "0018", "0020", "0022", "0026", "0029", "0030", "0033", "0040", "0042", "0049",
    "0050", "0051", "0052", "0056", "0060", "0061", "0064", "0067", "0069", "0073", "0076", "0077",
    "0082", "0083", "0084", "0089", "0090", "0091", "0093", "0094", "0099", "0102", "0109", "0112",
    "0118", "0119", "0122", "0125", "0127", "0129", "0130", "0137", "0140",
];
/// The password-based SASL mechanisms.
const PASSWORDS: [AuthMethod; 3] =
    [AuthMethod::Plain, AuthMethod::ScramSha256, AuthMethod::ScramSha512];
/// Simulated network latency. Over loopback a broker can respond before the client starts to wait,
/// and librdkafka then reports a rejected certificate as a broken connection. It exceeds the
/// client's scheduling delay on a busy machine.
const LATENCY: Duration = Duration::from_millis(50);
/// SASL session lifetime in ms.
const SESSION_MAX: &str = "4000";
/// Client properties for 0142, which closes a consumer after its password was rejected. If the
/// coordinator connection is authenticating when librdkafka closes it or rebootstraps, the test
/// fails with a transport error.
const NO_RECONNECTS: &str =
    "reconnect.backoff.ms=60000\nreconnect.backoff.max.ms=60000\nmetadata.recovery.strategy=none\n";

/// Single-broker properties. Resources without ACLs are open to all users.
const PROPERTIES: &[&str] = &[
    "num.partitions=4",
    // Some tests expect two consumers that start together to join the first generation.
    "group.initial.rebalance.delay.ms=1000",
    "group.min.session.timeout.ms=1000",
    // 0052 writes timestamps of 1970, so a retention check would delete its records.
    "log.retention.ms=-1",
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
    "share.coordinator.state.topic.min.isr=1",
    // Some tests wait for record locks to expire.
    "group.share.min.record.lock.duration.ms=1000",
    // librdkafka hangs if a share consumer receives its assignment while it closes. 0171 closes
    // one after 5 s, which is when the default interval delivers the first assignment.
    "group.share.min.heartbeat.interval.ms=4500",
    "group.share.heartbeat.interval.ms=4500",
    "allow.everyone.if.no.acl.found=true",
];

/// Runs the tests with these numbers. The rounds share no broker, so they run concurrently.
pub(super) fn run(runner: &Runner<'_>, binary: &Path, numbers: &[String]) -> Result<()> {
    let mut cases = cases(numbers);
    cases.retain(|case| runner.is_selected(&case.test("")));
    let workers = WORKERS.min(cases.len());
    let queue = &Mutex::new(VecDeque::from(cases));
    thread::scope(|scope| {
        let mut rounds = Vec::new();
        for worker in 0..workers {
            rounds.push(scope.spawn(move || plaintext(runner, binary, worker, queue)));
        }
        for method in PASSWORDS {
            rounds.push(scope.spawn(move || admin(runner, binary, method, |test| test)));
        }
        rounds.push(
            scope.spawn(move || {
                admin(runner, binary, AuthMethod::Plain, Test::with_consumer_protocol)
            }),
        );
        rounds.push(scope.spawn(move || replicated(runner, binary)));
        rounds.push(scope.spawn(move || subscription_changes(runner, binary)));
        rounds.push(scope.spawn(move || {
            without_auto_create(runner, binary)?;
            with_latency(runner, binary)?;
            idle_connections(runner, binary)?;
            with_certificates(runner, binary)
        }));
        rounds.into_iter().try_for_each(|round| {
            round.join().unwrap_or_else(|_| Err(Failure::new("a round panicked")))
        })
    })
}

/// A test that can run on the broker of any worker.
struct Case<'a> {
    number: &'a str,
    has_consumer_protocol: bool,
}

impl Case<'_> {
    fn test(&self, bootstrap: &str) -> Test {
        let test = Test::plaintext(self.number, bootstrap);
        if self.has_consumer_protocol { test.with_consumer_protocol() } else { test }
    }
}

/// The tests that need only a plaintext listener, longest first.
fn cases(numbers: &[String]) -> Vec<Case<'_>> {
    let plaintext = numbers.iter().map(String::as_str).filter(|number| !DEMANDING.contains(number));
    let classic = plaintext.map(|number| Case { number, has_consumer_protocol: false });
    let groups = GROUPS.map(|number| Case { number, has_consumer_protocol: true });
    let mut cases: Vec<Case<'_>> = classic.chain(groups).collect();
    cases.sort_by_key(|case| LONG.iter().position(|it| *it == case.number).unwrap_or(LONG.len()));
    cases
}

/// Starts a broker with all listeners and users of `security`, in the same directory.
fn one_broker(runner: &Runner<'_>, binary: &Path, security: &Security) -> Result<Broker> {
    let mut properties = security.properties();
    properties.extend(certificates::properties(security, runner.built)?);
    let properties: Vec<&str> =
        properties.iter().map(String::as_str).chain(PROPERTIES.iter().copied()).collect();
    let dir = security.dir().join("broker");
    let broker = Broker::start_on(security.plaintext, binary, &dir, &properties)?;
    users::add(&[broker.bootstrap()])?;
    Ok(broker)
}

/// Runs tests from the queue one at a time, on the worker's own broker: some tests use the same
/// group ids.
fn plaintext(
    runner: &Runner<'_>,
    binary: &Path,
    worker: usize,
    queue: &Mutex<VecDeque<Case<'_>>>,
) -> Result<()> {
    let security = Security::create(&runner.dir.join(format!("worker-{worker}")))?;
    let mut broker = one_broker(runner, binary, &security)?;
    let next = || queue.lock().ok().and_then(|mut queue| queue.pop_front());
    while let Some(case) = next() {
        runner.run(vec![case.test(&broker.bootstrap())], 1);
    }
    broker.terminate()
}

/// Runs a variant of 0081 on its own broker, because it changes the cluster's ACLs and configs.
fn admin(
    runner: &Runner<'_>,
    binary: &Path,
    method: AuthMethod,
    variant: fn(Test) -> Test,
) -> Result<()> {
    let dir = tempfile::tempdir_in(runner.dir)?;
    let security = Security::create(&dir.path().join("security"))?;
    let test = variant(sasl_test("0081", method, &security));
    if !runner.is_selected(&test) {
        return Ok(());
    }
    let mut broker = one_broker(runner, binary, &security)?;
    runner.run(vec![test], 1);
    broker.terminate()
}

fn with_certificates(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let security = Security::create(&runner.dir.join("certificates"))?;
    let (requested, required) =
        (Proxy::with_delay(security.tls, LATENCY)?, Proxy::with_delay(security.mtls, LATENCY)?);
    let tests = vec![
        certificates::test(&security, "requested", &requested.address()),
        certificates::test(&security, "required", &required.address()),
    ];
    if !tests.iter().any(|test| runner.is_selected(test)) {
        return Ok(());
    }
    certificates::convert(security.dir())?;
    let mut broker = one_broker(runner, binary, &security)?;
    runner.run(tests, 1);
    broker.terminate()
}

/// Runs the tests that fail if a response arrives within a millisecond or two.
///
/// 0045 subscribes, unsubscribes and resubscribes without a pause. If partitions are revoked
/// (KIP-848) before the unsubscribe, librdkafka leaves its group and never rejoins.
///
/// 0115 sends two records to an unauthorized topic. The first must not be denied before the second
/// is sent.
fn with_latency(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let [port] = ports::free()?;
    let proxy = Proxy::with_delay(port, LATENCY)?;
    let test = |number| Test::plaintext(number, &proxy.address());
    let tests = vec![test("0045").with_consumer_protocol(), test("0115")];
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let authorizer = format!("authorizer.class.name={AUTHORIZER}");
    dedicated_broker(runner, binary, port, &[&advertised, &authorizer], tests)
}

/// Runs 0180, which expects a share consumer's fetch connection to become idle.
///
/// Its idle timeout is 3 to 5 s. Slower heartbeats let the coordinator connection expire too, and
/// each new coordinator lookup keeps the fetch connection active.
fn idle_connections(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    // No multiple is near 5 s: see `PROPERTIES`.
    with_heartbeats(runner, binary, "share", 2200, |address| Test::plaintext("0180", address))
}

/// Runs 0113 with the consumer protocol.
///
/// librdkafka fails if a consumer is unsubscribed or destroyed before it has handled an assignment.
/// The test does so 2, 5, 7, 8, 30, 32 and 39 s after subscribing, so no heartbeat may fall on
/// these times. It also expects a heartbeat within 3 s.
fn subscription_changes(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let test = |address: &str| Test::plaintext("0113", address).with_consumer_protocol();
    with_heartbeats(runner, binary, "consumer", 2850, test)
}

/// Runs a test on its own broker, with this heartbeat interval for one type of group.
fn with_heartbeats(
    runner: &Runner<'_>,
    binary: &Path,
    group_type: &str,
    interval_ms: u32,
    test: fn(&str) -> Test,
) -> Result<()> {
    let [port] = ports::free()?;
    let test = test(&format!("127.0.0.1:{port}"));
    let min = format!("group.{group_type}.min.heartbeat.interval.ms={interval_ms}");
    let interval = format!("group.{group_type}.heartbeat.interval.ms={interval_ms}");
    dedicated_broker(runner, binary, port, &[&min, &interval], vec![test])
}

/// If any test is selected, runs the tests on a new broker. `overrides` replace [`PROPERTIES`].
fn dedicated_broker(
    runner: &Runner<'_>,
    binary: &Path,
    port: u16,
    overrides: &[&str],
    tests: Vec<Test>,
) -> Result<()> {
    if !tests.iter().any(|test| runner.is_selected(test)) {
        return Ok(());
    }
    let dir = runner.dir.join(format!("broker-{port}"));
    let mut broker = Broker::start_on(port, binary, &dir, &[PROPERTIES, overrides].concat())?;
    runner.run(tests, 1);
    broker.terminate()
}

/// Runs the subtests that expect topics to be missing until they create them.
fn without_auto_create(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let properties = [("auto.create.topics.enable", "false")];
    three_brokers(
        runner,
        binary,
        &properties,
        |_| Ok(()),
        |bootstrap| {
            let test = |number| Test::plaintext(number, bootstrap).without_auto_create();
            // 0045 expects eager rebalancing, which only classic groups have.
            vec![vec![
                test("0045"),
                test("0107"),
                test("0107").with_consumer_protocol(),
                test("0111"),
            ]]
        },
    )
}

/// Runs the transaction and SASL tests. Brokers use SASL internally and also accept plaintext.
fn replicated(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let security = Security::create(&runner.dir.join("replicated"))?;
    let plain = security::plain_users();
    let scram = format!("{SCRAM_LOGIN};");
    let (keystore, truststore) = (security.keystore(), security.ca_file());
    let properties = [
        ("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
        ("barnabas.migration.protocol.map", "PLAINTEXT:PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("listener.name.plaintext.plain.sasl.jaas.config", plain.as_str()),
        ("listener.name.plaintext.scram-sha-256.sasl.jaas.config", scram.as_str()),
        ("listener.name.plaintext.scram-sha-512.sasl.jaas.config", scram.as_str()),
        ("ssl.keystore.location", keystore.as_str()),
        ("ssl.truststore.location", truststore.as_str()),
        ("connections.max.reauth.ms", SESSION_MAX),
    ];
    three_brokers(runner, binary, &properties, users::add, |bootstrap| {
        let secured = |number, method| {
            let mut test = sasl_test(number, method, &security);
            // Later properties override earlier ones.
            test.settings += &format!("bootstrap.servers={bootstrap}\n");
            test
        };
        let reauthentication = |method| {
            let mut test = secured("0142", method);
            test.settings += NO_RECONNECTS;
            test
        };
        // 0135 and 0142 use fixed group ids, so their variants must not overlap.
        let mut lists = PASSWORDS
            .map(|method| vec![reauthentication(method), secured("0135", method)])
            .to_vec();
        let transactions = Test::plaintext("0103", bootstrap);
        lists.push(vec![
            reauthentication(AuthMethod::Plain).with_consumer_protocol(),
            transactions.clone(),
            transactions.with_consumer_protocol(),
        ]);
        lists
    })
}

/// If any test is selected, starts and prepares three brokers and runs the lists in sequence.
fn three_brokers(
    runner: &Runner<'_>,
    binary: &Path,
    properties: &[(&str, &str)],
    prepare: impl FnOnce(&[String]) -> Result<()>,
    tests: impl Fn(&str) -> Vec<Vec<Test>>,
) -> Result<()> {
    if !tests("").iter().flatten().any(|test| runner.is_selected(test)) {
        return Ok(());
    }
    let system = System::Barnabas(binary.to_owned());
    let cluster =
        Cluster::start(&ClusterOptions::three_nodes(&system).with_properties(properties))?;
    let bootstrap = cluster.bootstrap();
    prepare(&bootstrap)?;
    for list in tests(&bootstrap.join(",")) {
        runner.run(list, CLUSTER_WORKERS);
    }
    Ok(())
}

/// A test whose clients authenticate with a password.
fn sasl_test(number: &str, method: AuthMethod, security: &Security) -> Test {
    Test {
        name: format!("{number}-{}", method.name()),
        number: number.to_owned(),
        settings: security.settings(method, ""),
        environment: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_long_tests_first() {
        let numbers = ["0001", "0077", "0081", "0170"].map(str::to_owned);
        let names: Vec<String> = cases(&numbers).iter().map(|case| case.test("").name).collect();
        assert_eq!(names[..3], ["0170", "0077", "0077 consumer"]);
        assert!(names.iter().any(|name| name == "0001"));
        assert_eq!(names.len(), 3 + GROUPS.len());
    }
}
