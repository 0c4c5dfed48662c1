//! One connection: bytes both ways, each held back while its way is cut.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

use super::hosts::Hosts;
use super::ways::{Way, Ways};

/// What is read at once.
const BUFFER_BYTES: usize = 64 * 1024;

/// Who calls from no host: clients of the test, whose lines are never cut.
const OUTSIDE: &str = "outside";

/// An address of the network, and who is behind it.
#[derive(Debug, Clone)]
pub(super) struct Front {
    /// What the process behind it is called.
    pub(super) name: String,
    /// Where it listens.
    pub(super) listen: SocketAddr,
    pub(super) hosts: Arc<Hosts>,
    pub(super) ways: watch::Receiver<Ways>,
}

/// Takes calls until the runtime ends.
pub(super) async fn accept(listener: std::net::TcpListener, front: Front) {
    let listener =
        TcpListener::from_std(listener).expect("it does not block, and a runtime runs this");
    loop {
        // An error is that of one caller, who is gone already.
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
    // Nobody listens where the process is dead: the caller's connection ends, too.
    let Ok(mut called) = TcpStream::connect(front.listen).await else {
        return;
    };
    // Small messages at once, as without a line between.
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
    // Who closes without lingering sends a reset.
    let _gone_already = (caller.set_zero_linger(), called.set_zero_linger());
}

/// Passes bytes on until one side ends; the end is held back as bytes are.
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

/// Waits until a way is open: how long it takes. `None` where there is no network any more.
async fn opened(ways: &mut watch::Receiver<Ways>, way: &Way) -> Option<Duration> {
    let now = ways.wait_for(|ways| ways.delay(way).is_some()).await;
    now.ok()?.delay(way)
}
