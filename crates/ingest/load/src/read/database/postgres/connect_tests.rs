//! How a server is spoken to: with TLS where it has that, and never without because of that.

use std::{
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, mpsc},
    thread,
};

use rustls::{
    ServerConfig, ServerConnection,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject},
};
use tagma_client::{Failure, Progress};
use tagma_core::ErrorKind;

use crate::read::database::{Address, Query, fetch};

/// Signed by itself, for 127.0.0.1: nobody trusts it.
const CERTIFICATE: &[u8] = include_bytes!("../fixtures/server.crt");
const KEY: &[u8] = include_bytes!("../fixtures/server.key");

/// How a message begins: its length, and what is wanted.
type Start = [u8; 8];

/// The wish for TLS.
const WISH: Start = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

/// What is wanted by a message that names user and database: version 3.0.
const PLAIN: [u8; 4] = [0, 3, 0, 0];

async fn connect(address: &Address) -> Result<(), Failure> {
    let mut file = tempfile::tempfile().expect("a file");
    let (query, progress) = (Query::parse("orders"), Progress::hidden());
    fetch(address, &query, &mut file, &progress).await.map(drop)
}

/// Listens for ever, grants TLS or not, and says how every message that it can read begins.
fn server(tls: Option<Arc<ServerConfig>>) -> (Address, mpsc::Receiver<Start>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let place = listener.local_addr().expect("bound");
    let (sender, seen) = mpsc::channel();
    thread::spawn(move || {
        for stream in listener.incoming() {
            // The client ends it, sooner or later.
            let _ended = stream.and_then(|stream| answer(stream, tls.clone(), &sender));
        }
    });
    let address = Address::parse_with(&format!("postgres://shop:secret@{place}/shop"), &|_| None);
    (address.expect("an address"), seen)
}

fn answer(
    mut stream: TcpStream,
    tls: Option<Arc<ServerConfig>>,
    seen: &mpsc::Sender<Start>,
) -> io::Result<()> {
    let mut start = Start::default();
    stream.read_exact(&mut start)?;
    seen.send(start).map_err(io::Error::other)?;
    if let Some(tls) = tls {
        stream.write_all(b"S")?;
        let mut connection = ServerConnection::new(tls).map_err(io::Error::other)?;
        return connection.complete_io(&mut stream).map(drop);
    }
    stream.write_all(b"N")?;
    stream.read_exact(&mut start)?;
    seen.send(start).map_err(io::Error::other)
}

#[tokio::test]
async fn a_certificate_that_is_not_trusted_is_told_and_no_password_goes_in_the_clear() {
    let certificate = CertificateDer::from_pem_slice(CERTIFICATE).expect("a certificate");
    let key = PrivateKeyDer::from_pem_slice(KEY).expect("a key");
    #[expect(deprecated, reason = "object_store requires ring")]
    let config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()));
    let config = config.with_safe_default_protocol_versions();
    let config = config.expect("versions").with_no_client_auth();
    let config = config.with_single_cert(vec![certificate], key);
    let (address, seen) = server(Some(Arc::new(config.expect("it fits"))));
    let refused = connect(&address).await.expect_err("not trusted");
    let said = refused.to_string();
    for expected in ["certificate", "sslrootcert=FILE", "sslmode=disable"] {
        assert!(said.contains(expected), "no {expected} in {said}");
    }
    assert_eq!(seen.try_iter().collect::<Vec<_>>(), [WISH]);
}

#[tokio::test]
async fn a_server_without_tls_is_spoken_to_without_it() {
    let (address, seen) = server(None);
    let refused = connect(&address).await.expect_err("it hangs up");
    assert!(!refused.to_string().contains("secret"), "{refused}");
    let seen: Vec<Start> = seen.try_iter().collect();
    assert_eq!(seen[0], WISH);
    assert_eq!(seen[1][4..], PLAIN, "{seen:?}");
}

#[tokio::test]
async fn variables_keep_a_connection_from_falling_back_to_clear_text() {
    for (set, value) in [
        ("PGSSLMODE", "verify-full"),
        ("PGSSLMODE", "verify-ca"),
        ("PGREQUIRESSL", "1"),
        ("PGSSLROOTCERT", "system"),
    ] {
        let (address, seen) = server(None);
        let url = address.shown.replace("shop@", "shop:secret@");
        let variable = |name: &str| (name == set).then(|| value.to_owned());
        let address = Address::parse_with(&url, &variable).expect("an address");
        let message = connect(&address).await.expect_err("no TLS").to_string();
        assert!(message.contains("does not support TLS"), "{message}");
        assert_eq!(seen.try_iter().collect::<Vec<_>>(), [WISH]);
    }
}

#[tokio::test]
async fn a_server_that_never_responds_times_out() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let place = listener.local_addr().expect("bound");
    for (scheme, setting) in [
        ("postgres", "connect_timeout"),
        ("mysql", "connect-timeout"),
    ] {
        let url = format!("{scheme}://shop@{place}/shop?{setting}=1");
        let address = Address::parse_with(&url, &|_| None).expect("an address");
        let error = connect(&address).await.expect_err("no response");
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        assert!(error.to_string().contains(setting), "{error}");
    }
}
