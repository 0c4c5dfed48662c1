//! The lines to the coordinators that there are now.
//!
//! Owns their numbers: one is never given to another coordinator, so that whoever holds it may come
//! late. Follows what coordinators tell of each other, and never ends up without any.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tagma_core::LogIndex;
use tagma_proto::channel::{GrpcChannel, connect};

/// All lines.
pub(super) struct Lines {
    known: Mutex<Known>,
    /// Whether coordinators come and go; else they are those of the start.
    follows: bool,
}

struct Known {
    lines: BTreeMap<usize, Line>,
    /// The next number.
    next: usize,
    /// Index of the catalog by which they were told.
    told_at: LogIndex,
}

struct Line {
    address: String,
    channel: GrpcChannel,
}

impl Lines {
    /// These, for ever.
    pub(super) fn fixed(channels: Vec<GrpcChannel>) -> Self {
        let lines = channels.into_iter().map(|channel| Line {
            address: String::new(),
            channel,
        });
        Self::new(lines.collect(), false)
    }

    /// These to begin with.
    ///
    /// # Errors
    /// A sentence about what is no address.
    pub(super) fn following(addresses: &[String]) -> Result<Self, String> {
        let lines = addresses.iter().map(|address| line(address));
        Ok(Self::new(lines.collect::<Result<_, _>>()?, true))
    }

    fn new(lines: Vec<Line>, follows: bool) -> Self {
        let known = Known {
            next: lines.len(),
            lines: lines.into_iter().enumerate().collect(),
            told_at: LogIndex::ZERO,
        };
        Self {
            known: Mutex::new(known),
            follows,
        }
    }

    /// Number and channel of each, by number.
    pub(super) fn all(&self) -> Vec<(usize, GrpcChannel)> {
        let known = self.known.lock();
        let lines = known.lines.iter();
        lines
            .map(|(number, line)| (*number, line.channel.clone()))
            .collect()
    }

    /// The channel to one of them; `None`: it is no coordinator any more.
    pub(super) fn channel(&self, number: usize) -> Option<GrpcChannel> {
        let known = self.known.lock();
        known.lines.get(&number).map(|line| line.channel.clone())
    }

    /// A coordinator has told who the coordinators are, by the catalog at `index`.
    pub(super) fn told(&self, addresses: &[String], index: LogIndex) {
        let mut known = self.known.lock();
        if !self.follows || addresses.is_empty() || index < known.told_at {
            return;
        }
        known.told_at = index;
        for address in addresses {
            if known.lines.values().any(|line| line.address == *address) {
                continue;
            }
            match line(address) {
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

fn line(address: &str) -> Result<Line, String> {
    let channel =
        connect(address).map_err(|error| format!("`{address}` is not a valid address: {error}"))?;
    Ok(Line {
        address: address.to_owned(),
        channel,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(known: &[&str]) -> Vec<String> {
        known.iter().map(|at| format!("http://{at}:7700")).collect()
    }

    fn numbers(lines: &Lines) -> Vec<usize> {
        lines.all().into_iter().map(|(number, _)| number).collect()
    }

    #[tokio::test]
    async fn coordinators_come_and_go_under_numbers_of_their_own() {
        let lines = Lines::following(&addresses(&["a", "b"])).expect("addresses");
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
        let lines = Lines::fixed(vec![channel]);
        lines.told(&addresses(&["b"]), LogIndex(5));
        assert_eq!(numbers(&lines), [0]);
        assert!(Lines::following(&["no address".to_owned()]).is_err());
    }
}
