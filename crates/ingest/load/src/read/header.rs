//! Column names: what the headers of a file become in the table.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
};

use tagma_cells::column_name;
use tagma_core::schema::{HIDDEN_COLUMNS, Name};

use crate::{LoadError, RenamedColumn};

/// Maximum number of columns that are loaded from one file.
pub(crate) const COLUMNS_MAX: usize = 10_000;
/// Longest display name, in characters.
const DISPLAY_NAME_CHARS_MAX: usize = 128;

/// `--exclude` and `--rename`. Both accept a header, or the name that it would become.
#[derive(Debug, Clone, Default)]
pub(crate) struct NameRules {
    pub(crate) exclude: Vec<String>,
    pub(crate) rename: Vec<RenamedColumn>,
}

impl NameRules {
    /// Reads the reserved header `oneid`, which exported members have, as the column `one_id`.
    pub(crate) fn accepting_oneid() -> Self {
        let to = Name::new("one_id").expect("it is a name");
        let from = "oneid".to_owned();
        Self {
            exclude: Vec::new(),
            rename: vec![RenamedColumn { from, to }],
        }
    }
}

/// A column's name, and its header if that differs by more than case, or its case separates words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) name: Name,
    pub(crate) display_name: Option<String>,
}

/// Names the columns of one file, in order.
#[derive(Debug)]
pub(crate) struct ColumnNames {
    file: PathBuf,
    rules: NameRules,
    /// The position of each name, from 1.
    positions: HashMap<Name, usize>,
    headers: usize,
}

/// Whether a flag's `rule` names `header`.
fn names(rule: &str, header: &str) -> bool {
    let is_its_name = || column_name(header).is_some_and(|name| Name::new(rule) == Ok(name));
    rule.trim().to_lowercase() == header.trim().to_lowercase() || is_its_name()
}

/// Whether `--exclude rule` applies to `header`. Excluding an object excludes its keys.
pub(crate) fn excludes(rule: &str, header: &str) -> bool {
    let mut parents = header.match_indices('.').map(|(end, _)| &header[..end]);
    names(rule, header) || parents.any(|parent| parent == rule)
}

impl ColumnNames {
    pub(crate) fn new(file: &Path, rules: &NameRules) -> Self {
        Self {
            file: file.to_owned(),
            rules: rules.clone(),
            positions: HashMap::new(),
            headers: 0,
        }
    }

    /// Names the next column. `None` if it is excluded.
    ///
    /// # Errors
    /// A name that is reserved or already used, or more than [`COLUMNS_MAX`] columns.
    pub(crate) fn add(&mut self, header: &str) -> Result<Option<Header>, LoadError> {
        let name = self.next_name(header);
        name.map(|name| self.claim(name, header)).transpose()
    }

    /// As [`Self::add`], but a name that is already used gets a number: `note`, `note_2`. Only for
    /// formats whose columns have a fixed order.
    ///
    /// # Errors
    /// A reserved name, or more than [`COLUMNS_MAX`] columns.
    pub(crate) fn add_numbered(&mut self, header: &str) -> Result<Option<Header>, LoadError> {
        let Some(name) = self.next_name(header) else {
            return Ok(None);
        };
        if self.rules.rename.iter().any(|rule| rule.to == name) {
            return self.claim(name, header).map(Some);
        }
        let numbered = [2, self.headers].map(|number| Name::new(&format!("{name}_{number}")));
        let mut choices = [name.clone()]
            .into_iter()
            .chain(numbered.into_iter().flatten());
        let free = choices.find(|choice| !self.positions.contains_key(choice));
        self.claim(free.unwrap_or(name), header).map(Some)
    }

    fn next_name(&mut self, header: &str) -> Option<Name> {
        self.headers += 1;
        let by_position = || format!("column_{}", self.headers);
        let positional = column_name(header).is_none().then(by_position);
        let known_as = positional.as_deref().unwrap_or(header);
        let NameRules { exclude, rename } = &self.rules;
        if exclude.iter().any(|rule| excludes(rule, known_as)) {
            return None;
        }
        let exact = rename.iter().find(|rule| rule.from == known_as.trim());
        match exact.or_else(|| rename.iter().find(|rule| names(&rule.from, known_as))) {
            Some(rule) => Some(rule.to.clone()),
            None => column_name(known_as),
        }
    }

    fn claim(&mut self, name: Name, header: &str) -> Result<Header, LoadError> {
        let file = || self.file.clone();
        if HIDDEN_COLUMNS.contains(&name.as_str()) {
            let name = name.to_string();
            return Err(LoadError::ReservedHeading { file: file(), name });
        }
        if let Some(first) = self.positions.get(&name) {
            return Err(LoadError::DuplicateHeading {
                file: file(),
                name: name.to_string(),
                first: *first,
                second: self.headers,
            });
        }
        if self.positions.len() == COLUMNS_MAX {
            return Err(LoadError::TooManyColumns { file: file() });
        }
        self.positions.insert(name.clone(), self.headers);
        let words: Vec<&str> = header.split_whitespace().collect();
        let shown: String = words
            .join(" ")
            .chars()
            .take(DISPLAY_NAME_CHARS_MAX)
            .collect();
        let mut pairs = shown.chars().zip(shown.chars().skip(1));
        let is_camel_case = pairs.any(|(first, next)| first.is_lowercase() && next.is_uppercase());
        let differs = is_camel_case || (!shown.is_empty() && shown.to_lowercase() != name.as_str());
        Ok(Header {
            name,
            display_name: differs.then_some(shown),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(headers: &[&str], rules: &NameRules) -> Result<String, LoadError> {
        let mut names = ColumnNames::new(Path::new("a.csv"), rules);
        let mut found = Vec::new();
        for header in headers {
            let header = names.add_numbered(header)?;
            found.push(header.map_or("-".to_owned(), |header| header.name.to_string()));
        }
        Ok(found.join(" "))
    }

    #[test]
    fn every_header_gets_a_name_of_its_own() {
        let headers = ["", "Paid At", "备注", "备注", "备注", "paid-at"];
        let found = named(&headers, &NameRules::default()).expect("named");
        assert_eq!(found, "column_1 paid_at 备注 备注_2 备注_5 paid_at_2");
    }

    #[test]
    fn flags_name_a_column_by_its_header_or_its_name() {
        let rules = NameRules {
            exclude: ["ID card", "column_1", "context"].map(String::from).into(),
            rename: vec!["paid_at=ts".parse().expect("a rule")],
        };
        let headers = ["", "Paid At", "id card", "context.ip", "contexts"];
        assert_eq!(named(&headers, &rules).expect("named"), "- ts - - contexts");
    }

    #[test]
    fn the_number_of_columns_is_limited() {
        let headers = vec!["a"; COLUMNS_MAX + 1];
        assert!(named(&headers[1..], &NameRules::default()).is_ok());
        let error = named(&headers, &NameRules::default()).expect_err("too many");
        assert!(error.to_string().contains("more than 10,000 columns"));
    }
}
