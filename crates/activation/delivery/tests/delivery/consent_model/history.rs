//! Random histories. A step that does not apply does nothing, so any part of a history is one too.

use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use tagma_delivery::{channel::UnsubscribeScope, consent::Source};

use super::rules::{Scope, Topic};

pub(super) const ACCOUNTS: u32 = 4;
/// Few, so that a number soon passes to someone else.
pub(super) const NUMBERS: u32 = ACCOUNTS + 2;
const STEPS: usize = 40;

/// The first two exist from the start. `hook` has no medium, and `feed` has no address either.
pub(super) const CHANNELS: [&str; 6] = ["sms", "mail", "sms2", "mail2", "hook", "feed"];

#[derive(Debug, Clone)]
pub(super) struct History {
    /// Whether the member table is bound with `--blank refuses`.
    pub(super) needs_agreement: bool,
    /// What the column of the orders covers.
    pub(super) orders: Scope,
    /// Each step, and the topic of the sends that follow it, if any do.
    pub(super) steps: Vec<(Step, Option<Topic>)>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Step {
    /// A member sets her box, and the whole table is exported.
    Member {
        account: u32,
        agrees: bool,
    },
    /// The member table is exported unchanged, perhaps with a new time in each row.
    Night {
        is_touched: bool,
    },
    /// An earlier export of the member table is loaded again.
    OldExport {
        age: usize,
    },
    /// An order of `age` steps ago arrives.
    Order {
        account: u32,
        agrees: bool,
        age: usize,
    },
    Signup {
        account: u32,
        agrees: bool,
    },
    /// A customer unsubscribes in her latest message from a channel.
    Link {
        account: u32,
        channel: &'static str,
        scope: UnsubscribeScope,
    },
    Stop {
        account: u32,
        channel: &'static str,
    },
    Set(Change),
    LiftColumns {
        account: u32,
    },
    LiftOptOuts {
        account: u32,
        channel: &'static str,
    },
    AddChannel(&'static str),
    Merge {
        loser: u32,
        survivor: u32,
    },
    Unmerge {
        account: u32,
    },
    NewNumber {
        account: u32,
        number: u32,
    },
    Undo {
        age: usize,
    },
    Backup,
    Restore,
    Restart,
}

/// An opt-in or an opt-out that is recorded through the API.
#[derive(Debug, Clone, Copy)]
pub(super) struct Change {
    pub(super) account: u32,
    pub(super) channel: &'static str,
    pub(super) agrees: bool,
    pub(super) source: Source,
    pub(super) topic: Topic,
    /// Whether it names the person instead of her address.
    pub(super) names_person: bool,
    pub(super) overrides: bool,
}

impl History {
    pub(super) fn random(seed: u64) -> Self {
        let random = &mut StdRng::seed_from_u64(seed);
        // A send can teach the engine who has an address, which would hide faults.
        let share_checked = if seed.is_multiple_of(3) { 0.5 } else { 1.0 };
        let steps = Vec::from_iter((0..STEPS).map(|_| {
            let step = step(random);
            (
                step,
                random.random_bool(share_checked).then(|| topic(random)),
            )
        }));
        Self {
            needs_agreement: random.random_bool(0.25),
            orders: pick(random, &[Scope::All, Scope::All, Scope::Sms, Scope::Email]),
            steps,
        }
    }
}

fn pick<T: Copy>(random: &mut StdRng, options: &[T]) -> T {
    *options.choose(random).unwrap()
}

fn topic(random: &mut StdRng) -> Topic {
    pick(random, &[None, None, None, Some("offers"), Some("news")])
}

fn step(random: &mut StdRng) -> Step {
    use UnsubscribeScope::{Everything, Medium, Topic};
    let account = random.random_range(0..ACCOUNTS);
    let agrees = random.random_bool(0.6);
    let age = pick(random, &[0, 0, 1, 2, 5]);
    let channel = pick(
        random,
        &["sms", "sms", "sms", "mail", "sms2", "mail2", "hook"],
    );
    match random.random_range(0..40) {
        0..5 => Step::Member { account, agrees },
        5..8 => Step::Night { is_touched: agrees },
        8 => Step::OldExport { age },
        9..12 => Step::Order {
            account,
            agrees,
            age,
        },
        12 => Step::Signup { account, agrees },
        13..16 => Step::Link {
            account,
            channel: pick(random, &[channel, channel, channel, "feed"]),
            scope: pick(random, &[Topic, Topic, Medium, Everything]),
        },
        16..18 => Step::Stop {
            account,
            channel: pick(random, &["sms", "sms", "sms2", "hook"]),
        },
        18..26 => {
            let source = pick(
                random,
                &[Source::Staff, Source::Api, Source::Import, Source::Reply],
            );
            Step::Set(Change {
                account,
                channel,
                agrees,
                source,
                topic: topic(random),
                names_person: random.random_bool(0.3),
                overrides: agrees && source == Source::Import && random.random_bool(0.4),
            })
        }
        26 => Step::LiftColumns { account },
        27 => Step::LiftOptOuts { account, channel },
        28..31 => Step::AddChannel(pick(random, &CHANNELS[2..])),
        31 => Step::Merge {
            loser: account,
            survivor: random.random_range(0..ACCOUNTS),
        },
        32 => Step::Unmerge { account },
        33..36 => Step::NewNumber {
            account,
            number: random.random_range(0..NUMBERS),
        },
        36 => Step::Undo { age },
        37 => Step::Backup,
        38 => Step::Restore,
        _ => Step::Restart,
    }
}
