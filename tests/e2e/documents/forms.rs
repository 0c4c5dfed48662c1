//! Tags without SQL give the values that plain Rust computes from the same rows, both in a preview
//! and when they are published.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fs,
};

use anyhow::{Context, Result};
use chrono::{Datelike, SecondsFormat, TimeDelta};
use serde_json::{Value, json};
use tonic::Code;

use super::{
    editor::{counts, rejection},
    orders::{AS_OF, Order, Orders, PEOPLE, local_day, money, now},
};

/// The value of each person as text, with the elements of a set joined by `;`.
type Expected = Vec<Option<String>>;

/// A tag's document without its name, its kind, and its values.
type Case = (Value, &'static str, Expected);

fn each(people: &[Vec<Order>], value: impl Fn(&[Order]) -> Option<String>) -> Expected {
    people.iter().map(|rows| value(rows)).collect()
}

fn paid(rows: &[Order], days: i64) -> Vec<&Order> {
    let window = now() - TimeDelta::days(days)..=now();
    let rows = rows.iter().filter(|row| row.action == "pay");
    rows.filter(|row| window.contains(&row.at)).collect()
}

fn total<'o>(rows: impl IntoIterator<Item = &'o Order>) -> Option<i64> {
    let amounts = rows.into_iter().filter_map(|row| row.cents);
    amounts.reduce(|sum, cents| sum + cents)
}

fn days<'o>(rows: impl IntoIterator<Item = &'o Order>) -> usize {
    BTreeSet::from_iter(rows.into_iter().map(|row| local_day(row.at))).len()
}

fn aggregates(people: &[Vec<Order>]) -> Vec<Case> {
    let of = |function: &str, column: Option<&str>| {
        let form = json!({"table": "orders", "function": function, "column": column});
        json!({"aggregate": form})
    };
    let recent = json!({"table": "orders", "event": "pay", "days": 7, "function": "count"});
    let binned = json!({
        "table": "orders", "event": ["pay"], "days": 10, "function": "sum", "column": "amount",
        "include_zero": true,
        "bins": [{"below": "50.5", "value": "it's\nlow"}, {"below": 202, "value": "中"},
                 {"value": "high"}],
    });
    let bin = |rows: &[Order]| match total(paid(rows, 10)).unwrap_or(0) {
        ..5_050 => Some("it's\nlow".to_owned()),
        5_050..20_200 => Some("中".to_owned()),
        _ => Some("high".to_owned()),
    };
    let mean = |rows: &[Order]| {
        let (sum, count) = (quantities(rows).sum::<i64>(), rows.len() as i64);
        (count > 0).then(|| money((sum * 200 + count) / (count * 2)))
    };
    let items = |rows: &[Order]| BTreeSet::from_iter(rows.iter().filter_map(|row| row.item)).len();
    let lightest = |rows: &[Order]| Some(format!("{}.2500", quantities(rows).min()?));
    let case = |form, kind, value: &dyn Fn(&[Order]) -> _| (form, kind, each(people, value));
    vec![
        case(json!({"aggregate": recent}), "int", &|rows| {
            Some(paid(rows, 7).len().to_string())
        }),
        case(json!({"aggregate": binned}), "category", &bin),
        case(of("count_days", None), "int", &|rows| {
            Some(days(rows).to_string())
        }),
        case(of("count_distinct", Some("value")), "int", &|rows| {
            Some(items(rows).to_string())
        }),
        case(of("sum", Some("amount")), "decimal(18,2)", &|rows| {
            Some(money(total(rows).unwrap_or(0)))
        }),
        case(of("avg", Some("order")), "decimal(18,2)", &mean),
        case(of("max", Some("order")), "int", &|rows| {
            Some(quantities(rows).max()?.to_string())
        }),
        case(of("min", Some("weight")), "decimal(18,4)", &lightest),
    ]
}

fn quantities(rows: &[Order]) -> impl Iterator<Item = i64> + '_ {
    rows.iter().map(|row| row.quantity)
}

fn filters(people: &[Vec<Order>]) -> Vec<Case> {
    let case = |filter: &str, keeps: &dyn Fn(&Order) -> bool| {
        let form =
            json!({"table": "orders", "where": filter, "function": "count", "include_zero": true});
        let count = |rows: &[Order]| Some(rows.iter().filter(|row| keeps(row)).count().to_string());
        (json!({"aggregate": form}), "int", each(people, count))
    };
    let item = |row: &Order, items: &[&str]| row.item.is_some_and(|item| items.contains(&item));
    let day = |row: &Order| local_day(row.at);
    vec![
        case("value = 'l''oreal' OR value = 'a\\b' -- two", &|row| {
            item(row, &["l'oreal", "a\\b"])
        }),
        case("value LIKE '%\\%\\_%' OR prefix(value, '水')", &|row| {
            item(row, &["50%_off", "水光针"])
        }),
        case("NOT contains(lower(value), 'o')", &|row| {
            item(row, &["水光针", "a\\b"])
        }),
        case("amount * \"order\" BETWEEN 101 AND 303", &|row| {
            (10_100..=30_300).contains(&(row.cents.unwrap_or(0) * row.quantity))
        }),
        case(
            "event NOT IN ('pay') AND coalesce(amount, 0) < 60",
            &|row| row.action != "pay" && row.cents.unwrap_or(0) < 6_000,
        ),
        case("ts >= date_trunc('month', now())", &|row| {
            day(row).month() == 3
        }),
        case("ts >= '2026-02-25' AND ts < DATE '2026-02-28'", &|row| {
            (25..28).contains(&day(row).day())
        }),
        case("ts BETWEEN '2026-02-25' AND '2026-02-27'", &|row| {
            (25..28).contains(&day(row).day())
        }),
        case("ts = today() - INTERVAL '3 days'", &|row| {
            day(row) == local_day(now()) - TimeDelta::days(3)
        }),
        case("ts < TIMESTAMP '2026-02-20 15:00:00'", &|row| {
            row.at < now() - TimeDelta::hours(9 * 24 + 12)
        }),
        case("ts >= today() - INTERVAL '3 days'", &|row| {
            day(row) >= local_day(now()) - TimeDelta::days(3)
        }),
        case(
            "day_of_week(ts) >= 6 AND date_part('dow', ts) > 0",
            &|row| day(row).weekday().number_from_monday() == 6,
        ),
    ]
}

fn events_and_preferences(people: &[Vec<Order>]) -> Vec<Case> {
    let past = |rows: &[Order]| -> Vec<Order> {
        let rows = rows.iter().filter(|row| row.at <= now());
        rows.cloned().collect()
    };
    let times = |rows: &[Order]| past(rows).into_iter().map(|row| row.at);
    let last_item = |rows: &[Order]| {
        let rows = past(rows).into_iter();
        let last = rows.min_by_key(|row| (Reverse(row.at), row.item.is_none(), row.item))?;
        last.item.map(str::to_owned)
    };
    let first_amount = |rows: &[Order]| {
        let rows = past(rows).into_iter();
        Some(money(
            rows.filter_map(|row| Some((row.at, row.cents?))).min()?.1,
        ))
    };
    let top = |rows: &[Order], count: usize, score: fn(&Order) -> i64| {
        let mut scores = BTreeMap::new();
        for (item, row) in rows.iter().filter_map(|row| Some((row.item?, row))) {
            *scores.entry(item).or_insert(0) += score(row);
        }
        let mut ranked = Vec::from_iter(scores);
        ranked.sort_by_key(|(item, score)| (Reverse(*score), *item));
        let best = BTreeSet::from_iter(ranked.iter().take(count).map(|(item, _)| *item));
        (!best.is_empty()).then(|| Vec::from_iter(best).join(";"))
    };
    let case = |key: &str, mut form: Value, kind, value: &dyn Fn(&[Order]) -> _| {
        form["table"] = "orders".into();
        (json!({key: form}), kind, each(people, value))
    };
    let by_amount = json!({"column": "value", "top": 3, "amount": "amount"});
    vec![
        case("first", json!({}), "timestamp", &|rows| {
            let first = times(rows).min()?;
            Some(first.to_rfc3339_opts(SecondsFormat::Secs, true))
        }),
        case("last", json!({"value": "date"}), "date", &|rows| {
            Some(local_day(times(rows).max()?).to_string())
        }),
        case("last", json!({"value": "days_since"}), "int", &|rows| {
            let since = local_day(now()) - local_day(times(rows).max()?);
            Some(since.num_days().to_string())
        }),
        case("last", json!({"column": "value"}), "category", &last_item),
        case(
            "first",
            json!({"column": "amount", "skip_blanks": true}),
            "decimal(18,2)",
            &first_amount,
        ),
        case(
            "preference",
            json!({"column": "value"}),
            "category",
            &|rows| top(rows, 1, |_| 1),
        ),
        case("preference", by_amount, "set", &|rows| {
            top(rows, 3, |row| row.cents.unwrap_or(0))
        }),
    ]
}

/// R, F and M in cents of each buyer in the last 12 days.
fn measures(people: &[Vec<Order>], counts_days: bool) -> Vec<Option<[i64; 3]>> {
    let of_person = |rows: &Vec<Order>| {
        let rows = paid(rows, 12);
        let last = rows.iter().map(|row| row.at).max()?;
        let frequency = if counts_days {
            days(rows.clone())
        } else {
            rows.len()
        };
        let recency = (local_day(now()) - local_day(last)).num_days();
        Some([recency, frequency as i64, total(rows).unwrap_or(0)])
    };
    people.iter().map(of_person).collect()
}

fn percentile(measures: &[Option<[i64; 3]>], which: usize, percent: usize) -> i64 {
    let mut values: Vec<i64> = measures.iter().flatten().map(|one| one[which]).collect();
    values.sort_unstable();
    values[(values.len() * percent).div_ceil(100) - 1]
}

fn rfm(people: &[Vec<Order>]) -> Vec<Case> {
    let by_rows = measures(people, false);
    let buyers = by_rows.iter().flatten().count() as i64;
    let sum = |which: usize| by_rows.iter().flatten().map(|one| one[which]).sum::<i64>();
    let by_mean = by_rows.iter().map(|one| {
        let [r, f, m] = one.map(|measures| measures.map(|measure| measure * buyers))?;
        let worth = if m >= sum(2) { "重要" } else { "一般" };
        let advice = match (r <= sum(0), f >= sum(1)) {
            (true, true) => "价值",
            (true, false) => "发展",
            (false, true) => "保持",
            (false, false) => "挽留",
        };
        Some(format!("{worth}{advice}客户"))
    });
    let by_days = measures(people, true);
    let (median, p80) = (percentile(&by_days, 1, 50), percentile(&by_days, 2, 80));
    let mixed = by_days.iter().map(|one| match one {
        Some([r, f, m]) => {
            let [r, f, m] = [*r <= 3, *f >= median, *m >= p80].map(u8::from);
            Some(format!("c{r}{f}{m}"))
        }
        None => Some("none".to_owned()),
    });
    let form = json!({"table": "orders", "event": "pay", "days": 12, "amount": "amount"});
    vec![
        (json!({"rfm": form}), "category", by_mean.collect()),
        (mixed_rfm(), "category", mixed.collect()),
    ]
}

fn mixed_rfm() -> Value {
    json!({"timezone": "Asia/Shanghai", "rfm": {
        "table": "orders", "event": "pay", "days": 12, "amount": "amount", "count": "days",
        "recency": 3, "frequency": "median", "monetary": "p80", "non_buyers": "none",
        "classes": ["c111", "c101", "c011", "c001", "c110", "c100", "c010", "c000"],
    }})
}

/// The values of a preview by the person's number.
async fn previewed(orders: &Orders, tag: &Value) -> Result<(String, Expected)> {
    let numbers = json!({"source": "profile.number"});
    let numbers = orders.editor.preview(&numbers, 100).await?.people;
    let preview = orders.editor.preview(tag, 100).await?;
    let mut values = vec![None; PEOPLE];
    for person in &preview.people {
        let known = numbers.iter().find(|one| one.oneid == person.oneid);
        let number: usize = known.context("a stranger")?.values[0].parse()?;
        values[number] = Some(person.values.join(";"));
    }
    assert_eq!(preview.population, PEOPLE as u64);
    assert_eq!(preview.with_value, preview.people.len() as u64);
    let elements = preview.people.iter().map(|one| one.values.len() as u64);
    let counted = counts(&preview.groups).into_iter().map(|(_, count)| count);
    assert_eq!(counted.sum::<u64>(), elements.sum::<u64>(), "{tag}");
    Ok((preview.kind, values))
}

/// The published values of a tag by the person's number.
fn published(orders: &Orders, tag: &str) -> Result<Expected> {
    let (path, with) = (orders.server.file("out.csv", "")?, format!("number,{tag}"));
    let export = ["members", "TRUE", "--overwrite", "--out", &path];
    orders.ask(&[&export[..], &["--with", &with]].concat())?;
    let text = fs::read_to_string(&path)?;
    let text = text.replace("\"it's\nlow\"", "it's\tlow");
    let mut values = vec![None; PEOPLE];
    for line in text.lines().skip(1) {
        let cells: Vec<&str> = line.splitn(3, ',').collect();
        let value = Some(cells[2].replace('\t', "\n")).filter(|value| !value.is_empty());
        values[cells[1].parse::<usize>()?] = value;
    }
    Ok(values)
}

async fn check_rfm_preview(orders: &Orders) -> Result<()> {
    let expected = measures(&orders.people, true);
    let preview = orders.editor.preview(&mixed_rfm(), 0).await?;
    let found = preview.rfm.context("no RFM")?;
    assert_eq!(found.buyers, expected.iter().flatten().count() as u64);
    let (median, p80) = (percentile(&expected, 1, 50), percentile(&expected, 2, 80));
    let found = [found.recency, found.frequency, found.monetary].into_iter();
    let thresholds = [(3, 1.0), (median, 1.0), (p80, 100.0)];
    for (which, (measure, (threshold, unit))) in found.flatten().zip(thresholds).enumerate() {
        assert_eq!(measure.threshold.parse::<f64>()? * unit, threshold as f64);
        let bins = counts(&measure.histogram);
        assert!((3..=40).contains(&bins.len()), "{bins:?}");
        for (position, (range, count)) in bins.iter().enumerate() {
            let (low, high) = range.split_once("..").context("not a bin")?;
            let (low, high) = (low.parse::<f64>()? * unit, high.parse::<f64>()? * unit);
            let is_last = position + 1 == bins.len();
            let values = expected.iter().flatten().map(|one| one[which] as f64);
            let inside = values.filter(|x| low <= *x && (*x < high || (is_last && *x == high)));
            assert_eq!(inside.count() as u64, *count, "{range}");
        }
    }
    let mut nobody = mixed_rfm();
    nobody["rfm"]["event"] = "never".into();
    let preview = orders.editor.preview(&nobody, 0).await?;
    assert_eq!(counts(&preview.groups), [("none".to_owned(), 90)]);
    let monetary = preview.rfm.and_then(|rfm| rfm.monetary).context("no M")?;
    assert!(monetary.threshold.is_empty() && monetary.histogram.is_empty());
    Ok(())
}

async fn check_rules_and_sql(orders: &Orders) -> Result<()> {
    let rules = json!({"kind": "category", "rules": [
        {"when": "number < 2", "value": "a"}, {"when": "number BETWEEN 1 AND 49", "value": "b"},
        {"when": "number = 7", "value": "c"}, {"when": "number BETWEEN 40 AND 59", "value": "a"},
    ]});
    let preview = orders.editor.preview(&rules, 10).await?;
    let found = preview.rules.context("no rules")?;
    let matches = found.rules.iter().map(|rule| (rule.matched, rule.assigned));
    let expected = [(2, 2), (49, 48), (1, 0), (20, 10)];
    assert_eq!(Vec::from_iter(matches), expected);
    assert_eq!((found.unmatched, found.overlapping), (30, 12));
    let groups = [("b".to_owned(), 48), ("a".to_owned(), 12)];
    assert_eq!(counts(&preview.groups), groups);
    let with_b = preview.people.iter().filter(|one| one.values == ["b"]);
    assert_eq!((preview.people.len(), with_b.count()), (10, 4));

    let sql = json!({"sql": "SELECT oneid, number * 0.5 AS value FROM people;"});
    let preview = orders.editor.preview(&sql, 0).await?;
    assert_eq!(preview.kind, "decimal(18,1)");
    let bins = counts(&preview.groups);
    assert_eq!(bins.len(), 10);
    assert_eq!(bins[1], ("4.5..9.0".to_owned(), 9));
    assert_eq!(bins[9], ("40.5..44.5".to_owned(), 9));
    Ok(())
}

async fn check_errors(orders: &Orders) {
    let count = |table: &str, filter: &str| {
        let form = json!({"table": table, "where": filter, "function": "count"});
        json!({"aggregate": form})
    };
    let sum = |column: &str| {
        let form = json!({"table": "orders", "function": "sum", "column": column});
        json!({"aggregate": form})
    };
    for (tag, problem) in [
        (count("order", "TRUE"), "did you mean `orders`"),
        (count("orders", "amout > 1"), "did you mean `amount`"),
        (count("orders", "amount >"), "`where`"),
        (count("orders", "TRUE) OR (number > 1"), "`where`"),
        (count("orders", "TRUE UNION SELECT 1"), "`where`"),
        (sum("value"), "`value` must be numeric"),
        (sum("price"), "no column `orders.price`"),
        (json!({"last": {"table": "profile"}}), "no time column"),
        (
            json!({"sql": "SELECT oneid, amount AS value FROM orders"}),
            "more than one value",
        ),
        (json!({"sql": "SELECT oneid FROM orders"}), "value"),
        (json!([]), "must be a JSON object"),
    ] {
        let message = rejection(Code::InvalidArgument, orders.editor.preview(&tag, 0).await);
        assert!(message.contains(problem), "{tag}: {message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn previews_and_runs_give_the_values_of_a_reference_implementation() -> Result<()> {
    let orders = Orders::start()?;
    let makers = [aggregates, filters, events_and_preferences, rfm];
    let cases = makers.iter().flat_map(|cases| cases(&orders.people));
    let mut cases: Vec<Case> = cases.collect();
    for (number, (tag, kind, expected)) in cases.iter_mut().enumerate() {
        assert!(BTreeSet::from_iter(expected.iter()).len() > 2, "{tag}");
        tag["timezone"] = "Asia/Shanghai".into();
        let found = previewed(&orders, tag).await.context(tag.to_string())?;
        assert_eq!(found, ((*kind).to_owned(), expected.clone()), "{tag}");
        tag["tag"] = format!("t{number}").into();
        orders.editor.save(tag, 0).await?;
    }
    orders.ask(&["tag", "run", "--as-of", AS_OF])?;
    for (number, (tag, _, expected)) in cases.iter().enumerate() {
        let name = format!("t{number}");
        assert_eq!(published(&orders, &name)?, *expected, "{tag}");
        let stored = orders.editor.open("tag", &name).await?;
        let reopened: Value = serde_json::from_str(&stored.json)?;
        let saved = orders.editor.save(&reopened, stored.revision).await?;
        assert_eq!(saved.changes[0].change, "unchanged", "{}", stored.json);
    }
    check_rfm_preview(&orders).await?;
    check_rules_and_sql(&orders).await?;
    check_errors(&orders).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aggregate_can_be_live() -> Result<()> {
    let orders = Orders::start()?;
    let mut names = Vec::new();
    for (function, column) in [("count", ""), ("sum", "amount"), ("max", "order")] {
        let column = Some(column).filter(|column| !column.is_empty());
        let form = json!({"table": "orders", "event": "gift", "function": function,
                          "column": column});
        let name = format!("gift_{function}");
        let tag = json!({"tag": name, "live": true, "aggregate": form});
        orders.editor.save(&tag, 0).await?;
        names.push(name);
    }
    orders.ask(&["tag", "run", &names[0], &names[1], &names[2]])?;
    let rows = "customer,at,action,amount,order\nc1,2026-01-01,gift,1.50,7\n\
                c1,2026-01-02,gift,2.25,3\n";
    orders.server.load("orders", "gifts.csv", rows)?;
    let followed = "gift_count = 2 AND gift_sum = 3.75 AND gift_max = 7";
    assert_eq!(orders.server.client().count(followed)?, 1);
    Ok(())
}
