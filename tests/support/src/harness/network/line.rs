//! Proxies one connection, holding back the bytes of a direction while it is cut.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::hosts::Hosts;
use super::ways::{Way, Ways};

/// The size of the read buffer.
const BUFFER_BYTES: usize = 64 * 1024;

/// The name of callers that are not on a host: the test's clients, which are never cut off.
const OUTSIDE: &str = "outside";

/// The proxy in front of one process.
#[derive(Debug, Clone)]
pub(super) struct Front {
    /// The name of the process.
    pub(super) name: String,
    /// The address on which the process listens.
    pub(super) listen: SocketAddr,
    pub(super) hosts: Arc<Hosts>,
    pub(super) ways: watch::Receiver<Ways>,
}

/// Accepts and proxies connections until the runtime ends.
pub(super) async fn accept(listener: std::net::TcpListener, front: Front) {
    let listener =
        TcpListener::from_std(listener).expect("it does not block, and a runtime runs this");
    loop {
        // An error affects only one caller, which has already disconnected.
        if let Ok((caller, address)) = listener.accept().await {
            tokio::spawn(connect(caller, address, front.clone()));
        }
    }
}

async fn connect(mut caller: TcpStream, address: SocketAddr, mut front: Front) {
    let name = front.hosts.name_of(address.ip()).unwrap_or(OUTSIDE);
    let there = (name.to_owned(), front.name.clone());
    let back = (front.name.clone(), name.to_owned());
    if opened(&mut front.ways, &there).await.is_none() {
        return;
    }
    let resets = front.ways.borrow().resets(&there);
    // If the process is dead, connecting fails, and the caller's connection is closed too.
    let Ok(mut called) = TcpStream::connect(front.listen).await else {
        return;
    };
    // Disable Nagle's algorithm, so that the proxy does not delay small messages.
    let _best_effort = (caller.set_nodelay(true), called.set_nodelay(true));
    let (from_caller, to_caller) = caller.split();
    let (from_called, to_called) = called.split();
    let both_ways = join(
        pass(from_caller, to_called, there.clone(), front.ways.clone()),
        pass(from_called, to_caller, back, front.ways.clone()),
    );
    tokio::select! {
        _ = both_ways => return,
        _ = front.ways.wait_for(|ways| ways.resets(&there) > resets) => {}
    }
    // Closing with zero linger sends a TCP reset.
    let _gone_already = (caller.set_zero_linger(), called.set_zero_linger());
}

/// Forwards bytes until one side closes. A cut or delay holds back the close, like the bytes.
async fn pass(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    way: Way,
    mut ways: watch::Receiver<Ways>,
) {
    let mut buffer = vec![0; BUFFER_BYTES];
    loop {
        let bytes = from.read(&mut buffer).await.unwrap_or(0);
        let Some(delay) = opened(&mut ways, &way).await else {
            return;
        };
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        if bytes == 0 || to.write_all(&buffer[..bytes]).await.is_err() {
            break;
        }
    }
    let _gone_already = to.shutdown().await;
}

/// Waits until a direction is not cut, and returns its delay; `None` if the network was dropped.
async fn opened(ways: &mut watch::Receiver<Ways>, way: &Way) -> Option<Duration> {
    let now = ways.wait_for(|ways| ways.delay(way).is_some()).await;
    now.ok()?.delay(way)
}
