//! Leaves out the parts of a spec that need a Secret of which the nodes have no copy, so that all
//! other changes proceed.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{Console, HttpApi, Listener};

use crate::cluster::conflict::Conflict;
use crate::cluster::plan::pod_change::deployed_configs;
use crate::cluster::resources::console;
use crate::cluster::resources::custom_certificates::CustomTls;
use crate::cluster::spec::Spec;
use crate::cluster::state::observed::Observed;

/// Returns the inputs that have no copy in the `entries` of the node Secret.
pub(crate) fn find(
    spec: &Spec,
    custom: &CustomTls,
    entries: &BTreeMap<String, String>,
) -> Vec<Conflict> {
    let issuers = custom.missing_issuer_cas(entries).into_iter();
    let issuers =
        issuers.map(|(listener, secret, why)| Conflict::IssuerCa { listener, secret, why });
    let client = console::client_secret(spec)
        .filter(|(_, entry)| !entries.contains_key(entry))
        .map(|(it, _)| Conflict::ClientSecret { secret: it.name.clone(), key: it.key.clone() });
    issuers.chain(client).collect()
}

/// Returns `spec` without the parts that need a `missing` input.
pub(super) fn withhold(mut spec: Spec, missing: &[Conflict], observed: &Observed) -> Spec {
    for conflict in missing {
        match conflict {
            Conflict::ClientSecret { .. } => spec = without_oidc(spec),
            Conflict::IssuerCa { listener, .. } if can_omit(&spec, listener, observed) => {
                if spec.console_oauth_listener().is_some_and(|it| it.name == *listener) {
                    spec = without_oidc(spec);
                }
                spec.listeners.retain(|it| it.name != *listener);
            }
            _ => {}
        }
    }
    spec
}

/// Removing a deployed listener would release its addresses, and removing the last one with
/// authentication would disable ACLs. Such a listener runs with a placeholder CA instead.
fn can_omit(spec: &Spec, name: &str, observed: &Observed) -> bool {
    let is_deployed = |listener: &Listener| {
        let prefix =
            format!("listener.name.{}.", spec.layout.listener_name(listener).to_lowercase());
        deployed_configs(observed).any(|(config, _)| config.starts_with(&prefix))
    };
    spec.listeners.iter().any(|it| it.name == name && !is_deployed(it))
        && spec.listeners.iter().any(|it| it.name != name && it.authentication.is_some())
}

/// Keeps password sign-in, unless the console would then allow more peers than the spec does.
fn without_oidc(spec: Spec) -> Spec {
    let Some((settings, oauth)) = spec.console().zip(spec.console_oauth_listener()) else {
        return spec;
    };
    let allowed = &oauth.network_policy;
    let scram = spec.listeners.iter().find(|it| settings.listener.as_ref() == Some(&it.name));
    let keeps_passwords = scram.is_some_and(|listener| {
        let peers = &listener.network_policy;
        allowed.is_empty() || !peers.is_empty() && peers.iter().all(|it| allowed.contains(it))
    });
    let passwords = HttpApi::for_console(&Console { oidc: None, ..settings.clone() });
    let mut spec = spec.without_console();
    spec.http_apis.extend(keeps_passwords.then_some(passwords));
    spec
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::running;
    use crate::cluster::resources::console::tests::{BOTH, with_console};
    use crate::cluster::resources::custom_certificates::CertificateError;

    #[test]
    fn keeps_password_sign_in_unless_it_allows_more_peers() {
        for (peers, has_console) in [("[ingress]", true), ("[ingress, shop]", false), ("[]", false)]
        {
            let mut spec = with_console(BOTH).spec;
            spec.listeners[0].network_policy = serde_yaml::from_str(peers).unwrap();
            let missing = find(&spec, &CustomTls::default(), &BTreeMap::new());
            let rest = withhold(spec.clone(), &missing, &Observed::default());
            assert_eq!(rest.console().is_some(), has_console, "{peers}");
            assert!(rest.console_oauth_listener().is_none());
            assert_eq!(rest.listeners, spec.listeners);
        }
    }

    #[test]
    fn wrong_reference_keeps_copy_of_same_client() {
        let (_, entry) = console::client_secret(&with_console(BOTH)).unwrap();
        let entries = BTreeMap::from([(entry, "copy".to_owned())]);
        for (old, new, missing) in
            [("name: web", "name: x", 0), ("key: secret", "key: x", 0), ("Id: web", "Id: x", 1)]
        {
            let spec = with_console(&BOTH.replace(old, new)).spec;
            assert_eq!(find(&spec, &CustomTls::default(), &entries).len(), missing, "{new}");
        }
    }

    #[test]
    fn omits_only_new_listener_and_never_disables_acls() {
        let (listener, secret) = ("my-sso".to_owned(), "ca".to_owned());
        let missing = [Conflict::IssuerCa { listener, secret, why: CertificateError::Missing }];
        let mut target = with_console(BOTH);
        let rest = withhold(target.spec.clone(), &missing, &Observed::default());
        assert_eq!(rest.listeners, target.listeners[..1]);
        assert!(rest.console().is_none());
        assert_eq!(withhold(target.spec.clone(), &missing, &running(&target)), target.spec);
        target.spec.listeners[0].authentication = None;
        assert_eq!(withhold(target.spec.clone(), &missing, &Observed::default()), target.spec);
    }
}
