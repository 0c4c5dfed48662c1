//! The rules of `docs/reference/journeys.md`, for one entry at a time and without any index or
//! storage.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use tagma_delivery::{bucket, is_held_out};

use super::{
    journey::{DAY, HOUR, Kind, MAX_AGE, Message, REENTRY, Settings, Start, Step, StepId, Time},
    world::{Person, Row, World},
};
use crate::host::oneid;

/// Something that a user can see a campaign do.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Fact {
    /// The current OneID.
    pub(super) person: Person,
    /// The step's number; 0 for an entry or a change of a tag.
    pub(super) step: u32,
    pub(super) what: String,
}

#[derive(Debug, Clone)]
pub(super) struct Version {
    pub(super) number: u16,
    pub(super) steps: Vec<Step>,
    /// The number of each step.
    pub(super) numbers: Vec<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Arrived,
    WaitsUntil(Time),
    Left,
    Merged,
}

#[derive(Debug, Clone)]
pub(super) struct Entry {
    /// The OneID at entry.
    pub(super) person: Person,
    entered: Time,
    /// The row that started it, with its ID.
    event: Option<(usize, Row)>,
    pub(super) key: Option<u32>,
    is_held_out: bool,
    /// An index of [`Model::versions`], and one of that version's steps.
    pub(super) version: usize,
    pub(super) position: usize,
    /// The versions from which it was moved.
    pub(super) earlier_versions: Vec<usize>,
    pub(super) state: State,
    /// The numbers of the steps that it has left by an edge.
    passed: BTreeSet<u32>,
    /// The steps whose message was clicked.
    pub(super) clicked: BTreeSet<StepId>,
}

/// A message of an entry.
#[derive(Debug, Clone, Copy)]
pub(super) struct Queued {
    pub(super) entry: usize,
    pub(super) id: StepId,
    pub(super) number: u32,
    pub(super) kind: Kind,
    /// The OneID when it was queued.
    pub(super) person: Person,
    pub(super) is_fallback: bool,
}

pub(super) struct Model {
    pub(super) settings: Settings,
    /// The campaign's name and start, which salt its hashes.
    run: String,
    pub(super) world: World,
    pub(super) now: Time,
    pub(super) versions: Vec<Version>,
    /// The revision of each step's text.
    pub(super) revisions: BTreeMap<StepId, u32>,
    pub(super) entries: Vec<Entry>,
    pub(super) is_paused: bool,
    pub(super) is_moving: bool,
    pub(super) has_coupons: bool,
    /// The people who entered the segment, and the first row, that the campaign has not seen.
    pub(super) unread_people: Vec<Person>,
    first_unread_row: usize,
    pub(super) queue: Vec<Queued>,
    pub(super) sent: Vec<(Queued, Time)>,
    /// The number of entries by step number and edge.
    pub(super) edges: BTreeMap<(u32, &'static str), u64>,
    /// What has happened since the last comparison, and for a message, which one it is.
    pub(super) facts: Vec<(Fact, Option<Queued>)>,
}

impl Entry {
    pub(super) fn is_active(&self) -> bool {
        self.state < State::Left
    }

    /// From when rows count.
    fn since(&self) -> Time {
        self.event.map_or(self.entered, |(_, row)| row.time)
    }
}

impl Model {
    pub(super) fn new(settings: Settings, run: String, first: Version) -> Self {
        Self {
            settings,
            run,
            world: World::default(),
            now: 0,
            versions: vec![first],
            revisions: BTreeMap::new(),
            entries: Vec::new(),
            is_paused: false,
            is_moving: false,
            has_coupons: false,
            unread_people: Vec::new(),
            first_unread_row: 0,
            queue: Vec::new(),
            sent: Vec::new(),
            edges: BTreeMap::new(),
            facts: Vec::new(),
        }
    }

    /// Does everything that is due.
    pub(super) fn run(&mut self) {
        for entry in &mut self.entries {
            if self.world.is_erased(entry.person) {
                entry.state = State::Left;
            }
        }
        let erased = |message: &Queued| self.world.is_erased(message.person);
        self.queue.retain(|message| !erased(message));
        if self.is_paused {
            return;
        }
        if std::mem::take(&mut self.is_moving) {
            self.move_entries();
        }
        self.end_waits_of_arrivals();
        self.admit();
        self.shorten_waits_for_dates();
        for index in 0..self.entries.len() {
            if self.is_due(index) {
                for redundant in self.redundant(index) {
                    self.leave(redundant, "merged");
                }
            }
        }
        for index in 0..self.entries.len() {
            while self.is_due(index) {
                self.advance(index);
            }
        }
        for message in std::mem::take(&mut self.queue) {
            if message.kind == Kind::Send(Message::Coupon) && !self.has_coupons {
                self.queue.push(message);
            } else {
                self.send(message);
            }
        }
    }

    pub(super) fn note(&mut self, person: Person, step: u32, what: String) {
        let person = self.world.current(person);
        self.facts.push((Fact { person, step, what }, None));
    }

    /// The waits of those who may enter again end first.
    fn end_waits_of_arrivals(&mut self) {
        let rows = self.world.rows[self.first_unread_row..].iter();
        let mut people = Vec::from_iter(rows.map(|row| row.person));
        people.extend(&self.unread_people);
        for index in 0..self.entries.len() {
            let entry = &self.entries[index];
            let arrives = |&person: &Person| self.world.is_same(entry.person, person);
            let may_reenter = self.settings.has_reentry && people.iter().any(arrives);
            if may_reenter && entry.is_active() && self.has_happened(index) {
                for redundant in self.redundant(index) {
                    self.leave(redundant, "merged");
                }
                while self.is_due(index) {
                    self.advance(index);
                }
            }
        }
    }

    fn admit(&mut self) {
        let first = std::mem::replace(&mut self.first_unread_row, self.world.rows.len());
        let people = std::mem::take(&mut self.unread_people);
        if self.settings.start == Start::Segment {
            return people.into_iter().for_each(|one| self.enter(one, None));
        }
        let is_keyed = self.settings.start == Start::KeyedEvent;
        for position in first..self.world.rows.len() {
            let row = self.world.rows[position];
            let matches = |row: &Row| row.table == "carts" && row.is_open;
            let is_repeated = self.world.rows[..first].iter().any(|old| {
                matches(old)
                    && self.world.is_same(old.person, row.person)
                    && old.time == row.time
                    && (!is_keyed || old.cart == row.cart)
            });
            let lacks_key = is_keyed && row.cart.is_none();
            if matches(&row) && self.now - row.time <= MAX_AGE && !is_repeated && !lacks_key {
                self.enter(row.person, Some((position + 1, row)));
            }
        }
    }

    fn enter(&mut self, person: Person, event: Option<(usize, Row)>) {
        let person = self.world.current(person);
        let is_keyed = self.settings.start == Start::KeyedEvent;
        let key = event.and_then(|(_, row)| row.cart).filter(|_| is_keyed);
        let is_own = |entry: &&Entry| self.world.is_same(entry.person, person);
        // A step with a fallback holds its entry until the message has an outcome.
        let is_held_by_step = self.queue.iter().any(|message| {
            let entry = &self.entries[message.entry];
            message.kind == Kind::Send(Message::Phone) && entry.key == key && is_own(&entry)
        });
        let earlier = Vec::from_iter(self.entries.iter().filter(is_own));
        let allows = |entry: &&Entry| {
            let is_later = event.is_none_or(|(_, row)| row.time > entry.since());
            entry.key != key
                || (!entry.is_active() && self.are_apart(self.now, entry.entered) && is_later)
        };
        let is_excluded = self.world.is_erased(person) || self.world.has(person, "blocked");
        if is_excluded || is_held_by_step || !earlier.iter().all(allows) {
            return;
        }
        let is_held_out = if earlier.is_empty() {
            is_held_out(&self.run, oneid(person), self.settings.holdout.into())
        } else {
            earlier.iter().all(|entry| entry.is_held_out)
        };
        let version = self.versions.len() - 1;
        self.entries.push(Entry {
            person,
            entered: self.now,
            event,
            key,
            is_held_out,
            version,
            position: 0,
            earlier_versions: Vec::new(),
            state: State::Arrived,
            passed: BTreeSet::new(),
            clicked: BTreeSet::new(),
        });
        let what = if is_held_out { "held_out" } else { "entered" };
        let version = self.versions[version].number;
        self.note(person, 0, format!("{what} v{version}"));
    }

    pub(super) fn are_apart(&self, one: Time, other: Time) -> bool {
        self.settings.has_reentry && (one - other).abs() >= REENTRY
    }

    /// An entry's current step and its number.
    pub(super) fn step(&self, index: usize) -> (&Step, u32) {
        let entry = &self.entries[index];
        let version = &self.versions[entry.version];
        (
            &version.steps[entry.position],
            version.numbers[entry.position],
        )
    }

    /// The entries of the same person and key, including this one.
    fn group(&self, index: usize) -> impl Iterator<Item = (usize, &Entry)> {
        let own = &self.entries[index];
        self.entries.iter().enumerate().filter(move |(_, other)| {
            other.key == own.key && self.world.is_same(other.person, own.person)
        })
    }

    /// The active entries of an entry's group that must leave because of a merge.
    fn redundant(&self, index: usize) -> Vec<usize> {
        let active = || self.group(index).filter(|(_, entry)| entry.is_active());
        let has_been_done = |entry: &Entry| {
            self.group(index).any(|(_, other)| {
                other.state == State::Left
                    && !self.are_apart(entry.entered, other.entered)
                    && (entry.is_held_out || !other.is_held_out)
            })
        };
        let candidates = active().filter(|(_, entry)| !has_been_done(entry));
        let kept = candidates.min_by_key(|&(index, entry)| {
            let progress = Reverse((entry.position, entry.state));
            (entry.is_held_out, entry.version, progress, index)
        });
        let others = active().filter(|one| kept.is_none_or(|kept| kept.0 != one.0));
        others.map(|one| one.0).collect()
    }

    /// Whether the step has had its effect for another entry of a merged person.
    fn was_taken(&self, index: usize, is_alert: bool) -> bool {
        let (entry, number) = (&self.entries[index], self.step(index).1);
        self.group(index).any(|(_, other)| {
            other.passed.contains(&number)
                && (is_alert || !other.is_held_out)
                && !self.are_apart(entry.entered, other.entered)
        })
    }

    pub(super) fn has_reached_goal(&self, entry: &Entry) -> bool {
        let mut orders = self.world.rows_of(entry.person, "orders");
        self.settings.has_goal && orders.any(|row| row.time >= entry.since())
    }

    /// Whether the row or the click of an entry's step has happened.
    fn has_happened(&self, index: usize) -> bool {
        let entry = &self.entries[index];
        match self.step(index).0.kind {
            Kind::WaitForClick(send, _) => self.group(index).any(|(_, other)| {
                other.clicked.contains(&send) && !self.are_apart(entry.entered, other.entered)
            }),
            Kind::WaitForRow(filter, _) => {
                let matches = |row: &Row| {
                    row.table == filter.table && (row.is_large || !filter.must_be_large)
                };
                let matches_itself = entry.event.is_some_and(|(_, row)| matches(&row));
                let first = entry.since() + Time::from(matches_itself);
                self.world.rows_of(entry.person, filter.table).any(|row| {
                    matches(row) && row.time >= first && (!filter.is_keyed || row.cart == entry.key)
                })
            }
            _ => false,
        }
    }

    /// When a wait for a person's date ends, or `None` if there is none or its day has passed.
    fn date_time(&self, person: Person, is_yearly: bool) -> Option<Time> {
        let date = (*self.world.dates.get(&self.world.current(person))?)?;
        let years = if is_yearly { 0..3 } else { 0..1 };
        let mut days = years.map(|year| date - 1 + 365 * year);
        let day = days.find(|&day| day >= self.now / DAY)?;
        Some(day * DAY + 9 * HOUR)
    }

    fn is_due(&self, index: usize) -> bool {
        let entry = &self.entries[index];
        match entry.state {
            State::WaitsUntil(until) => until <= self.now || self.has_happened(index),
            state => state == State::Arrived,
        }
    }

    /// Whether a load could end a wait of a person, whose entry then ends as soon as a message has
    /// an outcome. That can be before or after the campaign reads the load.
    pub(super) fn could_end_with_outcome(&self, person: Person) -> bool {
        let has_fallback = |step: &Step| step.kind == Kind::Send(Message::Phone);
        self.entries.iter().enumerate().any(|(index, entry)| {
            matches!(self.step(index).0.kind, Kind::WaitForRow(..))
                && self.versions[entry.version].steps.iter().any(has_fallback)
                && entry.is_active()
                && self.world.is_same(entry.person, person)
                && self.are_apart(self.now, entry.entered)
        })
    }

    fn shorten_waits_for_dates(&mut self) {
        for index in 0..self.entries.len() {
            let Entry { person, state, .. } = self.entries[index];
            if let Kind::WaitForDate { is_yearly } = self.step(index).0.kind
                && let State::WaitsUntil(until) = state
                && let Some(time) = self.date_time(person, is_yearly)
            {
                self.entries[index].state = State::WaitsUntil(until.min(time));
            }
        }
    }

    /// Takes the step at which an entry has arrived, or ends its wait.
    fn advance(&mut self, index: usize) {
        let (entry, step) = (&self.entries[index], self.step(index).0.clone());
        let (person, has_arrived) = (entry.person, entry.state == State::Arrived);
        if self.has_reached_goal(entry) {
            return self.leave(index, "goal");
        } else if has_arrived && self.world.has(person, "done") {
            return self.leave(index, "exit");
        } else if has_arrived && step.only_if.is_some_and(|tag| !self.world.has(person, tag)) {
            return self.follow(index, "next");
        }
        let is_large = entry.event.map(|(_, row)| row.is_large);
        let until = match step.kind {
            Kind::WaitForDate { is_yearly } => match self.date_time(person, is_yearly) {
                Some(time) => time,
                None => return self.follow(index, "missing"),
            },
            _ if self.has_happened(index) => return self.follow(index, "then"),
            _ if !has_arrived => self.now,
            Kind::Wait(time) | Kind::WaitForRow(_, time) | Kind::WaitForClick(_, time) => {
                self.now + time
            }
            Kind::WaitUntilHour(hour) => self.now + (hour * HOUR - self.now).rem_euclid(DAY),
            Kind::Condition(tag) if self.world.has(person, tag) => {
                return self.leave(index, "condition");
            }
            Kind::Condition(_) => self.now,
            Kind::Branch(tag, needs_large) => {
                let first =
                    self.world.has(person, tag) && (!needs_large || is_large != Some(false));
                let second = is_large.unwrap_or(self.world.has(person, "flag"));
                let edge = [first, second, true].iter().position(|&matches| matches);
                return self.follow(index, step.kind.edges()[edge.unwrap()]);
            }
            Kind::Split([a, b, c]) => {
                let salt = format!("{}/{}", self.run, self.step(index).1);
                let point = bucket(&salt, oneid(person), a + b + c);
                let arm = usize::from(point >= a) + usize::from(point >= a + b);
                return self.follow(index, step.kind.edges()[arm]);
            }
            Kind::Send(_) | Kind::Alert | Kind::Task | Kind::SetTag(_) => {
                self.act(index, &step);
                self.now
            }
        };
        if until > self.now {
            self.entries[index].state = State::WaitsUntil(until);
        } else {
            self.follow(index, "next");
        }
    }

    fn act(&mut self, index: usize, step: &Step) {
        let (is_alert, number) = (step.kind == Kind::Alert, self.step(index).1);
        let person = self.world.current(self.entries[index].person);
        let is_held_out = self.entries[index].is_held_out && !is_alert;
        if is_held_out || self.is_removed(step.id) || self.was_taken(index, is_alert) {
            return;
        }
        match step.kind {
            Kind::SetTag(value) => {
                self.world.set(person, "flag", value);
                self.note(person, 0, format!("flag {value}"));
            }
            Kind::Task => self.note(
                person,
                number,
                format!("task {}", self.text(index, step.id)),
            ),
            kind => self.queue.push(Queued {
                entry: index,
                id: step.id,
                number,
                kind,
                person,
                is_fallback: false,
            }),
        }
    }

    pub(super) fn text(&self, index: usize, id: StepId) -> String {
        let row = self.entries[index].event.map_or(0, |event| event.0);
        format!("s{id} r{} e{row}", self.revisions.get(&id).unwrap_or(&0))
    }

    fn follow(&mut self, index: usize, edge: &'static str) {
        let (step, number) = self.step(index);
        let position = step.kind.edges().iter().position(|name| *name == edge);
        let (target, entry) = (step.targets[position.unwrap()], &mut self.entries[index]);
        let version = &self.versions[entry.version];
        assert!(entry.passed.insert(number), "a step is taken twice");
        entry.state = State::Left;
        if let Some(next) = version.steps.iter().position(|one| Some(one.id) == target) {
            (entry.position, entry.state) = (next, State::Arrived);
        }
        let (person, what) = (entry.person, format!("advanced {edge} v{}", version.number));
        *self.edges.entry((number, edge)).or_default() += 1;
        self.note(person, number, what);
    }

    fn exit_fact(&self, index: usize, reason: &str) -> Fact {
        let entry = &self.entries[index];
        Fact {
            person: self.world.current(entry.person),
            step: self.step(index).1,
            what: format!("exited {reason} v{}", self.versions[entry.version].number),
        }
    }

    fn leave(&mut self, index: usize, reason: &str) {
        self.facts.push((self.exit_fact(index, reason), None));
        self.entries[index].state = match reason {
            "merged" => State::Merged,
            _ => State::Left,
        };
    }

    /// Does now what the rules only demand by a later time, if that explains `fact`: an entry of a
    /// merged person leaves or notices a click, or a message that waits for a coupon is skipped.
    pub(super) fn anticipate(&mut self, fact: &Fact) {
        let explains = |&index: &usize| {
            self.redundant(index).contains(&index) && self.exit_fact(index, "merged") == *fact
        };
        let is_skipped =
            |one: &Queued| self.skip_reason(one).is_some() && self.message_fact(one) == *fact;
        let has_clicked = |&index: &usize| {
            let (entry, step) = (&self.entries[index], self.step(index).1);
            (self.world.current(entry.person), step) == (fact.person, fact.step)
                && entry.is_active()
                && self.has_happened(index)
        };
        if let Some(index) = (0..self.entries.len()).find(explains) {
            self.leave(index, "merged");
        } else if let Some(position) = self.queue.iter().position(is_skipped) {
            let message = self.queue.remove(position);
            self.send(message);
        } else if let Some(index) = (0..self.entries.len()).find(has_clicked) {
            self.entries[index].state = State::WaitsUntil(self.now);
            self.run();
        }
    }
}
