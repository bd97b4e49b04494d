//! TLS.

use crate::config::define::{def, null, reason};
use crate::config::{ConfigDef, ConfigType, Validator};

pub(in crate::config) const DEFINITIONS: &[ConfigDef] = &[
    null(
        "barnabas.ssl.crl.location",
        ConfigType::String,
        "File with a CRL, in PEM or DER, of each CA that issues client certificates. Not a config \
         of Apache Kafka.",
    )
    .internal(),
    def(
        "ssl.allow.dn.changes",
        ConfigType::Boolean,
        "false",
        "Whether a new certificate may have another distinguished name.",
    )
    .low(),
    def(
        "ssl.allow.san.changes",
        ConfigType::Boolean,
        "false",
        "Whether a new certificate may have other alternative names.",
    )
    .low(),
    def("ssl.cipher.suites", ConfigType::List, "", "Cipher suites that are enabled.").per_broker(),
    def(
        "ssl.client.auth",
        ConfigType::String,
        "none",
        "Whether clients must present a certificate.",
    )
    .check(Validator::OneOf(&["required", "requested", "none"]))
    .per_broker(),
    def(
        "ssl.enabled.protocols",
        ConfigType::List,
        "TLSv1.2,TLSv1.3",
        "TLS versions that are enabled.",
    )
    .per_broker(),
    def(
        "ssl.endpoint.identification.algorithm",
        ConfigType::String,
        "https",
        "How host names are checked.",
    )
    .low()
    .per_broker(),
    null("ssl.engine.factory.class", ConfigType::Class, "Java class that creates TLS engines.")
        .low()
        .per_broker()
        .default_only(reason::JVM),
    null("ssl.key.password", ConfigType::Password, "Password of the private key.").per_broker(),
    def("ssl.keymanager.algorithm", ConfigType::String, "SunX509", "Java key manager algorithm.")
        .per_broker()
        .inert(reason::JVM_CHOICE),
    null("ssl.keystore.certificate.chain", ConfigType::Password, "Certificate chain, PEM.")
        .per_broker(),
    null("ssl.keystore.key", ConfigType::Password, "Private key, PEM.").per_broker(),
    null("ssl.keystore.location", ConfigType::String, "File with key and certificate.")
        .per_broker(),
    null("ssl.keystore.password", ConfigType::Password, "Keystore password.").per_broker(),
    def("ssl.keystore.type", ConfigType::String, "JKS", "Keystore format.")
        .per_broker()
        .inert(reason::STORE),
    def(
        "ssl.principal.mapping.rules",
        ConfigType::String,
        "DEFAULT",
        "Rules that turn distinguished names into user names.",
    )
    .low(),
    def("ssl.protocol", ConfigType::String, "TLSv1.3", "TLS version of the Java context.")
        .per_broker()
        .inert(reason::PROTOCOL),
    // Other providers are rejected: they imply requirements such as certified cryptography.
    null("ssl.provider", ConfigType::String, "Java security provider.")
        .check(Validator::OneOf(&["", "SunJSSE"]))
        .per_broker()
        .inert(reason::JVM_CHOICE),
    null("ssl.secure.random.implementation", ConfigType::String, "Java random generator.")
        .low()
        .per_broker()
        .inert(reason::JVM_CHOICE),
    def("ssl.trustmanager.algorithm", ConfigType::String, "PKIX", "Java trust manager algorithm.")
        .per_broker()
        .inert(reason::JVM_CHOICE),
    null("ssl.truststore.certificates", ConfigType::Password, "Trusted certificates, PEM.")
        .per_broker(),
    null("ssl.truststore.location", ConfigType::String, "File with trusted certificates.")
        .per_broker(),
    null("ssl.truststore.password", ConfigType::Password, "Truststore password.").per_broker(),
    def("ssl.truststore.type", ConfigType::String, "JKS", "Truststore format.")
        .per_broker()
        .inert(reason::STORE),
];
