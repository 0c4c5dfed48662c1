//! Supplies the coordinator with the project templates of `tagma-demo`.

use tagma_client::Failure;
use tagma_coordinator::{Error, ProjectFile, ProjectFiles, ProjectTemplates, Result};
use tagma_core::ErrorKind;
use tagma_demo::{ProjectTemplate, today_at};
use tagma_proto::pb::catalog::v1::SourceFile;
use tokio::runtime::Handle;

/// The templates of `tagma init`.
#[derive(Debug)]
pub(super) struct BuiltInTemplates;

impl ProjectTemplates for BuiltInTemplates {
    fn files(&self, template: &str) -> Result<ProjectFiles> {
        let template = find(template)?;
        let file = |SourceFile { name, text }| ProjectFile { name, text };
        Ok(ProjectFiles {
            definitions: template.definitions().into_iter().map(file).collect(),
            campaigns: template.campaigns().into_iter().map(file).collect(),
        })
    }

    fn samples(&self, template: &str, now_us: i64) -> Result<Vec<ProjectFile>> {
        let failed = |failure: Failure| Error::new(failure.kind(), failure.to_string());
        let samples = find(template)?.samples(today_at(now_us).map_err(failed)?);
        let samples = Handle::current().block_on(samples).map_err(failed)?;
        let files = samples.into_iter().map(|sample| ProjectFile {
            name: sample.table.to_owned(),
            text: sample.csv,
        });
        Ok(files.collect())
    }
}

fn find(name: &str) -> Result<ProjectTemplate> {
    name.parse()
        .map_err(|problem: String| Error::new(ErrorKind::NotFound, problem))
}
