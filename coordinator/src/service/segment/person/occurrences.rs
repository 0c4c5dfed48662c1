//! One person's lines of business events, grouped into the occurrences that a timeline shows.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt;
use tagma_core::{
    ErrorKind, Value,
    business_event::{
        Branch, BusinessEvent, EventSource,
        columns::{AMOUNT, CLASS, IS_ADJUSTMENT, IS_COUNTED, REFUND, STATUS, TS},
    },
    number::Decimal,
    schema::{Column, Name},
    time::print_date,
};
use tagma_sql::person_rows::RowPosition;

use super::event_reader::{
    EventReader, add_stored, amount_in, key_in, position_of, text_in, time_in,
};
use crate::{
    error::{Error, Result},
    service::read::order_queries::stored_form,
};

/// The maximum number of a person's lines of one business event that are grouped. With more, as in
/// an account for all walk-in sales, they are shown as plain rows.
const LINES_MAX: usize = 10_000;

/// The lines of a business event that share a source and a key, whether they count or not.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Occurrence {
    pub(crate) event: Name,
    pub(crate) table: Name,
    /// The parts of the occurrence's key; empty if a part is missing.
    pub(crate) key: Vec<String>,
    pub(crate) is_refund: bool,
    /// The date of the earliest line, if the source has dates rather than timestamps.
    pub(crate) date: Option<String>,
    /// The sum of the counted lines' amounts.
    pub(crate) amount: Option<Decimal>,
    /// The sum of the counted lines' refunds.
    pub(crate) refund: Option<Decimal>,
    /// The lines, oldest first.
    pub(crate) lines: Vec<OccurrenceLine>,
}

/// One line of an occurrence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OccurrenceLine {
    pub(crate) status: Option<String>,
    pub(crate) class: String,
    pub(crate) is_counted: bool,
    pub(crate) amount: Option<Decimal>,
    pub(crate) refund: Option<Decimal>,
    /// The line's properties as (name, value), without NULLs. An adjustment line has
    /// `is_adjustment`.
    pub(crate) properties: Vec<(String, String)>,
}

/// All occurrences of a person, and the stored rows that they replace in a timeline.
#[derive(Default)]
pub(super) struct Occurrences {
    /// The occurrences, by the position of their earliest line.
    pub(super) by_position: BTreeMap<RowPosition, Occurrence>,
    /// The `_seq` of every row that belongs to an occurrence.
    pub(super) rows: BTreeSet<i64>,
    /// The tables in which every row belongs to an occurrence.
    pub(super) whole_tables: BTreeSet<Name>,
}

impl Occurrences {
    /// Reads the person's business events that have a key or an amount. A row that several events
    /// read belongs to the first.
    pub(super) async fn read(reader: EventReader<'_>) -> Result<Self> {
        let mut found = Self::default();
        for event in reader.events() {
            if !event.has_key() && !event.has_amount() {
                continue;
            }
            let mut columns = vec![TS, STATUS, CLASS, IS_COUNTED];
            if event.has_amount() {
                columns.extend([AMOUNT, REFUND]);
            }
            columns.extend(event.properties().into_iter().map(Name::as_str));
            if event.has_lines() {
                columns.push(IS_ADJUSTMENT);
            }
            let expansion = reader.all_lines(event, &columns)?;
            let mut branches = Vec::new();
            for branch in expansion.branches {
                branches.push(read_lines(&reader, event, branch, expansion.columns.clone()).await?);
            }
            if branches.iter().map(Vec::len).sum::<usize>() > LINES_MAX {
                continue;
            }
            reader.note_shown(event);
            for lines in branches {
                found.add(lines)?;
            }
            found.add_order_rows(&reader, event).await?;
            for part in event.parts().filter(|part| part.filter.is_none()) {
                found.whole_tables.insert(part.table.clone());
                let all_lines = part.lines.as_ref().filter(|lines| lines.filter.is_none());
                let child = all_lines.and_then(|lines| lines.table.clone());
                found.whole_tables.extend(child);
            }
        }
        Ok(found)
    }

    /// Adds the rows that belong to an order although they are not its lines: the parent row, and
    /// rows that repeat its total. A source without a filter is covered by `whole_tables` instead.
    async fn add_order_rows(
        &mut self,
        reader: &EventReader<'_>,
        event: &BusinessEvent,
    ) -> Result<()> {
        let has_other_rows = |source: &EventSource| source.filter.is_some() && source.has_orders();
        if !event.sources.iter().any(has_other_rows) {
            return Ok(());
        }
        let point = reader.point;
        let stored = stored_form(event, &point.catalog.event_scope(point.index));
        let expansion = reader.all_lines(&stored, &[TS])?;
        for branch in &expansion.branches {
            if branch.is_refund || !has_other_rows(&event.sources[branch.source_number]) {
                continue;
            }
            let mut batches = reader.lines(branch, &expansion.columns).await?;
            while let Some(rows) = batches.try_next().await? {
                for row in &rows {
                    self.rows.insert(sequence_in(row)?);
                }
            }
        }
        Ok(())
    }

    /// Groups the lines of one branch, each of which is given as an occurrence of its own.
    fn add(&mut self, mut lines: Vec<(RowPosition, Occurrence)>) -> Result<()> {
        // Filter before adding to `rows`: an adjustment line and the elements of an array share the
        // `_seq` of their order's row.
        lines.retain(|(position, _)| !self.rows.contains(&position.sequence));
        let sequences = lines.iter().map(|(position, _)| position.sequence);
        self.rows.extend(sequences);
        lines.sort_by_key(|(position, _)| (position.at.is_none(), *position));
        let mut starts = BTreeMap::new();
        for (mut position, line) in lines {
            if !line.key.is_empty() {
                // An order can be refunded several times, so refunds are also grouped by time.
                let refunded_at = position.at.filter(|_| line.is_refund);
                position = *starts
                    .entry((line.key.clone(), refunded_at))
                    .or_insert(position);
            }
            let Some(known) = self.by_position.get_mut(&position) else {
                self.by_position.insert(position, line);
                continue;
            };
            known.amount = sum(known.amount, line.amount)?;
            known.refund = sum(known.refund, line.refund)?;
            known.lines.extend(line.lines);
        }
        Ok(())
    }
}

/// Reads the person's lines of a branch, each as an occurrence of its own. Stops once it has more
/// than [`LINES_MAX`] lines.
async fn read_lines(
    reader: &EventReader<'_>,
    event: &BusinessEvent,
    mut branch: Branch,
    mut columns: Vec<Column>,
) -> Result<Vec<(RowPosition, Occurrence)>> {
    // The view converts the time and the key, so they are also read as they are stored.
    let time = [branch.time.clone()];
    let stored_time = add_stored(&mut branch, &mut columns, &time).start;
    let key = branch.occurrence.clone();
    let key = add_stored(&mut branch, &mut columns, &key);
    let mut batches = reader.lines(&branch, &columns).await?;
    let mut rows = Vec::new();
    while rows.len() <= LINES_MAX
        && let Some(batch) = batches.try_next().await?
    {
        rows.extend(batch);
    }

    let place = |name: &str| position_of(&columns, name);
    let properties = event.properties();
    let has_own_flag = event.has_property(IS_ADJUSTMENT);
    let source = &event.sources[branch.source_number];
    let part = source.refund_table().filter(|_| branch.is_refund);
    let mut lines = Vec::new();
    for row in &rows {
        let text = |name: &str| text_in(row, place(name)?);
        let number = |name: &str| amount_in(row, place(name)?);
        let values = properties
            .iter()
            .filter_map(|name| Some((name.to_string(), text(name.as_str())?)));
        let adjustment = text(IS_ADJUSTMENT).filter(|flag| flag == "true" && !has_own_flag);
        let adjustment = adjustment.map(|flag| (IS_ADJUSTMENT.to_owned(), flag));
        let line = OccurrenceLine {
            status: text(STATUS),
            class: text(CLASS).unwrap_or_default(),
            is_counted: text(IS_COUNTED).as_deref() == Some("true"),
            amount: number(AMOUNT),
            refund: number(REFUND),
            properties: values.chain(adjustment).collect(),
        };
        let position = RowPosition {
            at: place(TS).and_then(|place| time_in(row, place)),
            sequence: sequence_in(row)?,
        };
        let occurrence = Occurrence {
            event: event.name.clone(),
            table: part.unwrap_or(source).table.clone(),
            key: key_in(row, key.clone()),
            is_refund: branch.is_refund,
            date: match row.get(stored_time) {
                Some(Value::Date(days)) => Some(print_date(*days)),
                _ => None,
            },
            amount: line.amount.filter(|_| line.is_counted),
            refund: line.refund.filter(|_| line.is_counted),
            lines: vec![line],
        };
        lines.push((position, occurrence));
    }
    Ok(lines)
}

/// The `_seq` of a row of [`EventReader::lines`].
fn sequence_in(row: &[Value]) -> Result<i64> {
    match row.last() {
        Some(Value::Int(sequence)) => Ok(*sequence as i64),
        _ => Err(Error::new(
            ErrorKind::Internal,
            "a row has no arrival number",
        )),
    }
}

fn sum(left: Option<Decimal>, right: Option<Decimal>) -> Result<Option<Decimal>> {
    match left.zip(right) {
        Some((left, right)) => left
            .add(right)
            .map(Some)
            .map_err(|error| Error::wrap(error.kind(), &error)),
        None => Ok(left.or(right)),
    }
}
