//! The SQL that finds the lines and refunds of a business event that do not fit their orders, and
//! the orders that two of its sources share. It joins lines to their orders only where it must.

use tagma_core::{
    Value,
    business_event::{
        Branch, BusinessEvent, EventRead, EventSource, Expansion, Lines, Refunds, YIELDED,
        columns::{CLASS, HAS_COUNTED_ORDER, HAS_ORDER, IS_COUNTED, OCCURRENCE, REFUND},
        expand,
    },
    event_notice::{OrderProblem, OrderProblemKind},
    id::{Owners, WAITING},
    schema::{Column, Derivation, Name, TableSchema},
    segment::{BindError, Literal, Scalar, Scope},
    sql_text::count_in,
};

use super::internal_sql::Row;

/// The property that a search for mixed signs adds to its copy of the event.
const SIGNED_REFUND: &str = "signed_refund";

/// If refunds are stored among a table's orders, none matches an order, and they have at least this
/// many order numbers, then they are taken to be numbered separately, and no order is missing.
const OWN_NUMBERS_MIN: usize = 10;

/// A query whose only row, if any, has a count and an amount for each of its `problems`.
#[derive(Debug, Clone)]
pub(super) struct OrderQuery {
    pub(super) sql: String,
    /// The derived tables that `sql` reads.
    pub(super) derived: Vec<TableSchema>,
    /// The problems that the query looks for, with their `rows` and `amount` still unset.
    pub(super) problems: Vec<OrderProblem>,
    /// A cheaper query. If it finds no problem, this one has none either.
    pub(super) precheck: Option<Box<OrderQuery>>,
}

/// The tables that a query reads, and whether it reads the rows of guests too.
#[derive(Clone, Copy)]
struct QueryInput<'a> {
    scope: &'a dyn Scope,
    with_guests: bool,
}

impl QueryInput<'_> {
    /// The query for the refund lines, or the other lines, of `event`. See [`branch_sql`].
    fn lines_sql(
        self,
        event: &BusinessEvent,
        read: &EventRead,
        is_refund: bool,
        derived: &mut Vec<TableSchema>,
    ) -> Result<String, BindError> {
        let Expansion { columns, branches } = expand(event, self.scope, read)?;
        let branches = branches.iter().filter(|one| one.is_refund == is_refund);
        let queries = branches.map(|one| branch_sql(one, &columns, self.with_guests, derived));
        Ok(Vec::from_iter(queries).join(" UNION ALL "))
    }
}

/// The query for the lines of a branch. The derived tables that it reads are added to `derived`.
fn branch_sql(
    branch: &Branch,
    columns: &[Column],
    with_guests: bool,
    derived: &mut Vec<TableSchema>,
) -> String {
    if branch.table.derivation.is_some() {
        derived.push(branch.table.clone());
    }
    let people = branch.sql(columns, &[]);
    let has_guests = with_guests && branch.has_guests;
    let Some(table) = branch.table.unowned(Owners::Guests).filter(|_| has_guests) else {
        return people;
    };
    // The rows of a guest's order have the same `oneid` in every table, so joins on it still work.
    let guests = branch.sql_over(&format!("\"{}\"", table.name), columns, &[]);
    derived.push(table);
    format!("{people} UNION ALL {guests}")
}

impl OrderQuery {
    /// The problems that the result of the query shows.
    pub(super) fn found(&self, rows: &[Row]) -> Vec<OrderProblem> {
        let Some(row) = rows.first() else {
            return Vec::new();
        };
        let problems = self.problems.iter().enumerate().map(|(position, problem)| {
            let amount = row.get(2 * position + 1).filter(|value| !value.is_null());
            OrderProblem {
                rows: count_in(row, 2 * position),
                amount: amount.map(Value::to_text),
                ..problem.clone()
            }
        });
        problems.filter(|problem| problem.rows > 0).collect()
    }
}

/// A copy of a business event with one line for each stored row of its sources, so that it needs no
/// joins. Its statuses, times and keys are those of `event`, but its amounts are not.
pub(in crate::service) fn stored_form(event: &BusinessEvent, scope: &dyn Scope) -> BusinessEvent {
    let mut stored = event.clone();
    for source in &mut stored.sources {
        source.yields_to = None;
        source.matched.copied_source = None;
        source.matches_refunds = false;
        if !source.has_orders() {
            continue;
        }
        let zero = Scalar::Literal(Literal::Int(0));
        source.amount = source.has_amount().then_some(zero);
        source.total = None;
        source.lines = None;
        if source.occurrence.is_empty()
            && let Some(parent) = scope.table(source.table.as_str())
        {
            source.occurrence = parent.key;
        }
    }
    stored
}

/// The query for the number of a child table's rows whose parent is unknown.
pub(super) fn waiting_sql(child: &Name) -> String {
    let prefix = Derivation::WAITING_PREFIX;
    format!("SELECT count(CASE WHEN oneid = {WAITING} THEN 1 END) FROM \"{prefix}{child}\"")
}

/// The queries for all problems that `event` can have. `rows_of` estimates the size of a table.
///
/// # Errors
/// The event does not fit the tables of `scope`.
pub(super) fn order_queries(
    event: &BusinessEvent,
    scope: &dyn Scope,
    rows_of: &dyn Fn(&Name) -> u64,
) -> Result<Vec<OrderQuery>, BindError> {
    let mut queries = Vec::new();
    for source in &event.sources {
        let child = source
            .lines_table()
            .and_then(|name| scope.table(name.as_str()));
        if let Some(child) = child.filter(|table| table.parent_key().is_some()) {
            queries.push(OrderQuery {
                sql: waiting_sql(&child.name),
                derived: Vec::new(),
                problems: vec![OrderProblem {
                    other: Some(source.name.clone()),
                    ..problem(OrderProblemKind::WaitingLines, &child.name)
                }],
                precheck: None,
            });
        }
    }
    let input = QueryInput {
        scope,
        with_guests: true,
    };
    let mut stored = stored_form(event, scope);
    for (own, source) in stored.sources.iter().zip(&event.sources) {
        let alone = BusinessEvent::new(event.name.clone(), event.kind, vec![own.clone()]);
        queries.extend(unmatched_refunds(&alone, source.matches_refunds, input)?);
        if source.total.is_some() {
            queries.extend(repeated_refunds(&alone, input)?);
        }
        queries.extend(mixed_signs(alone, input)?);
        queries.extend(mixed_line_signs(event, source, input)?);
    }
    for (own, source) in stored.sources.iter_mut().zip(&event.sources) {
        own.yields_to = source.preferred_source().cloned();
    }
    queries.extend(shared_orders(&stored, scope, rows_of)?);
    Ok(queries)
}

fn problem(kind: OrderProblemKind, source: &Name) -> OrderProblem {
    OrderProblem {
        kind,
        source: source.clone(),
        other: None,
        rows: 0,
        amount: None,
    }
}

/// The query for refund lines whose order is missing or does not count. `event` has one source.
fn unmatched_refunds(
    event: &BusinessEvent,
    matches_refunds: bool,
    input: QueryInput<'_>,
) -> Result<Option<OrderQuery>, BindError> {
    let source = &event.sources[0];
    let has_key = !source
        .refund_table()
        .unwrap_or(source)
        .occurrence
        .is_empty();
    if !source.has_refund_lines() || !has_key || !event.has_amount() {
        return Ok(None);
    }
    let mut derived = Vec::new();
    let columns = [OCCURRENCE, REFUND, IS_COUNTED, HAS_ORDER, HAS_COUNTED_ORDER];
    let read = EventRead::new(&columns, Lines::All);
    let refunds = input.lines_sql(event, &read, true, &mut derived)?;
    let states = format!(
        "SELECT count(*) AS line_count, sum(refund) AS total, \
         max(CASE WHEN {HAS_COUNTED_ORDER} THEN 2 WHEN {HAS_ORDER} THEN 1 ELSE 0 END) AS \
         order_state FROM ({refunds}) AS refund_lines \
         WHERE {IS_COUNTED} GROUP BY oneid, occurrence"
    );
    let mut kinds = vec![OrderProblemKind::RefundWithoutOrder];
    if source.status.is_some() && !matches_refunds {
        kinds.push(OrderProblemKind::RefundOfUncountedOrder);
    }
    let results = (0..kinds.len()).map(|state| {
        format!(
            "CAST(sum(CASE WHEN order_state = {state} THEN line_count END) AS BIGINT) AS \
             rows_{state}, sum(CASE WHEN order_state = {state} THEN total END) AS total_{state}"
        )
    });
    let results = Vec::from_iter(results).join(", ");
    let mut sql = format!("SELECT {results} FROM ({states}) AS refunded_orders");
    if source.refund_table().is_none() {
        sql = format!("{sql} HAVING max(order_state) > 0 OR count(*) < {OWN_NUMBERS_MIN}");
    }
    Ok(Some(OrderQuery {
        sql,
        derived,
        problems: Vec::from_iter(kinds.into_iter().map(|kind| problem(kind, &source.name))),
        precheck: None,
    }))
}

/// The query for refunds that are rows of the orders' own table, and repeat the order and amount of
/// another refund. They may be duplicates, or equal partial refunds. `event` has one source.
fn repeated_refunds(
    event: &BusinessEvent,
    input: QueryInput<'_>,
) -> Result<Option<OrderQuery>, BindError> {
    let source = &event.sources[0];
    let is_in_log = |refunds: &EventSource| refunds.table == source.table && refunds.has_key();
    if !source.refund_table().is_some_and(is_in_log) || !event.has_amount() {
        return Ok(None);
    }
    let mut derived = Vec::new();
    let read = EventRead::new(&[OCCURRENCE, REFUND], Lines::WithRefunds);
    let refunds = input.lines_sql(event, &read, true, &mut derived)?;
    let sql = format!(
        "SELECT CAST(sum(line_count - 1) AS BIGINT) AS extra_rows, \
         sum(total - refund) AS extra_total FROM \
         (SELECT refund, count(*) AS line_count, sum(refund) AS total FROM ({refunds}) AS \
         refund_lines WHERE occurrence IS NOT NULL AND refund > 0 \
         GROUP BY oneid, occurrence, refund) AS equal_refunds"
    );
    Ok(Some(OrderQuery {
        sql,
        derived,
        problems: vec![problem(OrderProblemKind::RepeatedRefunds, &source.name)],
        precheck: None,
    }))
}

/// The query for the `refunds` values that have the less frequent sign. `event` has one source.
fn mixed_signs(
    mut event: BusinessEvent,
    input: QueryInput<'_>,
) -> Result<Option<OrderQuery>, BindError> {
    let source = &mut event.sources[0];
    let is_refund = source.has_refund_lines();
    match &mut source.refunds {
        None => return Ok(None),
        Some(Refunds::Column(value)) => source.properties = signed(Some(&*value)),
        Some(Refunds::Where(_)) => source.properties = signed(source.amount.as_ref()),
        Some(Refunds::Table(table)) => {
            source.properties.clear();
            table.properties = signed(table.amount.as_ref());
        }
    }
    if event.properties().is_empty() {
        return Ok(None);
    }
    sign_query(&event, is_refund, input).map(Some)
}

/// The query for the `lines.refund` values of `source` that have the less frequent sign.
fn mixed_line_signs(
    event: &BusinessEvent,
    source: &EventSource,
    input: QueryInput<'_>,
) -> Result<Option<OrderQuery>, BindError> {
    let mut joined = source.clone();
    joined.yields_to = None;
    joined.properties.clear();
    let Some(lines) = joined.lines.as_mut().filter(|lines| lines.refund.is_some()) else {
        return Ok(None);
    };
    lines.properties = signed(lines.refund.as_ref());
    let table = lines.table.as_ref().unwrap_or(&source.table);
    let stored = EventSource {
        name: source.name.clone(),
        filter: lines.filter.clone(),
        time: source.time.clone().filter(|_| lines.table.is_none()),
        lookups: lines.lookups.clone(),
        properties: lines.properties.clone(),
        ..EventSource::new(table.clone())
    };
    let query_of = |own: EventSource| {
        let alone = BusinessEvent::new(event.name.clone(), event.kind, vec![own]);
        sign_query(&alone, false, input)
    };
    let mut query = query_of(joined)?;
    // There is no precheck if the lines alone are not a valid source, as when their parent has no
    // time.
    query.precheck = query_of(stored).ok().map(Box::new);
    Ok(Some(query))
}

/// The property list that exposes `value`, a refund with its sign, as [`SIGNED_REFUND`].
fn signed(value: Option<&Scalar>) -> Vec<(Name, Scalar)> {
    let property = Name::new(SIGNED_REFUND).expect("a valid name");
    Vec::from_iter(value.map(|value| (property, value.clone())))
}

/// Counts the less frequent sign of [`SIGNED_REFUND`] in the refund lines, or in the other lines,
/// of an event with one source.
fn sign_query(
    event: &BusinessEvent,
    is_refund: bool,
    input: QueryInput<'_>,
) -> Result<OrderQuery, BindError> {
    let mut derived = Vec::new();
    let read = EventRead::new(&[SIGNED_REFUND], Lines::WithRefunds);
    let refunds = input.lines_sql(event, &read, is_refund, &mut derived)?;
    let sql = format!(
        "SELECT CASE WHEN plus_rows < minus_rows THEN plus_rows ELSE minus_rows END AS few_rows, \
         CASE WHEN plus_rows < minus_rows THEN plus_total ELSE minus_total END AS few_total FROM \
         (SELECT count(CASE WHEN {SIGNED_REFUND} > 0 THEN 1 END) AS plus_rows, \
         count(CASE WHEN {SIGNED_REFUND} < 0 THEN 1 END) AS minus_rows, \
         sum(CASE WHEN {SIGNED_REFUND} > 0 THEN {SIGNED_REFUND} END) AS plus_total, \
         sum(CASE WHEN {SIGNED_REFUND} < 0 THEN {SIGNED_REFUND} END) AS minus_total \
         FROM ({refunds}) AS refund_lines) AS signs"
    );
    let source = &event.sources[0].name;
    Ok(OrderQuery {
        sql,
        derived,
        problems: vec![problem(OrderProblemKind::MixedRefundSigns, source)],
        precheck: None,
    })
}

/// For each pair of sources, the query for the orders of a person or a guest that count in both.
fn shared_orders(
    event: &BusinessEvent,
    scope: &dyn Scope,
    rows_of: &dyn Fn(&Name) -> u64,
) -> Result<Vec<OrderQuery>, BindError> {
    let mut queries = Vec::new();
    if event.sources.len() < 2 {
        return Ok(queries);
    }
    let read = EventRead::new(&[OCCURRENCE], Lines::Counted);
    let Expansion { columns, branches } = expand(event, scope, &read)?;
    let source_of = |branch: &Branch| &event.sources[branch.source_number];
    for (position, first) in branches.iter().enumerate() {
        for second in &branches[position + 1..] {
            if !may_share_orders(source_of(first), source_of(second)) {
                continue;
            }
            // Put the smaller table on the left, because the join keeps that side in memory.
            let mut sides = [first, second];
            sides.sort_by_key(|branch| rows_of(&source_of(branch).table));
            let mut derived = Vec::new();
            let has_guests = first.has_guests && second.has_guests;
            let [left, right] =
                sides.map(|branch| branch_sql(branch, &columns, has_guests, &mut derived));
            let problems = vec![OrderProblem {
                other: Some(second.source.clone()),
                ..problem(OrderProblemKind::SharedOrders, &first.source)
            }];
            let input = QueryInput {
                scope,
                with_guests: has_guests,
            };
            let precheck = shared_lines(event, sides.map(source_of), &problems, input);
            queries.push(OrderQuery {
                sql: format!(
                    "SELECT count(*) FROM (SELECT a.oneid, a.occurrence FROM (SELECT oneid, \
                     occurrence FROM ({left}) AS own_lines GROUP BY oneid, occurrence) AS a JOIN \
                     ({right}) AS b ON a.oneid = b.oneid AND a.occurrence = b.occurrence \
                     GROUP BY a.oneid, a.occurrence) AS shared_orders"
                ),
                derived,
                problems,
                precheck: precheck.ok().map(Box::new),
            });
        }
    }
    Ok(queries)
}

/// Counts the lines that the source `own` would lose if it yielded to `other`. A derived table
/// finds them person by person, which is far cheaper than a join.
fn shared_lines(
    event: &BusinessEvent,
    [own, other]: [&EventSource; 2],
    problems: &[OrderProblem],
    input: QueryInput<'_>,
) -> Result<OrderQuery, BindError> {
    let mut sources = vec![own.clone(), other.clone()];
    sources[0].yields_to = Some(other.name.clone());
    sources[1].yields_to = None;
    let yielding = BusinessEvent::new(event.name.clone(), event.kind, sources);
    let read = EventRead::new(&[CLASS], Lines::All);
    let Expansion { columns, branches } = expand(&yielding, input.scope, &read)?;
    let mut derived = Vec::new();
    let lines = branch_sql(&branches[0], &columns, input.with_guests, &mut derived);
    Ok(OrderQuery {
        sql: format!("SELECT count(*) FROM ({lines}) AS own_lines WHERE {CLASS} = '{YIELDED}'"),
        derived,
        problems: problems.to_vec(),
        precheck: None,
    })
}

fn may_share_orders(first: &EventSource, second: &EventSource) -> bool {
    !first.occurrence.is_empty()
        && first.occurrence.len() == second.occurrence.len()
        && first.yields_to.as_ref() != Some(&second.name)
        && second.yields_to.as_ref() != Some(&first.name)
}

#[cfg(test)]
mod tests {
    use tagma_core::business_event::Definitions;

    use super::*;
    use crate::testing::documents;

    /// The kinds of problems that an event with these sources is searched for.
    fn searched(sources: &str, matches_refunds: bool) -> Vec<OrderProblemKind> {
        let table = |name: &str| {
            format!(
                "{{table: {name}, kind: events, time: at, identifiers: {{member: member}}, \
                 columns: {{num: text, paid: int, state: text}}}}\n---\n"
            )
        };
        let tables = ["web", "erp", "returns"].map(table).concat();
        let event = format!("{{business_event: sale, sources: [{sources}]}}");
        let mut documents = documents(&format!("{tables}{event}"));
        for source in &mut documents.business_events[0].sources {
            source.matches_refunds &= matches_refunds;
        }
        let scope = Definitions {
            tables: &documents.tables,
            ..Definitions::default()
        };
        let event = &documents.business_events[0];
        let queries = order_queries(event, &scope, &|_| 0).unwrap();
        let problems = queries.into_iter().flat_map(|query| query.problems);
        problems.map(|problem| problem.kind).collect()
    }

    #[test]
    fn two_sources_are_compared_until_one_yields() {
        let web = "{table: web, occurrence: num, amount: paid}";
        assert_eq!(searched(web, true), []);
        let both = format!("{web}, {{table: erp, occurrence: num, amount: paid}}");
        assert_eq!(searched(&both, true), [OrderProblemKind::SharedOrders]);
        let decided = both.replace("table: erp", "table: erp, yields_to: web");
        assert_eq!(searched(&decided, true), []);
    }

    #[test]
    fn the_orders_of_guests_are_compared() {
        let table = |name: &str| {
            format!(
                "{{table: {name}, kind: events, time: at, identifiers: {{member: member}}, \
                 guests: {{by: num}}, columns: {{num: text}}}}\n---\n"
            )
        };
        let tables = ["web", "erp"].map(table).concat();
        let documents = documents(&format!(
            "{tables}{{business_event: sale, sources: [{{table: web, occurrence: num}}, \
             {{table: erp, occurrence: num}}]}}"
        ));
        let scope = Definitions {
            tables: &documents.tables,
            ..Definitions::default()
        };
        let event = &documents.business_events[0];
        let queries = order_queries(event, &scope, &|_| 0).unwrap();
        for table in ["_guests_web", "_guests_erp"] {
            assert!(queries[0].sql.contains(table));
        }
        let precheck = queries[0].precheck.as_ref().unwrap();
        assert!(precheck.sql.contains("_guests__order0_sale"));
    }

    /// The queries for an event with one source over `web`, which keeps guests.
    fn queries_over_web(source: &str) -> Vec<OrderQuery> {
        let documents = documents(&format!(
            "{{table: web, kind: events, time: at, identifiers: {{member: member}}, \
             guests: {{by: num}}, columns: {{num: text, paid: int, back: int}}}}\n---\n\
             {{business_event: sale, sources: [{{table: web, occurrence: num, {source}}}]}}"
        ));
        let scope = Definitions {
            tables: &documents.tables,
            ..Definitions::default()
        };
        order_queries(&documents.business_events[0], &scope, &|_| 0).unwrap()
    }

    #[test]
    fn the_refunds_of_guests_are_searched() {
        let queries = queries_over_web("amount: paid, refunds: {where: paid < 0}");
        assert_eq!(queries.len(), 2);
        for (query, table) in queries.iter().zip(["_guests__refund0_sale", "_guests_web"]) {
            let mut declared = query.derived.iter().map(|own| own.name.as_str());
            assert!(query.sql.contains(table));
            assert!(declared.any(|name| name == table));
        }
    }

    #[test]
    fn orders_are_joined_only_if_their_lines_have_refunds_of_both_signs() {
        assert!(queries_over_web("lines: {amount: paid}").is_empty());
        let queries = queries_over_web("lines: {amount: paid, refund: back}");
        let kind = queries[0].problems[0].kind;
        assert_eq!(kind, OrderProblemKind::MixedRefundSigns);
        let tables = |query: &OrderQuery| {
            Vec::from_iter(query.derived.iter().map(|table| table.name.to_string()))
        };
        assert_eq!(
            tables(&queries[0]),
            ["_order0_sale", "_guests__order0_sale"]
        );
        let precheck = queries[0].precheck.as_ref().unwrap();
        assert_eq!(precheck.problems, queries[0].problems);
        assert_eq!(tables(precheck), ["_guests_web"]);
    }

    #[test]
    fn a_refund_of_an_uncounted_order_is_a_problem_only_while_it_is_subtracted() {
        let source = "{table: web, occurrence: num, amount: paid, \
                      status: {value: state, counted: [paid], cancelled: [closed]}, \
                      refunds: {table: returns, occurrence: num, amount: paid}}";
        let missing = OrderProblemKind::RefundWithoutOrder;
        let uncounted = OrderProblemKind::RefundOfUncountedOrder;
        let signs = OrderProblemKind::MixedRefundSigns;
        assert_eq!(searched(source, true), [missing, signs]);
        assert_eq!(searched(source, false), [missing, uncounted, signs]);
    }
}
