//! A network of its own for a cluster: every process on a host, hosts on a switch, and between any
//! two processes lines that tests can cut, one way or both, slow down and reset.
//!
//! Hosts are network namespaces, and so is the switch, on which the test itself stands. None has a
//! route to anywhere else, and all are gone with the test however it ends. Each process is reached
//! by the others at an address of the switch, which passes bytes on and knows callers by their
//! hosts. Owns hosts, lines and their state; must not know what is said.
//!
//! A link that is down loses packets. A cut line loses nothing: bytes wait, and arrive late.

mod hosts;
mod line;
mod namespace;
mod proxy;
mod ways;

pub use proxy::Network;
