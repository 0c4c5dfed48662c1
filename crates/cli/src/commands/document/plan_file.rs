//! A plan on disk: the documents that were planned, and the definitions that they were compared
//! with, so that applying it does what was shown.

use std::{fs, path::Path};

use serde::{Deserialize, Serialize};
use tagma_client::Failure;
use tagma_proto::pb::catalog::v1::SourceFile;

/// Version of the file; another one is refused.
const VERSION: u32 = 1;

/// What `tagma plan --out` writes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PlanFile {
    tagma_plan: u32,
    definitions_index: u64,
    /// Whether what the files do not define is removed.
    #[serde(default)]
    prune: bool,
    files: Vec<PlannedFile>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct PlannedFile {
    name: String,
    text: String,
}

impl PlanFile {
    pub(super) fn new(definitions_index: u64, files: &[SourceFile], prune: bool) -> Self {
        let files = files.iter().map(|file| PlannedFile {
            name: file.name.clone(),
            text: file.text.clone(),
        });
        Self {
            tagma_plan: VERSION,
            definitions_index,
            prune,
            files: files.collect(),
        }
    }

    /// The definitions that the documents were compared with.
    pub(super) fn definitions_index(&self) -> u64 {
        self.definitions_index
    }

    /// Whether what the documents do not define is removed.
    pub(super) fn prunes(&self) -> bool {
        self.prune
    }

    pub(super) fn into_files(self) -> Vec<SourceFile> {
        let files = self.files.into_iter();
        files
            .map(|file| SourceFile {
                name: file.name,
                text: file.text,
            })
            .collect()
    }

    pub(super) fn to_json(&self) -> Result<String, Failure> {
        serde_json::to_string_pretty(self).map_err(|error| Failure::internal("JSON", error))
    }

    /// Reads a plan.
    ///
    /// # Errors
    /// What cannot be read, or is no plan of this version.
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let text = fs::read_to_string(path).map_err(|e| Failure::file("cannot read", path, &e))?;
        let plan: Result<Self, _> = serde_json::from_str(&text);
        plan.ok()
            .filter(|plan| plan.tagma_plan == VERSION)
            .ok_or_else(|| {
                let path = path.display();
                Failure::invalid(format!(
                    "`{path}` is not a plan file for this version of Tagma: create one with \
                     `tagma plan -f … --out {path}`, or use -f to apply YAML documents"
                ))
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_read_as_it_was_written_and_nothing_else_is() {
        let folder = tempfile::tempdir().expect("folder");
        let path = folder.path().join("plan.json");
        let file = SourceFile {
            name: "a.yaml".to_owned(),
            text: "segment: all\nexpr: TRUE\n".to_owned(),
        };
        let plan = PlanFile::new(7, std::slice::from_ref(&file), true);
        fs::write(&path, plan.to_json().expect("JSON")).expect("written");
        assert_eq!(PlanFile::read(&path).expect("a plan"), plan);
        assert_eq!((plan.definitions_index(), plan.prunes()), (7, true));
        assert_eq!(plan.into_files(), [file]);
        for other in [
            "segment: all\n",
            "{}",
            "{\"tagma_plan\":2,\"definitions_index\":1,\"files\":[]}",
        ] {
            fs::write(&path, other).expect("written");
            let failure = PlanFile::read(&path).expect_err("no plan").to_string();
            assert!(failure.contains("tagma plan -f"), "{failure}");
        }
    }
}
