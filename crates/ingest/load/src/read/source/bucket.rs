//! From `s3://bucket/…` on the command line to objects: one, all of a folder, all of a pattern.
//!
//! Owns the same rules as for paths. Must not fetch content.

use std::{collections::BTreeMap, path::Path};

use tagma_client::Failure;
use tagma_core::ErrorKind;
use tagma_store::{BucketOptions, BucketUrl, Store};

use super::{format::Format, key_pattern::KeyPattern, lake::LakePrefixes};

/// Objects of one argument.
pub(crate) struct FoundObjects {
    /// The whole bucket.
    pub(crate) store: Store,
    /// `s3://bucket`.
    pub(crate) root: String,
    /// Keys and sizes, in order of the keys.
    pub(crate) objects: Vec<(String, u64)>,
    /// When each of them was modified, in microseconds since the Unix epoch.
    pub(crate) modified: BTreeMap<String, i64>,
    /// Objects of a folder whose names do not say that they hold rows.
    pub(crate) passed_over: usize,
    lakes: LakePrefixes,
}

/// The argument, if it means objects of a bucket.
pub(crate) fn as_bucket(argument: &Path) -> Option<&str> {
    argument.to_str().filter(|text| BucketUrl::is_meant(text))
}

/// The objects that `argument` means; see [`super::expand`].
///
/// # Errors
/// Where there is none, or where the bucket cannot be listed.
pub(crate) async fn find_objects(
    argument: &str,
    options: &BucketOptions,
    is_given: bool,
) -> Result<FoundObjects, Failure> {
    some(argument, list_objects(argument, options, is_given).await?)
}

/// As [`find_objects`], but there may be none.
///
/// # Errors
/// The bucket cannot be listed.
pub(crate) async fn list_objects(
    argument: &str,
    options: &BucketOptions,
    is_given: bool,
) -> Result<FoundObjects, Failure> {
    let wrong = |error: tagma_store::WrongUrl| Failure::Usage(error.to_string());
    let named: BucketUrl = argument.parse().map_err(wrong)?;
    let rest = named.prefix.as_str();
    let root = BucketUrl {
        prefix: String::new(),
        ..named.clone()
    };
    let refused = |error: tagma_store::Error| bucket_failure(argument, &error);
    let store = Store::open_bucket(&root, options).map_err(refused)?;
    let mut found = FoundObjects {
        store,
        root: root.to_string(),
        objects: Vec::new(),
        modified: BTreeMap::new(),
        passed_over: 0,
        lakes: LakePrefixes::new(&rest[..first_wild(rest).unwrap_or(rest.len())]),
    };
    let is_folder = rest.is_empty() || argument.ends_with('/');
    match first_wild(rest) {
        Some(at) => {
            let folder = rest[..at].rsplit_once('/').map_or("", |(folder, _)| folder);
            let listed = found.list(folder).await.map_err(refused)?;
            let pattern = KeyPattern::new(rest)
                .map_err(|error| Failure::Usage(format!("`{argument}`: {error}")))?;
            let fits = |key: &str| pattern.matches(key);
            for (key, size, modified) in listed.into_iter().filter(|(key, ..)| fits(key)) {
                found.take(key, size, modified);
            }
        }
        None if is_folder => found.take_folder(rest, is_given).await.map_err(refused)?,
        None => match found.store.head_dated(rest).await {
            Ok((size, modified)) => found.take(rest.to_owned(), size, modified),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                found.take_folder(rest, is_given).await.map_err(refused)?;
            }
            Err(error) => return Err(refused(error)),
        },
    }
    Ok(found)
}

fn first_wild(text: &str) -> Option<usize> {
    text.find(['*', '?', '['])
}

fn some(argument: &str, found: FoundObjects) -> Result<FoundObjects, Failure> {
    if !found.objects.is_empty() {
        return Ok(found);
    }
    let why = match found.passed_over {
        0 => format!("object `{argument}` does not exist"),
        count => format!(
            "`{argument}` contains no objects to load ({count} with an unknown extension: set \
             --format to load them)"
        ),
    };
    Err(Failure::local(ErrorKind::NotFound, why))
}

impl FoundObjects {
    /// Whether two objects are in one folder and were modified within a minute, as parts are.
    pub(crate) fn were_written_together(&self, one: &str, other: &str) -> bool {
        const MINUTE_MICROS: u64 = 60_000_000;
        let [folder, other_folder] =
            [one, other].map(|key| key.rsplit_once('/').map(|(folder, _)| folder));
        folder == other_folder && self.modified[one].abs_diff(self.modified[other]) <= MINUTE_MICROS
    }

    /// Checks that no object belongs to a Delta Lake, Iceberg or Hudi table.
    ///
    /// # Errors
    /// Names the first such table.
    pub(crate) async fn reject_lake_objects(&self) -> Result<(), Failure> {
        let checked = self.lakes.reject(&self.store, &self.root, &self.objects);
        Ok(checked.await?)
    }

    async fn list(&mut self, folder: &str) -> tagma_store::Result<Vec<(String, u64, i64)>> {
        let listed = self.store.list_dated(folder).await?;
        for (key, ..) in &listed {
            self.lakes.observe(key);
        }
        Ok(listed)
    }

    fn take(&mut self, key: String, size: u64, modified: i64) {
        self.modified.insert(key.clone(), modified);
        self.objects.push((key, size));
    }

    async fn take_folder(&mut self, folder: &str, is_given: bool) -> tagma_store::Result<()> {
        let listed = self.list(folder).await?;
        let below = |key: &str| key[folder.len()..].trim_start_matches('/').to_owned();
        for (key, size, modified) in listed {
            match choose(&below(&key), is_given) {
                Choice::Take => self.take(key, size, modified),
                Choice::PassOver => self.passed_over += 1,
                Choice::Hidden => {}
            }
        }
        Ok(())
    }
}

/// What becomes of an object below a folder.
#[derive(Debug, PartialEq, Eq)]
enum Choice {
    Take,
    PassOver,
    Hidden,
}

fn choose(name: &str, is_given: bool) -> Choice {
    if name.split('/').any(|part| part.starts_with(['.', '_'])) {
        Choice::Hidden
    } else if is_given || Format::by_name(Path::new(name)).is_some() {
        Choice::Take
    } else {
        Choice::PassOver
    }
}

/// The failure for a bucket that could not be read, with every cause of the error.
pub(super) fn bucket_failure(what: &str, error: &tagma_store::Error) -> Failure {
    let message = format!("cannot read `{what}`: {}", tagma_core::error::chain(error));
    Failure::local(error.kind(), message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_of_a_folder_are_chosen_as_files_are() {
        assert_eq!(choose("a.csv.gz", false), Choice::Take);
        assert_eq!(choose("day=2/c.ndjson", false), Choice::Take);
        assert_eq!(choose("README.md", false), Choice::PassOver);
        assert_eq!(choose("README.md", true), Choice::Take);
        assert_eq!(choose("_SUCCESS", true), Choice::Hidden);
        assert_eq!(choose("day=2/_temporary/d.csv", true), Choice::Hidden);
        assert_eq!(choose(".x.csv", false), Choice::Hidden);
    }
}
