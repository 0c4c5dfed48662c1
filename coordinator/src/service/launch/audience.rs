//! Warnings about the inputs of an audience: its values, tags and sources.

use std::collections::BTreeSet;

use tagma_core::{
    Message, Value,
    catalog::DataObject,
    message,
    schema::Name,
    segment::{Expr, Scalar, Warning},
    sql_text::{count_in, quoted},
};
use tagma_load::connector::ConnectorState;

use crate::{
    error::Result,
    service::{
        Context,
        connector::{StoredConnector, status},
        delivery::silence::silent_hours,
        read::{internal_sql::select, point::ReadPoint, selections},
    },
};

/// A date is suspected to be a placeholder if at least this many people have it, and at least one
/// in this many of those who have a date.
const PLACEHOLDER_PEOPLE: u64 = 20;

/// A table counts as regularly loaded if it has rows on this many of the last 35 days.
const RHYTHM_DAYS_MIN: usize = 7;

/// The size of an expression, and the warnings that a count of it gives.
pub(super) async fn counted(
    context: &Context,
    point: &ReadPoint,
    expr: &Expr,
) -> Result<(u64, Vec<Warning>)> {
    let bound = point.bind_saved(&[expr])?;
    let _permit = context.gates.count(&bound).await?;
    let answer = selections::count(context, point, &bound).await?;
    let mut warnings = point.warnings(context, &bound).await;
    warnings.extend(answer.warnings);
    Ok((answer.counts.last().copied().unwrap_or(0), warnings))
}

/// Warns of the tables that `exprs` read whose connector is paused or failing, or whose rows are
/// overdue.
pub(super) async fn late_sources(
    context: &Context,
    point: &ReadPoint,
    exprs: &[Expr],
) -> Result<Vec<Message>> {
    use ConnectorState::{Failed, Paused, Retrying};
    let catalog = context.catalog();
    let mut late = StoredConnector::all(&catalog)?;
    late.retain(|one| matches!(status(context, one).state, Failed | Paused | Retrying));
    let lineage = context.lineage_of(&catalog).await;
    let inputs = exprs.iter().flat_map(|expr| lineage.upstream(expr));
    let read = BTreeSet::from_iter(inputs.filter_map(|input| match input {
        DataObject::Rows(name) | DataObject::Table(name) | DataObject::Column(name, _) => {
            Some(name)
        }
        _ => None,
    }));
    let tables = late.iter().map(|one| &one.document.table);
    let tables = tables.filter(|name| read.contains(*name) && point.table(name.as_str()).is_some());
    let warning = |table: &Name| {
        message!(
            "launch_late_source",
            "table `{table}` may lack recent rows, because its connector is paused or failing",
            table
        )
    };
    let mut warnings = Vec::from_iter(tables.map(warning));
    for table in &read {
        warnings.extend(overdue_rows(context, point, table).await?);
    }
    Ok(warnings)
}

/// A warning if a regularly loaded table has been without rows for more days than at any time in
/// the last 35, or for unusually many hours. A day's rows are due at 08:00 on the next day, which
/// allows for a nightly file.
async fn overdue_rows(
    context: &Context,
    point: &ReadPoint,
    table: &Name,
) -> Result<Option<Message>> {
    let Some(time) = point.table(table.as_str()).and_then(|schema| schema.time) else {
        return Ok(None);
    };
    let from = quoted(table);
    let time = quoted(&time);
    let sql = format!(
        "SELECT d, CAST(now() - INTERVAL '8 hours' AS DATE) AS today FROM (SELECT CAST({time} AS \
         DATE) AS d FROM {from} WHERE {time} >= now() - INTERVAL '35 days' AND {time} <= now() \
         GROUP BY 1) AS days ORDER BY d"
    );
    let rows = select(context, point, &sql).await?;
    let days = Vec::from_iter(rows.iter().filter_map(|row| match row.as_slice() {
        [Value::Date(day), Value::Date(today)] => Some((*day, *today)),
        _ => None,
    }));
    let longest_gap = days.windows(2).map(|pair| pair[1].0 - pair[0].0).max();
    let overdue = days
        .last()
        .filter(|(last, today)| days.len() >= RHYTHM_DAYS_MIN && Some(today - last) > longest_gap);
    if overdue.is_none() && days.len() >= RHYTHM_DAYS_MIN {
        let hours = silent_hours(context, table, &time).await?;
        return Ok(hours.map(|hours| {
            message!(
                "launch_silent_source",
                "table `{table}` has had no new rows for {hours} hours, which is unusual for it: \
             check its source",
                table,
                hours
            )
        }));
    }
    Ok(overdue.map(|(last, _)| {
        message!(
            "launch_overdue_rows",
            "table `{table}` has no rows after {date}, which is unusual for it: check its source",
            table,
            date = Value::Date(*last).to_text()
        )
    }))
}

/// The tags whose anniversary the expressions read.
pub(super) fn recurring_dates(exprs: &[&Expr]) -> BTreeSet<Name> {
    let values = exprs.iter().flat_map(|expr| expr.values());
    let tags = values.filter_map(|value| match value {
        Scalar::DaysUntilAnniversary(date) => match date.as_ref() {
            Scalar::Tag(name) => Some(name.clone()),
            _ => None,
        },
        _ => None,
    });
    tags.collect()
}

/// A warning if one date of a tag is too frequent to be a real anniversary.
pub(super) async fn placeholder_date(
    context: &Context,
    point: &ReadPoint,
    tag: &Name,
) -> Result<Option<Message>> {
    let Some(tag) = point.catalog.tag_called(tag.as_str(), point.index) else {
        return Ok(None);
    };
    let column = quoted(&tag.name);
    let sql = format!(
        "SELECT d, n, CAST(sum(n) OVER () AS BIGINT) AS total FROM (SELECT CAST({column} AS DATE) \
         AS d, count(*) AS n FROM people WHERE {column} IS NOT NULL GROUP BY 1) AS dates \
         ORDER BY n DESC LIMIT 1"
    );
    let row = select(context, point, &sql)
        .await?
        .pop()
        .unwrap_or_default();
    let people = count_in(&row, 1);
    let is_spike = people >= PLACEHOLDER_PEOPLE && people * PLACEHOLDER_PEOPLE >= count_in(&row, 2);
    Ok(row.first().filter(|_| is_spike).map(|date| message!(
        "launch_placeholder_date",
        "{people} people have the date {date} in tag `{tag}`: exclude it if it is a placeholder",
        people,
        date = date.to_text(),
        tag = tag.name
    )))
}
