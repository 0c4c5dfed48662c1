//! Tables of events, and manual tags.

use serde_json::Value as Json;
use tagma_core::{OneId, Value};
use tagma_delivery::{Error, EventQuery, EventRow, NEW_EVENTS_MAX, Result, TagChange};

use super::{
    Cluster,
    people::{People, oneid},
};

/// A row of an events table. Its position among all rows is its arrival.
pub(crate) struct Event {
    oneid: OneId,
    table: String,
    time: i64,
    columns: Json,
}

impl Event {
    fn column(&self, name: &str) -> Value {
        match &self.columns[name] {
            Json::Bool(flag) => Value::Bool(*flag),
            Json::Number(number) => Value::Int(number.as_i64().unwrap().into()),
            Json::String(text) => Value::Text(text.clone()),
            _ => Value::Null,
        }
    }

    /// Evaluates `true`, `COLUMN`, `COLUMN = 'TEXT'`, `COLUMN > NUMBER`, `NOT` and `AND`.
    fn matches(&self, condition: &str) -> bool {
        if let Some((left, right)) = condition.split_once(" AND ") {
            self.matches(left) && self.matches(right)
        } else if let Some(inner) = condition.strip_prefix("NOT ") {
            !self.matches(inner)
        } else if let Some((column, text)) = condition.split_once(" = ") {
            self.column(column).to_text() == text.trim_matches('\'')
        } else if let Some((column, limit)) = condition.split_once(" > ") {
            let limit: i128 = limit.parse().unwrap();
            matches!(self.column(column), Value::Int(value) if value > limit)
        } else {
            condition.eq_ignore_ascii_case("true") || self.column(condition) == Value::Bool(true)
        }
    }
}

impl Cluster {
    /// Adds a row whose time is now.
    pub(crate) fn add_event(&self, number: u32, table: &str, columns: Json) {
        let time = self.now();
        self.people().add_event(number, table, time, columns);
    }
}

impl People {
    pub(crate) fn add_event(&mut self, number: u32, table: &str, time: i64, columns: Json) {
        self.events.push(Event {
            oneid: oneid(number),
            table: table.to_owned(),
            time,
            columns,
        });
    }

    /// The rows of a query from an arrival on. The table `missing` does not exist.
    pub(super) fn select(
        &self,
        author: &str,
        query: &EventQuery,
        from: usize,
    ) -> Result<Vec<EventRow>> {
        self.authorize(author)?;
        if query.table == "missing" {
            return Err(Error::not_found("unknown table `missing`"));
        }
        let events = self.events.iter().enumerate().skip(from);
        let events = events.filter(|(_, event)| {
            event.table == query.table
                && query.since.is_none_or(|since| event.time >= since)
                && query.filter.as_ref().is_none_or(|one| event.matches(one))
        });
        let rows = events.filter_map(|(arrival, event)| {
            let (key, properties) = (query.key.as_ref(), query.properties.iter());
            Some(EventRow {
                origin: None,
                oneid: self.visible(author, event.oneid)?,
                arrival: arrival as i64,
                time: event.time,
                earliest: event.time,
                key: key.map_or(Value::Null, |key| event.column(key)),
                conditions: Vec::from_iter(query.conditions.iter().map(|one| event.matches(one))),
                properties: properties.map(|name| event.column(name)).collect(),
            })
        });
        Ok(rows.collect())
    }

    pub(super) fn new_events(
        &self,
        author: &str,
        query: &EventQuery,
        from: Option<usize>,
    ) -> Result<(Vec<EventRow>, String)> {
        let from = from.unwrap_or(self.events.len());
        let mut rows = self.select(author, query, from)?;
        let next = rows.get(NEW_EVENTS_MAX).map(|row| row.arrival as usize);
        rows.truncate(NEW_EVENTS_MAX);
        if query.omits_repeats && !rows.is_empty() {
            let identity = |row: &EventRow| (row.oneid, row.time, row.key.clone());
            let all = self.select(author, query, 0)?;
            let old = all.iter().filter(|row| row.arrival < from as i64);
            let old = std::collections::HashSet::<_>::from_iter(old.map(identity));
            rows.retain(|row| !old.contains(&identity(row)));
        }
        Ok((rows, next.unwrap_or(self.events.len()).to_string()))
    }

    /// A change whose time is not later than that of the person's last one has no effect.
    pub(super) fn set_tag(&mut self, change: &TagChange, people: &[OneId]) -> Result<()> {
        let tag = &change.tag;
        if !self.manual_tags.contains(tag) {
            return Err(Error::invalid(format!("tag `{tag}` is not a manual tag")));
        }
        let value = change.values.first().map_or(Value::Null, |text| {
            let parsed = text.parse().map(Value::Bool).ok();
            let parsed = parsed.or_else(|| text.parse().map(Value::Int).ok());
            parsed.unwrap_or_else(|| Value::Text(text.clone()))
        });
        for person in Vec::from_iter(people.iter().filter_map(|&one| self.survivor(one))) {
            let key = (person, tag.clone());
            let last = self.tag_times.entry(key).or_insert(i64::MIN);
            if *last < change.time {
                *last = change.time;
                self.set(person.ordinal(), tag, value.clone());
                self.tag_writes.push((person, tag.clone(), value.clone()));
            }
        }
        Ok(())
    }
}
