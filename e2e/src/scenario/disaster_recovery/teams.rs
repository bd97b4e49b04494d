//! Three teams follow a restore into another namespace, each by changing `clusterRef` once. The
//! old cluster keeps running, as in a drill.

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::seaweedfs::SECRET_KEY;
use serde_json::{Value, json};

use super::{
    LISTENERS, RESTORE_TIMEOUT, RESTORED, SOURCE, apply_key, await_backup, await_phase, backup_spec,
};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::revocation::REVOKE;
use crate::scenario::store::{Store, apply_credentials, url};
use crate::scenario::tenant::Tenant;
use crate::scenario::user::User;

const POOL: &str = "  - {name: brokers, storage: {size: 1Gi}}
  config: {offsets.topic.num.partitions: 3}
";
const RECORDS: &str = "first\nsecond\n";

struct Team<'a> {
    fixture: &'a Fixture<'a>,
    /// Also the prefix of its topics.
    name: &'static str,
    authentication: &'static str,
}

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let store = Store::start(fixture)?;
    fixture.in_sibling("source", |source| {
        fixture.in_sibling("shop", |shop| {
            fixture.in_sibling("billing", |billing| {
                fixture.in_sibling("search", |search| {
                    let teams = [
                        Team { fixture: shop, name: "shop", authentication: "scram-sha-512" },
                        Team { fixture: billing, name: "billing", authentication: "tls" },
                        Team { fixture: search, name: "search", authentication: "scram-sha-512" },
                    ];
                    recover(source, fixture, &store, &teams)
                })
            })
        })
    })
}

fn recover(
    source: &Fixture<'_>,
    target: &Fixture<'_>,
    store: &Store,
    teams: &[Team<'_>; 3],
) -> Result<()> {
    apply_credentials(source, SECRET_KEY)?;
    apply_key(source, "right")?;
    let mut backup = backup_spec();
    // The restore fails if its backup expires.
    backup["generations"] = json!(100);
    let bucket = store.spec("first", &backup);
    start(source, SOURCE, teams, &format!("  schemaRegistry: {{}}\n  tieredStorage: {bucket}\n"))?;
    let [shop, billing, search] = teams;
    let old = [shop.fill(source)?, billing.fill(source)?, search.fill(source)?];
    await_backup(source, SOURCE)?;

    let (bucket, from) = (store.spec("second", &json!({})), json!({"url": url("first")}));
    let more = format!(
        "  schemaRegistry: {{takeover: true}}\n  tieredStorage: {bucket}\n  restoreFrom: {from}\n"
    );
    start(target, RESTORED, teams, &more)?;
    await_phase(target, RESTORED, &["Independent"])?;
    for (team, old) in teams.iter().zip(&old) {
        team.follow(target, old)?;
    }
    source.await_object(&format!("kafkacluster/{SOURCE}"), "warns of the moved users", |it| {
        it["status"]["conditions"].to_string().contains("(3 in all)")
    })?;
    stalls_without_topic(source, target, shop, &old[0])?;

    shop.fixture.kubectl(&["patch", "kafkauser/app", "--type=merge", "-p", REVOKE])?;
    billing.fixture.kubectl(&["delete", "kafkauser/app", "--timeout=60s"])?;
    let is_revoked = || Ok(!old[0].can_authenticate()? && !old[1].can_authenticate()?);
    source.kubernetes.until("the old cluster rejects both users", READY_TIMEOUT, is_revoked)?;
    ensure!(old[2].can_authenticate()?, "the third team lost its access");
    shop.await_ready("kafkauser/app", RESTORED)?;
    shop.ensure_records(&User::load(shop.fixture, "app")?)?;

    source.kubectl(&[
        "delete",
        "kafkacluster",
        SOURCE,
        "--cascade=foreground",
        "--timeout=300s",
    ])?;
    search.fixture.kubectl(&["delete", "kafkauser/app", "--timeout=60s"]).map(drop)
}

/// Applies a cluster, with `more` lines of spec, and the teams' KafkaTenants.
fn start(owner: &Fixture<'_>, cluster: &'static str, teams: &[Team<'_>], more: &str) -> Result<()> {
    owner.apply(&format!("{}{more}", cluster_with(cluster, LISTENERS, POOL)))?;
    for team in teams {
        Tenant { owner, shop: team.fixture, cluster }.grant(team.name, json!({}))?;
    }
    owner.await_reconciled(cluster, RESTORE_TIMEOUT).map(drop)
}

/// Moves a topic that is newer than the backup, and deletes its resource during the stall.
fn stalls_without_topic(
    source: &Fixture<'_>,
    target: &Fixture<'_>,
    team: &Team<'_>,
    old: &User<'_>,
) -> Result<()> {
    let (name, spec) = (format!("{}.late", team.name), json!({"deletionPolicy": "Delete"}));
    let (shop, object) = (team.fixture, format!("kafkatopic/{name}"));
    Tenant { owner: source, shop, cluster: SOURCE }.apply("KafkaTopic", &name, spec.clone())?;
    team.await_ready(&object, SOURCE)?;
    Tenant { owner: target, shop, cluster: RESTORED }.apply("KafkaTopic", &name, spec)?;
    shop.await_condition(&object, "Stalled", "TopicNotFound")?;
    shop.kubectl(&["delete", &object, "--timeout=60s"])?;
    ensure!(old.topics()?.contains(&name), "the old cluster lost {name}");
    ensure!(!User::load(shop, "app")?.topics()?.contains(&name), "the move created {name}");
    Ok(())
}

impl<'a> Team<'a> {
    fn topic(&self) -> String {
        format!("{}.orders", self.name)
    }

    /// Applies the team's manifests, which differ only in `clusterRef`, and waits for them.
    fn commit(&self, owner: &Fixture<'_>, cluster: &'static str) -> Result<()> {
        let acls =
            json!([{"topics": [format!("{}.*", self.name)], "operations": ["Read", "Write"]}]);
        let user = json!({"authentication": {"type": self.authentication}, "acls": acls});
        let schema = json!({"schema": "\"int\"", "deletionPolicy": "Delete"});
        let all = [
            ("KafkaTopic", self.topic(), json!({"partitions": 1, "deletionPolicy": "Delete"})),
            ("KafkaUser", "app".to_owned(), user),
            ("KafkaSchema", format!("{}-value", self.topic()), schema),
        ];
        for (kind, name, spec) in &all {
            Tenant { owner, shop: self.fixture, cluster }.apply(kind, name, spec.clone())?;
        }
        all.iter()
            .try_for_each(|(kind, name, _)| self.await_ready(&format!("{kind}/{name}"), cluster))
    }

    fn await_ready(&self, object: &str, cluster: &str) -> Result<()> {
        let is_ready = |it: &Value| {
            let status = &it["status"];
            status["clusterRef"]["name"] == cluster && status["conditions"][0]["status"] == "True"
        };
        self.fixture.await_object(object, &format!("is ready in {cluster}"), is_ready).map(drop)
    }

    /// Writes the records to the old cluster, and returns its client.
    fn fill(&self, source: &Fixture<'_>) -> Result<User<'a>> {
        self.commit(source, SOURCE)?;
        let user = User::load(self.fixture, "app")?;
        user.send(&self.topic(), RECORDS)?;
        Ok(user)
    }

    fn follow(&self, target: &Fixture<'_>, old: &User<'_>) -> Result<()> {
        self.commit(target, RESTORED)?;
        let new = User::load(self.fixture, "app")?;
        let servers = new.files.text("bootstrap.servers")?;
        ensure!(servers.starts_with(RESTORED), "the Secret names {servers}");
        if self.authentication != "tls" {
            let is_kept = new.files.text("password")? == old.files.text("password")?;
            ensure!(is_kept, "the password of {} changed", self.name);
        }
        self.ensure_records(&new)?;
        self.ensure_records(old)?;
        let events = self.fixture.kubectl(&["get", "events", "--field-selector=reason=Adopted"])?;
        ensure!(events.contains("up to 2 records"), "no Event for the records: {events}");
        self.fixture.await_condition("kafkauser/app", "Warning", "AccessInOldCluster").map(drop)
    }

    fn ensure_records(&self, user: &User<'_>) -> Result<()> {
        let records = user.receive(&self.topic())?;
        ensure!(records.trim() == RECORDS.trim(), "{} reads {records:?}", self.name);
        Ok(())
    }
}
