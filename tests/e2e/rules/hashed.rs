//! Orders with hashed phone numbers give the same people and tags as the same orders with plain
//! ones: in either order of arrival, and whenever the hashed form is declared.

use std::{collections::BTreeMap, fmt::Write, fs, os::unix::process::ExitStatusExt, thread};

use anyhow::{Context, Result, anyhow, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use ring::digest::{SHA256, digest};
use serde_json::Value;
use tagma_tests::{
    findings::{command, test_seed},
    harness::{Server, has_crash_points},
};

const NUMBERS: u32 = 40;

/// `BUYER_PHONE` stands for the identifier type of the orders' phone column.
const DEFINITIONS: &str = "
{identifier: card, priority: 1}
---
{identifier: phone, normalize: phone, region: CN, priority: 2, LIMIT}
---
{identifier: buyer, priority: 3}
---
{table: members, kind: events, time: at, identifiers: {card: card, phone: mobile},
 columns: {at: timestamp, row: text, amount: int}}
---
{table: orders, kind: events, time: at, identifiers: {buyer: buyer, BUYER_PHONE: mobile},
 columns: {at: timestamp, row: text, amount: int}}
---
{tag: spent, kind: int, sql: 'SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid'}
---
{tag: points, kind: int, sql: 'SELECT oneid, sum(amount) AS value FROM members GROUP BY oneid'}
";

const UNLINKED: &str = "{identifier: phone_sha, normalize: sha256, priority: 2, LIMIT}";

const FORM: &str = "{identifier: phone_sha, normalize: sha256, hash_of: phone, spelling: national}";

pub(super) fn sha256(text: &str) -> String {
    let digest = digest(&SHA256, text.as_bytes());
    let bytes = digest.as_ref().iter();
    bytes.fold(String::new(), |hex, byte| hex + &format!("{byte:02x}"))
}

pub(super) fn ask(server: &Server, command: &str) -> Result<Value> {
    server.client().run(command)
}

pub(super) fn load(server: &Server, table: &str, name: &str, text: &str) -> Result<Value> {
    let path = server.file(&format!("{name}.csv"), text)?;
    let arguments = ["load", &path, "--table", table];
    Ok(server.client().load_even_if_rejected(&arguments)?["loads"][0].take())
}

fn number(value: u32) -> String {
    format!("139123400{value:02}")
}

/// Two servers that get the same rows, except that one gets the orders' numbers as digests.
struct Pair {
    plain: Server,
    hashed: Server,
    random: StdRng,
    /// The IDs of each load in both servers.
    loads: Vec<[String; 2]>,
}

#[test]
fn hashed_phone_numbers_give_the_same_people_and_tags() -> Result<()> {
    let seed = test_seed();
    let name = "hashed_phone_numbers_give_the_same_people_and_tags";
    let repeat = format!("repeat with: {}", command("e2e", name, seed));
    // A server that declares the form late has people of both forms by then.
    let runs = [false, true].map(|is_late| {
        let run = move || Pair::start(seed, is_late)?.run(is_late);
        (is_late, thread::spawn(run))
    });
    // Both must end, also after an error, so that no server outlives the test.
    for (is_late, ended) in runs.map(|(is_late, run)| (is_late, run.join())) {
        let outcome = ended.map_err(|_| anyhow!("a thread panicked"))?;
        outcome.with_context(|| format!("declared late: {is_late}; {repeat}"))?;
    }
    Ok(())
}

impl Pair {
    fn start(seed: u64, is_late: bool) -> Result<Self> {
        let mut random = StdRng::seed_from_u64(seed ^ u64::from(is_late));
        let limits = ["quarantine: 50", "unique: true", "limit: {per_person: 2}"];
        let limit = limits[random.random_range(0..limits.len())];
        let flags = ["--shards", "3", "--flush-rows", "9"];
        let (plain, hashed) = (Server::start_with(&flags)?, Server::start_with(&flags)?);
        let definitions = DEFINITIONS.replace("LIMIT", limit);
        plain.apply(&definitions.replace("BUYER_PHONE", "phone"))?;
        let form = if is_late { UNLINKED } else { FORM }.replace("LIMIT", limit);
        let definitions = definitions.replace("BUYER_PHONE", "phone_sha");
        hashed.apply(&format!("{definitions}---\n{form}"))?;
        Ok(Self {
            plain,
            hashed,
            random,
            loads: Vec::new(),
        })
    }

    fn run(mut self, is_late: bool) -> Result<()> {
        self.load_both_tables()?;
        self.load_both_tables()?;
        if is_late {
            self.declare()?;
        }
        self.compare("the first loads")?;
        self.load_both_tables()?;
        self.compare("more loads")?;
        for _ in 0..2 {
            let undone = self.random.random_range(0..self.loads.len());
            let [plain, hashed] = self.loads.remove(undone);
            ask(&self.plain, &format!("load undo {plain}"))?;
            ask(&self.hashed, &format!("load undo {hashed}"))?;
            self.compare("an undo")?;
        }
        for is_hashed in [false, true, false, true] {
            self.erase(is_hashed)?;
        }
        self.compare("erasures")?;
        self.load_both_tables()?;
        self.compare("loads with erased people")?;
        ask(&self.plain, "identity re-resolve")?;
        ask(&self.hashed, "identity re-resolve")?;
        self.compare("a re-resolution")
    }

    /// Declares the form. If it can, it kills the server after the first shard has its digests.
    fn declare(&mut self) -> Result<()> {
        let path = self.hashed.file("form.yaml", FORM)?;
        let server = &mut self.hashed;
        let planned = ask(server, &format!("plan -f {path}"))?;
        ensure!(planned["people"]["merged"].as_u64() > Some(0), "{planned}");
        if !has_crash_points()? {
            return ask(server, &format!("apply -f {path}")).map(drop);
        }
        server.relaunch(Some("reresolve.after_change=1*return"))?;
        server.wait_ready()?;
        let (client, process) = (server.client().clone(), server.process());
        client.try_ask(&["apply", "-f", &path], || Ok(process.ended()?.is_some()))?;
        let status = server.process().wait()?;
        ensure!(status.signal() == Some(9), "{status}");
        server.restart()?;
        // This is rejected until the job, which continues by itself, has finished.
        let changed = server.file("buyer.yaml", "{identifier: buyer, priority: 4}")?;
        server.client().until_done(&["apply", "-f", &changed])?;
        Ok(())
    }

    fn load_both_tables(&mut self) -> Result<()> {
        let mut tables = [("members", "card"), ("orders", "buyer")];
        tables.rotate_left(self.random.random_range(0..2));
        for (table, other) in tables {
            let name = format!("{table}{}", self.random.random::<u32>());
            let mut texts = [(); 2].map(|()| format!("{other},mobile,at,row,amount\n"));
            for row in 0..16 {
                let phone = number(self.random.random_range(0..NUMBERS));
                let hashed = match (table, self.random.random()) {
                    ("members", _) => format!("+86 {phone}"),
                    (_, true) => sha256(&phone),
                    (_, false) => sha256(&phone).to_uppercase(),
                };
                let id = format!("x{}", self.random.random_range(0..2 * NUMBERS));
                let id = if self.random.random() { &id } else { "" };
                let amount = self.random.random_range(1..1_000);
                for (text, phone) in texts.iter_mut().zip([phone, hashed]) {
                    writeln!(text, "{id},{phone},2020-01-01,{name}-{row},{amount}")?;
                }
            }
            let plain = load(&self.plain, table, &name, &texts[0])?;
            let hashed = load(&self.hashed, table, &name, &texts[1])?;
            ensure!(plain["rows"] == hashed["rows"], "{plain} and {hashed}");
            let newest =
                |server| anyhow::Ok(ask(server, "load list")?["loads"][0]["id"].to_string());
            self.loads
                .push([newest(&self.plain)?, newest(&self.hashed)?]);
        }
        Ok(())
    }

    fn erase(&mut self, is_hashed: bool) -> Result<()> {
        let phone = number(self.random.random_range(0..NUMBERS));
        let erase = "privacy erase --yes --block-unknown";
        ask(&self.plain, &format!("{erase} phone:{phone}"))?;
        let name = if is_hashed {
            format!("phone_sha:{}", sha256(&phone))
        } else {
            format!("phone:{phone}")
        };
        ask(&self.hashed, &format!("{erase} {name}")).map(drop)
    }

    fn compare(&self, step: &str) -> Result<()> {
        let expected = people(&self.plain, "phone")?;
        let found = people(&self.hashed, "phone_sha")?;
        ensure!(expected.len() > 1, "after {step}: {expected:?}");
        ensure!(
            found == expected,
            "after {step}: {found:#?} instead of {expected:#?}"
        );
        Ok(())
    }
}

/// For each person, the tags, the identifiers and the rows. Phone numbers are shown as digests.
fn people(server: &Server, phone_type: &str) -> Result<Vec<String>> {
    ask(server, "tag run")?;
    let sql = "SELECT oneid, \"row\" FROM members UNION ALL SELECT oneid, \"row\" FROM orders";
    let mut rows: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let selected = server.client().ask(&["sql", sql])?;
    for row in selected["rows"].as_array().context("no rows")? {
        let person = rows.entry(row["oneid"].to_string()).or_default();
        person.push(row["row"].to_string());
    }
    let path = server.folder().join("people.csv").display().to_string();
    let columns = format!("--with spent,points --identifiers card,buyer,{phone_type}");
    ask(server, &format!("members TRUE --out {path} {columns}"))?;
    let text = fs::read_to_string(&path)?;
    fs::remove_file(&path)?;
    let people = text.lines().skip(1).map(|line| {
        let mut cells = line.split(',');
        let own = cells.next().and_then(|oneid| rows.remove(oneid));
        let cells = cells.map(|cell| {
            let hashed = |one: &str| one.strip_prefix("+86").map_or(one.to_owned(), sha256);
            sorted(cell.split(';').map(hashed).collect()).join(";")
        });
        format!("{:?} {:?}", Vec::from_iter(cells), own.map(sorted))
    });
    let people = sorted(people.collect());
    ensure!(rows.is_empty(), "rows of no person: {rows:?}");
    Ok(people)
}

fn sorted(mut texts: Vec<String>) -> Vec<String> {
    texts.sort_unstable();
    texts
}
