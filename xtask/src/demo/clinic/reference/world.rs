//! `World`: the people whom any rules can put together, with all that the files say of them.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::Path;

use anyhow::{Context, Result};

use super::lines::each_line;
use super::person::Person;
use super::values::Word;

/// A treatment of the price list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Project {
    pub(super) category: Word,
    pub(super) cycle_days: i64,
}

/// The generated world as its files have it.
#[derive(Debug, Default)]
pub(in crate::demo::clinic) struct World {
    /// Decidable people by their numbers.
    pub(in crate::demo::clinic) people: HashMap<u32, Person>,
    /// Rows in which nothing says whose they are.
    pub(in crate::demo::clinic) rows_of_nobody: u64,
    /// Whose an identifier is, by `type,value`: of decidable people.
    identifiers: HashMap<String, u32>,
    /// Whose a record is, by `source,key`: of decidable people.
    records: HashMap<String, u32>,
    /// City of each store, tier of each city.
    pub(super) cities: BTreeMap<Word, Word>,
    pub(super) tiers: BTreeMap<Word, Word>,
    pub(super) projects: BTreeMap<Word, Project>,
    words: BTreeSet<Word>,
}

impl World {
    /// Reads everything below a generated world's folder.
    pub(in crate::demo::clinic) fn read(folder: &Path) -> Result<Self> {
        let mut world = Self::default();
        world.read_truth(&folder.join("truth"))?;
        world.read_reference(&folder.join("reference"))?;
        world.read_sources(folder)?;
        // Only the sources ask for it.
        world.records = HashMap::new();
        Ok(world)
    }

    fn read_truth(&mut self, folder: &Path) -> Result<()> {
        let people = folder.join("people.csv");
        each_line(&people, ["person", "decidable"], |[person, decidable]| {
            if decidable == "true" {
                self.people.insert(person.parse()?, Person::default());
            }
            Ok(())
        })?;
        let known = |person: &str| -> Result<Option<u32>> {
            let person: u32 = person.parse()?;
            Ok(self.people.contains_key(&person).then_some(person))
        };
        for (file, columns, kept) in [
            (
                "identifiers.csv",
                ["type", "value", "person"],
                &mut self.identifiers,
            ),
            (
                "records.csv",
                ["source", "key", "person"],
                &mut self.records,
            ),
        ] {
            each_line(&folder.join(file), columns, |[kind, value, person]| {
                if let Some(person) = known(person)? {
                    kept.insert(format!("{kind},{value}"), person);
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    fn read_reference(&mut self, folder: &Path) -> Result<()> {
        let stores = folder.join("stores.csv");
        let columns = ["store_id", "city", "city_tier"];
        each_line(&stores, columns, |[store, city, tier]| {
            let [store, city, tier] = [store, city, tier].map(|text| self.word(text));
            self.cities.insert(store, city);
            self.tiers.insert(city, tier);
            Ok(())
        })?;
        let projects = folder.join("projects.csv");
        let columns = ["project", "category", "cycle_days"];
        each_line(&projects, columns, |[project, category, cycle_days]| {
            let treatment = Project {
                category: self.word(category),
                cycle_days: cycle_days.parse()?,
            };
            let project = self.word(project);
            self.projects.insert(project, treatment);
            Ok(())
        })
    }

    /// Whose an identifier is, as Tagma writes it; nobody where the person is not decidable.
    pub(in crate::demo::clinic) fn owner(&self, kind: &str, value: &str) -> Option<u32> {
        self.identifiers.get(&format!("{kind},{value}")).copied()
    }

    /// The person of a record; nobody where the person is not decidable.
    pub(super) fn person(&mut self, source: &str, key: &str) -> Result<Option<&mut Person>> {
        let Some(number) = self.records.get(&format!("{source},{key}")) else {
            return Ok(None);
        };
        let person = self.people.get_mut(number);
        person
            .context("a record belongs to an unknown person")
            .map(Some)
    }

    /// The same text, kept for ever: there are few different ones.
    pub(super) fn word(&mut self, text: &str) -> Word {
        if let Some(known) = self.words.get(text) {
            return known;
        }
        let kept: Word = Box::leak(text.to_owned().into_boxed_str());
        self.words.insert(kept);
        kept
    }

    /// No text is no word.
    pub(super) fn some_word(&mut self, text: &str) -> Option<Word> {
        (!text.is_empty()).then(|| self.word(text))
    }
}
