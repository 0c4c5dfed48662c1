//! `tagma list show`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, segment::nearest};
use tagma_proto::pb::segment::v1::ListListsRequest;

use super::{ListAnswer, response::people};
use crate::{console::Console, output::quantity};

/// Show the size of a list and how many people it currently matches
///
/// To export the people, use `tagma members "list('NAME')"`.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// List name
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
        let message = format!("list `{name}` does not exist{hint}");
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
        "{} from {} and {}, last changed {}",
        quantity(answer.people, "person", "people"),
        quantity(list.identifiers, "identifier", "identifiers"),
        quantity(list.oneids, "OneID", "OneIDs"),
        list.changed.0
    ));
    if let Some(creator) = &list.creator {
        console.note(&format!("creator: {creator}"));
    }
    if let Some(frozen) = &list.frozen {
        console.note(&format!(
            "frozen at index {} as of {}: {}",
            frozen.index, frozen.as_of.0, frozen.expr
        ));
    }
    Ok(())
}
