//! Reads tags, conditions and addresses of many people at one snapshot.
//!
//! A read takes one call per shard for all tags, and one more for each condition and address. Its
//! memory is proportional to the people in it, so a scan reads a window of people at a time.

use std::sync::Arc;

use arrow::array::RecordBatch;
use futures::{
    StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use tagma_core::{
    OneId, Value,
    id::PeopleList,
    segment::{Bound, Expr, ExpressionInput, Predicate},
};
use tagma_delivery::{Field, Person, READ_PEOPLE_MAX};
use tagma_sql::from_ipc;

use super::{
    addresses::AddressSource,
    values::{malformed, oneids},
};
use crate::{
    error::{Error, Result},
    query::{Question, people_of},
    service::{
        Context,
        read::{
            point::{ReadPoint, ReadRequest},
            selections,
        },
    },
};

/// The maximum number of shards that one read queries concurrently.
const SHARD_CONCURRENCY: usize = 4;

/// A snapshot, as one caller sees it.
#[derive(Clone)]
pub(super) struct PeopleReader {
    pub(super) context: Context,
    pub(super) point: ReadPoint,
}

/// A bound segment expression, and the tags and identifiers to return with each member.
pub(super) struct MemberQuery {
    bound: Bound,
    slots: Vec<u32>,
    identifier_types: Vec<String>,
}

/// Reads fields of people at a snapshot, at which the fields have been validated.
struct FieldReader {
    reader: PeopleReader,
    unrestricted: PeopleReader,
    /// A query for all people in the row scope, which returns the tags among the fields.
    tags: MemberQuery,
    sources: Vec<FieldSource>,
}

enum FieldSource {
    /// This column of the result of [`FieldReader::tags`].
    Tag(usize),
    Condition(MemberQuery),
    Address(AddressSource),
}

impl PeopleReader {
    /// A snapshot that includes everything that this coordinator has applied.
    pub(super) async fn latest(context: Context) -> Result<Self> {
        let read = ReadRequest::at_least(context.catalog().applied);
        Self::at(context, &read).await
    }

    pub(super) async fn at(context: Context, read: &ReadRequest) -> Result<Self> {
        let point = ReadPoint::resolve(&context, read).await?;
        Ok(Self { context, point })
    }

    /// The same snapshot without the limits of the caller's clearance and row scope.
    pub(super) async fn unrestricted(&self) -> Result<Self> {
        let read = ReadRequest::at_moment(self.point.index, self.point.as_of);
        Self::at(self.context.unrestricted(), &read).await
    }

    /// Binds a segment expression, the tags to return, and the identifier types to return after
    /// them.
    pub(super) fn query(
        &self,
        expr: &Expr,
        tags: &[String],
        identifier_types: &[String],
    ) -> Result<MemberQuery> {
        let mut bound = self.point.bind_saved(&[expr])?;
        Ok(MemberQuery {
            slots: self.point.add_tags(&mut bound, tags)?,
            identifier_types: identifier_types.to_vec(),
            bound,
        })
    }

    /// The members of an expression in ascending order, in windows of about [`READ_PEOPLE_MAX`].
    pub(super) async fn windows(
        &self,
        expr: &Expr,
    ) -> Result<BoxStream<'static, Result<Vec<OneId>>>> {
        let bound = self.point.bind_saved(&[expr])?;
        let question = selections::question(&self.context, &self.point, &bound).await?;
        let router = &self.context.router;
        let parts = router.members(question, Vec::new(), Vec::new(), None);
        let state = (parts.fuse(), Vec::new());
        let windows = stream::try_unfold(state, |(mut parts, mut window)| async move {
            while window.len() < READ_PEOPLE_MAX
                && let Some(part) = parts.try_next().await?
            {
                window.extend(people_of(&part)?);
            }
            let rest = window.split_off(window.len().min(READ_PEOPLE_MAX));
            Ok::<_, Error>((!window.is_empty()).then_some((window, (parts, rest))))
        });
        Ok(windows.boxed())
    }

    /// The result of a query for those of the ascending `people` who are members, in their order.
    pub(super) async fn among(
        &self,
        query: &MemberQuery,
        people: &[OneId],
    ) -> Result<Vec<RecordBatch>> {
        let mut shards = Vec::new();
        for people in people.chunk_by(|a, b| a.shard() == b.shard()) {
            if self.point.catalog.shards.contains_key(&people[0].shard()) {
                let question = self.question(query, people).await?;
                let router = &self.context.router;
                let (slots, types) = (query.slots.clone(), query.identifier_types.clone());
                let parts = router.shard_members(question, slots, types, people[0]);
                shards.push(parts.try_collect::<Vec<_>>());
            }
        }
        let parts = stream::iter(shards).buffered(SHARD_CONCURRENCY).boxed();
        let parts = parts.try_concat().await?.into_iter();
        parts
            .map(|part| from_ipc(part).map_err(malformed))
            .collect()
    }

    async fn question(&self, query: &MemberQuery, people: &[OneId]) -> Result<Question> {
        let mut sets = vec![Predicate::People(PeopleList::new(people.iter().copied()))];
        sets.extend(query.bound.predicates.iter().cloned());
        let bound = query.bound.asking(vec![Predicate::And(sets)]);
        selections::question(&self.context, &self.point, &bound).await
    }

    /// The ascending members of a query among the ascending `people`.
    async fn members_among(&self, query: &MemberQuery, people: &[OneId]) -> Result<Vec<OneId>> {
        all_oneids(&self.among(query, people).await?)
    }

    /// The person that each OneID resolves to at the snapshot, and those people sorted and
    /// distinct.
    pub(super) async fn resolve(&self, people: &[OneId]) -> Result<(Vec<OneId>, Vec<OneId>)> {
        let (directory, index) = (&self.context.directory, self.point.index);
        directory.reached_soon(index).await?;
        let map = directory.snapshot();
        let alias = |person: &OneId| map.forest().alias_at(*person, index);
        let resolved: Vec<OneId> = people.iter().map(alias).collect();
        let mut distinct = resolved.clone();
        distinct.sort_unstable();
        distinct.dedup();
        Ok((resolved, distinct))
    }

    /// The person that each OneID resolves to; `None` if they are gone or outside the row scope.
    pub(super) async fn survivors(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>> {
        let (resolved, distinct) = self.resolve(people).await?;
        let query = self.query(&Expr::All, &[], &[])?;
        let alive = self.members_among(&query, &distinct).await?;
        let if_alive = |person| alive.binary_search(&person).ok().map(|_| person);
        Ok(resolved.into_iter().map(if_alive).collect())
    }

    /// As [`PeopleReader::survivors`], with the values of fields.
    pub(super) async fn read(
        self,
        people: &[OneId],
        fields: &[Field],
    ) -> Result<Vec<Option<Person>>> {
        let (resolved, distinct) = self.resolve(people).await?;
        let reader = FieldReader::new(self, fields).await?;
        let found = reader.read(&distinct).await?;
        if found.iter().map(|person| &person.oneid).eq(&resolved) {
            return Ok(found.into_iter().map(Some).collect());
        }
        let person = |oneid: &OneId| {
            let position = found.binary_search_by_key(oneid, |person| person.oneid);
            position.ok().map(|position| found[position].clone())
        };
        Ok(resolved.iter().map(person).collect())
    }

    /// The members of an expression in ascending order, with the values of fields.
    pub(super) async fn scan(
        self,
        expr: &str,
        fields: &[Field],
    ) -> Result<BoxStream<'static, Result<Vec<Person>>>> {
        let windows = self.windows(&parsed(expr)?).await?;
        if fields.is_empty() {
            let bare = |oneid| Person {
                oneid,
                values: Vec::new(),
            };
            let pages = windows.map_ok(move |people| people.into_iter().map(bare).collect());
            return Ok(pages.boxed());
        }
        let reader = Arc::new(FieldReader::new(self, fields).await?);
        let pages = windows.and_then(move |people| {
            let reader = Arc::clone(&reader);
            async move { reader.read(&people).await }
        });
        Ok(pages.boxed())
    }
}

impl FieldReader {
    async fn new(reader: PeopleReader, fields: &[Field]) -> Result<Self> {
        let unrestricted = reader.unrestricted().await?;
        let (mut tags, mut sources) = (Vec::new(), Vec::new());
        for field in fields {
            sources.push(match field {
                Field::Tag(name) => {
                    tags.push(name.clone());
                    FieldSource::Tag(tags.len())
                }
                Field::Condition(expr) => {
                    FieldSource::Condition(reader.query(&parsed(expr)?, &[], &[])?)
                }
                Field::Address(name) => {
                    FieldSource::Address(AddressSource::newest(&unrestricted, name)?)
                }
                Field::AllAddresses(name) => {
                    FieldSource::Address(AddressSource::all(&unrestricted, name)?)
                }
            });
        }
        Ok(Self {
            tags: reader.query(&Expr::All, &tags, &[])?,
            reader,
            unrestricted,
            sources,
        })
    }

    /// Those of the ascending `people` who exist and are in the row scope.
    async fn read(&self, people: &[OneId]) -> Result<Vec<Person>> {
        let tags = self.reader.among(&self.tags, people).await?;
        let people = all_oneids(&tags)?;
        let blank = |oneid: &OneId| Person {
            oneid: *oneid,
            values: Vec::with_capacity(self.sources.len()),
        };
        let mut found: Vec<Person> = people.iter().map(blank).collect();
        for source in &self.sources {
            let values = match source {
                FieldSource::Tag(column) => column_values(&tags, *column)?,
                FieldSource::Condition(query) => {
                    let members = self.reader.members_among(query, &people).await?;
                    let is_member = |one| Value::Bool(members.binary_search(one).is_ok());
                    people.iter().map(is_member).collect()
                }
                FieldSource::Address(source) => source.read(&self.unrestricted, &people).await?,
            };
            for (person, value) in found.iter_mut().zip(values) {
                person.values.push(value);
            }
        }
        Ok(found)
    }
}

pub(super) fn parsed(expr: &str) -> Result<Expr> {
    ExpressionInput::Text(expr.to_owned()).read()
}

fn all_oneids(batches: &[RecordBatch]) -> Result<Vec<OneId>> {
    let mut people = Vec::new();
    for batch in batches {
        people.extend(oneids(batch)?);
    }
    Ok(people)
}

/// One column of consecutive batches.
pub(super) fn column_values(batches: &[RecordBatch], column: usize) -> Result<Vec<Value>> {
    tagma_sql::values::column_values(batches, column).map_err(malformed)
}
