//! `PeopleHistory`: the rows of people who hang together, and what they named when they arrived.
//!
//! Rows know their identifiers by the beginnings of their hashes, and what rules have left out by
//! the built-in table of that: together they are the records as they came.

use std::collections::{BTreeMap, BTreeSet};

use arrow::error::ArrowError;
use bytes::Bytes;
use tagma_cells::columns::{Ids, numbers, texts};
use tagma_core::{
    ErrorKind, LogIndex, OneId,
    catalog::Catalog,
    groups::MARK_BYTES,
    id::RowSeq,
    journal::LEFT_OUT,
    schema::{HIDDEN_COLUMNS, IdentifierType, Name},
};
use tagma_identity::{
    HashKey, IdentifierHash, IdentityMap, LayerBuilder, Normalized, TypeRule,
    reresolve::{Outcome, Past, PastRow, regroup_separated, reresolve},
    resolve::{RecordIdentifier, Rules},
};

use super::{
    added_identifiers::{AddedColumns, added_columns},
    dropped_identifiers::identifiers_of,
    people_rows::{About, ArrowResult, Batch, PeopleContext, Rows, read_all},
};
use crate::{Error, Result};

/// People whom rules could join or part only together, with their rows.
#[derive(Debug, Clone, Default)]
pub struct PeopleHistory {
    /// Living people.
    pub people: BTreeSet<OneId>,
    /// Those of them whom nothing may join with others.
    pub alone: BTreeSet<OneId>,
    /// Whether they are two separated people, who are regrouped instead of resolved again.
    pub separated: bool,
    /// Index at which their rows were read.
    pub read_at: LogIndex,
    /// Index of the entry that began the re-resolution; `None` in a preview, and when people are
    /// split after a shared value was quarantined.
    pub begun: Option<LogIndex>,
    /// Rows without the columns of declared tables, (table, Arrow IPC stream).
    pub hidden: Vec<(Name, Bytes)>,
    /// Of whom `whole` has every row.
    pub written: BTreeSet<OneId>,
    /// Whole rows, (table, Arrow IPC stream).
    pub whole: Vec<(Name, Bytes)>,
}

/// The rules by which people are resolved anew.
pub struct ReresolveContext {
    pub(crate) ground: PeopleContext,
    rules: Rules,
    /// By number.
    pub(super) types: BTreeMap<u16, TypeRule>,
    pub(super) added: AddedColumns,
    names: BTreeMap<u16, Name>,
    /// Declared values that mean nobody.
    blocked: BTreeSet<IdentifierHash>,
    has_patterns: bool,
}

impl ReresolveContext {
    /// The rules of a catalog, whose identifiers are hashed with `key`.
    ///
    /// # Errors
    /// Incompatible where a type was normalised by another version.
    pub fn new(catalog: &Catalog, key: &HashKey) -> Result<Self> {
        let declared = || catalog.identifiers.values();
        let rule = |one: &IdentifierType| -> Result<(u16, TypeRule)> {
            let rule = TypeRule::among(one, &catalog.identifiers);
            let rule = rule.map_err(|e| Error::wrap(e.kind(), &e))?;
            Ok((one.number, rule))
        };
        let names = declared().map(|one| (one.number, one.name.clone()));
        let types: BTreeMap<u16, TypeRule> = declared().map(rule).collect::<Result<_>>()?;
        let blocked = types.iter().flat_map(|(number, rule)| {
            let values = rule.blocked_values();
            values.map(|value| key.hash(*number, value.as_bytes()))
        });
        Ok(Self {
            ground: PeopleContext::new(catalog, key),
            rules: Rules::new(declared()),
            blocked: blocked.collect(),
            types,
            added: added_columns(catalog),
            names: names.collect(),
            has_patterns: declared().any(|one| !one.blocked_patterns.is_empty()),
        })
    }

    /// Identifiers that mean nobody since their values are declared so.
    pub fn blocked(&self) -> &BTreeSet<IdentifierHash> {
        &self.blocked
    }

    /// Whether values may mean nobody that are not declared one by one.
    pub fn has_patterns(&self) -> bool {
        self.has_patterns
    }

    /// Whether any type has a hashed form.
    pub fn has_hashed_forms(&self) -> bool {
        !self.ground.forms.is_empty()
    }

    /// The rules alone.
    pub fn rules(&self) -> &Rules {
        &self.rules
    }

    /// Reads the rows of a built-in table about identifiers. Adds those that rules have dropped to
    /// `left_out`, with their people, and others that mean nobody any more to `blocked`. A digest
    /// counts as dropped if its plain value was, or if the two have different owners.
    ///
    /// # Errors
    /// Corrupt where these are no such rows; those of the identity map.
    pub fn classify(
        &self,
        map: &IdentityMap,
        table: &str,
        stream: &[u8],
        left_out: &mut BTreeSet<(OneId, IdentifierHash)>,
        blocked: &mut BTreeSet<IdentifierHash>,
    ) -> Result<()> {
        for (person, kind, value) in identifiers_of(stream)? {
            let Some((hash, is_blocked)) = self.judge(&kind, &value) else {
                continue;
            };
            let digests = self.ground.digests(&kind, &value);
            let digests = digests.iter().map(|digest| digest.identifier.hash);
            if table == LEFT_OUT {
                left_out.extend(digests.chain([hash]).map(|hash| (person, hash)));
                continue;
            }
            if is_blocked {
                blocked.insert(hash);
            }
            for digest in digests {
                if let (Some(person), Some(other)) = (owner(map, hash)?, owner(map, digest)?)
                    && person != other
                {
                    left_out.insert((person, digest));
                }
            }
        }
        Ok(())
    }

    fn priority(&self, type_number: u16) -> u16 {
        let rule = self.types.get(&type_number);
        rule.map_or(u16::MAX, TypeRule::priority)
    }

    /// Name of a type.
    pub(crate) fn name(&self, type_number: u16) -> String {
        let name = self.names.get(&type_number);
        name.map(Name::to_string).unwrap_or_default()
    }

    /// Whether a normalised value means nobody, and what it is known by.
    fn judge(&self, kind: &str, value: &str) -> Option<(IdentifierHash, bool)> {
        let number = *self.ground.types.get(kind)?;
        let rule = self.types.get(&number)?;
        let is_blocked = !matches!(rule.normalize(value), Normalized::Value(_));
        let hash = self.ground.key.hash(number, value.as_bytes());
        Some((hash, is_blocked))
    }

    fn record(&self, type_number: u16, hash: IdentifierHash) -> RecordIdentifier {
        RecordIdentifier {
            type_number,
            priority: self.priority(type_number),
            hash,
        }
    }
}

/// The person who has an identifier.
fn owner(map: &IdentityMap, hash: IdentifierHash) -> Result<Option<OneId>> {
    let origin = map.lookup(hash).map_err(|e| Error::wrap(e.kind(), &e))?;
    Ok(origin.map(|origin| map.forest().root(origin.oneid)))
}

/// What the rules make of people: the difference that an entry would make, without making it.
///
/// # Errors
/// Corrupt where rows are not as workers send them; those of the identity map.
pub fn foresee(
    remembered: &PeopleHistory,
    ground: &ReresolveContext,
    map: &IdentityMap,
) -> Result<Outcome> {
    let rows = read_all(&remembered.hidden, &ground.ground)?;
    let (outcome, _) = decide(remembered, &rows, ground, map)?;
    Ok(outcome)
}

/// The same with the layer that makes the difference.
///
/// # Errors
/// As [`foresee`].
pub(super) fn decide(
    remembered: &PeopleHistory,
    rows: &[Rows<'_>],
    ground: &ReresolveContext,
    map: &IdentityMap,
) -> Result<(Outcome, LayerBuilder)> {
    let shard_count = ground.ground.shard_count;
    let placement = map.placement(shard_count);
    let mut placement = placement.map_err(|error| Error::wrap(error.kind(), &error))?;
    let mut layer = LayerBuilder::new(shard_count, map.creation_count());
    let past = past(remembered, rows, ground, map)?;
    let outcome = if remembered.separated {
        regroup_separated(map, &past, &|number| ground.priority(number), &mut layer)
    } else {
        reresolve(map, &ground.rules, &past, (&mut placement, &mut layer))
    };
    let outcome = outcome.map_err(|error| Error::wrap(error.kind(), &error))?;
    Ok((outcome, layer))
}

/// The records that the rows came from.
fn past(
    remembered: &PeopleHistory,
    tables: &[Rows<'_>],
    ground: &ReresolveContext,
    map: &IdentityMap,
) -> Result<Past> {
    let mut past = Past {
        people: remembered.people.clone(),
        alone: remembered.alone.clone(),
        blocked: ground.blocked.clone(),
        ..Past::default()
    };
    let mut known = Known::of(&remembered.people, ground, map)?;
    if remembered.separated {
        known.share_among(&remembered.people);
    }
    let damaged = |error: ArrowError| Error::wrap(ErrorKind::Corrupt, &error);
    let plain = ground.ground.plain_identifiers(tables).map_err(damaged)?;
    past.digests = plain
        .into_iter()
        .map(|one| (one.hash, one.digests))
        .collect();
    let mut lost: BTreeMap<RowSeq, Vec<RecordIdentifier>> = BTreeMap::new();
    for rows in tables {
        let is_lost = rows.table.as_str() == LEFT_OUT;
        for batch in &rows.batches {
            if is_lost || rows.about == Some(About::Identifiers) {
                past.blocked
                    .extend(blocked(batch, ground).map_err(damaged)?);
            }
            if is_lost {
                for (seq, one) in left_out(batch, ground).map_err(damaged)? {
                    lost.entry(seq).or_default().push(one);
                }
            } else if rows.about.is_none() {
                past.rows.extend(known.rows(batch, map).map_err(damaged)?);
            }
        }
    }
    for row in &mut past.rows {
        row.left_out = lost.remove(&row.seq).unwrap_or_default();
        // An added identifier that a rule has dropped is also found in the row's own column.
        let mut seen = BTreeSet::new();
        row.left_out.retain(|one| seen.insert(one.hash));
    }
    past.rows.sort_unstable_by_key(|row| row.seq);
    Ok(past)
}

/// Identifiers of a batch that mean nobody any more.
fn blocked(batch: &Batch, ground: &ReresolveContext) -> ArrowResult<Vec<IdentifierHash>> {
    let (kinds, values) = (texts(&batch.rows, "type")?, texts(&batch.rows, "value")?);
    let judged = (0..batch.rows.num_rows())
        .filter_map(|row| ground.judge(kinds.value(row), values.value(row)));
    let blocked = judged.filter(|(_, is_blocked)| *is_blocked);
    Ok(blocked.map(|(hash, _)| hash).collect())
}

/// What rules have left out, by the arrival of its row.
pub(crate) fn left_out(
    batch: &Batch,
    ground: &ReresolveContext,
) -> ArrowResult<Vec<(RowSeq, RecordIdentifier)>> {
    let [_, seq, ..] = HIDDEN_COLUMNS;
    let (seqs, kinds) = (numbers(&batch.rows, seq)?, texts(&batch.rows, "type")?);
    let lost = batch
        .identifiers
        .iter()
        .enumerate()
        .filter_map(|(row, hash)| {
            let number = *ground.ground.types.get(kinds.value(row))?;
            Some((RowSeq(seqs.value(row)), ground.record(number, (*hash)?)))
        });
    Ok(lost.collect())
}

/// Identifiers of people, as rows tell of them.
struct Known {
    by_mark: BTreeMap<(OneId, [u8; MARK_BYTES]), Vec<RecordIdentifier>>,
    by_origin: BTreeMap<OneId, Vec<RecordIdentifier>>,
}

impl Known {
    fn of(people: &BTreeSet<OneId>, ground: &ReresolveContext, map: &IdentityMap) -> Result<Self> {
        let mut known = Self {
            by_mark: BTreeMap::new(),
            by_origin: BTreeMap::new(),
        };
        for person in people {
            let identifiers = map.identifiers_of(*person);
            for one in identifiers.map_err(|error| Error::wrap(error.kind(), &error))? {
                let record = ground.record(one.type_number, one.hash);
                let same = known.by_mark.entry((*person, one.hash.start()));
                same.or_default().push(record);
                known.by_origin.entry(one.origin).or_default().push(record);
            }
        }
        Ok(known)
    }

    /// Lets the rows of each of `people` name the identifiers of all of them.
    fn share_among(&mut self, people: &BTreeSet<OneId>) {
        for ((_, mark), records) in std::mem::take(&mut self.by_mark) {
            for person in people {
                let same = self.by_mark.entry((*person, mark)).or_default();
                same.extend_from_slice(&records);
            }
        }
    }

    /// The rows of a batch. Those that were written before rows told what they named count as
    /// naming all that their origin has; what an operator has unbound is not named any more.
    fn rows(&self, batch: &Batch, map: &IdentityMap) -> ArrowResult<Vec<PastRow>> {
        let [_, seq, ..] = HIDDEN_COLUMNS;
        let (seqs, ids) = (numbers(&batch.rows, seq)?, Ids::of(&batch.rows));
        let rows = batch
            .places
            .iter()
            .enumerate()
            .map(|(row, (person, origin))| {
                // Rows of a merge that is on its way are the survivor's already.
                let person = map.forest().root(*person);
                let kept = match ids.row(row) {
                    Some(ids) => {
                        let marks = ids.as_chunks::<MARK_BYTES>().0.iter();
                        let known = marks.filter_map(|mark| self.by_mark.get(&(person, *mark)));
                        known.flatten().copied().collect()
                    }
                    None => self.by_origin.get(origin).cloned().unwrap_or_default(),
                };
                PastRow {
                    seq: RowSeq(seqs.value(row)),
                    person,
                    origin: *origin,
                    kept,
                    left_out: Vec::new(),
                }
            });
        Ok(rows.collect())
    }
}
