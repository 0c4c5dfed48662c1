//! `tagma init --use-tables`: a template over the cluster's own data.

use std::{collections::BTreeMap, path::Path};

use serde::Serialize;
use tagma_client::{Connection, Failure, request_id};
use tagma_demo::Project;
use tagma_proto::pb::{
    catalog::v1::{
        ApplyRequest, DocumentEdit, GetProjectRequest, GetProjectResponse, MappedDocument,
        MissingInput, ProjectMapping, SourceFile,
    },
    tag::v1::RunRequest,
};

use crate::{
    console::Console,
    output::{Grid, text},
};

/// What `tagma init` was asked to do.
pub(super) struct Options<'a> {
    pub(super) template: &'static str,
    pub(super) choices: &'a [(String, String)],
    /// Empty: that of the data.
    pub(super) language: &'a str,
    /// `None`: nothing is written.
    pub(super) directory: Option<&'a Path>,
    pub(super) install: bool,
}

#[derive(Debug, Serialize)]
struct Answer {
    template: &'static str,
    directory: Option<String>,
    files: Vec<String>,
    installed: bool,
    mapping: Vec<FieldAnswer>,
    documents: Vec<DocumentAnswer>,
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct FieldAnswer {
    key: String,
    target: Option<String>,
    candidates: Vec<String>,
}

#[derive(Debug, Serialize)]
struct DocumentAnswer {
    kind: String,
    name: String,
    state: String,
    missing: Vec<String>,
}

pub(super) async fn run(
    options: &Options<'_>,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = GetProjectRequest {
        template: options.template.to_owned(),
        with_samples: false,
        mapping: Some(ProjectMapping {
            choices: options.choices.iter().cloned().collect(),
            language: options.language.to_owned(),
        }),
    };
    let project = connection.get_project(request).await?;
    let mut answer = answer(options, &project);
    if let Some(directory) = options.directory {
        let files = files(project.documents.iter());
        if files.is_empty() {
            return Err(Failure::invalid(
                "the template adds nothing for these tables: see why with --dry-run, and choose \
                 tables with --map",
            ));
        }
        let texts = files.iter().map(|one| (one.name.clone(), one.text.clone()));
        Project::write_files(directory, &Vec::from_iter(texts))?;
        answer.files = files.iter().map(|file| file.name.clone()).collect();
        if options.install {
            install(&project.documents, connection, console).await?;
        }
    }
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&["key", "mapped to", "candidates"]);
    for field in answer.mapping {
        let target = field.target.unwrap_or_else(|| "-".to_owned());
        grid.row([field.key, target, field.candidates.join(", ")]);
    }
    console.grid(&grid)?;
    console.line("")?;
    let mut grid = Grid::new(&["kind", "name", "state", "missing"]);
    for one in answer.documents {
        grid.row([one.kind, one.name, one.state, one.missing.join(", ")]);
    }
    console.grid(&grid)?;
    for note in &answer.notes {
        console.note(&format!("note: {note}"));
    }
    console.note(&match answer.directory {
        None => "change a mapping with --map KEY=TARGET".to_owned(),
        Some(path) if answer.installed => format!("installed the files in {path}"),
        Some(path) => format!("wrote the files; next: tagma apply -f {path}, and tagma tag run"),
    });
    Ok(())
}

fn answer(options: &Options<'_>, project: &GetProjectResponse) -> Answer {
    let tables = project.tables.iter();
    let fields = tables.flat_map(|one| one.table.iter().chain(&one.columns));
    let mapping = fields.map(|field| FieldAnswer {
        key: field.key.clone(),
        target: text(&field.target),
        candidates: field.candidates.clone(),
    });
    let documents = project.documents.iter().map(|one| DocumentAnswer {
        kind: one.kind.clone(),
        name: one.name.clone(),
        state: one.state.clone(),
        missing: one.missing.iter().map(cause).collect(),
    });
    Answer {
        template: options.template,
        directory: options.directory.map(|path| path.display().to_string()),
        files: Vec::new(),
        installed: options.install,
        mapping: mapping.collect(),
        documents: documents.collect(),
        notes: project.notes.clone(),
    }
}

fn cause(MissingInput { kind, key, .. }: &MissingInput) -> String {
    match kind.as_str() {
        "type" => format!("suitable columns for {key}"),
        "permission" => "permission deliver".to_owned(),
        _ => key.clone(),
    }
}

/// The new and upgraded documents, with one file for each kind.
fn files<'d>(documents: impl Iterator<Item = &'d MappedDocument>) -> Vec<SourceFile> {
    let mut texts: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for document in documents.filter(|one| !one.yaml.is_empty()) {
        let name = match document.kind.as_str() {
            "business_event" => "events.yaml",
            "tag" => "tags.yaml",
            "segment" => "segments.yaml",
            "template" => "profiles.yaml",
            "view" => "dashboards.yaml",
            _ => "campaigns.yaml",
        };
        texts.entry(name).or_default().push(&document.yaml);
    }
    let files = texts.into_iter().map(|(name, texts)| SourceFile {
        name: name.to_owned(),
        text: texts.join("---\n"),
    });
    files.collect()
}

async fn install(
    documents: &[MappedDocument],
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    // An edit leaves a definition editable in the console, as an event always is. Edits cannot be
    // combined with files, and come last because they may read what the files add.
    let is_edit = |one: &MappedDocument| one.revision != 0 && one.kind != "business_event";
    let edited = documents.iter().filter(|one| is_edit(one));
    let edits = edited.map(|one| DocumentEdit {
        json: one.json.clone(),
        revision: one.revision,
    });
    let requests = [
        ApplyRequest {
            files: files(documents.iter().filter(|one| !is_edit(one))),
            ..ApplyRequest::default()
        },
        ApplyRequest {
            edits: edits.collect(),
            ..ApplyRequest::default()
        },
    ];
    for mut request in requests {
        if !request.files.is_empty() || !request.edits.is_empty() {
            request.request_id = request_id();
            let applied = connection.apply(request).await?;
            connection.wait_served(applied.log_index).await?;
        }
    }
    let tags = documents.iter();
    let tags = tags.filter(|one| one.kind == "tag" && !one.yaml.is_empty());
    let names: Vec<String> = tags.map(|tag| tag.name.clone()).collect();
    if names.is_empty() {
        return Ok(());
    }
    let request = RunRequest {
        names,
        ..RunRequest::default()
    };
    let run = connection.run_tags(request).await?;
    // A model may need more rows than there are yet, which is no reason to undo the rest.
    for failure in &run.failures {
        let (tag, error) = (&failure.tag, &failure.error);
        console.note(&format!("warning: tag {tag} was not computed: {error}"));
    }
    connection.wait_served(run.log_index).await?;
    Ok(())
}
