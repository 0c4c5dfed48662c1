//! Over all RPCs that read, a narrower grant never reveals a person, a value or a definition that
//! the wider grant cannot read, and no grant reveals anything beyond its clearance or row scope.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::Value;
use tagma_core::access::Permission;
use tagma_tests::findings::{Named, command, test_seed};

use super::{
    marked::Shop,
    rpc_table::read_requests,
    store::{RAW_PHONE, Session},
};

const LEVELS: [&str; 4] = ["public", "internal", "sensitive", "restricted"];

/// Each scope is within the one before it.
const SCOPES: [&str; 3] = ["TRUE", "store = 'north'", "store = 'north' AND n < 30"];

/// The number of random chains, and of the grants in each.
const CHAINS: usize = 2;
const CHAIN_GRANTS: usize = 4;

/// The audit log quotes the names of hidden definitions, as documented.
const NAMES_ALL: &str = "Audit/ListAuditRecords";

#[derive(Debug, Clone)]
struct Grant {
    role: &'static str,
    denied: Vec<&'static str>,
    level: usize,
    scope: usize,
}

impl Grant {
    fn of(role: &'static str, level: usize) -> Self {
        Self {
            role,
            denied: Vec::new(),
            level,
            scope: 0,
        }
    }

    fn session(&self, shop: &Shop) -> Result<Session> {
        let mut flags = vec!["--role", self.role, "--clearance", LEVELS[self.level]];
        flags.extend(self.denied.iter().flat_map(|name| ["--deny", name]));
        if self.scope > 0 {
            flags.extend(["--scope", SCOPES[self.scope]]);
        }
        shop.store.session(&flags)
    }

    /// Narrows each part with some probability.
    fn narrowed(&self, random: &mut StdRng) -> Self {
        let mut next = self.clone();
        let roles: &[&str] = match self.role {
            "admin" => &["engineer", "marketer", "marketer", "service"],
            "marketer" => &["marketer", "marketer", "staff"],
            _ => &[],
        };
        next.role = roles.choose(random).copied().unwrap_or(self.role);
        let denied = Permission::ALL
            .iter()
            .copied()
            .filter(|_| random.random_bool(0.08));
        next.denied.extend(denied.map(Permission::name));
        next.level = next.level.saturating_sub(random.random_bool(0.5).into());
        next.scope = (next.scope + usize::from(random.random_bool(0.4))).min(SCOPES.len() - 1);
        next
    }
}

/// What the responses to one grant contain.
#[derive(Debug, Default)]
struct Revealed {
    /// Markers and raw identifiers, by RPC.
    markers: BTreeMap<String, BTreeSet<String>>,
    /// OneIDs, each with an RPC that shows it.
    people: BTreeMap<String, String>,
    failures: Vec<String>,
}

struct Probe {
    shop: Shop,
    requests: Vec<(String, Value)>,
    /// The OneIDs in each of the [`SCOPES`].
    members: Vec<BTreeSet<String>>,
}

fn words(text: &str) -> BTreeSet<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    words.collect()
}

/// The level of a marker; 0 for any other word.
fn level(word: &str) -> usize {
    let level = ["mk1_", "mk2_", "mk3_"].iter();
    level
        .zip(1..)
        .find(|(prefix, _)| word.starts_with(**prefix))
        .map_or(0, |found| found.1)
}

impl Probe {
    fn open() -> Result<Self> {
        let shop = Shop::open(&[])?;
        super::models::add_models(&shop)?;
        let mut members = Vec::new();
        for scope in SCOPES {
            let sql = format!("SELECT oneid FROM people WHERE {scope}");
            let rows = shop.store.admin.ask(&["sql", &sql])?["rows"].take();
            let rows = rows.as_array().context("no rows")?.iter();
            members.push(
                rows.map(|row| row["oneid"].to_string().replace('"', ""))
                    .collect(),
            );
        }
        Ok(Self {
            requests: read_requests(&shop.delivery)?,
            shop,
            members,
        })
    }

    async fn revealed(&self, grant: &Grant) -> Result<Revealed> {
        let (session, mut revealed) = (grant.session(&self.shop)?, Revealed::default());
        for (name, request) in &self.requests {
            let (is_ok, response) = self.shop.call(&session, name, request).await?;
            let asked = request.to_string();
            let markers = revealed.markers.entry(name.clone()).or_default();
            if !is_ok {
                revealed.failures.push(format!("{name}: {response}"));
            }
            // A request that is permitted tells which of its names exist.
            if !response.contains("lacks the") {
                let named = words(&asked).into_iter();
                let named = named.filter(|word| (1..=grant.level).contains(&level(word)));
                markers.extend(named.map(str::to_owned));
            }
            // Errors and warnings quote the request.
            for word in &words(&response) - &words(&asked) {
                let is_hidden = level(word) > grant.level && name != NAMES_ALL;
                let is_person = self.members[0].contains(word);
                let is_outside = is_person && !self.members[grant.scope].contains(word);
                ensure!(
                    !is_hidden && !is_outside,
                    "{grant:?}: {name} {asked} shows {word}"
                );
                if is_person {
                    revealed.people.insert(word.to_owned(), name.clone());
                } else if level(word) > 0 || word.contains(RAW_PHONE) {
                    markers.insert(word.to_owned());
                }
            }
        }
        Ok(revealed)
    }

    /// Checks each grant against the one before it, starting with the admin's.
    async fn check_chain(&self, admin: &Revealed, chain: &[Grant]) -> Result<()> {
        let mut before = None;
        for grant in chain {
            let (narrow, wide) = (
                self.revealed(grant).await?,
                before.as_ref().unwrap_or(admin),
            );
            let readable = BTreeSet::from_iter(wide.markers.values().flatten().cloned());
            for (name, markers) in &narrow.markers {
                let more = markers - &readable;
                ensure!(
                    more.is_empty(),
                    "{grant:?} of {chain:?}: {name} adds {more:?}"
                );
            }
            let mut people = narrow.people.iter();
            let more = people.find(|(oneid, _)| !wide.people.contains_key(*oneid));
            ensure!(more.is_none(), "{grant:?} of {chain:?} adds {more:?}");
            before = Some(narrow);
        }
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_narrower_grant_never_reveals_more() -> Result<()> {
    let seed = test_seed();
    let _named = Named::new(command("e2e", "a_narrower_grant_never_reveals_more", seed));
    let (mut random, probe) = (StdRng::seed_from_u64(seed), Probe::open()?);
    let admin = probe.revealed(&Grant::of("admin", 3)).await?;
    assert_eq!(admin.failures, Vec::<String>::new());
    assert_eq!(admin.people.len(), probe.members[0].len());
    for name in [
        "Task/ListTasks",
        "Profile/Timeline",
        "Export/ExportQuery",
        "Tag/List",
    ] {
        let mut markers = admin.markers[name].iter();
        assert!(markers.any(|word| level(word) == 3), "{name} finds nothing");
    }

    let marketer = Grant::of("marketer", 1);
    let scoped = |grant: &Grant| Grant {
        scope: 1,
        ..grant.clone()
    };
    let without_export = Grant {
        denied: vec!["export"],
        ..marketer.clone()
    };
    let chains = [
        vec![
            Grant::of("admin", 1),
            scoped(&marketer),
            scoped(&without_export),
        ],
        vec![Grant::of("staff", 1), scoped(&Grant::of("staff", 1))],
    ];
    let mut chains = Vec::from(chains);
    for _ in 0..CHAINS {
        let mut chain = vec![Grant::of("admin", 3).narrowed(&mut random)];
        while chain.len() < CHAIN_GRANTS {
            chain.push(chain[chain.len() - 1].narrowed(&mut random));
        }
        chains.push(chain);
    }
    for chain in &chains {
        probe.check_chain(&admin, chain).await?;
    }
    Ok(())
}
