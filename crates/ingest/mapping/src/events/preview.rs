//! The figures by which a user judges a definition: its statuses and its totals.

use tagma_core::{
    Message, ToMessage,
    business_event::{
        BusinessEvent, EventRead, EventScope, EventSource, EventView, Expansion, Lines, NO_TIME,
        Refunds, StatusClass, columns, expand,
    },
    error::{ServiceError, ServiceResult as Result},
    message,
    schema::Name,
    segment::BindError,
    sql_text::count_in,
};

use super::{
    host::{Select, VALUES_MAX, text_in},
    questions::invalid,
    statuses::suggested_class,
};

/// The figures of a definition over all time. Amounts are decimal numbers as text.
#[derive(Debug, Clone, Default)]
pub struct Preview {
    /// By source, the most frequent first.
    pub statuses: Vec<StatusTotal>,
    /// The counted lines, without adjustment lines.
    pub lines: u64,
    /// The occurrences.
    pub occurrences: u64,
    /// The people with an occurrence.
    pub people: u64,
    /// The paid, refunded and net amounts, if the event has an amount.
    pub amounts: Option<[String; 3]>,
    /// Rows that deserve attention.
    pub warnings: Vec<Message>,
    /// That of a proposal: see [`Proposal::evidence`](super::Proposal::evidence).
    pub evidence: Vec<Message>,
}

/// The rows of a source that have one status.
#[derive(Debug, Clone)]
pub struct StatusTotal {
    /// The source, or the table of refunds.
    pub source: Name,
    /// The status; `None` is NULL.
    pub value: Option<String>,
    /// Its class, if it has one.
    pub class: Option<StatusClass>,
    /// Otherwise the class that its wording suggests.
    pub suggested: Option<StatusClass>,
    /// The number of rows, without adjustment lines.
    pub rows: u64,
    /// The sum of their amounts.
    pub amount: Option<String>,
}

fn rejected(error: BindError) -> ServiceError {
    invalid(error.to_message())
}

fn has_adjustments(event: &BusinessEvent) -> bool {
    event.has_lines() && !event.has_property(columns::IS_ADJUSTMENT)
}

/// Computes the figures of a definition, which need not be saved. `engine` must know its derived
/// tables.
///
/// # Errors
/// Invalid if it does not fit the tables of `scope`; those of the queries.
pub async fn preview(
    engine: &dyn Select,
    scope: EventScope<'_>,
    event: &BusinessEvent,
) -> Result<Preview> {
    event
        .check(&scope)
        .map_err(|error| invalid(error.message))?;
    let mut read = vec![
        columns::STATUS,
        columns::CLASS,
        columns::IS_COUNTED,
        columns::IS_UNMATCHED,
    ];
    if event.has_amount() {
        read.extend([columns::AMOUNT, columns::REFUND]);
    }
    if has_adjustments(event) {
        read.push(columns::IS_ADJUSTMENT);
    }
    let all = expand(event, &scope, &EventRead::new(&read, Lines::All)).map_err(rejected)?;
    let row_count = if has_adjustments(event) {
        "count(CASE WHEN NOT is_adjustment THEN 1 END)"
    } else {
        "count(*)"
    };
    let mut preview = Preview::default();
    for (number, source) in event.sources.iter().enumerate() {
        let mut own = all.clone();
        own.branches.retain(|branch| branch.source_number == number);
        if let Some(Refunds::Table(table)) = &source.refunds {
            let mut refunds = own.clone();
            refunds.branches.retain(|branch| branch.is_refund);
            own.branches.retain(|branch| !branch.is_refund);
            preview.add_part(engine, source, &own, row_count).await?;
            preview.add_part(engine, table, &refunds, row_count).await?;
        } else {
            preview.add_part(engine, source, &own, row_count).await?;
        }
    }
    preview.add_totals(engine, scope, event).await?;
    Ok(preview)
}

impl Preview {
    async fn add_part(
        &mut self,
        engine: &dyn Select,
        part: &EventSource,
        lines: &Expansion,
        row_count: &str,
    ) -> Result<()> {
        let is_refund_table = lines.branches.iter().all(|branch| branch.is_refund);
        let source = if is_refund_table {
            &part.table
        } else {
            &part.name
        };
        let amount = if !part.has_amount() {
            ""
        } else if is_refund_table {
            ", sum(refund)"
        } else {
            ", sum(coalesce(amount, -refund))"
        };
        let (status, grouping) = match part.status {
            None => ("''", String::new()),
            Some(_) => (
                "status",
                format!("GROUP BY status ORDER BY n DESC, status LIMIT {VALUES_MAX}"),
            ),
        };
        let sql = format!(
            "SELECT {status}, {row_count} AS n, \
             count(CASE WHEN \"class\" = '{NO_TIME}' THEN 1 END), \
             count(CASE WHEN is_counted AND is_unmatched THEN 1 END){amount} \
             FROM ({}) AS all_lines {grouping}",
            lines.sql()
        );
        let groups = engine.select(&sql).await?;
        if let Some(status) = &part.status {
            for row in &groups {
                let value = text_in(row, 0);
                let class = status.classes.get(&value).copied();
                let unclassified = value.as_deref().filter(|_| class.is_none());
                self.statuses.push(StatusTotal {
                    source: source.clone(),
                    suggested: unclassified.and_then(|text| suggested_class(text, is_refund_table)),
                    value,
                    class,
                    rows: count_in(row, 1),
                    amount: text_in(row, 4),
                });
            }
        }
        let total = |column| groups.iter().map(|row| count_in(row, column)).sum::<u64>();
        if let rows @ 1.. = total(2) {
            self.warnings.push(message!(
                "preview_without_time",
                "{rows} rows of `{source}` have no time, and do not count",
                rows,
                source
            ));
        }
        if let rows @ 1.. = total(3) {
            let tables = Vec::from_iter(part.all_lookups().map(|lookup| lookup.table.as_str()));
            self.warnings.push(message!(
                "preview_unmatched",
                "{rows} counted rows of `{source}` have a key that is NULL or has no match in \
                 {tables}; they stay in the totals",
                rows,
                source,
                tables = tables.join(", ")
            ));
        }
        Ok(())
    }

    async fn add_totals(
        &mut self,
        engine: &dyn Select,
        scope: EventScope<'_>,
        event: &BusinessEvent,
    ) -> Result<()> {
        let sums = if event.has_amount() {
            ", sum(amount), sum(refund), sum(net_amount)"
        } else {
            ""
        };
        let query = |counts: &str, view| {
            let rows = event.view_sql(view, &scope).map_err(rejected);
            rows.map(|rows| format!("SELECT {counts}{sums} FROM ({rows}) AS counted"))
        };
        let counts = if has_adjustments(event) {
            "count(CASE WHEN NOT is_refund AND NOT is_adjustment THEN 1 END)"
        } else {
            "count(CASE WHEN NOT is_refund THEN 1 END)"
        };
        let lines = query(counts, EventView::Lines)?;
        let orders = query("count(*), count(DISTINCT oneid)", EventView::Occurrences)?;
        let lines = engine.select(&lines).await?.pop().unwrap_or_default();
        let orders = engine.select(&orders).await?.pop().unwrap_or_default();
        self.lines = count_in(&lines, 0);
        self.occurrences = count_in(&orders, 0);
        self.people = count_in(&orders, 1);
        let or_zero = |sum: Option<String>| sum.unwrap_or_else(|| "0".to_owned());
        let amounts = [1, 2, 3].map(|column| or_zero(text_in(&lines, column)));
        let matched = or_zero(text_in(&orders, 3));
        // A till gives each refund a document number of its own.
        let mut sources = event.sources.iter();
        let has_own_numbers = matched.trim_matches(['0', '.']).is_empty()
            && sources.all(|source| source.refund_table().is_none());
        let can_match = event.has_key() && event.has_refund_lines() && !has_own_numbers;
        if can_match && matched != amounts[1] {
            self.warnings.push(message!(
                "preview_refunds_without_order",
                "some refunds match no counted order, but still reduce net sales (all refunds: \
                 {total}; matched: {matched})",
                total = amounts[1],
                matched
            ));
        }
        self.amounts = event.has_amount().then_some(amounts);
        Ok(())
    }
}
