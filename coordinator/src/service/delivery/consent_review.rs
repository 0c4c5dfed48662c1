//! Reviews the consent columns that no user has decided on: a clear one is bound, and a doubtful
//! one blocks marketing. Every decision about marketing starts here, so it does not matter which
//! source added the column.

use std::{collections::HashMap, sync::Arc};

use parking_lot::Mutex;
use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::Catalog,
    message,
    schema::{Name, Sensitivity, TableSchema},
    sql_text::{count_in, quoted},
};
use tagma_delivery::consent::{ConsentColumn, Medium, Proposal, source_tables, unbound_columns};

use super::{LeaderEngine, consent_host::undone_loads_of, people::PeopleReader};
use crate::{
    error::Result,
    service::{Context, ingest::consent_values::stored_values, read::internal_sql::select},
};

/// The number of rows that are sampled for words of consent, in columns whose names do not suggest
/// consent.
const SAMPLE_ROWS: usize = 2_000;

/// Maximum columns in one sampling query.
const SAMPLE_COLUMNS: usize = 50;

/// A table with more rows than this is searched for consent columns again only once it has grown by
/// a tenth.
const SMALL_TABLE_ROWS: u64 = 100_000;

/// A fingerprint of a table that changes whenever its rows do.
#[derive(Clone, Copy, PartialEq, Eq)]
struct TableState {
    generation: LogIndex,
    undone_loads: usize,
    rows: u64,
}

impl TableState {
    fn of(catalog: &Catalog, table: &Name) -> Self {
        Self {
            generation: catalog.table_generation(table, catalog.applied),
            undone_loads: undone_loads_of(catalog, table).count(),
            rows: catalog.rows_of(table).rows,
        }
    }

    /// Whether the result of a search at this state is still valid for the table at `now`.
    fn resembles(self, now: Self) -> bool {
        let is_little = self.rows > SMALL_TABLE_ROWS && now.rows < self.rows + self.rows / 10;
        let rows = if is_little { self.rows } else { now.rows };
        self == Self { rows, ..now }
    }
}

/// A result for each key, with the state of the table at which it was read.
type Results<K, V> = Mutex<HashMap<K, (TableState, V)>>;

/// Caches the reviews of consent columns, so that the batches of a send need no query.
#[derive(Default)]
struct ReviewCache {
    /// The values of each reviewed column, by table and column name.
    values: Results<(Name, Name), Arc<Vec<String>>>,
    /// For each table, the columns that had a word of consent in its sample.
    worded: Results<Name, Vec<Name>>,
    /// The doubtful columns of the last review of all tables.
    doubtful: Mutex<Option<(ReviewInputs, Vec<ConsentColumn>)>>,
}

/// Everything on which a review of the consent columns depends.
#[derive(PartialEq)]
struct ReviewInputs {
    level: u32,
    tables: Vec<(TableSchema, TableState)>,
    decisions: [Vec<ConsentColumn>; 2],
}

async fn values_of(
    context: &Context,
    table: &Name,
    column: &Name,
    proposal: Proposal,
) -> Result<Arc<Vec<String>>> {
    let cache = context.state::<ReviewCache>();
    let now = TableState::of(&context.catalog(), table);
    if now.rows == 0 {
        return Ok(Arc::default());
    }
    let key = (table.clone(), column.clone());
    let known = cache.values.lock().get(&key).cloned();
    if let Some((state, values)) = known {
        let is_ordinary =
            values.iter().any(|value| !value.is_empty()) && !proposal.may_be_consent(&values);
        if state == now || (is_ordinary && state.resembles(now)) {
            return Ok(values);
        }
    }
    let values = Arc::new(stored_values(context, table, column).await?);
    cache.values.lock().insert(key, (now, Arc::clone(&values)));
    Ok(values)
}

/// Those of `columns` that have a word of consent in a sample of their table.
async fn worded_columns(context: &Context, table: &Name, columns: &[Name]) -> Result<Vec<Name>> {
    let cache = context.state::<ReviewCache>();
    let now = TableState::of(&context.catalog(), table);
    if now.rows == 0 {
        return Ok(Vec::new());
    }
    let known = cache.worded.lock().get(table).cloned();
    if let Some((_, mut found)) = known.filter(|(state, _)| state.resembles(now)) {
        found.retain(|name| columns.contains(name));
        return Ok(found);
    }
    let reader = PeopleReader::latest(context.unrestricted()).await?;
    let mut found = Vec::new();
    for names in columns.chunks(SAMPLE_COLUMNS) {
        let starts = names
            .iter()
            .map(|name| format!("left({}, 40)", quoted(name)));
        let starts = starts
            .enumerate()
            .map(|(at, sql)| format!("{sql} AS c{at}"));
        let starts = Vec::from_iter(starts).join(", ");
        let sql = format!("SELECT {starts} FROM {} LIMIT {SAMPLE_ROWS}", quoted(table));
        let rows = select(&reader.context, &reader.point, &sql).await?;
        for (position, name) in names.iter().enumerate() {
            let values = rows.iter().map(|row| row[position].to_text());
            if Proposal::is_worded_like_consent(&values.collect()) {
                found.push(name.clone());
            }
        }
    }
    let mut worded = cache.worded.lock();
    worded.insert(table.clone(), (now, found.clone()));
    Ok(found)
}

/// The undecided columns of a table, or of all tables, that are named like consent.
fn named_columns(catalog: &Catalog, table: Option<&Name>) -> Result<Vec<(Name, Name, Proposal)>> {
    let mut named = unbound_columns(catalog)?;
    named.retain(|one| table.is_none_or(|own| *own == one.0));
    Ok(named)
}

/// Whether a table has rows for under half of all people, as a survey or a side list has.
async fn is_side_list(context: &Context, table: &Name) -> Result<bool> {
    let reader = PeopleReader::latest(context.unrestricted()).await?;
    let listed = format!("SELECT count(DISTINCT oneid) FROM {}", quoted(table));
    let listed = select(&reader.context, &reader.point, &listed).await?;
    let all = "SELECT count(*) FROM people";
    let all = select(&reader.context, &reader.point, all).await?;
    let counts = listed.first().zip(all.first());
    Ok(counts.is_some_and(|(listed, all)| 2 * count_in(listed, 0) < count_in(all, 0)))
}

/// Stores a proposed binding of a consent column, unless the column has been decided in the
/// meantime. In a table that covers under half of all people, a blank is not a refusal.
///
/// # Errors
/// NotLeader; those of reading and storing.
pub(super) async fn bind_undecided(context: &Context, column: &ConsentColumn) -> Result<()> {
    let engine = LeaderEngine::get(context).await?;
    let mut column = column.clone();
    column.blank_agrees = column.blank_agrees || is_side_list(context, &column.table).await?;
    match engine.set_consent_column(&column, false).await {
        Err(error) if error.kind() == ErrorKind::Conflict => Ok(()),
        stored => Ok(stored?),
    }
}

/// On the leader, binds the columns of a table, or of all tables, that clearly record consent.
///
/// # Errors
/// Those of reading and storing.
#[tagma_macros::boxed]
pub(crate) async fn bind_clear_columns(context: &Context, table: Option<&Name>) -> Result<()> {
    let mut named = named_columns(&context.catalog(), table)?;
    named.retain(|(_, _, proposal)| proposal.has_clear_name());
    for (table, column, proposal) in named {
        let values = values_of(context, &table, &column, proposal).await?;
        if proposal.is_clear(&values) {
            bind_undecided(context, &proposal.binding(&table, &column, &values)).await?;
        }
    }
    Ok(())
}

/// The proposed bindings for the columns of a table, or of all tables, that may record consent and
/// need a user's decision.
///
/// # Errors
/// Those of reading.
#[tagma_macros::boxed]
pub(super) async fn doubtful_columns(
    context: &Context,
    table: Option<&Name>,
) -> Result<Vec<ConsentColumn>> {
    let catalog = context.catalog();
    let mut candidates = named_columns(&catalog, table)?;
    let mut unnamed = Proposal::unnamed_columns(&catalog)?;
    unnamed.retain(|one| table.is_none_or(|own| *own == one.0));
    for (table, columns) in unnamed {
        for column in worded_columns(context, &table, &columns).await? {
            candidates.push((table.clone(), column, Proposal::UNNAMED));
        }
    }
    let mut doubtful = Vec::new();
    for (table, column, proposal) in candidates {
        let values = values_of(context, &table, &column, proposal).await?;
        if proposal.may_be_consent(&values) && !proposal.is_clear(&values) {
            doubtful.push(proposal.binding(&table, &column, &values));
        }
    }
    Ok(doubtful)
}

/// As [`ConsentColumn::undecided`], for readers who may not see the column.
pub(super) fn hidden_hold() -> Message {
    message!(
        "consent_undecided_hidden",
        "marketing is held because a sensitive column may record consent: a user with the \
         clearance finds it with `tagma consent columns`, and must bind or ignore it"
    )
}

/// Binds the columns that clearly record consent, and returns why an undecided one blocks marketing
/// by `medium`, if it does.
///
/// # Errors
/// Those of reading and storing.
#[tagma_macros::boxed]
pub(super) async fn marketing_hold(context: &Context, medium: Medium) -> Result<Option<Message>> {
    let catalog = context.catalog();
    let state = |table: &TableSchema| (table.clone(), TableState::of(&catalog, &table.name));
    let inputs = ReviewInputs {
        level: catalog.level,
        tables: source_tables(&catalog).map(state).collect(),
        decisions: [
            ConsentColumn::all(&catalog)?,
            ConsentColumn::former(&catalog)?,
        ],
    };
    let cache = context.state::<ReviewCache>();
    let known = cache.doubtful.lock().take_if(|last| last.0 == inputs);
    let doubtful = if let Some((_, doubtful)) = known {
        doubtful
    } else {
        // Rows that arrive between these calls may make a column clear, and it is still bound.
        let doubtful = doubtful_columns(context, None).await?;
        bind_clear_columns(context, None).await?;
        doubtful
    };
    *cache.doubtful.lock() = Some((inputs, doubtful.clone()));
    let first = doubtful.iter().find(|one| one.medium.covers(medium));
    Ok(first.map(|one| {
        // Every reader of the delivery sees the reason, so it must not name a sensitive column.
        let table = catalog.table_at(one.table.as_str(), catalog.applied);
        let level = table.and_then(|table| table.declared_sensitivity(&one.column));
        if context.access.is_some() && level > Some(Sensitivity::Internal) {
            hidden_hold()
        } else {
            one.undecided()
        }
    }))
}
