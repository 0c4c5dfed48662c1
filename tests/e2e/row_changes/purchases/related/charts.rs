//! Charts of months and of weeks from Sunday, with splits, guests, and new and returning buyers.

use super::model::{CATEGORIES, GUEST, STORES};
use super::questions::Question;
use crate::row_changes::purchases::{
    queries::{self, MARCH, MONTHS, Query, TODAY, date},
    sales::{MONTH_STARTS, Sale, buyers, money, net, orders, paid, select},
};

/// 15 June 2025.
const LAST_SUNDAY: i64 = 20_254;
const WEEKS: i64 = 14;

/// Periods that end today. Some buyers have orders before the first.
struct Calendar {
    flags: &'static str,
    starts: Vec<i64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Measure {
    Sales,
    NetSales,
    Orders,
    Buyers,
}

/// Which lines a series has.
#[derive(Debug, Clone, Copy)]
enum Part {
    All,
    People,
    Guests,
    NewBuyers,
    ReturningBuyers,
    Category(i64),
    /// Items whose product or category is unknown.
    Unmatched,
    Adjustments,
    Store(i64),
}

struct Series {
    /// The cells that name it in the result.
    label: String,
    measure: Measure,
    part: Part,
}

const METRICS: [(&str, Measure, Part); 8] = [
    ("sales", Measure::Sales, Part::All),
    ("orders", Measure::Orders, Part::All),
    ("net_sales", Measure::NetSales, Part::All),
    ("buyers", Measure::Buyers, Part::All),
    ("new_buyers", Measure::Buyers, Part::NewBuyers),
    ("returning_buyers", Measure::Buyers, Part::ReturningBuyers),
    ("new_buyer_sales", Measure::Sales, Part::NewBuyers),
    (
        "returning_buyer_sales",
        Measure::Sales,
        Part::ReturningBuyers,
    ),
];

/// The first of [`METRICS`], which every split has too.
const PLAIN_METRICS: usize = 4;

impl Measure {
    fn of(self, sales: &[Sale]) -> String {
        match self {
            Self::Sales => money(paid(sales)),
            Self::NetSales => money(net(sales)),
            Self::Orders => orders(sales).len().to_string(),
            Self::Buyers => buyers(sales, |own| own[0].oneid != GUEST).to_string(),
        }
    }

    fn sql(self) -> &'static str {
        match self {
            Self::Sales => "sum(paid)",
            Self::NetSales => "sum(net)",
            Self::Orders => "count(DISTINCT number)",
            Self::Buyers => "count(DISTINCT oneid)",
        }
    }
}

impl Part {
    /// `sale` is one of `all`, and is in a period that begins on the day `start`.
    fn has(self, sale: &Sale, all: &[Sale], start: i64) -> bool {
        let is_guest = sale.oneid == GUEST;
        let is_earlier = |other: &Sale| other.oneid == sale.oneid && other.day < start;
        match self {
            Self::All => true,
            Self::People => !is_guest,
            Self::Guests => is_guest,
            Self::NewBuyers => !is_guest && !all.iter().any(is_earlier),
            Self::ReturningBuyers => !is_guest && all.iter().any(is_earlier),
            Self::Category(id) => sale.category == Some(id),
            Self::Unmatched => sale.sku.is_some() && sale.category.is_none(),
            Self::Adjustments => sale.sku.is_none(),
            Self::Store(id) => sale.number.is_some_and(|number| number % STORES == id),
        }
    }

    fn sql(self, start: &str) -> String {
        match self {
            Self::All => "TRUE".to_owned(),
            Self::People => "oneid IS NOT NULL".to_owned(),
            Self::Guests => "oneid IS NULL".to_owned(),
            Self::NewBuyers => format!("oneid IS NOT NULL AND first_day >= '{start}'"),
            Self::ReturningBuyers => format!("oneid IS NOT NULL AND first_day < '{start}'"),
            Self::Category(id) => format!("category = 'g{id}'"),
            Self::Unmatched => "category IS NULL AND NOT is_adjustment".to_owned(),
            Self::Adjustments => "is_adjustment".to_owned(),
            Self::Store(id) => format!("number % {STORES} = {id}"),
        }
    }
}

impl Calendar {
    /// A row for each series: its label, the first day, each period's value, and the total.
    /// `rows` is the shape of the labels, and `path` leads from a row to its series.
    fn chart(
        &self,
        all: &[Sale],
        flags: Vec<String>,
        rows: &str,
        path: &str,
        series: &[Series],
    ) -> Question {
        let periods = self.starts.len();
        let mut shape = format!("{rows} {path}/current/total/from");
        let mut spans = Vec::new();
        for (period, start) in self.starts.iter().enumerate() {
            shape += &format!(" {path}/current/points/{period}/value");
            let next = self.starts.get(period + 1);
            spans.push([*start, next.map_or(TODAY, |next| next - 1)]);
        }
        shape += &format!(" {path}/current/total/value");
        spans.push([self.starts[0], TODAY]);

        let mut expected = Vec::new();
        let mut selects = Vec::new();
        for one in series {
            let label = format!("{}|{}", one.label, date(self.starts[0]));
            let mut cells = vec![label.clone()];
            let mut results = vec![format!("'{label}'")];
            for [start, end] in spans.iter().copied() {
                let own = select(all, |sale| {
                    (start..=end).contains(&sale.day) && one.part.has(sale, all, start)
                });
                cells.push(one.measure.of(&own));
                let [start, end] = [start, end].map(date);
                results.push(format!(
                    "coalesce({} FILTER (day BETWEEN '{start}' AND '{end}' AND {}), 0)",
                    one.measure.sql(),
                    one.part.sql(&start)
                ));
            }
            expected.push(cells.join("|"));
            selects.push(format!("SELECT {} FROM lines", results.join(", ")));
        }
        let command = format!("events {} --periods={periods}", self.flags);
        let mut query = Query::new(&command, &shape, expected);
        query.arguments.extend(flags);
        Question::new(query, &selects.join(" UNION ALL "))
    }

    /// The first `count` of [`METRICS`]. `only` replaces the lines that they read.
    fn metrics(&self, all: &[Sale], count: usize, only: Option<Part>) -> Question {
        let mut flags = Vec::new();
        let mut series = Vec::new();
        for (name, measure, part) in METRICS.into_iter().take(count) {
            flags.push(format!("--metric=purchase.{name}"));
            series.push(Series {
                label: format!("purchase.{name}"),
                measure,
                part: only.unwrap_or(part),
            });
        }
        let mut path = "/all";
        match only {
            Some(Part::Guests) => path = "/guests",
            // An audience has no guests.
            Some(Part::People) => flags.push("--in=EXISTS (SELECT 1 FROM purchase)".to_owned()),
            _ => {}
        }
        self.chart(all, flags, "/metrics /name", path, &series)
    }

    /// A chart of each plain metric. A part's label is its kind and its value.
    fn splits(&self, all: &[Sale], flag: &str, parts: &[(String, Part)]) -> Vec<Question> {
        let mut questions = Vec::new();
        for (name, measure, _) in METRICS.into_iter().take(PLAIN_METRICS) {
            let series = Vec::from_iter(parts.iter().map(|(label, part)| Series {
                label: label.clone(),
                measure,
                part: *part,
            }));
            let flags = vec![format!("--metric=purchase.{name}"), flag.to_owned()];
            questions.push(self.chart(all, flags, "/groups /kind /value", "", &series));
        }
        questions
    }

    fn retention(&self, all: &[Sale]) -> Question {
        let sales = select(all, |sale| sale.oneid != GUEST && sale.day <= TODAY);
        let starts = Vec::from_iter(
            self.starts
                .iter()
                .map(|day| format!("(DATE '{}')", date(*day))),
        );
        let duckdb = format!(
            "WITH periods AS (SELECT *, row_number() OVER (ORDER BY began) AS n \
               FROM (VALUES {}) v(began)), \
             active AS (SELECT oneid, list(n) AS seen FROM sales ASOF JOIN periods ON day >= began \
               WHERE day <= '2025-06-20' GROUP BY oneid) \
             SELECT began, \
               if(n + 1 <= (SELECT max(n) FROM periods), count(*) FILTER (n + 1 IN seen), NULL), \
               if(n + 2 <= (SELECT max(n) FROM periods), count(*) FILTER (n + 2 IN seen), NULL), \
               count(*) FROM periods JOIN active ON n IN seen GROUP BY began, n",
            starts.join(", ")
        );
        let query = queries::retention(&sales, self.flags, &self.starts);
        Question::new(query, &duckdb)
    }
}

/// `all` includes the sales of guests.
pub(super) fn charts(all: &[Sale]) -> Vec<Question> {
    let months = Calendar {
        flags: "--by=month",
        starts: MONTH_STARTS[MARCH..MONTHS].to_vec(),
    };
    let weeks = Calendar {
        flags: "--by=week --week-start=sunday",
        starts: Vec::from_iter((0..WEEKS).rev().map(|back| LAST_SUNDAY - 7 * back)),
    };
    let category = |id: i64| (format!("value|g{id}"), Part::Category(id));
    let mut categories = Vec::from_iter((0..CATEGORIES - 1).map(category));
    categories.push(("no_match|".to_owned(), Part::Unmatched));
    categories.push(("adjustment|".to_owned(), Part::Adjustments));
    let stores = Vec::from_iter((0..STORES).map(|id| (format!("value|t{id}"), Part::Store(id))));
    let buyer_types = [
        ("new_buyers|".to_owned(), Part::NewBuyers),
        ("returning_buyers|".to_owned(), Part::ReturningBuyers),
        ("guests|".to_owned(), Part::Guests),
    ];
    let mut questions = vec![
        months.metrics(all, METRICS.len(), None),
        weeks.metrics(all, METRICS.len(), None),
        // Sales and orders alone need no items.
        months.metrics(all, 2, None),
        weeks.metrics(all, PLAIN_METRICS, Some(Part::Guests)),
        months.metrics(all, PLAIN_METRICS, Some(Part::People)),
        months.retention(all),
        weeks.retention(all),
    ];
    questions.extend(months.splits(all, "--split=category", &categories));
    questions.extend(weeks.splits(all, "--split=store", &stores));
    questions.extend(months.splits(all, "--split-buyers", &buyer_types));
    questions
}
