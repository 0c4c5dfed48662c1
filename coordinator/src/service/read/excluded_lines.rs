//! The SQL that finds the lines which a business event excludes for an unclassified status or a
//! missing time.
//!
//! Each reason gets its own filter and aggregation, so scans can test dictionary codes or skip row
//! groups. A table whose scans must merge runs gets one filter for all reasons.

use tagma_core::{
    business_event::{
        Branch, BusinessEvent, EventSource, NO_TIME, UNCLASSIFIED,
        columns::{AMOUNT, CLASS, IS_ADJUSTMENT, REFUND, STATUS},
    },
    schema::{Name, TableSchema},
    segment::{Literal, Scalar},
    sql_text::string_literal,
};

/// The maximum number of groups of lines in one notice.
const GROUPS_MAX: usize = 20;

/// The columns that [`narrowed`] and [`groups_sql`] need.
pub(super) fn needed_columns(event: &BusinessEvent) -> Vec<&'static str> {
    let mut columns = vec![CLASS, STATUS];
    if event.has_amount() {
        columns.extend([AMOUNT, REFUND]);
    }
    columns.extend(has_adjustments(event).then_some(IS_ADJUSTMENT));
    columns
}

/// Whether an order can have an adjustment line for the rest of its total, which is not a stored
/// row.
fn has_adjustments(event: &BusinessEvent) -> bool {
    let mut lines = event.sources.iter().filter_map(|one| one.lines.as_ref());
    lines.any(|one| one.amount.is_some()) && event.has_lines() && !event.has_property(IS_ADJUSTMENT)
}

/// Whether every scan of a table merges its runs, to find the last version of each key.
pub(super) fn needs_merge(table: &TableSchema) -> bool {
    table.kind.has_key() && !table.has_table_keys()
}

/// Splits `branch`, which selects all lines, into disjoint branches that together select exactly
/// its excluded lines.
pub(super) fn narrowed(event: &BusinessEvent, branch: &Branch) -> Vec<Branch> {
    let mut reasons = reasons(event, branch);
    if needs_merge(&branch.table) {
        reasons = vec![Scalar::Or(reasons)];
    }
    let with_filter = |reason: Scalar| {
        let mut narrowed = branch.clone();
        let conditions = branch.rows.filter.iter().cloned().chain([reason]);
        narrowed.rows.filter = Some(Scalar::And(conditions.collect()).normalize());
        narrowed
    };
    reasons.into_iter().map(with_filter).collect()
}

/// The conditions under which the class of a line is [`NO_TIME`], and [`UNCLASSIFIED`].
fn reasons(event: &BusinessEvent, branch: &Branch) -> Vec<Scalar> {
    let classes = match branch.columns.get(CLASS) {
        Some(Scalar::Case { branches, .. }) => branches.as_slice(),
        _ => &[],
    };
    let mut reasons = Vec::new();
    let mut listed = Vec::new();
    for (condition, class) in classes {
        if matches!(class, Scalar::Literal(Literal::Text(name)) if name == NO_TIME) {
            reasons.push(condition.clone());
        } else {
            listed.push(condition.clone());
        }
    }
    let part = refund_table(event, branch).unwrap_or(&event.sources[branch.source_number]);
    if let Some((statuses, value)) = part.status.as_ref().zip(branch.columns.get(STATUS)) {
        let mut unlisted = vec![Scalar::Not(Box::new(Scalar::Or(listed)))];
        if !statuses.classes.contains_key(&None) {
            unlisted.push(Scalar::IsNull {
                value: Box::new(value.clone()),
                negated: false,
            });
        }
        reasons.push(Scalar::Or(unlisted));
    }
    reasons
}

fn refund_table<'e>(event: &'e BusinessEvent, branch: &Branch) -> Option<&'e EventSource> {
    let source = &event.sources[branch.source_number];
    source.refund_table().filter(|_| branch.is_refund)
}

/// The source name that a branch's statuses are reported under. A refund table has statuses of its
/// own, which are classified under the table's name.
fn source_name<'e>(event: &'e BusinessEvent, branch: &'e Branch) -> &'e Name {
    refund_table(event, branch).map_or(&branch.source, |refunds| &refunds.table)
}

/// SQL for the class, source, status, row count and amount of the largest groups of excluded lines.
/// `branches` come from [`narrowed`], and `from` returns the `FROM` clause of each.
pub(super) fn groups_sql(
    event: &BusinessEvent,
    branches: &[&Branch],
    from: &dyn Fn(&Branch) -> String,
) -> String {
    let sum = |value: &str| {
        if event.has_amount() {
            format!("sum({value})")
        } else {
            "CAST(NULL AS TEXT)".to_owned()
        }
    };
    let amount = sum(&format!("coalesce({AMOUNT}, {REFUND})"));
    let count = if has_adjustments(event) {
        format!("count(CASE WHEN NOT {IS_ADJUSTMENT} THEN 1 END)")
    } else {
        "count(*)".to_owned()
    };
    let mut groups = Vec::new();
    for branch in branches {
        // Do not group by the constant `source`: that would make the aggregation depend on row
        // order.
        groups.push(format!(
            "SELECT {CLASS}, {} AS source, CASE WHEN {CLASS} = '{UNCLASSIFIED}' THEN {STATUS} END \
             AS unlisted, {count} AS line_count, {amount} AS total {} GROUP BY 1, 3",
            string_literal(source_name(event, branch).as_str()),
            from(branch)
        ));
    }
    format!(
        "SELECT {CLASS}, source, unlisted, CAST(sum(line_count) AS BIGINT) AS all_lines, {} AS \
         all_total FROM ({}) AS line_groups GROUP BY 1, 2, 3 ORDER BY 1, 4 DESC, 2, 3 \
         LIMIT {GROUPS_MAX}",
        sum("total"),
        groups.join(" UNION ALL ")
    )
}
