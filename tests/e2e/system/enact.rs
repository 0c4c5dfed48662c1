//! Carrying out the steps of a history, and checking what Tagma says about each.

use anyhow::{Context, Result, ensure};
use serde_json::Value as Json;
use tagma_core::schema::Name;
use tagma_core::{LogIndex, OneId};
use tagma_proto::pb::ingest::v1::{WriteRequest, WriteResponse};
use tagma_tests::generate::history::{Change, KnownBy, Listed, Row, Step, Table, Way};
use tagma_tests::harness::wait_until;

use super::site::{Producer, Site};
use super::{csv, encode};

impl Site<'_> {
    /// Carries out one step.
    pub(super) fn enact(&mut self, step: &Step) -> Result<()> {
        let told = || format!("change {}", step.first);
        let indexes = self.entries_of(step).with_context(told)?;
        self.moments.add(step, &indexes)
    }

    /// The index of the log that each change of the step became.
    fn entries_of(&mut self, step: &Step) -> Result<Vec<u64>> {
        Ok(match &step.change {
            Change::Define(text) => vec![self.line.apply(text)?],
            Change::GoLive(tags) => vec![self.stretch(|site| site.go_live(tags))?],
            Change::Load { table, way, writes } => self.load(step, *table, *way, writes)?,
            Change::Run { tags, as_of } => {
                let names = tags.iter().map(ToString::to_string).collect();
                vec![self.line.run(names, as_of.0)?]
            }
            Change::Keep {
                list,
                entries,
                is_new,
            } => vec![self.keep(list.as_str(), entries, *is_new)?],
            Change::Merge { loser, survivor } => {
                vec![self.stretch(|site| site.merge(*loser, *survivor))?]
            }
            Change::Unmerge(loser) => vec![self.stretch(|site| site.unmerge(*loser))?],
            Change::Undo(load) => vec![self.stretch(|site| site.undo(*load))?],
            Change::Delete(name) => vec![self.line.delete_segment(name.as_str())?],
            Change::RollBack(name) => vec![self.line.roll_back(name.as_str())?],
        })
    }

    fn keep(&self, list: &str, entries: &Listed, is_new: bool) -> Result<u64> {
        let verb = if is_new { "create" } else { "replace" };
        let entries = entries.entries();
        let mut arguments = vec!["list", verb, list];
        arguments.extend(entries.iter().map(String::as_str));
        let answer = self.client.ask(&arguments)?;
        ensure!(answer["rejected"] == 0, "{answer}");
        answer["index"].as_u64().context("no index")
    }

    /// Carries out what takes several entries: the index of the one that ends it.
    fn stretch(&mut self, carry_out: impl FnOnce(&mut Self) -> Result<u64>) -> Result<u64> {
        let before = self.served()?;
        let end = carry_out(self)?;
        self.moments.stretch(before, end);
        Ok(end)
    }

    /// Waits until every live tag has its first version: the index of the last of them.
    fn go_live(&self, tags: &[Name]) -> Result<u64> {
        let client = &self.client;
        let mut last = 0;
        for tag in tags {
            let published = wait_until("a live tag is run by itself", || {
                let shown = client.ask(&["tag", "show", tag.as_str()])?;
                let index = shown["tag"]["newest"]["index"].as_u64();
                Ok(index.ok_or_else(|| shown.to_string()))
            });
            last = last.max(published?);
        }
        Ok(last)
    }

    fn merge(&mut self, loser: OneId, survivor: OneId) -> Result<u64> {
        // At older indexes the loser is somebody still, who has to be known.
        self.learn_people()?;
        let [one, other] = [loser, survivor].map(customer);
        let merged = self.client.ask(&["identity", "merge", &one, &other])?;
        let found = [&merged["loser"], &merged["survivor"]].map(Json::as_i64);
        let expected = [loser, survivor].map(|person| self.people.id(person));
        ensure!(found == expected, "{merged}, not {expected:?}");
        merged["landed_index"].as_u64().context("no index")
    }

    fn unmerge(&self, loser: OneId) -> Result<u64> {
        let name = customer(loser);
        let parted = self.client.ask(&["identity", "unmerge", &name])?;
        let expected = self.people.id(loser);
        ensure!(parted["oneid"].as_i64() == expected, "{parted}");
        parted["landed_index"].as_u64().context("no index")
    }

    /// Undoes the file that was loaded by a change: nobody is somebody else by that.
    fn undo(&self, load: LogIndex) -> Result<u64> {
        let index = self.moments.end_of(load).context("no such load")?;
        let client = &self.client;
        let listed = client.ask(&["load", "list"])?;
        let mut loads = listed["loads"].as_array().into_iter().flatten();
        let load = loads.find(|load| load["last_index"].as_u64() == Some(index));
        let id = load.context("the load is not listed")?["id"].to_string();
        let undone = client.ask(&["load", "undo", &id])?;
        for changed in ["people_gone", "people_parted", "identifiers"] {
            ensure!(undone[changed] == 0, "{undone}");
        }
        undone["index"].as_u64().context("no index")
    }

    fn load(
        &mut self,
        step: &Step,
        table: usize,
        way: Way,
        writes: &[Vec<Row>],
    ) -> Result<Vec<u64>> {
        let declared = &self.history.tables[table];
        let answers = match way {
            Way::Parquet | Way::Csv => vec![self.load_file(step, declared, way, writes)?],
            Way::AtOnce => {
                let requests = self.requests(table, writes)?;
                self.line.write(&requests)?
            }
            Way::OneByOne => {
                let mut answers = Vec::new();
                for request in self.requests(table, writes)? {
                    answers.extend(self.line.write(&[request])?);
                }
                answers
            }
        };
        ensure!(answers.len() == writes.len(), "{} answers", answers.len());
        let changes = (step.first.0..).map(LogIndex);
        for ((rows, answer), change) in writes.iter().zip(&answers).zip(changes) {
            self.check_answer(rows, answer, change)?;
        }
        Ok(answers.iter().map(|answer| answer.log_index).collect())
    }

    fn check_answer(&self, rows: &[Row], answer: &WriteResponse, change: LogIndex) -> Result<()> {
        let counts = rows.iter().filter(|row| row.known_by != KnownBy::Nobody);
        let taken = counts.count() as u64;
        let people = self.history.world.people.values();
        let created = people.filter(|life| life.from == change).count() as u64;
        let expected = (taken, rows.len() as u64 - taken, created);
        let found = (answer.rows, answer.rejected, answer.created);
        ensure!(
            found == expected,
            "(rows, rejected, created) of change {change}: {found:?}, not {expected:?}"
        );
        Ok(())
    }

    fn requests(&mut self, table: usize, writes: &[Vec<Row>]) -> Result<Vec<WriteRequest>> {
        let declared = &self.history.tables[table];
        let producer = match self.producers.get(&table) {
            Some(producer) => *producer,
            None => {
                let opened = self.line.open_producer(declared.name)?;
                Producer {
                    number: opened.producer,
                    epoch: opened.epoch,
                    sequence: opened.last_sequence,
                }
            }
        };
        let mut requests = Vec::new();
        for (sequence, rows) in (producer.sequence + 1..).zip(writes) {
            let rows_ipc = encode::stream(&encode::batch(declared, rows)?)?;
            requests.push(WriteRequest {
                producer: producer.number,
                epoch: producer.epoch,
                sequence,
                table: declared.name.to_owned(),
                rows_ipc: rows_ipc.into(),
                first_row: 1,
                ..WriteRequest::default()
            });
        }
        let sequence = producer.sequence + writes.len() as u64;
        self.producers.insert(
            table,
            Producer {
                sequence,
                ..producer
            },
        );
        Ok(requests)
    }

    fn load_file(
        &self,
        step: &Step,
        table: &Table,
        way: Way,
        writes: &[Vec<Row>],
    ) -> Result<WriteResponse> {
        let rows = writes.concat();
        let ending = if way == Way::Csv { "csv" } else { "parquet" };
        let name = format!("change-{}.{ending}", step.first);
        let path = self.folder.join(name);
        match way {
            Way::Csv => csv::write(table, &rows, &path)?,
            _ => encode::parquet(&encode::batch(table, &rows)?, &path)?,
        }
        let path = path.to_string_lossy();
        let arguments = [
            "load",
            &path,
            "--table",
            table.name,
            "--null-value",
            csv::NULL,
            // Spaces around the generated texts are part of them.
            "--no-detect",
        ];
        let answer = self.client.load_even_if_rejected(&arguments)?;
        let report = &answer["loads"][0];
        let number = |field: &str| {
            let number = report.get(field).and_then(Json::as_u64);
            number.with_context(|| format!("no `{field}` in {answer}"))
        };
        Ok(WriteResponse {
            log_index: number("index")?,
            rows: number("rows")?,
            rejected: number("rejected")?,
            created: number("created")?,
            ..WriteResponse::default()
        })
    }
}

/// A person by its own customer number.
fn customer(person: OneId) -> String {
    format!("crm:c{}", person.ordinal())
}
