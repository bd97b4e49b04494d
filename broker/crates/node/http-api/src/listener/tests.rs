//! Tests over HTTP, with a paused clock.

mod fixture;
mod sessions;

use std::time::Duration;

use barnabas_security::sasl::{Mechanism, ScramMechanism};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep};

use fixture::{FAILURE_DELAY, LIMITS, Server};

const SECOND: Duration = Duration::from_secs(1);

fn basic(credentials: impl AsRef<[u8]>) -> String {
    format!("Authorization: Basic {}", STANDARD.encode(credentials))
}

#[tokio::test(start_paused = true)]
async fn authenticates_each_request() {
    let server = Server::new(Some(&Mechanism::ALL));
    let mut client = server.connect("certificate");
    assert_eq!(client.get(&[&basic("bob:pä:ss")]).await.body, "bob");
    assert_eq!(client.get(&[&basic(b"bob:p\xe4:ss")]).await.body, "bob");
    assert_eq!(client.get(&["authorization: bearer valid.carol"]).await.body, "carol");
    let reply = client.call("GET /openapi.json", &[], "").await;
    assert_eq!((reply.status, reply.head.matches("www-authenticate").count()), (401, 2));
    assert!(server.events().is_empty());
    let invalid =
        ["Bearer old", "Basic !", "Basic", "Digest x"].map(|it| format!("Authorization: {it}"));
    for header in ["bob:", "bob:x", "bob", "eve:pä:ss"].map(basic).iter().chain(&invalid) {
        let start = Instant::now();
        assert_eq!(client.get(&[header]).await.status, 401, "{header}");
        assert!(start.elapsed() >= FAILURE_DELAY);
    }
    assert_eq!(server.events().len(), 8);
}

#[tokio::test(start_paused = true)]
async fn revokes_cached_passwords_on_open_connections() {
    let server = Server::new(Some(&Mechanism::ALL));
    let mut client = server.connect("");
    for (stored, statuses) in [(Some("1"), [200, 401]), (Some("2"), [401, 200]), (None, [401; 2])] {
        server.set_password(stored);
        for (credentials, status) in ["alice:1", "alice:2"].into_iter().zip(statuses) {
            assert_eq!(client.get(&[&basic(credentials)]).await.status, status, "{stored:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn rejects_credentials_of_disabled_mechanisms() {
    for mechanisms in [&[Mechanism::Scram(ScramMechanism::Sha256)][..], &[]] {
        let server = Server::new(Some(mechanisms));
        server.set_password(Some("1"));
        let mut client = server.connect("");
        for header in [&basic("alice:1"), &basic("bob:pä:ss"), "Authorization: Bearer valid.a"] {
            assert_eq!(client.get(&[header]).await.status, 401, "{header}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn uses_connection_principal_without_sasl() {
    let server = Server::new(None);
    let mut client = server.connect("CN=app");
    assert_eq!(client.call("GET /?a=%20", &[&basic("bob:pä:ss")], "").await.body, "CN=appa=%20");
    assert_eq!(client.call("GET /openapi.json", &[], "").await.body, "{}");
}

#[tokio::test(start_paused = true)]
async fn rejects_web_pages() {
    let server = Server::new(None);
    let mut client = server.connect("");
    for (header, status) in [
        ("Origin: http://localhost:3000", 403),
        ("Origin: null", 403),
        ("Referer: http://page.example/", 403),
        ("Sec-Fetch-Site: cross-site", 403),
        ("Sec-Fetch-Site: same-site", 403),
        ("Host: localhost.page.example:8081", 403),
        ("Host: 0.0.0.0:8081", 403),
        ("Host: [::ffff:7f00:1]:8081", 403),
        ("Sec-Fetch-Site: none", 200),
        ("Sec-Fetch-Mode: cors", 200),
        ("Host: [::1]:8081", 200),
        ("Host: 127.0.0.1", 200),
        ("Host: kafka:8081", 200),
        ("Host: Kafka.default.SVC:8081", 200),
    ] {
        assert_eq!(client.get(&[header]).await.status, status, "{header}");
    }
}

#[tokio::test(start_paused = true)]
async fn accepts_every_request_target_form() {
    let server = Server::new(Some(&Mechanism::ALL));
    for request in ["OPTIONS *", "CONNECT localhost:1", "GET localhost", "GET http://localhost"] {
        assert_eq!(server.connect("").call(request, &[], "").await.status, 401, "{request}");
    }
}

#[tokio::test(start_paused = true)]
async fn limits_bodies_and_headers() {
    let server = Server::new(None);
    let mut client = server.connect("");
    for (excess, status) in [(0, 200), (1, 413), (500_000, 413)] {
        let size = LIMITS.max_request_bytes + excess;
        let (length, body) = (format!("Content-Length: {size}"), "x".repeat(size));
        assert_eq!(client.call("POST /", &[&length], &body).await.status, status);
        let chunked = format!("{size:x}\r\n{body}\r\n0\r\n\r\n");
        let reply = client.call("POST /", &["Transfer-Encoding: chunked"], &chunked).await;
        assert_eq!((reply.status, reply.body == body), (status, status == 200));
    }
    assert_eq!(client.get(&["Content-Encoding: gzip"]).await.status, 415);
    let announced = ["Content-Length: 9999999999", "Expect: 100-continue"];
    assert_eq!(client.call("POST /", &announced, "").await.status, 413);

    let mut client = server.connect("");
    let head = format!("GET / HTTP/1.1\r\nLong: {}", "x".repeat(100_000));
    assert!(client.0.write_all(head.as_bytes()).await.is_err());
    assert_eq!(client.reply().await.status, 431);
}

#[tokio::test(start_paused = true)]
async fn disconnects_slow_senders_and_idle_clients() {
    let server = Server::new(None);
    let mut client = server.connect("");
    assert_eq!(client.call("POST /", &["Content-Length: 2"], "x").await.status, 408);
    assert!(client.closed().await < SECOND);
    for sent in ["", "GET / HT", "GET / HTTP/1.1\r\n\r\n"] {
        let mut client = server.connect("");
        client.0.write_all(sent.as_bytes()).await.unwrap();
        let closed = tokio::time::timeout(LIMITS.idle_timeout + SECOND, client.closed()).await;
        assert!(closed.is_ok_and(|time| time >= LIMITS.idle_timeout), "{sent:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn slow_reader_blocks_only_its_principal_until_timeout() {
    let server = Server::new(None);
    let [mut slow, mut same, mut other] = ["a", "a", "b"].map(|user| server.connect(user));
    slow.send("GET /large", &[], "").await;
    for _ in 0..2 {
        slow.0.read_exact(&mut [0; 5000]).await.unwrap();
        assert_eq!((same.get(&[]).await.status, other.get(&[]).await.status), (503, 200));
        sleep(LIMITS.transfer_timeout / 2 + SECOND).await;
    }
    assert_eq!(same.call("GET /large", &[], "").await.body.len(), 1 << 20);
}

#[tokio::test(start_paused = true)]
async fn throttles_principal_on_all_connections() {
    let server = Server::new(None);
    let [mut first, mut second, mut other] = ["a", "a", "b"].map(|user| server.connect(user));
    assert_eq!(first.call("GET /throttle", &[], "").await.status, 200);
    let reply = second.get(&[]).await;
    assert!(reply.status == 429 && reply.head.contains("retry-after: 3\r\n"), "{}", reply.head);
    assert_eq!(other.get(&[]).await.status, 200);
    sleep(3 * SECOND).await;
    assert_eq!(second.get(&[]).await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn evicts_unauthenticated_connections_at_the_limit() {
    let server = Server::new(None);
    let [mut silent, mut users @ ..] = ["", "a", "b", "c"].map(|user| server.connect(user));
    assert!(silent.closed().await < SECOND);
    for user in &mut users {
        assert_eq!(user.get(&[]).await.status, 200);
    }
    assert!(server.connect("").closed().await < SECOND);
    assert_eq!(server.events(), ["http.api.max.connections is reached"]);
    drop(users);
    sleep(SECOND).await;
    assert_eq!(server.connect("").get(&[]).await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn one_principal_cannot_hold_all_connections() {
    let server = Server::new(None);
    let mut greedy = [(); 3].map(|()| server.connect("a"));
    for client in &mut greedy {
        client.send("GET /slow", &[], "").await;
    }
    sleep(SECOND).await;
    assert_eq!(server.connect("b").get(&[]).await.status, 200);
    for (client, is_evicted) in greedy.iter_mut().zip([true, false, false]) {
        let reply = client.reply().await;
        assert_eq!((reply.status, reply.head.contains("connection: close")), (200, is_evicted));
    }
}

#[tokio::test(start_paused = true)]
async fn completes_abandoned_requests() {
    let server = Server::new(None);
    let mut client = server.connect("");
    client.send("POST /slow", &["Content-Length: 1"], "x").await;
    sleep(SECOND).await;
    drop(client);
    sleep(SECOND).await;
    assert!(server.is_metering(), "a revocation should wait for the request");
    sleep(LIMITS.idle_timeout * 2).await;
    assert_eq!(server.events(), ["abandoned: true"]);
    assert!(!server.is_metering());
}

#[tokio::test(start_paused = true)]
async fn finishes_running_requests_at_shutdown() {
    let server = Server::new(None);
    let [mut busy, mut idle] = [(); 2].map(|()| server.connect(""));
    busy.send("GET /slow", &[], "").await;
    sleep(SECOND).await;
    server.stop.send_replace(true);
    assert!(idle.closed().await < SECOND);
    let reply = busy.reply().await;
    assert!(reply.status == 200 && reply.head.contains("connection: close"), "{}", reply.head);
    server.stop.closed().await;
    assert_eq!(server.events(), ["abandoned: false"]);
}

#[tokio::test(start_paused = true)]
async fn audits_abandoned_password_checks() {
    let server = Server::new(Some(&Mechanism::ALL));
    server.stall_hashing();
    let mut client = server.connect("");
    client.send("GET /", &[&basic("bob:x")], "").await;
    sleep(SECOND).await;
    drop(client);
    sleep(SECOND).await;
    assert_eq!(server.events(), ["the connection closed during the password check"]);
}

#[tokio::test(start_paused = true)]
async fn reconnecting_does_not_skip_the_delay_after_a_wrong_plain_password() {
    let server = Server::new(Some(&[Mechanism::Plain]));
    let right = basic("bob:pä:ss");
    assert_eq!(server.connect("").get(&[&right]).await.status, 200);
    // Another user's failure does not delay a password that this address has proven.
    for (wrong, is_delayed) in [("bob:x", true), ("eve:x", false)] {
        let (mut client, start) = (server.connect(""), Instant::now());
        client.send("GET /", &[&basic(wrong)], "").await;
        sleep(FAILURE_DELAY / 10).await;
        drop(client);
        assert_eq!(server.connect("").get(&[&right]).await.status, 200);
        assert_eq!(start.elapsed() >= FAILURE_DELAY, is_delayed, "{wrong}");
    }
}

#[tokio::test(start_paused = true)]
async fn reports_whether_response_was_written() {
    let server = Server::new(None);
    server.connect("a").call("GET /large?watch", &[], "").await;
    assert!(!server.transfer().has_failed().await);
    for stays_connected in [true, false] {
        let mut client = server.connect("a");
        client.send("GET /large?watch", &[], "").await;
        client.0.read_exact(&mut [0; 5000]).await.unwrap();
        let _client = stays_connected.then_some(client);
        assert!(server.transfer().has_failed().await);
        sleep(SECOND).await;
    }
}
