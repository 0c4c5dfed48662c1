//! Headings: the names of a file's columns.

use std::{borrow::Cow, path::Path};

use tagma_core::schema::{HIDDEN_COLUMNS, Name};

use crate::LoadError;

/// Checks headings as they stand in the file: each a name of its own.
///
/// # Errors
/// What is no name, is reserved or occurs twice.
pub(crate) fn names<'a>(
    file: &Path,
    headings: impl Iterator<Item = &'a str>,
) -> Result<Vec<Name>, LoadError> {
    let headings: Vec<&str> = headings.collect();
    let mut names = Vec::new();
    for (position, heading) in headings.iter().enumerate() {
        let name = Name::new(heading.trim()).map_err(|reason| LoadError::HeadingNotName {
            file: file.to_owned(),
            position: position + 1,
            is_only: headings.len() == 1,
            instead: None,
            reason,
        })?;
        names.push(name);
    }
    distinct(file, names)
}

/// As [`names`], of a text, whose columns `--columns` can name otherwise.
///
/// # Errors
/// Likewise, with names that may be taken instead.
pub(crate) fn names_of_text(
    file: &Path,
    headings: &[Cow<'_, str>],
) -> Result<Vec<Name>, LoadError> {
    let mut names = names(file, headings.iter().map(AsRef::as_ref));
    if let Err(LoadError::HeadingNotName {
        is_only: false,
        instead,
        ..
    }) = &mut names
    {
        *instead = Some(nearest(headings));
    }
    names
}

/// Names as near to the headings as names can be, each its own, as `--columns` takes them.
fn nearest(headings: &[Cow<'_, str>]) -> String {
    let mut names: Vec<String> = Vec::new();
    for (position, heading) in headings.iter().enumerate() {
        let words = heading.split(|c: char| !c.is_alphanumeric() && c != '_');
        let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
        let name = words.join("_").to_lowercase();
        let is_free = Name::new(&name).is_ok() && !names.contains(&name);
        names.push(match is_free {
            true => name,
            false => format!("column_{}", position + 1),
        });
    }
    names.join(",")
}

/// Checks names of columns.
///
/// # Errors
/// What is reserved or occurs twice.
pub(crate) fn distinct(file: &Path, names: Vec<Name>) -> Result<Vec<Name>, LoadError> {
    for (position, name) in names.iter().enumerate() {
        if HIDDEN_COLUMNS.contains(&name.as_str()) {
            return Err(LoadError::ReservedHeading {
                file: file.to_owned(),
                name: name.to_string(),
            });
        }
        let before = &names[..position];
        if let Some(first) = before.iter().position(|known| known == name) {
            return Err(LoadError::DuplicateHeading {
                file: file.to_owned(),
                name: name.to_string(),
                first: first + 1,
                second: position + 1,
            });
        }
    }
    Ok(names)
}
