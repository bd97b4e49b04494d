//! The brokers that the tests need: most want one without security, some another.

use std::path::Path;
use std::slice;

use super::distance::Distance;
use super::runner::{Runner, Test};
use super::{certificates, users};
use crate::broker::Broker;
use crate::clients::security::{self, AUTHORIZER, SCRAM_LOGIN, Security, Way};
use crate::cluster::{Cluster, Plan};
use crate::failure::Result;
use crate::ports;
use crate::system::System;

/// Tests that run side by side.
const WORKERS: usize = 2;
/// Tests that need more than one broker, a distant one, or clients with security.
const DEMANDING: [&str; 6] = ["0081", "0097", "0103", "0115", "0135", "0142"];
/// Tests whose consumers use a group, as its members or for offsets alone. They run with both group
/// protocols, as 0045 does in [`far_away`].
const GROUPS: [&str; 46] = [
    "0014", "0015", "0018", "0020", "0022", "0026", "0029", "0030", "0033", "0040", "0042", "0049",
    "0050", "0051", "0052", "0056", "0060", "0061", "0064", "0067", "0069", "0073", "0076", "0077",
    "0082", "0083", "0084", "0089", "0090", "0091", "0093", "0094", "0099", "0102", "0109", "0112",
    "0113", "0118", "0119", "0122", "0125", "0127", "0129", "0130", "0137", "0140",
];
/// The ways with a name and a password, one for each mechanism of SASL that the tests can use.
const PASSWORDS: [Way; 3] = [Way::Plain, Way::ScramSha256, Way::ScramSha512];
/// How long an authentication is good for, ms.
const SESSION_MAX: &str = "4000";

/// One broker for the tests that want no more. Everybody may do what no ACL is about.
const PROPERTIES: &[&str] = &[
    "num.partitions=4",
    // Some tests want two consumers that start together in the first generation.
    "group.initial.rebalance.delay.ms=1000",
    "group.min.session.timeout.ms=1000",
    "transaction.state.log.replication.factor=1",
    "transaction.state.log.min.isr=1",
    "share.coordinator.state.topic.min.isr=1",
    // Some tests wait until the locks of records end.
    "group.share.min.record.lock.duration.ms=1000",
    "allow.everyone.if.no.acl.found=true",
];

/// Runs the tests with these numbers.
pub(super) fn run(runner: &Runner<'_>, binary: &Path, numbers: &[String]) -> Result<()> {
    let security = Security::create(&runner.folder.join("security"))?;
    one_broker(runner, binary, numbers, &security)?;
    far_away(runner, binary)?;
    without_auto_create(runner, binary)?;
    replicated(runner, binary, &security)
}

fn one_broker(
    runner: &Runner<'_>,
    binary: &Path,
    numbers: &[String],
    security: &Security,
) -> Result<()> {
    let mut properties = security.properties();
    properties.extend(certificates::properties(security, runner.built)?);
    let properties: Vec<&str> =
        properties.iter().map(String::as_str).chain(PROPERTIES.iter().copied()).collect();
    let folder = runner.folder.join("broker");
    let mut broker = Broker::start_on(security.plaintext, binary, &folder, &properties)?;
    let bootstrap = broker.bootstrap();
    users::add(slice::from_ref(&bootstrap))?;
    let plaintext = numbers.iter().filter(|number| !DEMANDING.contains(&number.as_str()));
    let classic = plaintext.map(|number| Test::plaintext(number, &bootstrap));
    let groups =
        GROUPS.iter().map(|number| Test::plaintext(number, &bootstrap).with_consumer_protocol());
    runner.run(classic.chain(groups).collect(), WORKERS);
    let mut admins = PASSWORDS.map(|way| login("0081", way, security)).to_vec();
    admins.push(login("0081", Way::Plain, security).with_consumer_protocol());
    // One after the other, for 0081 changes what everybody may do with the cluster.
    runner.run(admins, 1);
    with_certificates(runner, security)?;
    broker.terminate()
}

fn with_certificates(runner: &Runner<'_>, security: &Security) -> Result<()> {
    let (requested, required) = (Distance::to(security.tls)?, Distance::to(security.mtls)?);
    let tests = vec![
        certificates::test(security, "requested", &requested.address()),
        certificates::test(security, "required", &required.address()),
    ];
    if tests.iter().any(|test| runner.wants(test)) {
        certificates::convert(security.folder())?;
        runner.run(tests, 1);
    }
    Ok(())
}

/// Tests that fail if an answer comes within a millisecond or two.
///
/// 0045 subscribes, unsubscribes and subscribes again without a pause. If librdkafka has to give up
/// partitions (KIP-848) before it has unsubscribed, it leaves its group and never joins again.
///
/// 0115 sends two records to a topic that it may not write to. The broker must not have refused the
/// first before the second is sent.
fn far_away(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let [port] = ports::free()?;
    let distance = Distance::to(port)?;
    let test = |number| Test::plaintext(number, &distance.address());
    let tests = vec![test("0045").with_consumer_protocol(), test("0115")];
    if !tests.iter().any(|test| runner.wants(test)) {
        return Ok(());
    }
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", distance.address());
    let authorizer = format!("authorizer.class.name={AUTHORIZER}");
    let properties = [&[advertised.as_str(), authorizer.as_str()], PROPERTIES].concat();
    let folder = runner.folder.join("far-away");
    let mut broker = Broker::start_on(port, binary, &folder, &properties)?;
    runner.run(tests, 1);
    broker.terminate()
}

/// Tests with parts that make topics themselves, and want to see that they are missing before.
fn without_auto_create(runner: &Runner<'_>, binary: &Path) -> Result<()> {
    let properties = [("auto.create.topics.enable", "false")];
    three_brokers(
        runner,
        binary,
        &properties,
        |_| Ok(()),
        |bootstrap| {
            let test = |number| Test::plaintext(number, bootstrap).without_auto_create();
            // 0045 wants members that give up all partitions, as only classic groups have them.
            vec![vec![
                test("0045"),
                test("0107"),
                test("0107").with_consumer_protocol(),
                test("0111"),
            ]]
        },
    )
}

/// Tests of transactions and of passwords. The brokers speak SASL among themselves, and understand
/// clients without it.
fn replicated(runner: &Runner<'_>, binary: &Path, security: &Security) -> Result<()> {
    let plain = security::plain_users();
    let scram = format!("{SCRAM_LOGIN};");
    let (keystore, authorities) = (security.keystore(), security.authorities());
    let properties = [
        ("listener.security.protocol.map", "PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT"),
        ("barnabas.migration.protocol.map", "PLAINTEXT:PLAINTEXT"),
        ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
        ("sasl.mechanism.inter.broker.protocol", "PLAIN"),
        ("listener.name.plaintext.plain.sasl.jaas.config", plain.as_str()),
        ("listener.name.plaintext.scram-sha-256.sasl.jaas.config", scram.as_str()),
        ("listener.name.plaintext.scram-sha-512.sasl.jaas.config", scram.as_str()),
        ("ssl.keystore.location", keystore.as_str()),
        ("ssl.truststore.location", authorities.as_str()),
        ("connections.max.reauth.ms", SESSION_MAX),
    ];
    three_brokers(runner, binary, &properties, users::add, |bootstrap| {
        let secured = |number, way| {
            let mut test = login(number, way, security);
            // The last of two lines counts.
            test.settings += &format!("bootstrap.servers={bootstrap}\n");
            test
        };
        // 0135 and 0142 name their groups themselves: two of one at a time would share them.
        let mut lists =
            PASSWORDS.map(|way| vec![secured("0142", way), secured("0135", way)]).to_vec();
        let transactions = Test::plaintext("0103", bootstrap);
        lists.push(vec![
            secured("0142", Way::Plain).with_consumer_protocol(),
            transactions.clone(),
            transactions.with_consumer_protocol(),
        ]);
        lists
    })
}

/// Runs tests whose topics have three replicas, if any of them is asked for: one list after the
/// other, once the brokers are prepared.
fn three_brokers(
    runner: &Runner<'_>,
    binary: &Path,
    properties: &[(&str, &str)],
    prepare: impl FnOnce(&[String]) -> Result<()>,
    tests: impl Fn(&str) -> Vec<Vec<Test>>,
) -> Result<()> {
    if !tests("").iter().flatten().any(|test| runner.wants(test)) {
        return Ok(());
    }
    let system = System::Barnabas(binary.to_owned());
    let cluster = Cluster::start(&Plan::three(&system).with(properties))?;
    let bootstrap = cluster.bootstrap();
    prepare(&bootstrap)?;
    for list in tests(&bootstrap.join(",")) {
        runner.run(list, WORKERS);
    }
    Ok(())
}

/// A test whose clients have a name and a password.
fn login(number: &str, way: Way, security: &Security) -> Test {
    Test {
        name: format!("{number}-{}", way.name()),
        number: number.to_owned(),
        settings: security.settings(way, ""),
        environment: Vec::new(),
    }
}
