//! Loopback ports for servers that are restarted on them.
//!
//! A port stays free while its server is down. It is below the range that systems give to outgoing
//! connections, and in a block that this process has reserved. The reservation is a UDP socket on
//! the block's first port: it excludes the tests of every user and checkout, and ends with the
//! process.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{LazyLock, Mutex, PoisonError};

use anyhow::{Context, Result};

const FIRST_PORT: u16 = 12_000;
const BLOCK_PORTS: u16 = 50;
const BLOCKS: u16 = 320;

/// This process's reserved ports. The first block depends on the process ID, so that the ports of a
/// test that has just ended are not reused at once.
static PORTS: LazyLock<Mutex<ReservedPorts>> =
    LazyLock::new(|| Mutex::new(ReservedPorts::new(std::process::id() as u16)));

/// An address that nothing listens on, and that no other call in any running test process gets.
///
/// # Errors
/// All blocks are reserved.
pub fn free_address() -> Result<SocketAddr> {
    let mut ports = PORTS.lock().unwrap_or_else(PoisonError::into_inner);
    ports.take()
}

/// The blocks of ports that one process has reserved.
struct ReservedPorts {
    /// The block that is tried first.
    start: u16,
    reservations: Vec<UdpSocket>,
    /// The ports of the newest block that have not been handed out.
    unused: Range<u16>,
}

impl ReservedPorts {
    fn new(start: u16) -> Self {
        Self {
            start: start % BLOCKS,
            reservations: Vec::new(),
            unused: 0..0,
        }
    }

    fn take(&mut self) -> Result<SocketAddr> {
        loop {
            // Another program may listen on a port of the block.
            let mut addresses = self.unused.by_ref().map(loopback);
            if let Some(free) = addresses.find(|address| TcpListener::bind(address).is_ok()) {
                return Ok(free);
            }
            self.reserve_block()?;
        }
    }

    fn reserve_block(&mut self) -> Result<()> {
        let (first, reservation) = (self.start..self.start + BLOCKS)
            .map(|block| FIRST_PORT + block % BLOCKS * BLOCK_PORTS)
            .find_map(|first| Some((first, UdpSocket::bind(loopback(first)).ok()?)))
            .with_context(|| format!("all blocks of ports from {FIRST_PORT} are reserved"))?;
        self.reservations.push(reservation);
        self.unused = first..first + BLOCK_PORTS;
        Ok(())
    }
}

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// No server listens on the ports, as between a kill and a restart. Two reservations in one
    /// process conflict just as those of two processes would.
    #[test]
    fn two_holders_that_start_at_the_same_block_share_no_port() {
        let mut holders = [ReservedPorts::new(7), ReservedPorts::new(7)];
        let mut seen = BTreeSet::new();
        for _ in 0..3 * BLOCK_PORTS {
            for holder in &mut holders {
                let address = holder.take().expect("a free port");
                assert!(seen.insert(address), "{address} was given twice");
            }
        }
    }

    #[test]
    fn a_port_that_another_program_listens_on_is_skipped() {
        let mut ports = ReservedPorts::new(BLOCKS - 1);
        let address = ports.take().expect("a free port");
        let _listener = TcpListener::bind(address).expect("it is free");
        ports.unused.start = address.port();
        assert_ne!(ports.take().expect("a free port"), address);
    }
}
