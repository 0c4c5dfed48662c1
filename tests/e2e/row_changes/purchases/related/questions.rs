//! SQL, audiences, funnels, tags and pages, each with the oracle's result and DuckDB's query.

use std::collections::BTreeSet;

use super::model::{GUEST, State};
use super::store::Form;
use crate::row_changes::purchases::{
    queries::{self, MARCH, MAY, Query, category_name, cell, date, sku_name},
    sales::{Sale, buyers, group, money, net, orders, paid, select},
};

/// The queries of `queries::audiences`, in its order.
const AUDIENCES: [&str; 4] = [
    "SELECT oneid FROM sales WHERE category = 'g1' AND day >= DATE '2025-06-20' - 89
     GROUP BY oneid HAVING count(DISTINCT number) >= 2",
    "SELECT oneid FROM sales GROUP BY oneid HAVING sum(net) > 300 AND max(day) < '2025-05-01'",
    "SELECT oneid FROM sales WHERE category IS NULL AND month(day) = 3",
    "SELECT a.oneid FROM sales a JOIN sales b ON a.oneid = b.oneid AND a.category = 'g1'
     AND b.happened > a.happened AND b.happened <= a.happened + INTERVAL 20 DAY",
];

const FUNNEL: &str = "SELECT unnest([count(DISTINCT a.oneid), count(DISTINCT b.oneid)])
FROM sales a LEFT JOIN sales b ON a.oneid = b.oneid
  AND b.happened > a.happened AND b.happened <= a.happened + INTERVAL 7 DAY";

const LIVE_TAGS: &str = "SELECT coalesce(n, 0), coalesce(g1, 0), latest, rfm, oneid
FROM people LEFT JOIN (
  SELECT oneid, count(DISTINCT number) AS n, max(day) AS latest,
    sum(net) FILTER (category = 'g1' AND day >= '2025-03-01') AS g1,
    'r' || if(n >= 3, 'f', '') || if(sum(net) >= 500, 'm', '') AS rfm
  FROM sales GROUP BY oneid) USING (oneid)";

const RUN_TAGS: &str = "WITH past AS (
  SELECT *, DATE '2025-06-20' - day AS age FROM sales WHERE day <= '2025-06-20'),
totals AS (SELECT oneid, sum(net) AS spent, max(total) AS largest,
  sum(paid) / count(DISTINCT number) AS average, count(DISTINCT sku) AS skus
  FROM past GROUP BY oneid),
recent AS (SELECT oneid, count(DISTINCT number) FILTER (age < 60) AS n, min(age) AS idle
  FROM past GROUP BY oneid),
favorites AS (SELECT oneid, first(category ORDER BY n DESC, category) AS favorite FROM (
  SELECT oneid, category, count(DISTINCT number) AS n FROM past WHERE category NOT NULL
  GROUP BY ALL) GROUP BY oneid),
classes AS (SELECT oneid, coalesce(nullif(if(r <= avg(r) OVER (), 'r', '')
  || if(f >= avg(f) OVER (), 'f', '') || if(m >= avg(m) OVER (), 'm', ''), ''), 'none') AS rfm
  FROM (SELECT oneid, min(age) AS r, count(DISTINCT number) AS f, sum(net) AS m
    FROM past WHERE age < 120 GROUP BY oneid))
SELECT coalesce(n, 0), coalesce(spent, 0), largest, average, coalesce(skus, 0), idle, favorite,
  rfm, oneid FROM people
LEFT JOIN totals USING (oneid) LEFT JOIN recent USING (oneid)
LEFT JOIN favorites USING (oneid) LEFT JOIN classes USING (oneid)";

/// The rows of `queries::summary_rows`, from one person's sales in `own`.
pub(super) const SUMMARY: &str = "SELECT unnest(['orders|' || count(DISTINCT number),
  concat('first|', min(time_us)), concat('last|', max(time_us)),
  concat('paid|', sum(paid)), concat('net|', sum(net))]) FROM own WHERE is_counted
UNION ALL SELECT concat_ws('|', grouped, count(*), sum(net))
FROM (SELECT unnest([strftime(day, '%Y-%m'), category]) AS grouped, net FROM own WHERE is_counted)
WHERE grouped NOT NULL GROUP BY grouped";

/// The rows of `queries::timeline_rows`, from one person's lines in `own`.
pub(super) const TIMELINE: &str = "SELECT 'n' || number, time_us, if(is_counted, total, NULL),
  state, is_counted::TEXT, sku, category, paid - net, paid FROM own";

pub(super) struct Question {
    pub(super) query: Query,
    /// Gives the expected rows from the tables of `duckdb.rs`.
    pub(super) duckdb: String,
}

impl Question {
    pub(super) fn new(query: Query, duckdb: &str) -> Self {
        Self {
            query,
            duckdb: duckdb.to_owned(),
        }
    }

    /// `members` selects the `oneid` of each member at least once.
    fn audience(query: Query, members: &str) -> Self {
        let duckdb = format!("SELECT count(DISTINCT oneid) FROM ({members})");
        Self::new(query, &duckdb)
    }
}

/// A guest's is NULL.
fn oneid_cell(oneid: i64) -> String {
    cell((oneid != GUEST).then_some(oneid))
}

/// Every line of the event's view.
pub(super) fn lines(all: &[Sale]) -> Question {
    let mut expected = Vec::new();
    for order in orders(all) {
        for sale in &order {
            let cells = [
                format!("n{}", cell(sale.number)),
                oneid_cell(sale.oneid),
                date(sale.day),
                sku_name(sale.sku),
                category_name(sale.category),
                sale.sku.is_none().to_string(),
                money(sale.paid),
                money(sale.net),
                money(paid(&order)),
            ];
            expected.push(cells.join("|"));
        }
    }
    let query = Query::sql(
        "SELECT occurrence AS n, oneid, CAST(ts AS DATE) AS d, sku, category, is_adjustment AS a, \
         amount, net_amount AS net, order_amount AS total FROM purchase",
        &[
            "n", "oneid", "d", "sku", "category", "a", "amount", "net", "total",
        ],
        expected,
    );
    let duckdb = "SELECT 'n' || number, oneid, day, sku, category, is_adjustment::TEXT, paid, net, \
                  total FROM lines";
    Question::new(query, duckdb)
}

/// The person with whom each item is stored. Items without an order are not shown.
pub(super) fn items(state: &State, oneids: &[i64], form: Form) -> Question {
    let mut expected = Vec::new();
    for (id, item) in &state.items {
        if let Some(order) = state.orders.get(&item.number) {
            let oneid = oneid_cell(order.oneid(oneids));
            expected.push(format!("n{}|{oneid}|{id}", item.number));
        }
    }
    let statement = match form {
        Form::Flat => "SELECT number, oneid, item_id FROM orders WHERE item_id IS NOT NULL",
        Form::Related => "SELECT number, oneid, item_id FROM items",
    };
    Question::new(
        Query::sql(statement, &["number", "oneid", "item_id"], expected),
        "SELECT 'n' || number, oneid, item_id FROM items JOIN orders USING (number)",
    )
}

/// The totals of orders, metrics by category, and the sales of two months by product.
pub(super) fn statements(all: &[Sale]) -> Vec<Question> {
    let total = |order: &Vec<Sale>| {
        let amounts = [net(order), paid(order)].map(money).join("|");
        format!("{}|{amounts}", oneid_cell(order[0].oneid))
    };
    let totals = Query::sql(
        "SELECT oneid, net_amount, amount FROM purchase_occurrences",
        &["oneid", "net_amount", "amount"],
        orders(all).iter().map(total).collect(),
    );
    let mut categories = Vec::new();
    for (category, own) in group(all, |sale| sale.category) {
        let cells = [
            category_name(category),
            money(net(&own)),
            buyers(&own, |sales| sales[0].oneid != GUEST).to_string(),
            orders(&own).len().to_string(),
        ];
        categories.push(cells.join("|"));
    }
    let categories = Query::sql(
        "SELECT category, metric(purchase.net_sales) AS net, metric(purchase.buyers) AS b, \
         metric(purchase.orders) AS n FROM purchase GROUP BY category ORDER BY 2",
        &["category", "net", "b", "n"],
        categories,
    );
    let spring = select(all, |sale| (MARCH..MAY).contains(&sale.month()));
    let mut products = Vec::new();
    for (sku, own) in group(&spring, |sale| sale.sku) {
        products.push(format!(
            "{}|{}|{}",
            sku_name(sku),
            money(paid(&own)),
            own.len()
        ));
    }
    let products = Query::sql(
        "SELECT sku, sum(amount) AS paid, count(*) AS n FROM purchase \
         WHERE ts >= DATE '2025-03-01' AND ts < DATE '2025-05-01' GROUP BY sku",
        &["sku", "paid", "n"],
        products,
    );
    vec![
        Question::new(
            totals,
            "SELECT oneid, sum(net), total FROM lines GROUP BY number, oneid, total",
        ),
        Question::new(
            categories,
            "SELECT category, sum(net), count(DISTINCT oneid), count(DISTINCT number) FROM lines \
             GROUP BY category",
        ),
        Question::new(
            products,
            "SELECT sku, sum(paid), count(*) FROM lines WHERE month(day) IN (3, 4) GROUP BY sku",
        ),
    ]
}

/// Audiences and the funnel. `sales` are those of people.
pub(super) fn audiences(sales: &[Sale]) -> Vec<Question> {
    let has_order = |holds: fn(&[Sale]) -> bool| {
        buyers(sales, |own| orders(own).iter().any(|order| holds(order)))
    };
    let is_large_with_g1: fn(&[Sale]) -> bool =
        |order| paid(order) > 20_000 && order.iter().any(|sale| sale.category == Some(1));
    let counts = [
        (
            "EXISTS (SELECT 1 FROM purchase WHERE ts >= DATE '2025-05-01')",
            has_order(|order| order[0].month() >= MAY),
            "SELECT oneid FROM sales WHERE day >= '2025-05-01'",
        ),
        (
            "EXISTS (SELECT 1 FROM purchase WHERE order_amount > 300)",
            has_order(|order| paid(order) > 30_000),
            "SELECT oneid FROM sales WHERE total > 300",
        ),
        (
            "EXISTS (SELECT 1 FROM purchase WHERE order_amount > 200 AND category = 'g1')",
            has_order(is_large_with_g1),
            "SELECT oneid FROM sales WHERE total > 200 AND category = 'g1'",
        ),
        (
            "(SELECT metric(purchase.sales) FROM purchase) > 400",
            buyers(sales, |own| paid(own) > 40_000),
            "SELECT oneid FROM sales GROUP BY oneid HAVING sum(paid) > 400",
        ),
        (
            "(SELECT metric(purchase.orders) FROM purchase) >= 3",
            buyers(sales, |own| orders(own).len() >= 3),
            "SELECT oneid FROM sales GROUP BY oneid HAVING count(DISTINCT number) >= 3",
        ),
    ];
    let mut questions = vec![Question::new(queries::funnel(sales), FUNNEL)];
    for (expression, count, members) in counts {
        questions.push(Question::audience(Query::count(expression, count), members));
    }
    for (query, members) in queries::audiences(sales).into_iter().zip(AUDIENCES) {
        questions.push(Question::audience(query, members));
    }
    questions
}

pub(super) fn live_tags(everyone: &BTreeSet<i64>, sales: &[Sale]) -> Question {
    Question::new(queries::live_tags(everyone, sales), LIVE_TAGS)
}

pub(super) fn run_tags(everyone: &BTreeSet<i64>, sales: &[Sale]) -> Question {
    Question::new(queries::run_tags(everyone, sales), RUN_TAGS)
}

/// The rows that `queries::timeline_rows` must give: every line, also if it does not count.
pub(super) fn expected_timeline(state: &State, oneids: &[i64], oneid: i64) -> Vec<String> {
    let mut rows = Vec::new();
    for (number, order) in &state.orders {
        if order.oneid(oneids) != oneid {
            continue;
        }
        for line in state.lines(*number, oneids) {
            let cells = [
                format!("n{number}"),
                order.time_us.to_string(),
                cell(order.is_counted().then(|| money(order.total))),
                order.state.to_owned(),
                order.is_counted().to_string(),
                sku_name(line.sku),
                category_name(line.category),
                money(line.paid - line.net),
                money(line.paid),
            ];
            rows.push(cells.join("|"));
        }
    }
    rows
}
