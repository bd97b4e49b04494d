//! Reads a source's client properties, and confines their paths to the credentials directory.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::IssuedToken;
use barnabas_client_config::PropertiesError::{self, Invalid};
use barnabas_client_config::{ClientProperties, JAAS_CONFIG, TOKEN_URL, content};
use barnabas_http::client::Url;
use barnabas_oauth::IssuerPolicy;
use barnabas_oauth::own_token::{CLIENT_ID, CLIENT_SECRET, TokenEndpoint, client_credentials};
use barnabas_properties::{broken_continuation, decode};
use barnabas_security::sasl::{Mechanism, TokenRenewal};

pub(super) const DIR_CONFIG: &str = "barnabas.link.credentials.dir";
const STORE_FILES: [&str; 2] = ["ssl.truststore.location", "ssl.keystore.location"];
const INLINE_STORES: [&str; 2] = ["ssl.truststore.certificates", "ssl.keystore.key"];
const TOKEN_BACKOFF: Duration = Duration::from_millis(100);
const TOKEN_BACKOFF_MAX: Duration = Duration::from_secs(10);

type Result<T> = std::result::Result<T, PropertiesError>;

/// The only directory from which links read files.
#[derive(Clone, Debug)]
pub(super) struct CredentialsDir {
    path: PathBuf,
    /// The node's own key stores and tokens, which may be in the same directory.
    identity_files: Vec<PathBuf>,
}

/// The content of `NAME.properties`.
pub(super) struct SourceCredentials {
    pub properties: ClientProperties,
    /// Set if tokens come from an OAuth server.
    pub endpoint: Option<TokenEndpoint>,
    /// The contents of the properties file and of the files that it names.
    files: Vec<Vec<u8>>,
}

struct Reader<'a> {
    dir: &'a CredentialsDir,
    files: Vec<Vec<u8>>,
}

impl CredentialsDir {
    /// Returns `None` if the node's `settings` have no directory.
    pub(super) fn new(settings: &BTreeMap<String, String>) -> Option<Self> {
        let path = settings.get(DIR_CONFIG).filter(|path| !path.is_empty())?;
        let suffixes = ["ssl.keystore.location", "endpoint.token.file", TOKEN_URL];
        let identity_files = settings
            .iter()
            .filter(|(name, _)| suffixes.iter().any(|suffix| name.ends_with(*suffix)))
            .map(|(_, value)| value.trim_start_matches("file:").trim_start_matches("//localhost"))
            .map(PathBuf::from)
            .collect();
        Some(Self { path: PathBuf::from(path), identity_files })
    }
}

impl SourceCredentials {
    /// Blocks on the disk.
    pub(super) fn read(dir: Option<&CredentialsDir>, name: &str) -> Result<Self> {
        let dir = dir.ok_or_else(|| Invalid(format!("set {DIR_CONFIG} on every broker")))?;
        let file = format!("{name}.properties");
        let bytes = read_inside(dir, &dir.path.join(&file), &file)?;
        if let Some(line) = broken_continuation(&decode(&bytes)) {
            let text = format!("line {line} has whitespace after its final backslash: remove it");
            return Err(Invalid(text));
        }
        let properties = ClientProperties::from_bytes(&bytes)?;
        check(&properties)?;
        let mut reader = Reader { dir, files: vec![bytes] };
        let mut properties = reader.resolve_stores(properties)?;
        let mut endpoint = None;
        if properties.uses_identity_provider() {
            endpoint = Some(reader.token_endpoint(&properties)?);
        } else if matches!(properties.mechanism(), Ok(Mechanism::OauthBearer)) {
            let path = reader.resolve(TOKEN_URL, &properties.token_file()?)?;
            properties = properties.with(TOKEN_URL, format!("file://{path}"));
        }
        Ok(Self { properties, endpoint, files: reader.files })
    }

    pub(super) fn has_same_files(&self, other: &Self) -> bool {
        self.files == other.files
    }
}

impl fmt::Debug for SourceCredentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SourceCredentials").finish_non_exhaustive()
    }
}

impl Reader<'_> {
    /// Returns the full path with its symlinks, whose targets Kubernetes deletes on each update.
    fn resolve(&mut self, config: &str, path: &Path) -> Result<String> {
        let path = self.dir.path.join(path);
        self.files.push(read_inside(self.dir, &path, config)?);
        Ok(path.display().to_string())
    }

    fn resolve_stores(&mut self, mut properties: ClientProperties) -> Result<ClientProperties> {
        for config in STORE_FILES {
            if let Some(location) = properties.get(config) {
                let path = self.resolve(config, Path::new(location))?;
                properties = properties.with(config, path);
            }
        }
        Ok(properties)
    }

    fn token_endpoint(&mut self, properties: &ClientProperties) -> Result<TokenEndpoint> {
        let url = properties.get(TOKEN_URL).and_then(Url::parse);
        let url = url.filter(|url| url.is_encrypted || url.is_local()).ok_or_else(|| {
            Invalid(format!("set {TOKEN_URL} to an https:// URL without a user or password"))
        })?;
        let options = properties.login_module()?.map_or_default(|module| module.options);
        let Some(client) = client_credentials(|name| properties.get(name), &options) else {
            return Err(Invalid(format!(
                "set {CLIENT_ID} and {CLIENT_SECRET}, or clientId and clientSecret in {JAAS_CONFIG}"
            )));
        };
        // As in Java, the endpoint's TLS configs are options of the login module.
        let mut tls = ClientProperties::default();
        for (name, value) in &options {
            tls = tls.with(name, value.reveal().to_owned());
        }
        let tls = url.is_encrypted.then_some(self.resolve_stores(tls)?.tls_settings()?);
        let renewal = TokenRenewal::new(TOKEN_BACKOFF, TOKEN_BACKOFF_MAX);
        let token = Arc::new(IssuedToken::new(url.to_string()));
        Ok(TokenEndpoint { url, client, renewal, tls, policy: IssuerPolicy::default(), token })
    }
}

/// Rejects security settings that would be ignored. An empty or misspelled file must not select
/// plaintext.
fn check(properties: &ClientProperties) -> Result<()> {
    let has_any = |names: &[&str]| names.iter().any(|name| properties.get(name).is_some());
    let protocol = properties.protocol()?;
    let options = properties.login_module()?.map_or_default(|module| module.options);
    let problem = if !has_any(&["security.protocol"]) {
        "security.protocol is missing: set it to SASL_SSL, SSL, SASL_PLAINTEXT or PLAINTEXT"
    } else if has_any(&["config.providers"]) {
        "config.providers is not supported: remove it, and write the values into the file"
    } else if !protocol.has_tls() && (has_any(&STORE_FILES) || has_any(&INLINE_STORES)) {
        "security.protocol has no TLS: set it to SSL or SASL_SSL, or remove the ssl.* configs"
    } else if !protocol.has_sasl() && has_any(&[JAAS_CONFIG, TOKEN_URL]) {
        "security.protocol has no SASL: set it to SASL_SSL, or remove the sasl.* configs"
    } else if options.keys().any(|name| name.starts_with("extension_")) {
        "SASL extensions are not supported: remove the extension_* options, or use a password"
    } else {
        return Ok(());
    };
    Err(Invalid(problem.to_owned()))
}

/// Reads a regular file that is inside `dir` once symlinks are resolved. The error does not reveal
/// whether a file exists elsewhere.
fn read_inside(dir: &CredentialsDir, path: &Path, label: &str) -> Result<Vec<u8>> {
    let shown = dir.path.display();
    let root = dir.path.canonicalize();
    let root = root.map_err(|error| Invalid(format!("check {DIR_CONFIG}: {shown}: {error}")))?;
    let file = path.canonicalize().ok().filter(|file| file.starts_with(&root) && file.is_file());
    let file = file.ok_or_else(|| {
        Invalid(format!("{label} is not a file in {shown}: put it there on every broker"))
    })?;
    if dir.identity_files.iter().any(|own| own.canonicalize().is_ok_and(|own| own == file)) {
        return Err(Invalid(format!("{label} is this node's identity: give the link its own")));
    }
    content(&file).map_err(|reason| Invalid(format!("failed to read {label}: {reason}")))
}
