//! The project templates, which the program that starts the coordinator supplies. Clients install
//! them through the ordinary calls, with their own permissions.

use std::{collections::BTreeMap, fmt::Debug, sync::OnceLock};

use tagma_core::{
    ErrorKind, ToMessage, access::Permission, business_event::EventKind, schema::Name,
};
use tagma_mapping::{
    events::ConceptProposal,
    template::{Choices, MappedProject, TemplateRequest, conflicts, plan},
};
use tokio::task::spawn_blocking;

use super::{
    Context,
    business_events::{missing_concepts, propose_event},
};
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
    /// A sandbox channel, the campaigns, and the dashboard that shows them.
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

/// A request for a template's documents over the cluster's own data.
pub(crate) struct TemplateChoices {
    pub(crate) template: String,
    /// The chosen tables and columns, by key.
    pub(crate) targets: BTreeMap<String, String>,
    /// The language of the documents. Empty: the language of the data.
    pub(crate) language: String,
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

/// The existing definitions that `files` would replace and, if there is a `request`, the template's
/// documents mapped to the data that the caller can see.
///
/// # Errors
/// Invalid for a wrong choice; those of reading rows.
pub(crate) async fn compare(
    context: &Context,
    files: &ProjectFiles,
    request: Option<TemplateChoices>,
) -> Result<(Vec<String>, MappedProject)> {
    let texts = files.definitions.iter().chain(&files.campaigns);
    let texts = Vec::from_iter(texts.map(|file| file.text.as_str()));
    let catalog = context.listed_catalog().await;
    let conflicts = conflicts(&catalog, &texts)?;
    let Some(request) = request else {
        return Ok((conflicts, MappedProject::default()));
    };
    let choices = Choices::new(&request.targets)?;
    let mut problem = None;
    let proposals = match proposals(context, choices.event_tables(&catalog)).await {
        // The user must still see the mapping, to choose other tables.
        Err(error) if error.kind() == ErrorKind::Invalid => {
            problem = Some(error.to_message());
            Vec::new()
        }
        proposals => proposals?,
    };
    let request = TemplateRequest {
        template: &request.template,
        language: &request.language,
        choices: &choices,
        proposals: &proposals,
        allows_campaigns: context.caller.allows(Permission::Deliver),
    };
    let mut project = plan(&catalog, request)?;
    project.notes.extend(problem);
    Ok((conflicts, project))
}

/// Proposes the business events in the `chosen` tables, followed by all business concepts that the
/// catalog lacks. Empty for a caller without `count`.
async fn proposals(
    context: &Context,
    chosen: Vec<(EventKind, Name)>,
) -> Result<Vec<ConceptProposal>> {
    if !context.caller.allows(Permission::Count) {
        return Ok(Vec::new());
    }
    let mut proposals = Vec::new();
    for (kind, table) in chosen {
        proposals.extend(Box::pin(propose_event(context, kind, table)).await?);
    }
    proposals.extend(Box::pin(missing_concepts(context)).await?);
    Ok(proposals)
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
