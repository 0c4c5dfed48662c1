//! The rows of a history, and the people they belong to.

use rand::{RngExt, rngs::StdRng};
use tagma_core::Value;

use super::table::Table;

/// The start of the period in which events happen: 2023-01-01 UTC, in Unix microseconds.
const START: i64 = 1_672_531_200_000_000;

/// The length of the period in which events happen: four years, in microseconds.
const SPAN: i64 = 4 * 365 * 86_400_000_000;

/// Which identifiers a row carries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KnownBy {
    /// Its customer number.
    Crm,
    /// Its email address.
    Email,
    /// Both, which links the email address to the person.
    Both,
    /// No valid identifier, so the row becomes a dead letter.
    Nobody,
}

/// A generated row of a table.
#[derive(Debug, Clone, PartialEq)]
pub struct Row {
    /// The number of its person, counting from 0 in order of creation.
    pub person: u32,
    /// The identifiers that it carries.
    pub known_by: KnownBy,
    /// Its time, in Unix microseconds.
    pub at: i64,
    /// A value per column of the table.
    pub values: Vec<Value>,
}

impl Row {
    /// The customer number that the row carries.
    pub fn crm(&self) -> Option<String> {
        match self.known_by {
            KnownBy::Crm | KnownBy::Both => Some(crm(self.person)),
            KnownBy::Email => None,
            KnownBy::Nobody => Some("unknown".to_owned()),
        }
    }

    /// The email address that the row carries, in upper or lower case.
    pub fn email(&self) -> Option<String> {
        match self.known_by {
            KnownBy::Crm | KnownBy::Nobody => None,
            KnownBy::Email => Some(email(self.person).to_uppercase()),
            KnownBy::Both => Some(email(self.person)),
        }
    }
}

/// The customer number of a person.
pub(super) fn crm(person: u32) -> String {
    format!("c{person}")
}

/// The email address of a person in lower case.
pub(super) fn email(person: u32) -> String {
    format!("p{person}@example.com")
}

/// The people created so far, and whether each one's email address is known.
#[derive(Debug, Clone, Default)]
pub(super) struct Crowd {
    has_address: Vec<bool>,
}

impl Crowd {
    /// Generates `count` rows for one write. Up to `new` of them create people, who are numbered in
    /// order.
    pub(super) fn rows(
        &mut self,
        table: &Table,
        count: u32,
        new: u32,
        rng: &mut StdRng,
    ) -> Vec<Row> {
        let mut left = new;
        let mut rows = Vec::new();
        for place in 0..count {
            let is_new = left > 0 && (self.has_address.is_empty() || rng.random_ratio(left, count));
            let must = left >= count - place;
            left -= u32::from(is_new || must);
            rows.push(self.row(table, is_new || must, rng));
        }
        rows
    }

    /// Rows that add no identity information: they use only the customer numbers of existing
    /// people.
    pub(super) fn passing_rows(&self, table: &Table, count: u32, rng: &mut StdRng) -> Vec<Row> {
        let mut rows = self.clone().rows(table, count, 0, rng);
        for row in &mut rows {
            if row.known_by != KnownBy::Nobody {
                row.known_by = KnownBy::Crm;
            }
        }
        rows
    }

    fn row(&mut self, table: &Table, is_new: bool, rng: &mut StdRng) -> Row {
        let (person, known_by) = match (table.kind.is_of_people(), is_new) {
            // Reference rows belong to no person, so their identifiers are not written.
            (false, _) => (0, KnownBy::Both),
            (true, true) => self.create(rng),
            (true, false) => self.choose(rng),
        };
        let draw = |column: &super::Column, rng: &mut StdRng| match rng.random_bool(column.presence)
        {
            true => column.source.draw(rng),
            false => Value::Null,
        };
        // Half of the rows get one of three times, so that some of a person's rows are simultaneous
        // or seconds apart.
        let at = START + rng.random_range(0..SPAN / 3_600_000_000) * 3_600_000_000;
        let at = match rng.random_bool(0.5) {
            true => START + rng.random_range(0..=2) * 1_000_000,
            false => at,
        };
        let values = table.columns.iter().map(|column| draw(column, rng));
        Row {
            person,
            known_by,
            at,
            values: values.collect(),
        }
    }

    fn create(&mut self, rng: &mut StdRng) -> (u32, KnownBy) {
        let person = u32::try_from(self.has_address.len()).expect("few people");
        let known_by = if rng.random_bool(0.6) {
            KnownBy::Both
        } else {
            KnownBy::Crm
        };
        self.has_address.push(known_by == KnownBy::Both);
        (person, known_by)
    }

    fn choose(&mut self, rng: &mut StdRng) -> (u32, KnownBy) {
        let place = rng.random_range(0..self.has_address.len());
        let known = self.has_address[place];
        let known_by = match rng.random_range(0..10) {
            0 => KnownBy::Nobody,
            1..=3 => KnownBy::Both,
            4..=6 if known => KnownBy::Email,
            _ => KnownBy::Crm,
        };
        self.has_address[place] |= known_by == KnownBy::Both;
        (u32::try_from(place).expect("few people"), known_by)
    }
}
