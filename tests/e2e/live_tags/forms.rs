//! Each way to define a live tag equals a run with the same `now()`. Also the clock, RFM
//! thresholds, inputs that are not live, a triggered campaign, and what cannot be live.

use std::{
    fs,
    time::{SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_core::time::print_timestamp;
use tagma_tests::harness::{Server, wait_until};

use super::{SMALL, is_live};

const HOUR: i64 = 60 * 60 * 1_000_000;
const DAY: i64 = 24 * HOUR;

const TABLES: &str = "identifier: crm_id
normalize: none
priority: 1
---
table: orders
kind: keyed
identifiers: {crm_id: who}
columns: {id: int, item: text, amount: int, at: timestamp}
key: [id]
time: at
---
table: members
kind: attributes
identifiers: {crm_id: who}
columns: {grade: text}
";

/// Each is declared twice, with `live_` or `run_` in place of `@`.
const FORMS: [(&str, &str); 8] = [
    ("grade", "kind: category\nsource: members.grade"),
    (
        "spend",
        "aggregate: {table: orders, days: 90, function: sum, column: amount}",
    ),
    (
        "tier",
        "aggregate: {table: orders, days: 30, function: count, include_zero: true, \
         bins: [{below: 1, value: inactive}, {value: active}]}",
    ),
    ("idle", "last: {table: orders, value: days_since}"),
    ("first_item", "first: {table: orders, column: item}"),
    ("likes", "preference: {table: orders, column: item, top: 2}"),
    (
        "spread",
        "kind: int\nsql: SELECT oneid, max(amount) - min(amount) AS value FROM orders \
         GROUP BY oneid HAVING count(*) > 1",
    ),
    (
        "stage",
        "kind: category\nrules:\n\
         - {when: \"@spend >= 500 OR @grade = 'gold'\", value: vip}\n\
         - {when: \"@idle > 90\", value: lapsed}\n\
         - {when: \"TRUE\", value: other}",
    ),
];

const READERS: &str = "tag: class
live: true
rfm: {table: orders, amount: amount, recency: 3650, frequency: 1, monetary: mean}
---
channel: box
kind: sandbox
---
segment: vips
expr: live_stage = 'vip'
standing: true
---
campaign: thanks
start: {enters: vips}
steps: [{send: {channel: box, content: {text: Thanks}}}]
";

struct Shop {
    server: Server,
    /// When the test started, in UTC microseconds.
    start: i64,
}

impl Shop {
    /// The cluster's zone is one in which it is noon, so that midnight never ticks during the test.
    fn open() -> Result<Self> {
        let start = i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros())?;
        let zone = format!("Etc/GMT{:+}", start % DAY / HOUR - 12);
        let server = Server::start_with(&[&SMALL[..], &["--timezone", &zone]].concat())?;
        server.apply(TABLES)?;
        Ok(Self { server, start })
    }

    fn ask(&self, words: &str) -> Result<Value> {
        self.server.client().run(words)
    }

    fn count(&self, expr: &str) -> Result<u64> {
        self.server.client().count(expr)
    }

    fn path(&self, name: &str) -> String {
        self.server.folder().join(name).display().to_string()
    }

    fn load(&self, table: &str, text: &str) -> Result<()> {
        self.server.load(table, "rows.csv", text).map(drop)
    }

    /// `order` is `who,id,item,amount`. Today's orders are later than every run of the test.
    fn order(&self, order: &str, days_ago: i64) -> Result<()> {
        let at = print_timestamp(self.start + HOUR - days_ago * DAY);
        self.load("orders", &format!("who,id,item,amount,at\n{order},{at}\n"))
    }

    fn tag(&self, name: &str) -> Result<Value> {
        Ok(self.ask(&format!("tag show {name}"))?["tag"].take())
    }

    fn now_of(&self, name: &str) -> Result<String> {
        let now = self.tag(name)?["live_now"].as_str().map(str::to_owned);
        now.context("the tag has no clock")
    }

    fn index(&self) -> Result<u64> {
        let counted = self.ask("count TRUE")?;
        counted["index"].as_u64().context("no index")
    }

    /// The values of all people, without the header row.
    fn values(&self, prefix: &str) -> Result<Vec<String>> {
        let (path, with) = (self.path("values.csv"), names(prefix).join(","));
        let members = ["members", "TRUE", "--out", &path, "--with", &with];
        self.server.client().ask(&members)?;
        let text = fs::read_to_string(&path)?;
        fs::remove_file(&path)?;
        Ok(text.lines().skip(1).map(str::to_owned).collect())
    }

    fn assert_equal_to_a_run(&self, people: usize) -> Result<()> {
        let (tags, now) = (names("run_").join(" "), self.now_of("live_spend")?);
        self.ask(&format!("tag run {tags} --as-of {now}"))?;
        let live = self.values("live_")?;
        assert_eq!((&live, live.len()), (&self.values("run_")?, people));
        Ok(())
    }
}

fn names(prefix: &str) -> Vec<String> {
    Vec::from(FORMS.map(|(name, _)| format!("{prefix}{name}")))
}

fn documents(prefix: &str, timing: &str) -> String {
    let documents = FORMS.map(|(name, keys)| format!("tag: @{name}\n{timing}\n{keys}\n"));
    documents.join("---\n").replace('@', prefix)
}

#[test]
fn every_form_follows_rows_and_the_clock() -> Result<()> {
    let mut shop = Shop::open()?;
    shop.order("ann,1,cream,100", 200)?;
    shop.order("bob,2,soap,600", 10)?;
    shop.load("members", "who,grade\nann,basic\ncat,basic\n")?;
    let live = documents("live_", "live: true");
    let run = documents("run_", "refresh: manual");
    let all = [&live, &run, READERS].join("---\n");
    shop.server.apply(&all)?;
    for tag in ["live_stage", "class"] {
        is_live(shop.server.client(), tag)?;
    }
    an_order_changes_the_stage_and_starts_a_campaign(&shop)?;
    corrections_and_merges_are_followed(&shop)?;
    shop.server.restart()?;
    shop.assert_equal_to_a_run(2)?;
    only_a_run_moves_the_clock(&shop)?;
    a_new_version_of_an_input_is_followed(&shop)?;
    definitions_that_cannot_be_live_are_rejected(&shop)?;
    a_schedule_ticks(&shop)
}

fn an_order_changes_the_stage_and_starts_a_campaign(shop: &Shop) -> Result<()> {
    let (vips, best) = ("live_stage = 'vip'", "class = '重要价值客户'");
    let before = shop.index()?;
    assert_eq!((shop.count(vips)?, shop.count(best)?), (1, 1));
    assert_eq!(shop.count("live_stage = 'lapsed' AND live_idle = 200")?, 1);
    shop.ask("campaign start thanks")?;
    shop.order("ann,3,soap,700", 0)?;
    let ann = "live_spend = 700 AND live_idle = 0 AND live_spread = 600 AND live_stage = 'vip'";
    assert_eq!(shop.count(ann)?, 1);
    assert_eq!(shop.server.client().count_at(vips, before)?, 1);
    wait_until("the buyer has entered the campaign", || {
        let campaign = shop.ask("campaign show thanks")?;
        let has_entered = campaign["entered"] == 1;
        Ok(has_entered.then_some(()).ok_or(campaign.to_string()))
    })?;
    assert_eq!(shop.tag("live_stage")?["newest"]["version"], 1);
    shop.assert_equal_to_a_run(3)?;
    // 800 and 600 reach the mean of the last run, 350. Only 800 reaches the new one.
    assert_eq!(shop.count(best)?, 2);
    shop.ask("tag run class")?;
    assert_eq!(shop.count(best)?, 1);
    Ok(())
}

fn corrections_and_merges_are_followed(shop: &Shop) -> Result<()> {
    shop.order("bob,2,soap,50", 10)?;
    assert_eq!(shop.count("live_spend = 50 AND live_stage = 'other'")?, 1);
    shop.load("members", "who,grade\ncat,gold\n")?;
    assert_eq!(shop.count("live_grade = 'gold' AND live_stage = 'vip'")?, 1);
    shop.assert_equal_to_a_run(3)?;
    shop.ask("identity merge crm_id:ann crm_id:bob")?;
    assert_eq!(shop.count("live_spend = 750 AND live_spread = 650")?, 1);
    shop.assert_equal_to_a_run(2)
}

fn only_a_run_moves_the_clock(shop: &Shop) -> Result<()> {
    let (before, now) = (shop.index()?, shop.now_of("live_spend")?);
    assert_eq!(shop.tag("live_grade")?["live_now"], Value::Null);
    let later = print_timestamp(shop.start + 100 * DAY);
    let counted = shop.ask(&format!("count live_idle=0 --as-of {later}"))?;
    assert_eq!(counted["count"], 1, "a query's `as_of` is not the tag's");
    let tags = names("live_").join(" ");
    shop.ask(&format!("tag run {tags} --as-of {later}"))?;
    assert_eq!(shop.count("live_idle = 100 AND live_stage = 'lapsed'")?, 1);
    assert_eq!(shop.server.client().count_at("live_idle = 0", before)?, 1);
    shop.order("ann,4,cream,900", -100)?;
    assert_eq!(shop.count("live_spend = 900 AND live_stage = 'vip'")?, 1);
    shop.assert_equal_to_a_run(2)?;
    shop.ask(&format!("tag run {tags}"))?;
    assert_eq!(shop.now_of("live_spend")?, now);
    assert_eq!(shop.count("live_spend = 750")?, 1, "a later day's order");
    Ok(())
}

fn a_new_version_of_an_input_is_followed(shop: &Shop) -> Result<()> {
    let gold = "tag: gold\nkind: bool\nlive: true\n\
                rules: [{when: \"run_grade = 'gold'\", value: true}]\n";
    shop.server.apply(gold)?;
    is_live(shop.server.client(), "gold")?;
    shop.load("members", "who,grade\ndan,gold\n")?;
    assert_eq!(shop.count("gold")?, 1);
    shop.ask("tag run run_grade")?;
    assert_eq!(shop.count("gold")?, 2);
    wait_until("the leader has run the reader", || {
        let tag = shop.tag("gold")?;
        let has_run = tag["newest"]["version"] == 2 && tag["newest"]["rows"] == 2;
        Ok(has_run.then_some(()).ok_or(tag.to_string()))
    })
}

fn definitions_that_cannot_be_live_are_rejected(shop: &Shop) -> Result<()> {
    for (document, reason) in [
        (
            "tag: t\nkind: int\nlive: true\n\
             sql: SELECT oneid, rank() OVER (ORDER BY live_spend) AS value FROM people",
            "compares people with each other",
        ),
        (
            "tag: t\nlive: true\nschedule: '0 3 * * *'\naggregate: \
             {table: orders, function: count, where: \"ts > now() - INTERVAL '30 minutes'\"}",
            "a clock that ticks at least hourly",
        ),
        (
            "tag: run_grade\nkind: category\nrules: [{when: gold, value: gold}]",
            "live tag `gold` would read its own values",
        ),
    ] {
        let path = shop.server.file("wrong.yaml", document)?;
        shop.server
            .client()
            .fails_with(&["apply", "-f", &path], reason)?;
    }
    Ok(())
}

fn a_schedule_ticks(shop: &Shop) -> Result<()> {
    let clock = "tag: clock\nkind: timestamp\nlive: true\nschedule: '* * * * * *'\n\
                 sql: SELECT oneid, now() AS value FROM people\n";
    shop.server.apply(clock)?;
    is_live(shop.server.client(), "clock")?;
    let first = shop.now_of("clock")?;
    assert!(first.contains(".999999"), "{first}");
    wait_until("the clock has ticked", || {
        let later = shop.count(&format!("clock > TIMESTAMP '{first}'"))?;
        Ok((later == 3).then_some(()).ok_or(format!("{later} people")))
    })
}
