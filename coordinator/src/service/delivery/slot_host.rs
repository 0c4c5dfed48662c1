//! The rows of slots in the outcomes table: the adapter behind `tagma_slots::Host`.

use arrow::array::RecordBatch;
use futures::{StreamExt, stream};
use tagma_core::{
    LogIndex, OneId, Value, catalog::Purpose, id::PeopleList, schema::Name, sql_text::quoted,
    time::print_timestamp,
};
use tagma_delivery::{GoalRow, OutcomeRow, QueuedOutcomes, spec::Goal};
use tagma_slots::{Host, Pages, SavedSlot, SlotRow};

use super::{
    event_goals::goal_has_revenue,
    leader_engine::LeaderEngine,
    people::{PeopleReader, column_values},
    table_rows::ranges,
    values::oneids,
};
use crate::{
    clock::now_micros,
    error::Result,
    service::{Context, read::refusals::refusing},
};

/// Reads and writes the outcome rows of slots, as the caller of its context. Only the leader
/// writes.
pub(in crate::service) struct SlotHost(pub(in crate::service) Context);

impl SlotHost {
    async fn rows(&self, condition: &str, since: i64) -> Result<Pages<SlotRow>> {
        let Some(name) = self.0.catalog().outcomes_table.clone() else {
            return Ok(stream::empty().boxed());
        };
        let reader = PeopleReader::latest(self.0.clone()).await?;
        let table = reader.people_table(name.as_str())?;
        let sql = format!(
            "SELECT oneid, ts, event, variant, layer FROM {} WHERE {condition} AND ts >= \
             TIMESTAMP '{}'",
            quoted(&name),
            print_timestamp(since)
        );
        let batches = reader.select(&table, &sql).await?;
        Ok(batches.map(|batch| slot_rows(&batch?)).boxed())
    }
}

fn slot_rows(batch: &RecordBatch) -> Result<Vec<SlotRow>> {
    let column = |number| column_values(std::slice::from_ref(batch), number);
    let text = |value: &Value| match value {
        Value::Text(text) => text.clone(),
        _ => String::new(),
    };
    let times = column(1)?;
    let [events, offers, decisions] = [column(2)?, column(3)?, column(4)?];
    let rows = oneids(batch)?.into_iter().enumerate();
    let rows = rows.map(|(row, oneid)| SlotRow {
        oneid,
        time: match times[row] {
            Value::Timestamp(time) => time,
            _ => 0,
        },
        event: text(&events[row]),
        offer: text(&offers[row]),
        decision: text(&decisions[row]),
    });
    Ok(rows.collect())
}

#[tagma_macros::async_impl]
impl Host for SlotHost {
    fn now(&self) -> i64 {
        now_micros()
    }

    fn has_slot(&self, name: &str) -> bool {
        self.0.catalog().records.contains_key(&SavedSlot::key(name))
    }

    async fn recordable(&self, people: &[OneId]) -> Result<Vec<Option<OneId>>> {
        let reader = PeopleReader::latest(self.0.clone()).await?;
        let current = reader.survivors(people).await?;
        let among = PeopleList::new(current.iter().flatten().copied());
        let refusals = refusing(&self.0, Purpose::Personalization, Some(&among)).await?;
        let agreeing = |person: Option<OneId>| person.filter(|one| !refusals.contains(*one));
        Ok(current.into_iter().map(agreeing).collect())
    }

    async fn queued(&self) -> Result<QueuedOutcomes> {
        let engine = LeaderEngine::get(&self.0).await?;
        Ok(engine.queued_outcomes()?)
    }

    async fn rows_of_people(&self, people: &[OneId], since: i64) -> Result<Pages<SlotRow>> {
        let listed = Vec::from_iter(people.iter().map(OneId::to_string)).join(", ");
        let condition = format!(
            "({}) AND oneid IN ({listed}) AND campaign LIKE 'slot:%'",
            ranges(people)
        );
        self.rows(&condition, since).await
    }

    async fn write(
        &self,
        rows: &[OutcomeRow],
        keys: &[u64],
        revision: Option<LogIndex>,
    ) -> Result<()> {
        let engine = LeaderEngine::get(&self.0).await?;
        Ok(engine.add_keyed_outcomes(rows, keys, revision).await?)
    }

    async fn rows_of_slot(&self, source: &str, since: i64) -> Result<Pages<SlotRow>> {
        let condition = format!("campaign = '{source}'");
        self.rows(&condition, since).await
    }

    async fn goal_rows(&self, goal: &Goal, from: i64, until: i64) -> Result<Pages<GoalRow>> {
        let reader = PeopleReader::latest(self.0.clone()).await?;
        reader.goal_rows(goal, from, until).await
    }

    async fn has_revenue(&self, goal: &Goal) -> Result<bool> {
        goal_has_revenue(&self.0, goal).await
    }

    fn outcomes_table(&self) -> Name {
        self.0.catalog().outcomes_table_name()
    }
}
