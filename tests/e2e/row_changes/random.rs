//! Random writes, deletions, replacements, undos, merges, scope changes and kills against a model.

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use tagma_tests::findings::{Named, command, test_seed};

use super::api::Api;
use super::model::{Load, Model, Row, TABLES};

const PEOPLE: usize = 8;
const STEPS: usize = 36;

/// `known` keeps every person alive, whatever is undone.
const DEFINITIONS: &str = "identifier: crm
---
table: known
kind: events
identifiers: {crm: who}
columns: {id: int}
---
table: members
kind: attributes
time: v
identifiers: {crm: who}
columns: {v: date, id: int}
---
table: stores
kind: reference
key: [k]
version: v
columns: {k: int, v: date, id: int}
";

const ORDERS: &str =
    "table: orders\nidentifiers: {crm: who}\ncolumns: {k: int, v: date, id: int}\n";

const EVERYTHING: &str = "SELECT oneid AS a, id AS b FROM orders \
    UNION ALL SELECT oneid AS a, id AS b FROM members \
    UNION ALL SELECT 0 AS a, id AS b FROM stores";

struct Run {
    api: Api,
    model: Model,
    random: StdRng,
    /// The OneID that each person was created with.
    origins: Vec<i64>,
    /// Merges and unmerges so far. Each pair of people is merged and then unmerged.
    identity_changes: usize,
}

#[test]
fn random_row_changes_match_the_model_at_every_index() -> Result<()> {
    let seed = test_seed();
    let test = "random_row_changes_match_the_model_at_every_index";
    let _named = Named::new(command("e2e", test, seed));
    let mut run = Run::start(seed)?;
    let mut history = Vec::new();
    for step in 0..STEPS {
        let action = run.step()?;
        let (index, expected) = (run.api.index()?, run.model.rows_in_effect());
        let found = run.api.pairs(EVERYTHING, index)?;
        ensure!(
            found == expected,
            "seed {seed}, step {step} ({action}): {found:?}, expected {expected:?}"
        );
        history.push((index, expected));
    }
    run.api.server.restart()?;
    for (index, expected) in history.into_iter().step_by(3) {
        let found = run.api.pairs(EVERYTHING, index)?;
        ensure!(
            found == expected,
            "seed {seed}, at {index}: {found:?}, expected {expected:?}"
        );
    }
    Ok(())
}

impl Run {
    /// `orders` starts as an `events` table with rows, and is converted.
    fn start(seed: u64) -> Result<Self> {
        let mut api = Api::start()?;
        api.apply(&format!("{DEFINITIONS}---\n{ORDERS}kind: events\n"))?;
        let people = (0..PEOPLE).map(|person| format!("who=p{person} id={person}"));
        api.load("known", &Vec::from_iter(people))?;
        let people = api.pairs("SELECT id AS a, oneid AS b FROM known", api.index()?)?;
        let origins = Vec::from_iter(people.into_iter().map(|(_, oneid)| oneid));
        let model = Model {
            oneids: origins.clone(),
            ..Model::default()
        };
        let mut run = Self {
            api,
            model,
            random: StdRng::seed_from_u64(seed),
            origins,
            identity_changes: 0,
        };
        run.load("orders", 0.0, false)?;
        run.model.has_table_keys = seed.is_multiple_of(4);
        run.switch_scope()?;
        Ok(run)
    }

    fn step(&mut self) -> Result<&'static str> {
        let table = TABLES[self.random.random_range(0..5_usize).saturating_sub(2)];
        let loads = self.model.loads.len();
        Ok(match self.random.random_range(0..20) {
            0..=2 if loads > 0 => {
                let age = self.random.random_range(0..loads.min(5));
                let load = self.model.loads.remove(loads - 1 - age);
                self.api.undo(load.producer)?;
                "undo"
            }
            3 | 4 => self.load(table, 0.1, true).map(|()| "replace")?,
            5 | 6 => self.switch_scope().map(|()| "switch")?,
            7 | 8 if self.identity_changes < PEOPLE => self.change_identity()?,
            9 => self.api.server.restart().map(|()| "kill")?,
            _ => self.load(table, 0.25, false).map(|()| "load")?,
        })
    }

    fn load(&mut self, table: &'static str, deletions: f64, replaces: bool) -> Result<()> {
        let (random, model) = (&mut self.random, &mut self.model);
        let (mut rows, mut texts) = (Vec::new(), Vec::new());
        for _ in 0..random.random_range(1..12) {
            model.last_id += 1;
            let row = Row {
                id: model.last_id,
                person: random.random_range(0..PEOPLE),
                key: random.random_range(0..6),
                version: random.random_bool(0.8).then(|| random.random_range(1..6)),
                is_deletion: random.random_bool(deletions),
                is_table_wide: model.has_table_keys,
            };
            let is_key_only = table == "orders" && row.is_deletion && row.is_table_wide;
            let parts = [
                Some(format!("id={}", row.id)),
                (table != "stores" && !is_key_only).then(|| format!("who=p{}", row.person)),
                (table != "members").then(|| format!("k={}", row.key)),
                row.version.map(|day| format!("v=2026-01-0{day}")),
                row.is_deletion.then(|| "_deleted=true".to_owned()),
            ];
            texts.push(Vec::from_iter(parts.into_iter().flatten()).join(" "));
            rows.push(row);
        }
        let load = self.api.load(table, &texts)?;
        ensure!(
            load.rows == rows.len() as u64 && load.created == 0,
            "{load:?}"
        );
        if replaces {
            self.api.replace(table, &[load.producer], true)?;
        }
        model.loads.push(Load {
            producer: load.producer,
            table,
            rows,
            replaces,
        });
        Ok(())
    }

    fn switch_scope(&mut self) -> Result<()> {
        let model = &mut self.model;
        model.has_table_keys = !model.has_table_keys;
        model.switched_after = model.last_id;
        let scope = if model.has_table_keys {
            "table"
        } else {
            "person"
        };
        let keyed = format!("kind: keyed\nkey: [k]\nversion: v\nkey_scope: {scope}\n");
        self.api.apply(&format!("{ORDERS}{keyed}"))
    }

    fn change_identity(&mut self) -> Result<&'static str> {
        let pair = self.identity_changes / 2 * 2;
        let people = [pair, pair + 1].map(|person| format!("oneid:{}", self.origins[person]));
        self.identity_changes += 1;
        let oneids = &mut self.model.oneids[pair..pair + 2];
        if oneids[0] == oneids[1] {
            let loser = usize::from(oneids[0] == self.origins[pair]);
            self.api.ask(&["identity", "unmerge", &people[loser]])?;
            oneids.copy_from_slice(&self.origins[pair..pair + 2]);
            return Ok("unmerge");
        }
        let merge = ["identity", "merge", &people[0], &people[1]];
        let survivor = self.api.ask(&merge)?["survivor"].as_i64();
        oneids.fill(survivor.context("a survivor")?);
        Ok("merge")
    }
}
