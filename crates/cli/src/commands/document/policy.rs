//! `tagma policy`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_proto::pb::catalog::v1::{GetPolicyRequest, ListDeprecatedTagsRequest};

use crate::{console::Console, output::Grid};

/// Show the tag policy, the tags that break it, and deprecated tags
///
/// To change the policy, apply a `policy:` document with `tagma apply`.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum PolicyVerb {
    /// Print the policy as a JSON document, which `tagma apply` accepts
    ///
    ///     tagma policy show > policy.yaml
    #[command(verbatim_doc_comment)]
    Show,
    /// List the existing tags that break the policy; they keep running
    ///
    ///     tagma policy violations
    #[command(verbatim_doc_comment)]
    Violations,
    /// List deprecated and retired tags, with their replacements and remaining readers
    ///
    ///     tagma policy deprecated
    #[command(verbatim_doc_comment)]
    Deprecated,
}

pub(crate) async fn run(
    verb: &PolicyVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        PolicyVerb::Show => show(connection, console).await,
        PolicyVerb::Violations => violations(connection, console).await,
        PolicyVerb::Deprecated => deprecated(connection, console).await,
    }
}

async fn show(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let json = connection.get_policy(GetPolicyRequest {}).await?.json;
    let policy = (!json.is_empty()).then(|| serde_json::from_str::<Value>(&json));
    let policy = policy
        .transpose()
        .map_err(|error| Failure::internal("reading the policy", error))?;
    if console.json(&json!({"policy": policy}))? {
        return Ok(());
    }
    match policy {
        Some(policy) => console.line(&format!("{policy:#}"))?,
        None => console.note("there is no policy"),
    }
    Ok(())
}

async fn violations(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let (mut grid, mut rows) = (Grid::new(&["tag", "rule", "problem"]), Vec::new());
    for one in connection.get_policy(GetPolicyRequest {}).await?.violations {
        rows.push(json!({"tag": one.tag, "rule": one.rule, "message": one.message}));
        let (_, problem) = one.message.split_once(": ").unwrap_or(("", &one.message));
        grid.row([one.tag, one.rule, problem.to_owned()]);
    }
    if console.json(&json!({"violations": rows}))? {
        return Ok(());
    }
    console.grid(&grid)
}

async fn deprecated(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let listed = connection.list_deprecated_tags(ListDeprecatedTagsRequest {});
    let (mut grid, mut rows) = (
        Grid::new(&["tag", "status", "replaced by", "readers"]),
        Vec::new(),
    );
    for tag in listed.await?.tags {
        let readers = tag.readers.iter();
        let readers = Vec::from_iter(readers.map(|one| format!("{} {}", one.document, one.name)));
        rows.push(json!({
            "name": tag.name,
            "status": tag.status,
            "replaced_by": (!tag.replaced_by.is_empty()).then_some(&tag.replaced_by),
            "readers": readers,
            "yaml": tag.yaml,
        }));
        grid.row([tag.name, tag.status, tag.replaced_by, readers.join(", ")]);
    }
    if console.json(&json!({"tags": rows}))? {
        return Ok(());
    }
    console.grid(&grid)
}
