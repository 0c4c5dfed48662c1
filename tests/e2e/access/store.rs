//! A server with authentication, and the data of a chain of stores at every sensitivity.
//!
//! Everything confidential contains a marker, so that a leak shows in any output.

use std::{
    fmt::Write,
    process::{Command, Stdio},
};

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tagma_tests::harness::{Server, binary, request_with_token, wait_until, write_file};
use tempfile::TempDir;
use tonic::Request;

const ADMIN_TOKEN: &str = "an-admin-token-of-more-than-32-characters";

/// More than can be listed without the `export` permission.
pub(super) const PEOPLE: u64 = 1_200;

/// The start of every raw phone number.
pub(super) const RAW_PHONE: &str = "1380013";

const DEFINITIONS: &str = "
identifier: phone
normalize: phone
region: CN
priority: 1
blocked: ['+8613800139999']
---
table: members
kind: attributes
identifiers: {phone: mobile}
keep_ids: true
columns:
  {mobile: text, store: text, wealth_column: text, age: int, illness_column: text, hobby: text}
sensitivity: {hobby: public, wealth_column: sensitive, illness_column: restricted}
---
table: orders
kind: events
time: at
identifiers: {phone: mobile}
columns: {illness_drug: text, at: date, amount: int}
sensitivity: {illness_drug: restricted}
---
tag: hobby
kind: category
source: members.hobby
sensitivity: public
---
tag: store
kind: category
source: members.store
---
tag: spent
kind: int
sql: SELECT oneid, sum(amount) AS value FROM orders GROUP BY oneid
---
tag: wealth
kind: category
sql: SELECT oneid, wealth_column AS value FROM members
---
tag: wealth_declared
kind: int
sql: SELECT oneid, age AS value FROM members
sensitivity: sensitive
---
tag: illness
kind: category
source: members.illness_column
display: {zh: 诊断}
---
tag: illness_by_filter
kind: int
sql: SELECT oneid, count(*) AS value FROM orders WHERE illness_drug <> '' GROUP BY oneid
---
tag: illness_by_tag
kind: bool
sql: SELECT oneid, illness = 'illness0' AS value FROM people
---
tag: rawid_copy
kind: text
sql: SELECT oneid, mobile AS value FROM members
";

/// Applied after the tags, whose display names they use.
const READERS: &str = "
segment: north
expr: store = 'north'
---
segment: spenders
expr: spent > 50
standing: true
---
segment: wealth_segment
expr: wealth = 'wealth0' AND segment('spenders')
---
segment: illness_by_display_name
expr: 诊断 = 'illness0'
standing: true
---
segment: illness_nested
expr: NOT segment('illness_by_display_name')
---
segment: illness_by_rows
expr: EXISTS (SELECT 1 FROM orders WHERE illness_drug = 'illness1')
---
tag: illness_by_rule
kind: bool
rules: [{when: segment('illness_nested'), value: true}]
---
template: card
when: store = 'south'
sections:
  - {heading: Basics, tags: [store, wealth], tables: [members], segments: [illness_nested]}
  - {heading: illness heading, tags: [illness]}
---
template: illness_card
priority: 200
when: illness = 'illness1'
sections: [{heading: Store, tags: [store]}]
";

/// One customer, as the reference for expected results.
#[derive(Debug, Clone, Copy)]
pub(super) struct Customer(pub(super) u64);

impl Customer {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        (0..PEOPLE).map(Self)
    }

    pub(super) fn phone(self) -> String {
        format!("{RAW_PHONE}{:04}", self.0)
    }

    pub(super) fn store(self) -> &'static str {
        ["north", "south", "east"][(self.0 % 3) as usize]
    }

    pub(super) fn hobby(self) -> &'static str {
        ["chess", "golf"][(self.0 / 7 % 2) as usize]
    }

    pub(super) fn illness(self) -> u64 {
        self.0 % 5
    }

    /// Distinct for each customer.
    pub(super) fn spent(self) -> u64 {
        self.0 * 7 % PEOPLE
    }
}

/// The output of a command.
#[derive(Debug)]
pub(super) struct Output {
    /// The kind of error; `None` if the command succeeded.
    pub(super) error: Option<String>,
    pub(super) stdout: String,
    /// Standard output and standard error.
    pub(super) text: String,
}

/// The command line with one token.
#[derive(Debug, Clone)]
pub(super) struct Session {
    pub(super) endpoint: String,
    pub(super) token: String,
}

impl Session {
    pub(super) fn command(&self, arguments: &[&str]) -> Result<Command> {
        let mut command = Command::new(binary()?);
        command
            .args(arguments)
            .args(["--endpoint", &self.endpoint, "--output", "json"])
            .env("TAGMA_TOKEN", &self.token)
            .stdin(Stdio::null());
        Ok(command)
    }

    pub(super) fn run(&self, arguments: &[&str]) -> Result<Output> {
        let output = self.command(arguments)?.output()?;
        let stdout = String::from_utf8(output.stdout)?;
        let text = format!("{stdout}{}", String::from_utf8(output.stderr)?);
        let mut errors = text.lines().filter_map(|line| {
            let line: Value = serde_json::from_str(line).ok()?;
            Some(line["error"]["kind"].as_str()?.to_owned())
        });
        let error = errors.next();
        ensure!(
            output.status.success() == error.is_none(),
            "{arguments:?}: {text}"
        );
        Ok(Output {
            error,
            stdout,
            text,
        })
    }

    /// The JSON result of a command that must succeed.
    pub(super) fn ask(&self, arguments: &[&str]) -> Result<Value> {
        let output = self.run(arguments)?;
        ensure!(output.error.is_none(), "{arguments:?}: {}", output.text);
        Ok(serde_json::from_str(&output.stdout)?)
    }

    /// A gRPC request with this token.
    pub(super) fn request<T>(&self, message: T) -> Result<Request<T>> {
        request_with_token(Some(&self.token), message)
    }

    /// The output of a command that must fail with this kind of error.
    pub(super) fn fails(&self, kind: &str, arguments: &[&str]) -> Result<String> {
        let output = self.run(arguments)?;
        ensure!(
            output.error.as_deref() == Some(kind),
            "{arguments:?}: {}",
            output.text
        );
        Ok(output.text)
    }
}

pub(super) struct Store {
    pub(super) server: Server,
    pub(super) admin: Session,
    /// A log index at which all tags are published.
    pub(super) index: String,
    files: TempDir,
}

impl Store {
    /// A server without data.
    pub(super) fn empty(flags: &[&str]) -> Result<Self> {
        let files = tempfile::tempdir()?;
        let token_file = write_file(files.path(), "admin-token", ADMIN_TOKEN)?;
        let own = ["--shards", "3", "--auth", "--admin-token-file", &token_file];
        let mut server = Server::launch_with(&[&own, flags].concat(), None)?;
        let admin = Session {
            endpoint: server.client().endpoint().to_owned(),
            token: ADMIN_TOKEN.to_owned(),
        };
        wait_until("the server answers", || {
            server.process().check_running()?;
            Ok(admin
                .ask(&["count", "TRUE"])
                .map_err(|error| error.to_string()))
        })?;
        let index = String::new();
        Ok(Self {
            server,
            admin,
            index,
            files,
        })
    }

    pub(super) fn open(flags: &[&str]) -> Result<Self> {
        let mut store = Self::empty(flags)?;
        let mut members = "mobile,store,wealth_column,age,illness_column,hobby\n".to_owned();
        let mut orders = "mobile,illness_drug,at,amount\n".to_owned();
        for customer in Customer::all() {
            let (phone, at, hobby) = (customer.phone(), customer.store(), customer.hobby());
            let (wealth, illness, spent) = (customer.0 % 2, customer.illness(), customer.spent());
            writeln!(
                members,
                "{phone},{at},wealth{wealth},30,illness{illness},{hobby}"
            )?;
            writeln!(orders, "{phone},illness{illness},2026-01-02,{spent}")?;
        }
        writeln!(
            orders,
            "{RAW_PHONE}0001,illness_rejected,2026-01-02,not a number"
        )?;
        let admin = &store.admin;
        for documents in [DEFINITIONS, READERS] {
            store.apply(documents)?;
        }
        store.load("members", "m.csv", &members)?;
        store.load("orders", "o.csv", &orders)?;
        admin.ask(&["tag", "run"])?;
        admin.ask(&[
            "segment",
            "freeze",
            "illness = 'illness2'",
            "--as",
            "illness_frozen",
        ])?;
        admin.ask(&["segment", "freeze", "hobby = 'golf'", "--as", "golfers"])?;
        store.index =
            admin.ask(&["count", "list('golfers')", "--linearizable"])?["index"].to_string();
        Ok(store)
    }

    /// Writes a file and returns its path.
    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.files.path(), name, text)
    }

    /// As [`Server::apply`], with the admin's token.
    pub(super) fn apply(&self, documents: &str) -> Result<Value> {
        let path = self.file("documents.yaml", documents)?;
        self.admin.ask(&["apply", "-f", &path])
    }

    /// As [`Server::load`], with the admin's token.
    pub(super) fn load(&self, table: &str, name: &str, text: &str) -> Result<Value> {
        let path = self.file(name, text)?;
        self.admin.ask(&["load", &path, "--table", table])
    }

    /// A new token with these flags of `tagma token create`, and its ID.
    pub(super) fn token(&self, flags: &[&str]) -> Result<(Session, String)> {
        let name = format!("test-{:x}", rand::random::<u32>());
        let created = self
            .admin
            .ask(&[&["token", "create", &name], flags].concat())?;
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let session = Session {
            token: text(&created["secret"]).context("no secret")?,
            ..self.admin.clone()
        };
        Ok((session, text(&created["token"]["id"]).context("no ID")?))
    }

    pub(super) fn session(&self, flags: &[&str]) -> Result<Session> {
        Ok(self.token(flags)?.0)
    }
}
