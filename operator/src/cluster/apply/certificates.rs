//! The authorities and certificates of clusters: reads and writes their Secrets.
//!
//! These are not among the objects of a plan, which can be shown.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_crds::cluster::{Listener, ListenerType};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::Client;
use kube::api::{Api, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::MANAGER;
use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::ownership::belongs;
use crate::cluster::plan::tls_migration::Progress;
use crate::cluster::resources::custom_certificates::{self, AllGiven, Own, Unusable};
use crate::cluster::resources::{CLIENTS_CA, NODE, NODES_CA, metadata};
use crate::cluster::retry::is_final;
use crate::cluster::spec::Cluster;
use crate::connections::{Reach, Trust};
use crate::event::namespace_ends;
use crate::kafka::Tls;
use crate::key::Key;
use crate::pki::{self, Authorities, DAY, Identity, Outline, Parent, Replacement};
use crate::poison::Unpoisoned;
use crate::resource_metrics::AuthorityEnds;

/// How often the Secrets of a cluster are read again.
const CHECK_EVERY: Duration = Duration::from_secs(60);
/// How many seconds before a listener's external certificate expires the operator warns.
const LISTENERS_NOTICE: i64 = 14 * DAY;
/// How many hosts outside of Kubernetes a certificate names before it forgets old ones.
const OUTSIDE_MAX: usize = 64;
/// The keys of authorities, beside [`NODES_CA`] and [`CLIENTS_CA`].
const NODES_KEY: &str = "nodes-ca.key";
const CLIENTS_KEY: &str = "clients-ca.key";
/// What leads from them to an authority of somebody else.
const NODES_CHAIN: &str = "nodes-ca.chain";
const CLIENTS_CHAIN: &str = "clients-ca.chain";
/// Annotation of their Secret with which people ask for a [`Replacement`]. It then has the text of
/// that.
const REPLACE: &str = "kafka.barnabas.dev/replace";

/// What is known of the certificates of clusters.
#[derive(Debug, Default)]
pub(crate) struct Certificates(Mutex<BTreeMap<Key, Checked>>);

/// When the certificates of a cluster end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Expiry {
    /// That of the nodes, if they have one.
    pub nodes: Option<Timestamp>,
    /// Those that somebody else made, by the listeners that show them: their own, or that of an
    /// authority to which the operator's leads.
    pub listeners: BTreeMap<String, Timestamp>,
    /// Those of the operator's authorities that sign now.
    pub authorities: AuthorityEnds,
    /// What clients need before another authority signs for the brokers, if there is one.
    pub succession: Option<String>,
    /// The warning, if some should have been replaced by now.
    warning: Option<String>,
    /// The warning, if the `ca.crt` of a public certificate does not verify it.
    unrelated_ca: Option<String>,
}

/// The reason of an Event, and its note.
type Notice = (&'static str, String);

/// The certificates of a cluster when they were looked at.
#[derive(Clone, Debug)]
struct Checked {
    /// The uid of the KafkaCluster: the Secrets of an earlier one go with it.
    uid: String,
    progress: Progress,
    listeners: Vec<Listener>,
    authority: Option<String>,
    /// Where clients outside of Kubernetes connected.
    outside: BTreeSet<String>,
    at: Instant,
    expires: Expiry,
    /// The notes that were reported last.
    reported: Vec<Notice>,
    /// Why something that somebody else made is not used.
    unusable: Option<Conflict>,
}

type Texts = BTreeMap<String, String>;

impl Certificates {
    /// Makes and renews what the nodes of a cluster need, and notes how the operator reaches them.
    /// `outside` has the hosts by which clients outside of Kubernetes do. Answers with what is in
    /// the way: of everything, or of one listener.
    ///
    /// # Errors
    /// The API server did not answer, or may take later what it refused.
    pub(crate) async fn settle(
        &self,
        client: &Client,
        reach: &Reach,
        nodes: (&Cluster, Progress, BTreeSet<String>),
    ) -> Result<Result<Option<Conflict>, Conflict>, Error> {
        match self.renew(client, reach, nodes).await {
            // There will be no nodes that need any.
            Err(Error::Kube(error)) if namespace_ends(&error) => Ok(Ok(None)),
            Err(Error::Kube(kube::Error::Api(answer))) if is_final(answer.code) => {
                Ok(Err(Conflict::Refused { why: answer.message.clone() }))
            }
            other => other,
        }
    }

    async fn renew(
        &self,
        client: &Client,
        reach: &Reach,
        (cluster, progress, outside): (&Cluster, Progress, BTreeSet<String>),
    ) -> Result<Result<Option<Conflict>, Conflict>, Error> {
        let key = Key { namespace: cluster.namespace.clone(), cluster: cluster.name.clone() };
        if progress == Progress::OPEN {
            self.forget(&key);
            reach.set_tls(&key, None);
            reach.set_trust(&key, Some(Arc::default()));
            return Ok(Ok(None));
        }
        if let Some(checked) = self.fresh(&key, cluster, progress, &outside) {
            return Ok(Ok(checked.unusable));
        }
        let parent = parent(client, cluster).await?;
        let mut trust = match authorities(client, cluster, &parent).await? {
            Ok(trust) => trust,
            Err(conflict) => return Ok(Err(conflict)),
        };
        let (given, unusable) = of_others(client, cluster).await?;
        let unusable = parent.err().or(unusable);
        let (own, of_listeners) = match nodes(client, cluster, (&trust, &given), &outside).await? {
            Ok(made) => made,
            Err(conflict) => return Ok(Err(conflict)),
        };
        trust.listeners = custom_certificates::known_by(&of_listeners);
        let now = Timestamp::now().as_second();
        let mut expires = Expiry::new(cluster, (&own, &of_listeners), &trust, now);
        expires.unrelated_ca = given.unrelated_ca_warning();
        let tls = progress.speaks_tls.then(|| identity(cluster, &trust.nodes, &own)).transpose();
        let tls = match tls {
            Ok(tls) => tls,
            Err(conflict) => return Ok(Err(conflict)),
        };
        reach.set_tls(&key, tls);
        reach.set_trust(&key, Some(Arc::new(trust)));
        let mut all = self.0.lock().unpoisoned();
        let checked = Checked {
            uid: cluster.owner.uid.clone(),
            progress,
            listeners: cluster.listeners.clone(),
            authority: cluster.authority.clone(),
            outside,
            at: Instant::now(),
            expires,
            reported: all.get(&key).map(|before| before.reported.clone()).unwrap_or_default(),
            unusable: unusable.clone(),
        };
        all.insert(key, checked);
        Ok(Ok(unusable))
    }

    /// When the certificates of a cluster end, as far as it has some.
    #[must_use]
    pub(crate) fn expires(&self, key: &Key) -> Expiry {
        let checked = self.0.lock().unpoisoned();
        checked.get(key).map(|checked| checked.expires.clone()).unwrap_or_default()
    }

    /// What people have to do soon, unless it was reported already. The note about certificates
    /// that end soon names the days that are left, so it is new each day.
    pub(crate) fn notices(&self, key: &Key) -> Vec<Notice> {
        let mut all = self.0.lock().unpoisoned();
        let Some(checked) = all.get_mut(key) else { return Vec::new() };
        let notices = checked.expires.notices();
        let before = std::mem::replace(&mut checked.reported, notices.clone());
        notices.into_iter().filter(|note| !before.contains(note)).collect()
    }

    /// Forgets a cluster that is gone.
    pub(crate) fn forget(&self, key: &Key) {
        self.0.lock().unpoisoned().remove(key);
    }

    /// What was seen last, if it need not be looked at again.
    fn fresh(
        &self,
        key: &Key,
        cluster: &Cluster,
        progress: Progress,
        outside: &BTreeSet<String>,
    ) -> Option<Checked> {
        let checked = self.0.lock().unpoisoned();
        let is_same = |it: &&Checked| {
            it.uid == cluster.owner.uid
                && it.progress == progress
                && it.listeners == cluster.listeners
                && it.authority == cluster.authority
                && it.outside == *outside
        };
        let known = checked.get(key).filter(is_same);
        known.filter(|it| it.at.elapsed() < CHECK_EVERY).cloned()
    }
}

impl Expiry {
    /// `own` is the certificate of the nodes, and `of_listeners` what their Secret has for
    /// listeners.
    fn new(
        cluster: &Cluster,
        (own, of_listeners): (&Identity, &Texts),
        trust: &Trust,
        now: i64,
    ) -> Self {
        let mut shown = custom_certificates::shown(of_listeners);
        let with_tls = cluster.listeners.iter().filter(|listener| listener.has_tls());
        if let Some(parent) = own.parent() {
            for listener in with_tls {
                shown.entry(listener.name.clone()).or_insert_with(|| parent.clone());
            }
        }
        let warning = warning(&shown, now);
        let ends = |(listener, outline): (String, Outline)| {
            Some((listener, Timestamp::from_second(outline.ends).ok()?))
        };
        let listeners = shown.into_iter().filter_map(ends).collect();
        let authorities = [("nodes", &trust.nodes), ("clients", &trust.clients)];
        let authorities =
            authorities.into_iter().filter_map(|(of, all)| Some((of, all.ends(now)?)));
        Self {
            nodes: own.expires(),
            listeners,
            authorities: authorities.collect(),
            succession: succession(cluster, &trust.nodes, now),
            warning,
            unrelated_ca: None,
        }
    }

    fn notices(&self) -> Vec<Notice> {
        let ends = self.warning.clone().map(|note| ("CertificateExpires", note));
        let renewed = self.succession.clone().map(|note| ("AuthorityRenewed", note));
        let unrelated = self.unrelated_ca.clone().map(|note| ("UnrelatedCaCertificate", note));
        ends.into_iter().chain(renewed).chain(unrelated).collect()
    }
}

/// What clients need before another of these authorities signs for the brokers, if there is one and
/// a listener shows what it signs.
fn succession(cluster: &Cluster, nodes: &Authorities, now: i64) -> Option<String> {
    let shows_it = |listener: &Listener| listener.has_tls() && listener.certificate.is_none();
    if !cluster.listeners.iter().any(shows_it) {
        return None;
    }
    let date = nodes.succession(now)?.to_zoned(TimeZone::UTC).date();
    Some(format!(
        "clients with TLS need the new ca.crt before {date}, when a new authority begins to sign \
         for the brokers"
    ))
}

/// The warning about certificates that somebody else made for listeners, if some end soon.
fn warning(shown: &BTreeMap<String, Outline>, now: i64) -> Option<String> {
    let days = |outline: &Outline| (outline.ends - now) / DAY;
    let late = shown.iter().filter(|(_, outline)| outline.ends_soon(LISTENERS_NOTICE, now));
    let late: Vec<String> =
        late.map(|(listener, outline)| format!("{listener} {}", days(outline))).collect();
    (!late.is_empty()).then(|| {
        format!(
            "days until your certificate or authority ends, by listener: {} (replace it)",
            late.join(", ")
        )
    })
}

/// The authority that is to vouch for those of the cluster, if the spec names one, or why it is not
/// used.
async fn parent(
    client: &Client,
    cluster: &Cluster,
) -> kube::Result<Result<Option<Parent>, Conflict>> {
    let Some(secret) = &cluster.authority else { return Ok(Ok(None)) };
    let api: Api<Secret> = Api::namespaced(client.clone(), &cluster.namespace);
    let found = api.get_opt(secret).await?.map(texts_of);
    let parent = custom_certificates::parent(found.as_ref(), Timestamp::now().as_second());
    Ok(parent.map(Some).map_err(|why| Conflict::Authority { secret: secret.clone(), why }))
}

/// The authorities of a cluster, made or renewed if it is time. If their Secret is gone, there are
/// new ones, but nodes and clients go on to trust for a while what the old ones signed. While
/// `parent` cannot be used, they lead to the one that they led to before.
async fn authorities(
    client: &Client,
    cluster: &Cluster,
    parent: &Result<Option<Parent>, Conflict>,
) -> Result<Result<Trust, Conflict>, Error> {
    let name = cluster.authorities_secret();
    let found = match read(client, cluster, &name).await? {
        Ok(found) => found,
        Err(conflict) => return Ok(Err(conflict)),
    };
    let is_new = found.is_none();
    let annotations = found.as_ref().and_then(|secret| secret.metadata.annotations.as_ref());
    let said = annotations.and_then(|annotations| annotations.get(REPLACE)).cloned();
    let texts = match found {
        Some(found) => texts_of(found),
        // The nodes have the same certificates under the same names, without their keys.
        None => match read(client, cluster, &cluster.tls_secret()).await? {
            Ok(found) => found.map(texts_of).unwrap_or_default(),
            Err(conflict) => return Ok(Err(conflict)),
        },
    };
    // A conflict about their Secret is reported when it is to be written.
    let before = said.as_deref().and_then(Replacement::parse);
    let of_nodes = if before.is_some_and(Replacement::goes_on) {
        read(client, cluster, &cluster.tls_secret()).await?.ok().flatten().map(texts_of)
    } else {
        None
    };
    let of_nodes = of_nodes.unwrap_or_default();
    let now = Timestamp::now().as_second();
    let stored = (&texts, said.as_deref(), &of_nodes);
    let renewed = match renewed(cluster, stored, parent, now) {
        Ok(renewed) => renewed,
        Err(error) => return Ok(Err(damaged(&name, &error))),
    };
    let Renewed { nodes, clients, replacement, has_changed } = renewed;
    if has_changed {
        let texts = [
            (NODES_CA, nodes.certificates()),
            (NODES_KEY, nodes.keys().reveal().to_owned()),
            (CLIENTS_CA, clients.certificates()),
            (CLIENTS_KEY, clients.keys().reveal().to_owned()),
            (NODES_CHAIN, nodes.chains()),
            (CLIENTS_CHAIN, clients.chains()),
        ];
        let texts = texts.into_iter().filter(|(_, text)| !text.is_empty()).collect();
        write(client, cluster, (&name, is_new), (texts, replacement)).await?;
        let replacement = replacement.map(|it| it.to_string());
        tracing::info!(
            cluster = cluster.name,
            replacement,
            "the authorities for certificates have changed"
        );
    }
    Ok(Ok(Trust { nodes, clients, listeners: Texts::new() }))
}

/// The authorities of a cluster after a look at them.
struct Renewed {
    nodes: Authorities,
    clients: Authorities,
    replacement: Option<Replacement>,
    has_changed: bool,
}

/// Renews the authorities that these texts have, and replaces them if the annotation says so. The
/// next step of that waits until the Secret of the nodes has the same authorities and, once the new
/// one signs for nodes, a certificate of it.
fn renewed(
    cluster: &Cluster,
    (texts, said, of_nodes): (&Texts, Option<&str>, &Texts),
    parent: &Result<Option<Parent>, Conflict>,
    now: i64,
) -> Result<Renewed, pki::Error> {
    let text = |key: &str| texts.get(key).map_or("", String::as_str);
    let mut has_changed = false;
    let mut renewed = |[certificates, key, chain]: [&str; 3], purpose: &str| {
        let authorities = Authorities::parse(text(certificates), text(key))?;
        let mut authorities = authorities.with_chains(text(chain));
        let name = format!("{}-{purpose}", cluster.name);
        if said.is_some_and(Replacement::is_asked) {
            authorities.add(&name, now)?;
        }
        has_changed |= authorities.renew(&name, now)?;
        if let Ok(parent) = parent {
            has_changed |= authorities.follow(parent.as_ref(), now)?;
        }
        Ok::<_, pki::Error>(authorities)
    };
    let mut nodes = renewed([NODES_CA, NODES_KEY, NODES_CHAIN], "nodes")?;
    let mut clients = renewed([CLIENTS_CA, CLIENTS_KEY, CLIENTS_CHAIN], "clients")?;
    let knows = |key: &str, all: &Authorities| of_nodes.get(key) == Some(&all.certificates());
    let before = said.and_then(Replacement::parse);
    let own = of_nodes.get(NODE).and_then(|text| Identity::parse(text));
    let is_certified = own.is_some_and(|own| nodes.is_of_newest(&own))
        || !before.is_some_and(Replacement::signs_for_nodes);
    let is_distributed = knows(NODES_CA, &nodes) && knows(CLIENTS_CA, &clients) && is_certified;
    let replacement = Replacement::advance(said, is_distributed, [&mut nodes, &mut clients], now);
    has_changed |= replacement != before;
    Ok(Renewed { nodes, clients, replacement, has_changed })
}

/// Reads what listeners have from somebody else. Answers, too, with why some of it is not used.
async fn of_others(
    client: &Client,
    cluster: &Cluster,
) -> Result<(AllGiven, Option<Conflict>), Error> {
    let api: Api<Secret> = Api::namespaced(client.clone(), &cluster.namespace);
    let now = Timestamp::now().as_second();
    let (mut all, mut unusable) = (AllGiven::default(), None);
    for listener in &cluster.listeners {
        let name = &listener.name;
        let conflict = |what: &'static str, secret: &str, why: Unusable| {
            let (listener, secret) = (name.clone(), secret.to_owned());
            Conflict::Certificate { what, listener, secret, why }
        };
        if let Some(secret) = &listener.certificate {
            let found = api.get_opt(secret).await?.map(lossy_texts_of);
            let given = custom_certificates::accept(
                found.as_ref(),
                &custom_certificates::hosts(cluster, listener),
                now,
            );
            let given = given.map_err(|why| conflict("certificate", secret, why));
            all.shown.insert(name.clone(), kept(given, &mut unusable));
        }
        let authentication = listener.authentication.as_ref();
        if let Some(secret) = authentication.and_then(|it| it.authority.as_ref()) {
            let found = api.get_opt(secret).await?.map(lossy_texts_of);
            let given = custom_certificates::trust(found.as_ref());
            let given = given.map_err(|why| conflict("authority for clients", secret, why));
            all.trusted.insert(name.clone(), kept(given, &mut unusable));
        }
    }
    Ok((all, unusable))
}

/// What is good, or none. The first conflict is noted.
fn kept<T>(given: Result<T, Conflict>, first: &mut Option<Conflict>) -> Option<T> {
    match given {
        Ok(given) => Some(given),
        Err(conflict) => {
            first.get_or_insert(conflict);
            None
        }
    }
}

/// Gives the nodes their certificates and the authorities to trust. They read both while they run.
/// Answers with their own, and with what the Secret has for listeners.
async fn nodes(
    client: &Client,
    cluster: &Cluster,
    (trust, given): (&Trust, &AllGiven),
    outside: &BTreeSet<String>,
) -> Result<Result<(Identity, Texts), Conflict>, Error> {
    let name = cluster.tls_secret();
    let found = match read(client, cluster, &name).await? {
        Ok(found) => found.map(texts_of),
        Err(conflict) => return Ok(Err(conflict)),
    };
    let now = Timestamp::now().as_second();
    let own = found.as_ref().and_then(|texts| Identity::parse(texts.get(NODE)?));
    let before = own.as_ref().map(Identity::hosts).unwrap_or_default();
    let (subject, hosts) = (cluster.node_subject(), all_hosts(cluster, outside, before));
    let own = own.filter(|own| trust.nodes.vouch_for(own, &subject, &hosts, now));
    let own = match own {
        Some(own) => own,
        None => match trust.nodes.issue(&subject, &hosts, now) {
            Ok(new) => new,
            Err(error) => return Ok(Err(damaged(&cluster.authorities_secret(), &error))),
        },
    };
    let own = trust.nodes.complete(own);
    let shown = format!("{}{}", own.key.reveal(), own.certificate);
    let trusted = trust.clients.certificates();
    let (none, found) = (Texts::new(), found.as_ref());
    let of_all = Own { shown: &shown, trusted: &trusted };
    let of_listeners = custom_certificates::texts(found.unwrap_or(&none), of_all, given);
    let texts = [(NODE, shown), (NODES_CA, trust.nodes.certificates()), (CLIENTS_CA, trusted)];
    let more = of_listeners.iter().map(|(key, text)| (key.as_str(), text.clone()));
    let wanted: BTreeMap<&str, String> = texts.into_iter().chain(more).collect();
    let is_written = found.is_some_and(|found| {
        wanted.len() == found.len()
            && wanted.iter().all(|(key, text)| found.get(*key) == Some(text))
    });
    if !is_written {
        write(client, cluster, (&name, found.is_none()), (wanted, None)).await?;
    }
    Ok(Ok((own, of_listeners)))
}

/// How the operator itself talks to the nodes. As long as they do not know who signs now, it shows
/// them their own certificate.
fn identity(cluster: &Cluster, nodes: &Authorities, of_nodes: &Identity) -> Result<Tls, Conflict> {
    let secret = cluster.authorities_secret();
    let now = Timestamp::now().as_second();
    let own = if nodes.is_known(now) {
        nodes.issue(&cluster.operator_subject(), &[], now)
    } else {
        Ok(of_nodes.clone())
    };
    let own = own.map_err(|error| damaged(&secret, &error))?;
    let server = format!("{}.{}.svc", cluster.headless_service(), cluster.namespace);
    let tls = Tls::new(&own, &nodes.certificates(), &server);
    tls.map_err(|error| Conflict::Damaged { secret, why: error.to_string() })
}

/// The names by which clients and other nodes reach a node. Later versions may add some, but take
/// none away: brokers that run refuse a certificate that lacks a name of the one before.
fn hosts(cluster: &Cluster) -> Vec<String> {
    let (nodes, bootstrap) = (cluster.headless_service(), cluster.bootstrap_service());
    let namespace = &cluster.namespace;
    let mut hosts = Vec::new();
    for service in [format!("*.{nodes}"), nodes, bootstrap] {
        let host = format!("{service}.{namespace}.svc");
        hosts.extend([format!("{host}.cluster.local"), host, format!("{service}.{namespace}")]);
        hosts.push(service);
    }
    hosts
}

/// The same with those by which clients outside of Kubernetes reach a node. Hosts that the
/// certificate had `before` stay: a node that restarts has none of its own for a moment, and may be
/// the only one.
fn all_hosts(cluster: &Cluster, outside: &BTreeSet<String>, before: Vec<String>) -> Vec<String> {
    let mut all = hosts(cluster);
    if cluster.listeners.iter().all(|listener| listener.reach() == ListenerType::Internal) {
        return all;
    }
    let is_more = |host: &String| !all.contains(host);
    let kept: BTreeSet<String> = before.into_iter().filter(is_more).collect();
    let both: BTreeSet<String> = outside.union(&kept).cloned().collect();
    all.extend(if both.len() > OUTSIDE_MAX { outside.clone() } else { both });
    all
}

fn damaged(secret: &str, error: &pki::Error) -> Conflict {
    Conflict::Damaged { secret: secret.to_owned(), why: error.to_string() }
}

/// A Secret of the cluster, if there is one.
async fn read(
    client: &Client,
    cluster: &Cluster,
    name: &str,
) -> Result<Result<Option<Secret>, Conflict>, Error> {
    let api: Api<Secret> = Api::namespaced(client.clone(), &cluster.namespace);
    let Some(found) = api.get_opt(name).await? else { return Ok(Ok(None)) };
    let live = json!({"metadata": found.metadata});
    if let Err(conflict) = belongs(cluster, &format!("Secret {name}"), &live) {
        return Ok(Err(conflict));
    }
    Ok(Ok(Some(found)))
}

fn texts_of(secret: Secret) -> Texts {
    let data = secret.data.unwrap_or_default().into_iter();
    data.filter_map(|(key, value)| Some((key, String::from_utf8(value.0).ok()?))).collect()
}

/// Keeps binary values, so that a `ca.crt` in DER is reported as malformed, not taken as absent.
fn lossy_texts_of(secret: Secret) -> Texts {
    let data = secret.data.unwrap_or_default().into_iter();
    data.map(|(key, value)| (key, String::from_utf8_lossy(&value.0).into_owned())).collect()
}

/// Writes a Secret with these texts, and with how far the authorities in it are replaced.
async fn write(
    client: &Client,
    cluster: &Cluster,
    (name, is_new): (&str, bool),
    (texts, replacement): (BTreeMap<&str, String>, Option<Replacement>),
) -> kube::Result<()> {
    let data = texts.into_iter().map(|(key, text)| (key.to_owned(), ByteString(text.into_bytes())));
    let annotation = |it: Replacement| BTreeMap::from([(REPLACE.to_owned(), it.to_string())]);
    let secret = Secret {
        metadata: ObjectMeta {
            annotations: replacement.map(annotation),
            ..metadata(cluster, name, None)
        },
        data: Some(data.collect()),
        ..Secret::default()
    };
    let mut secret = serde_json::to_value(&secret).map_err(kube::Error::SerdeError)?;
    if is_new {
        // No object has this version: what somebody else has made meanwhile is not replaced.
        secret["metadata"]["resourceVersion"] = Value::from("1");
    }
    let api: Api<Secret> = Api::namespaced(client.clone(), &cluster.namespace);
    api.patch(name, &PatchParams::apply(MANAGER).force(), &Patch::Apply(&secret)).await.map(|_| ())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::cluster;

    #[test]
    fn a_certificate_is_for_all_names_that_lead_to_a_node() {
        let hosts = hosts(&cluster(|_| {}));
        for name in [
            "*.events-brokers.kafka.svc",
            "events-brokers.kafka.svc",
            "events-bootstrap.kafka.svc.cluster.local",
            "events-bootstrap.kafka",
            "events-bootstrap",
        ] {
            assert!(hosts.iter().any(|host| host == name), "{name} is not among {hosts:?}");
        }
    }

    #[test]
    fn a_certificate_keeps_hosts_outside_of_kubernetes_that_are_away_for_a_moment() {
        let closed = cluster(|_| {});
        let cluster = cluster(|raw| {
            let listener = json!({
                "name": "office", "port": 9095, "tls": true, "authentication": {"type": "tls"},
                "type": "nodePort",
            });
            raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
        });
        let set = |hosts: &[&str]| -> BTreeSet<String> {
            hosts.iter().map(|&host| host.to_owned()).collect()
        };
        let inside = hosts(&cluster);
        let first = all_hosts(&cluster, &set(&["10.0.0.1", "10.0.0.2"]), inside.clone());
        assert_eq!(first[inside.len()..], ["10.0.0.1", "10.0.0.2"]);
        let second = all_hosts(&cluster, &set(&["10.0.0.2"]), first.clone());
        assert_eq!(second, first, "nothing new is signed");
        let alone = all_hosts(&cluster, &BTreeSet::new(), first.clone());
        assert_eq!(alone, first, "the only broker restarts");
        let many: BTreeSet<String> = (0..OUTSIDE_MAX).map(|id| format!("10.0.1.{id}")).collect();
        let third = all_hosts(&cluster, &many, second);
        assert_eq!(third.len(), inside.len() + OUTSIDE_MAX, "old ones are forgotten at last");
        assert_eq!(all_hosts(&closed, &BTreeSet::new(), third), inside);
    }

    #[test]
    fn a_binary_ca_crt_is_malformed() {
        let der = ByteString(vec![0x30, 0x82, 0x01, 0xff]);
        let secret =
            Secret { data: Some([("ca.crt".to_owned(), der)].into()), ..Secret::default() };
        let error = custom_certificates::accept(Some(&lossy_texts_of(secret)), &[], 0).err();
        assert_eq!(error, Some(Unusable::Malformed("ca.crt")));
    }

    #[test]
    fn the_operator_has_an_identity_that_the_library_takes() {
        let (mut nodes, now) = (Authorities::default(), Timestamp::now().as_second());
        nodes.renew("events-nodes", now).unwrap();
        let own = nodes.issue("events-node", &[], now).unwrap();
        assert!(identity(&cluster(|_| {}), &nodes, &own).is_ok());
        assert!(identity(&cluster(|_| {}), &Authorities::default(), &own).is_err());
    }

    #[test]
    fn old_authorities_are_trusted_until_the_nodes_have_a_new_certificate() {
        const BEGUN: i64 = 1_800_000_000;
        let cluster = cluster(|_| {});
        // One text stands for both Secrets.
        let look = |stored: &Texts, said: &str, day: i64| {
            let stored = (stored, Some(said), stored);
            renewed(&cluster, stored, &Ok(None), BEGUN + day * DAY).unwrap()
        };
        let store = |all: &Renewed, own: &Identity| -> Texts {
            let texts = [
                (NODES_CA, all.nodes.certificates()),
                (NODES_KEY, all.nodes.keys().reveal().to_owned()),
                (CLIENTS_CA, all.clients.certificates()),
                (CLIENTS_KEY, all.clients.keys().reveal().to_owned()),
                (NODE, format!("{}{}", own.key.reveal(), own.certificate)),
            ];
            texts.map(|(key, text)| (key.to_owned(), text)).into()
        };
        let count = |all: &Renewed| all.nodes.certificates().matches("BEGIN CERTIFICATE").count();
        let first = look(&Texts::new(), "", 0);
        let old = first.nodes.issue("events-node", &[], BEGUN).unwrap();
        let asked = look(&store(&first, &old), "true", 0);
        let last_step = "sign for clients and nodes since 2027-01-29T08:00:00Z";
        // Kubernetes has refused the Secret with the new certificate since then.
        let waiting = look(&store(&asked, &old), last_step, 30);
        assert_eq!(waiting.replacement, Replacement::parse(last_step));
        assert_eq!(count(&waiting), 2);
        let new = waiting.nodes.issue("events-node", &[], BEGUN + 30 * DAY).unwrap();
        let done = look(&store(&waiting, &new), last_step, 30);
        assert!(!done.replacement.unwrap().goes_on());
        assert_eq!(count(&done), 1);
    }

    #[test]
    fn a_new_authority_is_announced_if_clients_meet_what_it_signs() {
        const BEGUN: i64 = 1_800_000_000;
        let mut nodes = Authorities::default();
        nodes.renew("events-nodes", BEGUN).unwrap();
        let with_tls = |certificate: Option<&str>| {
            cluster(|raw| {
                raw.spec.listeners[0].tls = Some(true);
                raw.spec.listeners[0].certificate = certificate.map(str::to_owned);
            })
        };
        assert_eq!(succession(&with_tls(None), &nodes, BEGUN), None, "there is no new one");
        let late = BEGUN + 4 * 365 * DAY + DAY;
        assert!(nodes.renew("events-nodes", late).unwrap());
        let note = succession(&with_tls(None), &nodes, late).unwrap();
        // Half a year after midnight of the day before it was made.
        assert!(note.contains("need the new ca.crt before 2031-07-13,"), "{note}");
        assert_eq!(succession(&with_tls(Some("web")), &nodes, late), None);
        assert_eq!(succession(&cluster(|_| {}), &nodes, late), None);
    }

    #[test]
    fn the_warning_about_a_certificate_that_ends_soon_changes_once_a_day() {
        let lasts = |begins: i64, ends: i64| {
            let (begins, ends) = (begins * DAY, ends * DAY);
            Outline { hosts: Vec::new(), begins, ends }
        };
        let shown = BTreeMap::from([
            ("office".to_owned(), lasts(270, 360)),
            ("web".to_owned(), lasts(260, 290)),
        ]);
        let warning_on = |day: i64| warning(&shown, day * DAY).unwrap_or_default();
        assert_eq!(warning_on(270), "");
        assert_eq!(warning_on(280), "", "it is not late");
        assert!(warning_on(284).contains("by listener: web 6 "), "{}", warning_on(284));
        assert!(warning_on(350).contains("by listener: office 10 "), "{}", warning_on(350));
        assert_ne!(warning_on(350), warning_on(351));
        assert_eq!(warning(&shown, 350 * DAY - 60), Some(warning_on(350)));
    }
}
