//! Rows of a result → values of people.

use std::collections::BTreeSet;

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use tagma_core::limits::SET_TEXTS_MAX;
use tagma_core::schema::TagKind;
use tagma_core::{OneId, Value};

use super::error::Error;
use super::job::{Sink, TagSpec};
use super::values::ValueReader;
use crate::session::ShardAt;

/// People whom an error of two values names.
const EXAMPLES: usize = 3;

/// The counts of a [`super::RunReport`].
#[derive(Default)]
pub(super) struct RowCounts {
    pub(super) values: u64,
    pub(super) nulls: u64,
    pub(super) not_alive: u64,
    pub(super) unfit: u64,
}

/// What has been seen; rows come ordered by oneid.
pub(super) struct Rows<'a> {
    spec: &'a TagSpec,
    shard: &'a ShardAt,
    counts: RowCounts,
    /// The last person with a value, and the value as shown.
    last: Option<(OneId, Value)>,
    twice: Vec<String>,
    /// Of a set tag: the person at hand, and the texts that were in its rows so far.
    gathered: Option<(OneId, BTreeSet<String>)>,
    /// The last person who was omitted for a value that does not fit.
    omitted: Option<OneId>,
}

impl<'a> Rows<'a> {
    /// `last` is the last value of the rows before these.
    pub(super) fn new(spec: &'a TagSpec, shard: &'a ShardAt, last: Option<(OneId, Value)>) -> Self {
        Self {
            spec,
            shard,
            counts: RowCounts::default(),
            last,
            twice: Vec::new(),
            gathered: None,
            omitted: None,
        }
    }

    /// The last person who has a value.
    pub(super) fn last_person(&self) -> Option<OneId> {
        let gathered = self.gathered.as_ref().map(|(person, _)| *person);
        gathered.or(self.last.as_ref().map(|(person, _)| *person))
    }

    /// Hands the values of `batch` to the sink.
    pub(super) fn take(&mut self, batch: &RecordBatch, sink: &mut Sink<'_>) -> Result<(), Error> {
        let oneids = batch["oneid"].as_primitive::<Int64Type>();
        let values = ValueReader::new(self.spec.kind, &batch["value"]);
        let values = values.map_err(|source| Error::Execute {
            tag: self.spec.name.clone(),
            source,
        })?;
        for row in 0..batch.num_rows() {
            let person = self.person(oneids.is_valid(row).then(|| oneids.value(row)))?;
            if !self.shard.people.is_alive(person.ordinal())? {
                self.counts.not_alive += 1;
                continue;
            }
            match values.value(row) {
                _ if self.omitted == Some(person) => {}
                Err(reason) => self.reject(person, reason)?,
                Ok(Value::Null) => self.counts.nulls += 1,
                Ok(value) if self.spec.kind == TagKind::Set => self.gather(person, value, sink)?,
                Ok(value) => self.keep(person, value, sink)?,
            }
        }
        Ok(())
    }

    /// Omits a person whose value does not fit, or fails.
    fn reject(&mut self, person: OneId, reason: String) -> Result<(), Error> {
        if !self.spec.omits_unfit {
            return Err(Error::Value {
                tag: self.spec.name.clone(),
                person,
                reason,
            });
        }
        self.gathered.take_if(|(own, _)| *own == person);
        self.omitted = Some(person);
        self.counts.unfit += 1;
        Ok(())
    }

    fn person(&self, oneid: Option<i64>) -> Result<OneId, Error> {
        let person = oneid.and_then(OneId::from_i64);
        let here = person.filter(|p| p.shard() == self.shard.shard);
        here.ok_or_else(|| Error::Stranger {
            tag: self.spec.name.clone(),
            oneid: oneid.map_or("NULL".into(), |o| o.to_string()),
        })
    }

    fn keep(&mut self, person: OneId, value: Value, sink: &mut Sink<'_>) -> Result<(), Error> {
        if let Some((last, first)) = &self.last
            && *last == person
        {
            self.twice.push(format!(
                "person {person} has {} and {}",
                shown(first),
                shown(&value)
            ));
            return if self.twice.len() < EXAMPLES {
                Ok(())
            } else {
                Err(self.two_values())
            };
        }
        self.last = Some((person, value.clone()));
        if !self.twice.is_empty() {
            return Ok(());
        }
        self.give(person, value, sink)
    }

    /// Adds to the texts of a person, whose rows follow each other.
    fn gather(&mut self, person: OneId, value: Value, sink: &mut Sink<'_>) -> Result<(), Error> {
        if self.gathered.as_ref().is_none_or(|(own, _)| *own != person) {
            self.end_set(sink)?;
        }
        let (_, texts) = self
            .gathered
            .get_or_insert_with(|| (person, BTreeSet::new()));
        match value {
            Value::Set(all) => texts.extend(all),
            Value::Text(text) => {
                texts.insert(text);
            }
            _ => {}
        }
        if texts.len() > SET_TEXTS_MAX {
            return self.reject(
                person,
                format!("the set has more than {SET_TEXTS_MAX} strings"),
            );
        }
        Ok(())
    }

    fn end_set(&mut self, sink: &mut Sink<'_>) -> Result<(), Error> {
        match self.gathered.take() {
            Some((person, texts)) => {
                self.give(person, Value::Set(texts.into_iter().collect()), sink)
            }
            None => Ok(()),
        }
    }

    fn give(&mut self, person: OneId, value: Value, sink: &mut Sink<'_>) -> Result<(), Error> {
        self.counts.values += 1;
        sink(person, value).map_err(|source| Error::Sink {
            tag: self.spec.name.clone(),
            source,
        })
    }

    fn two_values(&self) -> Error {
        Error::TwoValues {
            tag: self.spec.name.clone(),
            examples: self.twice.clone(),
        }
    }

    pub(super) fn finish(mut self, sink: &mut Sink<'_>) -> Result<RowCounts, Error> {
        self.end_set(sink)?;
        if self.twice.is_empty() {
            Ok(self.counts)
        } else {
            Err(self.two_values())
        }
    }
}

/// A value as it is written in SQL.
fn shown(value: &Value) -> String {
    match value {
        Value::Text(text) => format!("'{text}'"),
        other => other.to_text(),
    }
}
