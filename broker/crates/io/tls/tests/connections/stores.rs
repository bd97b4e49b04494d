//! Key store and trust store formats.

use barnabas_tls::{TlsConnector, TlsListener, TlsSettings};
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, PrivateKey, PrivateKeyChain};
use pkcs8::{LineEnding, PrivateKeyInfoRef};

use crate::ca::{TestCa, connect, fixture_path};

/// The key and the certificate of a file of [`TestCa::sign`].
fn parts(ca: &TestCa) -> (rcgen::KeyPair, String) {
    ca.sign("server.pem", "server", "localhost");
    let text = std::fs::read_to_string(ca.path("server.pem")).unwrap();
    let at = text.find("-----BEGIN CERTIFICATE").unwrap();
    (rcgen::KeyPair::from_pem(&text[..at]).unwrap(), text[at..].to_owned())
}

fn der(certificate: &str) -> Vec<u8> {
    pkcs8::der::Document::from_pem(certificate).unwrap().1.into_vec()
}

fn read(configs: &[(&str, &str)]) -> TlsSettings {
    TlsSettings::read(|name| {
        let found = configs.iter().find(|(key, _)| *key == name);
        found.map(|(_, value)| (*value).to_owned())
    })
    .unwrap()
}

#[tokio::test]
async fn decrypts_single_line_pem_key() {
    let ca = TestCa::new();
    let (key, certificate) = parts(&ca);
    let key = key.serialize_der();
    let encrypted = PrivateKeyInfoRef::try_from(&key[..]).unwrap().encrypt("swordfish").unwrap();
    let encrypted = encrypted.to_pem("ENCRYPTED PRIVATE KEY", LineEnding::LF).unwrap();
    // A backslash at the end of a line of a properties file leaves no line break.
    let (key, chain) = (encrypted.replace('\n', " "), certificate.replace('\n', " "));
    let listener_with = |password| {
        let configs = [
            ("ssl.keystore.key", key.as_str()),
            ("ssl.keystore.certificate.chain", &chain),
            ("ssl.key.password", password),
        ];
        TlsListener::new(read(&configs))
    };
    let wrong = listener_with("catfish").unwrap_err().to_string();
    assert_eq!(wrong, "ssl.keystore.key: ssl.key.password does not decrypt the key");
    assert!(listener_with("").unwrap_err().to_string().ends_with("set ssl.key.password"));
    let ends = connect(&listener_with("swordfish").unwrap(), &ca.dialer(None, &[])).await;
    assert!(ends.0.is_ok() && ends.1.is_ok());
}

#[tokio::test]
async fn loads_pkcs12_key_and_trust_stores() {
    let ca = TestCa::new();
    let (key, certificate) = parts(&ca);
    let certificates = [Certificate::from_der(&der(&certificate)).unwrap()];
    let ca_certificate = Certificate::from_der(ca.der()).unwrap();
    let key = PrivateKey::from_der(&key.serialize_der()).unwrap();
    let mut store = KeyStore::new();
    let chain = PrivateKeyChain::new("1", key, certificates);
    store.add_entry("broker", KeyStoreEntry::PrivateKeyChain(chain));
    std::fs::write(ca.path("keys.p12"), store.writer("secret").write().unwrap()).unwrap();
    let mut store = KeyStore::new();
    store.add_entry("ca", KeyStoreEntry::Certificate(ca_certificate));
    std::fs::write(ca.path("trust.p12"), store.writer("other").write().unwrap()).unwrap();

    let path = |name| ca.path(name).to_str().unwrap().to_owned();
    let (keys, trust) = (path("keys.p12"), path("trust.p12"));
    let locked = [("ssl.keystore.location", keys.as_str()), ("ssl.keystore.password", "wrong")];
    let error = TlsListener::new(read(&locked)).unwrap_err().to_string();
    assert!(error.contains("keys.p12: cannot be opened with ssl.keystore.password"), "{error}");
    let listener =
        ca.listener(&[("ssl.keystore.location", &keys), ("ssl.keystore.password", "secret")]);
    let dialer = ca
        .dialer(None, &[("ssl.truststore.location", &trust), ("ssl.truststore.password", "other")]);
    let ends = connect(&listener, &dialer).await;
    assert!(ends.0.is_ok() && ends.1.is_ok());
}

/// From `openssl pkcs8 -topk8 -v1 PBE-SHA1-3DES`, `openssl pkcs12 -export -legacy` and
/// `keytool -genkeypair`.
#[tokio::test]
async fn opens_openssl_and_keytool_stores() {
    let cases = [
        ("test-key-pbe-sha1-3des.pem", "ssl.key.password", "does not decrypt the key"),
        ("test-openssl-legacy.p12", "ssl.keystore.password", "cannot be opened with"),
        ("test-keytool.p12", "ssl.keystore.password", "cannot be opened with"),
        ("test-keytool.jks", "ssl.keystore.password", "cannot be opened with"),
    ];
    for (name, config, rejection) in cases {
        let path = fixture_path(name);
        let listener_with = |password: &str| {
            TlsListener::new(read(&[("ssl.keystore.location", &path), (config, password)]))
        };
        let wrong = listener_with("wrong").unwrap_err().to_string();
        assert!(wrong.contains(rejection) && wrong.contains(config), "{wrong}");
        let trust =
            [("ssl.truststore.location", &*path), ("ssl.truststore.password", "test-password")];
        let dialer = TestCa::new().dialer(None, &trust);
        let ends = connect(&listener_with("test-password").unwrap(), &dialer).await;
        assert!(ends.0.is_ok() && ends.1.is_ok(), "{name}");
    }
}

#[test]
fn rejects_version_1_certificate_with_hint() {
    let path = fixture_path("test-version-1.pem");
    let error = TlsListener::new(read(&[("ssl.keystore.location", &path)])).unwrap_err();
    let error = error.to_string();
    let reason = format!("{path}: the certificate has X.509 version 1");
    assert!(error.starts_with(&reason), "{error}");
    assert!(error.contains("`openssl x509 -req -extfile FILE`"), "{error}");
}

/// The stores are made as in Apache Kafka's documentation: a CA, and a key that it has signed.
#[tokio::test]
async fn supports_separate_jks_key_password() {
    let (keys, trust) = (fixture_path("test-keystore.jks"), fixture_path("test-truststore.jks"));
    let listener_with = |key_password: &str| {
        TlsListener::new(read(&[
            ("ssl.keystore.location", keys.as_str()),
            ("ssl.keystore.password", "test-password"),
            ("ssl.key.password", key_password),
        ]))
    };
    let missing = listener_with("").unwrap_err().to_string();
    assert!(missing.ends_with("set ssl.key.password"), "{missing}");
    let wrong = listener_with("wrong").unwrap_err().to_string();
    assert!(wrong.ends_with("ssl.key.password does not decrypt the key"), "{wrong}");
    let trust =
        [("ssl.truststore.location", &*trust), ("ssl.truststore.password", "test-password")];
    let ends =
        connect(&listener_with("schlüssel").unwrap(), &TestCa::new().dialer(None, &trust)).await;
    assert!(ends.0.is_ok() && ends.1.is_ok());
}

/// The PKCS#12 store is from `openssl pkcs12 -export -certpbe NONE`.
#[tokio::test]
async fn opens_unencrypted_trust_store_without_password() {
    for name in ["test-keytool.jks", "test-plain-certificates.p12"] {
        let path = fixture_path(name);
        let keys = [("ssl.keystore.location", &*path), ("ssl.keystore.password", "test-password")];
        let listener = TlsListener::new(read(&keys)).unwrap();
        let dialer = TestCa::new().dialer(None, &[("ssl.truststore.location", &*path)]);
        let ends = connect(&listener, &dialer).await;
        assert!(ends.0.is_ok() && ends.1.is_ok(), "{name}");
        let wrong = [("ssl.truststore.location", &*path), ("ssl.truststore.password", "wrong")];
        let error = TlsConnector::new(read(&wrong)).unwrap_err().to_string();
        assert!(error.contains("cannot be opened with ssl.truststore.password"), "{error}");
    }
}

#[test]
fn ignores_text_around_pem_objects() {
    let ca = TestCa::new();
    let path = ca.path("ca.pem");
    let pem = std::fs::read_to_string(&path).unwrap().replace('\n', "\r\n");
    let prefixes: [&[u8]; 3] = [b"\xEF\xBB\xBF", b"subject=Zo\xEB\r\n", b"0 s:CN = ca\r\n"];
    for prefix in prefixes {
        std::fs::write(&path, [prefix, pem.as_bytes()].concat()).unwrap();
        let loaded = TlsConnector::new(ca.settings(None, &[]));
        assert!(loaded.is_ok(), "{prefix:?}: {loaded:?}");
    }
}

#[test]
fn reports_format_of_unusable_file() {
    let ca = TestCa::new();
    let file = |name: &str| std::fs::read(fixture_path(name)).unwrap();
    let cases = [
        (ca.der().to_vec(), "is a certificate in DER"),
        (parts(&ca).0.serialize_der(), "is DER, but not a PKCS#12 store"),
        (file("test-trusted-certificate.pem"), "has a TRUSTED CERTIFICATE"),
        (b"-----BEGIN PKCS7-----\nAQID\n-----END PKCS7-----".to_vec(), "is PKCS#7"),
        (vec![0xCE, 0xCE, 0xCE, 0xCE, 0, 0, 0, 2], "-srcstoretype JCEKS"),
        (file("test-truststore.jks")[..100].to_vec(), "is a truncated or corrupt JKS store"),
        (file("test-keytool.p12"), "cannot be opened with ssl.truststore.password"),
        (b"\xFF\xFE-\0-\0".to_vec(), "is text in UTF-16"),
        (Vec::new(), "is not PEM"),
        (vec![0; (16 << 20) + 1], "is larger than 16 MiB"),
    ];
    for (content, expected) in cases {
        std::fs::write(ca.path("ca.pem"), content).unwrap();
        let error = TlsConnector::new(ca.settings(None, &[])).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn rejects_unusable_ca_only_with_client_auth() {
    let (key, certificate) = parts(&TestCa::new());
    let key = key.serialize_pem();
    let with_settings =
        std::fs::read_to_string(fixture_path("test-trusted-certificate.pem")).unwrap();
    let malformed = "-----BEGIN CERTIFICATE-----\nAQID\n-----END CERTIFICATE-----";
    for trusted in [with_settings.as_str(), malformed] {
        let settings = |client_auth| {
            read(&[
                ("ssl.keystore.key", key.as_str()),
                ("ssl.keystore.certificate.chain", certificate.as_str()),
                ("ssl.truststore.certificates", trusted),
                ("ssl.client.auth", client_auth),
            ])
        };
        let listener = TlsListener::new(settings("none")).unwrap();
        listener.validate(&settings("required"), &["ssl.client.auth"]).unwrap_err();
        TlsListener::new(settings("required")).unwrap_err();
    }
}
