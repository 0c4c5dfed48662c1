//! Which faults a run has, in which order, beside how much work: a function of the seed.

use rand::rngs::StdRng;
use rand::seq::SliceRandom;

/// Something that goes wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// `kill -9` of any process, which comes back.
    Kill,
    /// `kill -9` of the leader while rows come in; it comes back when another one takes them.
    KillLeader,
    /// `kill -9` of a worker while each shard is on one worker alone, and people are counted.
    KillOnlyHolder,
    /// The same while each shard is on two workers.
    KillHolder,
    /// `kill -9` of all processes at once.
    KillAll,
    /// The leader stands still until another one leads, then goes on where it stood.
    PauseLeader,
    /// A worker stands still in the middle of writing files of its shards until they are others',
    /// then goes on where it stood.
    PauseWorker,
    /// The leader reaches no process and is reached by none; clients reach it.
    CutOffLeader,
    /// The same for any process.
    CutOff,
    /// A process is heard and does not hear, or the other way round.
    CutOneWay,
    /// Two processes do not reach each other, and all others reach both.
    CutBetween,
    /// Everything that a process says and hears is late.
    Slow,
    /// The cable of a host is pulled: its packets are lost, those of clients too.
    LinkDown,
    /// All connections of a process with the others are reset, again and again.
    Reset,
    /// All processes and their disk lose power at once.
    PowerCut,
    /// The disk of all processes answers every write and every fsync with `EIO` while they run.
    FailingDisk,
    /// The disk of all processes has not a block left, for a while.
    FullDisk,
}

impl Fault {
    /// Whether it takes a disk of the cluster's own.
    pub fn needs_volume(self) -> bool {
        matches!(self, Self::PowerCut | Self::FailingDisk | Self::FullDisk)
    }
}

/// How many of each fault.
pub type Mix = [(Fault, usize)];

/// A kind of run.
#[derive(Debug, Clone, Copy)]
pub struct Plan<'a> {
    /// Which faults.
    pub mix: &'a Mix,
    /// What they meet.
    pub work: Work,
    /// How much has to come of it.
    pub goals: Goals,
}

/// How large the cluster is, and what its clients do most.
#[derive(Debug, Clone, Copy)]
pub struct Work {
    /// Shards of the cluster.
    pub shards: u16,
    /// Rows of each request.
    pub request_rows: u32,
    /// Clients that change and read definitions.
    pub definers: u32,
}

/// The run of the `chaos` suite, about seven minutes: every fault, and many definitions.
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

/// A slice of the long run, which takes five of them: more rows and shards, and more of the faults
/// by which rows are lost.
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

/// How much has to come of a run at least.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Goals {
    /// Acknowledged rows; without faults once those are over.
    pub rows: u64,
    /// Operations on definitions.
    pub operations: u64,
    /// Random expressions that are answered.
    pub expressions: u64,
    /// Shards of old owners that wake up in the middle of writing.
    pub wake_ups: u64,
}

/// The faults of a mix in an order that is drawn.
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
