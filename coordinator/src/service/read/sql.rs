//! Ad hoc SQL queries.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use futures::{
    StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use tagma_core::{
    AsOf, LogIndex, Message, ToMessage,
    job::Workload,
    schema::Name,
    segment::{Warning, parse, references},
    sql_summary::SqlSummary,
    sql_text::PEOPLE,
};
use tagma_sql::guard::{self, ParameterizedSql};
pub(crate) use tagma_sql::{
    from_ipc,
    guard::{POSTGRES, ParameterType, ScalarType, declare_postgres},
    session::{CATALOG, SCHEMA},
    to_ipc,
};

use super::{
    active_queries::admit,
    currencies::{amounts_in_sql, check_amounts},
    event_notices::event_warnings,
    global_sql::{SqlSnapshot, failed},
    point::{ReadPoint, ReadRequest},
    raw_sums::sums_in_sql,
    selections::sql_row_scope,
    table_problems::add_table_warnings,
};
use crate::{
    error::{Error, Result},
    service::Context,
};

/// Runs SQL over the tables and `people`.
#[derive(Clone)]
pub(crate) struct SqlService {
    context: Context,
}

/// An ad hoc SQL query and its limits.
#[derive(Debug, Clone)]
pub(crate) struct SqlQuery {
    pub(crate) sql: String,
    pub(crate) read: ReadRequest,
    /// The maximum number of rows to return.
    pub(crate) rows_max: Option<u64>,
    /// Its time limit, which applies only if it is shorter than the general query timeout.
    pub(crate) time_max: Option<Duration>,
}

/// A batch of result rows. `cut` is set on the last batch if the row limit truncated the result.
#[derive(Debug, Clone)]
pub(crate) struct SqlRows {
    pub(crate) rows: RecordBatch,
    pub(crate) cut: bool,
}

/// The result of a query, with the log index and `as_of` time that determine it.
pub(crate) struct SqlAnswer {
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) schema: SchemaRef,
    pub(crate) warnings: Vec<Message>,
    pub(crate) rows: BoxStream<'static, Result<SqlRows>>,
}

/// The snapshot and result schema of a query that has not run yet. Running it with the same index,
/// time and zone gives this schema.
pub(crate) struct SqlOutline {
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) zone: String,
    pub(crate) schema: SchemaRef,
}

/// The parameter types and result schema of a statement whose parameters have no values yet.
pub(crate) struct SqlDescription {
    pub(crate) parameter_types: Vec<ParameterType>,
    pub(crate) schema: SchemaRef,
    pub(crate) zone: String,
}

impl SqlService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Runs one SELECT. Dropping the result stops the work, here and on the workers.
    ///
    /// # Errors
    /// Invalid for bad SQL; those of [`ReadPoint::resolve`]; Timeout or Exhausted beyond the
    /// query's limits. The row stream can also fail later, and the rows before that are then
    /// incomplete.
    pub(crate) async fn query(&self, query: SqlQuery) -> Result<SqlAnswer> {
        self.context.caller.note_query(|| query.sql.clone());
        let point = ReadPoint::resolve(&self.context, &query.read).await?;
        if self.context.serves_job {
            return Ok(Box::pin(self.start(query, point)).await?.0);
        }
        let ticket = admit(&self.context, &query.sql).await?;
        let (mut answer, deadline) = ticket.run(Box::pin(self.start(query, point))).await?;
        answer.rows = ticket.suspendable(deadline, answer.rows);
        Ok(answer)
    }

    /// Starts an admitted query. Also returns its deadline.
    async fn start(
        &self,
        query: SqlQuery,
        point: ReadPoint,
    ) -> Result<(SqlAnswer, Option<Instant>)> {
        let mut seen = SqlSnapshot::ad_hoc(&point, Some(&query.sql));
        seen.within = sql_row_scope(&self.context, &point).await?;
        seen.counts_usage = true;
        if self.context.serves_job {
            seen.workload = Workload::Batch;
            // A connector also reads the rows that wait for their parent.
            seen.is_user_sql = false;
        }
        let mut warnings = seen
            .bind_segments(&self.context, &point, &query.sql)
            .await?;
        let limit = query.time_max.unwrap_or(Duration::MAX);
        let asked = (query.sql.as_str(), point.zone.as_str(), None);
        let (answer, summary) = seen.ask_with_summary(&self.context, asked, limit).await?;
        let tags = tags_in(&point, &summary);
        point.catalog.require_day(&tags)?;
        if seen.reads_identifiers(&summary) {
            self.context.caller.note_reveal();
        }
        // Record the tables separately, since the recorded text of a long query is truncated.
        let tables = Vec::from_iter(summary.tables.iter().map(Name::as_str));
        self.context.caller.note("tables", tables.join(","));
        warnings.extend(answer.warnings.into_iter().map(Message::from));
        check_amounts(&self.context, &point, &amounts_in_sql(&point, &summary)).await?;
        for notice in self.notices(&point, &query.sql, &summary, &tags).await {
            if !warnings.contains(&notice) {
                warnings.push(notice);
            }
        }
        let rows = first(answer.rows.map_err(failed).boxed(), query.rows_max);
        let started = SqlAnswer {
            index: point.index,
            as_of: point.as_of,
            schema: answer.schema,
            warnings,
            rows,
        };
        Ok((started, answer.stop.at()))
    }

    /// A digest of the caller's grant, the segments in its row scope and the last erasure.
    pub(crate) fn access_revision(&self) -> String {
        let catalog = self.context.catalog();
        let caller = &self.context.caller;
        let grant = caller.principal().map(|known| &known.grant);
        let mut state = format!("{grant:?} {}", catalog.erasures.last);
        let scope = caller.row_scope().and_then(|scope| parse(scope).ok());
        let mut open = Vec::from_iter(scope.iter().flat_map(references));
        let mut seen = BTreeSet::new();
        while let Some(name) = open.pop() {
            if let Some(segment) = catalog.segment_at(name.as_str(), catalog.applied)
                && seen.insert(name)
            {
                state += &segment.text;
                open.extend(references(&segment.expr));
            }
        }
        blake3::hash(state.as_bytes()).to_hex()[..16].to_owned()
    }

    /// The warnings about what a query or its tags read: business events, table problems, stale
    /// tags, unparsed values, sums that ignore a status, omitted guests and lost rows.
    async fn notices(
        &self,
        point: &ReadPoint,
        sql: &str,
        summary: &SqlSummary,
        tags: &[Name],
    ) -> Vec<Message> {
        let mut events = BTreeSet::new();
        for table in &summary.tables {
            let view = point.catalog.event_view_at(table.as_str(), point.index);
            events.extend(view.map(|(event, _)| event.name.clone()));
        }
        let mut warnings = event_warnings(&self.context, point, &events, tags).await;
        add_table_warnings(point, &summary.tables, &mut warnings);
        warnings.extend(point.stale_tags(&self.context, tags).await);
        for name in &summary.tables {
            if let Some(table) = point.catalog.table_at(name.as_str(), point.index) {
                warnings
                    .extend(table.unparsed_warnings(&|column| summary.columns.contains(column)));
            }
        }
        warnings.extend(sums_in_sql(&point.catalog, point.index, sql, summary));
        if point.caller.row_scope().is_some() {
            warnings.extend(omitted_guests(point, summary));
        }
        let missing = point.catalog.missing_at(point.index);
        warnings.extend(missing.map(|(entry, shards)| Warning::MissingRows { entry, shards }));
        warnings.iter().map(ToMessage::to_message).collect()
    }

    /// Resolves the snapshot of one SELECT and returns its result schema. Planning counts against
    /// the concurrency limit, but the snapshot is awaited first, without a permit.
    ///
    /// # Errors
    /// Invalid for bad SQL; those of [`ReadPoint::resolve`]; Exhausted if the queue is full.
    pub(crate) async fn outline(&self, sql: &str, read: &ReadRequest) -> Result<SqlOutline> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        let ticket = admit(&self.context, sql).await?;
        let seen = SqlSnapshot::ad_hoc(&point, Some(sql));
        let asked = (sql, point.zone.as_str());
        let planning = seen.answer_columns(&self.context, asked);
        let schema = ticket.run(Box::pin(planning)).await?;
        Ok(SqlOutline {
            index: point.index,
            as_of: point.as_of,
            zone: point.zone,
            schema,
        })
    }

    /// The types of the parameters of `sql`, of which the first are `declared`, and the columns of
    /// its result.
    ///
    /// # Errors
    /// Those of [`Self::outline`].
    pub(crate) async fn describe(
        &self,
        sql: &str,
        declared: Vec<Option<ParameterType>>,
        read: &ReadRequest,
    ) -> Result<SqlDescription> {
        let statement = ParameterizedSql::new(sql).map_err(rejected)?;
        let mut parameter_types = Vec::new();
        if statement.count() > 0 || !declared.is_empty() {
            parameter_types = self.parameter_types(sql, declared, read).await?;
        }
        let mut samples = statement.samples(&parameter_types).map_err(rejected)?;
        let mut outline = self.outline(&samples.remove(0), read).await;
        for sample in samples {
            if outline.is_err() {
                outline = self.outline(&sample, read).await;
            }
        }
        outline.map(|outline| SqlDescription {
            parameter_types,
            schema: outline.schema,
            zone: outline.zone,
        })
    }

    /// `sql` with its parameters replaced by literals. Each parameter is an optional declared type,
    /// and its value as text (`None`: NULL).
    ///
    /// # Errors
    /// Invalid: the number of parameters is wrong, or a value is not of its type.
    pub(crate) async fn bind(
        &self,
        sql: &str,
        parameters: &[(Option<ParameterType>, Option<String>)],
        read: &ReadRequest,
    ) -> Result<String> {
        let declared: Vec<_> = parameters.iter().map(|(own, _)| *own).collect();
        let types = match declared.iter().copied().collect() {
            Some(types) => Ok(types),
            None => self.parameter_types(sql, declared, read).await,
        };
        let bound = types.and_then(|types: Vec<ParameterType>| {
            let statement = ParameterizedSql::new(sql).map_err(rejected)?;
            let mut values = Vec::new();
            for (index, (found, (declared, value))) in types.into_iter().zip(parameters).enumerate()
            {
                let text = value.as_deref().unwrap_or_default();
                let own = declared.unwrap_or_else(|| statement.value_type(index, found, text));
                values.push((own, value.as_deref()));
            }
            statement.bind(&values).map_err(rejected)
        });
        if bound.is_err() {
            self.context.caller.note_query(|| sql.to_owned());
        }
        bound
    }

    async fn parameter_types(
        &self,
        sql: &str,
        declared: Vec<Option<ParameterType>>,
        read: &ReadRequest,
    ) -> Result<Vec<ParameterType>> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        let ticket = admit(&self.context, sql).await?;
        let snapshot = SqlSnapshot::ad_hoc(&point, Some(sql));
        let query = (sql, point.zone.as_str());
        let planning = snapshot.parameter_types(&self.context, query, declared);
        ticket.run(Box::pin(planning)).await
    }

    /// Every table that SQL may read, with its columns.
    ///
    /// # Errors
    /// Those of [`ReadPoint::resolve`]; Invalid for an unknown time zone.
    pub(crate) async fn tables(&self, read: &ReadRequest) -> Result<Vec<(String, SchemaRef)>> {
        let point = ReadPoint::resolve(&self.context, read).await?;
        SqlSnapshot::ad_hoc(&point, None).table_columns(&point.zone)
    }
}

/// For a caller with a row scope: a warning for each table or view of the query whose guests' rows
/// are omitted.
fn omitted_guests(point: &ReadPoint, summary: &SqlSummary) -> Vec<Warning> {
    let catalog = &point.catalog;
    let has_guests = |table: &Name| catalog.guests_of(table, point.index).is_some();
    let mut warnings = Vec::new();
    for name in &summary.tables {
        let view = catalog.event_view_at(name.as_str(), point.index);
        let in_event = view.is_some_and(|(event, _)| event.tables().into_iter().any(has_guests));
        if in_event || has_guests(name) {
            let table = name.clone();
            warnings.push(Warning::GuestsOmitted { table });
        }
    }
    warnings
}

fn rejected(error: guard::Error) -> Error {
    Error::wrap(error.kind(), &error).with_diagnostic(error.diagnostic())
}

/// The tags that a query names, or all if it selects every column of `people`.
pub(in crate::service) fn tags_in(point: &ReadPoint, summary: &SqlSummary) -> Vec<Name> {
    let reads_all = summary.reads_unnamed_columns && summary.may_read(PEOPLE);
    let tags = point.catalog.tag_names_at(point.index).into_iter();
    Vec::from_iter(
        tags.filter(|tag| reads_all || summary.names_tag(tag))
            .cloned(),
    )
}

/// Limits a stream to its first `rows_max` rows, and sets `cut` on the last batch if it had more.
fn first(
    rows: BoxStream<'static, Result<RecordBatch>>,
    rows_max: Option<u64>,
) -> BoxStream<'static, Result<SqlRows>> {
    let Some(rows_max) = rows_max else {
        return rows.map_ok(|rows| SqlRows { rows, cut: false }).boxed();
    };
    let left = usize::try_from(rows_max).unwrap_or(usize::MAX);
    let first = stream::try_unfold(Some((rows, left)), |state| async move {
        let Some((mut rows, left)) = state else {
            return Ok(None);
        };
        let Some(batch) = rows.try_next().await? else {
            return Ok(None);
        };
        let count = batch.num_rows();
        if count <= left {
            let rest = Some((rows, left - count));
            return Ok(Some((
                SqlRows {
                    rows: batch,
                    cut: false,
                },
                rest,
            )));
        }
        let batch = batch.slice(0, left);
        Ok(Some((
            SqlRows {
                rows: batch,
                cut: true,
            },
            None,
        )))
    });
    first.boxed()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::Int64Array;
    use futures::FutureExt;

    use super::*;

    fn cut_at(rows_max: Option<u64>) -> (usize, bool) {
        let batch = |from: i64| {
            let numbers = Arc::new((from..from + 3).collect::<Int64Array>()) as _;
            RecordBatch::try_from_iter([("n", numbers)]).expect("rows")
        };
        let rows = stream::iter([Ok(batch(0)), Ok(batch(3))]).boxed();
        let all = first(rows, rows_max).try_collect::<Vec<_>>().now_or_never();
        let all = all.expect("nothing to wait for").expect("rows");
        let count = all.iter().map(|part| part.rows.num_rows()).sum();
        (count, all.last().is_some_and(|part| part.cut))
    }

    #[test]
    fn a_cut_is_told_and_an_exact_fit_is_none() {
        assert_eq!(cut_at(None), (6, false));
        assert_eq!(cut_at(Some(7)), (6, false));
        assert_eq!(cut_at(Some(6)), (6, false));
        assert_eq!(cut_at(Some(5)), (5, true));
        assert_eq!(cut_at(Some(3)), (3, true));
        assert_eq!(cut_at(Some(0)), (0, true));
    }
}
