//! An identifier column of a request, in which each distinct text is normalised and hashed once.

use arrow::array::StringArray;
use tagma_core::schema::Name;
use tagma_identity::{HashKey, Normalized, RecordIdentifier, TypeRule};
use xxhash_rust::xxh3::xxh3_64;

use super::request::RowIdentifier;

/// The code of a null, and of a free slot.
const NONE: u32 = u32::MAX;

/// What a cell is as an identifier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IdentifierCell<'c> {
    Usable(&'c RowIdentifier),
    /// Null, or only white space.
    Empty,
    /// With the reason.
    Blocked(&'static str),
    /// With the reason.
    Invalid(&'static str),
}

/// One column, dictionary-encoded.
pub(super) struct IdentifierColumn {
    pub(super) rule: TypeRule,
    /// The identifier type.
    pub(super) kind: Name,
    pub(super) name: Name,
    /// By row: a position in `usable` followed by `unusable`, or [`NONE`].
    codes: Vec<u32>,
    usable: Vec<RowIdentifier>,
    unusable: Vec<IdentifierCell<'static>>,
    /// The digests of the usable values, and where those of each value end. Both are empty if the
    /// type has no hashed form.
    digests: Vec<RowIdentifier>,
    digest_ends: Vec<usize>,
}

impl IdentifierColumn {
    /// A column without rows.
    pub(super) fn new(rule: TypeRule, kind: Name, name: Name) -> Self {
        Self {
            rule,
            kind,
            name,
            codes: Vec::new(),
            usable: Vec::new(),
            unusable: Vec::new(),
            digests: Vec::new(),
            digest_ends: Vec::new(),
        }
    }

    /// Reads the column's `texts`, and appends their normalised values to `values`.
    pub(super) fn read(&mut self, texts: &StringArray, key: &HashKey, values: &mut String) {
        let (mut codes, distinct) = dictionary(texts);
        let mut ranges = Vec::with_capacity(distinct.len());
        let mut unusable = Vec::new();
        values.reserve(distinct.iter().map(|text| text.len()).sum());
        for (code, text) in distinct.iter().enumerate() {
            match self.rule.normalize(text) {
                Normalized::Value(value) => {
                    let start = values.len() as u32;
                    values.push_str(&value);
                    ranges.push((start, values.len() as u32));
                }
                Normalized::Empty => unusable.push((code, IdentifierCell::Empty)),
                Normalized::Blocked(why) => unusable.push((code, IdentifierCell::Blocked(why))),
                Normalized::Invalid(why) => unusable.push((code, IdentifierCell::Invalid(why))),
            }
        }
        if !unusable.is_empty() {
            for code in codes.iter_mut().filter(|code| **code != NONE) {
                *code = match unusable.binary_search_by_key(&(*code as usize), |(code, _)| *code) {
                    Ok(position) => (ranges.len() + position) as u32,
                    Err(before) => *code - before as u32,
                };
            }
        }
        let bytes = |(start, end): &(u32, u32)| &values.as_bytes()[*start as usize..*end as usize];
        let (type_number, priority) = (self.rule.number(), self.rule.priority());
        let hashes = key.hash_many(type_number, &Vec::from_iter(ranges.iter().map(bytes)));
        let usable = hashes.into_iter().zip(ranges).map(|(hash, value)| {
            let identifier = RecordIdentifier {
                type_number,
                priority,
                hash,
            };
            RowIdentifier { identifier, value }
        });
        self.usable = usable.collect();
        self.unusable = unusable.into_iter().map(|(_, cell)| cell).collect();
        self.codes = codes;
        if !self.rule.forms().is_empty() {
            self.compute_digests(key, values);
        }
    }

    fn compute_digests(&mut self, key: &HashKey, values: &mut String) {
        for RowIdentifier { value: plain, .. } in &self.usable {
            for form in self.rule.forms() {
                let plain = &values[plain.0 as usize..plain.1 as usize];
                if let Some((identifier, digest)) = form.identifier(key, plain) {
                    let start = values.len() as u32;
                    values.push_str(&digest);
                    let value = (start, values.len() as u32);
                    self.digests.push(RowIdentifier { identifier, value });
                }
            }
            self.digest_ends.push(self.digests.len());
        }
    }

    /// Appends the digests of a row's usable value.
    #[inline]
    pub(super) fn add_digests(&self, row: usize, identifiers: &mut Vec<RowIdentifier>) {
        if self.digests.is_empty() {
            return;
        }
        let code = self.codes[row] as usize;
        let start = code.checked_sub(1).map_or(0, |last| self.digest_ends[last]);
        identifiers.extend_from_slice(&self.digests[start..self.digest_ends[code]]);
    }

    /// The cell of a row that was read.
    #[inline]
    pub(super) fn cell(&self, row: usize) -> IdentifierCell<'_> {
        let code = self.codes[row] as usize;
        if let Some(identifier) = self.usable.get(code) {
            return IdentifierCell::Usable(identifier);
        }
        let cell = self.unusable.get(code - self.usable.len());
        cell.copied().unwrap_or(IdentifierCell::Empty)
    }
}

/// Each row's position among the distinct texts, or [`NONE`], and those texts. A text may be listed
/// twice if its hash collides with many others, which bounds the work for any input.
fn dictionary(texts: &StringArray) -> (Vec<u32>, Vec<&str>) {
    const PROBES_MAX: usize = 32;
    let rows = texts.iter();
    // A slot has 32 more bits of the hash, so that other texts are rarely compared.
    let mut slots = vec![(0, NONE); (2 * rows.len()).next_power_of_two()];
    let mask = slots.len() - 1;
    let mut distinct: Vec<&str> = Vec::with_capacity(rows.len());
    let codes = rows.map(|text| {
        let Some(text) = text else {
            return NONE;
        };
        let hash = xxh3_64(text.as_bytes());
        let (first, tag) = (hash as usize & mask, (hash >> 32) as u32);
        for probe in first..first + PROBES_MAX {
            let slot = &mut slots[probe & mask];
            if slot.1 == NONE {
                *slot = (tag, distinct.len() as u32);
                break;
            }
            if slot.0 == tag && distinct[slot.1 as usize] == text {
                return slot.1;
            }
        }
        distinct.push(text);
        distinct.len() as u32 - 1
    });
    (codes.collect(), distinct)
}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng, rngs::StdRng};
    use tagma_core::document::{Document, parse_documents};

    use super::*;

    fn email_rule() -> TypeRule {
        let text = "identifier: email\nnormalize: email\npriority: 2\n";
        match parse_documents(text, "test.yaml").expect("valid").pop() {
            Some(Document::Identifier(spec)) => {
                TypeRule::new(&spec.into_type(3, 2)).expect("a rule")
            }
            _ => panic!("an identifier type"),
        }
    }

    #[test]
    fn every_cell_is_what_its_text_gives_alone() {
        let key = HashKey::from_bytes(&[5; 32]).expect("a key");
        let name = Name::new("email").expect("a name");
        for (seed, rows) in (0..).zip([0, 1, 2, 9, 100, 3_000]) {
            let mut random = StdRng::seed_from_u64(seed);
            let text = |_| {
                let number = random.random_range(0..=rows / 4);
                match random.random_range(0..10) {
                    0 => None,
                    1 => Some(["", " ", "null", "138****1"][number % 4].to_owned()),
                    2 => Some(format!("no address {number}")),
                    3 => Some(format!(" P{number}@X.cn")),
                    4 => Some(format!("{number:060}p@x.cn")),
                    _ => Some(format!("p{number}@x.cn")),
                }
            };
            let texts = StringArray::from_iter((0..=rows).map(text)).slice(1, rows);
            let mut column = IdentifierColumn::new(email_rule(), name.clone(), name.clone());
            let mut values = "earlier".to_owned();
            column.read(&texts, &key, &mut values);
            for (row, text) in texts.iter().enumerate() {
                let alone = column.rule.normalize(text.unwrap_or_default());
                let found = match column.cell(row) {
                    IdentifierCell::Usable(RowIdentifier { identifier, value }) => {
                        let value = &values[value.0 as usize..value.1 as usize];
                        let expected = RecordIdentifier {
                            type_number: column.rule.number(),
                            priority: 2,
                            hash: key.hash(column.rule.number(), value.as_bytes()),
                        };
                        assert_eq!(*identifier, expected, "seed {seed}, row {row}");
                        Normalized::Value(value.into())
                    }
                    IdentifierCell::Empty => Normalized::Empty,
                    IdentifierCell::Blocked(why) => Normalized::Blocked(why),
                    IdentifierCell::Invalid(why) => Normalized::Invalid(why),
                };
                assert_eq!(found, alone, "seed {seed}, row {row}");
            }
            let distinct = std::collections::BTreeSet::from_iter(texts.iter().flatten());
            assert_eq!(column.usable.len() + column.unusable.len(), distinct.len());
        }
    }
}
