//! A TLS passthrough router that routes by SNI.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::fail;
use rustls::server::Acceptor;

/// Maximum ClientHello size of the test clients.
const HELLO_MAX: usize = 16 * 1024;

/// Routes connections until dropped.
pub(super) struct Router {
    address: SocketAddr,
    stopped: Arc<AtomicBool>,
}

impl Router {
    /// Listens on port 443 of `address`. `routes` maps server names to backend addresses.
    pub(super) fn start(address: Ipv4Addr, routes: BTreeMap<String, String>) -> Result<Self> {
        let listener = TcpListener::bind((address, 443)).context("port 443 for a router")?;
        let (routes, stopped) = (Arc::new(routes), Arc::new(AtomicBool::new(false)));
        let router = Self { address: listener.local_addr()?, stopped: Arc::clone(&stopped) };
        thread::spawn(move || {
            for client in listener.incoming().map_while(io::Result::ok) {
                if stopped.load(Ordering::Relaxed) {
                    return;
                }
                let routes = Arc::clone(&routes);
                thread::spawn(move || {
                    if let Err(error) = proxy(&client, &routes) {
                        println!("    the router closes a connection: {error}");
                    }
                });
            }
        });
        Ok(router)
    }
}

impl Drop for Router {
    fn drop(&mut self) {
        self.stopped.store(true, Ordering::Relaxed);
        // Wake the accept loop so that it checks the flag.
        let _woken = TcpStream::connect(self.address);
    }
}

fn proxy(client: &TcpStream, routes: &BTreeMap<String, String>) -> Result<()> {
    let name = peek_server_name(client)?;
    let server = TcpStream::connect(routes.get(&name).context(format!("no route to {name}"))?)?;
    let (mut from_client, mut to_server) = (client.try_clone()?, server.try_clone()?);
    thread::spawn(move || {
        // Either end may close at any time.
        let _closed = io::copy(&mut from_client, &mut to_server);
        let _closed = to_server.shutdown(Shutdown::Write);
    });
    let _closed = io::copy(&mut &server, &mut &*client);
    let _closed = client.shutdown(Shutdown::Both);
    Ok(())
}

/// Peeks the SNI name without consuming the ClientHello.
fn peek_server_name(client: &TcpStream) -> Result<String> {
    let mut hello = vec![0; HELLO_MAX];
    loop {
        let length = client.peek(&mut hello)?;
        let (mut acceptor, mut sent) = (Acceptor::default(), &hello[..length]);
        while !sent.is_empty() && acceptor.read_tls(&mut sent)? > 0 {}
        match acceptor.accept() {
            Ok(Some(accepted)) => {
                let hello = accepted.client_hello();
                return Ok(hello.server_name().context("a handshake without a name")?.to_owned());
            }
            Ok(None) if length == 0 || length == HELLO_MAX => fail!("no handshake"),
            Ok(None) => thread::sleep(Duration::from_millis(1)),
            Err((error, _)) => return Err(Failure::new(error.to_string())),
        }
    }
}
