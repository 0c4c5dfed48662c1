//! Random journeys, edits of them, and what happens while they run.

use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{
    journey::{DAY, HOUR, Kind, Message, RowFilter, Settings, Start, Step, StepId, Time},
    world::{PEOPLE, Person, Row, World},
};

/// One thing that happens. The engine and the model are compared after each.
#[derive(Debug, Clone)]
pub(super) enum Action {
    /// Only time passes.
    Wait,
    /// One load, and the people who enter the segment with it.
    Load(Vec<Row>, Vec<Person>),
    SetTag(Person, &'static str, bool),
    SetDate(Person, Option<i64>),
    Merge {
        loser: Person,
        survivor: Person,
    },
    Erase(Person),
    /// On some of the links that have been sent.
    Click,
    EditText(StepId),
    EditSteps(Vec<Step>),
    /// Moves the people of earlier versions to the current one.
    Move,
    PauseOrResume,
    AddCoupons,
}

pub(super) struct Generator {
    pub(super) random: StdRng,
    pub(super) settings: Settings,
    last_id: StepId,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let settings = Settings {
            start: [Start::KeyedEvent, Start::Event, Start::Segment][seed as usize % 3],
            has_reentry: random.random_bool(0.7),
            has_goal: random.random_bool(0.5),
            holdout: if random.random_bool(0.5) { 25 } else { 0 },
        };
        Self {
            random,
            settings,
            last_id: 0,
        }
    }

    fn one_of<T: Copy>(&mut self, items: &[T]) -> T {
        *items.choose(&mut self.random).unwrap()
    }

    /// The entries of one person take their steps in no defined order, so with a key no condition
    /// reads the tag that steps set.
    fn tag(&mut self) -> &'static str {
        match self.settings.start {
            Start::KeyedEvent => "vip",
            _ => self.one_of(&["vip", "flag"]),
        }
    }

    fn kind(&mut self, earlier: &[Step]) -> Kind {
        let is_keyed = self.settings.start == Start::KeyedEvent;
        let time = self.one_of(&[3, 9, 9, 21]) * HOUR;
        let mut sends = earlier
            .iter()
            .filter(|step| matches!(step.kind, Kind::Send(_)));
        match (self.random.random_range(0..22), sends.next_back()) {
            (0..3, Some(send)) => Kind::WaitForClick(send.id, time),
            (0..5, _) => Kind::Send(Message::Coupon),
            (5..7, _) => Kind::Send(self.one_of(&[Message::Plain, Message::Phone])),
            (7, _) => Kind::Alert,
            (8, _) => Kind::Task,
            (9, _) => Kind::SetTag(is_keyed || self.random.random_bool(0.7)),
            (10, _) => Kind::Wait(time),
            (11, _) => Kind::WaitUntilHour(self.one_of(&[3, 9, 15, 21])),
            (12, _) => Kind::WaitForDate {
                is_yearly: self.random.random_bool(0.3),
            },
            (13..17, _) => {
                let filter = RowFilter {
                    table: self.one_of(&["visits", "visits", "carts"]),
                    must_be_large: self.random.random_bool(0.3),
                    is_keyed: is_keyed && self.random.random_bool(0.7),
                };
                Kind::WaitForRow(filter, time)
            }
            (17, _) => Kind::Condition(self.tag()),
            (18..20, _) => Kind::Branch(self.tag(), self.random.random_bool(0.5)),
            _ => Kind::Split([(); 3].map(|()| self.random.random_range(1..60))),
        }
    }

    /// A step whose last edge leads to the first of `later`, and whose others lead to any of them.
    fn step(&mut self, earlier: &[Step], later: &[StepId]) -> Step {
        let kind = self.kind(earlier);
        let others = (1..kind.edges().len()).map(|_| self.target(later));
        let targets = Vec::from_iter(others.chain([later.first().copied()]));
        let has_if = !matches!(kind, Kind::Split(_)) && self.random.random_bool(0.15);
        Step {
            id: 0,
            kind,
            only_if: has_if.then(|| self.tag()),
            targets,
        }
    }

    fn target(&mut self, later: &[StepId]) -> Option<StepId> {
        later
            .get(self.random.random_range(0..=later.len()))
            .copied()
    }

    pub(super) fn journey(&mut self) -> Vec<Step> {
        self.last_id = self.random.random_range(6..12);
        let (ids, mut steps) = (Vec::from_iter(1..=self.last_id), Vec::new());
        for (position, &id) in ids.iter().enumerate() {
            let step = self.step(&steps, &ids[position + 1..]);
            steps.push(Step { id, ..step });
        }
        repair(steps)
    }

    /// Inserts or removes a step, or changes an edge, a duration or the weights of a split.
    fn edit(&mut self, steps: &[Step]) -> Vec<Step> {
        let mut steps = steps.to_vec();
        let position = self.random.random_range(0..steps.len());
        let ids = Vec::from_iter(steps[position..].iter().map(|step| step.id));
        let redirect = |steps: &mut [Step], to: Option<StepId>| {
            let targets = steps.iter_mut().flat_map(|step| &mut step.targets);
            targets
                .filter(|target| **target == Some(ids[0]))
                .for_each(|target| *target = to);
        };
        match (self.random.random_range(0..5), &mut steps[position].kind) {
            (0..2, Kind::Split(weights)) => weights[0] += 10,
            (0..2, Kind::Wait(time) | Kind::WaitForRow(_, time)) => *time += 6 * HOUR,
            (2, _) if position > 0 && ids.len() > 1 => {
                steps.remove(position);
                redirect(&mut steps, Some(ids[1]));
            }
            (3, kind) if kind.edges().len() > 1 => {
                steps[position].targets[0] = self.target(&ids[1..]);
            }
            _ => {
                self.last_id += 1;
                let (id, step) = (self.last_id, self.step(&steps[..position], &ids));
                redirect(&mut steps, Some(id));
                steps.insert(position, Step { id, ..step });
            }
        }
        repair(steps)
    }

    fn person(&mut self, world: &World) -> Person {
        let people = (0..PEOPLE).filter(|&person| !world.is_erased(person));
        self.one_of(&Vec::from_iter(people))
    }

    /// Rows that are on time, late or too old, rows that are loaded again, and carts together with
    /// their visits or orders.
    pub(super) fn load(&mut self, world: &World, now: Time) -> Action {
        let (mut rows, mut people) = (Vec::new(), Vec::new());
        for _ in 0..self.random.random_range(1..6) {
            let row = Row {
                person: self.person(world),
                table: self.one_of(&["carts", "carts", "carts", "visits", "visits"]),
                time: now - 30 - self.one_of(&[0, 0, 0, 6, 12]) * HOUR,
                cart: self.one_of(&[Some(1), Some(1), Some(2), Some(2), Some(3), None]),
                is_open: self.random.random_bool(0.85),
                is_large: self.random.random_bool(0.5),
            };
            let old = world.rows.choose(&mut self.random).copied();
            let old = old.filter(|old| !world.is_erased(old.person));
            let with = |table| Row { table, ..row };
            match self.random.random_range(0..12) {
                0 => rows.extend(old),
                1 => rows.push(with("orders")),
                2 => rows.extend([row, with("orders")]),
                3..6 => rows.extend([with("visits"), with("carts")]),
                _ => rows.push(row),
            }
            people.extend((row.table == "carts").then_some(row.person));
        }
        Action::Load(rows, people)
    }

    pub(super) fn date(&mut self, now: Time) -> Option<i64> {
        let days = self.random.random_range(-1..5);
        self.random.random_bool(0.8).then_some(now / DAY + days)
    }

    pub(super) fn action(&mut self, world: &World, steps: &[Step], now: Time) -> Action {
        let [person, other] = [(); 2].map(|()| world.current(self.person(world)));
        let has_text = |step: &&Step| matches!(step.kind, Kind::Send(_) | Kind::Alert | Kind::Task);
        let texts = Vec::from_iter(steps.iter().filter(has_text).map(|step| step.id));
        match self.random.random_range(0..40) {
            0..3 => Action::SetTag(person, "vip", !world.has(person, "vip")),
            3 => {
                let tag = self.one_of(&["done", "blocked"]);
                Action::SetTag(person, tag, !world.has(person, tag))
            }
            4..7 => Action::SetDate(person, self.date(now)),
            7..13 if person != other => Action::Merge {
                loser: person,
                survivor: other,
            },
            13 if world.erased.is_empty() => Action::Erase(person),
            14..19 => Action::Click,
            19..22 if !texts.is_empty() => Action::EditText(self.one_of(&texts)),
            22..25 => Action::EditSteps(self.edit(steps)),
            25 => Action::PauseOrResume,
            _ => self.load(world, now),
        }
    }
}

/// The steps to which a path leads from `first`. Every edge leads forward.
fn reachable(steps: &[Step], first: StepId) -> BTreeSet<StepId> {
    let mut reached = BTreeSet::from([first]);
    for step in steps {
        if reached.contains(&step.id) {
            reached.extend(step.targets.iter().flatten());
        }
    }
    reached
}

/// Removes unreachable steps, and replaces waits for clicks on messages that cannot precede them.
fn repair(mut steps: Vec<Step>) -> Vec<Step> {
    let reached = reachable(&steps, steps[0].id);
    steps.retain(|step| reached.contains(&step.id));
    for position in 0..steps.len() {
        if let Kind::WaitForClick(send, timeout) = steps[position].kind
            && !reachable(&steps, send).contains(&steps[position].id)
        {
            let visits = RowFilter {
                table: "visits",
                must_be_large: false,
                is_keyed: false,
            };
            steps[position].kind = Kind::WaitForRow(visits, timeout);
        }
    }
    steps
}
