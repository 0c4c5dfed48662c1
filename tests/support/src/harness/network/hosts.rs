//! The hosts of the test network: network namespaces, each with one link to a virtual switch.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use anyhow::{Context, Result};

use super::namespace::Namespace;

/// The switch's own address. Hosts get the addresses below it.
pub(super) const SWITCH: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 254);

/// A switch and its hosts, by their names.
#[derive(Debug)]
pub(super) struct Hosts {
    switch: Arc<Namespace>,
    hosts: BTreeMap<String, Host>,
}

/// One host: its address and network namespace.
#[derive(Debug)]
pub(super) struct Host {
    pub(super) address: Ipv4Addr,
    pub(super) namespace: Namespace,
}

impl Hosts {
    /// Builds the switch in an empty namespace, and a host for each name.
    ///
    /// # Errors
    /// A namespace cannot be created, or an `ip` command fails.
    pub(super) fn new(switch: Arc<Namespace>, names: &[String]) -> Result<Self> {
        switch.ip("link set dev lo up")?;
        switch.ip("link add name switch type bridge")?;
        switch.ip(&format!("address add {SWITCH}/24 dev switch"))?;
        switch.ip("link set dev switch up")?;
        let mut hosts = BTreeMap::new();
        for (number, name) in (1..).zip(names) {
            let [a, b, c, _] = SWITCH.octets();
            let address = Ipv4Addr::new(a, b, c, number);
            let namespace = Namespace::new()?;
            let peer = format!("peer name eth0 netns {}", namespace.id());
            switch.ip(&format!("link add name {name} type veth {peer}"))?;
            switch.ip(&format!("link set dev {name} master switch up"))?;
            namespace.ip("link set dev lo up")?;
            namespace.ip(&format!("address add {address}/24 dev eth0"))?;
            namespace.ip("link set dev eth0 up")?;
            hosts.insert(name.clone(), Host { address, namespace });
        }
        Ok(Self { switch, hosts })
    }

    /// # Errors
    /// There is no host of that name.
    pub(super) fn get(&self, name: &str) -> Result<&Host> {
        let host = self.hosts.get(name);
        host.with_context(|| format!("there is no host {name}"))
    }

    /// The name of the host that has this address.
    pub(super) fn name_of(&self, address: IpAddr) -> Option<&str> {
        let found = self.hosts.iter().find(|(_, host)| host.address == address);
        found.map(|(name, _)| name.as_str())
    }

    /// Brings a host's link to the switch down or up.
    ///
    /// # Errors
    /// There is no such host.
    pub(super) fn set_link(&self, name: &str, is_up: bool) -> Result<()> {
        let state = if is_up { "up" } else { "down" };
        self.switch.ip(&format!("link set dev {name} {state}"))
    }
}
