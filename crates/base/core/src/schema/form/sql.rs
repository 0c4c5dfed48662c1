//! The SQL that computes a [`RowForm`].
//!
//! The SQL is stored with the tag, so after a change here, the next plan of definitions shows every
//! such tag as changed.

use super::{
    condition_sql::operand,
    definition::{
        AggregateForm, AggregateFunction, Computation, EventValue, PreferenceForm, RfmForm,
        RowForm, RowSelection, Threshold,
    },
    order_lines::OrderLines,
};
use crate::{
    schema::{Name, TagKind},
    sql_text::{quoted, string_literal},
};

const COUNT_DAYS: &str = "count(DISTINCT CAST(ts AS DATE))";

/// The columns of R, F and M.
const MEASURES: [&str; 3] = ["r", "f", "m"];

/// The conditions of all RFM classes but the last, in their order. The first match applies.
const CLASS_CONDITIONS: [&str; 7] = [
    "m AND r AND f",
    "m AND r",
    "m AND f",
    "m",
    "r AND f",
    "r",
    "f",
];

impl RowForm {
    /// The SQL of a tag of this kind.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn sql(&self, kind: TagKind) -> Result<String, String> {
        let rows = &self.rows;
        match &self.computation {
            Computation::Aggregate(form) => form.sql(rows, kind),
            Computation::First(value) => event_sql(rows, value, "min", kind),
            Computation::Last(value) => event_sql(rows, value, "max", kind),
            Computation::Preference(form) => form.sql(rows),
            Computation::Rfm(form) => form.sql(rows),
            Computation::Recommend(form) => form.sql(rows, kind),
        }
    }
}

impl RowSelection {
    /// The `FROM` clause and, if there is a condition, the `WHERE` clause that select the rows.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn sql_source(&self) -> Result<String, String> {
        self.source(false, None)
    }

    /// The row filter as an operand in SQL, if there is one.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn filter_sql(&self) -> Result<Option<String>, String> {
        self.filtered()?.filter.as_ref().map(operand).transpose()
    }

    /// `FROM … WHERE …`. With `until_now`, rows after `now()` are excluded even without a window.
    /// Rows with NULL in `not_null`, and the refund lines of a business event, are excluded.
    pub(super) fn source(
        &self,
        until_now: bool,
        not_null: Option<&Name>,
    ) -> Result<String, String> {
        let purchase = self.lines(&OrderLines::default())?.purchase();
        let conditions = not_null.map(is_not_null).into_iter().chain(purchase);
        self.source_with(until_now, conditions.reduce(|a, b| format!("{a} AND {b}")))
    }

    /// As [`RowSelection::source`], but keeps refund lines, and adds `condition` to the filter.
    fn source_with(&self, until_now: bool, condition: Option<String>) -> Result<String, String> {
        let mut conditions = Vec::new();
        if !self.events.is_empty() {
            let events: Vec<String> = self
                .events
                .iter()
                .map(|event| string_literal(event))
                .collect();
            conditions.push(format!("event IN ({})", events.join(", ")));
        }
        conditions.extend(match self.days {
            Some(days) if self.business_event.is_some() => Some(format!(
                "ts >= today() - INTERVAL '{} days' AND ts < today() + INTERVAL '1 day'",
                days.saturating_sub(1)
            )),
            Some(days) => Some(format!(
                "ts >= now() - INTERVAL '{days} days' AND ts <= now()"
            )),
            None => until_now.then(|| "ts <= now()".to_owned()),
        });
        conditions.extend(condition);
        conditions.extend(self.filter_sql()?);
        let mut sql = format!("FROM {}", quoted(&self.table));
        if !conditions.is_empty() {
            sql += &format!("\nWHERE {}", conditions.join(" AND "));
        }
        Ok(sql)
    }
}

impl AggregateForm {
    fn sql(&self, rows: &RowSelection, kind: TagKind) -> Result<String, String> {
        let (number, source) = self.number(rows)?;
        let grouped = |select: &str| format!("SELECT oneid, {select}\n{source}\nGROUP BY oneid");
        if !self.include_zero && self.bins.is_empty() {
            return Ok(grouped(&format!("{} AS value", self.value(&number, kind))));
        }
        let totals = nested(&grouped(&format!("{number} AS total")));
        if !self.include_zero {
            let value = self.value("total", kind);
            return Ok(format!(
                "SELECT oneid, {value} AS value\nFROM {totals}\nWHERE total IS NOT NULL"
            ));
        }
        let value = self.value("coalesce(totals.total, 0)", kind);
        Ok(format!(
            "SELECT people.oneid, {value} AS value\n\
             FROM people LEFT JOIN {totals} totals ON totals.oneid = people.oneid"
        ))
    }

    /// The aggregate for one person, and the `FROM … WHERE …` of its rows.
    fn number(&self, rows: &RowSelection) -> Result<(String, String), String> {
        use AggregateFunction::{Avg, Count, CountDays, CountDistinct, Max, Min, Sum};
        let lines = rows.lines(&self.lines)?;
        let name = self.function.name();
        let column = self.column.as_ref().map(quoted).unwrap_or_default();
        let (plain, net) = (format!("{name}({column})"), lines.net_sum(&column));
        let all = rows.source_with(false, None)?;
        let purchases = rows.source_with(false, lines.purchase())?;
        Ok(match (self.function, &lines.order) {
            (Count, _) => (lines.orders(None), purchases),
            (CountDays, _) => (COUNT_DAYS.to_owned(), purchases),
            (CountDistinct, _) => (format!("count(DISTINCT {column})"), purchases),
            (Sum, _) => (net, all),
            (Avg, None) if lines.refund.is_none() => (plain, all),
            (Avg, _) => {
                let orders = lines.orders(lines.purchase().as_deref());
                let source = rows.source_with(false, self.column.as_ref().map(is_not_null))?;
                (format!("{net} / {orders}"), source)
            }
            (Min | Max, None) => (plain, purchases),
            (Min | Max, Some(order)) => {
                // The rows without an order number form one SQL group, but each is an order.
                let orders = nested(&format!(
                    "SELECT oneid, CASE WHEN {order} IS NULL THEN {}\n  \
                     ELSE {net} END AS order_total\n{all}\nGROUP BY oneid, {order}{}",
                    lines.of_purchases(&plain),
                    lines.having_purchase()
                ));
                (format!("{name}(order_total)"), format!("FROM {orders}"))
            }
        })
    }

    fn value(&self, number: &str, kind: TagKind) -> String {
        if self.bins.is_empty() {
            return match kind {
                TagKind::Int if self.function.is_count() => number.to_owned(),
                // A cast to DECIMAL rounds, unlike one to BIGINT.
                TagKind::Int => format!("CAST({number} AS DECIMAL(18, 0))"),
                _ => converted(number, kind),
            };
        }
        let branches = self.bins.iter().map(|bin| match &bin.below {
            Some(below) => format!(
                "  WHEN {number} < {below} THEN {}\n",
                string_literal(&bin.value)
            ),
            None => format!("  ELSE {}\n", string_literal(&bin.value)),
        });
        format!("CASE\n{}END", branches.collect::<String>())
    }
}

fn event_sql(
    rows: &RowSelection,
    value: &EventValue,
    extreme: &str,
    kind: TagKind,
) -> Result<String, String> {
    // Among equal times, `min_by` and `max_by` return the smallest value that is not NULL.
    let chosen = |column: &Name| converted(&format!("{extreme}_by({}, ts)", quoted(column)), kind);
    let (select, not_null) = match value {
        EventValue::Time => (format!("{extreme}(ts)"), None),
        EventValue::Date => (format!("CAST({extreme}(ts) AS DATE)"), None),
        EventValue::DaysSince => (format!("days_between({extreme}(ts), now())"), None),
        EventValue::Column(column) => (chosen(column), Some(column)),
        EventValue::RowColumn(column, _) => (chosen(column), None),
    };
    let source = rows.source(true, not_null)?;
    Ok(format!(
        "SELECT oneid, {select} AS value\n{source}\nGROUP BY oneid"
    ))
}

impl PreferenceForm {
    fn sql(&self, rows: &RowSelection) -> Result<String, String> {
        let column = quoted(&self.column);
        let lines = rows.lines(&OrderLines::default())?;
        let score = match &self.amount {
            Some(amount) => format!("coalesce(sum({}), 0)", quoted(amount)),
            None => lines.orders(lines.purchase().as_deref()),
        };
        let source = rows.source_with(false, Some(is_not_null(&self.column)))?;
        let having = lines.having_purchase();
        let scored = nested(&format!(
            "SELECT oneid, CAST({column} AS TEXT) AS choice, {score} AS score\n{source}\n\
             GROUP BY oneid, {column}{having}"
        ));
        let ranked = nested(&format!(
            "SELECT oneid, choice,\n  \
             row_number() OVER (PARTITION BY oneid ORDER BY score DESC, choice) AS place\n\
             FROM {scored}"
        ));
        let top = self.top;
        Ok(format!(
            "SELECT oneid, choice AS value\nFROM {ranked}\nWHERE place <= {top}"
        ))
    }
}

impl RfmForm {
    /// SQL for R, F and M of every buyer as 64-bit integers, M in hundredths.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn measures_sql(&self, rows: &RowSelection) -> Result<String, String> {
        Ok(format!(
            "{}\nSELECT CAST(r AS BIGINT) AS r, CAST(f AS BIGINT) AS f, \
             CAST(round(m * 100) AS BIGINT) AS m FROM buyers",
            self.buyers(rows)?
        ))
    }

    /// SQL for one row: the thresholds of R, F and M as text, then the number of buyers.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn thresholds_sql(&self, rows: &RowSelection) -> Result<String, String> {
        let thresholds = MEASURES.iter().zip(&self.thresholds);
        let thresholds = thresholds.map(|(measure, threshold)| {
            format!("CAST({} AS TEXT) AS of_{measure}, ", threshold.sql(measure))
        });
        Ok(format!(
            "{}\nSELECT {}count(*) AS n FROM buyers",
            self.buyers(rows)?,
            thresholds.collect::<String>()
        ))
    }

    fn buyers(&self, rows: &RowSelection) -> Result<String, String> {
        let lines = rows.lines(&self.lines)?;
        let frequency = if self.counts_days {
            lines.of_purchases(COUNT_DAYS)
        } else {
            lines.orders(lines.purchase().as_deref())
        };
        let (last, having) = (lines.of_purchases("max(ts)"), lines.having_purchase());
        let (net, source) = (
            lines.net_sum(&quoted(&self.amount)),
            rows.source_with(true, None)?,
        );
        let buyers = nested(&format!(
            "SELECT oneid, days_between({last}, now()) AS r, {frequency} AS f,\n  \
             coalesce({net}, 0) AS m\n{source}\nGROUP BY oneid{having}"
        ));
        Ok(format!("WITH buyers AS {buyers}"))
    }

    fn sql(&self, rows: &RowSelection) -> Result<String, String> {
        let tests = MEASURES.iter().zip(["<=", ">=", ">="]);
        let tests = tests
            .zip(&self.thresholds)
            .map(|((measure, op), threshold)| {
                let mut bound = threshold.sql(measure);
                if !matches!(threshold, Threshold::Given(_)) {
                    bound = format!("(SELECT {bound} FROM buyers)");
                }
                format!(",\n  {measure} {op} {bound} AS {measure}")
            });
        let tests: String = tests.collect();
        let scores = nested(&format!("SELECT oneid{tests}\nFROM buyers"));
        let branches = CLASS_CONDITIONS.iter().zip(&self.classes);
        let branches =
            branches.map(|(when, name)| format!("  WHEN {when} THEN {}\n", string_literal(name)));
        let branches: String = branches.collect();
        let [.., worst] = &self.classes;
        let classes = format!(
            "SELECT oneid, CASE\n{branches}  ELSE {}\nEND AS value\nFROM {scores}",
            string_literal(worst)
        );
        let buyers = self.buyers(rows)?;
        Ok(match &self.non_buyers {
            None => format!("{buyers}\n{classes}"),
            Some(value) => format!(
                "{buyers}\nSELECT people.oneid, coalesce(classes.value, {}) AS value\n\
                 FROM people LEFT JOIN {} classes ON classes.oneid = people.oneid",
                string_literal(value),
                nested(&classes)
            ),
        })
    }
}

impl Threshold {
    /// The threshold as SQL: a constant, or an aggregate of `measure` over the buyers.
    fn sql(&self, measure: &str) -> String {
        match self {
            Self::Given(number) => number.clone(),
            Self::Mean => format!("avg({measure})"),
            Self::Percentile(percent) => format!("quantile({measure}, 0.{percent:02})"),
        }
    }
}

fn is_not_null(column: &Name) -> String {
    format!("{} IS NOT NULL", quoted(column))
}

/// Casts a value to the tag's type if that is text or decimal. Other kinds are not cast.
fn converted(value: &str, kind: TagKind) -> String {
    match kind {
        TagKind::Category | TagKind::Text | TagKind::Set => format!("CAST({value} AS TEXT)"),
        TagKind::Decimal { precision, scale } => {
            format!("CAST({value} AS DECIMAL({precision}, {scale}))")
        }
        TagKind::Bool | TagKind::Int | TagKind::Date | TagKind::Timestamp => value.to_owned(),
    }
}

/// A query in parentheses, indented. Line breaks inside string literals stay as they are.
pub(super) fn nested(query: &str) -> String {
    let mut sql = "(\n  ".to_owned();
    let mut is_in_string = false;
    for letter in query.chars() {
        sql.push(letter);
        is_in_string ^= letter == '\'';
        if letter == '\n' && !is_in_string {
            sql.push_str("  ");
        }
    }
    sql + "\n)"
}
