//! The network: an address in front of every process, and the state of all ways between them.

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

/// Where the process of a host listens.
const PORT: u16 = 7_700;

/// The hosts and lines of one cluster; they end when it is dropped.
#[derive(Debug)]
pub struct Network {
    runtime: Runtime,
    hosts: Arc<Hosts>,
    ways: watch::Sender<Ways>,
}

impl Network {
    /// What a machine lacks that cannot have one, for the `skipped:` line.
    pub const NEEDS: &str = "Linux, root, network namespaces, unshare and ip";

    /// Builds a network with a host of each name, and does `work` on its switch: whatever threads
    /// and processes that starts reach these hosts, and nothing else.
    ///
    /// # Errors
    /// This machine cannot have one; those of `work`.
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

    /// Whether this machine can have one.
    pub fn is_possible() -> bool {
        Self::with(&["host".to_owned()], |_| Ok(())).is_ok()
    }

    /// Where the process of a host listens, and the test reaches it.
    ///
    /// # Errors
    /// There is no such host.
    pub(in crate::harness) fn address(&self, name: &str) -> Result<SocketAddr> {
        Ok((self.hosts.get(name)?.address, PORT).into())
    }

    /// Does `work` on a host: processes that it starts stay there.
    ///
    /// # Errors
    /// There is no such host; those of `work`.
    pub(in crate::harness) fn on_host<T: Send>(
        &self,
        name: &str,
        work: impl FnOnce() -> Result<T> + Send,
    ) -> Result<T> {
        self.hosts.get(name)?.namespace.within(work)
    }

    /// An address at which other hosts reach the process of `name`.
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

    /// Nothing that `from` sends reaches `to` any more, answers included.
    pub fn cut(&self, from: &str, to: &str) {
        self.ways.send_modify(|ways| ways.cut(from, to));
    }

    /// Everything that `from` sends reaches `to` this much later.
    pub fn slow(&self, from: &str, to: &str, delay: Duration) {
        self.ways.send_modify(|ways| ways.slow(from, to, delay));
    }

    /// All connections between `name` and other hosts end with a reset, whatever is on its way.
    pub fn reset(&self, name: &str) {
        self.ways.send_modify(|ways| ways.reset(name));
    }

    /// All ways are open and fast again; what was held back arrives.
    pub fn heal(&self) {
        self.ways.send_modify(Ways::heal);
    }

    /// While the link of a host is down, all packets from it and to it are lost, the test's too.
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

    /// Gives a test a server, the lines that it hears from anybody, and a call of `caller` to it.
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

    /// The test itself says something to the server, which hears that next.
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
