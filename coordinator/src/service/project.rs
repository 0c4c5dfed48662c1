//! The project templates, which the program that starts the coordinator supplies. Clients install
//! them through the ordinary calls, with their own permissions.

use std::{fmt::Debug, sync::OnceLock};

use tagma_core::ErrorKind;
use tokio::task::spawn_blocking;

use super::Context;
use crate::{
    clock::now_micros,
    error::{Error, Result},
};

/// The templates that `ProjectService.GetProject` returns.
pub trait ProjectTemplates: Debug + Sync {
    /// The YAML files of a template.
    ///
    /// # Errors
    /// NotFound, with the names that exist.
    fn files(&self, template: &str) -> Result<ProjectFiles>;

    /// Generates sample data that ends the day before `now_us` (UTC microseconds): one CSV file per
    /// table, with the table's name, in load order. Runs on a blocking thread of the Tokio runtime.
    ///
    /// # Errors
    /// As [`Self::files`]; those of the generator.
    fn samples(&self, template: &str, now_us: i64) -> Result<Vec<ProjectFile>>;
}

/// The YAML files of a project template.
#[derive(Debug)]
pub struct ProjectFiles {
    /// The identifier types, tables, tags, segments and profile templates.
    pub definitions: Vec<ProjectFile>,
    /// A sandbox channel and the campaigns.
    pub campaigns: Vec<ProjectFile>,
}

/// A file of a project template.
#[derive(Debug)]
pub struct ProjectFile {
    /// Its path in the project or, for sample data, the name of its table.
    pub name: String,
    /// Its contents.
    pub text: String,
}

#[derive(Default)]
struct InstalledTemplates(OnceLock<&'static dyn ProjectTemplates>);

/// Sets the templates of this coordinator, at startup.
pub(crate) fn install(context: &Context, templates: Option<&'static dyn ProjectTemplates>) {
    if let Some(templates) = templates {
        let installed = context.state::<InstalledTemplates>();
        installed.0.get_or_init(|| templates);
    }
}

fn installed(context: &Context) -> Result<&'static dyn ProjectTemplates> {
    let templates = context.state::<InstalledTemplates>().0.get().copied();
    templates.ok_or_else(|| Error::new(ErrorKind::NotFound, "this server has no project templates"))
}

/// The YAML files of a template.
///
/// # Errors
/// NotFound, with the names that exist.
pub(crate) fn files(context: &Context, template: &str) -> Result<ProjectFiles> {
    installed(context)?.files(template)
}

/// Generates sample data that ends yesterday.
///
/// # Errors
/// Exhausted if too many queries are running; those of the temporary directory.
pub(crate) async fn samples(context: &Context, template: String) -> Result<Vec<ProjectFile>> {
    let _permit = context.gates.insights.enter().await?;
    let (templates, now) = (installed(context)?, now_micros());
    let generated = spawn_blocking(move || templates.samples(&template, now)).await;
    generated.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?
}
