//! Counts each person in one variant of a message, or in one arm of a split.
//!
//! A merged person can have had several. Neither the order of sending nor that of the names may
//! decide, because both would give all such people to one variant. The person's sampling hash
//! decides instead, which a segment expression can repeat.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::{
    OneId,
    segment::{bucket_lots, lot},
    sql_text::string_literal,
};

use super::set::{PeopleSet, Rows};

/// The seed of the hash. Changing it moves people between the variants of existing reports.
const SEED: u32 = 1_917_043;

/// The variants or arms of some entries.
#[derive(Default)]
pub(super) struct VariantEntries {
    /// By name: (person, whether the entry is held out).
    entries: BTreeMap<String, Vec<(OneId, bool)>>,
}

/// The treated people of a variant, and the held-out people who would have had it.
pub(super) struct VariantPeople {
    pub(super) name: String,
    pub(super) treated: PeopleSet,
    pub(super) held_out: Vec<OneId>,
}

/// Where the outcomes table names the variant or arm of the treated entries.
pub(super) struct ArmColumn<'a> {
    pub(super) rows: &'a Rows,
    /// Selects their rows among `rows`.
    pub(super) condition: &'a str,
    pub(super) name: &'static str,
}

impl VariantEntries {
    pub(super) fn add(&mut self, variant: &str, person: OneId, held_out: bool) {
        let entry = (person, held_out);
        match self.entries.get_mut(variant) {
            Some(entries) => entries.push(entry),
            None if variant.is_empty() => {}
            None => drop(self.entries.insert(variant.to_owned(), vec![entry])),
        }
    }

    /// The variants that have treated entries, by name.
    pub(super) fn finish(self, holdout: &PeopleSet, column: &ArmColumn) -> Vec<VariantPeople> {
        let (mut pairs, mut sent) = (Vec::new(), BTreeSet::new());
        for (number, entries) in self.entries.values().enumerate() {
            for &(person, held_out) in entries {
                if !held_out {
                    sent.insert(number);
                }
                if !held_out || holdout.contains(person) {
                    pairs.push((person, number));
                }
            }
        }
        pairs.sort_unstable();
        pairs.dedup();
        let (mut people, mut has_choice) = (vec![Vec::new(); self.entries.len()], false);
        for own in pairs.chunk_by(|a, b| a.0 == b.0) {
            let takes_first = bucket_lots(0, 2).contains(&lot(SEED, own[0].0));
            let (person, number) = own[if takes_first { 0 } else { own.len() - 1 }];
            people[number].push(person);
            has_choice |= own.len() > 1;
        }
        let variants = self.entries.into_keys().zip(people).enumerate();
        let variants = variants.filter(|(number, _)| sent.contains(number));
        let variants = variants.map(|(_, (name, people))| {
            let is_held_out = |person: &OneId| holdout.contains(*person);
            let (held_out, treated) = people.into_iter().partition(is_held_out);
            VariantPeople {
                treated: PeopleSet::new(treated, expr(column, &name, has_choice)),
                held_out,
                name,
            }
        });
        variants.collect()
    }
}

/// The expression for the treated people of a variant.
fn expr(column: &ArmColumn, name: &str, has_choice: bool) -> String {
    let (rows, treated, column) = (column.rows, column.condition, column.name);
    let name = string_literal(name);
    if !has_choice {
        return rows.any(&format!("{treated} AND {column} = {name}"));
    }
    let (table, filter) = (&rows.table, &rows.filter);
    let half = |bucket: u32, function: &str| {
        format!(
            "bucket({bucket}, 2, {SEED}) AND (SELECT {function}({column}) FROM {table} \
             WHERE {filter} AND {treated}) = {name}"
        )
    };
    format!("({} OR {})", half(0, "min"), half(1, "max"))
}
