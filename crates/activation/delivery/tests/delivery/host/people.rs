//! People with tags and rows, merges, and a small part of the segment language.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{LogIndex, OneId, ShardId, Value, catalog::Purpose};
use tagma_delivery::{ErasedPeople, Error, Field, InputChange, Person, Result};

/// Every test address ends with this, so that stored bytes can be searched for addresses.
pub(super) const ADDRESS_SUFFIX: &str = "@example.org";

pub(crate) fn oneid(number: u32) -> OneId {
    OneId::new(ShardId::new(1).unwrap(), number)
}

pub(crate) fn address(number: u32) -> String {
    format!("p{number}{ADDRESS_SUFFIX}")
}

#[derive(Clone, Default)]
pub(super) struct Erased {
    people: BTreeSet<OneId>,
    former_holders: BTreeMap<OneId, i64>,
}

impl ErasedPeople for Erased {
    fn contains(&self, oneid: OneId) -> bool {
        self.people.contains(&oneid)
    }

    fn former_holders(&self) -> BTreeMap<OneId, i64> {
        self.former_holders.clone()
    }
}

#[derive(Default)]
pub(crate) struct People {
    /// The tags of every OneID, including merged ones.
    tags: BTreeMap<OneId, BTreeMap<String, Value>>,
    /// Rows of the table `contacts`: arrival number, `email` and `staff`.
    contacts: BTreeMap<OneId, Vec<(usize, String, String)>>,
    arrivals: usize,
    /// Merged OneIDs, and whom they were merged into.
    merged: BTreeMap<OneId, OneId>,
    /// The same as (survivor, loser).
    losers: BTreeSet<(OneId, OneId)>,
    /// The rows of every goal: person, time and value.
    pub(crate) goal_events: Vec<(OneId, i64, f64)>,
    /// Whether the goal's table is timed by date, so that a row's time is that of its arrival.
    pub(crate) goal_is_dated: bool,
    /// The change of every expression's inputs, until it is reset.
    pub(crate) input_change: Option<InputChange>,
    /// The load that causes every entry, until it is reset.
    pub(crate) load: Option<tagma_delivery::LoadShare>,
    /// The OneIDs that an undo has removed, by the person who has their identifiers now.
    pub(crate) removed: BTreeMap<OneId, Vec<OneId>>,
    /// When every table last got rows, while that is overdue.
    pub(crate) silent_since: Option<i64>,
    /// A tag of every expression whose last run failed.
    pub(crate) failed_tag: Option<String>,
    /// The definitions of the tags and lists of every expression.
    pub(crate) inputs: std::collections::BTreeMap<String, String>,
    /// Whether the tags of every expression are being refreshed.
    pub(crate) is_refreshing: bool,
    /// The feature level, if it is not the newest.
    pub(crate) feature_level: Option<u32>,
    /// The definitions of the segments that every expression names.
    pub(crate) segments: BTreeMap<String, String>,
    /// Who entered any standing segment, in order.
    pub(crate) entered: Vec<OneId>,
    /// The rows of all events tables, in the order of their arrival.
    pub(crate) events: Vec<super::events::Event>,
    /// The tags that campaigns can set, the changes that had an effect, and their last times.
    pub(crate) manual_tags: BTreeSet<String>,
    pub(crate) tag_writes: Vec<(OneId, String, Value)>,
    pub(super) tag_times: BTreeMap<(OneId, String), i64>,
    /// Users who may no longer read.
    pub(crate) disabled: BTreeSet<String>,
    /// The erased OneIDs, and the index of the last erasure.
    pub(super) erased: Erased,
    pub(super) last_erasure: Option<LogIndex>,
    /// The table of the bound column, and the table of consent.
    pub(crate) consent: super::consent::ConsentTables,
    /// Who refuses what.
    pub(crate) refusals: BTreeSet<(Purpose, OneId)>,
    /// Row scopes by user, as expressions.
    pub(crate) scopes: BTreeMap<String, String>,
}

impl People {
    /// Adds people who each have their own address in `contacts.email`.
    pub(crate) fn add(&mut self, numbers: impl IntoIterator<Item = u32>) {
        for number in numbers {
            self.add_contact(number, &address(number), "amy");
        }
    }

    pub(crate) fn add_contact(&mut self, number: u32, email: &str, staff: &str) {
        self.arrivals += 1;
        self.tags.entry(oneid(number)).or_default();
        let row = (self.arrivals, email.to_owned(), staff.to_owned());
        self.contacts.entry(oneid(number)).or_default().push(row);
    }

    /// Sets a tag, and creates the person if necessary.
    pub(crate) fn set(&mut self, number: u32, tag: &str, value: Value) {
        self.tags
            .entry(oneid(number))
            .or_default()
            .insert(tag.to_owned(), value);
    }

    pub(crate) fn set_text(&mut self, number: u32, tag: &str, text: &str) {
        self.set(number, tag, Value::Text(text.to_owned()));
    }

    pub(crate) fn delete(&mut self, number: u32) {
        self.tags.remove(&oneid(number));
    }

    /// Erases a person with all their aliases, and returns the index of the erasure.
    pub(crate) fn erase(&mut self, number: u32) -> LogIndex {
        for oneid in self.group(oneid(number)) {
            self.tags.remove(&oneid);
            self.contacts.remove(&oneid);
            self.unmerge(oneid.ordinal());
            self.erased.people.insert(oneid);
        }
        let index = self.last_erasure.unwrap_or_default().next();
        *self.last_erasure.insert(index)
    }

    /// Records that a person was merged with an erased one until `time`.
    pub(crate) fn add_former_holder(&mut self, number: u32, time: i64) {
        self.erased.former_holders.insert(oneid(number), time);
    }

    /// The survivor keeps its own tags, and gets the other's rows.
    pub(crate) fn merge(&mut self, loser: u32, survivor: u32) {
        let (loser, survivor) = (self.root(oneid(loser)), self.root(oneid(survivor)));
        if loser != survivor {
            self.merged.insert(loser, survivor);
            self.losers.insert((survivor, loser));
            self.consent.regroupings += 1;
        }
    }

    pub(crate) fn unmerge(&mut self, loser: u32) {
        self.merged.remove(&oneid(loser));
        self.consent.regroupings += 1;
        self.losers.retain(|pair| pair.1 != oneid(loser));
    }

    fn root(&self, oneid: OneId) -> OneId {
        self.merged
            .get(&oneid)
            .map_or(oneid, |survivor| self.root(*survivor))
    }

    pub(crate) fn survivor(&self, oneid: OneId) -> Option<OneId> {
        Some(self.root(oneid)).filter(|root| self.tags.contains_key(root))
    }

    /// All OneIDs of the same person.
    pub(super) fn group(&self, oneid: OneId) -> Vec<OneId> {
        let (mut group, mut next) = (vec![self.root(oneid)], 0);
        while let Some(&survivor) = group.get(next) {
            let pairs = self.losers.range((survivor, self::oneid(0))..);
            let pairs = pairs.take_while(|pair| pair.0 == survivor);
            group.extend(pairs.map(|pair| pair.1));
            next += 1;
        }
        group
    }

    /// The `email` and `staff` of a person's rows, oldest first.
    pub(crate) fn rows(&self, oneid: OneId) -> Vec<(String, String)> {
        let group = self.group(oneid);
        let mut rows = Vec::from_iter(
            group
                .iter()
                .filter_map(|id| self.contacts.get(id))
                .flatten(),
        );
        rows.sort();
        rows.into_iter()
            .map(|row| (row.1.clone(), row.2.clone()))
            .collect()
    }

    fn tag(&self, oneid: OneId, name: &str) -> Value {
        self.tags
            .get(&oneid)
            .and_then(|tags| tags.get(name))
            .cloned()
            .unwrap_or(Value::Null)
    }

    /// Evaluates `true`, `false`, `TAG`, `TAG = 'TEXT'`, `NOT` and `AND`.
    fn matches(&self, oneid: OneId, expr: &str) -> bool {
        if let Some((left, right)) = expr.split_once(" AND ") {
            self.matches(oneid, left) && self.matches(oneid, right)
        } else if let Some(inner) = expr.strip_prefix("NOT ") {
            !self.matches(oneid, inner)
        } else if let Some((tag, text)) = expr.split_once(" = ") {
            self.tag(oneid, tag).to_text() == text.trim_matches('\'')
        } else {
            expr.eq_ignore_ascii_case("true") || self.tag(oneid, expr) == Value::Bool(true)
        }
    }

    pub(super) fn authorize(&self, author: &str) -> Result<()> {
        if self.disabled.contains(author) {
            let message = format!("user `{author}` is disabled");
            return Err(Error::new(tagma_core::ErrorKind::PermissionDenied, message));
        }
        Ok(())
    }

    /// The current OneID, if the author may see the person.
    pub(super) fn visible(&self, author: &str, oneid: OneId) -> Option<OneId> {
        let scope = self.scopes.get(author);
        self.survivor(oneid)
            .filter(|root| scope.is_none_or(|scope| self.matches(*root, scope)))
    }

    pub(crate) fn members(&self, author: &str, expr: &str) -> Vec<OneId> {
        let roots = self
            .tags
            .keys()
            .copied()
            .filter(|&id| self.visible(author, id) == Some(id));
        roots.filter(|&id| self.matches(id, expr)).collect()
    }

    pub(super) fn person(&self, oneid: OneId, fields: &[Field]) -> Person {
        let value = |field: &Field| match field {
            Field::Condition(expr) => Value::Bool(self.matches(oneid, expr)),
            Field::Address(column) if column.contains('.') => {
                let newest = self.rows(oneid).pop();
                let is_staff = column == "contacts.staff";
                newest.map_or(Value::Null, |row| {
                    Value::Text(if is_staff { row.1 } else { row.0 })
                })
            }
            Field::AllAddresses(column) if column.contains('.') => {
                let all = BTreeSet::from_iter(self.rows(oneid).into_iter().map(|row| row.0));
                Value::Set(all.into_iter().collect())
            }
            Field::Tag(tag) | Field::Address(tag) | Field::AllAddresses(tag) => {
                self.tag(oneid, tag)
            }
        };
        Person {
            oneid,
            values: fields.iter().map(value).collect(),
        }
    }
}
