//! Reads a client's properties file, and the JAAS file of `KAFKA_OPTS`.

use std::path::Path;

use barnabas_client_config::{ClientProperties, JAAS_CONFIG, content};
use barnabas_properties::{JaasFile, JavaOptions, broken_continuation, decode};
use barnabas_security::SecurityProtocol;
use barnabas_security::sasl::{LoginModule, Mechanism};

use super::Properties;
use crate::error::{Error, Result};
use crate::text::print_note;

const JAAS_SECTION: &str = "KafkaClient";
/// Configs whose absence would select the wrong cluster or plaintext, with their misspellings
/// normalized by [`letters`].
const CRITICAL: [(&str, &[&str]); 2] = [
    (
        "bootstrap.servers",
        &[
            "bootstrapservers",
            "bootstrapserver",
            "metadatabrokerlist",
            "kafkabootstrapservers",
            "springkafkabootstrapservers",
        ],
    ),
    (
        "security.protocol",
        &[
            "securityprotocol",
            "kafkasecurityprotocol",
            "springkafkasecurityprotocol",
            "springkafkapropertiessecurityprotocol",
        ],
    ),
];

impl Properties {
    /// Reads a file in UTF-8 or UTF-16. `has_brokers` is whether `--bootstrap` is set.
    pub(crate) fn read(path: &Path, has_brokers: bool) -> Result<Self> {
        let shown = path.display();
        let bytes = content(path).map_err(|reason| {
            Error::Usage(format!("failed to read client properties {shown}: {reason}"))
        })?;
        let failed = |reason: String| Error::Usage(format!("{shown}: {reason}"));
        let properties = Self::from_bytes(&bytes).map_err(failed)?;
        if let Some(line) = broken_continuation(&decode(&bytes)) {
            print_note(&format!(
                "{shown}: line {line} has whitespace after the trailing backslash: remove it to \
                 continue the value on the next line"
            ));
        }
        properties.check_names(has_brokers).map_err(failed)?;
        Ok(properties)
    }

    fn from_bytes(bytes: &[u8]) -> std::result::Result<Self, String> {
        ClientProperties::from_bytes(bytes).map(Self).map_err(|error| error.to_string())
    }

    /// Rejects a misspelled critical config that would have changed the connection. Other unknown
    /// configs are ignored, as in Java.
    fn check_names(&self, has_brokers: bool) -> std::result::Result<(), String> {
        for (expected, misspellings) in CRITICAL {
            let has_effect = |value: &str| match expected {
                "bootstrap.servers" => {
                    !has_brokers && !matches!(value, "localhost:9092" | "127.0.0.1:9092")
                }
                _ => !value.eq_ignore_ascii_case("PLAINTEXT"),
            };
            let is_near_miss = |name: &&str| {
                misspellings.contains(&letters(name).as_str())
                    && self.get(name).is_some_and(has_effect)
            };
            if self.raw(expected).is_none()
                && let Some(found) = self.iter().map(|(name, _)| name).find(is_near_miss)
            {
                return Err(format!("unknown config {found:?}: use {expected}"));
            }
        }
        Ok(())
    }

    /// Loads credentials from the JAAS file in `kafka_opts` if a password is needed and
    /// `sasl.jaas.config` is not set.
    pub(crate) fn or_jaas_file(self, kafka_opts: &str) -> Result<Self> {
        let needs_login = self.protocol().is_ok_and(SecurityProtocol::has_sasl)
            && self.mechanism().is_ok_and(|mechanism| mechanism != Mechanism::OauthBearer)
            && self.get(JAAS_CONFIG).is_none();
        let options = JavaOptions::parse(kafka_opts);
        let Some(path) = options.jaas_path().filter(|_| needs_login) else { return Ok(self) };
        let login = client_login(Path::new(path), &options).map_err(|reason| {
            Error::Usage(format!("JAAS file {path} (from KAFKA_OPTS): {reason}"))
        })?;
        Ok(self.with(JAAS_CONFIG, login))
    }
}

/// The first login module of the client section, as a value of `sasl.jaas.config`.
fn client_login(path: &Path, options: &JavaOptions) -> std::result::Result<String, String> {
    let text = decode(&content(path)?);
    let file = JaasFile::parse(&text, options).map_err(|error| error.to_string())?;
    let Some([entry, ..]) = file.section(JAAS_SECTION) else {
        return Err(format!("missing section {JAAS_SECTION}: add it, or set {JAAS_CONFIG}"));
    };
    let line = entry.line;
    let module =
        LoginModule::parse(&entry.text).map_err(|error| format!("line {line}: {error}"))?;
    match ["username", "password"].into_iter().find(|name| !module.options.contains_key(*name)) {
        Some(name) => Err(format!("line {line}: {name} is missing")),
        None => Ok(entry.text.clone()),
    }
}

/// The ASCII letters of a name, in lower case.
fn letters(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphabetic).map(|it| it.to_ascii_lowercase()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: &str = "bootstrap.servers=b:1\n\
        # Größe\n\
        security.protocol=SASL_SSL\n\
        sasl.mechanism=SCRAM-SHA-512\n\
        sasl.jaas.config=a.B required username=\"app\" password=\"päss\";\n";

    #[test]
    fn tolerates_encodings_line_endings_whitespace_and_case() {
        let with_bom = format!("\u{feff}{CLIENT}");
        let lower_case = CLIENT.replace("SASL_SSL", "sasl_ssl").replace("SCRAM-SHA", "scram-sha");
        let variants: [Vec<u8>; 9] = [
            CLIENT.into(),
            with_bom.as_str().into(),
            with_bom.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            CLIENT.replace('\n', "\r\n").into(),
            CLIENT.replace('\n', "\r").into(),
            CLIENT.replace('\n', " \t\n").into(),
            CLIENT.replace("b:1", "SASL_SSL://b:1").into(),
            [b"# Gr\xf6\xdfe\n", CLIENT.as_bytes()].concat(),
            lower_case.into(),
        ];
        for (index, bytes) in variants.iter().enumerate() {
            let properties = Properties::from_bytes(bytes).unwrap();
            assert_eq!(properties.bootstrap().unwrap(), ["b:1"], "{index}");
            assert_eq!(properties.protocol().unwrap(), SecurityProtocol::SaslSsl, "{index}");
            assert_eq!(properties.get("sasl.mechanism"), Some("SCRAM-SHA-512"), "{index}");
            assert!(properties.logs_in_as("app", "päss"), "{index}");
        }
    }

    #[test]
    fn rejects_misspelled_critical_configs() {
        let cases = [
            ("Bootstrap.Servers=b:1", "bootstrap.servers"),
            ("\u{200b}bootstrap.servers=b:1", "bootstrap.servers"),
            ("bootstrap-server=b:1", "bootstrap.servers"),
            ("spring.kafka.bootstrap-servers=b:1", "bootstrap.servers"),
            ("SECURITY_PROTOCOL=SSL", "security.protocol"),
            ("spring.kafka.properties.security.protocol=SSL", "security.protocol"),
        ];
        for (text, expected) in cases {
            let error = Properties::parse(text).unwrap().check_names(false).unwrap_err();
            assert!(error.ends_with(&format!("use {expected}")), "{error}");
        }
        let check =
            |text: &str, has_brokers| Properties::parse(text).unwrap().check_names(has_brokers);
        assert_eq!(check("bootstrap.servers=b:1\nmetadata.broker.list=b:1", false), Ok(()));
        assert_eq!(check("metadata.broker.list=b:1", true), Ok(()));
        assert_eq!(check("metadata.broker.list=localhost:9092", false), Ok(()));
        assert_eq!(check("kafka.security.protocol=PLAINTEXT", false), Ok(()));
        assert!(check("kafka.security.protocol=SSL", true).is_err());
    }

    #[test]
    fn falls_back_to_jaas_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let options = format!("-Xmx1g -Djava.security.auth.login.config={}", file.path().display());
        let read = |text: &str| Properties::parse(text).unwrap().or_jaas_file(&options);
        let sasl = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n";
        let server = "KafkaServer { a.B required username=\"node\" password=\"x\"; };\n";
        std::fs::write(file.path(), server).unwrap();
        let error = read(sasl).err().unwrap().to_string();
        assert!(error.contains("KAFKA_OPTS") && error.contains("KafkaClient"), "{error}");
        assert!(read("security.protocol=SSL").unwrap().get(JAAS_CONFIG).is_none());
        let client = "KafkaClient {\r\n a.B required\r\n username=\"a\" password=\"b\";\r\n};";
        std::fs::write(file.path(), format!("{server}{client}")).unwrap();
        assert!(read(sasl).unwrap().logs_in_as("a", "b"));
        assert!(read(CLIENT).unwrap().logs_in_as("app", "päss"));
    }
}
