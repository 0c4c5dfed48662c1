//! Writes rows of the outcomes table exactly once, and reads those of given people.
//!
//! The rows go through the sequencer as those of one producer, together with the engine's position.
//! Opening the producer fences every earlier write, so the position that it returns is final.

use std::{sync::Arc, time::Duration};

use arrow::array::{
    ArrayRef, BooleanArray, Float64Array, Int64Array, RecordBatch, StringArray,
    TimestampMicrosecondArray,
};
use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, OneId, Term, Value,
    catalog::{Command, Outcome as LogOutcome},
    schema::ColumnType,
    sql_text::quoted,
};
use tagma_delivery::{Outcome, OutcomeRow};
use tagma_manual_tags::WritePosition;
use tokio::sync::Mutex;

use super::{
    people::PeopleReader,
    table_rows::ranges,
    values::{cell, malformed, oneids},
};
use crate::{
    backlog::until_stored,
    error::{Error, Result},
    proposal::propose,
    service::{Context, manual::write_own_rows},
};

/// How long a write waits for workers that cannot flush fast enough.
pub(super) const BACKPRESSURE_TIMEOUT: Duration = Duration::from_secs(30);

/// The maximum number of OneIDs that one query lists.
const PEOPLE_PER_QUERY: usize = 5_000;

/// The writer of the outcomes table during one term.
#[derive(Default)]
pub(super) struct OutcomeWriter {
    /// The position of the next write. `None` before the producer is opened, and while the outcome
    /// of a write is unknown.
    session: Mutex<Option<WritePosition>>,
}

impl OutcomeWriter {
    /// Fences all earlier writes, and returns the position of the last one that was committed.
    pub(super) async fn open(&self, context: &Context, term: Term) -> Result<String> {
        let mut session = self.session.lock().await;
        *session = None;
        let applied = propose(&context.raft, Command::OpenOutcomesWriter, None, Some(term)).await?;
        let LogOutcome::Producer {
            id,
            epoch,
            last_sequence,
            position,
        } = applied.outcome
        else {
            let message = "unexpected outcome of opening the outcomes writer";
            return Err(Error::new(ErrorKind::Internal, message));
        };
        *session = Some(WritePosition {
            producer: id,
            epoch,
            sequence: last_sequence + 1,
        });
        Ok(position)
    }

    /// Commits `rows` together with the delivery engine's `position`, and drops those of people who
    /// no longer exist. After an error, the writer must be opened again.
    pub(super) async fn write(
        &self,
        context: &Context,
        rows: &[OutcomeRow],
        position: &str,
    ) -> Result<()> {
        let mut slot = self.session.lock().await;
        let mut session = slot.take().ok_or_else(|| {
            let message = "the outcomes writer must be opened before it writes";
            Error::new(ErrorKind::Unavailable, message)
        })?;
        until_stored(&context.served, BACKPRESSURE_TIMEOUT).await?;
        context.store_outcome_labels().await?;
        let rows = of_existing_people(context, rows).await?;
        let table = context.catalog().outcomes_table_name().to_string();
        let people = rows.iter().map(|row| row.oneid).collect();
        let rows = record_batch(&rows)?;
        write_own_rows(context, session, table, &rows, people, Some(position)).await?;
        session.sequence += 1;
        *slot = Some(session);
        Ok(())
    }
}

/// The outcome rows of the ascending `people`, without `step`, `layer` and `value`.
pub(super) async fn read_outcomes(context: Context, people: &[OneId]) -> Result<Vec<OutcomeRow>> {
    let mut rows = Vec::new();
    let Some(name) = context.catalog().outcomes_table.clone() else {
        return Ok(rows);
    };
    let reader = PeopleReader::latest(context).await?;
    let table = reader.people_table(name.as_str())?;
    for people in people.chunks(PEOPLE_PER_QUERY) {
        let listed = Vec::from_iter(people.iter().map(OneId::to_string)).join(", ");
        let sql = format!(
            "SELECT oneid, ts, simulated, event, reason, delivery, campaign, channel, variant \
             FROM {} WHERE ({}) AND oneid IN ({listed})",
            quoted(&name),
            ranges(people)
        );
        let mut batches = reader.select(&table, &sql).await?;
        while let Some(batch) = batches.try_next().await? {
            for (row, oneid) in oneids(&batch)?.into_iter().enumerate() {
                rows.push(outcome_row(&batch, row, oneid)?);
            }
        }
    }
    Ok(rows)
}

fn outcome_row(batch: &RecordBatch, row: usize, oneid: OneId) -> Result<OutcomeRow> {
    let value = |column: usize| cell(batch.column(column), row);
    let text = |column: usize| {
        value(column).map(|value| match value {
            Value::Text(text) => text,
            _ => String::new(),
        })
    };
    let time = match value(1)? {
        Value::Timestamp(time) => time,
        _ => 0,
    };
    Ok(OutcomeRow {
        simulated: value(2)? == Value::Bool(true),
        reason: text(4)?,
        delivery: text(5)?,
        campaign: text(6)?,
        channel: text(7)?,
        variant: text(8)?,
        ..OutcomeRow::new(oneid, time, &text(3)?)
    })
}

/// The rows whose people still exist. Fails during the identity repair after an undo or a table
/// deletion, which removes people, so that no row is attached to a person who is removed between
/// this check and the commit.
async fn of_existing_people<'r>(
    context: &Context,
    rows: &'r [OutcomeRow],
) -> Result<Vec<&'r OutcomeRow>> {
    if !context.catalog().pending_undos.is_empty() {
        let message = "outcome rows wait until a load undo or table deletion has finished";
        return Err(Error::new(ErrorKind::Unavailable, message));
    }
    let people: Vec<_> = rows.iter().map(|row| row.oneid).collect();
    let reader = PeopleReader::latest(context.clone()).await?;
    let rows = rows.iter().zip(reader.survivors(&people).await?);
    Ok(rows.filter_map(|(row, now)| now.map(|_| row)).collect())
}

fn record_batch(rows: &[&OutcomeRow]) -> Result<RecordBatch> {
    let text = |value: fn(&OutcomeRow) -> &str| -> ArrayRef {
        let values = rows.iter().map(|row| value(row));
        let values = values.map(|text| (!text.is_empty()).then_some(text));
        Arc::new(values.collect::<StringArray>())
    };
    let times = TimestampMicrosecondArray::from_iter_values(rows.iter().map(|row| row.time));
    let times = times.with_data_type(tagma_cells::column_data_type(ColumnType::Timestamp));
    let simulated: Vec<bool> = rows.iter().map(|row| row.simulated).collect();
    let steps = rows.iter().map(|row| row.step.map(i64::from));
    let values = rows.iter().map(|row| row.value.filter(|v| v.is_finite()));
    let columns: [(&str, ArrayRef); 12] = [
        ("ts", Arc::new(times)),
        ("event", text(|row| &row.event)),
        ("outcome", text(message_outcome)),
        ("reason", text(|row| &row.reason)),
        ("delivery", text(|row| &row.delivery)),
        ("campaign", text(|row| &row.campaign)),
        ("step", Arc::new(steps.collect::<Int64Array>())),
        ("channel", text(|row| &row.channel)),
        ("variant", text(|row| &row.variant)),
        ("layer", text(|row| &row.layer)),
        ("simulated", Arc::new(BooleanArray::from(simulated))),
        ("value", Arc::new(values.collect::<Float64Array>())),
    ];
    RecordBatch::try_from_iter(columns).map_err(malformed)
}

/// The row's `event` if it is the outcome of a message, and otherwise empty, so that
/// `last(outcome)` skips other events.
fn message_outcome(row: &OutcomeRow) -> &str {
    let mut outcomes = Outcome::ALL.into_iter();
    if !row.delivery.is_empty() && outcomes.any(|outcome| outcome.name() == row.event) {
        &row.event
    } else {
        ""
    }
}
