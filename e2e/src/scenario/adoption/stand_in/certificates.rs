//! The CAs and the Secrets. They come from OpenSSL with RSA keys, unlike Barnabas's.

use std::fs;
use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::process;
use barnabas_testkit::test_cluster::packages;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{PASSWORD, Resources, has_certificate, name, object, text};

const NEW_CERTIFICATE: &str = "req -x509 -sha512 -days 365 -noenc -config /dev/null";

pub(super) struct Authorities(TempDir);

impl Authorities {
    pub(super) fn create() -> Result<Self> {
        packages::ensure(&[("openssl", "openssl")])?;
        let authorities = Self(tempfile::tempdir()?);
        for ca in ["cluster-ca", "clients-ca"] {
            let options = format!(
                "{NEW_CERTIFICATE} -newkey rsa:4096 -keyout {ca}.key -out {ca}.crt \
                 -addext basicConstraints=critical,CA:true,pathlen:0 \
                 -addext keyUsage=critical,keyCertSign,cRLSign -subj"
            );
            authorities.openssl(&options, &format!("/O=io.strimzi/CN={ca} v0"))?;
        }
        Ok(authorities)
    }

    /// Only the `last` argument may contain spaces.
    fn openssl(&self, options: &str, last: &str) -> Result<()> {
        let mut openssl = Command::new("openssl");
        openssl.current_dir(self.0.path()).args(options.split_whitespace()).arg(last);
        process::output(&mut openssl).map(drop)
    }

    /// Writes `issued.crt` and `issued.key`.
    fn issue(&self, ca: &str, subject: &str, extension: &str) -> Result<()> {
        let options = format!(
            "{NEW_CERTIFICATE} -newkey rsa:2048 -keyout issued.key -out issued.crt -CA {ca}.crt \
             -CAkey {ca}.key -addext {extension} -subj"
        );
        self.openssl(&options, subject)
    }

    /// A Secret with the files of `entries`, by key.
    fn secret(&self, secret_name: &str, parent: &Value, entries: &[(&str, &str)]) -> Result<Value> {
        let mut data = json!({});
        for (key, file) in entries {
            data[key] = json!(STANDARD.encode(fs::read(self.0.path().join(file))?));
        }
        let mut secret = object("Secret", secret_name, parent, &data);
        secret["metadata"]["labels"]["strimzi.io/kind"] = parent["kind"].clone();
        Ok(secret)
    }

    pub(super) fn secrets(
        &self,
        resources: &Resources,
        services: &[Value],
        namespace: &str,
    ) -> Result<Vec<Value>> {
        let (kafka, mut all) = (resources.kafka(), Vec::new());
        for ca in ["cluster-ca", "clients-ca"] {
            let [key, certificate] = ["key", "crt"].map(|it| format!("{ca}.{it}"));
            all.push(self.secret(&format!("shop-{ca}"), kafka, &[("ca.key", &key)])?);
            all.push(self.secret(
                &format!("shop-{ca}-cert"),
                kafka,
                &[("ca.crt", &certificate)],
            )?);
        }
        let mut names = format!("subjectAltName=DNS:shop-kafka-bootstrap.{namespace}.svc");
        let pods = resources.nodes().into_iter().map(|it| format!("{}.", it.pod));
        for prefix in pods.chain([String::new()]) {
            let host = format!("{prefix}shop-kafka-brokers.{namespace}.svc");
            names += &format!(",DNS:{host},DNS:{host}.cluster.local");
        }
        let addresses = services.iter().map(|it| text(it, "/status/loadBalancer/ingress/0/ip"));
        names.extend(addresses.filter(|it| !it.is_empty()).map(|it| format!(",IP:{it}")));
        self.issue("cluster-ca", "/O=io.strimzi/CN=shop-kafka", &names)?;
        let files = ["issued.crt", "issued.key", "cluster-ca.crt", "clients-ca.crt"];
        for node in resources.nodes() {
            all.push(self.secret(&node.pod, node.pool, &files.map(|it| (it, it)))?);
        }
        let leaf = "basicConstraints=critical,CA:false";
        self.issue("cluster-ca", "/O=io.strimzi/CN=shop-entity-topic-operator", leaf)?;
        let entries =
            [("entity-operator.crt", "issued.crt"), ("entity-operator.key", "issued.key")];
        all.push(self.secret("shop-entity-topic-operator-certs", kafka, &entries)?);
        fs::write(self.0.path().join("password"), PASSWORD)?;
        for user in resources.of_kind("KafkaUser") {
            let mut entries = vec![("password", "password")];
            if has_certificate(user) {
                self.issue("clients-ca", &format!("/CN={}", name(user)), leaf)?;
                let export =
                    "pkcs12 -export -in issued.crt -inkey issued.key -out issued.p12 -passout";
                self.openssl(export, "file:password")?;
                entries = vec![
                    ("ca.crt", "clients-ca.crt"),
                    ("user.crt", "issued.crt"),
                    ("user.key", "issued.key"),
                    ("user.p12", "issued.p12"),
                    ("user.password", "password"),
                ];
            }
            all.push(self.secret(name(user), user, &entries)?);
        }
        Ok(all)
    }
}
