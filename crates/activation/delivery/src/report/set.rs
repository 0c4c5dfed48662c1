//! `PeopleSet`: a set of people together with the segment expression that selects it.

use tagma_core::OneId;

use super::PeopleNumber;

/// Operations apply to the people and to the expression alike, which keeps the two equal.
#[derive(Debug, Clone, Default)]
pub(super) struct PeopleSet {
    /// Sorted, without duplicates.
    people: Vec<OneId>,
    /// The expression is the union of these.
    terms: Vec<String>,
}

impl PeopleSet {
    pub(super) fn new(mut people: Vec<OneId>, expr: String) -> Self {
        people.sort_unstable();
        people.dedup();
        Self {
            people,
            terms: vec![expr],
        }
    }

    pub(super) fn people(&self) -> &[OneId] {
        &self.people
    }

    pub(super) fn contains(&self, oneid: OneId) -> bool {
        self.people.binary_search(&oneid).is_ok()
    }

    /// Adds the people of `other`.
    pub(super) fn unite(&mut self, other: &Self) {
        self.people.extend(&other.people);
        self.people.sort();
        self.people.dedup();
        self.terms.extend_from_slice(&other.terms);
    }

    /// The people who are not in `other`. The expression changes only if anyone is removed.
    pub(super) fn without(&self, other: &Self) -> Self {
        let people = self.people.iter().filter(|&&one| !other.contains(one));
        let people = Vec::from_iter(people.copied());
        let terms = if people.len() == self.people.len() {
            self.terms.clone()
        } else {
            vec![format!("{} AND NOT {}", self.expr(), other.expr())]
        };
        Self { people, terms }
    }

    /// The people who are also in `other`.
    pub(super) fn within(&self, other: &Self) -> Self {
        let people = self.people.iter().filter(|&&one| other.contains(one));
        Self {
            people: people.copied().collect(),
            terms: vec![format!("{} AND {}", self.expr(), other.expr())],
        }
    }

    pub(super) fn expr(&self) -> String {
        match self.terms.as_slice() {
            [] => "FALSE".to_owned(),
            [term] => term.clone(),
            terms if terms.iter().any(String::is_empty) => String::new(),
            terms => format!("({})", terms.join(" OR ")),
        }
    }

    pub(super) fn number(&self) -> PeopleNumber {
        PeopleNumber {
            count: self.people.len() as u64,
            expr: self.expr(),
        }
    }

    /// The number of people who are also in `other`.
    pub(super) fn number_in(&self, other: &Self) -> PeopleNumber {
        PeopleNumber {
            count: self
                .people
                .iter()
                .filter(|&&oneid| other.contains(oneid))
                .count() as u64,
            expr: match other.expr() {
                none if none.is_empty() => none,
                other => format!("{} AND {other}", self.expr()),
            },
        }
    }
}

/// The rows of the outcomes table that belong to one delivery or campaign.
#[derive(Debug, Clone)]
pub(super) struct Rows {
    pub(super) table: String,
    pub(super) filter: String,
}

impl Rows {
    /// The expression for people with a row that matches `condition`.
    pub(super) fn any(&self, condition: &str) -> String {
        format!(
            "EXISTS (SELECT 1 FROM {} WHERE {} AND {condition})",
            self.table, self.filter
        )
    }

    /// The event of each person's latest row among `events`, a list of literals.
    pub(super) fn last_event(&self, events: &str) -> String {
        let Self { table, filter } = self;
        format!("(SELECT last(event) FROM {table} WHERE {filter} AND event IN ({events}))")
    }
}
