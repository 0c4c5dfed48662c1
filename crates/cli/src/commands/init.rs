//! `tagma init`.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_demo::{Project, ProjectTemplate, require_empty};

use super::demo::load::today;
use crate::console::Console;

const NOT_EMPTY: &str = "--install needs an empty cluster, and this one has tables or identifier \
                         types: run `tagma up` with a new --data directory, or omit --install";

/// Write a project with tables, tags, segments, profile templates, campaigns and sample data
///
///     tagma init --template retail
///     tagma init --template beauty shop --install
///
/// clinic: five sources, lifecycle campaigns, and a profile template for each member class
/// beauty: skin type and preferences, recommendations and lookalikes
/// retail: store and online behavior, high-value members and staff follow-up
/// health: check-ups, questionnaires and activity, package recommendations and risk alerts
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct InitArgs {
    /// The template
    #[arg(long, value_name = "NAME",
        value_parser = PossibleValuesParser::new(ProjectTemplate::ALL.map(ProjectTemplate::name))
            .try_map(|name| name.parse::<ProjectTemplate>()))]
    template: ProjectTemplate,
    /// Directory of the project; existing files are never replaced [default: the template's name]
    directory: Option<PathBuf>,
    /// Also apply the project to an empty cluster, load its sample data and compute its tags
    #[arg(long)]
    pub(crate) install: bool,
}

#[derive(Debug, Serialize)]
struct Answer {
    template: &'static str,
    directory: String,
    files: Vec<String>,
    installed: bool,
}

pub(crate) async fn run(
    args: &InitArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let template = args.template.name();
    let root = args.directory.clone().unwrap_or_else(|| template.into());
    let directory = root.display().to_string();
    if args.install {
        require_empty(connection)
            .await
            .map_err(|failure| match failure.kind() {
                ErrorKind::Conflict => Failure::local(ErrorKind::Conflict, NOT_EMPTY),
                _ => failure,
            })?;
    }
    let project = Project::generate(args.template, today()?).await?;
    let files = project.write(&root)?;
    let mut next = project.setup_commands();
    if args.install {
        let mut report = |step: &str| console.note(step);
        let installed = Box::pin(project.install(connection, &root, &mut report)).await;
        let hint = format!("to finish the installation, run the commands in {directory}/README.md");
        installed.inspect_err(|_| console.note(&hint))?;
        next.clear();
    }
    let mut summary = format!(
        "wrote {} files to {directory}. Next, in that directory",
        files.len()
    );
    summary += if args.install {
        ":"
    } else {
        ", with a server from `tagma up`:"
    };
    let answer = Answer {
        template,
        directory,
        files,
        installed: args.install,
    };
    if !console.json(&answer)? {
        console.note(&summary);
        for command in next.iter().chain(&project.campaign_commands()) {
            console.line(command)?;
        }
    }
    Ok(())
}
