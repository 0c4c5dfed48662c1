//! Each call against one small data set whose results are known.

use std::fmt::Write;

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_proto::pb::{
    catalog::v1::RowSummary, insight::v1::SuggestValuesRequest, profile::v1::TimelineEntry,
};
use tagma_tests::harness::Server;
use tonic::Code;

use super::api::{Api, code, column, members, strings, tag};

const DEFINITIONS: &str = "
identifier: phone
normalize: phone
region: CN
priority: 1
---
identifier: card
priority: 2
---
table: members
kind: attributes
identifiers: {phone: mobile, card: card}
columns: {city: text, nickname: text, age: int}
---
table: visits
kind: events
time: at
event: action
identifiers: {phone: mobile}
columns: {at: timestamp, action: text, order: text, amount: 'decimal(8,2)'}
---
table: calls
kind: events
time: day
identifiers: {phone: mobile}
columns: {day: date, topic: text}
---
table: stores
kind: reference
key: [store]
columns: {store: text, city: text}
---
tag: city
kind: category
source: members.city
---
tag: nickname
kind: text
source: members.nickname
---
tag: age
kind: int
source: members.age
---
tag: bought
kind: set
sql: SELECT oneid, \"order\" AS value FROM visits WHERE \"order\" IS NOT NULL
";

/// The last card number is also the first person's phone number.
const MEMBERS: &str = r"mobile,card,city,nickname,age
13800130001,c1,上海,O'Neil\,30
13800130002,c2,上海,100%,31
13800130003,c3,上海市郊,ann,30
13800130004,c4,上海市郊,Anna,
13800130005,c5,上海市郊,Anna,130
13800130006,13800130001,,,
";

const VISITS: &str = "mobile,at,action,order,amount
13800130001,2026-03-01T10:00:00Z,view,,
13800130001,2026-03-03T10:00:00Z,pay,上海菜,9.50
13800130001,2026-03-03T10:00:00Z,view,,
13800130001,2026-03-03T10:00:00Z,pay,tea,9.50
13800130002,2026-03-05T10:00:00Z,view,tea,
";

const CALLS: &str = "mobile,day,topic
13800130001,2026-03-02,refund
13800130001,2026-03-09,praise
";

/// 2026-03-01T10:00:00Z.
const FIRST_VISIT_US: i64 = 1_772_359_200_000_000;
const DAY_US: i64 = 86_400_000_000;

struct Shop {
    server: Server,
    api: Api,
}

impl Shop {
    fn start(definitions: &str) -> Result<Self> {
        let server = Server::start_with(&["--shards", "3"])?;
        server.apply(definitions)?;
        let api = Api::new(server.client().endpoint(), None);
        Ok(Self { server, api })
    }

    fn load(&self, table: &str, rows: &str) -> Result<Value> {
        let client = self.server.client();
        let report = self.server.load(table, &format!("{table}.csv"), rows)?;
        client.ask(&["count", "TRUE", "--linearizable"])?;
        Ok(report)
    }
}

async fn check_count_many(api: &Api) -> Result<()> {
    let exprs = [
        "city = '上海'",
        "",
        "cty = 1",
        "age >",
        "city = '北京'",
        "EXISTS (SELECT 1 FROM visits) AND top(age, n => 2)",
    ];
    let counted = api.count_many(&exprs).await?;
    let counts: Vec<_> = counted.results.iter().map(|one| one.count).collect();
    assert_eq!(counts, [Some(2), None, None, None, Some(0), Some(1)]);
    assert_eq!(counted.population, 6);
    for result in &counted.results {
        assert_eq!(result.problem_detail.is_some(), result.count.is_none());
    }
    assert!(counted.results[1].problem.contains("missing"));
    assert!(counted.results[2].problem.contains("`city`"));
    assert!(counted.results[4].warnings.concat().contains("北京"));
    assert_eq!(api.count_many(&["TRUE"; 256]).await?.results.len(), 256);
    let too_many = api.count_many(&["TRUE"; 257]).await;
    assert_eq!(code(too_many), Code::InvalidArgument);
    Ok(())
}

async fn check_values(api: &Api) -> Result<()> {
    let everywhere = ["city=上海 2 0", "city=上海市郊 3 0", "bought=上海菜 1 0"];
    assert_eq!(api.values(None, "上海").await?, everywhere);
    let cases: [(_, _, &[&str]); 10] = [
        (tag("city"), "", &["city=上海市郊 3 0", "city=上海 2 0"]),
        (tag("bought"), "TE", &["bought=tea 2 0"]),
        (tag("age"), "30", &["age=30 2 0", "age=130 1 0"]),
        (
            tag("nickname"),
            "ANN",
            &["nickname=ann 1 0", "nickname=Anna 2 0"],
        ),
        (tag("nickname"), r"'neil\", &[r"nickname=O'Neil\ 1 0"]),
        (tag("nickname"), r"\' OR TRUE --", &[]),
        (tag("nickname"), "%", &["nickname=100% 1 0"]),
        (column("visits", "event"), "", &["=view 2 3", "=pay 1 2"]),
        (column("visits", "amount"), "9.5", &["=9.50 1 2"]),
        (column("stores", "city"), "", &["=上海 0 2"]),
    ];
    for (source, search, expected) in cases {
        assert_eq!(api.values(source, search).await?, expected, "{search}");
    }
    let request = |limit, events: &[&str]| SuggestValuesRequest {
        source: column("visits", "order"),
        limit,
        events: strings(events),
        ..SuggestValuesRequest::default()
    };
    for (limit, events, people, has_more) in [
        (1, &[][..], 2, true),
        (2, &[], 2, false),
        (1, &["view", "it's"], 1, false),
    ] {
        let found = api.suggest(request(limit, events)).await?;
        let first = (found.values[0].value.as_str(), found.values[0].people);
        assert_eq!((first, found.has_more), (("tea", people), has_more));
    }
    let too_many = api.suggest(request(1_001, &[])).await;
    assert_eq!(code(too_many), Code::InvalidArgument);
    for unknown in [tag("cty"), column("visit", "at"), column("visits", "a\"")] {
        assert_eq!(code(api.values(unknown, "").await), Code::NotFound);
    }
    Ok(())
}

async fn check_descriptions(shop: &Shop) -> Result<()> {
    let summary = |rows, people, days: [i64; 2], columns: &[&str]| RowSummary {
        rows,
        people,
        first_unix_us: Some(FIRST_VISIT_US + days[0] * DAY_US),
        last_unix_us: Some(FIRST_VISIT_US + days[1] * DAY_US),
        filled_columns: strings(columns),
    };
    let all = ["at", "action", "order", "amount"];
    let visits = shop.api.describe("Visits").await?;
    assert_eq!(visits.summary, Some(summary(5, 2, [0, 4], &all)));
    let events = visits.events.into_iter();
    let events: Vec<_> = events.map(|event| (event.name, event.summary)).collect();
    let view = ("view".to_owned(), Some(summary(3, 2, [0, 4], &all[..3])));
    let pay = ("pay".to_owned(), Some(summary(2, 1, [2, 2], &all)));
    assert_eq!(events, [view, pay]);

    let stores = shop.api.describe("stores").await?.summary;
    let stores = stores.context("summary")?;
    assert_eq!((stores.rows, stores.people), (2, 0));
    assert_eq!(stores.first_unix_us, None);
    assert_eq!(code(shop.api.describe("visit").await), Code::NotFound);

    // A cached result outlives neither a load nor its undoing.
    let calls = async || anyhow::Ok(shop.api.describe("calls").await?.summary.context("calls")?);
    let before = calls().await?;
    let days = before.last_unix_us.zip(before.first_unix_us);
    assert_eq!(days.map(|(last, first)| last - first), Some(7 * DAY_US));
    shop.load("calls", "mobile,day,topic\n13800130002,2026-03-10,late\n")?;
    assert_eq!(calls().await?.rows, 3);
    let client = shop.server.client();
    let loads = client.ask(&["load", "list"])?;
    let newest = loads["loads"][0]["id"].to_string();
    client.ask(&["load", "undo", &newest])?;
    assert_eq!(calls().await?, before);
    Ok(())
}

async fn check_find_people(api: &Api) -> Result<()> {
    let found = api.find("13800130001").await?;
    let people = found.people.iter();
    let types: Vec<String> = people.map(|one| one.matched_types.concat()).collect();
    assert_eq!(types, ["phone", "card"]);
    let first = &found.people[0];
    assert!(first.identifiers.iter().any(|one| one.value == "c1"));
    let tried = async |value: &str| {
        let tried = api.find(value).await?.tried.into_iter();
        let tried = tried.map(|one| format!("{} {}", one.r#type, one.outcome));
        anyhow::Ok(tried.collect::<Vec<_>>().join(", "))
    };
    let unknown = "phone unusable, card not_found, oneid unusable";
    assert_eq!(tried("c9").await?, unknown);
    assert_eq!(tried("Card:c2").await?, "card found");
    let oneid = first.oneid;
    assert!(tried(&oneid.to_string()).await?.ends_with("oneid found"));
    for absent in [oneid + 1_000, 900 << 32] {
        assert_eq!(tried(&format!("oneid:{absent}")).await?, "oneid not_found");
    }
    assert_eq!(code(api.find(" ").await), Code::InvalidArgument);
    Ok(())
}

async fn check_timeline(api: &Api) -> Result<()> {
    let person = "card:c1";
    let shown = |entries: &[TimelineEntry]| -> Vec<String> {
        let entries = entries.iter();
        let texts = entries.map(|entry| format!("{} {}", entry.table, entry.event));
        texts.collect()
    };
    let whole = api.timeline(person, &[], 0, "").await?;
    let (pay, view, call) = ("visits pay", "visits view", "calls ");
    assert_eq!(shown(&whole.entries), [call, pay, view, pay, call, view]);
    assert_eq!(whole.next, "");
    // Pages end between rows of equal time, and among rows without a time.
    let tables = ["visits", "members", "calls", "visits"];
    let expected = api.timeline(person, &tables, 0, "").await?.entries;
    assert_eq!(expected[..6], whole.entries);
    assert_eq!(shown(&expected[6..]), ["members "]);
    for page_size in 1..=7 {
        let (mut entries, mut after) = (Vec::new(), String::new());
        for _ in 0..7_u32.div_ceil(page_size) {
            let page = api.timeline(person, &tables, page_size, &after).await?;
            entries.extend(page.entries);
            after = page.next;
        }
        assert_eq!((&entries, after.as_str()), (&expected, ""), "{page_size}");
    }
    let nobody = format!("oneid:{}", whole.oneid + 1_000);
    for (person, tables, after, expected) in [
        (person, &["stores"][..], "", Code::InvalidArgument),
        (person, &[], "soon", Code::InvalidArgument),
        (person, &["visit"], "", Code::NotFound),
        (nobody.as_str(), &[], "", Code::NotFound),
    ] {
        assert_eq!(code(api.timeline(person, tables, 0, after).await), expected);
    }
    Ok(())
}

async fn check_text_rows(api: &Api) -> Result<()> {
    let all = api.members(members("TRUE", &["bought", "age"], 0)).await?;
    let types: Vec<&str> = all.columns.iter().map(|one| &*one.r#type).collect();
    assert_eq!((types, all.rows.len()), (vec!["int", "list", "int"], 6));
    let mut cells = all.rows.iter().map(|row| &row.cells[1]);
    assert!(cells.any(|cell| cell.items == ["tea", "上海菜"]));
    let ages = all.rows.iter().filter_map(|row| row.cells[2].text.as_ref());
    assert_eq!(ages.count(), 4);
    for limit in 1..=7 {
        let request = members("TRUE", &["bought", "age"], limit);
        let first = api.members(request).await?;
        assert_eq!(first.rows, all.rows[..limit.min(6) as usize]);
        assert_eq!(first.count, 6);
    }

    let sql = "SELECT '' AS a, NULL AS b, amount, ts, DATE '2026-03-01' AS d, amount > 1 AS e, \
               ['x\"', NULL] AS f FROM visits WHERE event = 'pay'";
    let result = api.query(sql, 1).await?;
    assert_eq!((result.rows.len(), result.cut), (1, true));
    let cells = result.rows[0].cells.iter();
    let texts: Vec<Option<&str>> = cells.map(|cell| cell.text.as_deref()).collect();
    let expected = [
        Some(""),
        None,
        Some("9.50"),
        Some("2026-03-03T10:00:00Z"),
        Some("2026-03-01"),
        Some("true"),
        Some(r#"["x\"",null]"#),
    ];
    assert_eq!(texts, expected);
    let types: Vec<&str> = result.columns.iter().map(|one| &*one.r#type).collect();
    assert_eq!(types[2..], ["decimal", "timestamp", "date", "bool", "list"]);
    // More than a client accepts in one message.
    let large = "SELECT repeat('x', 1000000) AS x, oneid FROM people";
    assert_eq!(api.query(large, 0).await?.rows.len(), 6);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn every_read_call_returns_what_was_loaded() -> Result<()> {
    let shop = Shop::start(DEFINITIONS)?;
    shop.load("members", MEMBERS)?;
    shop.load("visits", VISITS)?;
    shop.load("calls", CALLS)?;
    shop.load("stores", "store,city\ns1,上海\ns2,上海\n")?;
    shop.server.client().ask(&["tag", "run"])?;
    check_count_many(&shop.api).await?;
    check_values(&shop.api).await?;
    check_find_people(&shop.api).await?;
    check_timeline(&shop.api).await?;
    check_text_rows(&shop.api).await?;
    check_descriptions(&shop).await
}

#[tokio::test(flavor = "multi_thread")]
async fn values_are_found_among_more_than_a_distribution_can_count() -> Result<()> {
    let shop = Shop::start(
        "{identifier: card}\n---\n\
         {table: likes, kind: events, identifiers: {card: card}, columns: {item: text}}\n---\n\
         {tag: liked, kind: set, sql: 'SELECT oneid, item AS value FROM likes'}\n",
    )?;
    let mut rows = "card,item\nc1,item69999\n".to_owned();
    for item in 0..70_000 {
        writeln!(rows, "c{},item{item}", item / 10)?;
    }
    shop.load("likes", &rows)?;
    let client = shop.server.client();
    client.ask(&["tag", "run"])?;
    client.refused(&["distribution", "liked", "--linearizable"])?;
    for source in [None, tag("liked")] {
        let found = shop.api.values(source, "m6999").await?;
        assert_eq!(found[0], "liked=item69999 2 0");
        assert_eq!(found.len(), 11);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn quarantined_identifiers_are_listed_until_they_are_released() -> Result<()> {
    let shop = Shop::start(
        "{identifier: user, priority: 1}\n---\n\
         {identifier: device, priority: 2, sharing_limit: 2}\n---\n\
         {identifier: till, priority: 3, sharing_limit: off, quarantine: 1}\n---\n\
         {table: logins, kind: events, columns: {n: int}, \
          identifiers: {user: user, device: device, till: till}}\n",
    )?;
    assert_eq!(shop.api.quarantined(0).await?.total, 0);
    let shared = "user,device,till,n\nu1,kiosk,,1\nu2,kiosk,,2\nu3,kiosk,,3\n";
    shop.load("logins", shared)?;
    let merging = "user,device,till,n\n,,t1,1\na,,,2\nb,,,3\nc,,,4\na,,t1,5\nb,,t1,6\nc,,t1,7\n";
    shop.load("logins", merging)?;
    let listed = async |offset| {
        let page = shop.api.quarantined(offset).await?;
        let lines = page.identifiers.iter().map(|one| {
            let (kind, value, has_owner) = (&one.r#type, one.value(), one.oneid != 0);
            format!(
                "{kind}:{value} {} {} {has_owner}",
                one.rule, one.stronger_type
            )
        });
        anyhow::Ok((page.total, lines.collect::<Vec<_>>()))
    };
    let both = [
        "device:kiosk sharing_limit user false",
        "till:t1 merge_threshold  true",
    ];
    assert_eq!(listed(0).await?, (2, strings(&both)));
    assert_eq!(listed(1).await?, (2, strings(&both[1..])));
    let client = shop.server.client();
    client.ask(&["identity", "release", "device:kiosk"])?;
    assert_eq!(listed(0).await?, (1, strings(&both[1..])));
    Ok(())
}
