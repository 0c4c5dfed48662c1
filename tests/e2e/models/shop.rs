//! A shop whose customers buy at their own rates, and an e-mail that moves only its app's users.

use std::{
    collections::BTreeMap,
    fmt::Write,
    fs,
    time::{SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde_json::Value;
use tagma_core::time::print_date;
use tagma_tests::harness::Server;

pub(super) const PEOPLE: u64 = 1_500;

/// Days count from the cutoff of the tags' first run, which is this many days ago.
const CUTOFF_AGE: i32 = 30;

const FIRST_DAY: i32 = -90;

/// The e-mail went to the even people on this day.
const EMAIL_DAY: i32 = -20;

const TABLES: &str = "
identifier: id
---
table: orders
kind: events
time: at
identifiers: {id: id}
columns: {at: timestamp, amount: 'decimal(9,2)', channel: text}
---
table: replies
kind: events
time: at
identifiers: {id: id}
columns: {at: date}
---
table: levels
kind: attributes
time: changed
identifiers: {id: id}
columns: {changed: timestamp, level: text}
---
table: profile
kind: attributes
identifiers: {id: id}
columns: {n: int, app: bool, income: int}
sensitivity: {income: sensitive}
";

const TAGS: &str = "
{tag: n, kind: int, source: profile.n}
---
tag: arm
kind: category
sql: SELECT oneid, if(n % 2 = 0, 'email', 'none') AS value FROM people
---
tag: will_buy
kind: decimal(10,9)
predict: {table: orders, where: amount > 0, horizon: 14}
---
{tag: likely, kind: bool, rules: [{when: will_buy >= 0.5, value: true}]}
---
tag: spend
lifetime_value: {table: orders, amount: amount, horizon: 90}
---
tag: effect
uplift:
  table: replies
  horizon: 7
  treated: arm = 'email'
  control: arm = 'none'
  start: EMAIL_DAY
  include: [profile.app]
";

/// What a shop's tables have from the cutoff on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Later {
    Nothing,
    /// Orders, and a new level of every person.
    Rows,
    /// Other orders, and the new levels as a dump that replaces all earlier ones.
    Dump,
}

pub(super) struct Shop {
    pub(super) server: Server,
    /// The cutoff, in days since 1970-01-01.
    cutoff: i32,
    /// Each person's days with an order.
    pub(super) orders: Vec<Vec<i32>>,
}

/// Gold members buy more often, whatever they did before.
pub(super) fn is_gold(person: u64) -> bool {
    person.is_multiple_of(5)
}

pub(super) fn has_app(person: u64) -> bool {
    person % 4 < 2
}

impl Shop {
    pub(super) fn open(shards: &str, later: Later) -> Result<Self> {
        let today = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs() / 86_400;
        let mut shop = Self {
            server: Server::start_with(&["--shards", shards])?,
            cutoff: i32::try_from(today)? - CUTOFF_AGE,
            orders: Vec::new(),
        };
        let tags = TAGS.replace("EMAIL_DAY", &shop.date(EMAIL_DAY));
        shop.apply(&format!("{TABLES}---{tags}"))?;
        shop.load_orders(later)?;
        shop.load_people(later)?;
        Ok(shop)
    }

    fn load_orders(&mut self, later: Later) -> Result<()> {
        let mut csv = "id,at,amount,channel\n".to_owned();
        let last_day = if later == Later::Nothing { -1 } else { 20 };
        for person in 0..PEOPLE {
            let (mut random, mut days) = (StdRng::seed_from_u64(person), Vec::new());
            let rate = 0.1 * random.random::<f64>().powi(3) + 0.04 * f64::from(is_gold(person));
            let price = random.random_range(1_000..9_000);
            for day in FIRST_DAY..=last_day {
                let is_changed = later == Later::Dump && day >= 0;
                if random.random_bool(if is_changed { 0.05 } else { rate }) {
                    let (date, hour) = (self.date(day), random.random_range(0..24));
                    let amount = f64::from(price + random.random_range(0..2_000)) / 100.0;
                    let channel = ["web", "store"][random.random_range(0..2_usize)];
                    writeln!(
                        csv,
                        "p{person},{date} {hour:02}:00:00,{amount:.2},{channel}"
                    )?;
                    days.push(day);
                }
            }
            self.orders.push(days);
        }
        self.load("orders", &csv)
    }

    fn load_people(&self, later: Later) -> Result<()> {
        let mut profile = "id,n,app,income\n".to_owned();
        let (mut levels, mut replies) = ("id,changed,level\n".to_owned(), "id,at\n".to_owned());
        let (mut new_levels, mut random) = (levels.clone(), StdRng::seed_from_u64(1));
        for person in 0..PEOPLE {
            writeln!(
                profile,
                "p{person},{person},{},{}",
                has_app(person),
                person % 9
            )?;
            let level = if is_gold(person) { "gold" } else { "plain" };
            writeln!(
                levels,
                "p{person},{} 12:00:00,{level}",
                self.date(FIRST_DAY)
            )?;
            let level = if person % 3 == 0 { "gold" } else { "plain" };
            writeln!(new_levels, "p{person},{} 00:00:00,{level}", self.date(0))?;
            let is_moved = person % 2 == 0 && has_app(person);
            if random.random_bool(if is_moved { 0.7 } else { 0.2 }) {
                writeln!(replies, "p{person},{}", self.date(EMAIL_DAY + 2))?;
            }
        }
        for (table, csv) in [
            ("profile", profile),
            ("levels", levels),
            ("replies", replies),
        ] {
            self.load(table, &csv)?;
        }
        match later {
            Later::Nothing => Ok(()),
            Later::Rows => self.load("levels", &new_levels),
            Later::Dump => self.load("levels --replace", &new_levels),
        }
    }

    /// The date of a day that counts from the cutoff.
    pub(super) fn date(&self, day: i32) -> String {
        print_date(self.cutoff + day)
    }

    /// The command that runs some tags, or all, on a day that counts from the cutoff.
    pub(super) fn run_on(&self, day: i32, tags: &str) -> String {
        format!("tag run --as-of {}T06:00:00Z {tags}", self.date(day))
    }

    pub(super) fn ask(&self, command: &str) -> Result<Value> {
        let words = Vec::from_iter(command.split_whitespace());
        self.server.client().ask(&words)
    }

    /// The error message of a command that must fail.
    pub(super) fn refused(&self, command: &str) -> Result<String> {
        let words = Vec::from_iter(command.split_whitespace());
        Ok(self.server.client().refused(&words)?.message)
    }

    pub(super) fn apply(&self, documents: &str) -> Result<Value> {
        self.server.apply(documents)
    }

    /// Flags can follow the name in `table`.
    pub(super) fn load(&self, table: &str, csv: &str) -> Result<()> {
        let path = self.server.file("rows.csv", csv)?;
        self.ask(&format!("load {path} --table {table}")).map(drop)
    }

    /// The values of a tag as text, by the number of the person.
    pub(super) fn values(&self, tag: &str) -> Result<BTreeMap<u64, String>> {
        let path = self.server.file("values.csv", "")?;
        fs::remove_file(&path)?;
        self.ask(&format!("members TRUE --with n,{tag} --out {path}"))?;
        let mut values = BTreeMap::new();
        for line in fs::read_to_string(path)?.lines().skip(1) {
            let mut cells = line.rsplit(',');
            let (value, person) = cells.next().zip(cells.next()).context("two columns")?;
            if !value.is_empty() {
                values.insert(person.parse()?, value.to_owned());
            }
        }
        Ok(values)
    }
}
