//! The last admitted settings, with the changes of access that no hold delays.

use barnabas_crds::cluster::Listener;

use crate::cluster::history::History;
use crate::cluster::spec::Spec;

/// Returns `spec` with all of the last admitted settings.
pub(super) fn settings(spec: &Spec, history: &History) -> Spec {
    history.admitted(spec).map_or_else(|| spec.clone(), |it| with_current_access(it, spec))
}

/// Returns `spec` with the last admitted configs of the cluster and its pools.
pub(super) fn configs(spec: &Spec, history: &History) -> Spec {
    let (admitted, mut spec) = (settings(spec, history), spec.clone());
    spec.config.clone_from(&admitted.config);
    for (pool, admitted) in spec.pools.iter_mut().zip(&admitted.pools) {
        pool.config.clone_from(&admitted.config);
    }
    spec
}

/// Whether brokers advertise the same addresses for both.
pub(super) fn has_same_addresses(a: &Listener, b: &Listener) -> bool {
    (a.type_, &a.host, &a.advertised_host, &a.advertised_port)
        == (b.type_, &b.host, &b.advertised_host, &b.advertised_port)
}

/// Updates the listener fields that need no restart, such as the allowed peers and the client CA.
pub(super) fn with_current_access(mut admitted: Spec, spec: &Spec) -> Spec {
    let identity = |it: &Listener| (it.name.clone(), it.port, it.tls, it.authentication_type());
    for old in &mut admitted.listeners {
        // A listener that was removed and added again may differ in its immutable fields.
        let Some(new) = spec.listeners.iter().find(|it| identity(it) == identity(old)) else {
            continue;
        };
        let certificate = old.certificate.clone().map(|it| new.certificate.clone().unwrap_or(it));
        let routing = if has_same_addresses(old, new) { new.clone() } else { old.clone() };
        *old = Listener {
            certificate,
            authentication: new.authentication.clone(),
            network_policy: new.network_policy.clone(),
            ..routing
        };
    }
    admitted
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::fixtures::spec;

    #[test]
    fn held_listener_gets_new_peers_but_keeps_its_authentication() {
        let with = |fields: &str| {
            spec(|raw| {
                raw.spec.listeners[0] =
                    serde_yaml::from_str(&format!("{{name: a, port: 9094, {fields}}}")).unwrap();
            })
        };
        let secure =
            |more: &str| with(&format!("tls: true, authentication: {{type: tls}}, {more}"));
        let old = secure("type: nodePort");
        assert_eq!(with_current_access(old.clone(), &with("")), old);
        assert_eq!(
            with_current_access(old, &secure("networkPolicy: [shop]")),
            secure("type: nodePort, networkPolicy: [shop]")
        );
    }
}
