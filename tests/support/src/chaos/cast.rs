//! The cast: a fixed set of people with tags of every kind. They never change, so the oracle knows
//! the result of any expression about them, whatever faults occur.
//!
//! This module defines their table, their tags, and the random queries about them.

use chrono_tz::Tz;
use tagma_core::schema::{Name, TagKind};
use tagma_core::segment::print;
use tagma_core::{LogIndex, OneId, Value};
use tagma_proto::pb::ingest::v1::{Row, Value as Given, WriteRequest, value::Kind};

use crate::generate::{Coverage, Generator, Question, WorldShape, random_world};
use crate::oracle::World;

/// The name of a tag that only the people of the cast have, which tells them from the other people.
pub(super) const MEMBER: &str = "actor_rows";

/// The size of the random world from which the cast is taken.
const SHAPE: WorldShape = WorldShape {
    people: 300,
    last_index: 20,
    versions: 1,
    segments: 0,
    lists: 0,
    rows: 0,
};

/// The only log index in the cast's oracle world.
const ALWAYS: LogIndex = LogIndex(1);

/// The maximum depth of a generated expression.
const DEPTH: usize = 5;

/// The number of queries generated per batch.
const DRAWN: usize = 10;

/// The people of the cast and their tag values, as an oracle world.
#[derive(Debug)]
pub(super) struct Cast {
    world: World,
}

impl Cast {
    /// Generates the people and their tag values from a seed.
    pub(super) fn draw(seed: u64) -> Self {
        let worlds = (0..).map(|number| random_world(seed.wrapping_add(number), SHAPE));
        // Rarely, a tag has no value for any person. The next seed is then tried.
        let mut casts = worlds.filter_map(|drawn| settled(&drawn));
        let world = casts.next().expect("one of very many is complete");
        Self { world }
    }

    /// The YAML definitions of the cast's table and tags.
    pub(super) fn definitions(&self) -> String {
        let columns = self.tags().map(|(column, _, kind)| {
            let column_type = match kind {
                TagKind::Category | TagKind::Set => TagKind::Text,
                other => other,
            };
            format!("  {column}: '{column_type}'\n")
        });
        let columns: String = columns.collect();
        let table = format!(
            "table: actors\nkind: events\nidentifiers: {{crm_id: who}}\ncolumns:\n{columns}"
        );
        let tags = self.tags().map(|(column, name, kind)| {
            let value = match kind {
                TagKind::Set => format!("{column} AS value FROM actors"),
                TagKind::Bool => format!("bool_or({column}) AS value FROM actors GROUP BY oneid"),
                _ => format!("max({column}) AS value FROM actors GROUP BY oneid"),
            };
            format!("tag: {name}\nrefresh: manual\nkind: '{kind}'\nsql: 'SELECT oneid, {value}'\n")
        });
        let member = format!(
            "tag: {MEMBER}\nrefresh: manual\nkind: int\n\
             sql: SELECT oneid, count(*) AS value FROM actors GROUP BY oneid\n"
        );
        let documents: Vec<String> = [table, member].into_iter().chain(tags).collect();
        documents.join("---\n")
    }

    /// The names of all tags of the cast, including [`MEMBER`].
    pub(super) fn tag_names(&self) -> Vec<String> {
        let names = self.world.tags.keys().map(ToString::to_string);
        [MEMBER.to_owned()].into_iter().chain(names).collect()
    }

    /// A write request with all rows of the cast. The caller fills in the producer fields.
    pub(super) fn rows(&self) -> WriteRequest {
        let rows = self.world.people.keys().flat_map(|one| self.rows_of(*one));
        WriteRequest {
            table: "actors".to_owned(),
            first_row: 1,
            rows: rows.collect(),
            ..WriteRequest::default()
        }
    }

    /// A person's rows: one with all scalar values, and one for each string of a set.
    fn rows_of(&self, person: OneId) -> Vec<Row> {
        let who = Kind::TextValue(format!("A{}", person.ordinal()));
        let mut first = vec![("who".to_owned(), who.clone())];
        let mut rows = Vec::new();
        for (column, name, _) in self.tags() {
            match self.world.value(name, person, ALWAYS) {
                Value::Set(texts) => rows.extend(texts.into_iter().map(|text| {
                    let text = Kind::TextValue(text);
                    row(vec![
                        ("who".to_owned(), who.clone()),
                        (column.clone(), text),
                    ])
                })),
                value => first.extend(given(&value).map(|given| (column, given))),
            }
        }
        rows.push(row(first));
        rows
    }

    /// A batch of random queries with their expected results. Generating it is slow.
    pub(super) fn questions(&self, seed: u64, coverage: Coverage) -> (Vec<Question>, Coverage) {
        let mut generator = Generator::new(&self.world, seed, coverage);
        let questions = (0..DRAWN).map(|_| generator.question_at(ALWAYS, DEPTH));
        let questions: Vec<Question> = questions.collect();
        (questions, generator.coverage().clone())
    }

    /// The cast's random tags, each as its source column, name and kind.
    fn tags(&self) -> impl Iterator<Item = (String, &Name, TagKind)> {
        let tags = (0..).zip(&self.world.tags);
        tags.map(|(place, (name, tag))| (format!("c{place}"), name, tag.kind))
    }
}

/// The query in the segment language, restricted to the cast.
pub(super) fn expression(question: &Question) -> String {
    let asked = print(&question.expr.normalized());
    format!("{MEMBER} IS NOT NULL AND ({asked})")
}

/// A world with only the final people and values of `drawn`, all at index `ALWAYS`. `None` if a
/// published tag has no values.
fn settled(drawn: &World) -> Option<World> {
    let last = LogIndex(SHAPE.last_index + 1);
    let mut world = World::new(Tz::UTC);
    for person in drawn.population(last) {
        world.add_person(person, ALWAYS);
    }
    for (number, (name, tag)) in (1..).zip(&drawn.tags) {
        let people = world.people.keys();
        let values = people.map(|person| (*person, drawn.value(name, *person, last)));
        let values: Vec<(OneId, Value)> = values.collect();
        if drawn.version(name, last).is_none() {
            continue;
        }
        if values.iter().all(|(_, value)| value.is_null()) {
            return None;
        }
        let own = Name::new(&format!("trait_{number}")).ok()?;
        world.add_tag(own.clone(), tag.kind);
        world.publish(&own, ALWAYS, values).ok()?;
    }
    Some(world)
}

fn row(values: Vec<(String, Kind)>) -> Row {
    let values = values.into_iter();
    let values = values.map(|(column, kind)| (column, Given { kind: Some(kind) }));
    Row {
        values: values.collect(),
    }
}

/// Converts a scalar value to its form in a write request; `None` for NULL.
fn given(value: &Value) -> Option<Kind> {
    Some(match value {
        Value::Null => return None,
        Value::Bool(truth) => Kind::BoolValue(*truth),
        Value::Int(number) => Kind::IntValue(i64::try_from(*number).ok()?),
        Value::Timestamp(micros) => Kind::TimestampUnixUs(*micros),
        other => Kind::TextValue(other.to_text()),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_cast_has_tags_of_every_kind_and_questions_about_them() {
        let cast = Cast::draw(7);
        let kinds: BTreeSet<String> = cast
            .tags()
            .map(|(_, _, kind)| kind.to_string().chars().take(4).collect())
            .collect();
        assert_eq!(kinds.len(), 8, "{kinds:?}");
        assert!(cast.rows().rows.len() > cast.world.people.len());
        let (questions, coverage) = cast.questions(7, Coverage::default());
        assert_eq!(coverage.asked, questions.len() as u64);
        let everybody = cast.world.people.len();
        let is_partial = |question: &Question| (1..everybody).contains(&question.members.len());
        assert!(questions.iter().any(is_partial));
    }
}
