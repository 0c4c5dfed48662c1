//! A server whose customers have tags of every kind, segments, and a few merges.

use std::{fmt::Write, path::PathBuf};

use anyhow::{Context, Result};
use serde_json::Value;
use tagma_tests::harness::{Server, words, write_file};
use tempfile::TempDir;

const DEFINITIONS: &str = "
{identifier: member, priority: 1}
---
{identifier: device, priority: 2}
---
table: members
kind: attributes
identifiers: {member: member, device: device}
columns:
  {city: text, name: text, age: int, vip: bool, born: date, seen: timestamp, spent: 'decimal(12,2)'}
---
{tag: city, kind: category, source: members.city}
---
{tag: name, kind: text, source: members.name}
---
{tag: age, kind: int, source: members.age}
---
{tag: vip, source: members.vip}
---
{tag: born, source: members.born}
---
{tag: seen, source: members.seen}
---
{tag: spent, source: members.spent}
---
tag: places
kind: set
sql: SELECT oneid, city AS value FROM members UNION SELECT oneid, 'online' FROM members WHERE vip
---
{segment: adults, expr: age >= 18}
---
{segment: northern_vips, expr: vip AND city = '北京'}
---
{segment: recent, expr: \"seen > now() - INTERVAL '30 days'\"}
";

/// The anonymous devices that are merged into one customer, one through the other.
pub(super) const MERGED: [&str; 2] = ["device:a", "device:b"];

pub(super) struct Shop {
    pub(super) server: Server,
    /// Has the only file root, `out`, and the only directory of secrets.
    files: TempDir,
    /// The OneIDs that [`MERGED`] had.
    pub(super) aliases: Vec<String>,
}

impl Shop {
    /// Customer `n` is `member:Mn`.
    pub(super) fn open(customers: u64) -> Result<Self> {
        let files = tempfile::tempdir()?;
        let path = files.path().display();
        let roots = format!("--channel-file-roots={path}/out,s3://lake/tagma");
        let secrets = format!("--channel-secret-dirs={path}");
        let flags = ["--shards=3", "--channel-hosts=127.0.0.1", &roots, &secrets];
        let mut shop = Self {
            server: Server::start_with(&flags)?,
            files,
            aliases: Vec::new(),
        };
        shop.apply(DEFINITIONS)?;
        let mut rows = "member,device,city,name,age,vip,born,seen,spent\n".to_owned();
        for n in 0..customers {
            let (city, vip) = (["北京", "Paris", ""][n as usize % 3], n % 5 == 0);
            let (age, day, year) = (n % 70, n % 28 + 1, 2000 + n % 2 * 99);
            let times = format!("1990-02-{day:02},{year}-01-{day:02}T08:00:00Z");
            writeln!(rows, "M{n},D{n},{city},Name {n},{age},{vip},{times},{n}.25")?;
        }
        shop.load(&rows)?;
        for device in MERGED {
            shop.load(&format!(
                "member,device,age\n,{},1\n",
                &device["device:".len()..]
            ))?;
            shop.aliases.push(shop.oneid(device)?);
        }
        shop.run(&format!("identity merge {} {}", MERGED[0], MERGED[1]))?;
        shop.run(&format!("identity merge member:M1 {}", MERGED[0]))?;
        shop.run("tag run")?;
        Ok(shop)
    }

    pub(super) fn out(&self) -> PathBuf {
        self.files.path().join("out")
    }

    pub(super) fn file(&self, name: &str, text: &str) -> Result<String> {
        write_file(self.files.path(), name, text)
    }

    /// Runs a command whose arguments have no spaces.
    pub(super) fn run(&self, command: &str) -> Result<Value> {
        self.server.client().run(command)
    }

    /// The message of a command that must fail.
    pub(super) fn error(&self, command: &str) -> Result<String> {
        Ok(self.server.client().refused(&words(command))?.message)
    }

    pub(super) fn apply(&self, documents: &str) -> Result<Value> {
        self.run(&format!("apply -f {}", self.file("all.yaml", documents)?))
    }

    pub(super) fn load(&self, csv: &str) -> Result<Value> {
        self.run(&format!(
            "load --table members {}",
            self.file("rows.csv", csv)?
        ))
    }

    pub(super) fn oneid(&self, person: &str) -> Result<String> {
        let oneid = self.run(&format!("identity explain {person}"))?["oneid"].to_string();
        Ok(oneid.trim_matches('"').to_owned())
    }

    /// The document of the export `lake` of everything to [`Shop::out`], with more keys.
    pub(super) fn export(&self, keys: &str) -> String {
        format!(
            "export: lake\ndestination: {{location: {}}}\ntags: all\nsegments: all\n\
             identifiers: [member, device]\naliases: true\n{keys}\n",
            self.out().display()
        )
    }

    /// Counts at the index and the `as_of` of a manifest.
    pub(super) fn count(&self, manifest: &Value, expr: &str) -> Result<u64> {
        let index = manifest["log_index"].to_string();
        let as_of = manifest["as_of"].as_str().context("no as_of")?;
        let arguments = ["count", expr, "--at", &index, "--as-of", as_of];
        let counted = self.server.client().ask(&arguments)?;
        counted["count"].as_u64().context("no count")
    }
}
