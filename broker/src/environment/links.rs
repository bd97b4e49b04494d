//! The configs of cluster links in a Kubernetes pod.

use barnabas_server::config::{Origin, Settings, SettingsError};

use super::{Variables, set_default};

/// Set by the operator in pod templates, which must stay the same across releases.
const DIR_VARIABLE: &str = "BARNABAS_RESTRICTED_LINKS_DIR";
/// Set by the kubelet in every container. A pod template can blank it, but not remove it.
const POD_VARIABLE: &str = "KUBERNETES_SERVICE_HOST";
const DIR_CONFIG: &str = "barnabas.link.credentials.dir";
const RESTRICT_CONFIG: &str = "barnabas.link.restrict.addresses";

/// Applies the operator's variable. The address rules are the default in any pod, because the CLI
/// or a restore can create a link before the operator has set that variable.
pub(crate) fn apply(settings: &mut Settings, variables: &Variables) -> Result<(), SettingsError> {
    if let Some(dir) = variables.get(DIR_VARIABLE) {
        for (name, value) in [(DIR_CONFIG, dir.as_str()), (RESTRICT_CONFIG, "true")] {
            settings.set(name, value, Origin::Variable(DIR_VARIABLE.to_owned()))?;
        }
    } else if variables.contains_key(POD_VARIABLE) {
        set_default(settings, RESTRICT_CONFIG, "true")?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    #[test]
    fn restricts_addresses_in_pods() {
        let opt_out = "barnabas.link.restrict.addresses=false";
        for (name, value, file, is_restricted, dir) in [
            ("HOME", "/", "", false, None),
            ("KUBERNETES_SERVICE_HOST", "192.0.2.1", "", true, None),
            ("KUBERNETES_SERVICE_HOST", "", "", true, None),
            ("KUBERNETES_SERVICE_HOST", "192.0.2.1", opt_out, false, None),
            ("BARNABAS_RESTRICTED_LINKS_DIR", "/links", opt_out, true, Some("/links")),
        ] {
            let mut settings = Settings::parse(file, Path::new("server.properties")).unwrap();
            apply(&mut settings, &Variables::from([(name.to_owned(), value.to_owned())])).unwrap();
            assert_eq!(settings.boolean(RESTRICT_CONFIG).unwrap(), is_restricted, "{name} {file}");
            assert_eq!(settings.values().get(DIR_CONFIG).map(String::as_str), dir);
        }
    }
}
