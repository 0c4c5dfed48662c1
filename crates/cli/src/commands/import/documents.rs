//! `tagma import --out`: the proposal as YAML files.

use std::path::Path;

use serde_json::Value;
use tagma_client::Failure;
use tagma_core::ErrorKind;
use tagma_proto::pb::ingest::v1::ProposeImportResponse;

use super::source::ImportSource;
use crate::{console::Console, output::write_new_file};

/// Writes the files that have documents, unless one of them exists. Returns their paths.
pub(super) fn write_documents(
    directory: &Path,
    model: &ProposeImportResponse,
    source: &ImportSource,
    console: &mut Console,
) -> Result<Vec<String>, Failure> {
    let connectors = connectors_yaml(model)?;
    let mut files = vec![
        (directory.join("tables.yaml"), &model.tables_yaml),
        (directory.join("purchase.yaml"), &model.purchase_yaml),
        (directory.join("concepts.yaml"), &model.concepts_yaml),
        (directory.join("connectors.yaml"), &connectors),
    ];
    files.retain(|(_, text)| !text.is_empty());
    if let Some((path, _)) = files.iter().find(|(path, _)| path.exists()) {
        let message = format!(
            "`{}` exists: remove it, or choose another --out",
            path.display()
        );
        return Err(Failure::local(ErrorKind::Conflict, message));
    }
    let mut paths = Vec::new();
    for (path, text) in files {
        write_new_file(&path, text)?;
        console.note(&format!("wrote {}", path.display()));
        paths.push(path.display().to_string());
    }
    if paths.is_empty() {
        console.note("nothing to write: the cluster has all of these tables");
    }
    if !connectors.is_empty() && !source.secrets.is_empty() {
        console.note(
            "the password is not written: after `tagma apply`, run `tagma connector set-secret \
             NAME password` for each connector",
        );
    }
    Ok(paths)
}

fn connectors_yaml(model: &ProposeImportResponse) -> Result<String, Failure> {
    let mut documents = Vec::new();
    for table in model
        .tables
        .iter()
        .filter(|one| !one.connector_json.is_empty())
    {
        let document = serde_json::from_str::<Value>(&table.connector_json);
        let document = document.map_err(|error| Failure::internal("invalid connector", error))?;
        let text = serde_saphyr::to_string(&document);
        documents.push(text.map_err(|error| Failure::internal("cannot write YAML", error))?);
    }
    Ok(documents.join("---\n"))
}
