//! Compares a server with the oracle, which is told only about the people and rows that remain.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Cursor,
};

use anyhow::{Context, Result, ensure};
use arrow::{array::AsArray, datatypes::Int64Type, ipc::reader::StreamReader};
use tagma_core::{
    AsOf, LogIndex, OneId, Value,
    schema::{Name, TableKind, TagKind},
    segment::print,
    time::MICROS_PER_DAY,
};
use tagma_proto::{
    channel::connect,
    pb::segment::v1::{
        CountRequest, MembersRequest, ReadAt, segment_service_client::SegmentServiceClient,
    },
};
use tagma_tests::{
    generate::{Coverage, Generator, Question},
    harness::Client,
    oracle::{Table, TableRow, World},
};

/// The only index of the oracle's world: erasure and expiry leave no other state to compare.
const MOMENT: LogIndex = LogIndex(1);

/// The random expressions of one comparison, and their depth.
const QUESTIONS: usize = 60;
const DEPTH: usize = 3;

/// The prefix of tags and columns that only the oracle has.
const PLACEHOLDER: &str = "placeholder_";

/// What a server must have at one of its indexes.
pub(super) struct Remaining {
    client: Client,
    index: u64,
    /// By the value of their `member` identifier.
    people: BTreeMap<String, OneId>,
    world: World,
}

fn name(text: &str) -> Name {
    Name::new(text).expect("a valid name")
}

/// The generator needs a tag and a column of each kind. Expressions that read these are skipped.
fn placeholders() -> impl Iterator<Item = (Name, TagKind)> {
    use TagKind::{Bool, Date, Int, Set, Text, Timestamp};
    let kinds = [Bool, Int, Text, Set, Date, Timestamp].into_iter();
    kinds
        .enumerate()
        .map(|(number, kind)| (name(&format!("{PLACEHOLDER}{number}")), kind))
}

impl Remaining {
    /// Exactly one person for each of `members`. Only their OneIDs are taken from the server.
    pub(super) fn new(client: &Client, index: u64, members: BTreeSet<String>) -> Result<Self> {
        let directory = tempfile::tempdir()?;
        let (path, at) = (directory.path().join("members.csv"), index.to_string());
        let export = ["members", "TRUE", "--identifiers=member", "--overwrite"];
        client.until_done(
            &[
                &export[..],
                &["--at", &at, "--out", &path.to_string_lossy()],
            ]
            .concat(),
        )?;
        let (mut people, mut world) = (BTreeMap::new(), World::new(chrono_tz::UTC));
        for line in std::fs::read_to_string(path)?.lines().skip(1) {
            let (oneid, member) = line.split_once(',').context("no identifier")?;
            let oneid = OneId::from_i64(oneid.parse()?).context("no OneID")?;
            people.insert(member.to_owned(), oneid);
            world.add_person(oneid, MOMENT);
        }
        placeholders().for_each(|(tag, kind)| world.add_tag(tag, kind));
        ensure!(people.keys().eq(&members), "other members: {people:?}");
        ensure!(world.people.len() == members.len(), "merged: {people:?}");
        Ok(Self {
            client: client.clone(),
            index,
            people,
            world,
        })
    }

    /// Adds a table, with each row's member. Its first column is its key, the first timestamp its
    /// time, and the first text its event, as far as its kind has these.
    pub(super) fn table(
        &mut self,
        (table, kind): (&str, TableKind),
        columns: &[(&str, TagKind)],
        rows: Vec<(String, Vec<Value>)>,
    ) {
        let first = |kind| {
            columns
                .iter()
                .find(|one| one.1 == kind)
                .map(|one| name(one.0))
        };
        let rows = rows.into_iter().map(|(member, values)| TableRow {
            person: Some(self.people[&member]),
            index: MOMENT,
            until: None,
            values: [values, vec![Value::Null; placeholders().count()]].concat(),
        });
        let named = columns.iter().map(|one| (name(one.0), one.1));
        let key = columns.iter().take(usize::from(kind.has_key()));
        let rows = Table {
            kind,
            columns: named.chain(placeholders()).collect(),
            time: first(TagKind::Timestamp),
            event: first(TagKind::Text).filter(|_| kind == TableKind::Events),
            key: key.map(|one| name(one.0)).collect(),
            version: None,
            rows: rows.collect(),
        };
        self.world.tables.insert(name(table), rows);
    }

    /// Adds a tag with the values of members.
    pub(super) fn tag(&mut self, tag: &str, kind: TagKind, values: Vec<(String, Value)>) {
        let values = values.into_iter();
        let values = values.map(|(member, value)| (self.people[&member], value));
        self.world.add_tag(name(tag), kind);
        let published = self.world.publish(&name(tag), MOMENT, values);
        published.expect("the tag was just added");
    }

    /// Adds a static list.
    pub(super) fn list(&mut self, list: &str, members: &[&str]) {
        let people = members.iter().map(|member| self.people[*member]).collect();
        self.world.keep_list(name(list), MOMENT, Some(people));
    }

    /// Compares the population, and the count and members of random expressions.
    pub(super) fn check(&self, seed: u64) -> Result<()> {
        let mut generator = Generator::new(&self.world, seed, Coverage::default());
        let questions = std::iter::repeat_with(|| generator.question_at(MOMENT, DEPTH));
        // The oracle is not told about earlier versions.
        let questions = questions.filter(|one| one.expr.tag_versions().is_empty());
        let questions = questions.filter(|one| !print(&one.expr).contains(PLACEHOLDER));
        let questions = questions.filter_map(|one| self.with_current_tags(one));
        let runtime = tokio::runtime::Runtime::new()?;
        for question in questions.take(QUESTIONS) {
            let compared = runtime.block_on(self.compare(&question));
            compared.with_context(|| format!("seed {seed}: {}", print(&question.expr)))?;
        }
        Ok(())
    }

    /// Moves a question that reads tags to a future day, which reads their current values.
    fn with_current_tags(&self, mut question: Question) -> Option<Question> {
        if !question.expr.tags().is_empty() {
            let expr = &question.expr;
            let zone = question.zone;
            question.as_of = AsOf(question.as_of.0 + 40 * 365 * MICROS_PER_DAY);
            self.world.audit(expr, MOMENT, question.as_of, zone).ok()?;
            question.members = self
                .world
                .evaluate(expr, MOMENT, question.as_of, zone)
                .ok()?;
        }
        Some(question)
    }

    async fn compare(&self, question: &Question) -> Result<()> {
        let endpoint = self.client.endpoint().split(',').next();
        let mut service = SegmentServiceClient::new(connect(endpoint.context("no endpoint")?)?);
        let expression = print(&question.expr.normalized());
        let at = Some(ReadAt {
            log_index: Some(self.index),
            as_of_unix_us: Some(question.as_of.0),
            timezone: question.zone.name().to_owned(),
            ..ReadAt::default()
        });
        let request = CountRequest {
            expression: Some(expression.clone().into()),
            at: at.clone(),
            ..CountRequest::default()
        };
        let counted = service.count(request).await?.into_inner();
        let found = (counted.count, counted.population);
        let expected = (question.members.len() as u64, self.people.len() as u64);
        ensure!(found == expected, "{found:?}, not {expected:?}");
        let request = MembersRequest {
            expression: Some(expression.into()),
            at,
            ..MembersRequest::default()
        };
        let (mut parts, mut found) = (service.members(request).await?.into_inner(), Vec::new());
        while let Some(part) = parts.message().await? {
            if !part.members_ipc.is_empty() {
                for batch in StreamReader::try_new(Cursor::new(&part.members_ipc), None)? {
                    found.extend_from_slice(batch?["oneid"].as_primitive::<Int64Type>().values());
                }
            }
        }
        let expected = Vec::from_iter(question.members.iter().map(|oneid| oneid.get()));
        ensure!(found == expected, "{found:?}, not {expected:?}");
        Ok(())
    }
}
