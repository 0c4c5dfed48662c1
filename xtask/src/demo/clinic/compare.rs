//! Tagma's values against those of the second computation, person by person and tag by tag.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use anyhow::{Context, Result, bail, ensure};

use super::people::{IDENTIFIERS, oneid, text};
use super::reference::{Chosen, Somebody, Tags, World, is_in};
use super::run::{AS_OF, Stand, members};
use crate::demo::client::list;
use crate::demo::text::thousands;

/// Differences that an error names.
const EXAMPLES: usize = 5;
/// The segment that the person who is shown is in.
const EXAMPLE_OF: &str = "seen_online_bought_in_store";

/// What was compared.
pub(super) struct Known {
    /// Somebody whom several sources know, and who saw it online and bought it in the store.
    pub(super) example: i64,
}

/// Who is in each segment.
type Members = BTreeMap<String, HashSet<i64>>;

/// A file of all people with all tags and identifiers.
struct People<'t> {
    tags: &'t [String],
    segments: Members,
}

/// Compares all tags and segments of everybody who is decidable.
pub(super) fn people(stand: &Stand, world: &World, tags: &[String]) -> Result<Known> {
    let names: BTreeSet<&str> = tags.iter().map(String::as_str).collect();
    let described: BTreeSet<&str> = Tags::NAMES.iter().copied().collect();
    ensure!(
        names == described,
        "these tags exist only in Tagma or only in the reference implementation: {:?}",
        names.symmetric_difference(&described).collect::<Vec<_>>()
    );
    let people = People {
        tags,
        segments: segments(stand)?,
    };
    let with = tags.join(",");
    let flags = [
        "--with",
        &with,
        "--identifiers",
        IDENTIFIERS,
        "--as-of",
        AS_OF,
    ];
    let file = members(stand, "TRUE", &flags)?;
    let example = people.compare(world, &file)?;
    println!(
        "  {} tags and {} segments match for each of {} decidable people",
        tags.len(),
        people.segments.len(),
        thousands(world.people.len() as u64)
    );
    Ok(Known { example })
}

fn segments(stand: &Stand) -> Result<Members> {
    let listed = stand.client.ask_quietly(&["segment", "list"])?;
    let listed = list(&listed, "segments")?;
    let mut found = Members::new();
    for name in listed.iter().map(|segment| text(segment, "name")) {
        let file = members(stand, &format!("segment('{name}')"), &["--as-of", AS_OF])?;
        let inside: Result<HashSet<i64>> = file.lines().skip(1).map(oneid).collect();
        found.insert(name.to_owned(), inside?);
    }
    Ok(found)
}

/// Whose [`IDENTIFIERS`] these are; nobody's where the person is not decidable.
pub(super) fn owner(world: &World, identifiers: &[&str]) -> Result<Option<u32>> {
    let mut owners = BTreeSet::new();
    for (kind, cell) in IDENTIFIERS.split(',').zip(identifiers) {
        let values = cell.split(';').filter(|value| !value.is_empty());
        owners.extend(values.map(|value| world.owner(kind, value)));
    }
    let known = owners.iter().copied().flatten().next();
    ensure!(
        known.is_none() || owners.len() == 1,
        "person {known:?} was merged with a different person: {identifiers:?}"
    );
    Ok(known)
}

impl People<'_> {
    /// Every line against its person; answers an example.
    fn compare(&self, world: &World, file: &str) -> Result<i64> {
        let chosen = Chosen::read(self.tags, file)?;
        let (mut seen, mut wrong) = (HashSet::new(), Vec::new());
        let mut example = None;
        for line in file.lines().skip(1) {
            let cells: Vec<&str> = line.split(',').collect();
            let expected = 1 + self.tags.len() + IDENTIFIERS.split(',').count();
            ensure!(
                cells.len() == expected,
                "line `{line}` does not have {expected} fields"
            );
            let (values, identifiers) = cells[1..].split_at(self.tags.len());
            let Some(number) = owner(world, identifiers)? else {
                continue;
            };
            ensure!(seen.insert(number), "person {number} has two OneIDs");
            let person = &world.people[&number];
            let oneid = oneid(line)?;
            let somebody = Somebody {
                oneid,
                tags: &Tags::new(world, person),
                person,
                chosen: &chosen,
            };
            wrong.extend(self.differences(&somebody, values)?);
            if wrong.len() >= EXAMPLES {
                break;
            }
            let is_buyer = self
                .segments
                .get(EXAMPLE_OF)
                .is_some_and(|s| s.contains(&oneid));
            let known_by = identifiers.iter().filter(|cell| !cell.is_empty()).count();
            example = example.max(Some((is_buyer, known_by, std::cmp::Reverse(oneid))));
        }
        if !wrong.is_empty() {
            bail!(
                "Tagma differs from the reference implementation:\n  {}",
                wrong.join("\n  ")
            );
        }
        let (found, all) = (seen.len(), world.people.len());
        ensure!(found == all, "{} people have no OneID", all - found);
        let (_, _, std::cmp::Reverse(oneid)) =
            example.context("there is no decidable person to show")?;
        Ok(oneid)
    }

    fn differences(&self, somebody: &Somebody, values: &[&str]) -> Result<Vec<String>> {
        let oneid = somebody.oneid;
        let texts = somebody.tags.texts();
        let by_name: BTreeMap<&str, &str> = Tags::NAMES
            .iter()
            .copied()
            .zip(texts.iter().map(String::as_str))
            .collect();
        let mut wrong = Vec::new();
        for (name, value) in self.tags.iter().zip(values) {
            let expected = by_name[name.as_str()];
            if expected != *value {
                wrong.push(format!(
                    "oneid:{oneid} {name}: found `{value}`, expected `{expected}`"
                ));
            }
        }
        for (segment, inside) in &self.segments {
            let expected = is_in(segment, somebody);
            let missing = || format!("the reference implementation has no segment `{segment}`");
            let expected = expected.with_context(missing)?;
            if inside.contains(&oneid) != expected {
                wrong.push(format!(
                    "oneid:{oneid} in {segment}: found {}, expected {expected}",
                    !expected
                ));
            }
        }
        Ok(wrong)
    }
}
