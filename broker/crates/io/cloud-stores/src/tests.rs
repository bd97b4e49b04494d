//! Every client here has explicit keys and the endpoint of a scripted server on loopback.

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use barnabas_objects::{
    Bucket, Condition, Credentials, StoreError, StoreSettings, Stores, Version,
};
use tempfile::TempDir;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;

use crate::CloudStores;
use crate::checksums::{Checksums, allows_crc, run_trial};
use crate::client::{Client, Integrity};

const URLS: [&str; 3] = ["s3://b/p", "gs://b/p", "az://b/p"];

struct Server {
    listener: TcpListener,
    settings: StoreSettings,
    dir: TempDir,
}

impl Server {
    async fn new(url: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let dir = TempDir::new().unwrap();
        let google = serde_json::json!({
            "private_key": "key", "private_key_id": "id", "client_email": "", "disable_oauth": true
        });
        for (name, value) in [
            ("AWS_ACCESS_KEY_ID", "first"),
            ("AWS_SECRET_ACCESS_KEY", "hunter2"),
            ("AZURE_STORAGE_SAS_TOKEN", "sig=hunter2"),
            ("GOOGLE_SERVICE_ACCOUNT_KEY", &google.to_string()),
        ] {
            fs::write(dir.path().join(name), value).unwrap();
        }
        let settings = StoreSettings {
            endpoint: Some(format!("http://{}", listener.local_addr().unwrap())),
            account: Some("account".to_owned()),
            credentials: Credentials::Files(dir.path().to_owned()),
            ..StoreSettings::new(url.parse().unwrap())
        };
        Self { listener, settings, dir }
    }

    fn bucket(&self) -> Bucket {
        Bucket::open(&CloudStores, &self.settings).unwrap()
    }

    async fn answer(&self, status: u16, body: &str) -> String {
        let accept = tokio::time::timeout(Duration::from_secs(30), self.listener.accept());
        answer(accept.await.unwrap().unwrap().0, status, body).await
    }
}

/// Answers a request, and returns its head in lowercase.
async fn answer(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    status: u16,
    body: &str,
) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap().to_ascii_lowercase().into());
    }
    let length = head.lines().find_map(|it| it.strip_prefix("content-length: "));
    let mut request = vec![0_u8; length.map_or(0, |it| it.parse::<usize>().unwrap())];
    stream.read_exact(&mut request).await.unwrap();
    let response = format!(
        "HTTP/1.1 {status} X\r\nETag: tag\r\nx-goog-generation: 8\r\nConnection: close\r\n\
         Content-Length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(response.as_bytes()).await.unwrap();
    stream.flush().await.unwrap();
    head
}

#[tokio::test]
async fn sends_the_conditions_of_each_provider() {
    let e_tag = ("if-none-match: *", "if-match: tag");
    let generation = ("if-generation-match: 0", "if-generation-match: 8");
    for (url, (absent, matches)) in URLS.into_iter().zip([e_tag, generation, e_tag]) {
        let server = Server::new(url).await;
        let bucket = server.bucket();
        let put = |condition| bucket.put("k", "".into(), condition);
        let (version, head) = tokio::join!(put(Condition::Absent), server.answer(200, ""));
        assert!(head.replace("%2f", "/").starts_with("put /b/p/k"), "{head}");
        assert!(head.contains(absent), "{head}");
        let update = put(Condition::Matches(version.unwrap()));
        let (result, head) = tokio::join!(update, server.answer(412, ""));
        assert!(head.contains(matches), "{head}");
        assert_eq!(result, Err(StoreError::Conflict("k".to_owned())));
    }
}

#[tokio::test]
async fn errors_name_the_cause_without_secrets() {
    for url in URLS {
        let server = Server::new(url).await;
        let bucket = server.bucket();
        for (status, body, expected) in [
            (404, "<Code>NoSuchKey</Code>", "object k does not exist"),
            (404, "<Code>NoSuchBucket</Code>", "that the bucket exists"),
            (404, "<html>no route</html>", "check the endpoint"),
            (404, "", "check the endpoint"),
            (409, "<Code>BlobArchived</Code>", "BlobArchived"),
            (403, "<Code>AccessDenied</Code>hunter2", "check the credentials"),
            (400, "<Code>ExpiredToken</Code><Token-0>hunter2</Token-0>", "ExpiredToken"),
        ] {
            let (result, _) = tokio::join!(bucket.get("k"), server.answer(status, body));
            let message = result.unwrap_err().to_string();
            assert!(message.contains(expected) && !message.contains("hunter2"), "{message}");
        }
    }
}

#[tokio::test]
async fn recognizes_missing_and_existing_objects() {
    let server = Server::new(URLS[2]).await;
    let bucket = server.bucket();
    let (size, _) = tokio::join!(bucket.size("k"), server.answer(404, ""));
    assert_eq!(size, Err(StoreError::NotFound("k".to_owned())));
    let create = bucket.put("k", "".into(), Condition::Absent);
    let (result, _) = tokio::join!(create, server.answer(409, "<Code>BlobAlreadyExists</Code>"));
    assert_eq!(result, Err(StoreError::Conflict("k".to_owned())));
}

#[tokio::test]
async fn retry_outlasts_the_write_limit_of_gcs() {
    let server = Server::new(URLS[1]).await;
    let (bucket, started) = (server.bucket(), std::time::Instant::now());
    let throttle = async {
        server.answer(429, "").await;
        server.answer(200, "").await
    };
    tokio::join!(bucket.put("k", "".into(), Condition::Absent), throttle).0.unwrap();
    assert!(started.elapsed() >= crate::client::WRITE_INTERVAL);
}

#[test]
fn only_r2_gets_the_long_backoff_of_s3_stores() {
    let mut settings = StoreSettings::new(URLS[0].parse().unwrap());
    for (host, is_long) in [("a.eu.r2.cloudflarestorage.invalid", true), ("s3.invalid", false)] {
        settings.endpoint = Some(format!("https://{host}"));
        let backoff = crate::client::retry(&settings).backoff.init_backoff;
        assert_eq!(backoff >= crate::client::WRITE_INTERVAL, is_long, "{host}");
    }
}

#[tokio::test]
async fn strips_quotes_only_if_the_probe_needs_it() {
    let (quoted, bare) = ("if-match: \"a\"", "if-match: a");
    for (statuses, form) in [(&[200, 412][..], quoted), (&[412, 200, 412][..], bare)] {
        let server = Server::new(URLS[0]).await;
        let bucket = server.bucket();
        let condition = Condition::Matches(Version("\"a\"".to_owned()));
        let put = |key: &'static str| bucket.put(key, "".into(), condition.clone());
        let (result, head) = tokio::join!(put("k"), server.answer(412, ""));
        assert!(matches!(result, Err(StoreError::Conflict(_))) && head.contains(quoted), "{head}");
        let probe = async {
            put("probes/1").await.unwrap();
            assert!(matches!(put("probes/1").await, Err(StoreError::Conflict(_))));
        };
        let answers = async {
            for status in statuses {
                server.answer(*status, "").await;
            }
        };
        tokio::join!(probe, answers);
        let (result, head) = tokio::join!(put("k"), server.answer(200, ""));
        assert!(result.is_ok() && head.contains(form), "{head}");
    }
}

#[tokio::test]
async fn reloads_credentials() {
    let server = Server::new(URLS[0]).await;
    let bucket = server.bucket();
    let head = async || tokio::join!(bucket.delete("k"), server.answer(204, "")).1;
    assert!(head().await.contains("credential=first/"));
    fs::write(server.dir.path().join("AWS_ACCESS_KEY_ID"), "second\n").unwrap();
    tokio::time::sleep(crate::client::RELOAD_INTERVAL).await;
    assert!(head().await.contains("credential=second/"));
}

#[tokio::test]
async fn dropped_upload_is_aborted() {
    let server = Server::new(URLS[0]).await;
    let store = CloudStores.open(&server.settings).unwrap();
    let body = "<Result><UploadId>7</UploadId></Result>";
    drop(tokio::join!(store.upload("k"), server.answer(200, body)).0.unwrap());
    assert!(server.answer(204, "").await.starts_with("delete /b/p/k?uploadid=7"));
}

#[tokio::test]
async fn trusts_a_private_ca_only_if_configured() {
    let Server { listener, mut settings, dir } = Server::new(URLS[0]).await;
    settings.endpoint = Some(format!("https://{}", listener.local_addr().unwrap()));
    let pair = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let key = pair.signing_key.serialize_der().try_into().unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let config = config.with_single_cert(vec![pair.cert.der().clone()], key).unwrap();
    let acceptor = TlsAcceptor::from(Arc::new(config));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(stream) = acceptor.accept(stream).await {
                answer(stream, 200, "").await;
            }
        }
    });
    let put = async |settings: &StoreSettings| {
        Bucket::open(&CloudStores, settings)?.put("k", "".into(), Condition::None).await
    };
    let message = put(&settings).await.unwrap_err().to_string();
    assert!(message.contains("certificate"), "{message}");
    fs::write(settings.ca_file.insert(dir.path().join("ca.pem")), pair.cert.pem()).unwrap();
    assert_eq!(put(&settings).await, Ok(Version("tag".to_owned())));
}

#[tokio::test]
async fn sends_checksum_and_kms_headers_only_if_configured() {
    let mut server = Server::new(URLS[0]).await;
    for is_set in [false, true] {
        server.settings.sends_checksums = is_set;
        server.settings.kms_key_id = is_set.then(|| "alias/k".to_owned());
        let bucket = server.bucket();
        let put = bucket.put("k", "".into(), Condition::None);
        let (_, head) = tokio::join!(put, server.answer(200, ""));
        for header in ["x-amz-checksum-sha256: ", "encryption: aws:kms", "kms-key-id: alias/k"] {
            assert_eq!(head.contains(header), is_set, "{head}");
        }
    }
}

#[test]
fn allows_crc_only_for_s3_over_tls_without_sha256_checksums() {
    let allows = |url: &str, endpoint: Option<&str>, sends_checksums| {
        let (endpoint, base) =
            (endpoint.map(str::to_owned), StoreSettings::new(url.parse().unwrap()));
        allows_crc(&StoreSettings { endpoint, sends_checksums, ..base })
    };
    assert!(allows(URLS[0], None, false) && allows(URLS[0], Some("https://s3.invalid"), false));
    assert!(!allows(URLS[0], Some("http://s3.invalid"), false));
    assert!(!allows(URLS[0], None, true) && !allows(URLS[1], None, false));
}

#[tokio::test]
async fn uses_crc_only_while_store_verifies_it() {
    // The responses to: object, wrong object, creation, wrong part, part, completion.
    let cases: [(&[u16], usize, Integrity); 6] = [
        (&[403], 1, Integrity::Signed),
        (&[200, 200], 1, Integrity::Signed),
        (&[200, 403], 1, Integrity::Signed),
        (&[200, 400, 200, 200], 2, Integrity::Signed),
        (&[200, 400, 200, 400, 200, 400], 2, Integrity::Signed),
        (&[200, 400, 200, 400, 200, 200], 1, Integrity::Crc),
    ];
    let server = Server::new(URLS[0]).await;
    let client = Arc::new(Client::new(&server.settings).unwrap());
    let body = "<Result><UploadId>7</UploadId><ETag>tag</ETag></Result>";
    for (statuses, deletions, expected) in cases {
        let responses = async {
            for (step, status) in statuses.iter().enumerate() {
                let head = server.answer(*status, body).await;
                assert!(head.contains("x-amz-content-sha256: unsigned-payload"), "{head}");
                assert_eq!(head.contains("crc64nvme: "), head.starts_with("put"), "{head}");
                assert_eq!(head.contains("aaaaaaaaaaa="), matches!(step, 1 | 3), "{head}");
            }
            for _ in 0..deletions {
                assert!(server.answer(204, "").await.starts_with("delete /b/k"));
            }
        };
        tokio::join!(run_trial(Arc::clone(&client), "k".into()), responses);
        assert_eq!(Checksums::default().choose(&client, ""), expected, "{statuses:?}");
    }
    let denied = |_| async { Err::<(), _>(StoreError::Denied(String::new())) };
    client.start(Integrity::Crc, denied).await.unwrap_err();
    assert_eq!(Checksums::default().choose(&client, ""), Integrity::Signed);
}
