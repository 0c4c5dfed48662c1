//! Finds the identifiers in rows that were not resolved: dead letters and rows of a source.
//!
//! A dead letter has no OneID, so an erasure finds it by these hashes. If it has a usable value in
//! an identifier column, only those columns count. Otherwise every field and word does. The
//! dead letter of a child is also found by the hash of its parent's key.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{Array, AsArray, RecordBatch};
use imbl::OrdMap;
use tagma_cells::{cells, key_column};
use tagma_core::schema::{IdentifierType, Name, Normalizer, TableSchema};
use tagma_identity::{HashKey, IdentifierHash, Normalized, RecordIdentifier, TypeRule};

use super::parent_suppression::key_of_letter;

/// A shorter number outside an identifier column is probably a quantity or a year.
const NUMBER_DIGITS_MIN: usize = 5;

/// A longer token is not tried as an identifier.
const TOKEN_BYTES_MAX: usize = 320;

const FIELD_SEPARATORS: [char; 8] = [',', ';', '\t', '|', '"', '\n', '\r', '\u{1}'];

/// Hashes the values that could be identifiers.
pub struct IdentifierScanner {
    key: HashKey,
    rules: BTreeMap<Name, (TypeRule, Normalizer)>,
}

/// The values of a dead letter that is a JSON object, each with the column that its key means.
pub(super) fn letter_cells(original: &str) -> Option<Vec<(Option<Name>, String)>> {
    let mut found = Vec::new();
    cells(original, &mut found).ok()?;
    let values = found.into_iter().filter_map(|(path, cell)| {
        Some((key_column(&path), cell.into_text(true).ok()??.into_owned()))
    });
    Some(values.collect())
}

impl IdentifierScanner {
    /// Scans for the `types` that this version can normalize.
    pub fn new(types: &OrdMap<Name, IdentifierType>, key: &HashKey) -> Self {
        let rules = types.iter().filter_map(|(name, declared)| {
            let rule = TypeRule::among(declared, types).ok()?;
            Some((name.clone(), (rule, declared.normalize)))
        });
        Self {
            key: key.clone(),
            rules: rules.collect(),
        }
    }

    /// The identifiers that a dead letter may name. `table` is `None` if it no longer exists.
    pub fn in_text(&self, table: Option<&TableSchema>, original: &str) -> Vec<IdentifierHash> {
        let mut found = Vec::new();
        let Some(cells) = letter_cells(original) else {
            // Most files begin each line with the ID, however short it is.
            let mut fields = original.split(FIELD_SEPARATORS);
            let first = fields.find(|field| !field.is_empty());
            self.add_tokens(table, original, first, &mut found);
            return found;
        };
        let value_of = |column: &str| {
            let is_own = |name: &Name| name.as_str() == column;
            let cell = cells
                .iter()
                .find(|cell| cell.0.as_ref().is_some_and(is_own));
            cell.map(|(_, value)| value.as_str())
        };
        found.extend(table.and_then(|table| key_of_letter(table, &self.key, value_of)));
        let mut has_usable = false;
        for (kind, column) in table.iter().flat_map(|table| &table.identifiers) {
            let own = cells.iter().filter(|cell| cell.0.as_ref() == Some(column));
            for (_, value) in own {
                let whole = self.hash_text(kind, value);
                has_usable |= !whole.is_empty();
                let parts = tokens(value).into_iter().filter(|_| whole.is_empty());
                found.extend(parts.flat_map(|token| self.hash_text(kind, token)));
                found.extend(whole);
            }
        }
        for (_, value) in cells.iter().filter(|_| !has_usable) {
            self.add_tokens(table, value, None, &mut found);
        }
        found
    }

    /// The identifiers of which `value` as a whole could be one, by every type.
    pub fn in_value(&self, value: &str) -> Vec<IdentifierHash> {
        let kinds = self.rules.keys();
        Vec::from_iter(kinds.flat_map(|kind| self.hash_text(kind, value)))
    }

    /// The usable identifiers in those identifier columns of `table` that `rows` has, in the order
    /// of a prepared row.
    pub(super) fn in_row(
        &self,
        table: &TableSchema,
        rows: &RecordBatch,
        row: usize,
    ) -> Vec<RecordIdentifier> {
        let found = table.identifiers.iter().filter_map(|(kind, column)| {
            let values = rows.column_by_name(column.as_str())?;
            let values = values.as_string_opt::<i32>()?;
            let value = values.is_valid(row).then(|| values.value(row))?;
            let is_plain = !self.rules.get(kind)?.1.is_digest();
            Some((is_plain, self.identifiers(kind, value)))
        });
        let mut found = Vec::from_iter(found);
        found.sort_by_key(|(is_plain, _)| *is_plain);
        found.into_iter().flat_map(|(_, forms)| forms).collect()
    }

    /// Tries the tokens of `text` as the table's types, and as any phone number or email address.
    fn add_tokens(
        &self,
        table: Option<&TableSchema>,
        text: &str,
        first_field: Option<&str>,
        found: &mut Vec<IdentifierHash>,
    ) {
        let is_used = |kind: &Name| {
            table.is_none_or(|table| table.identifiers.iter().any(|(own, _)| own == kind))
        };
        for token in tokens(text) {
            let digits = token.bytes().filter(u8::is_ascii_digit).count();
            if digits == token.len() && digits < NUMBER_DIGITS_MIN && Some(token) != first_field {
                continue;
            }
            for (kind, (_, normalizer)) in &self.rules {
                let is_possible = match normalizer {
                    Normalizer::Phone => digits >= NUMBER_DIGITS_MIN,
                    Normalizer::Email => token.contains('@'),
                    Normalizer::Md5 | Normalizer::Sha256 => true,
                    _ => is_used(kind),
                };
                if is_possible {
                    found.extend(self.hash_text(kind, token));
                }
            }
        }
    }

    /// The hashes of a value as a file has it, where `10023.0` means `10023`.
    fn hash_text(&self, kind: &Name, text: &str) -> Vec<IdentifierHash> {
        let Ok(meant) = tagma_cells::identifier(text) else {
            return Vec::new();
        };
        let forms = self.identifiers(kind, &meant);
        forms.iter().map(|form| form.hash).collect()
    }

    /// A value and its digests; nothing if it is not usable.
    fn identifiers(&self, kind: &Name, value: &str) -> Vec<RecordIdentifier> {
        let Some((rule, _)) = self.rules.get(kind) else {
            return Vec::new();
        };
        match rule.normalize(value) {
            Normalized::Value(value) => rule.identifiers(&self.key, &value).collect(),
            _ => Vec::new(),
        }
    }
}

/// The fields of `text`, their words, and the runs of characters that IDs and addresses have.
fn tokens(text: &str) -> BTreeSet<&str> {
    let is_inside = |c: char| c.is_ascii_alphanumeric() || "@._+-".contains(c);
    let fields = text.split(FIELD_SEPARATORS);
    let words = fields.clone().flat_map(str::split_whitespace);
    let runs = text.split(|c| !is_inside(c));
    let runs = runs.map(|run| run.trim_matches('.'));
    let all = fields.map(str::trim).chain(words).chain(runs);
    all.filter(|token| (1..=TOKEN_BYTES_MAX).contains(&token.len()))
        .collect()
}
