use barnabas_metadata::usage::TenantUsage;
use clap::{Args, Command, FromArgMatches};

use super::*;

const EXAMPLE: &str = "--principal alice --prefix shop. --limit partitions=50";

fn altered(old: &Tenant, flags: &str) -> Result<Tenant> {
    let command = Alteration::augment_args(Command::new("alter").no_binary_name(true));
    let matches = command.try_get_matches_from(flags.split_whitespace());
    let matches = matches.map_err(|error| Error::Usage(error.to_string()))?;
    Alteration::from_arg_matches(&matches).unwrap().apply(old)
}

fn shop(flags: &str) -> Result<Tenant> {
    altered(&Tenant::parse("shop", "").unwrap(), flags)
}

#[test]
fn changes_only_what_flags_name() {
    let old = shop(EXAMPLE).unwrap();
    let prefixes = "topicPrefix=shop.\ngroupPrefix=shop.";
    assert_eq!(old.definition(), format!("principal=User:alice\n{prefixes}\npartitions=50"));
    assert_eq!(altered(&old, EXAMPLE).unwrap(), old);
    let flags = "--remove-principal alice --principal CN=a,O=b --unset partitions";
    let expected = format!("principal=User:CN=a,O=b\n{prefixes}");
    assert_eq!(altered(&old, flags).unwrap().definition(), expected);
}

#[test]
fn keeps_options_until_unset() {
    let old = shop("--allow-broker-configs --expire-transactional-ids").unwrap();
    let options = |flags| Vec::from_iter(altered(&old, flags).unwrap().options);
    assert_eq!(options(EXAMPLE), TenantOption::ALL);
    assert_eq!(options("--unset allow-broker-configs"), [TenantOption::ExpireTransactionalIds]);
    assert_eq!(options("--replace --allow-broker-configs"), [TenantOption::AllowBrokerConfigs]);
}

#[test]
fn parses_quantities() {
    let parsed = |it: &str| shop(&format!("--limit topics={it}")).ok()?.limit(Limit::Topics);
    let expected = [0, 2_000, 1 << 30, 3 << 39, 1_000_000_u64].map(Some);
    assert_eq!(["0", "2K", "1GiB", "1.5Ti", "1e6"].map(parsed), expected);
    for text in ["", "-1", "500m", "1.000", "1,000", "1e-3", "1Gb", "9Ei", "unlimited"] {
        assert_eq!(parsed(text), None, "{text}");
    }
}

#[test]
fn stores_bounds_of_configs_as_integers() {
    let tenant =
        shop("--allowed-configs segment.bytes=1Ki..,retention.ms=-1..2k,retention.bytes=..9");
    let expected = "configs=segment.bytes=1024..,retention.ms=-1..2000,retention.bytes=0..9";
    assert_eq!(tenant.unwrap().definition(), expected);
}

#[test]
fn warns_of_overlapping_prefixes_and_reached_limits() {
    let hooks = Tenant::parse("hooks", "topicPrefix=webhooks").unwrap();
    let web = shop("--prefix web --limit storedBytes=100,topics=9,partitions=9").unwrap();
    let notes = pitfalls(&web, &[hooks], &[]).join("\n");
    assert!(notes.contains("web overlaps webhooks of hooks"), "{notes}");
    let mut usage = TenantUsage::default();
    usage.merge("storedBytes=100 partitions=8 topics=1");
    let notes = usage::warnings(&web, &usage);
    assert!(notes.len() == 2 && notes[1].contains("producing fails"), "{notes:?}");
}

#[test]
fn grants_only_names_that_are_the_tenants_own() {
    let own = shop("--principal alice --prefix shop.").unwrap();
    let acls = grant::acls(&own, &[]).unwrap();
    let resources: Vec<String> = acls.iter().map(|acl| acl.on.to_string()).collect();
    assert_eq!(resources, ["topic:shop.*", "group:shop.*", "transactional-id:shop.*"]);
    assert_eq!(grant::open_ended(&own), None);
    assert!(grant::open_ended(&shop("--prefix shop").unwrap()).unwrap().contains("with shop,"));
    let others = [Tenant::parse("hooks", "groupPrefix=webhooks").unwrap()];
    for (flags, expected) in [
        ("--prefix shop.", "--principal"),
        ("--principal alice", "--prefix"),
        ("--principal shop.* --prefix shop.", "cannot match"),
        ("--principal * --prefix shop.", "cannot match"),
        ("--principal alice --prefix *", "internal topics"),
        ("--principal alice --prefix _", "internal topics"),
        ("--principal alice --prefix web", "overlaps"),
    ] {
        let error = grant::acls(&shop(flags).unwrap(), &others).unwrap_err().to_string();
        assert!(error.contains(expected), "{flags}: {error}");
    }
}

#[test]
fn explains_mistakes() {
    for (flags, expected) in [
        ("", "nothing to change"),
        ("--limit partitons=1", "mean partitions?"),
        ("--limit stored-bytes=1", "mean storedBytes?"),
        ("--limit producer_byte_rate=1", "mean sharedProducerByteRate?"),
        ("--limit topics=1,topics=2", "repeated"),
        ("--limit producerIdRate=0", "at least 1"),
        ("--unset minReplicas", "mean min-replicas?"),
        ("--allowed-configs retenton.ms", "mean retention.ms?"),
        ("--allowed-configs retention.ms=..5m", "MIN..MAX"),
        ("--allowed-configs retention.ms=9..1", "MIN..MAX"),
        ("--allowed-configs retention.ms=9", "MIN..MAX"),
        ("--allowed-configs cleanup.policy=..", "not an integer"),
        ("--prefix shop.*", "without wildcards"),
        ("--prefix=", "one prefix"),
        ("--principal alice,bob", "repeat the flag"),
        ("--principal Group:admins", "Group:oauth:PROVIDER:NAME"),
        ("--remove-prefix shop", "mean shop.?"),
    ] {
        let error = altered(&shop(EXAMPLE).unwrap(), flags).unwrap_err().to_string();
        assert!(error.contains(expected), "{flags}: {error}");
    }
}

#[test]
fn undo_restores_every_field() {
    let flags = "--principal a* --topic-prefix * --group-prefix g --limit schemas=0 \
                 --allowed-configs none --min-replicas 1 --max-replicas 2 --allowed-brokers 1,2 \
                 --default-brokers 2";
    let (full, plain) = (shop(flags).unwrap(), shop(EXAMPLE).unwrap());
    for (old, new) in [(&full, &plain), (&plain, &full)] {
        let line = with_definition(Undo::new("--replace"), old).render(&[]).replace('\'', "");
        assert_eq!(&altered(new, line.strip_suffix(" shop").unwrap()).unwrap(), old);
    }
}

#[test]
fn warns_of_ineffective_definitions() {
    let all = [shop(EXAMPLE).unwrap()];
    assert!(pitfalls(&all[0], &all, &[]).is_empty());
    let other = Tenant::parse("namespace/web", "principal=User:alice\ngroups=1").unwrap();
    let notes = pitfalls(&other, &all, &[]).join("\n");
    for part in ["operator manages", "only for namespace/web", "groups has no effect"] {
        assert!(notes.contains(part), "{notes}");
    }
}

#[test]
fn warns_of_unknown_brokers() {
    let tenant = shop("--prefix shop. --allowed-brokers 1,9 --default-brokers 9").unwrap();
    let expected = ["broker 9 is offline or does not exist: see `barnabas status`"];
    assert_eq!(pitfalls(&tenant, &[], &[1, 2]), expected);
}

#[test]
fn unmeasured_usage_is_not_zero() {
    let mut tenant = TenantUsage { name: "shop".into(), ..TenantUsage::default() };
    tenant.merge("topics=0 max.topics=0 max.storedBytes=9 connections=4 max.connections=5");
    tenant.merge("rejected.topics=7");
    let expected = "\
        NAME  OF           SCOPE    USED  LIMIT  PERCENT  STATUS   REJECTED-SECONDS-AGO\n\
        shop  topics       cluster     0      0        -  reached                     7\n\
        shop  storedBytes  cluster     -      9        -  -                           -\n\
        shop  connections  broker      4      5       80  near                        -\n";
    assert_eq!(listing(usage::table(&[tenant])).render(Format::Table), expected);
}
