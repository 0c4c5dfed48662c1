//! `tagma init`.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde::Serialize;
use tagma_client::{Connection, Failure, request_id};
use tagma_core::ErrorKind;
use tagma_demo::{Project, ProjectTemplate, require_empty};
use tagma_proto::pb::catalog::v1::{ApplyRequest, GetProjectRequest};

use super::{demo::load::today, init_mapped};
use crate::console::Console;

/// Write a project with tables, tags, segments, profile templates, campaigns and sample data
///
///     tagma init --template retail
///     tagma init --template beauty shop --install
///     tagma init --template retail --use-tables --dry-run
///     tagma init --template retail --map purchase=orders --map members.balance=credit --install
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
    /// Also apply the project and compute its tags. Sample data is loaded only into an empty
    /// cluster
    #[arg(long)]
    install: bool,
    /// Write layers, audiences, campaigns and a dashboard for the cluster's own data. Repeat it
    /// after adding a source, to add the rest and upgrade the parts that you have not edited
    #[arg(long)]
    use_tables: bool,
    /// Table or column for a concept, in place of the proposal of --use-tables, which it implies.
    /// --dry-run lists the keys; an empty TARGET means none
    #[arg(long, value_name = "KEY=TARGET", value_parser = parse_choice)]
    map: Vec<(String, String)>,
    /// Language of the titles, descriptions and tasks of --use-tables, which it implies [default:
    /// that of the names of the tables and columns]
    #[arg(long, value_parser = ["zh", "en"])]
    language: Option<String>,
    /// Only show what --use-tables would add, reuse, upgrade and leave out
    #[arg(long, conflicts_with = "install")]
    dry_run: bool,
}

impl InitArgs {
    /// Whether the command needs no server.
    pub(crate) fn is_local(&self) -> bool {
        !self.install && !self.is_mapped()
    }

    fn is_mapped(&self) -> bool {
        self.use_tables || self.dry_run || !self.map.is_empty() || self.language.is_some()
    }
}

fn parse_choice(text: &str) -> Result<(String, String), String> {
    let (key, target) = text
        .split_once('=')
        .ok_or("expected KEY=TARGET, such as purchase.amount=total")?;
    Ok((key.to_owned(), target.to_owned()))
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
    if args.is_mapped() {
        let options = init_mapped::Options {
            template,
            choices: &args.map,
            language: args.language.as_deref().unwrap_or_default(),
            directory: (!args.dry_run).then_some(root.as_path()),
            install: args.install,
        };
        return Box::pin(init_mapped::run(&options, connection, console)).await;
    }
    let beside = if args.install {
        Box::pin(beside_existing(template, connection)).await?
    } else {
        None
    };
    let project = Project::generate(args.template, today()?).await?;
    let files = project.write(&root)?;
    let mut next = project.setup_commands();
    if let Some(request) = beside {
        let applied = connection.apply(request).await?;
        connection.wait_served(applied.log_index).await?;
        console.note("the template's tables are empty: sample people must not mix with real ones");
        next.clear();
    } else if args.install {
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

/// The request that installs a template in a cluster that has data; `None` for an empty cluster.
async fn beside_existing(
    template: &str,
    connection: &Connection,
) -> Result<Option<ApplyRequest>, Failure> {
    match require_empty(connection).await {
        Err(failure) if failure.kind() == ErrorKind::Conflict => {}
        empty => return empty.map(|()| None),
    }
    let request = GetProjectRequest {
        template: template.to_owned(),
        ..GetProjectRequest::default()
    };
    let project = connection.get_project(request).await?;
    if let Some(first) = project.conflicts.first() {
        let message = format!(
            "the template would replace existing definitions, such as {first}: add --use-tables \
             to keep them and use your own data"
        );
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    Ok(Some(ApplyRequest {
        files: [project.definitions, project.campaigns].concat(),
        request_id: request_id(),
        keep_identifier_types: true,
        ..ApplyRequest::default()
    }))
}
