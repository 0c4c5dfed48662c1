//! The plans of chaos runs: their faults, workload and goals. The seed decides the order of faults.

use rand::rngs::StdRng;
use rand::seq::SliceRandom;

/// A fault to inject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// `kill -9` of a random process, which is then restarted.
    Kill,
    /// `kill -9` of the leader during writes. It is restarted once a new leader accepts writes.
    KillLeader,
    /// `kill -9` of a worker during count queries, with each shard on only one worker.
    KillOnlyHolder,
    /// `kill -9` of a worker during count queries, with each shard on two workers.
    KillHolder,
    /// `kill -9` of all processes at once.
    KillAll,
    /// The leader is paused until another is elected, then resumed.
    PauseLeader,
    /// A worker is paused in the middle of writing shard files until its shards are reassigned,
    /// then resumed.
    PauseWorker,
    /// The leader is partitioned from all other processes, but clients still reach it.
    CutOffLeader,
    /// A random process is partitioned from all other processes.
    CutOff,
    /// A process can send to the others but not receive from them, or the reverse.
    CutOneWay,
    /// Two processes do not reach each other, and all others reach both.
    CutBetween,
    /// All traffic between one process and the others is delayed.
    Slow,
    /// A host's network link goes down: all its packets are lost, including those of clients.
    LinkDown,
    /// All connections between one process and the others are reset several times in a row.
    Reset,
    /// All processes and their disk lose power at once.
    PowerCut,
    /// The shared disk fails every write and fsync with `EIO` while the processes run.
    FailingDisk,
    /// The shared disk is full for a while.
    FullDisk,
}

impl Fault {
    /// Whether the fault needs the cluster to run on its own test volume.
    pub fn needs_volume(self) -> bool {
        matches!(self, Self::PowerCut | Self::FailingDisk | Self::FullDisk)
    }
}

/// The faults of a run, each with the number of times that it is injected.
pub type Mix = [(Fault, usize)];

/// The plan of a chaos run: its faults, workload and goals.
#[derive(Debug, Clone, Copy)]
pub struct Plan<'a> {
    /// The faults to inject.
    pub mix: &'a Mix,
    /// The workload during the faults.
    pub work: Work,
    /// The minimum amount of work that the run must complete.
    pub goals: Goals,
}

/// The number of shards and the clients' workload.
#[derive(Debug, Clone, Copy)]
pub struct Work {
    /// Shards of the cluster.
    pub shards: u16,
    /// The number of rows in each write request.
    pub request_rows: u32,
    /// The number of clients that change and read saved segments and static lists.
    pub definers: u32,
}

/// The plan of the `chaos` suite, about seven minutes: every kind of fault, and many operations on
/// definitions.
pub const SHORT: Plan<'static> = Plan {
    mix: &[
        (Fault::Kill, 14),
        (Fault::KillLeader, 20),
        (Fault::KillOnlyHolder, 4),
        (Fault::KillHolder, 4),
        (Fault::KillAll, 4),
        (Fault::PauseLeader, 2),
        (Fault::PauseWorker, 18),
        (Fault::CutOffLeader, 2),
        (Fault::CutOff, 2),
        (Fault::CutOneWay, 2),
        (Fault::CutBetween, 2),
        (Fault::Slow, 1),
        (Fault::LinkDown, 2),
        (Fault::Reset, 2),
        (Fault::PowerCut, 20),
        (Fault::FailingDisk, 2),
        (Fault::FullDisk, 2),
    ],
    work: Work {
        shards: 12,
        request_rows: 50,
        definers: 12,
    },
    goals: Goals {
        rows: 200_000,
        operations: 20_000,
        expressions: 2_000,
        wake_ups: 100,
    },
};

/// The plan of each of the five parts of the long run: more rows and shards than [`SHORT`], and
/// more of the faults that could lose rows.
pub const LONG: Plan<'static> = Plan {
    mix: &[
        (Fault::Kill, 14),
        (Fault::KillLeader, 10),
        (Fault::KillOnlyHolder, 2),
        (Fault::KillHolder, 2),
        (Fault::KillAll, 12),
        (Fault::PauseLeader, 1),
        (Fault::PauseWorker, 20),
        (Fault::CutOffLeader, 1),
        (Fault::CutOff, 1),
        (Fault::CutOneWay, 1),
        (Fault::CutBetween, 1),
        (Fault::Slow, 1),
        (Fault::LinkDown, 1),
        (Fault::Reset, 2),
        (Fault::PowerCut, 40),
        (Fault::FailingDisk, 2),
        (Fault::FullDisk, 2),
    ],
    work: Work {
        shards: 24,
        request_rows: 200,
        definers: 2,
    },
    goals: Goals {
        rows: 400_000,
        operations: 1_000,
        expressions: 2_000,
        wake_ups: 200,
    },
};

/// The minimum amount of work that a run must complete.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Goals {
    /// Acknowledged rows. Any that are missing after the last fault are written without faults.
    pub rows: u64,
    /// Reads and changes of saved segments and static lists.
    pub operations: u64,
    /// Random expressions that get a response.
    pub expressions: u64,
    /// Shards whose former owner was resumed in the middle of a flush or compaction.
    pub wake_ups: u64,
}

/// The faults of a mix in random order.
pub(super) fn draw(mix: &Mix, random: &mut StdRng) -> Vec<Fault> {
    let all = mix.iter().flat_map(|(fault, count)| vec![*fault; *count]);
    let mut all: Vec<Fault> = all.collect();
    all.shuffle(random);
    all
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn a_seed_draws_one_order_of_all_faults() {
        let of = |seed| draw(SHORT.mix, &mut StdRng::seed_from_u64(seed));
        assert_eq!(of(7), of(7));
        assert_ne!(of(7), of(8));
        let sorted = |mut faults: Vec<Fault>| {
            faults.sort_unstable();
            faults
        };
        assert_eq!(sorted(of(7)), sorted(of(8)));
    }
}
