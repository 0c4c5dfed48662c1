//! Who is who, in plain collections, as `docs/reference/identity.md` says it. Types have no limits
//! here, and nobody comes near the guard or a quarantine.

use std::collections::{BTreeMap, BTreeSet};

/// An identifier: number of its type, 0 the strongest, and its value.
pub(super) type Id = (u8, u8);

/// What an operator says.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Act {
    Merge(Id, Id),
    Unmerge(i64),
    Lift(i64, i64),
    Unbind(Id),
}

/// Everything that was told so far. A person is a OneID.
#[derive(Debug, Clone, Default)]
pub(super) struct Oracle {
    shards: i64,
    /// In order of creation.
    pub(super) people: Vec<i64>,
    /// Whom an identifier came to.
    pub(super) owner: BTreeMap<Id, i64>,
    /// Merged away → survivor.
    pub(super) into: BTreeMap<i64, i64>,
    /// (merged away once, survivor).
    pub(super) separations: BTreeSet<(i64, i64)>,
    /// Number of a row → what it came in under.
    pub(super) rows: BTreeMap<i64, i64>,
    pub(super) barred: u64,
    /// Counts loads and acts, as log entries do.
    pub(super) step: u32,
    /// The step of each person's last merge, and whether a record caused it.
    merges: BTreeMap<i64, (u32, bool)>,
    /// The step of the merge behind each separation.
    merged_at: BTreeMap<(i64, i64), u32>,
    /// The rows that kept two identifiers.
    links: BTreeMap<i64, [Id; 2]>,
    /// Those of them with an identifier that was unbound later.
    outdated: BTreeSet<i64>,
    /// The holders of rows before the last act regrouped people, if it had to try.
    pub(super) before_regrouping: Option<BTreeMap<i64, i64>>,
}

impl Oracle {
    pub(super) fn new(shards: u16) -> Self {
        Self {
            shards: shards.into(),
            ..Self::default()
        }
    }

    pub(super) fn root(&self, mut person: i64) -> i64 {
        while let Some(survivor) = self.into.get(&person) {
            person = *survivor;
        }
        person
    }

    /// Row → who has it.
    pub(super) fn holders(&self) -> BTreeMap<i64, i64> {
        let rows = self.rows.iter();
        rows.map(|(row, origin)| (*row, self.root(*origin)))
            .collect()
    }

    pub(super) fn living(&self) -> usize {
        self.people.len() - self.into.len()
    }

    fn age(&self, person: i64) -> usize {
        let place = self.people.iter().position(|known| *known == person);
        place.unwrap_or(usize::MAX)
    }

    /// Who was merged away once, as it is now, if the two are kept apart; of several separations
    /// the one of the oldest people counts.
    fn are_apart(&self, a: i64, b: i64) -> Option<i64> {
        let between = |(loser, survivor): &&(i64, i64)| {
            let (loser, survivor) = (self.root(*loser), self.root(*survivor));
            a != b && ((loser, survivor) == (a, b) || (loser, survivor) == (b, a))
        };
        let pairs = self.separations.iter().filter(between);
        let first = pairs.min_by_key(|(loser, survivor)| (self.age(*loser), self.age(*survivor)));
        first.map(|(loser, _)| self.root(*loser))
    }

    fn join(&mut self, a: i64, b: i64, by_record: bool) {
        let (survivor, loser) = match self.age(a) < self.age(b) {
            true => (a, b),
            false => (b, a),
        };
        self.into.insert(loser, survivor);
        self.merges.insert(loser, (self.step, by_record));
    }

    /// The origins of two separated people, each with the one to whom it belongs.
    fn sides(&self, pair: [i64; 2]) -> BTreeMap<i64, i64> {
        let is_theirs = |one: &i64| pair.contains(&self.root(*one));
        let mut sides = BTreeMap::new();
        let mut since = u32::MAX;
        let between = self
            .separations
            .iter()
            .filter(|(a, b)| is_theirs(a) && is_theirs(b));
        for (loser, survivor) in between.copied() {
            since = since.min(self.merged_at[&(loser, survivor)]);
            for (end, other) in [(loser, survivor), (survivor, loser)] {
                let strongest = self
                    .owner
                    .iter()
                    .find(|one| *one.1 == end)
                    .map(|(id, _)| id.0);
                let rivals = self.owner.iter().filter(|(id, _)| Some(id.0) == strongest);
                let rivals = rivals.map(|(_, origin)| (*origin, self.root(*origin)));
                sides.extend(rivals.filter(|(_, person)| *person == self.root(other)));
                sides.insert(end, self.root(end));
            }
        }
        let mut edges = Vec::from_iter(self.into.clone());
        edges.sort_by_key(|(loser, _)| self.merges[loser].0);
        let certain = edges
            .iter()
            .copied()
            .filter(|(loser, _)| !self.is_doubtful(*loser, since));
        let rows = self
            .links
            .iter()
            .filter(|(row, _)| is_theirs(&self.rows[*row]));
        let mut rows = Vec::from_iter(rows);
        rows.sort_by_key(|(row, _)| self.outdated.contains(*row));
        let rows = rows
            .into_iter()
            .filter_map(|(_, [a, b])| Some((*self.owner.get(a)?, *self.owner.get(b)?)));
        let links = certain.chain(rows).chain(edges.iter().copied());
        let mut seen: Vec<(i64, i64)> = Vec::new();
        for (a, b) in links.filter(|(a, b)| is_theirs(a) && is_theirs(b)) {
            seen.extend([(a, b), (b, a)]);
            while let Some((from, to)) = seen
                .iter()
                .find(|(from, to)| sides.contains_key(from) && !sides.contains_key(to))
            {
                sides.insert(*to, sides[from]);
            }
        }
        sides
    }

    fn is_doubtful(&self, loser: i64, since: u32) -> bool {
        let (step, by_record) = self.merges[&loser];
        by_record && step >= since
    }

    /// What records merged with two people since the step `since` goes to whom it matched.
    fn regroup(&mut self, pair: [i64; 2], since: u32) {
        let mut merged = self.into.keys();
        if !merged.any(|one| pair.contains(&self.root(*one)) && self.is_doubtful(*one, since)) {
            return;
        }
        self.before_regrouping = Some(self.holders());
        let sides = self.sides(pair);
        self.into
            .retain(|loser, survivor| sides.get(loser) == sides.get(survivor));
        for person in pair {
            let mut roots = self.people.clone();
            roots.retain(|one| sides.get(one) == Some(&person) && !self.into.contains_key(one));
            roots.sort_by_key(|one| *one != person);
            for loser in &roots[1..] {
                self.into.insert(*loser, roots[0]);
                self.merges.insert(*loser, (self.step, true));
            }
        }
    }

    /// A record of one identifier, or of two of which the first is the stronger one.
    pub(super) fn record(&mut self, row: i64, ids: &[Id]) {
        let mut kept = ids.to_vec();
        let person = |id: &Id| self.owner.get(id).map(|origin| self.root(*origin));
        let known: Vec<i64> = kept.iter().filter_map(person).collect();
        if let [a, b] = known[..] {
            match self.are_apart(a, b) {
                Some(_) => {
                    kept.truncate(1);
                    self.barred += 1;
                }
                None if a != b => self.join(a, b, true),
                None => {}
            }
        }
        let strongest = kept.iter().find_map(|id| self.owner.get(id)).copied();
        let origin = strongest.unwrap_or_else(|| self.create());
        if let [a, b] = kept[..] {
            self.links.insert(row, [a, b]);
        }
        for id in kept {
            self.owner.entry(id).or_insert(origin);
        }
        self.rows.insert(row, origin);
    }

    /// The next person: shards take turns.
    fn create(&mut self) -> i64 {
        let number = self.people.len() as i64;
        let person = ((number % self.shards + 1) << 32) | (number / self.shards);
        self.people.push(person);
        person
    }

    /// What the act does, or the kind of its refusal.
    pub(super) fn act(&mut self, act: Act) -> Result<(), &'static str> {
        self.step += 1;
        self.before_regrouping = None;
        match act {
            Act::Merge(a, b) => {
                let of = |id| self.owner.get(&id).copied().ok_or("not_found");
                let (a, b) = (self.root(of(a)?), self.root(of(b)?));
                if a == b || self.are_apart(a, b).is_some() {
                    return Err("conflict");
                }
                self.join(a, b, false);
            }
            Act::Unmerge(loser) => {
                let survivor = self.into.remove(&loser).ok_or("conflict")?;
                self.separations.insert((loser, survivor));
                let (since, _) = self.merges[&loser];
                self.merged_at.insert((loser, survivor), since);
                self.regroup([loser, self.root(survivor)], since);
            }
            Act::Lift(a, b) => {
                let (a, b) = (self.root(a), self.root(b));
                self.are_apart(a, b).ok_or("conflict")?;
                let mut kept = self.separations.clone();
                kept.retain(|(loser, survivor)| {
                    let pair = [self.root(*loser), self.root(*survivor)];
                    pair != [a, b] && pair != [b, a]
                });
                self.separations = kept;
            }
            Act::Unbind(id) => {
                self.owner.remove(&id).ok_or("not_found")?;
                let naming = self.links.iter().filter(|(_, ids)| ids.contains(&id));
                self.outdated.extend(naming.map(|(row, _)| *row));
            }
        }
        Ok(())
    }
}
