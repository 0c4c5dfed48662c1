//! Reads snapshots as another program would.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use arrow::util::display::array_value_to_string;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use serde_json::Value;

/// A directory that has a manifest, and all the files that it lists.
pub(crate) struct Snapshot {
    pub(crate) directory: PathBuf,
    pub(crate) manifest: Value,
}

impl Snapshot {
    /// The snapshot that `tagma export run` has reported.
    pub(crate) fn reported(answer: &Value) -> Result<Self> {
        Self::open(Path::new(
            answer["location"].as_str().context("no location")?,
        ))
    }

    pub(super) fn open(directory: &Path) -> Result<Self> {
        let manifest: Value = serde_json::from_slice(&fs::read(directory.join("manifest.json"))?)?;
        for dataset in manifest["datasets"].as_object().context("none")?.values() {
            for file in dataset["files"].as_array().context("no files")? {
                let path = directory.join(file["path"].as_str().context("no path")?);
                ensure!(file["bytes"] == fs::metadata(path)?.len(), "{file}");
            }
        }
        let directory = directory.to_owned();
        Ok(Self {
            directory,
            manifest,
        })
    }

    /// The names of its tags.
    pub(crate) fn tags(&self) -> Vec<&str> {
        let tags = self.manifest["tags"].as_array().into_iter().flatten();
        tags.filter_map(|tag| tag["name"].as_str()).collect()
    }

    /// One column of a dataset, as text.
    pub(crate) fn column(&self, dataset: &str, name: &str) -> Result<Vec<String>> {
        let (listed, mut values) = (&self.manifest["datasets"][dataset], Vec::new());
        for file in listed["files"].as_array().context("no such dataset")? {
            let path = self.directory.join(file["path"].as_str().context("none")?);
            for batch in ParquetRecordBatchReaderBuilder::try_new(File::open(path)?)?.build()? {
                let batch = batch?;
                let column = batch.column_by_name(name).context("no such column")?;
                for row in 0..batch.num_rows() {
                    values.push(array_value_to_string(column, row)?);
                }
            }
        }
        ensure!(listed["rows"] == values.len(), "{listed}");
        Ok(values)
    }

    /// The number of rows that have a value in a column.
    pub(crate) fn count(&self, dataset: &str, column: &str, value: &str) -> Result<u64> {
        let values = self.column(dataset, column)?;
        Ok(values.iter().filter(|one| *one == value).count() as u64)
    }
}

/// The directories under an export's own that contain a file, oldest first.
pub(super) fn directories(export: &Path) -> Vec<PathBuf> {
    fn has_file(path: &Path) -> bool {
        path.is_file() || children(path).iter().any(|child| has_file(child))
    }
    fn children(path: &Path) -> Vec<PathBuf> {
        let entries = fs::read_dir(path).into_iter().flatten().flatten();
        entries.map(|entry| entry.path()).collect()
    }
    let mut found = children(export);
    found.retain(|path| path.is_dir() && has_file(path));
    found.sort();
    found
}
