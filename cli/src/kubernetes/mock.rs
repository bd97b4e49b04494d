//! An API server on loopback with canned responses.

use kube::{Client, Config};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::Namespace;

/// Serves the namespace `shop`. `routes` maps a path below the namespace to an object, the items of
/// a list, or an HTTP status. Paths of other namespaces start with their name, and those of all
/// namespaces with `*`.
pub(crate) async fn serve(routes: Value) -> Namespace {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(respond(stream, routes.clone()));
        }
    });
    let client = Client::try_from(Config::new(url.parse().unwrap())).unwrap();
    Namespace { client, name: "shop".to_owned() }
}

async fn respond(mut stream: TcpStream, routes: Value) {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        let Ok(byte) = stream.read_u8().await else { return };
        head.push(byte.into());
    }
    let url = head.split([' ', '?']).nth(1).unwrap();
    let everywhere = format!("*/{}", url.rsplit('/').next().unwrap());
    let path = url.split_once("/namespaces/").map_or(everywhere.as_str(), |(_, path)| path);
    let path = path.strip_prefix("shop/").unwrap_or(path);
    let (code, body) = match &routes[path] {
        Value::Array(items) => (200, json!({"metadata": {}, "items": items})),
        object @ Value::Object(_) => (200, object.clone()),
        other => {
            let code = other.as_u64().unwrap_or(404);
            (code, json!({"status": "Failure", "code": code, "message": format!("HTTP {code}")}))
        }
    };
    let response = format!("HTTP/1.1 {code} -\r\nconnection: close\r\n\r\n{body}");
    stream.write_all(response.as_bytes()).await.unwrap();
}
