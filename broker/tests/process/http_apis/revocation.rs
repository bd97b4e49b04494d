//! A revocation or a CRL ends the HTTP connections of a certificate.

use std::fs;
use std::sync::Arc;

use barnabas_metadata::reserved::REVOCATIONS_RESOURCE;
use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings};
use barnabas_wire::ErrorCode;
use rcgen::{CertificateRevocationListParams, KeyIdMethod, RevokedCertParams, date_time_ymd};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::{SUBJECT, send, start_secured, start_with_certificates, status, tls};
use crate::support::ports::reserved_address;
use crate::support::tls::{SERIAL, write_certificates};
use crate::support::{TIMEOUT, eventually};

#[tokio::test]
async fn revoked_certificate_loses_connection_session_and_consumer() {
    let (dir, proxy) = (TempDir::new().unwrap(), reserved_address());
    let settings = format!(
        "ssl.client.auth=required\nrest.proxy.listener=SSL://{proxy}\n\
         allow.everyone.if.no.acl.found=true"
    );
    let (dev, to) = start_secured(dir.path(), "SSL", &settings);
    // A dialer resumes the session of its previous connection.
    let dialers = ["TLSv1.2", "TLSv1.3"].map(|version| {
        let path = |file| Some(dir.path().join(file).display().to_string());
        let settings = TlsSettings::read(|name| match name {
            "ssl.truststore.location" => path("ca.pem"),
            "ssl.keystore.location" => path("app.pem"),
            "ssl.enabled.protocols" => Some(version.to_owned()),
            _ => None,
        });
        TlsDialer::new(Arc::new(TcpDialer), Arc::new(settings.and_then(TlsConnector::new).unwrap()))
    });
    let create = "POST /consumers/g HTTP/1.1\r\nContent-Type: application/vnd.kafka.v2+json\r\n\
                  Content-Length: 2\r\n\r\n{}";
    for dialer in &dialers {
        assert_eq!(send(dialer, proxy, create).await, Some(200));
        assert_eq!(status(dialer, to, "/openapi.json", "Host: a").await, Some(200));
    }
    let mut open = dialers[1].dial("127.0.0.1", to.port()).await.unwrap();
    open.write_all(b"GET /openapi.json HTTP/1.1\r\n\r\n").await.unwrap();
    open.read_u8().await.unwrap();

    let code = dev.client().set_config(REVOCATIONS_RESOURCE, "", "CN=app", "5 5 0");
    assert_eq!(code, ErrorCode::NONE);
    // The connection ends without a TLS alert.
    let _ = timeout(TIMEOUT, open.read_to_end(&mut Vec::new())).await.unwrap();
    for dialer in &dialers {
        assert_eq!(status(dialer, to, SUBJECT, "Host: a").await, Some(401));
    }
    eventually(TIMEOUT, || dev.get("/metrics").contains("rest_proxy_consumer_instances 0"));
}

#[tokio::test]
async fn reloaded_crl_closes_open_connection() {
    let dir = TempDir::new().unwrap();
    let file = dir.path().join("crl.pem");
    let ca = write_certificates(dir.path(), "app");
    let write_crl = |serials: &[u64]| {
        let revoked = |serial: &u64| RevokedCertParams {
            serial_number: (*serial).into(),
            revocation_time: date_time_ymd(2020, 1, 1),
            reason_code: None,
            invalidity_date: None,
        };
        let params = CertificateRevocationListParams {
            this_update: date_time_ymd(2020, 1, 1),
            next_update: date_time_ymd(4000, 1, 1),
            crl_number: 1.into(),
            issuing_distribution_point: None,
            revoked_certs: serials.iter().map(revoked).collect(),
            key_identifier_method: KeyIdMethod::Sha256,
        };
        fs::write(&file, params.signed_by(&ca).unwrap().pem().unwrap()).unwrap();
    };
    write_crl(&[]);
    let settings = format!(
        "ssl.client.auth=required\nlistener.name.ssl.barnabas.ssl.crl.location={}",
        file.display()
    );
    let (_dev, to) = start_with_certificates(dir.path(), "SSL", &settings);
    let mut open = tls(dir.path(), true).dial("127.0.0.1", to.port()).await.unwrap();
    open.write_all(b"GET /openapi.json HTTP/1.1\r\n\r\n").await.unwrap();
    open.read_u8().await.unwrap();
    write_crl(&[SERIAL]);
    let _ = timeout(TIMEOUT, open.read_to_end(&mut Vec::new())).await.unwrap();
    let log = fs::read_to_string(dir.path().join("log")).unwrap();
    assert!(log.lines().any(|it| it.contains("revoked") && it.contains("User:CN=app")), "{log}");
}
