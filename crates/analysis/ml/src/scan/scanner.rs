//! Merges the inputs of a scan by person, and passes each complete person to its task.

use tagma_core::{OneId, id::PeopleList, time::zone};

use super::{
    calendar::Calendar,
    input::{Input, InputQuery, Inputs, RowBatch},
    labels::KeyReader,
    request::{Membership, Scan},
    result::ScanResult,
    tasks::{Person, Visitor, visitor},
};
use crate::{Error, Result};

/// A scan in progress over one shard.
pub struct Scanner {
    inputs: Inputs,
    visitor: Box<dyn Visitor>,
    person: Option<OneId>,
    without: PeopleList,
    /// The number of `without` who precede the current person.
    passed: usize,
    result: ScanResult,
}

impl Scanner {
    /// Prepares a scan.
    ///
    /// # Errors
    /// If a table or column that the task reads is missing, or has another type.
    pub fn new(scan: Scan) -> Result<Self> {
        let zone = zone(&scan.zone).map_err(|_| Error::Input("the time zone is unknown"))?;
        let mut tables = scan.tables;
        tables.push(KeyReader::table());
        let mut inputs = Inputs::new(tables, scan.events, Calendar::new(zone));
        let visitor = visitor(scan.task, &mut inputs)?;
        inputs.expand_events()?;
        Ok(Self {
            visitor,
            inputs,
            person: scan.person,
            without: scan.without,
            passed: 0,
            result: ScanResult::default(),
        })
    }

    /// What to read for each input.
    pub fn queries(&self) -> Vec<InputQuery> {
        let inputs = self.inputs.all.iter();
        inputs.map(|input| input.query(self.person)).collect()
    }

    /// The input whose next batch is needed; `None` when all have ended.
    pub fn wanted(&self) -> Option<usize> {
        self.least_complete().map(|(_, input)| input)
    }

    fn least_complete(&self) -> Option<(i64, usize)> {
        let inputs = self.inputs.all.iter().enumerate();
        let open = inputs.filter_map(|(number, input)| Some((input.complete_before()?, number)));
        open.min()
    }

    /// Adds the next batch of the wanted input, or `None` at its end, and handles the people who
    /// are then complete.
    ///
    /// # Errors
    /// [`Error::Input`] for a batch with other columns; those of scoring.
    pub fn push(
        &mut self,
        batch: Option<RowBatch<'_>>,
        membership: &dyn Fn(OneId) -> Membership,
    ) -> Result<()> {
        let input = self.wanted().ok_or(Error::Input("all inputs have ended"))?;
        self.inputs.all[input].push(batch, &mut self.inputs.calendar)?;
        let end = self.least_complete().map_or(i64::MAX, |(oneid, _)| oneid);
        loop {
            let inputs = &mut self.inputs.all;
            let next = inputs.iter().map(Input::next_person).min();
            let Some(raw) = next.filter(|next| *next < end) else {
                return Ok(());
            };
            inputs.iter_mut().for_each(|input| input.advance(raw));
            let Some(oneid) = OneId::from_i64(raw) else {
                continue;
            };
            let without = self.without.as_slice();
            while without
                .get(self.passed)
                .is_some_and(|other| other.get() < raw)
            {
                self.passed += 1;
            }
            let member = membership(oneid);
            if member != Membership::Absent && without.get(self.passed) != Some(&oneid) {
                let person = Person {
                    oneid,
                    member,
                    inputs,
                };
                self.visitor.visit(&person, &mut self.result)?;
            }
        }
    }

    /// The result, after all inputs have ended.
    ///
    /// # Errors
    /// Those of scoring.
    pub fn finish(mut self) -> Result<ScanResult> {
        self.visitor.finish(&self.inputs.all, &mut self.result)?;
        Ok(self.result)
    }
}
