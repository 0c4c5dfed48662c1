//! `tagma list show`.

use serde::Serialize;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{ErrorKind, segment::nearest};
use tagma_proto::pb::segment::v1::ListListsRequest;

use super::{ListAnswer, answer::people};
use crate::console::Console;

/// Show how large a list is, and how many people it means now
///
/// Who they are, `tagma members "list('NAME')"` tells.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// The list
    name: String,
}

#[derive(Debug, Serialize)]
struct Answer {
    #[serde(flatten)]
    list: ListAnswer,
    people: u64,
}

pub(crate) async fn run(
    args: &ShowArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let listed = connection.list_lists(ListListsRequest::default()).await?;
    let name = args.name.to_lowercase();
    let Some(list) = listed.lists.iter().find(|list| list.name == name) else {
        let near = nearest(&name, listed.lists.iter().map(|list| list.name.as_str()));
        let hint = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
        let message = format!("there is no list `{name}`{hint}");
        return Err(Failure::local(ErrorKind::NotFound, message));
    };
    let answer = Answer {
        list: ListAnswer::from(list),
        people: people(connection, &name, None).await?,
    };
    if console.json(&answer)? {
        return Ok(());
    }
    console.line(&answer.people.to_string())?;
    let list = &answer.list;
    console.note(&format!(
        "{} people by {} identifiers and {} OneIDs, changed {}",
        thousands(answer.people),
        thousands(list.identifiers),
        thousands(list.oneids),
        list.changed.0
    ));
    if let Some(frozen) = &list.frozen {
        console.note(&format!(
            "frozen at index {} as of {}: {}",
            frozen.index, frozen.as_of.0, frozen.expr
        ));
    }
    Ok(())
}
