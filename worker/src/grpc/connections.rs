//! The connections to the current coordinators.
//!
//! Each connection has a local number that is never reused, so a stale number cannot reach another
//! coordinator. The set follows the lists in heartbeat responses, and never becomes empty.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tagma_core::LogIndex;
use tagma_proto::channel::{Connector, GrpcChannel};

/// The connections to all known coordinators.
pub(super) struct Connections {
    known: Mutex<Known>,
    /// Connects to coordinators as they are discovered; `None`: the initial channels are kept.
    connector: Option<Connector>,
}

struct Known {
    lines: BTreeMap<usize, Line>,
    /// The number that the next connection gets.
    next: usize,
    /// The catalog index of the last list of coordinators that was applied.
    told_at: LogIndex,
}

struct Line {
    address: String,
    channel: GrpcChannel,
}

impl Connections {
    /// Uses these channels permanently, without discovery.
    pub(super) fn fixed(channels: Vec<GrpcChannel>) -> Self {
        let lines = channels.into_iter().map(|channel| Line {
            address: String::new(),
            channel,
        });
        Self::new(lines.collect(), None)
    }

    /// Starts with these addresses, and later follows the lists that coordinators report.
    ///
    /// # Errors
    /// A message that names the invalid address.
    pub(super) fn following(addresses: &[String], connector: Connector) -> Result<Self, String> {
        let lines = addresses.iter().map(|address| line(address, &connector));
        let lines = lines.collect::<Result<_, _>>()?;
        Ok(Self::new(lines, Some(connector)))
    }

    fn new(lines: Vec<Line>, connector: Option<Connector>) -> Self {
        let known = Known {
            next: lines.len(),
            lines: lines.into_iter().enumerate().collect(),
            told_at: LogIndex::ZERO,
        };
        Self {
            known: Mutex::new(known),
            connector,
        }
    }

    /// The number and channel of each coordinator, ordered by number.
    pub(super) fn all(&self) -> Vec<(usize, GrpcChannel)> {
        let known = self.known.lock();
        let lines = known.lines.iter();
        lines
            .map(|(number, line)| (*number, line.channel.clone()))
            .collect()
    }

    /// The channel to the coordinator with this number; `None` if it is no longer a coordinator.
    pub(super) fn channel(&self, number: usize) -> Option<GrpcChannel> {
        let known = self.known.lock();
        known.lines.get(&number).map(|line| line.channel.clone())
    }

    /// Replaces the connection to an initial address after a failed call, until the coordinators
    /// have been discovered. A load balancer may have connected it to a coordinator that was
    /// removed or is cut off, and a new connection can reach another one.
    pub(super) fn reconnect_seed(&self, number: usize) {
        let mut known = self.known.lock();
        if known.told_at == LogIndex::ZERO
            && let Some(connector) = &self.connector
            && let Some(seed) = known.lines.get_mut(&number)
            && let Ok(channel) = connector.connect(&seed.address)
        {
            seed.channel = channel;
        }
    }

    /// Updates the connections from a list of coordinators, which is from the catalog at `index`.
    pub(super) fn told(&self, addresses: &[String], index: LogIndex) {
        let Some(connector) = &self.connector else {
            return;
        };
        let mut known = self.known.lock();
        if addresses.is_empty() || index < known.told_at {
            return;
        }
        known.told_at = index;
        for address in addresses {
            if known.lines.values().any(|line| line.address == *address) {
                continue;
            }
            match line(address, connector) {
                Ok(line) => {
                    let number = known.next;
                    known.next += 1;
                    known.lines.insert(number, line);
                    tracing::info!(address, "discovered a new coordinator");
                }
                Err(error) => tracing::warn!(error, "a coordinator cannot be reached"),
            }
        }
        let is_there = |line: &Line| addresses.contains(&line.address);
        if known.lines.values().any(is_there) {
            known.lines.retain(|_, line| is_there(line));
        }
    }
}

fn line(address: &str, connector: &Connector) -> Result<Line, String> {
    let channel = connector
        .connect(address)
        .map_err(|error| format!("`{address}` is not a valid address: {error}"))?;
    Ok(Line {
        address: address.to_owned(),
        channel,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tagma_proto::channel::{boxed, connect};

    use super::*;

    fn addresses(known: &[&str]) -> Vec<String> {
        known.iter().map(|at| format!("http://{at}:7700")).collect()
    }

    fn numbers(lines: &Connections) -> Vec<usize> {
        lines.all().into_iter().map(|(number, _)| number).collect()
    }

    #[tokio::test]
    async fn coordinators_come_and_go_under_numbers_of_their_own() {
        let lines = Connections::following(&addresses(&["a", "b"]), Connector::default());
        let lines = lines.expect("addresses");
        lines.told(&addresses(&["b", "c"]), LogIndex(5));
        assert_eq!(numbers(&lines), [1, 2]);
        assert!(lines.channel(0).is_none(), "a is gone");
        lines.told(&addresses(&["a"]), LogIndex(4));
        assert_eq!(numbers(&lines), [1, 2], "older news");
        lines.told(&addresses(&["a", "b", "c"]), LogIndex(5));
        assert_eq!(numbers(&lines), [1, 2, 3]);
        lines.told(&[], LogIndex(6));
        lines.told(&["no address".to_owned()], LogIndex(6));
        assert_eq!(numbers(&lines), [1, 2, 3], "somebody is always left");
    }

    #[tokio::test]
    async fn lines_within_the_process_stay() {
        let channel = connect("http://a:7700").expect("an address");
        let lines = Connections::fixed(vec![channel]);
        lines.told(&addresses(&["b"]), LogIndex(5));
        assert_eq!(numbers(&lines), [0]);
        assert!(Connections::following(&["no address".to_owned()], Connector::default()).is_err());
    }

    #[tokio::test]
    async fn a_service_address_is_reconnected_until_the_coordinators_are_discovered() {
        let opened = Arc::new(Mutex::new(Vec::new()));
        let hosts = Arc::clone(&opened);
        let connector = Connector::new(move |endpoint| {
            hosts
                .lock()
                .extend(endpoint.uri().host().map(str::to_owned));
            boxed(endpoint.connect_lazy())
        });
        let lines =
            Connections::following(&addresses(&["service"]), connector).expect("an address");
        lines.reconnect_seed(0);
        lines.told(&addresses(&["a"]), LogIndex(5));
        assert_eq!(numbers(&lines), [1]);
        lines.reconnect_seed(1);
        assert_eq!(*opened.lock(), ["service", "service", "a"]);
    }
}
