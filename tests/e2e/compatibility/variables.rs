//! Splits the lines of scripts into words, and replaces each `${NAME}` with a variable's value.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

/// The file in a fixture's archive that has the variables of the recording, such as its tokens.
pub(super) const SAVED_VARIABLES: &str = "variables.json";

/// Values that differ between recordings or between runs.
#[derive(Default)]
pub(super) struct Variables(BTreeMap<String, String>);

impl Variables {
    /// The variables that were saved in `work`, if any.
    pub(super) fn load(work: &Path) -> Result<Self> {
        let path = work.join(SAVED_VARIABLES);
        if !path.exists() {
            return Ok(Self::default());
        }
        Ok(Self(serde_json::from_slice(&fs::read(path)?)?))
    }

    pub(super) fn save(&self, work: &Path) -> Result<()> {
        let bytes = serde_json::to_vec_pretty(&self.0)?;
        Ok(fs::write(work.join(SAVED_VARIABLES), bytes)?)
    }

    pub(super) fn set(&mut self, name: &str, value: String) {
        self.0.insert(name.to_owned(), value);
    }

    pub(super) fn expand(&self, text: &str) -> Result<String> {
        let mut parts = text.split("${");
        let mut expanded = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let (name, rest) = part.split_once('}').context("`${` is not closed")?;
            let value = self.0.get(name);
            expanded.push_str(value.with_context(|| format!("the variable {name} is not set"))?);
            expanded.push_str(rest);
        }
        Ok(expanded)
    }

    pub(super) fn expand_words(&self, line: &str) -> Result<Vec<String>> {
        let words = split_words(line, &['`', '"']).into_iter();
        words.map(|word| self.expand(word)).collect()
    }
}

/// Splits at white space. A pair of `quotes` encloses a whole word, which may contain later ones.
fn split_words<'a>(line: &'a str, quotes: &[char]) -> Vec<&'a str> {
    let Some((quote, others)) = quotes.split_first() else {
        return line.split_whitespace().collect();
    };
    let mut words = Vec::new();
    for (number, part) in line.split(*quote).enumerate() {
        if number % 2 == 1 {
            words.push(part);
        } else {
            words.extend(split_words(part, others));
        }
    }
    words
}
