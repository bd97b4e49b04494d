//! Which cluster is meant, and how to connect to it.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_security::SecurityProtocol;
use clap::{Args, Command, FromArgMatches};

use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::kubernetes::{Found, KubernetesArguments};
use crate::manifest::Home;
use crate::properties::Properties;

/// Where a broker for development listens.
const LOCAL: &str = "127.0.0.1:9092";
/// The file of that name in a folder: so the Secret of a KafkaUser has it.
const FILE: &str = "client.properties";
/// The profile that is taken when nothing else says where to connect.
const DEFAULT: &str = "default";

/// Options of all commands.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Connection")]
pub(crate) struct ConnectionArguments {
    /// Addresses of brokers; the first that answers names the others. Or set BARNABAS_BOOTSTRAP.
    #[arg(short, long, global = true, value_name = "HOST:PORT")]
    #[arg(value_delimiter = ',')]
    bootstrap: Vec<String>,
    /// A file with the configs of a Java client, or the folder where the Secret of a KafkaUser is
    /// mounted. Or set BARNABAS_PROPERTIES.
    #[arg(long, global = true, value_name = "PATH")]
    properties: Option<PathBuf>,
    /// The same file by its name in ~/.config/barnabas, without .properties. `default` is taken
    /// when nothing else is said. Or set BARNABAS_PROFILE.
    #[arg(long, global = true, value_name = "NAME")]
    #[arg(conflicts_with = "properties")]
    profile: Option<String>,
    #[command(flatten)]
    kubernetes: KubernetesArguments,
}

/// How to connect to the brokers of a cluster.
pub(crate) struct Reach {
    pub dialer: Arc<dyn Dialer>,
    /// Their first addresses.
    pub bootstrap: Vec<String>,
    pub protocol: SecurityProtocol,
}

impl Reach {
    fn new(found: &Found) -> Result<Self> {
        let dialer = found.properties.dialer(Arc::clone(&found.dialer))?;
        Ok(Self {
            dialer,
            bootstrap: found.bootstrap.clone(),
            protocol: found.properties.protocol()?,
        })
    }

    /// The cluster, with connections of its own.
    pub(crate) fn cluster(&self) -> Result<Cluster> {
        Cluster::new(Arc::clone(&self.dialer), &self.bootstrap, self.protocol)
    }
}

impl ConnectionArguments {
    /// Another cluster than the one that the options name: that of a profile or a file.
    pub(crate) fn other(profile: Option<String>, properties: Option<PathBuf>) -> Self {
        Self { properties, profile, ..Self::default() }
    }

    /// The Kubernetes with the KafkaCluster, unless the options or variables name brokers.
    pub(crate) fn in_kubernetes(&self) -> Option<&KubernetesArguments> {
        self.meant().are_in_kubernetes().then_some(&self.kubernetes)
    }

    /// The cluster. Connections to it are opened when something is asked.
    pub(crate) async fn cluster(&self) -> Result<Cluster> {
        self.reach().await?.cluster()
    }

    /// What is needed to connect to the cluster.
    pub(crate) async fn reach(&self) -> Result<Reach> {
        Reach::new(&self.find().await?)
    }

    /// The cluster, and the configs of the connection to it.
    pub(crate) async fn cluster_with_configs(&self) -> Result<(Cluster, Properties)> {
        let found = self.find().await?;
        let cluster = Reach::new(&found)?.cluster()?;
        Ok((cluster, found.properties.with("bootstrap.servers", found.bootstrap.join(","))))
    }

    async fn find(&self) -> Result<Found> {
        let meant = self.meant();
        if meant.are_in_kubernetes() {
            return Box::pin(meant.kubernetes.find()).await;
        }
        let properties = meant.client_properties()?;
        let bootstrap = meant.brokers(&properties);
        Ok(Found { dialer: Arc::new(TcpDialer), properties, bootstrap })
    }

    /// The configs of a client that connects as a user, by default as the one of these options.
    pub(crate) async fn settings(&self, user: Option<&str>) -> Result<Properties> {
        let meant = self.meant();
        if meant.are_in_kubernetes() {
            return Box::pin(meant.kubernetes.settings(user)).await;
        }
        let properties = meant.client_properties()?;
        if let Some(user) = user
            && !properties.are_for(user)?
        {
            let text = "brokers tell nobody the password of a user, and these options have none of";
            let step = format!("`barnabas user password {user}` makes a new one");
            return Err(Error::NotFound(format!("{text} {user}: {step}")));
        }
        let brokers = meant.brokers(&properties).join(",");
        Ok(properties.with("bootstrap.servers", brokers))
    }

    fn brokers(&self, properties: &Properties) -> Vec<String> {
        match &self.bootstrap[..] {
            [] => properties.bootstrap().unwrap_or_else(|| vec![LOCAL.to_owned()]),
            given => given.to_vec(),
        }
    }

    /// The KafkaCluster that resources are for. Nothing is asked: it need not exist yet.
    pub(crate) fn home(&self) -> Result<Home<'_>> {
        self.kubernetes.home().ok_or_else(|| {
            Error::Usage("name the KafkaCluster that the resource is for, with -c".to_owned())
        })
    }

    fn are_in_kubernetes(&self) -> bool {
        self.kubernetes.are_given() || is_plugin() && !self.name_brokers()
    }

    /// The options for Kubernetes, for a command that needs its API server.
    pub(crate) fn kubernetes(&self) -> Result<&KubernetesArguments> {
        if self.name_brokers() {
            let text = "this command asks the API server of Kubernetes, and no broker: name the \
                        cluster with -c, -n or --context";
            return Err(Error::Usage(text.to_owned()));
        }
        Ok(&self.kubernetes)
    }

    /// The brokers of the KafkaCluster with this name.
    pub(crate) async fn kafka_cluster(&self, name: &str) -> Result<Cluster> {
        let named = self.kubernetes.named(name);
        let found = Box::pin(named.find()).await?;
        Reach::new(&found)?.cluster()
    }

    fn name_brokers(&self) -> bool {
        !self.bootstrap.is_empty() || self.properties.is_some() || self.profile.is_some()
    }

    fn meant(&self) -> Self {
        self.or_variables(|name| std::env::var_os(name))
    }

    /// What the environment says, unless an option says which cluster is meant: no cluster gets the
    /// password of another one.
    fn or_variables(&self, variable: impl Fn(&str) -> Option<OsString>) -> Self {
        if self.name_brokers() || self.kubernetes.are_given() {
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
        let folder = profiles(|name| std::env::var_os(name).map(PathBuf::from));
        if let Some(name) = &self.profile {
            let folder = folder.ok_or_else(|| {
                Error::Usage("HOME is not set: name the file with --properties".to_owned())
            })?;
            return read(&profile(&folder, name)?);
        }
        // Another cluster must not get the password of the default one.
        let default = folder.filter(|_| self.bootstrap.is_empty());
        let default = default.map(|folder| folder.join(format!("{DEFAULT}.properties")));
        match default.filter(|path| path.exists()) {
            Some(path) => read(&path),
            None => Ok(Properties::default()),
        }
    }
}

/// What a command line says that is not finished yet. `command` is the whole program.
pub(crate) fn of_unfinished(command: Command, words: &[String]) -> ConnectionArguments {
    let command = command.no_binary_name(true).ignore_errors(true);
    let found = command.try_get_matches_from(words).ok();
    let found = found.and_then(|matches| ConnectionArguments::from_arg_matches(&matches).ok());
    found.unwrap_or_default()
}

/// Whether this is `kubectl barnabas`, or completes it.
fn is_plugin() -> bool {
    let program = std::env::args_os().next().map(PathBuf::from);
    let name = program.as_deref().and_then(Path::file_name).and_then(OsStr::to_str);
    name.is_some_and(|name| name.starts_with("kubectl"))
}

fn file(path: &Path) -> PathBuf {
    if path.is_dir() { path.join(FILE) } else { path.to_owned() }
}

/// Where profiles are, by the rules of the XDG.
fn profiles(variable: impl Fn(&str) -> Option<PathBuf>) -> Option<PathBuf> {
    let configs = variable("XDG_CONFIG_HOME").filter(|path| path.is_absolute());
    let configs = configs.or_else(|| Some(variable("HOME")?.join(".config")));
    Some(configs?.join("barnabas"))
}

fn profile(folder: &Path, name: &str) -> Result<PathBuf> {
    if name.is_empty() || name.contains(['/', '\\']) {
        return Err(Error::Usage(format!("{name} is no name of a profile: use --properties")));
    }
    let path = folder.join(format!("{name}.properties"));
    if path.exists() {
        return Ok(path);
    }
    let text = format!("there is no profile {name}: write {}", path.display());
    Err(Error::Usage(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn profiles_are_files_in_the_folder_of_configs() {
        let home = |name: &str| (name == "HOME").then(|| PathBuf::from("/home/a"));
        assert_eq!(profiles(home), Some(PathBuf::from("/home/a/.config/barnabas")));
        assert_eq!(profiles(|_| Some(PathBuf::from("/c"))), Some(PathBuf::from("/c/barnabas")));
        assert_eq!(profiles(|_| None), None);
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("test.properties"), "").unwrap();
        assert!(profile(folder.path(), "test").is_ok());
        for wrong in ["", "other", "../test"] {
            assert_eq!(profile(folder.path(), wrong).unwrap_err().exit_code(), 2, "{wrong}");
        }
    }

    #[test]
    fn options_leave_the_variables_aside() {
        let variable = |name: &str| match name {
            "BARNABAS_BOOTSTRAP" => Some("a:1,b:2".into()),
            "BARNABAS_PROFILE" => Some("production".into()),
            _ => None,
        };
        let found = ConnectionArguments::default().or_variables(variable);
        assert_eq!(found.bootstrap, ["a:1", "b:2"]);
        assert_eq!(found.profile.as_deref(), Some("production"));
        let bootstrap = vec!["c:3".to_owned()];
        let option = ConnectionArguments { bootstrap, ..ConnectionArguments::default() };
        let found = option.or_variables(variable);
        assert_eq!((found.bootstrap, found.profile), (vec!["c:3".to_owned()], None));
    }

    #[test]
    fn a_mounted_secret_is_a_folder() {
        let folder = tempfile::tempdir().unwrap();
        let text = "bootstrap.servers=b:9093\nsecurity.protocol=SSL\n";
        std::fs::write(folder.path().join(FILE), text).unwrap();
        let properties = Some(folder.path().to_owned());
        let arguments = ConnectionArguments { properties, ..ConnectionArguments::default() };
        let found = arguments.client_properties().unwrap();
        assert_eq!(found.bootstrap(), Some(vec!["b:9093".to_owned()]));
    }
}
