//! Resolves connection settings from flags, environment variables and profiles.

pub(crate) mod sides;

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_registry_client::RegistryClient;
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::SecurityProtocol;
use clap::{Args, Command, FromArgMatches};

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::kubernetes::manifest::ManifestCluster;
use crate::kubernetes::{KubernetesArguments, ResolvedConnection};
use crate::properties::Properties;
use crate::registry::{Endpoint, URL};
use crate::text::print_note;

/// The default address of a development broker.
const LOCAL: &str = "127.0.0.1:9092";
/// The default URL of its registry.
const LOCAL_REGISTRY: &str = "http://127.0.0.1:8081";
/// The file to read if `--properties` is a directory. Matches the key in a KafkaUser Secret.
const FILE: &str = "client.properties";
/// The profile used if no connection is specified.
const DEFAULT: &str = "default";

/// Global connection flags.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Connection")]
pub(crate) struct ConnectionArguments {
    /// Comma-separated bootstrap broker addresses (env: BARNABAS_BOOTSTRAP).
    #[arg(short, long, global = true, value_name = "HOST:PORT")]
    #[arg(value_delimiter = ',')]
    bootstrap: Vec<String>,
    /// Java client properties file, or the directory of a mounted KafkaUser Secret (env:
    /// BARNABAS_PROPERTIES).
    #[arg(long, global = true, value_name = "PATH")]
    properties: Option<PathBuf>,
    /// Profile to load from ~/.config/barnabas/NAME.properties. The `default` profile is used if no
    /// connection is specified (env: BARNABAS_PROFILE).
    #[arg(long, global = true, value_name = "NAME")]
    profile: Option<String>,
    /// Schema registry URL (default: schema.registry.url in the client properties, or the
    /// KafkaCluster's registry; env: BARNABAS_REGISTRY).
    #[arg(long, global = true, value_name = "URL")]
    registry: Option<String>,
    #[command(flatten)]
    kubernetes: KubernetesArguments,
}

/// Creates clients for a cluster.
pub(crate) struct Connector {
    pub dialer: Arc<dyn Dialer>,
    pub bootstrap: Vec<String>,
    pub protocol: SecurityProtocol,
}

impl Connector {
    pub(crate) fn new(resolved: &ResolvedConnection) -> Result<Self> {
        let dialer = resolved.properties.dialer(Arc::clone(&resolved.dialer))?;
        Ok(Self {
            dialer,
            bootstrap: resolved.bootstrap.clone(),
            protocol: resolved.properties.protocol()?,
        })
    }

    /// Creates a client with its own connections.
    pub(crate) fn cluster(&self) -> Result<Cluster> {
        Cluster::new(Arc::clone(&self.dialer), &self.bootstrap, self.protocol)
    }
}

impl ConnectionArguments {
    /// Selects a second cluster by profile or properties file.
    pub(crate) fn from_profile_or_file(
        profile: Option<String>,
        properties: Option<PathBuf>,
    ) -> Self {
        Self { properties, profile, ..Self::default() }
    }

    /// Rejects flags that select different clusters. clap's `conflicts_with` misses global flags on
    /// different sides of a subcommand.
    pub(crate) fn check(&self) -> Result<()> {
        let profile = self.profile.as_ref().map(|_| "--profile");
        let properties = self.properties.as_ref().map(|_| "--properties");
        let direct = self.bootstrap.first().map(|_| "--bootstrap").or(profile).or(properties);
        match direct.zip(self.kubernetes.first_flag()).or(profile.zip(properties)) {
            Some((one, other)) => Err(Error::Usage(format!(
                "'{one}' cannot be used with '{other}': each selects a cluster, so remove one"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the Kubernetes flags if the connection goes through Kubernetes.
    pub(crate) fn in_kubernetes(&self) -> Option<&KubernetesArguments> {
        self.effective().uses_kubernetes().then_some(&self.kubernetes)
    }

    /// Creates a client, which connects on first use.
    pub(crate) async fn cluster(&self) -> Result<Cluster> {
        self.connector().await?.cluster()
    }

    /// Resolves the dialer, bootstrap addresses and security protocol.
    pub(crate) async fn connector(&self) -> Result<Connector> {
        Connector::new(&self.resolve().await?)
    }

    /// Uses only the profile or properties file, and `bootstrap` if that has no address.
    pub(crate) fn connector_or_at(self, bootstrap: &[String]) -> Result<Connector> {
        let properties = Self { bootstrap: bootstrap.to_vec(), ..self }.properties_file()?;
        let bootstrap = properties.bootstrap().unwrap_or_else(|| bootstrap.to_vec());
        Connector::new(&ResolvedConnection { dialer: Arc::new(TcpDialer), properties, bootstrap })
    }

    /// Creates a client and also returns its properties, in which `overrides` take precedence.
    pub(crate) async fn cluster_with_configs(
        &self,
        overrides: &[(String, String)],
    ) -> Result<(Cluster, Properties)> {
        let mut resolved = self.resolve().await?;
        for (name, value) in overrides {
            resolved.properties = resolved.properties.with(name, value.clone());
        }
        let cluster = Connector::new(&resolved)?.cluster()?;
        Ok((cluster, resolved.properties.with("bootstrap.servers", resolved.bootstrap.join(","))))
    }

    async fn resolve(&self) -> Result<ResolvedConnection> {
        let effective = self.effective();
        if effective.uses_kubernetes() {
            return Box::pin(effective.kubernetes.resolve()).await;
        }
        let properties = effective.client_properties()?;
        let bootstrap = effective.brokers(&properties)?;
        Ok(ResolvedConnection { dialer: Arc::new(TcpDialer), properties, bootstrap })
    }

    /// Whether `--registry` or its variable selects the registry.
    pub(crate) fn has_registry_url(&self) -> bool {
        self.effective().registry.is_some()
    }

    /// Replaces `--registry`.
    pub(crate) fn with_registry(self, registry: Option<String>) -> Self {
        Self { registry, ..self }
    }

    /// Creates a schema registry client. Fails if the connection has no registry.
    pub(crate) async fn registry(&self) -> Result<RegistryClient> {
        self.optional_registry().await?.ok_or_else(|| {
            let hint = format!("use --registry, or set {URL} in the client properties");
            Error::Usage(format!("no schema registry is configured: {hint}"))
        })
    }

    /// Creates a schema registry client, if the connection has a registry.
    pub(crate) async fn optional_registry(&self) -> Result<Option<RegistryClient>> {
        let effective = self.effective();
        let properties = match (effective.uses_kubernetes(), &effective.registry) {
            (true, None) => return Box::pin(effective.kubernetes.registry()).await?.client(),
            // A KafkaUser's credentials are for its own cluster only.
            (true, Some(_)) => Properties::default(),
            (false, _) => effective.client_properties()?,
        };
        // Another cluster's records must not get the ids of a local registry.
        let is_local = !effective.has_broker_flags() && properties.iter().next().is_none();
        let endpoint = Endpoint::direct(properties);
        match effective.registry.as_deref().or(is_local.then_some(LOCAL_REGISTRY)) {
            Some(url) => endpoint.with_url(url)?.client(),
            None => endpoint.client(),
        }
    }

    /// Returns client properties for `user`, by default the current user.
    pub(crate) async fn settings(&self, user: Option<&str>) -> Result<Properties> {
        let effective = self.effective();
        if effective.uses_kubernetes() {
            return Box::pin(effective.kubernetes.settings(user)).await;
        }
        let properties = effective.client_properties()?;
        if let Some(user) = user
            && !properties.matches_user(user)?
        {
            let text = "passwords cannot be read from brokers, and the client config has none for";
            let hint = format!("run `barnabas user password {user}` to generate a new password");
            return Err(Error::NotFound(format!("{text} {user}: {hint}")));
        }
        let brokers = effective.brokers(&properties)?.join(",");
        Ok(properties.with("bootstrap.servers", brokers))
    }

    fn brokers(&self, properties: &Properties) -> Result<Vec<String>> {
        if !self.bootstrap.is_empty() {
            return Ok(self.bootstrap.clone());
        }
        if let Some(brokers) = properties.bootstrap() {
            return Ok(brokers);
        }
        // `barnabas forward` may have put any cluster at the local address.
        if let Some(path) = &self.properties {
            print_note(&format!("{} has no bootstrap.servers: using {LOCAL}", path.display()));
        } else if let Some(name) = self.profile.as_deref().filter(|name| *name != DEFAULT) {
            return Err(Error::Usage(format!(
                "profile {name} has no bootstrap.servers: add it, or use --bootstrap"
            )));
        }
        Ok(vec![LOCAL.to_owned()])
    }

    /// Returns the program and the flags that select the same cluster again.
    pub(crate) fn invocation(&self) -> Vec<String> {
        let mut words = Vec::from_iter(is_plugin().then(|| "kubectl".to_owned()));
        words.push("barnabas".to_owned());
        // Commands that need the Kubernetes API ignore the variables that select brokers.
        let kubernetes = self.kubernetes.resolved_flags();
        let Self { bootstrap, properties, profile, registry, .. } = self.effective();
        let mut flags = kubernetes.unwrap_or_else(|| {
            let file = properties.map(|path| std::path::absolute(&path).unwrap_or(path));
            vec![
                ("bootstrap", (!bootstrap.is_empty()).then(|| bootstrap.join(","))),
                ("profile", profile.filter(|_| file.is_none())),
                ("properties", file.map(|path| path.display().to_string())),
            ]
        });
        // Registry commands reject a URL with credentials, and other commands do not need it.
        flags.push(("registry", registry.filter(|url| !url.contains(['@', '?']))));
        words.extend(flags.into_iter().filter_map(|(name, it)| Some(format!("--{name}={}", it?))));
        words
    }

    /// Returns the KafkaCluster that generated manifests refer to. It need not exist yet.
    pub(crate) fn manifest_cluster(&self) -> Result<ManifestCluster<'_>> {
        self.kubernetes
            .manifest_cluster()
            .ok_or_else(|| Error::Usage("specify the resource's KafkaCluster with -c".to_owned()))
    }

    fn uses_kubernetes(&self) -> bool {
        self.kubernetes.is_any_set() || is_plugin() && !self.has_broker_flags()
    }

    /// Returns the Kubernetes flags. Fails if a direct broker connection was specified.
    pub(crate) fn kubernetes(&self) -> Result<&KubernetesArguments> {
        if self.has_broker_flags() {
            let text = "this command requires the Kubernetes API server: select the cluster with \
                 -c, -n or --context instead of a broker connection";
            return Err(Error::Usage(text.to_owned()));
        }
        Ok(&self.kubernetes)
    }

    /// Returns a copy that selects the Kubernetes namespace `name`.
    pub(crate) fn with_namespace(&self, name: &str) -> Self {
        Self { kubernetes: self.kubernetes.with_namespace(name), ..self.clone() }
    }

    /// Creates a client for the KafkaCluster `name`.
    pub(crate) async fn kafka_cluster(&self, name: &str) -> Result<Cluster> {
        let arguments = self.kubernetes.with_cluster(name);
        let resolved = Box::pin(arguments.resolve()).await?;
        Connector::new(&resolved)?.cluster()
    }

    fn has_broker_flags(&self) -> bool {
        !self.bootstrap.is_empty() || self.properties.is_some() || self.profile.is_some()
    }

    fn effective(&self) -> Self {
        self.or_env(|name| std::env::var_os(name))
    }

    /// Falls back to environment variables if no flag selects a cluster. The two are never merged,
    /// so that credentials cannot be sent to the wrong cluster.
    fn or_env(&self, variable: impl Fn(&str) -> Option<OsString>) -> Self {
        if self.has_broker_flags() || self.kubernetes.is_any_set() {
            return self.clone();
        }
        let set = |name: &str| variable(name).filter(|value| !value.is_empty());
        let text = |name: &str| set(name).map(|value| value.to_string_lossy().into_owned());
        let bootstrap = text("BARNABAS_BOOTSTRAP").unwrap_or_default();
        let bootstrap = bootstrap.split(',').filter(|one| !one.is_empty()).map(str::to_owned);
        Self {
            bootstrap: bootstrap.collect(),
            properties: set("BARNABAS_PROPERTIES").map(PathBuf::from),
            profile: text("BARNABAS_PROFILE"),
            registry: self.registry.clone().or_else(|| text("BARNABAS_REGISTRY")),
            kubernetes: KubernetesArguments::default(),
        }
    }

    fn client_properties(&self) -> Result<Properties> {
        let kafka_opts = std::env::var_os("KAFKA_OPTS").unwrap_or_default();
        self.properties_file()?.or_jaas_file(&kafka_opts.to_string_lossy())
    }

    fn properties_file(&self) -> Result<Properties> {
        let read = |path: &Path| Properties::read(path, !self.bootstrap.is_empty());
        if let Some(path) = &self.properties {
            return read(&file(path));
        }
        let dir = profiles(|name| std::env::var_os(name).map(PathBuf::from));
        if let Some(name) = &self.profile {
            let dir = dir.ok_or_else(|| {
                Error::Usage("HOME is not set: specify the file with --properties".to_owned())
            })?;
            return read(&profile(&dir, name)?);
        }
        // Never send the default profile's credentials to another cluster.
        let default = dir.filter(|_| self.bootstrap.is_empty());
        let default = default.map(|dir| dir.join(format!("{DEFAULT}.properties")));
        match default.filter(|path| path.exists()) {
            Some(path) => read(&path),
            None => Ok(Properties::default()),
        }
    }
}

/// Extracts the connection flags from a partial command line. `command` is the root command.
pub(crate) fn from_partial(command: Command, words: &[String]) -> ConnectionArguments {
    let command = command.no_binary_name(true).ignore_errors(true);
    let resolved = command.try_get_matches_from(words).ok();
    let resolved =
        resolved.and_then(|matches| ConnectionArguments::from_arg_matches(&matches).ok());
    resolved.unwrap_or_default()
}

/// Whether the binary was invoked as the kubectl plugin or its completer.
fn is_plugin() -> bool {
    let program = std::env::args_os().next().map(PathBuf::from);
    let name = program.as_deref().and_then(Path::file_name).and_then(OsStr::to_str);
    name.is_some_and(|name| name.starts_with("kubectl"))
}

fn file(path: &Path) -> PathBuf {
    if path.is_dir() { path.join(FILE) } else { path.to_owned() }
}

/// Returns the profile directory according to the XDG Base Directory specification.
fn profiles(variable: impl Fn(&str) -> Option<PathBuf>) -> Option<PathBuf> {
    let configs = variable("XDG_CONFIG_HOME").filter(|path| path.is_absolute());
    let configs = configs.or_else(|| Some(variable("HOME")?.join(".config")));
    Some(configs?.join("barnabas"))
}

fn profile(dir: &Path, name: &str) -> Result<PathBuf> {
    if name.is_empty() || name.contains(['/', '\\']) {
        return Err(Error::Usage(format!(
            "invalid profile name {name}: use --properties for a path"
        )));
    }
    let path = dir.join(format!("{name}.properties"));
    if path.exists() {
        return Ok(path);
    }
    let text = format!("profile {name} not found: create {}", path.display());
    Err(Error::Usage(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_are_files_in_config_dir() {
        let home = |name: &str| (name == "HOME").then(|| PathBuf::from("/home/a"));
        assert_eq!(profiles(home), Some(PathBuf::from("/home/a/.config/barnabas")));
        assert_eq!(profiles(|_| Some(PathBuf::from("/c"))), Some(PathBuf::from("/c/barnabas")));
        assert_eq!(profiles(|_| None), None);
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("test.properties"), "").unwrap();
        assert!(profile(dir.path(), "test").is_ok());
        for wrong in ["", "other", "../test"] {
            assert_eq!(profile(dir.path(), wrong).unwrap_err().exit_code(), 2, "{wrong}");
        }
    }

    #[test]
    fn flags_override_all_environment_variables() {
        let variable = |name: &str| match name {
            "BARNABAS_BOOTSTRAP" => Some("a:1,b:2".into()),
            "BARNABAS_PROFILE" => Some("production".into()),
            "BARNABAS_REGISTRY" => Some("http://a:2".into()),
            _ => None,
        };
        let resolved = ConnectionArguments::default().or_env(variable);
        assert_eq!(resolved.bootstrap, ["a:1", "b:2"]);
        assert_eq!(resolved.profile.as_deref(), Some("production"));
        assert_eq!(resolved.registry.as_deref(), Some("http://a:2"));
        let bootstrap = vec!["c:3".to_owned()];
        let option = ConnectionArguments { bootstrap, ..ConnectionArguments::default() };
        let resolved = option.or_env(variable);
        assert_eq!(resolved.registry, None);
        assert_eq!((resolved.bootstrap, resolved.profile), (vec!["c:3".to_owned()], None));
    }

    #[test]
    fn rejects_two_clusters_wherever_their_flags_stand() {
        let check = |line: String| {
            let command = ConnectionArguments::augment_args(Command::new("barnabas"));
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            from_partial(command.subcommand(Command::new("status")), &words).check()
        };
        let kubernetes = ["-c a", "-n a", "--context a", "--kubeconfig a", "--user a"];
        let direct = ["-b a:1", "--profile a", "--properties a"];
        let pairs = direct.into_iter().flat_map(|one| kubernetes.map(|other| (one, other)));
        for (one, other) in pairs.chain([("--profile a", "--properties a")]) {
            for line in [format!("{one} status {other}"), format!("{other} status {one}")] {
                assert_eq!(check(line).unwrap_err().exit_code(), 2, "{one} {other}");
            }
        }
        check("-b a:1 status --profile a".to_owned()).unwrap();
        check("-n a status --user a".to_owned()).unwrap();
    }

    #[test]
    fn named_profile_needs_address() {
        let mut flags = ConnectionArguments::from_profile_or_file(Some("staging".into()), None);
        assert_eq!(flags.brokers(&Properties::default()).unwrap_err().exit_code(), 2);
        flags.bootstrap = vec!["a:1".to_owned()];
        assert_eq!(flags.brokers(&Properties::default()).unwrap(), ["a:1"]);
    }

    #[test]
    fn invocation_keeps_cluster_and_omits_credentials() {
        let flags = ConnectionArguments::from_profile_or_file(Some("staging".into()), None);
        let flags = flags.with_registry(Some("http://a:secret@b".to_owned()));
        assert_eq!(flags.invocation(), ["barnabas", "--profile=staging"]);
    }

    #[test]
    fn reads_mounted_secret_directory() {
        let dir = tempfile::tempdir().unwrap();
        let text = "bootstrap.servers=b:9093\nsecurity.protocol=SSL\n";
        std::fs::write(dir.path().join(FILE), text).unwrap();
        let properties = Some(dir.path().to_owned());
        let arguments = ConnectionArguments { properties, ..ConnectionArguments::default() };
        let resolved = arguments.client_properties().unwrap();
        assert_eq!(resolved.bootstrap(), Some(vec!["b:9093".to_owned()]));
    }
}
