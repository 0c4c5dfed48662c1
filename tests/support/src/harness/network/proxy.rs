//! The test network: a proxy in front of every process, and the faults between each pair.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::watch;

use super::hosts::{Hosts, SWITCH};
use super::line::{Front, accept};
use super::namespace::Namespace;
use super::ways::Ways;

/// The port on which the process of each host listens.
const PORT: u16 = 7_700;

/// The hosts and proxies of one cluster. Dropping it shuts them down.
#[derive(Debug)]
pub struct Network {
    runtime: Runtime,
    hosts: Arc<Hosts>,
    ways: watch::Sender<Ways>,
}

impl Network {
    /// What a machine needs to build a network, for the message of a test that is skipped.
    pub const NEEDS: &str = "Linux, root, network namespaces, unshare and ip";

    /// Builds a network with a host for each name, and runs `work` in the switch's namespace. The
    /// threads and processes that `work` starts can reach only these hosts.
    ///
    /// # Errors
    /// The network cannot be built on this machine, or `work` fails.
    pub fn with<T: Send>(
        names: &[String],
        work: impl FnOnce(Self) -> Result<T> + Send,
    ) -> Result<T> {
        let switch = Arc::new(Namespace::new()?);
        let hosts = Arc::new(Hosts::new(Arc::clone(&switch), names)?);
        switch.within(|| {
            let mut builder = Builder::new_multi_thread();
            work(Self {
                runtime: builder.worker_threads(1).enable_all().build()?,
                hosts,
                ways: watch::Sender::new(Ways::default()),
            })
        })
    }

    /// Whether a network can be built on this machine.
    pub fn is_possible() -> bool {
        Self::with(&["host".to_owned()], |_| Ok(())).is_ok()
    }

    /// The address on which the process of host `name` listens. The test reaches it without a
    /// proxy.
    ///
    /// # Errors
    /// There is no such host.
    pub(in crate::harness) fn address(&self, name: &str) -> Result<SocketAddr> {
        Ok((self.hosts.get(name)?.address, PORT).into())
    }

    /// Runs `work` on a host. The processes that it starts stay on that host.
    ///
    /// # Errors
    /// There is no such host, or `work` fails.
    pub(in crate::harness) fn on_host<T: Send>(
        &self,
        name: &str,
        work: impl FnOnce() -> Result<T> + Send,
    ) -> Result<T> {
        self.hosts.get(name)?.namespace.within(work)
    }

    /// Starts a proxy for the process on host `name`, and returns the address for other hosts to
    /// use.
    ///
    /// # Errors
    /// There is no such host, or no free port.
    pub(in crate::harness) fn open(&self, name: &str) -> Result<SocketAddr> {
        let listener = TcpListener::bind((SWITCH, 0)).context("cannot listen on the switch")?;
        listener.set_nonblocking(true)?;
        let address = listener.local_addr()?;
        let front = Front {
            name: name.to_owned(),
            listen: self.address(name)?,
            hosts: Arc::clone(&self.hosts),
            ways: self.ways.subscribe(),
        };
        self.runtime.spawn(accept(listener, front));
        Ok(address)
    }

    /// Holds back everything that `from` sends to `to`, including responses.
    pub fn cut(&self, from: &str, to: &str) {
        self.ways.send_modify(|ways| ways.cut(from, to));
    }

    /// Delays everything that `from` sends to `to` by `delay`.
    pub fn slow(&self, from: &str, to: &str, delay: Duration) {
        self.ways.send_modify(|ways| ways.slow(from, to, delay));
    }

    /// Resets all proxied connections of `name`, discarding data in flight.
    pub fn reset(&self, name: &str) {
        self.ways.send_modify(|ways| ways.reset(name));
    }

    /// Removes all cuts and delays. Bytes that were held back are delivered.
    pub fn heal(&self) {
        self.ways.send_modify(Ways::heal);
    }

    /// Brings a host's link up or down. While it is down, all packets to and from the host are
    /// lost, including the test's.
    ///
    /// # Errors
    /// There is no such host.
    pub fn set_link(&self, name: &str, is_up: bool) -> Result<()> {
        self.hosts.set_link(name, is_up)
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
    use std::net::TcpStream;
    use std::sync::mpsc::{Receiver, channel};
    use std::thread;

    use super::*;

    /// Runs `test` with a server, the lines of text that it receives, and a connection from
    /// `caller`.
    fn with_a_call(test: fn(&Network, &Receiver<String>, TcpStream) -> Result<()>) -> Result<()> {
        if !Network::is_possible() {
            println!("skipped: needs {}", Network::NEEDS);
            return Ok(());
        }
        Network::with(&["server", "caller"].map(str::to_owned), |network| {
            let listen = network.address("server")?;
            let listener = network.on_host("server", || Ok(TcpListener::bind(listen)?))?;
            let heard = hear(listener);
            let front = network.open("server")?;
            let mut call = network.on_host("caller", || Ok(TcpStream::connect(front)?))?;
            writeln!(call, "hello")?;
            assert_eq!(heard.recv()?, "hello");
            test(&network, &heard, call)
        })
    }

    fn hear(listener: TcpListener) -> Receiver<String> {
        let (sender, heard) = channel();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let sender = sender.clone();
                let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
                thread::spawn(move || lines.try_for_each(|line| sender.send(line)));
            }
        });
        heard
    }

    /// Sends a line from the test itself, and asserts that the server receives it next.
    fn is_heard_first(network: &Network, heard: &Receiver<String>) -> Result<()> {
        writeln!(TcpStream::connect(network.open("server")?)?, "passed on")?;
        assert_eq!(heard.recv()?, "passed on");
        Ok(())
    }

    #[test]
    fn what_a_process_says_on_a_cut_way_waits_and_others_are_heard() -> Result<()> {
        with_a_call(|network, heard, mut call| {
            network.cut("caller", "server");
            writeln!(call, "held back")?;
            is_heard_first(network, heard)?;
            network.heal();
            assert_eq!(heard.recv()?, "held back");
            Ok(())
        })
    }

    #[test]
    fn what_is_lost_on_a_link_that_is_down_is_sent_again() -> Result<()> {
        with_a_call(|network, heard, mut call| {
            network.set_link("caller", false)?;
            writeln!(call, "sent again")?;
            is_heard_first(network, heard)?;
            network.set_link("caller", true)?;
            assert_eq!(heard.recv()?, "sent again");
            Ok(())
        })
    }

    #[test]
    fn a_reset_ends_the_connections_that_there_are() -> Result<()> {
        with_a_call(|network, heard, mut call| {
            network.reset("server");
            let ended = call.read(&mut [0]).map_err(|error| error.kind());
            assert_eq!(ended, Err(ErrorKind::ConnectionReset));
            is_heard_first(network, heard)
        })
    }
}
