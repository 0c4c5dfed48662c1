//! An isolated network for a cluster: each process has a host, and the hosts share a switch. Tests
//! can cut the connections between two processes in one or both directions, delay or reset them.
//!
//! The hosts and the switch are network namespaces, and the test runs in the switch's. None has a
//! route to the outside, and all vanish however the test ends. Processes reach each other through
//! TCP proxies on the switch, which identify callers by host and must not inspect the traffic.
//!
//! A link that is down loses packets. A cut connection loses nothing: its bytes arrive late.

mod hosts;
mod line;
mod namespace;
mod proxy;
mod ways;

pub use proxy::Network;
