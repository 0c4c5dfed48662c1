//! A shop in which one customer has a marker in every kind of data, and what the others must show.

use std::{collections::BTreeSet, fmt::Write};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tagma_core::schema::{TableKind, TagKind};
use tagma_tests::harness::{Client, wait_until, write_file};
use tempfile::TempDir;

use super::{decode::marker, oracle::Remaining};
use crate::uploads::api::Files;

/// The customers other than the marked one, numbered from 1.
pub(super) const OTHERS: u64 = 300;

/// The labels of all markers, each for one way in which a value is stored.
pub(super) const LABELS: [&str; 25] = [
    "alias",
    "child",
    "city",
    "contact",
    "contactcode",
    "contactremark",
    "deleted",
    "email",
    "guest",
    "guestchild",
    "item",
    "letter",
    "liftreason",
    "line",
    "manualnote",
    "manualvalue",
    "member",
    "name",
    "oldname",
    "property",
    "replaced",
    "tasknote",
    "trash",
    "undone",
    "upload",
];

const DOCUMENTS: &str = "
identifier: member
priority: 1
---
identifier: email
normalize: email
priority: 2
---
table: customers
kind: attributes
keep_ids: true
identifiers: {member: member, email: email}
columns: {member: text, email: text, n: int, name: text, city: text, tier: text}
---
table: orders
kind: keyed
key: [id]
key_scope: table
time: at
identifiers: {member: member}
columns: {id: int, at: timestamp, amount: int, item: text}
---
table: accounts
kind: keyed
key: [member]
key_scope: table
keep_ids: true
identifiers: {member: member}
columns: {member: text}
---
table: visits
kind: events
time: at
event: page
identifiers: {member: member, email: email}
columns: {at: timestamp, page: text}
---
table: drafts
kind: attributes
identifiers: {member: member}
columns: {draft: text}
---
table: receipts
kind: keyed
key: [receipt]
key_scope: table
time: at
identifiers: {member: member}
guests: {by: receipt}
columns: {receipt: int, at: timestamp, comment: text}
---
table: receipt_lines
key: [line_id]
parent: {table: receipts, on: {receipt: receipt}}
columns: {line_id: int, receipt: int, product: text}
---
tag: n
kind: int
source: customers.n
---
tag: name
kind: text
source: customers.name
---
tag: city
kind: category
source: customers.city
---
tag: tier
kind: category
source: customers.tier
---
tag: items
kind: set
sql: SELECT DISTINCT oneid, item AS value FROM orders
---
tag: spent
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: remark
kind: text
manual: true
---
channel: box
kind: sandbox
settings: {real_coupons: true}
";

const CAMPAIGN: &str = "
campaign: call
audience: n < 4
start: {once: true}
steps:
  - send: {channel: box, content: {text: \"Hello, {{ name }}: {{ coupon('gifts') }}\"}}
  - task: {assignee: tier, reason: 'Call {{ name }}'}
---
campaign: remind
start: {event: {table: visits, where: page <> 'a' AND page <> 'b', max_age: 3650d}}
steps:
  - wait: 30d
  - send: {channel: box, content: {text: 'You saw {{ event.page }}'}}
";

const AT: &str = "2020-01-01T00:00:00Z";

/// Customer `n` is `member:Mn`, lives in city `n % 5`, and has order `n` with the amount `n`. The
/// marked customer has the number 0.
pub(super) struct MarkedShop {
    pub(super) client: Client,
    /// Outside the directories that are searched.
    files: TempDir,
}

/// The marked customer, as commands name a person.
pub(super) fn marked() -> String {
    format!("member:{}", marker("member"))
}

/// A full dump of the customers, in which the marked one has this name.
pub(super) fn dump(name: &str) -> String {
    let [member, email, city] = ["member", "email", "city"].map(marker);
    let mut rows = "member,email,n,name,city,tier\n".to_owned();
    rows += &format!("{member},{email}@example.com,0,{name},{city},vip\n");
    let row = |n| format!("M{n},u{n}@example.com,{n},Name {n},c{},usual\n", n % 5);
    rows.extend((1..=OTHERS).map(row));
    rows
}

/// A full dump of the receipts' lines. Receipts 3 and 4 are the marked customer's.
pub(super) fn receipt_lines() -> String {
    let [child, of_guest] = ["child", "guestchild"].map(marker);
    format!("line_id,receipt,product\n1,1,tea\n2,2,cup\n3,3,{child}\n4,4,{of_guest}\n")
}

/// The `member` of each other customer, with a value.
fn of_others<T>(value: &dyn Fn(u64) -> T) -> Vec<(String, T)> {
    (1..=OTHERS).map(|n| (format!("M{n}"), value(n))).collect()
}

impl MarkedShop {
    /// Fills an empty cluster.
    pub(super) fn fill(client: &Client) -> Result<Self> {
        let shop = Self {
            client: client.clone(),
            files: tempfile::tempdir()?,
        };
        shop.run("apply -f", &[&shop.file("shop.yaml", DOCUMENTS)?])?;
        shop.plant_rows()?;
        // The record of consent keeps the values of a column, even after it is unbound.
        shop.run(
            "consent bind orders.item --agrees item1 --blank agrees",
            &[],
        )?;
        let lift = [&marked(), "--reason", &marker("liftreason")];
        shop.run("consent lift --person", &lift)?;
        shop.run("consent unbind orders.item", &[])?;
        shop.run("consent lift --column orders.item --reason mistake", &[])?;
        shop.plant_receipts()?;
        shop.plant_the_rest()?;
        Ok(shop)
    }

    fn plant_rows(&self) -> Result<()> {
        let member = marker("member");
        self.load("customers", "first", &dump(&marker("oldname")))?;
        let mut orders = "id,member,at,amount,item\n".to_owned();
        for n in 1..=OTHERS {
            writeln!(orders, "{n},M{n},{AT},{n},item{}", n % 7)?;
        }
        writeln!(orders, "1000,{member},{AT},5000,{}", marker("replaced"))?;
        writeln!(orders, "1001,{member},{AT},much,{}", marker("letter"))?;
        writeln!(orders, "1002,{member},{AT},1,a,{}", marker("line"))?;
        writeln!(orders, "1003,M1,{AT},much,kept")?;
        writeln!(orders, "1004,{member},{AT},1,{}", marker("deleted"))?;
        self.load("orders", "orders", &orders)?;
        self.run("tag run", &[])?;
        self.load("customers", "second", &dump(&marker("name")))?;
        let [item, deleted, alias, undone] = ["item", "deleted", "alias", "undone"].map(marker);
        let changes = format!(
            "id,member,at,amount,item,_deleted\n1000,{member},{AT},5000,{item},false\n\
             1004,{member},{AT},1,{deleted},true\n"
        );
        self.load("orders", "changes", &changes)?;
        let account = format!("member,_deleted\n{member},false\n{member},true\n");
        self.load("accounts", "closed", &account)?;
        self.visits("anonymous", &format!(",{alias}@example.com,{AT},{alias}\n"))?;
        self.visits("login", &format!("{member},{alias}@example.com,{AT},a\n"))?;
        self.visits("mistake", &format!("{member},,{AT},{undone}\n"))?;
        self.undo("mistake")?;
        let drafts = format!("member,draft\n{member},{}\n", marker("trash"));
        self.load("drafts", "drafts", &drafts)?;
        self.run("table delete drafts", &[])?;
        self.run("tag run", &[]).map(drop)
    }

    /// The lines wait for their receipts. Receipt 2 stays a guest's; the guest of 4 signs in.
    fn plant_receipts(&self) -> Result<()> {
        let [member, guest] = ["member", "guest"].map(marker);
        let header = "receipt,member,at,comment";
        self.load("receipt_lines", "lines", &receipt_lines())?;
        let rows = format!("1,M1,{AT},a\n2,,{AT},b\n3,{member},{AT},c\n4,,{AT},{guest}\n");
        self.load("receipts", "receipts", &format!("{header}\n{rows}"))?;
        let signed_in = format!("{header}\n4,{member},{AT},{guest}\n");
        self.load("receipts", "signed_in", &signed_in).map(drop)
    }

    fn plant_the_rest(&self) -> Result<()> {
        let [value, note] = ["manualvalue", "manualnote"].map(marker);
        let remark = [&value, "--person", &marked(), "--note", &note];
        self.run("tag set remark", &remark)?;
        self.run("tag set remark fine --person member:M1", &[])?;
        self.run("list create staff member:M1 member:M2", &[&marked()])?;
        let codes = self.file("codes.txt", "A1\nA2\nA3\nA4\n")?;
        self.run("coupon create gifts", &[])?;
        self.run("coupon add gifts", &[&codes])?;
        self.run("apply -f", &[&self.file("call.yaml", CAMPAIGN)?])?;
        self.run("campaign start call", &[])?;
        self.run("campaign start remind", &[])?;
        let [member, property] = ["member", "property"].map(marker);
        self.visits(
            "seen",
            &format!("{member},,2099-01-01T00:00:00Z,{property}\n"),
        )?;
        wait_until("the visit starts an entry", || {
            let shown = self.run("campaign show remind", &[])?;
            let has_entered = shown["entered"] == 1;
            Ok(has_entered.then_some(()).ok_or(shown.to_string()))
        })?;
        let task = wait_until("the tasks are assigned", || {
            let total = self.run("task list", &[])?["total"].take();
            let own = self.run("task list --assignee vip", &[])?;
            let id = own["tasks"][0]["id"].as_str().map(str::to_owned);
            Ok(id.filter(|_| total == 4).ok_or(format!("{total} tasks")))
        })?;
        self.run("campaign report call --goal visits --save", &[])?;
        let note = marker("tasknote");
        self.run("task complete", &[&task, "booked", "--note", &note])?;
        let endpoint = self.client.endpoint().split(',').next();
        let upload = dump(&marker("upload"));
        tokio::runtime::Runtime::new()?.block_on(async {
            let files = Files::new(endpoint.context("no endpoint")?, None)?;
            files.stage("dump.csv", upload.as_bytes()).await.map(drop)
        })
    }

    /// Runs a command until it is done: `words` split at spaces, then `rest` as it is.
    pub(super) fn run(&self, words: &str, rest: &[&str]) -> Result<Value> {
        let arguments: Vec<&str> = words.split(' ').chain(rest.iter().copied()).collect();
        self.client.until_done(&arguments)
    }

    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.files.path(), name, text)
    }

    /// Loads `csv` as the file `NAME.csv`, and returns its report.
    pub(super) fn load(&self, table: &str, name: &str, csv: &str) -> Result<Value> {
        let path = self.file(&format!("{name}.csv"), csv)?;
        Ok(self.run("load --table", &[table, &path])?["loads"][0].take())
    }

    /// Loads rows of `member,email,at,page`.
    pub(super) fn visits(&self, name: &str, rows: &str) -> Result<Value> {
        self.load("visits", name, &format!("member,email,at,page\n{rows}"))
    }

    /// Undoes the load of the file `NAME.csv`.
    pub(super) fn undo(&self, name: &str) -> Result<()> {
        let listed = self.run("load list", &[])?;
        let mut loads = listed["loads"].as_array().into_iter().flatten();
        let file = format!("/{name}.csv\"");
        let load = loads.find(|load| load["file"].to_string().ends_with(&file));
        let id = load.context("no such load")?["id"].to_string();
        self.run("load undo", &[&id]).map(drop)
    }

    /// Gives customer `round` two visits under a new address, and then merges that person.
    pub(super) fn add_merged_visits(&self, round: u64) -> Result<()> {
        let (member, email) = (round % OTHERS + 1, format!("guest{round}@example.com"));
        self.visits(&format!("guest{round}"), &format!(",{email},{AT},a\n"))?;
        let login = format!("M{member},{email},{AT},b\n");
        self.visits(&format!("login{round}"), &login).map(drop)
    }

    pub(super) fn count(&self, expr: &str, flags: &[&str]) -> Result<u64> {
        let answer = self.run("count", &[&[expr], flags].concat())?;
        answer["count"].as_u64().context("no count")
    }

    /// The single column of a query's result, as JSON texts.
    fn values(&self, sql: &str) -> Result<BTreeSet<String>> {
        let answer = self.run("sql --linearizable", &[sql])?;
        let rows = answer["rows"].as_array().context("no rows")?;
        let first = |row: &Value| row["v"].to_string();
        Ok(rows.iter().map(first).collect())
    }

    /// Checks that the cluster has exactly the other customers, with the visits of `rounds` rounds.
    pub(super) fn check_others(&self, rounds: u64) -> Result<()> {
        let having = |test: fn(&u64) -> bool| (1..=OTHERS).filter(test).count() as u64;
        let visitors = "EXISTS (SELECT 1 FROM visits)";
        for (expr, expected) in [
            ("TRUE", OTHERS),
            ("city = 'c2'", having(|n| n % 5 == 2)),
            ("spent > 250", having(|n| *n > 250)),
            ("name IS NOT NULL", OTHERS),
            ("remark IS NOT NULL", 1),
            ("list('staff')", 2),
            (visitors, rounds.min(OTHERS)),
        ] {
            let found = self.count(expr, &["--linearizable"])?;
            ensure!(found == expected, "{expr}: {found}, not {expected}");
        }
        let row = |n: u64| json!(format!("M{n} Name {n} {n} item{}", n % 7)).to_string();
        let joined = self.values(
            "SELECT concat_ws(' ', member, name, amount, item) AS v \
             FROM customers FULL JOIN orders USING (oneid)",
        )?;
        let expected = BTreeSet::from_iter((1..=OTHERS).map(row));
        let wrong = Vec::from_iter(joined.symmetric_difference(&expected));
        ensure!(wrong.is_empty(), "wrong or missing rows: {wrong:?}");
        let lines = self.values("SELECT line_id AS v FROM receipt_lines")?;
        ensure!(lines.iter().eq(["1", "2"]), "lines {lines:?}");
        let guests = self.values("SELECT receipt AS v FROM receipts WHERE oneid IS NULL")?;
        ensure!(guests.iter().eq(["2"]), "guests' receipts {guests:?}");
        let visits = self.values("SELECT count(*) AS v FROM visits")?;
        ensure!(visits == [(2 * rounds).to_string()].into(), "{visits:?}");
        Ok(())
    }

    /// Compares with an oracle that has never heard of the marked customer.
    pub(super) fn check_oracle(&self, rounds: u64) -> Result<()> {
        use tagma_core::Value::{Int, Set, Text, Timestamp};
        let index = self.run("count TRUE --linearizable", &[])?["index"].as_u64();
        let members = (1..=OTHERS).map(|n| format!("M{n}")).collect();
        let mut remaining = Remaining::new(&self.client, index.context("no index")?, members)?;
        let at = || Timestamp(1_577_836_800_000_000);
        let city = |n: u64| Text(format!("c{}", n % 5));
        let name = |n: u64| Text(format!("Name {n}"));
        let item = |n: u64| format!("item{}", n % 7);
        let (int, text, time) = (TagKind::Int, TagKind::Text, TagKind::Timestamp);
        remaining.table(
            ("customers", TableKind::Attributes),
            &[("n", int), ("name", text), ("city", text)],
            of_others(&|n| vec![Int(n.into()), name(n), city(n)]),
        );
        remaining.table(
            ("orders", TableKind::Keyed),
            &[("id", int), ("at", time), ("amount", int), ("item", text)],
            of_others(&|n| vec![Int(n.into()), at(), Int(n.into()), Text(item(n))]),
        );
        let visits = (0..rounds).flat_map(|round| {
            let member = format!("M{}", round % OTHERS + 1);
            ["a", "b"].map(|page| (member.clone(), vec![at(), Text(page.to_owned())]))
        });
        let columns = [("at", time), ("page", text)];
        remaining.table(("visits", TableKind::Events), &columns, visits.collect());
        remaining.tag("n", int, of_others(&|n| Int(n.into())));
        remaining.tag("spent", int, of_others(&|n| Int(n.into())));
        remaining.tag("name", text, of_others(&name));
        remaining.tag("city", TagKind::Category, of_others(&city));
        remaining.tag("items", TagKind::Set, of_others(&|n| Set(vec![item(n)])));
        remaining.tag("remark", text, vec![("M1".into(), Text("fine".into()))]);
        remaining.list("staff", &["M1", "M2"]);
        remaining.check(rounds)
    }

    /// The content of all dead letters.
    pub(super) fn dead_letters(&self, flags: &[&str]) -> Result<Vec<String>> {
        let listed = self.run("dead-letter list", flags)?;
        let letters = listed["letters"].as_array().context("no letters")?;
        Ok(letters.iter().map(Value::to_string).collect())
    }
}
