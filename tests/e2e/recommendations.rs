//! Affinity and `recommend` tags over purchases with planted patterns, at 1 and 3 shards.

use std::collections::BTreeSet;

use anyhow::{Context, Result};
use serde_json::{Value, json};
use tagma_tests::harness::{Client, Server};

const PEOPLE: u32 = 630;

const TAGS: &str = "
tag: n
source: members.n
---
tag: pet
source: members.pet
---
tag: bought
kind: set
sql: SELECT oneid, item AS value FROM orders
---
tag: best
recommend: {table: orders, column: item, tags: [pet]}
---
tag: three
recommend: {table: orders, column: item, top: 3}
---
tag: drinks
recommend:
  {table: orders, column: item, top: 2, only: [tea, coffee], include_bought: true, separator: ' > '}
---
tag: pitch
recommend:
  table: orders
  column: item
  tags: [pet]
  reasons:
    purchase: '{item} with {because}'
    tag: '{item}: {tag} {because}'
    default: 'Try {item}'
---
tag: no_rows
recommend: {table: orders, column: item, where: \"item = 'none'\"}
";

/// Tea goes with cake, coffee with milk, and a dog with a leash, except for a tenth of the people.
/// The last 30 have bought nothing.
fn items(n: u32) -> BTreeSet<String> {
    if n >= 600 {
        return BTreeSet::new();
    }
    let (drink, side) = if n % 5 < 3 {
        ("tea", "Ann's cake")
    } else {
        ("coffee", "milk")
    };
    let mut items = BTreeSet::from([drink.to_owned(), format!("rare{}", n % 71)]);
    if n >= 60 {
        items.insert(side.to_owned());
        items.extend((pet(n) == "dog").then(|| "leash".to_owned()));
    }
    items
}

fn pet(n: u32) -> &'static str {
    match n {
        620.. => "",
        _ if n.is_multiple_of(3) => "dog",
        _ => "cat",
    }
}

fn shop(shards: &str) -> Result<Server> {
    let server = Server::start_with(&["--shards", shards])?;
    let (mut members, mut orders) = ("id,n,pet\n".to_owned(), "id,at,item\n".to_owned());
    for n in 0..PEOPLE {
        members += &format!("c{n},{n},{}\n", pet(n));
        for item in items(n) {
            orders += &format!("c{n},2025-01-01,{item}\nc{n},2025-02-01,{item}\n");
        }
    }
    for (table, text, flag) in [
        ("members", members, "--kind=attributes"),
        ("orders", orders, "--time=at"),
    ] {
        let file = server.file(&format!("{table}.csv"), &text)?;
        server
            .client()
            .ask(&["load", &file, "--table", table, "--id=id", "--create", flag])?;
    }
    server.apply(TAGS)?;
    server.client().ask(&["tag", "run"])?;
    Ok(server)
}

/// Compares every rule with a direct count. There are more items than fit in one word of bits.
fn check_affinity(client: &Client, source: &[&str]) -> Result<()> {
    let flags = [
        "affinity",
        "--in=n < 50 OR n >= 200",
        "--max-items=250",
        "--min-people=1",
        "--limit=9999",
    ];
    let found = client.ask(&[&flags[..], source].concat())?;
    let buyers: Vec<_> = (0..50).chain(200..600).map(items).collect();
    let both = |a: &str, b: &str| {
        buyers
            .iter()
            .filter(|own| own.contains(a) && own.contains(b))
            .count()
    };
    let mut pairs = BTreeSet::new();
    for own in &buyers {
        pairs.extend(
            own.iter()
                .flat_map(|a| own.iter().map(move |b| (a.as_str(), b.as_str()))),
        );
    }
    pairs.retain(|(a, b)| a != b);
    assert_eq!(found["buyers"], 450);
    let rules = found["rules"].as_array().context("rules")?;
    assert!(rules.is_sorted_by(|a, b| a["lift"].as_f64() >= b["lift"].as_f64()));
    for rule in rules {
        let text = |key: &str| rule[key].as_str().unwrap_or_default();
        let (a, b) = (text("item"), text("also"));
        assert!(pairs.remove(&(a, b)), "{rule}");
        assert_eq!(rule["people"], both(a, b), "{rule}");
        let confidence = both(a, b) as f64 / both(a, a) as f64;
        let lift = confidence / (both(b, b) as f64 / 450.0);
        for (key, expected) in [
            ("support", both(a, b) as f64 / 450.0),
            ("confidence", confidence),
            ("lift", lift),
        ] {
            assert!(
                (rule[key].as_f64().context(key)? - expected).abs() < 1e-9,
                "{rule}"
            );
        }
        if (a, b) == ("tea", "Ann's cake") {
            assert_eq!(rule["people"], client.count(text("segment"))?);
            assert_eq!(rule["prospects"], client.count(text("prospects_segment"))?);
        }
    }
    assert_eq!(pairs, BTreeSet::new());
    Ok(())
}

fn check_recommendations(client: &Client) -> Result<Value> {
    let sql = "SELECT best, pitch, drinks, three FROM people ORDER BY n";
    let rows = client.rows(sql)?;
    for (n, best, pitch) in [
        (1_usize, "Ann's cake", "Ann's cake with tea"),
        (4, "milk", "milk with coffee"),
        (600, "leash", "leash: pet dog"),
        (620, "tea", "Try tea"),
    ] {
        assert_eq!([&rows[n]["best"], &rows[n]["pitch"]], [best, pitch], "{n}");
    }
    assert_eq!(rows[100]["drinks"], "tea > coffee");
    assert_eq!(rows[104]["drinks"], "coffee > tea");
    let sql = "SELECT oneid FROM people \
               WHERE three IS NULL OR size(three) <> 3 OR array_has_any(three, bought)";
    assert_eq!(client.ask(&["sql", sql])?["rows"], json!([]));
    assert_eq!(client.count("no_rows IS NOT NULL")?, 0);
    Ok(rows)
}

fn check_limits(server: &Server) -> Result<()> {
    let client = server.client();
    let flags = [
        "affinity",
        "--tag=bought",
        "--item=rare70",
        "--max-items=2",
        "--min-people=1",
    ];
    let found = client.ask(&flags)?;
    assert_eq!(
        [&found["rules"][0]["item"], &found["rules"][0]["also"]],
        ["rare70", "tea"]
    );
    assert_eq!(found["buyers"], 600);
    assert_eq!(found["has_more_items"], true);
    assert_eq!(
        client.ask(&["affinity", "--tag=bought", "--in=FALSE"])?["buyers"],
        0
    );
    let numeric = "tag: x\nrecommend: {table: orders, column: item, tags: [n]}";
    let numeric = server.file("numeric.yaml", numeric)?;
    let forged = "SELECT recommend('{}', '{\"top\":1}', bought) FROM people";
    for (command, problem) in [
        (&["affinity", "--tag=pet"][..], "kind set"),
        (&["affinity", "--tag=bought", "--max-items=251"], "2 to 250"),
        (
            &["affinity", "--table=orders", "--column=at"],
            "text or int",
        ),
        (&["apply", "-f", &numeric], "category, set or bool"),
        (&["tag", "delete", "pet"], "tag best"),
        (&["sql", forged], "recommendation_model"),
    ] {
        client.fails_with(command, problem)?;
    }
    Ok(())
}

#[test]
fn planted_patterns_are_found_on_any_number_of_shards() -> Result<()> {
    let (one, three) = (shop("1")?, shop("3")?);
    for client in [one.client(), three.client()] {
        check_affinity(client, &["--tag=bought"])?;
        check_affinity(
            client,
            &[
                "--table=orders",
                "--column=item",
                "--where=ts < now() OR item = 'x'",
            ],
        )?;
    }
    assert_eq!(
        check_recommendations(one.client())?,
        check_recommendations(three.client())?
    );
    check_limits(&three)
}
