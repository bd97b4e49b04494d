//! Takes over Strimzi's CAs, and keeps the Secrets current from which its clients read them.

use barnabas_security::sasl::{self, random_text};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt};

use super::secrets::{SecretData, secret_data};
use super::{CLIENTS_KEY, NODES_KEY};
use crate::cluster::conflict::Conflict;
use crate::cluster::resources::{CLIENTS_CA, NODES_CA, labels, metadata, retain};
use crate::cluster::spec::Spec;
use crate::k8s::secret::{SecretWrite, apply_secret};
use crate::pkcs12::trust_store;
use crate::pki::CaSet;

const CERTIFICATE: &str = "ca.crt";
const KEY: &str = "ca.key";
const STORE: &str = "ca.p12";
const STORE_PASSWORD: &str = "ca.password";

/// Returns the entries that replace the `stored` ones of the CA Secret. During an adoption they
/// follow Strimzi's Secrets. Later, those only serve a cluster that has Strimzi's data and never
/// had CAs: after a rotation, Strimzi's keys are obsolete and may be compromised.
pub(super) async fn import(
    client: &Client,
    spec: &Spec,
    stored: Option<&SecretData>,
) -> kube::Result<Result<Option<SecretData>, Conflict>> {
    let Some(names) = spec.layout.ca_secrets(&spec.name) else { return Ok(Ok(None)) };
    let is_required = spec.adoption.is_some();
    if !is_required && stored.is_some() {
        return Ok(Ok(None));
    }
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    let mut entries = SecretData::new();
    let keys = [(NODES_CA, NODES_KEY), (CLIENTS_CA, CLIENTS_KEY)];
    for (secret, (certificate_entry, key_entry)) in names.into_iter().zip(keys) {
        let public = api.get_opt(&format!("{secret}-cert")).await?;
        let is_foreign = public.as_ref().is_some_and(|it| !is_own(it, spec));
        let entry = |found: Option<Secret>, key| {
            found.and_then(|it| secret_data(it).remove(key)).unwrap_or_default()
        };
        let (certificate, key) =
            (entry(public, CERTIFICATE), entry(api.get_opt(&secret).await?, KEY));
        let set = match CaSet::import(&certificate, &key) {
            Ok(set) if spec.requested_id.is_some() => set,
            _ if !is_required && !is_foreign => return Ok(Ok(None)),
            _ => return Ok(Err(Conflict::StrimziCa { secret })),
        };
        entries.insert(certificate_entry.to_owned(), set.certificates());
        entries.insert(key_entry.to_owned(), set.keys().reveal().to_owned());
    }
    Ok(Ok((stored != Some(&entries)).then_some(entries)))
}

fn is_own(secret: &Secret, spec: &Spec) -> bool {
    [labels::CLUSTER, labels::FENCED].iter().any(|it| secret.labels().get(*it) == Some(&spec.name))
}

/// Writes the certificates of the nodes' and the clients' CAs to Strimzi's Secrets. A Secret
/// becomes the cluster's only while it has the same CA. Otherwise it is another cluster's.
pub(super) async fn publish(client: &Client, spec: &Spec, sets: [&CaSet; 2]) -> kube::Result<()> {
    let names = spec.layout.ca_secrets(&spec.name).filter(|_| spec.adoption.is_none());
    let api: Api<Secret> = Api::namespaced(client.clone(), &spec.namespace);
    for (name, set) in names.into_iter().flatten().zip(sets) {
        let (name, bundle) = (format!("{name}-cert"), set.certificates());
        let found = api.get_opt(&name).await?;
        let is_own = found.as_ref().is_none_or(|it| is_own(it, spec));
        let found = found.map(secret_data);
        let entry = |key: &str| found.as_ref()?.get(key).cloned();
        let is_current = entry(CERTIFICATE).is_some_and(|it| it.trim() == bundle.trim());
        if is_own == is_current {
            continue;
        }
        let password =
            entry(STORE_PASSWORD).unwrap_or_else(|| random_text(&rand::random::<[u8; 32]>()));
        let store = trust_store(&bundle, &sasl::Secret::new(&password))
            .map_err(|error| kube::Error::Service(error.into()))?;
        let data =
            [(CERTIFICATE, bundle.into()), (STORE, store), (STORE_PASSWORD, password.into())];
        let data = data.map(|(key, bytes)| (key.to_owned(), ByteString(bytes)));
        let mut metadata = metadata(spec, &name, None);
        retain(&mut metadata);
        let secret = Secret { metadata, data: Some(data.into()), ..Secret::default() };
        apply_secret(&api, secret, SecretWrite { is_new: found.is_none(), dry_run: false }).await?;
    }
    Ok(())
}
