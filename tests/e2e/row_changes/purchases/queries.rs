//! The queries of the purchase, the tags that they read, and the result that each must have.

use std::{cmp::Reverse, collections::BTreeSet};

use tagma_core::time::print_date;
use tagma_proto::pb::profile::v1::{PersonEventSummary, TimelineEntry};

use super::sales::{
    Line, MONTH_STARTS, Sale, Snapshot, buyers, group, money, net, orders, orders_again, paid,
    select, start_us,
};

/// The end of 20 June 2025 in Shanghai. Some orders are later.
pub(super) const AS_OF: &str = "--as-of=2025-06-20T15:59:59.999999Z";
pub(super) const TODAY: i64 = 20_259;

pub(super) const MARCH: usize = 2;
pub(super) const MAY: usize = 4;
pub(super) const MONTHS: usize = 6;

/// Live tags use the real clock, so none has a window that moves. `live_g1` starts in March.
pub(super) const TAGS: &str = r#"
{tag: orders_60d, aggregate: {table: purchase, function: count, days: 60}}
---
{tag: spent, aggregate: {table: purchase, function: sum, column: net_amount}}
---
{tag: largest_order, aggregate: {table: purchase, function: max, column: amount}}
---
tag: average_order
kind: decimal(18,6)
aggregate: {table: purchase, function: avg, column: amount}
---
{tag: skus, aggregate: {table: purchase, function: count_distinct, column: sku}}
---
{tag: idle_days, last: {table: purchase, value: days_since}}
---
{tag: favorite, preference: {table: purchase, column: category}}
---
{tag: rfm, rfm: {table: purchase, days: 120, classes: [rfm, rm, fm, m, rf, r, f, none]}}
---
{tag: live_orders, live: true, aggregate: {table: purchase, function: count}}
---
tag: live_g1
live: true
aggregate:
  table: purchase
  function: sum
  column: net_amount
  where: "category = 'g1' AND ts >= DATE '2025-03-01'"
---
{tag: live_last, live: true, last: {table: purchase, value: date}}
---
tag: live_rfm
live: true
rfm:
  table: purchase
  recency: 36500
  frequency: 3
  monetary: 500
  classes: [rfm, rm, fm, m, rf, r, f, none]
"#;

pub(super) const RUN_TAGS: [&str; 8] = [
    "orders_60d",
    "spent",
    "largest_order",
    "average_order",
    "skus",
    "idle_days",
    "favorite",
    "rfm",
];

pub(super) const LIVE_TAGS: [&str; 4] = ["live_orders", "live_g1", "live_last", "live_rfm"];

/// A command and its expected result.
pub(super) struct Query {
    pub(super) arguments: Vec<String>,
    /// The JSON path of the result's rows, and then those of their cells.
    pub(super) shape: String,
    /// Rows in any order, with `|` between their cells. NULL is an empty cell.
    pub(super) expected: Vec<String>,
}

impl Query {
    /// `command` has spaces only between its arguments.
    pub(super) fn new(command: &str, shape: &str, expected: Vec<String>) -> Self {
        Self {
            arguments: command.split(' ').map(str::to_owned).collect(),
            shape: shape.to_owned(),
            expected,
        }
    }

    /// `columns` are the names of the result's columns.
    pub(super) fn sql(statement: &str, columns: &[&str], expected: Vec<String>) -> Self {
        Self {
            arguments: vec!["sql".to_owned(), statement.to_owned()],
            shape: format!("/rows /{}", columns.join(" /")),
            expected,
        }
    }

    pub(super) fn count(expression: &str, expected: usize) -> Self {
        Self {
            arguments: vec!["count".to_owned(), expression.to_owned()],
            shape: "/ /count".to_owned(),
            expected: vec![expected.to_string()],
        }
    }
}

pub(super) fn date(day: i64) -> String {
    print_date(day as i32)
}

pub(super) fn cell(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

pub(super) fn sku_name(sku: Option<i64>) -> String {
    cell(sku.map(|number| format!("s{number}")))
}

pub(super) fn category_name(category: Option<i64>) -> String {
    cell(category.map(|number| format!("g{number}")))
}

/// The start of a local month, as a literal.
fn month_start(month: usize) -> String {
    format!("DATE '{}'", date(MONTH_STARTS[month]))
}

/// The sales of today and the `days - 1` days before it.
fn last_days(sales: &[Sale], days: i64) -> Vec<Sale> {
    select(sales, |sale| TODAY - days < sale.day && sale.day <= TODAY)
}

fn last_day(sales: &[Sale]) -> Option<i64> {
    sales.iter().map(|sale| sale.day).max()
}

/// Every line of the event's view.
pub(super) fn lines(sales: &[Sale]) -> Query {
    let row = |sale: &Sale| {
        let (day, category) = (date(sale.day), category_name(sale.category));
        let amounts = [sale.net, sale.paid].map(money).join("|");
        format!("{}|{day}|{category}|{amounts}", sale.oneid)
    };
    Query::sql(
        "SELECT oneid, CAST(ts AS DATE) AS d, category, net_amount, amount FROM purchase",
        &["oneid", "d", "category", "net_amount", "amount"],
        sales.iter().map(row).collect(),
    )
}

/// The three best products since March, read by position because their order matters.
fn top_products(sales: &[Sale]) -> Query {
    let recent = select(sales, |sale| sale.month() >= MARCH);
    let mut products = Vec::from_iter(group(&recent, |sale| sale.sku));
    products.sort_by_key(|(sku, own)| (Reverse(net(own)), *sku));
    // There is no fourth row.
    let mut shape = "/ /rows/3/sku".to_owned();
    let mut expected = String::new();
    for (place, (sku, own)) in products.iter().take(3).enumerate() {
        shape += &format!(" /rows/{place}/sku /rows/{place}/n /rows/{place}/net");
        expected += &format!("|{}|{}|{}", sku_name(*sku), own.len(), money(net(own)));
    }
    let statement = format!(
        "SELECT sku, count(*) AS n, sum(net_amount) AS net FROM purchase WHERE ts >= {} \
         GROUP BY sku ORDER BY net DESC, sku LIMIT 3",
        month_start(MARCH)
    );
    Query {
        arguments: vec!["sql".to_owned(), statement],
        shape,
        expected: vec![expected],
    }
}

/// Sales by product, the totals of orders, and the table's rows that have no time.
pub(super) fn statements(snapshot: &Snapshot, sales: &[Sale]) -> Vec<Query> {
    let spring = select(sales, |sale| (MARCH..MAY).contains(&sale.month()));
    let mut products = Vec::new();
    for (sku, own) in group(&spring, |sale| sale.sku) {
        let numbers = group(&own, |sale| sale.number).into_keys().flatten();
        products.push(format!(
            "{}|{}|{}",
            sku_name(sku),
            numbers.count(),
            money(net(&own))
        ));
    }
    let by_product = format!(
        "SELECT sku, count(DISTINCT occurrence) AS n, sum(net_amount) AS net FROM purchase \
         WHERE ts >= {} AND ts < {} GROUP BY sku",
        month_start(MARCH),
        month_start(MAY)
    );
    let total = |order: &Vec<Sale>| format!("{}|{}", order[0].oneid, money(net(order)));
    let undated = snapshot.lines.iter().filter(|line| line.time_us.is_none());
    let undated = undated.map(|line| format!("{}|{}", snapshot.oneids[&line.person], line.key));
    vec![
        Query::sql(&by_product, &["sku", "n", "net"], products),
        top_products(sales),
        // The repetition uses the cached plan.
        top_products(sales),
        Query::sql(
            "SELECT oneid, net_amount FROM purchase_occurrences",
            &["oneid", "net_amount"],
            orders(sales).iter().map(total).collect(),
        ),
        Query::sql(
            "SELECT oneid, k FROM orders WHERE paid_at IS NULL",
            &["oneid", "k"],
            undated.collect(),
        ),
    ]
}

pub(super) fn audiences(sales: &[Sale]) -> Vec<Query> {
    let is_g1 = |sale: &Sale| sale.category == Some(1);
    let recent_g1 = select(sales, |sale| is_g1(sale) && sale.day >= TODAY - 89);
    let unknown = select(sales, |sale| {
        sale.category.is_none() && sale.month() == MARCH
    });
    let has_lapsed = |own: &[Sale]| net(own) > 30_000 && own.iter().all(|sale| sale.month() < MAY);
    let [march, april, may] = [MARCH, MARCH + 1, MAY].map(month_start);
    vec![
        Query::count(
            "(SELECT metric(purchase.orders) FROM purchase \
             WHERE category = 'g1' AND ts >= today() - INTERVAL '89 days') >= 2",
            buyers(&recent_g1, |own| orders(own).len() >= 2),
        ),
        Query::count(
            &format!(
                "(SELECT sum(net_amount) FROM purchase) > 300 \
                 AND NOT EXISTS (SELECT 1 FROM purchase WHERE ts >= {may})"
            ),
            buyers(sales, has_lapsed),
        ),
        Query::count(
            &format!(
                "EXISTS (SELECT 1 FROM purchase \
                 WHERE category IS NULL AND ts >= {march} AND ts < {april})"
            ),
            buyers(&unknown, |_| true),
        ),
        Query::count(
            "funnel_step(INTERVAL '20 days', purchase, category = 'g1', TRUE) >= 2",
            buyers(sales, |own| orders_again(own, 20, is_g1)),
        ),
    ]
}

/// The overview's figures, sales by month and category, the repurchase funnel and retention.
pub(super) fn analyses(sales: &[Sale]) -> Vec<Query> {
    let recent = last_days(sales, 30);
    let repeat_buyers = buyers(&recent, |own| orders(own).len() >= 2);
    let overview = Query::new(
        "events --days=30 --metric=purchase.net_sales --metric=purchase.orders \
         --metric=purchase.buyers --metric=purchase.repeat_buyers",
        "/metrics /name /all/current/total/value",
        vec![
            format!("purchase.net_sales|{}", money(net(&recent))),
            format!("purchase.orders|{}", orders(&recent).len()),
            format!("purchase.buyers|{}", buyers(&recent, |_| true)),
            format!("purchase.repeat_buyers|{repeat_buyers}"),
        ],
    );
    let so_far = select(sales, |sale| sale.day <= TODAY);
    vec![
        overview,
        funnel(sales),
        months(&so_far),
        categories(&so_far),
        retention(&so_far, "--by=month", &MONTH_STARTS[..MONTHS]),
    ]
}

/// The buyers, and those who order again within a week.
pub(super) fn funnel(sales: &[Sale]) -> Query {
    let steps = [
        buyers(sales, |_| true),
        buyers(sales, |own| orders_again(own, 7, |_| true)),
    ];
    Query::new(
        "funnel TRUE TRUE --table=purchase --window=7d",
        "/steps /count",
        steps.iter().map(usize::to_string).collect(),
    )
}

fn months(sales: &[Sale]) -> Query {
    let of_month = |month| money(net(&select(sales, |sale| sale.month() == month)));
    let row = |month: usize| format!("{}|{}", date(MONTH_STARTS[month]), of_month(month));
    Query::new(
        "events --metric=purchase.net_sales --by=month --periods=6",
        "/all/current/points /from /value",
        (0..MONTHS).map(row).collect(),
    )
}

fn categories(sales: &[Sale]) -> Query {
    let mut expected = Vec::new();
    for (category, own) in group(sales, |sale| sale.category) {
        let of_month = |month| money(net(&select(&own, |sale| sale.month() == month)));
        let months = Vec::from_iter((0..MONTHS).map(of_month)).join("|");
        let name = category_name(category);
        expected.push(format!("{name}|{months}|{}", money(net(&own))));
    }
    let points = (0..MONTHS).map(|month| format!("/current/points/{month}/value"));
    let points = Vec::from_iter(points).join(" ");
    Query::new(
        "events --metric=purchase.net_sales --by=month --periods=6 --split=category",
        &format!("/groups /value {points} /current/total/value"),
        expected,
    )
}

/// `starts` are the first days of the periods that `flags` select. `sales` end today.
pub(super) fn retention(sales: &[Sale], flags: &str, starts: &[i64]) -> Query {
    let periods = starts.len();
    let begun = |sale: &Sale| starts.partition_point(|start| *start <= sale.day);
    let bought_in = |own: &[Sale], period: usize| own.iter().any(|sale| begun(sale) == period + 1);
    let cohort = |period: usize| {
        let returned = [period + 1, period + 2, period].map(|later| {
            let people = buyers(sales, |own| bought_in(own, period) && bought_in(own, later));
            cell((later < periods).then_some(people))
        });
        format!("{}|{}", date(starts[period]), returned.join("|"))
    };
    Query::new(
        &format!("retention --table=purchase {flags} --periods={periods}"),
        "/cohorts /day /returned/1 /returned/2 /count",
        (0..periods).map(cohort).collect(),
    )
}

/// Everyone's values of `tags`. `values` computes them from the sales of one buyer.
fn tag_values<const N: usize>(
    everyone: &BTreeSet<i64>,
    sales: &[Sale],
    tags: [&str; N],
    values: impl Fn(&[Sale]) -> [String; N],
) -> Query {
    let people = group(sales, |sale| sale.oneid);
    let without_sales = |tag: &str| match tag {
        "orders_60d" | "skus" | "live_orders" => "0",
        "spent" | "live_g1" => "0.00",
        _ => "",
    };
    let row = |oneid: i64| match people.get(&oneid) {
        Some(own) => format!("{}|{oneid}", values(own).join("|")),
        None => format!("{}|{oneid}", tags.map(without_sales).join("|")),
    };
    let mut columns = tags.to_vec();
    columns.push("oneid");
    Query::sql(
        &format!("SELECT {} FROM people", columns.join(", ")),
        &columns,
        everyone.iter().copied().map(row).collect(),
    )
}

/// The name of an RFM class: the letters of the measures that are good.
fn rfm_class(is_good: [bool; 3]) -> String {
    let letters = "rfm".chars().zip(is_good);
    let class: String = letters.filter_map(|(one, is)| is.then_some(one)).collect();
    if class.is_empty() {
        return "none".to_owned();
    }
    class
}

pub(super) fn live_tags(everyone: &BTreeSet<i64>, sales: &[Sale]) -> Query {
    tag_values(everyone, sales, LIVE_TAGS, |own| {
        let order_count = orders(own).len();
        let g1 = select(own, |sale| {
            sale.category == Some(1) && sale.month() >= MARCH
        });
        [
            order_count.to_string(),
            money(net(&g1)),
            cell(last_day(own).map(date)),
            rfm_class([true, order_count >= 3, net(own) >= 50_000]),
        ]
    })
}

/// R, F and M of one person, if they bought in the window. R is negated, so that more is better.
fn rfm_measures(own: &[Sale]) -> Option<[i64; 3]> {
    let recent = last_days(own, 120);
    let recency = TODAY - last_day(&recent)?;
    Some([-recency, orders(&recent).len() as i64, net(&recent)])
}

/// The category with the most orders; the first by name among equals.
fn favorite(own: &[Sale]) -> Option<i64> {
    let categories = group(own, |sale| sale.category).into_iter();
    let ranked = categories.filter_map(|(one, lines)| Some((Reverse(orders(&lines).len()), one?)));
    ranked.min().map(|(_, category)| category)
}

/// The tags that are not live, after a run on these sales. It omits those of later days.
pub(super) fn run_tags(everyone: &BTreeSet<i64>, sales: &[Sale]) -> Query {
    let sales = &select(sales, |sale| sale.day <= TODAY);
    let people = group(sales, |sale| sale.oneid);
    let all = Vec::from_iter(people.values().filter_map(|own| rfm_measures(own)));
    let class = |measures: [i64; 3]| {
        rfm_class([0, 1, 2].map(|measure: usize| {
            let total: i64 = all.iter().map(|other| other[measure]).sum();
            measures[measure] * all.len() as i64 >= total
        }))
    };
    tag_values(everyone, sales, RUN_TAGS, |own| {
        let totals = Vec::from_iter(orders(own).iter().map(|order| paid(order)));
        let recent_orders = orders(&last_days(own, 60)).len();
        [
            recent_orders.to_string(),
            money(net(own)),
            cell(totals.iter().copied().max().map(money)),
            (paid(own) as f64 / 100.0 / totals.len() as f64).to_string(),
            group(own, |sale| sale.sku)
                .keys()
                .flatten()
                .count()
                .to_string(),
            cell(last_day(own).map(|day| TODAY - day)),
            category_name(favorite(own)),
            cell(rfm_measures(own).map(class)),
        ]
    })
}

/// The rows that [`summary_rows`] must give for a person with these sales.
pub(super) fn expected_summary(own: &[Sale]) -> Vec<String> {
    let starts = Vec::from_iter(orders(own).iter().map(|order| start_us(order)));
    let mut rows = vec![
        format!("orders|{}", starts.len()),
        format!("first|{}", cell(starts.iter().min())),
        format!("last|{}", cell(starts.iter().max())),
        format!("paid|{}", money(paid(own))),
        format!("net|{}", money(net(own))),
    ];
    let months = group(own, |sale| date(sale.day)[..7].to_owned());
    // There are fewer than five categories, and no line is wholly refunded.
    let known = select(own, |sale| sale.category.is_some());
    let favorites = group(&known, |sale| category_name(sale.category));
    for (value, lines) in months.into_iter().chain(favorites) {
        rows.push(format!("{value}|{}|{}", lines.len(), money(net(&lines))));
    }
    rows
}

/// The rows that [`timeline_rows`] must give for a person: every line, also if it does not count.
pub(super) fn expected_timeline(snapshot: &Snapshot, sales: &[Sale], oneid: i64) -> Vec<String> {
    let mut own = snapshot.lines.clone();
    own.retain(|line| snapshot.oneids[&line.person] == oneid);
    let is_counted = |line: &Line| sales.iter().any(|sale| sale.key == line.key);
    let order_of = |line: &Line| line.number().ok_or(line.key);
    let mut rows = Vec::new();
    for line in &own {
        let mut order = own.clone();
        order.retain(|other| order_of(other) == order_of(line));
        let start = order.iter().filter_map(|other| other.time_us).min();
        order.retain(is_counted);
        let total: i64 = order.iter().map(|other| other.paid).sum();
        let values = [
            cell(line.number().map(|number| format!("n{number}"))),
            cell(start),
            cell((!order.is_empty()).then(|| money(total))),
            line.state.to_owned(),
            is_counted(line).to_string(),
            format!("s{}", line.sku),
            category_name(snapshot.catalogue.get(&line.sku).copied()),
            money(line.returned.unwrap_or(0)),
            money(line.paid),
        ];
        rows.push(values.join("|"));
    }
    rows
}

/// Each line on a customer's page, after the number, the time and the amount of its order.
pub(super) fn timeline_rows(entries: Vec<TimelineEntry>) -> Vec<String> {
    let mut rows = Vec::new();
    for entry in entries {
        let start = cell(entry.row.and_then(|row| row.at_unix_us));
        let order = entry.occurrence.unwrap_or_default();
        for line in &order.lines {
            let [sku, category] = ["sku", "category"].map(|name| {
                let property = line.properties.iter().find(|one| one.column == name);
                cell(property.map(|one| &one.value))
            });
            rows.push(format!(
                "{}|{start}|{}|{}|{}|{sku}|{category}|{}|{}",
                order.key, order.amount, line.status, line.counted, line.refund, line.amount
            ));
        }
    }
    rows
}

/// The figures of a customer's page.
pub(super) fn summary_rows(summary: &PersonEventSummary) -> Vec<String> {
    let mut rows = vec![
        format!("orders|{}", summary.occurrences),
        format!("first|{}", cell(summary.first_unix_us)),
        format!("last|{}", cell(summary.last_unix_us)),
        format!("paid|{}", summary.amount),
        format!("net|{}", summary.net_amount),
    ];
    for one in summary.months.iter().chain(&summary.favourites) {
        rows.push(format!("{}|{}|{}", one.value, one.lines, one.net_amount));
    }
    rows
}
