//! An [`Expansion`] as SQL, and the queries behind a business event's two views.

use super::{
    columns::{AMOUNTS, IS_REFUND, OCCURRENCE, SOURCE, TS},
    definition::BusinessEvent,
    expansion::{Branch, EventRead, Expansion, Lines, expand},
    expression::fixed_name,
    metric::{EventAggregate, EventMeasure},
    typed_source::decimal,
    view::EventView,
};
use crate::{
    number::FLOAT_SCALE,
    schema::{Column, ColumnType, Derivation, Name, operand_with},
    segment::{BindError, ColumnRef, Literal, Scalar, Scope},
    sql_text::{quoted, string_literal},
};

/// The `oneid` item of a select list over the rows of guests.
pub(crate) const NULL_ONEID: &str = "CAST(NULL AS BIGINT) AS \"oneid\"";

impl BusinessEvent {
    /// The query of a view: `oneid`, then the columns of [`Self::view_schema`].
    ///
    /// # Errors
    /// [`BindError::Definition`] if the event does not fit the tables of `scope`.
    pub fn view_sql(&self, view: EventView, scope: &dyn Scope) -> Result<String, BindError> {
        self.view_query(view, scope, Expansion::sql)
    }

    /// As [`Self::view_sql`], with `query` converting the expansion to SQL.
    pub(crate) fn view_query(
        &self,
        view: EventView,
        scope: &dyn Scope,
        query: fn(&Expansion) -> String,
    ) -> Result<String, BindError> {
        let columns = self.view_schema(view, scope)?.columns;
        let mut read = EventRead::new(&[IS_REFUND], Lines::WithRefunds);
        let names = columns.iter().map(|column| column.name.clone());
        read.columns.extend(names);
        let mut expansion = expand(self, scope, &read)?;
        if view == EventView::Lines {
            return Ok(query(&expansion));
        }
        let all_lines = query(&expansion);
        expansion.branches.retain(|branch| !branch.is_refund);
        let single = format!(
            "SELECT oneid, ts, \"source\", occurrence{} FROM ({}) AS event_lines \
             WHERE occurrence IS NULL",
            amounts(&columns, ""),
            query(&expansion)
        );
        if !self.has_key() {
            return Ok(single);
        }
        // Refund lines add to their order's sums, but neither set its time nor create an order.
        let time = "min(CASE WHEN NOT is_refund THEN event_lines.ts END)";
        Ok(format!(
            "SELECT oneid, {time} AS ts, \"source\", occurrence{} FROM ({all_lines}) \
             AS event_lines WHERE occurrence IS NOT NULL GROUP BY oneid, \"source\", occurrence \
             HAVING {time} IS NOT NULL UNION ALL {single}",
            amounts(&columns, "sum")
        ))
    }
}

/// The amounts among `columns` as further items of a select list, each passed to `function`.
fn amounts(columns: &[Column], function: &str) -> String {
    let mut sql = String::new();
    for Column { name, column_type } in columns {
        if AMOUNTS.contains(&name.as_str()) {
            let value = cast(&format!("{function}({name})"), *column_type);
            sql += &format!(", {value} AS {name}");
        }
    }
    sql
}

impl EventMeasure {
    /// A query over the tables of `event` whose only value is the measure over all time.
    ///
    /// # Errors
    /// As [`expand`].
    pub fn total_sql(&self, event: &BusinessEvent, scope: &dyn Scope) -> Result<String, BindError> {
        // Over all time, every buyer is a new buyer.
        if self.buyers == Some(super::BuyerType::Returning) {
            return Ok("SELECT 0".to_owned());
        }
        let mut read = self.read();
        read.columns.extend([SOURCE, OCCURRENCE].map(fixed_name));
        let mut lines = format!("({}) AS event_lines", expand(event, scope, &read)?.sql());
        if let Some(filter) = &self.filter {
            let filter = operand_with(filter, &|column| quoted(&column.name));
            let filter = filter.map_err(|problem| BindError::Definition(problem.into()))?;
            lines += &format!(" WHERE {filter}");
        }
        let counts = format!(
            "(SELECT oneid, CASE WHEN occurrence IS NULL THEN count(*) ELSE 1 END AS n \
             FROM {lines} GROUP BY oneid, \"source\", occurrence) AS counts"
        );
        Ok(match &self.aggregate {
            EventAggregate::Sum(name) => {
                format!("SELECT coalesce(sum({}), 0) FROM {lines}", quoted(name))
            }
            EventAggregate::Distinct(name) => {
                format!("SELECT count(DISTINCT {}) FROM {lines}", quoted(name))
            }
            EventAggregate::Occurrences => format!("SELECT coalesce(sum(n), 0) FROM {counts}"),
            EventAggregate::People { at_least } => format!(
                "SELECT count(*) FROM (SELECT oneid FROM {counts} GROUP BY oneid \
                 HAVING sum(n) >= {at_least}) AS matching"
            ),
        })
    }
}

impl Expansion {
    /// A query for `oneid` and the columns: the `UNION ALL` of the branches.
    pub fn sql(&self) -> String {
        let branches = self.branches.iter();
        Vec::from_iter(branches.map(|one| one.sql(&self.columns, &[]))).join(" UNION ALL ")
    }

    /// As [`Self::sql`], followed by the lines of guests, whose `oneid` is NULL.
    pub fn sql_with_guests(&self) -> String {
        let mut queries = vec![self.sql()];
        for branch in self.branches.iter().filter(|branch| branch.has_guests) {
            let table = &branch.rows.table;
            let from = format!(
                "\"{}{table}\" AS {}",
                Derivation::GUESTS_PREFIX,
                quoted(table)
            );
            queries.push(branch.select(NULL_ONEID, &from, &self.columns, &[]));
        }
        queries.join(" UNION ALL ")
    }
}

impl Branch {
    /// A `SELECT` of `oneid`, of `columns` of its expansion, and of `extra` columns of its table.
    pub fn sql(&self, columns: &[Column], extra: &[&str]) -> String {
        let from = quoted(&self.rows.table);
        self.select(&self.own_sql("oneid"), &from, columns, extra)
    }

    /// As [`Self::sql`], over a `relation` that has the columns of its table.
    pub fn sql_over(&self, relation: &str, columns: &[Column], extra: &[&str]) -> String {
        let from = format!("{relation} AS {}", quoted(&self.rows.table));
        self.select(&self.own_sql("oneid"), &from, columns, extra)
    }

    fn select(&self, oneid: &str, from: &str, columns: &[Column], extra: &[&str]) -> String {
        let mut items = vec![oneid.to_owned()];
        for column in columns {
            items.push(format!(
                "{} AS {}",
                self.column_sql(column),
                quoted(&column.name)
            ));
        }
        items.extend(extra.iter().map(|name| self.own_sql(name)));
        let mut sql = format!("SELECT {} FROM {from}", items.join(", "));
        for lookup in &self.lookups {
            let table = quoted(&lookup.table);
            let pairs = lookup.on.iter().map(|(own, key)| {
                let own = match &lookup.through {
                    Some(earlier) => format!("{}.{}", quoted(earlier), quoted(own)),
                    None => self.own_sql(own.as_str()),
                };
                format!("{own} = {table}.{}", quoted(key))
            });
            let on = Vec::from_iter(pairs).join(" AND ");
            sql += &format!(" LEFT JOIN {table} ON {on}");
        }
        if let Some(filter) = &self.rows.filter {
            sql += &format!(" WHERE {}", self.value_sql(filter));
        }
        sql
    }

    /// The value of a column of its expansion, with the view's type.
    pub fn column_sql(&self, column: &Column) -> String {
        if column.name.as_str() == TS {
            return self.time_sql();
        }
        let Some(value) = self.columns.get(&column.name) else {
            return self.key_sql();
        };
        let has_type = match value {
            Scalar::Column(read) => self.stored_type(read) == Some(column.column_type),
            Scalar::Literal(Literal::Text(_)) => true,
            Scalar::Literal(Literal::Bool(_)) => column.column_type == ColumnType::Bool,
            _ => false,
        };
        let sql = self.value_sql(value);
        if has_type {
            sql
        } else {
            cast(&sql, column.column_type)
        }
    }

    fn time_sql(&self) -> String {
        let table = &self.table;
        if self.has_local_dates {
            return cast(&self.own_sql(self.time.as_str()), ColumnType::Timestamp);
        }
        if table.time.as_ref() == Some(&self.time) && table.column(TS).is_none() {
            return self.own_sql(TS);
        }
        let time = self.own_sql(self.time.as_str());
        if table.queried_type(&self.time) != Some(ColumnType::Date) {
            return time;
        }
        let Some(zone) = &table.timezone else {
            return cast(&time, ColumnType::Timestamp);
        };
        // A plain cast would use the zone of the query.
        let midnight = string_literal(&format!(" 00:00:00 {zone}"));
        let spelled = format!("{} || {midnight}", cast(&time, ColumnType::Text));
        cast(&spelled, ColumnType::Timestamp)
    }

    /// SQL for the occurrence key as text, which is NULL if any part is. Length prefixes keep
    /// composite keys distinct.
    fn key_sql(&self) -> String {
        let text = |name: &Name| cast(&self.own_sql(name.as_str()), ColumnType::Text);
        if let [only] = self.occurrence.as_slice() {
            return text(only);
        }
        let parts = self.occurrence.iter().map(text);
        let parts = parts.map(|part| format!("CAST(length({part}) AS VARCHAR) || ':' || {part}"));
        format!("({})", Vec::from_iter(parts).join(" || ',' || "))
    }

    fn value_sql(&self, value: &Scalar) -> String {
        let sql = operand_with(value, &|read| {
            let sql = match &read.table {
                Some(table) => format!("{}.{}", quoted(table), quoted(&read.name)),
                None => self.own_sql(read.name.as_str()),
            };
            match self.stored_type(read) {
                Some(ColumnType::Float) => cast(&sql, decimal(FLOAT_SCALE)),
                _ => sql,
            }
        });
        sql.expect("`expand` accepts only expressions that have an SQL form")
    }

    fn own_sql(&self, column: &str) -> String {
        if self.lookups.is_empty() {
            format!("\"{column}\"")
        } else {
            format!("{}.\"{column}\"", quoted(&self.rows.table))
        }
    }

    fn stored_type(&self, read: &ColumnRef) -> Option<ColumnType> {
        let table = match &read.table {
            Some(name) => self.references.iter().find(|table| table.name == *name)?,
            None => &self.table,
        };
        table.queried_type(&read.name)
    }
}

fn cast(sql: &str, column_type: ColumnType) -> String {
    let name = match column_type {
        ColumnType::Bool => "BOOLEAN".to_owned(),
        ColumnType::Int => "BIGINT".to_owned(),
        ColumnType::Float => "DOUBLE".to_owned(),
        ColumnType::Text => "VARCHAR".to_owned(),
        other => other.to_string().to_uppercase(),
    };
    format!("CAST({sql} AS {name})")
}
