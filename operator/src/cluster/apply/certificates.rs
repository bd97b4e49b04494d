//! Reconciles the Secrets that hold a cluster's CAs and certificates.
//!
//! These Secrets are kept out of the plan because a plan may be printed.

mod hosts;
mod import;
mod secrets;
mod strimzi;

pub(crate) use import::{discard_leftover_cas, import_cas};
pub(crate) use secrets::update_ca_owner;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_crds::cluster::{HttpApi, Layout, Listener};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use k8s_openapi::api::core::v1::Secret;
use kube::Client;
use kube::api::Api;
use tokio::time::Instant;

use self::hosts::all_hosts;
use self::secrets::{
    PROGRESS, REPLACE, SecretData, ca_metadata, lossy_secret_data, progress, read, read_cas,
    secret_data, write,
};
use crate::cluster::Error;
use crate::cluster::conflict::Conflict;
use crate::cluster::plan::admission::secrets::find as find_missing;
use crate::cluster::plan::node_tls::NodeTls;
use crate::cluster::resources::custom_certificates::{
    self, CRL, CertificateError, CustomTls, IssuerCa, OperatorTls,
};
use crate::cluster::resources::{CLIENTS_CA, NODE, NODES_CA, console, metadata};
use crate::cluster::retry::is_final;
use crate::cluster::spec::Spec;
use crate::connections::{ClusterTrust, Connections};
use crate::event::is_namespace_terminating;
use crate::kafka::Tls;
use crate::key::ClusterKey;
use crate::pki::{self, CaRotation, CaSet, CertificateSummary, DAY, Identity, Lifetimes, ParentCa};
use crate::poison::Unpoisoned;
use crate::resource_metrics::CaExpiries;

/// Interval between checks of a cluster's Secrets.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Warning period before a user-provided listener certificate expires, in seconds.
const EXPIRY_WARNING_SECS: i64 = 14 * DAY;
/// Secret keys of the private keys for [`NODES_CA`] and [`CLIENTS_CA`].
const NODES_KEY: &str = "nodes-ca.key";
const CLIENTS_KEY: &str = "clients-ca.key";
/// Secret keys of the chains from those CAs to a user-provided CA.
const NODES_CHAIN: &str = "nodes-ca.chain";
const CLIENTS_CHAIN: &str = "clients-ca.chain";

/// The result of the last certificate check of each cluster.
#[derive(Debug, Default)]
pub(crate) struct Certificates(Mutex<BTreeMap<ClusterKey, CertificateCheck>>);

/// Expiry times of a cluster's certificates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Expiry {
    /// Expiry of the node certificate, if there is one.
    pub nodes: Option<Timestamp>,
    /// Expiry of the user-provided certificate or parent CA, by listener.
    pub listeners: BTreeMap<String, Timestamp>,
    /// Expiry of the operator's current signing CAs.
    pub cas: CaExpiries,
    /// Notice that clients must trust a new CA before it starts signing broker certificates.
    pub ca_rollover: Option<String>,
    /// Whether a listener has a CRL.
    pub has_crl: bool,
    /// Warning about certificates that are overdue for replacement.
    warning: Option<String>,
    /// Warning that a public certificate's `ca.crt` does not verify it.
    unrelated_ca: Option<String>,
}

/// What the nodes need in their Secret, besides what the spec requests.
pub(crate) struct NodeNeeds {
    pub tls: NodeTls,
    /// Hosts that external clients connect to.
    pub external: BTreeSet<String>,
    /// Whether a node may still read old console entries.
    pub keeps_old: bool,
}

/// The reason of an Event, and its note.
type Notice = (&'static str, String);

/// The inputs and result of a certificate check.
#[derive(Clone, Debug)]
struct CertificateCheck {
    /// UID of the KafkaCluster.  A recreated cluster needs a new node Secret.
    uid: String,
    tls: NodeTls,
    listeners: Vec<Listener>,
    http_apis: Vec<HttpApi>,
    parent_ca_secret: Option<String>,
    /// The lifetimes, the DNS domain, whether the CAs are deleted with the cluster, and whether
    /// they are still Strimzi's.
    options: (Lifetimes, Option<String>, bool, bool),
    /// Hosts that external clients connect to.
    external: BTreeSet<String>,
    at: Instant,
    expires: Expiry,
    /// The notices last published.
    reported: Vec<Notice>,
    /// The reason a user-provided certificate or CA is not used.
    unusable: Option<Conflict>,
    missing: Vec<Conflict>,
}

impl Certificates {
    /// Issues and renews a cluster's certificates and updates the operator's client TLS settings.
    /// An inner `Err` blocks the whole cluster; `Some` conflict affects only a listener or the
    /// console.
    ///
    /// # Errors
    ///
    /// Fails if an API request fails with a retriable error.
    pub(crate) async fn reconcile(
        &self,
        client: &Client,
        connections: &Connections,
        spec: &Spec,
        nodes: NodeNeeds,
        now: i64,
    ) -> Result<Result<Option<Conflict>, Conflict>, Error> {
        match self.renew(client, connections, spec, nodes, now).await {
            // No nodes will start in a terminating namespace.
            Err(Error::Kube(error)) if is_namespace_terminating(&error) => Ok(Ok(None)),
            Err(Error::Kube(kube::Error::Api(response))) if is_final(response.code) => {
                Ok(Err(Conflict::SecretRejected { why: response.message.clone() }))
            }
            other => other,
        }
    }

    async fn renew(
        &self,
        client: &Client,
        connections: &Connections,
        spec: &Spec,
        NodeNeeds { tls, external, keeps_old }: NodeNeeds,
        now: i64,
    ) -> Result<Result<Option<Conflict>, Conflict>, Error> {
        let key = ClusterKey { namespace: spec.namespace.clone(), cluster: spec.name.clone() };
        if !tls.needs_certificates() {
            self.remove(&key);
            connections.set_tls(&key, None);
            connections.set_trust(&key, Some(Arc::default()));
            return Ok(Ok(None));
        }
        if let Some(checked) = self.cached_check(&key, spec, tls, &external) {
            return Ok(Ok(checked.unusable));
        }
        let parent = parent(client, spec, now).await?;
        let mut trust = match reconcile_cas(client, spec, &parent, now).await? {
            Ok(trust) => trust,
            Err(conflict) => return Ok(Err(conflict)),
        };
        let (custom, unusable) = load_user_provided(client, spec, now).await?;
        let unusable = parent.err().or(unusable);
        let issued =
            reconcile_node_secret(client, spec, &trust, &custom, &external, keeps_old, now);
        let (leaf, listener_data) = match issued.await? {
            Ok(issued) => issued,
            Err(conflict) => return Ok(Err(conflict)),
        };
        let missing = find_missing(spec, &custom, &listener_data);
        let unusable = missing.first().cloned().or(unusable);
        trust.listeners = custom_certificates::ca_bundle(&listener_data);
        let mut expires = Expiry::new(spec, &leaf, &listener_data, &trust, now);
        expires.unrelated_ca = custom.unrelated_ca_warning();
        match tls.is_accepted().then(|| identity(spec, &trust.nodes, &leaf, now)).transpose() {
            Ok(identity) => connections.set_tls(&key, identity),
            Err(conflict) => return Ok(Err(conflict)),
        }
        connections.set_trust(&key, Some(Arc::new(trust)));
        let mut all = self.0.lock().unpoisoned();
        let checked = CertificateCheck {
            uid: spec.owner.uid.clone(),
            tls,
            listeners: spec.listeners.clone(),
            http_apis: spec.http_apis.clone(),
            parent_ca_secret: spec.parent_ca_secret.clone(),
            options: options(spec),
            external,
            at: Instant::now(),
            expires,
            reported: all.get(&key).map_or_default(|before| before.reported.clone()),
            unusable: unusable.clone(),
            missing,
        };
        all.insert(key, checked);
        Ok(Ok(unusable))
    }

    /// Returns the user-provided Secrets of which the nodes had no copy at the last check.
    #[must_use]
    pub(crate) fn missing(&self, key: &ClusterKey) -> Vec<Conflict> {
        let checked = self.0.lock().unpoisoned();
        checked.get(key).map_or_default(|checked| checked.missing.clone())
    }

    /// Returns the expiry times of the cluster's certificates.
    #[must_use]
    pub(crate) fn expires(&self, key: &ClusterKey) -> Expiry {
        let checked = self.0.lock().unpoisoned();
        checked.get(key).map_or_default(|checked| checked.expires.clone())
    }

    /// Returns the notices not yet published. The expiry warning includes the remaining days, so it
    /// repeats daily.
    pub(crate) fn notices(&self, key: &ClusterKey) -> Vec<Notice> {
        let mut all = self.0.lock().unpoisoned();
        let Some(checked) = all.get_mut(key) else { return Vec::new() };
        let notices = checked.expires.notices();
        let before = std::mem::replace(&mut checked.reported, notices.clone());
        notices.into_iter().filter(|note| !before.contains(note)).collect()
    }

    /// Removes the state of a deleted cluster.
    pub(crate) fn remove(&self, key: &ClusterKey) {
        self.0.lock().unpoisoned().remove(key);
    }

    /// Returns the last check if it is still valid.
    fn cached_check(
        &self,
        key: &ClusterKey,
        spec: &Spec,
        tls: NodeTls,
        external: &BTreeSet<String>,
    ) -> Option<CertificateCheck> {
        let checked = self.0.lock().unpoisoned();
        let is_same = |it: &&CertificateCheck| {
            it.uid == spec.owner.uid
                && it.tls == tls
                && it.listeners == spec.listeners
                && it.http_apis == spec.http_apis
                && it.parent_ca_secret == spec.parent_ca_secret
                && it.external == *external
                && it.options == options(spec)
        };
        let last_check = checked.get(key).filter(is_same);
        last_check.filter(|it| it.at.elapsed() < CHECK_INTERVAL).cloned()
    }
}

fn options(spec: &Spec) -> (Lifetimes, Option<String>, bool, bool) {
    (spec.lifetimes, spec.dns_domain.clone(), spec.deletes_claims(), spec.adoption.is_some())
}

impl Expiry {
    /// Collects expiry times from the node certificate, the listener certificates and the CAs.
    fn new(
        spec: &Spec,
        leaf: &Identity,
        listener_data: &SecretData,
        trust: &ClusterTrust,
        now: i64,
    ) -> Self {
        let mut served = custom_certificates::served(listener_data);
        let with_tls = spec.listeners.iter().filter(|listener| listener.has_tls());
        if let Some(parent) = leaf.parent() {
            for listener in with_tls {
                served.entry(listener.name.clone()).or_insert_with(|| parent.clone());
            }
        }
        let warning = warning(&served, now);
        let ends = |(listener, summary): (String, CertificateSummary)| {
            Some((listener, Timestamp::from_second(summary.not_after).ok()?))
        };
        let listeners = served.into_iter().filter_map(ends).collect();
        let ca_sets = [("nodes", &trust.nodes), ("clients", &trust.clients)];
        let ca_sets = ca_sets.into_iter().filter_map(|(of, all)| Some((of, all.expires(now)?)));
        Self {
            nodes: leaf.expires(),
            listeners,
            cas: ca_sets.collect(),
            ca_rollover: ca_rollover_notice(spec, &trust.nodes, now),
            has_crl: custom_certificates::has_crl(listener_data),
            warning,
            unrelated_ca: None,
        }
    }

    fn notices(&self) -> Vec<Notice> {
        let ends = self.warning.clone().map(|note| ("CertificateExpires", note));
        let renewed = self.ca_rollover.clone().map(|note| ("AuthorityRenewed", note));
        let unrelated = self.unrelated_ca.clone().map(|note| ("UnrelatedCaCertificate", note));
        ends.into_iter().chain(renewed).chain(unrelated).collect()
    }
}

/// Returns the notice about an upcoming CA rollover, if a listener presents an operator-issued
/// certificate.
fn ca_rollover_notice(spec: &Spec, nodes: &CaSet, now: i64) -> Option<String> {
    let uses_operator_certificate =
        |listener: &Listener| listener.has_tls() && listener.certificate.is_none();
    if !spec.listeners.iter().any(uses_operator_certificate) {
        return None;
    }
    let date = nodes.next_signer_at(now)?.to_zoned(TimeZone::UTC).date();
    Some(format!(
        "TLS clients need the new ca.crt before {date}, when a new CA starts signing broker \
         certificates"
    ))
}

/// Returns a warning if user-provided listener certificates expire soon.
fn warning(served: &BTreeMap<String, CertificateSummary>, now: i64) -> Option<String> {
    let days = |summary: &CertificateSummary| (summary.not_after - now) / DAY;
    let expiring =
        served.iter().filter(|(_, summary)| summary.expires_soon(EXPIRY_WARNING_SECS, now));
    let expiring: Vec<String> =
        expiring.map(|(listener, summary)| format!("{listener} {}", days(summary))).collect();
    (!expiring.is_empty()).then(|| {
        format!(
            "days until your certificate or CA expires, by listener: {} (replace it)",
            expiring.join(", ")
        )
    })
}

/// Loads and validates the user-provided parent CA, if the spec names one.
async fn parent(
    client: &Client,
    spec: &Spec,
    now: i64,
) -> kube::Result<Result<Option<ParentCa>, Conflict>> {
    let Some(secret) = &spec.parent_ca_secret else { return Ok(Ok(None)) };
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    let found = api.get_opt(secret).await?.map(secret_data);
    let parent = custom_certificates::parent(found.as_ref(), now);
    Ok(parent.map(Some).map_err(|why| Conflict::ParentCa { secret: secret.clone(), why }))
}

/// Loads the cluster's CAs, creating or renewing them when due. If their Secret was deleted, new
/// CAs are created and the old ones stay trusted for a grace period. While `parent` is unusable,
/// the previous chain is kept.
async fn reconcile_cas(
    client: &Client,
    spec: &Spec,
    parent: &Result<Option<ParentCa>, Conflict>,
    now: i64,
) -> Result<Result<ClusterTrust, Conflict>, Error> {
    let name = spec.ca_secret();
    let found = match read_cas(client, spec).await? {
        Ok(found) => found,
        Err(conflict) => return Ok(Err(conflict)),
    };
    let is_new = found.is_none();
    let metadata = ca_metadata(client, spec, found.as_ref()).await?;
    let annotations = found.as_ref().and_then(|secret| secret.metadata.annotations.as_ref());
    let annotation = annotations.and_then(|annotations| annotations.get(REPLACE)).cloned();
    let annotation = annotation.filter(|_| spec.adoption.is_none());
    let stored = found.map(secret_data);
    let imported = match strimzi::import(client, spec, stored.as_ref()).await? {
        Ok(imported) => imported,
        Err(conflict) => return Ok(Err(conflict)),
    };
    let is_imported = imported.is_some();
    let entries = match imported.or(stored) {
        Some(entries) => entries,
        // The node Secret has the same CA certificates, without the private keys.
        None => match read(client, spec, &spec.tls_secret()).await? {
            Ok(found) => found.map_or_default(secret_data),
            Err(conflict) => return Ok(Err(conflict)),
        },
    };
    // A conflict on the node Secret is reported when that Secret is written.
    let before = annotation.as_deref().and_then(CaRotation::parse);
    let node_data = if before.is_some_and(CaRotation::is_in_progress) {
        read(client, spec, &spec.tls_secret()).await?.ok().flatten().map(secret_data)
    } else {
        None
    };
    let node_data = node_data.unwrap_or_default();
    let renewed = match renewed(spec, &entries, annotation.as_deref(), &node_data, parent, now) {
        Ok(renewed) => renewed,
        Err(error) => return Ok(Err(corrupt(&name, &error))),
    };
    let RenewedCas { nodes, clients, replacement, has_changed } = renewed;
    if has_changed || is_imported {
        let entries = [
            (NODES_CA, nodes.certificates()),
            (NODES_KEY, nodes.keys().reveal().to_owned()),
            (CLIENTS_CA, clients.certificates()),
            (CLIENTS_KEY, clients.keys().reveal().to_owned()),
            (NODES_CHAIN, nodes.chains()),
            (CLIENTS_CHAIN, clients.chains()),
        ];
        let entries = entries.into_iter().filter(|(_, text)| !text.is_empty()).collect();
        write(client, metadata, is_new, entries, replacement).await?;
        let replacement = replacement.map(|it| it.to_string());
        tracing::info!(cluster = spec.name, replacement, "updated the cluster CAs");
    }
    strimzi::publish(client, spec, [&nodes, &clients]).await?;
    Ok(Ok(ClusterTrust { nodes, clients, listeners: SecretData::new() }))
}

/// The cluster's CAs after a renewal check.
struct RenewedCas {
    nodes: CaSet,
    clients: CaSet,
    replacement: Option<CaRotation>,
    has_changed: bool,
}

/// Renews the stored CAs, and replaces them if the annotation requests it. A replacement advances
/// only when the node Secret has the same CAs and, once the new CA signs for nodes, a certificate
/// issued by it.
fn renewed(
    spec: &Spec,
    entries: &SecretData,
    annotation: Option<&str>,
    node_data: &SecretData,
    parent: &Result<Option<ParentCa>, Conflict>,
    now: i64,
) -> Result<RenewedCas, pki::Error> {
    let text = |key: &str| entries.get(key).map_or("", String::as_str);
    let mut has_changed = false;
    let mut renewed = |[certificates, key, chain]: [&str; 3], purpose: &str| {
        let cas = CaSet::parse(text(certificates), text(key))?;
        let mut cas = cas.with_chains(text(chain)).with_lifetimes(spec.lifetimes);
        let name = format!("{}-{purpose}", spec.name);
        // Strimzi's nodes would not trust a successor.
        if spec.adoption.is_some() {
            return Ok(cas);
        }
        has_changed |= cas.extend_imported(now)?;
        if annotation.is_some_and(CaRotation::is_requested) {
            cas.add(&name, now)?;
        }
        has_changed |= cas.renew(&name, now)?;
        if let Ok(parent) = parent {
            has_changed |= cas.set_parent(parent.as_ref(), now)?;
        }
        Ok::<_, pki::Error>(cas)
    };
    let mut nodes = renewed([NODES_CA, NODES_KEY, NODES_CHAIN], "nodes")?
        .with_organization(spec.layout.node_organization());
    let mut clients = renewed([CLIENTS_CA, CLIENTS_KEY, CLIENTS_CHAIN], "clients")?
        .with_organization(spec.layout.client_organization());
    let has_cas = |key: &str, all: &CaSet| node_data.get(key) == Some(&all.certificates());
    let before = annotation.and_then(CaRotation::parse);
    let leaf = node_data.get(NODE).and_then(|text| Identity::parse(text));
    let is_certified = leaf.is_some_and(|leaf| nodes.is_issued_by_newest(&leaf))
        || !before.is_some_and(CaRotation::signs_for_nodes);
    let is_distributed = has_cas(NODES_CA, &nodes) && has_cas(CLIENTS_CA, &clients) && is_certified;
    let replacement =
        CaRotation::advance(annotation, is_distributed, [&mut nodes, &mut clients], now);
    has_changed |= replacement != before || entries.get(PROGRESS) != progress(replacement).as_ref();
    Ok(RenewedCas { nodes, clients, replacement, has_changed })
}

/// Loads the listeners' user-provided certificates and CAs. Also returns the first conflict.
async fn load_user_provided(
    client: &Client,
    spec: &Spec,
    now: i64,
) -> Result<(CustomTls, Option<Conflict>), Error> {
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    let (mut all, mut unusable) = (CustomTls::default(), None);
    for listener in &spec.listeners {
        let name = &listener.name;
        let conflict = |what: &'static str, secret: &str, why: CertificateError| {
            let (listener, secret) = (name.clone(), secret.to_owned());
            Conflict::Certificate { what, listener, secret, why }
        };
        if let Some(secret) = &listener.certificate {
            let found = api.get_opt(secret).await?.map(lossy_secret_data);
            let custom = custom_certificates::accept(
                found.as_ref(),
                &custom_certificates::hosts(spec, listener),
                now,
            );
            let custom = custom.map_err(|why| conflict("certificate", secret, why));
            all.served.insert(name.clone(), ok_or_record(custom, &mut unusable));
        }
        let authentication = listener.authentication.as_ref();
        if let Some(secret) = authentication.and_then(|it| it.authority.as_ref()) {
            let mut found = api.get_opt(secret).await?;
            let crls = found.as_mut().and_then(|it| it.data.as_mut()?.remove(CRL)).map(|it| it.0);
            let found = found.map(lossy_secret_data);
            if let Err(why) = all.add_client_cas(name, found.as_ref(), crls.as_deref()) {
                unusable.get_or_insert_with(|| conflict("client CA", secret, why));
            }
        }
        if let Some(secret) = listener.oauth().and_then(|it| it.ca_secret_name.clone()) {
            let found = api.get_opt(&secret).await?.map(lossy_secret_data);
            let certificates = custom_certificates::trust(found.as_ref());
            if let Err(why) = &certificates {
                unusable.get_or_insert_with(|| conflict("OAuth issuer CA", &secret, why.clone()));
            }
            all.issuers.insert(name.clone(), IssuerCa { secret, certificates });
        }
    }
    if let Some((source, _)) = console::client_secret(spec) {
        let found = api.get_opt(&source.name).await?.map_or_default(secret_data);
        all.client_secret = found.get(&source.key).and_then(|it| console::parse_client_secret(it));
        if all.client_secret.is_none() && unusable.is_none() {
            let (secret, key) = (source.name.clone(), source.key.clone());
            unusable = Some(Conflict::StaleClientSecret { secret, key });
        }
    }
    Ok((all, unusable))
}

/// Converts a result to an option, recording the first conflict.
fn ok_or_record<T>(custom: Result<T, Conflict>, first: &mut Option<Conflict>) -> Option<T> {
    match custom {
        Ok(custom) => Some(custom),
        Err(conflict) => {
            first.get_or_insert(conflict);
            None
        }
    }
}

/// Writes the node Secret with the certificates and trusted CAs, which nodes reload at runtime.
/// Returns the node identity and the Secret's listener and console entries.
async fn reconcile_node_secret(
    client: &Client,
    spec: &Spec,
    trust: &ClusterTrust,
    custom: &CustomTls,
    external: &BTreeSet<String>,
    keeps_old: bool,
    now: i64,
) -> Result<Result<(Identity, SecretData), Conflict>, Error> {
    let name = spec.tls_secret();
    let found = match read(client, spec, &name).await? {
        Ok(found) => found.map(secret_data),
        Err(conflict) => return Ok(Err(conflict)),
    };
    let leaf = found.as_ref().and_then(|entries| Identity::parse(entries.get(NODE)?));
    let before = leaf.as_ref().map_or_default(Identity::hosts);
    let (none, found) = (SecretData::new(), found.as_ref());
    let (current, provided) = (found.unwrap_or(&none), custom.client_secret.as_ref());
    let mut listener_data =
        console::secret_entries(spec, current, keeps_old, provided, &rand::random());
    let external = external | &console::hosts(spec, &before);
    let ([subject, _], hosts) =
        (spec.layout.subjects(&spec.name), all_hosts(spec, &external, before));
    let leaf = leaf.filter(|leaf| trust.nodes.is_current(leaf, &subject, &hosts, now));
    let leaf = match leaf {
        Some(leaf) => leaf,
        None => match trust.nodes.issue(&subject, &hosts, now) {
            Ok(new) => new,
            Err(error) => return Ok(Err(corrupt(&spec.ca_secret(), &error))),
        },
    };
    let leaf = trust.nodes.append_chain(leaf);
    let served = format!("{}{}", leaf.key.reveal(), leaf.certificate);
    let trusted = trust.clients.certificates();
    let defaults = OperatorTls { served: &served, trusted: &trusted };
    listener_data.extend(custom_certificates::listener_entries(current, defaults, custom));
    if let Err(error) = custom.add_placeholders(&mut listener_data, now) {
        return Ok(Err(corrupt(&spec.ca_secret(), &error)));
    }
    let entries = [(NODE, served), (NODES_CA, trust.nodes.certificates()), (CLIENTS_CA, trusted)];
    let more = listener_data.iter().map(|(key, text)| (key.as_str(), text.clone()));
    let desired: BTreeMap<&str, String> = entries.into_iter().chain(more).collect();
    let is_written = found.is_some_and(|found| {
        desired.len() == found.len()
            && desired.iter().all(|(key, text)| found.get(*key) == Some(text))
    });
    if !is_written {
        write(client, metadata(spec, &name, None), found.is_none(), desired, None).await?;
    }
    Ok(Ok((leaf, listener_data)))
}

/// Builds the operator's client TLS settings. Uses the node certificate until the nodes trust the
/// current signing CA.
fn identity(spec: &Spec, nodes: &CaSet, node_data: &Identity, now: i64) -> Result<Tls, Conflict> {
    let secret = spec.ca_secret();
    let leaf = if nodes.is_signer_trusted(now) {
        nodes.issue(&spec.layout.subjects(&spec.name)[1], &[], now)
    } else {
        Ok(node_data.clone())
    };
    let leaf = leaf.map_err(|error| corrupt(&secret, &error))?;
    let server = format!("{}.{}.svc", spec.headless_service(), spec.namespace);
    let usual = Layout::default().headless_service(&spec.name);
    let tls = Tls::new(&leaf, &nodes.certificates(), &server)
        .map(|tls| tls.with_service(usual, spec.headless_service()));
    tls.map_err(|error| Conflict::CorruptSecret { secret, why: error.to_string() })
}

fn corrupt(secret: &str, error: &pki::Error) -> Conflict {
    Conflict::CorruptSecret { secret: secret.to_owned(), why: error.to_string() }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::ByteString;
    use serde_json::json;

    use super::hosts::hosts;
    use super::*;
    use crate::cluster::fixtures::cluster;

    #[test]
    fn certificate_covers_all_node_dns_names() {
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
    fn certificate_keeps_briefly_absent_external_hosts() {
        let internal_only = cluster(|_| {});
        let target = cluster(|raw| {
            let listener = json!({
                "name": "office", "port": 9095, "tls": true, "authentication": {"type": "tls"},
                "type": "nodePort",
            });
            raw.spec.listeners.push(serde_json::from_value(listener).unwrap());
        });
        let set = |hosts: &[&str]| -> BTreeSet<String> {
            hosts.iter().map(|&host| host.to_owned()).collect()
        };
        let internal_hosts = hosts(&target);
        let first = all_hosts(&target, &set(&["10.0.0.1", "10.0.0.2"]), internal_hosts.clone());
        assert_eq!(first[internal_hosts.len()..], ["10.0.0.1", "10.0.0.2"]);
        let second = all_hosts(&target, &set(&["10.0.0.2"]), first.clone());
        assert_eq!(second, first, "hosts should be unchanged");
        let alone = all_hosts(&target, &BTreeSet::new(), first.clone());
        assert_eq!(alone, first, "hosts should be kept while the only broker restarts");
        let many: BTreeSet<String> =
            (0..hosts::EXTERNAL_HOSTS_MAX).map(|id| format!("10.0.1.{id}")).collect();
        let third = all_hosts(&target, &many, second);
        assert_eq!(
            third.len(),
            internal_hosts.len() + hosts::EXTERNAL_HOSTS_MAX,
            "stale hosts are dropped at the limit"
        );
        assert_eq!(all_hosts(&internal_only, &BTreeSet::new(), third), internal_hosts);
    }

    #[test]
    fn keeps_names_of_earlier_console_urls() {
        let external = BTreeSet::from([console::LOCALHOST.to_owned()]);
        let all = all_hosts(&cluster(|_| {}), &external, vec!["old.test".to_owned()]);
        assert_eq!(all[all.len() - 2..], ["localhost", "old.test"]);
    }

    #[test]
    fn rejects_binary_ca_crt() {
        let der = ByteString(vec![0x30, 0x82, 0x01, 0xff]);
        let secret =
            Secret { data: Some([("ca.crt".to_owned(), der)].into()), ..Secret::default() };
        let error = custom_certificates::accept(Some(&lossy_secret_data(secret)), &[], 0).err();
        assert_eq!(error, Some(CertificateError::Malformed("ca.crt")));
    }

    #[test]
    fn keeps_names_of_earlier_dns_domains() {
        let hosts = |domain: &str, before| {
            all_hosts(
                &cluster(|raw| raw.spec.dns_domain = Some(domain.to_owned())),
                &BTreeSet::new(),
                before,
            )
        };
        let both = hosts("new.test", hosts("old.test", Vec::new()));
        for domain in ["new.test", "old.test", "cluster.local"] {
            assert!(both.contains(&format!("events-bootstrap.kafka.svc.{domain}")), "{both:?}");
        }
        assert_eq!(hosts("new.test", both.clone()), both);
    }

    #[test]
    fn builds_operator_tls_identity() {
        let (mut nodes, now) = (CaSet::default(), Timestamp::now().as_second());
        nodes.renew("events-nodes", now).unwrap();
        let leaf = nodes.issue("events-node", &[], now).unwrap();
        assert!(identity(&cluster(|_| {}), &nodes, &leaf, now).is_ok());
        assert!(identity(&cluster(|_| {}), &CaSet::default(), &leaf, now).is_err());
    }

    #[test]
    fn trusts_old_cas_until_nodes_have_new_certificate() {
        const START: i64 = 1_800_000_000;
        let target = cluster(|_| {});
        // One map serves as both Secrets.
        let check = |stored: &SecretData, annotation: &str, day: i64| {
            renewed(&target, stored, Some(annotation), stored, &Ok(None), START + day * DAY)
                .unwrap()
        };
        let store = |all: &RenewedCas, leaf: &Identity| -> SecretData {
            let entries = [
                (NODES_CA, all.nodes.certificates()),
                (NODES_KEY, all.nodes.keys().reveal().to_owned()),
                (CLIENTS_CA, all.clients.certificates()),
                (CLIENTS_KEY, all.clients.keys().reveal().to_owned()),
                (NODE, format!("{}{}", leaf.key.reveal(), leaf.certificate)),
            ];
            entries.map(|(key, text)| (key.to_owned(), text)).into()
        };
        let count =
            |all: &RenewedCas| all.nodes.certificates().matches("BEGIN CERTIFICATE").count();
        let first = check(&SecretData::new(), "", 0);
        let old = first.nodes.issue("events-node", &[], START).unwrap();
        let requested = check(&store(&first, &old), "true", 0);
        let last_step = "sign for clients and nodes since 2027-01-29T08:00:00Z";
        // Kubernetes has rejected the Secret with the new certificate since then.
        let waiting = check(&store(&requested, &old), last_step, 30);
        assert_eq!(waiting.replacement, CaRotation::parse(last_step));
        assert_eq!(count(&waiting), 2);
        assert!(waiting.has_changed, "the Secret's data lacks the progress");
        let new = waiting.nodes.issue("events-node", &[], START + 30 * DAY).unwrap();
        let done = check(&store(&waiting, &new), last_step, 30);
        assert!(!done.replacement.unwrap().is_in_progress());
        assert_eq!(count(&done), 1);
    }

    #[test]
    fn announces_new_ca_only_if_a_listener_uses_it() {
        const START: i64 = 1_800_000_000;
        let mut nodes = CaSet::default();
        nodes.renew("events-nodes", START).unwrap();
        let with_tls = |certificate: Option<&str>| {
            cluster(|raw| {
                raw.spec.listeners[0].tls = Some(true);
                raw.spec.listeners[0].certificate = certificate.map(str::to_owned);
            })
        };
        assert_eq!(ca_rollover_notice(&with_tls(None), &nodes, START), None, "there is no new CA");
        let expiring = START + 4 * 365 * DAY + DAY;
        assert!(nodes.renew("events-nodes", expiring).unwrap());
        let note = ca_rollover_notice(&with_tls(None), &nodes, expiring).unwrap();
        // Half a year after midnight of the day before the CA was created.
        assert!(note.contains("need the new ca.crt before 2031-07-13,"), "{note}");
        assert_eq!(ca_rollover_notice(&with_tls(Some("web")), &nodes, expiring), None);
        assert_eq!(ca_rollover_notice(&cluster(|_| {}), &nodes, expiring), None);
    }

    #[test]
    fn expiry_warning_changes_once_a_day() {
        let valid_between = |begins: i64, ends: i64| {
            let (begins, ends) = (begins * DAY, ends * DAY);
            CertificateSummary { hosts: Vec::new(), not_before: begins, not_after: ends }
        };
        let served = BTreeMap::from([
            ("office".to_owned(), valid_between(270, 360)),
            ("web".to_owned(), valid_between(260, 290)),
        ]);
        let warning_on = |day: i64| warning(&served, day * DAY).unwrap_or_default();
        assert_eq!(warning_on(270), "");
        assert_eq!(warning_on(280), "", "not yet overdue");
        assert!(warning_on(284).contains("by listener: web 6 "), "{}", warning_on(284));
        assert!(warning_on(350).contains("by listener: office 10 "), "{}", warning_on(350));
        assert_ne!(warning_on(350), warning_on(351));
        assert_eq!(warning(&served, 350 * DAY - 60), Some(warning_on(350)));
    }
}
