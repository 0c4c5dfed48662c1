//! Fault injection. The run's seed determines each fault's kind, target and duration.

use rand::RngExt;

use super::{
    net::NetworkFaults,
    numbers::{CLIENTS, COORDINATORS},
    world::World,
};

/// The action that ends a fault.
#[derive(Debug, Clone, Copy)]
pub(super) enum Repair {
    /// A process is started again.
    Process(u64),
    /// All network faults of a host are cleared.
    Lines(u64),
}

impl World {
    /// Injects one random, temporary fault.
    pub(super) fn strike(&mut self) {
        let victim = self.victim();
        let until = self.now + self.dice.random_range(100..4_000);
        self.figures.faults += 1;
        match self.dice.random_range(0..=10) {
            0..=2 => self.crash(victim, until),
            3 => self.cut_power(until),
            4 | 5 => {
                if let Some(host) = self.hosts.get_mut(&victim) {
                    host.stand_still(until);
                }
            }
            drawn => self.spoil_lines(drawn, victim, until),
        }
    }

    /// Ends the faults whose time is up.
    pub(super) fn repair(&mut self) {
        let now = self.now;
        let repairs = std::mem::take(&mut self.repairs);
        let (due, later): (Vec<_>, Vec<_>) = repairs.into_iter().partition(|(at, _)| *at <= now);
        self.repairs = later;
        for (_, repair) in due {
            match repair {
                Repair::Process(number) => self.restart(number),
                Repair::Lines(host) => self.net.change(|weather| {
                    weather.mute.remove(&host);
                    weather.deaf.remove(&host);
                    weather.late.remove(&host);
                    weather
                        .apart
                        .retain(|(one, other)| ![*one, *other].contains(&host));
                }),
            }
        }
    }

    /// Ends all faults.
    pub(super) fn heal(&mut self) {
        self.repairs.clear();
        self.net
            .change(|weather| *weather = NetworkFaults::default());
        let numbers: Vec<u64> = self.hosts.keys().copied().collect();
        for number in numbers {
            if let Some(host) = self.hosts.get_mut(&number) {
                host.stand_still(0);
            }
            self.restart(number);
        }
        self.history.heal();
    }

    /// Picks a coordinator or worker host at random, with a bias towards the leader.
    fn victim(&mut self) -> u64 {
        let machines = self.hosts.keys().copied();
        let machines: Vec<u64> = machines.filter(|number| *number != CLIENTS).collect();
        let any = machines[self.dice.random_range(0..machines.len())];
        let desks = self.net.desks();
        let leader = desks.iter().find(|(_, desk)| {
            let leadership = desk.context.raft.leadership();
            leadership.borrow().is_leader
        });
        match leader {
            Some((leader, _)) if self.dice.random_bool(0.4) => *leader,
            _ => any,
        }
    }

    fn crash(&mut self, number: u64, until: u64) {
        self.net.close(number);
        if let Some(host) = self.hosts.get_mut(&number) {
            host.crash();
        }
        if let Some(disk) = self.disks.get(&number) {
            disk.crash();
        }
        self.figures.crashes += 1;
        self.repairs.push((until, Repair::Process(number)));
    }

    /// Crashes all coordinators together, and schedules their restarts at different times.
    fn cut_power(&mut self, until: u64) {
        let coordinators = self.disks.keys().copied();
        let coordinators: Vec<u64> = coordinators.collect();
        for number in coordinators {
            let late = self.dice.random_range(0..500);
            self.crash(number, until + late);
        }
    }

    fn spoil_lines(&mut self, drawn: u32, victim: u64, until: u64) {
        let other = self.dice.random_range(COORDINATORS);
        let late = self.dice.random_range(50..600);
        self.net.change(|weather| {
            if drawn == 6 || drawn == 7 {
                weather.mute.insert(victim);
            }
            if drawn == 6 || drawn == 8 {
                weather.deaf.insert(victim);
            }
            if drawn == 9 {
                weather.late.insert(victim, late);
            }
            if drawn == 10 {
                weather.apart.insert((victim.min(other), victim.max(other)));
            }
        });
        self.repairs.push((until, Repair::Lines(victim)));
    }

    fn restart(&mut self, number: u64) {
        let is_down = self.hosts.get(&number).is_some_and(|host| !host.is_up());
        if is_down {
            self.start(number);
        }
    }
}
