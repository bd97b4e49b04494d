//! A blocking Schema Registry client that is independent of the shipped one.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::ensure;
use crate::error::{Context, Result};

/// The topic in which the registry stores its state.
pub const TOPIC: &str = "_schemas";
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// The broker config that serves the registry on a loopback port.
pub fn listener_config(port: u16) -> String {
    format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}")
}

/// One persistent HTTP/1.1 connection. All methods fail if it breaks.
pub struct RegistryConnection {
    stream: BufReader<TcpStream>,
    /// A header line, or empty.
    authorization: String,
    sent: u64,
    received: u64,
}

impl RegistryConnection {
    /// Connects to a loopback port.
    ///
    /// # Errors
    ///
    /// Fails if nothing listens there.
    pub fn open(port: u16) -> Result<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        Ok(Self {
            stream: BufReader::new(stream),
            authorization: String::new(),
            sent: 0,
            received: 0,
        })
    }

    /// Adds Basic authentication to every request.
    pub fn with_login(self, user: &str, password: &str) -> Self {
        let credentials = STANDARD.encode(format!("{user}:{password}"));
        Self { authorization: format!("Authorization: Basic {credentials}\r\n"), ..self }
    }

    /// The bytes sent and received through this handle.
    pub fn transferred(&self) -> [u64; 2] {
        [self.sent, self.received]
    }

    /// Registers a schema and returns its id.
    ///
    /// # Errors
    ///
    /// Fails unless the status is 200.
    pub fn register(&mut self, subject: &str, format: &str, schema: &str) -> Result<u32> {
        self.post_schema(&format!("/subjects/{subject}/versions"), format, schema)
    }

    /// The id of a schema.
    ///
    /// # Errors
    ///
    /// Fails if the subject does not have the schema.
    pub fn look_up(&mut self, subject: &str, format: &str, schema: &str) -> Result<u32> {
        self.post_schema(&format!("/subjects/{subject}"), format, schema)
    }

    /// The text of a schema.
    ///
    /// # Errors
    ///
    /// Fails if the id is unknown.
    pub fn schema(&mut self, id: u32) -> Result<String> {
        let response = self.request("GET", &format!("/schemas/ids/{id}"), "")?;
        Ok(response["schema"].as_str().context("the response has no schema")?.to_owned())
    }

    /// The names of all subjects.
    ///
    /// # Errors
    ///
    /// Fails until the registry has loaded its topic.
    pub fn subjects(&mut self) -> Result<Vec<String>> {
        Ok(serde_json::from_value(self.request("GET", "/subjects", "")?)?)
    }

    fn post_schema(&mut self, path: &str, format: &str, schema: &str) -> Result<u32> {
        let body = json!({"schemaType": format, "schema": schema}).to_string();
        let id = self.request("POST", path, &body)?["id"].as_u64();
        Ok(id.context("the response has no id")?.try_into()?)
    }

    fn request(&mut self, method: &str, path: &str, body: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.exchange(method, path, "application/json", body)?)?)
    }

    /// Sends any request, also to the REST proxy, and returns the body of the response.
    ///
    /// # Errors
    ///
    /// Fails unless the status is 200 or 204.
    pub fn exchange(
        &mut self,
        method: &str,
        path: &str,
        media_type: &str,
        body: &str,
    ) -> Result<String> {
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: {media_type}\r\n\
             Accept: {media_type}\r\n{}Content-Length: {}\r\n\r\n{body}",
            self.authorization,
            body.len()
        );
        self.stream.get_mut().write_all(request.as_bytes())?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            let read = self.stream.read_line(&mut head)?;
            ensure!(read > 0, "{method} {path}: the connection closed");
        }
        head.make_ascii_lowercase();
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let is_empty = head.starts_with("http/1.1 204");
        let length = length.or(is_empty.then_some("0"));
        let length = length.context("the response has no Content-Length")?.parse()?;
        let mut response = String::new();
        (&mut self.stream).take(length).read_to_string(&mut response)?;
        self.sent += request.len() as u64;
        self.received += (head.len() + response.len()) as u64;
        ensure!(is_empty || head.starts_with("http/1.1 200"), "{method} {path}: {response}");
        Ok(response)
    }
}
