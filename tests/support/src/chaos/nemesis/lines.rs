//! Network faults: partitions, delays, connection resets and links that are down.

use std::time::Duration;

use anyhow::{Result, bail};
use rand::seq::SliceRandom;

use super::Nemesis;

/// The maximum duration of a timed network fault. Each lasts at least half of it, which is longer
/// than the leader's heartbeat timeout.
const CUT: Duration = Duration::from_secs(6);

/// The delay added to slow connections.
const DELAY: Duration = Duration::from_millis(80);

/// How often in a row connections are reset, and the longest time between two resets.
const RESETS: (u64, Duration) = (5, Duration::from_millis(300));

impl Nemesis<'_> {
    /// Partitions the leader from all processes, but not from clients, until another is elected.
    pub(super) fn cut_off_leader(&mut self) -> Result<()> {
        let leader = self.leader_beside("")?;
        self.cut(&leader, (true, true))?;
        self.leader_beside(&leader)?;
        self.question(&leader)?;
        self.heal()?;
        self.faults.deposed_leaders += 1;
        self.question(&leader)
    }

    pub(super) fn cut_for_a_while(&mut self, ways: (bool, bool)) -> Result<()> {
        let name = self.any("")?;
        self.cut(&name, ways)?;
        self.pass(CUT);
        self.heal()
    }

    /// Blocks a process's traffic to the others (`speaks`), from the others (`hears`), or both.
    fn cut(&mut self, name: &str, (speaks, hears): (bool, bool)) -> Result<()> {
        let what = match (speaks, hears) {
            (true, true) => "cut off",
            (true, false) => "not heard",
            _ => "deaf",
        };
        self.tell(&format!("{name} is {what}"));
        let network = self.cluster.network()?;
        for other in self.cluster.names().iter().filter(|other| *other != name) {
            if speaks {
                network.cut(name, other);
            }
            if hears {
                network.cut(other, name);
            }
        }
        self.faults.cuts += 1;
        Ok(())
    }

    pub(super) fn cut_between(&mut self) -> Result<()> {
        let mut names = self.cluster.names();
        names.shuffle(&mut self.random);
        let [one, other, ..] = names.as_slice() else {
            bail!("there are no two processes");
        };
        self.tell(&format!("{one} and {other} do not reach each other"));
        let network = self.cluster.network()?;
        network.cut(one, other);
        network.cut(other, one);
        self.faults.cuts += 1;
        self.pass(CUT);
        self.heal()
    }

    pub(super) fn slow(&mut self) -> Result<()> {
        let name = self.any("")?;
        self.tell(&format!("{name} is slow"));
        let network = self.cluster.network()?;
        for other in self.cluster.names() {
            network.slow(&name, &other, DELAY);
            network.slow(&other, &name, DELAY);
        }
        self.pass(CUT);
        self.heal()
    }

    pub(super) fn link_down(&mut self) -> Result<()> {
        let name = self.any("")?;
        self.tell(&format!("the link of {name} is down"));
        self.cluster.network()?.set_link(&name, false)?;
        self.faults.links_down += 1;
        self.pass(CUT);
        self.tell(&format!("the link of {name} is up"));
        self.cluster.network()?.set_link(&name, true)
    }

    pub(super) fn reset(&mut self) -> Result<()> {
        let name = self.any("")?;
        self.tell(&format!("connections of {name} are reset"));
        let (times, pause) = RESETS;
        for _ in 0..times {
            self.cluster.network()?.reset(&name);
            self.faults.resets += 1;
            self.pass(pause);
        }
        Ok(())
    }

    fn heal(&mut self) -> Result<()> {
        self.tell("all lines are healed");
        self.cluster.network()?.heal();
        Ok(())
    }
}
