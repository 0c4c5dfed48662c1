//! `tagma tag set`, `unset` and `changes`: the values of manual tags.

use clap::Subcommand;
use serde_json::json;
use tagma_client::{Connection, Failure};
use tagma_core::{schema::Name, time::print_timestamp};
use tagma_proto::pb::tag::v1::{ListManualTagsRequest, SetManualValueRequest};

use crate::{
    args::parse_person,
    console::Console,
    output::{Grid, Instant, quantity, text},
};

#[derive(Debug, Subcommand)]
pub(crate) enum ManualVerb {
    /// Set the value of a manual tag for a person, a list or an audience
    ///
    ///     tagma tag set skin_type dry --person phone:13800138000
    ///     tagma tag set fairs spring --list fair_visitors --expires 2030-06-01
    #[command(verbatim_doc_comment)]
    Set {
        #[command(flatten)]
        change: ChangeArgs,
        /// Date or timestamp at which the value expires, or `never` [default: after the tag's
        /// `days`]
        #[arg(long, value_name = "WHEN")]
        expires: Option<String>,
    },
    /// Remove the value of a manual tag, or elements of a set
    Unset(ChangeArgs),
    /// List a person's manual values and their history, with author, time and expiry
    Changes {
        /// Person: TYPE:VALUE or oneid:N
        #[arg(value_parser = parse_person)]
        person: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    /// Tag name
    tag: String,
    /// Value to set; for a tag of kind set, the elements to add or remove
    #[arg(value_name = "VALUE", allow_negative_numbers = true)]
    values: Vec<String>,
    #[command(flatten)]
    target: TargetArgs,
    /// Reason for the change
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct TargetArgs {
    /// One person: TYPE:VALUE or oneid:N
    #[arg(long, value_name = "P", value_parser = parse_person)]
    person: Option<String>,
    /// The current members of a static list; see `tagma list create`
    #[arg(long, value_name = "NAME", value_parser = Name::new)]
    list: Option<Name>,
    /// The current members of a segment expression
    #[arg(long, value_name = "EXPR")]
    audience: Option<String>,
}

pub(crate) async fn run(
    verb: &ManualVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (args, expires) = match verb {
        ManualVerb::Set { change, expires } => (change, expires.clone()),
        ManualVerb::Unset(change) => (change, None),
        ManualVerb::Changes { person } => return changes(person, connection, console).await,
    };
    let target = &args.target;
    let list = target.list.as_ref().map(|name| format!("list('{name}')"));
    let request = SetManualValueRequest {
        tag: args.tag.clone(),
        person: target.person.clone().unwrap_or_default(),
        audience: target.audience.clone().or(list).unwrap_or_default(),
        values: args.values.clone(),
        remove: matches!(verb, ManualVerb::Unset(_)),
        expires: expires.unwrap_or_default(),
        note: args.note.clone().unwrap_or_default(),
    };
    let stored = connection.set_manual_value(request).await?;
    let people = quantity(stored.people, "person", "people");
    console.note(&format!("changed {} for {people}", args.tag));
    let unpublished = text(&stored.unpublished);
    if let Some(reason) = &unpublished {
        console.note(&format!(
            "warning: the change is stored, but is not in the tag, because {reason}"
        ));
    }
    let answer = json!({
        "tag": args.tag, "people": stored.people, "index": stored.log_index,
        "unpublished": unpublished,
    });
    console.json(&answer).map(drop)
}

async fn changes(
    person: &str,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ListManualTagsRequest {
        person: person.to_owned(),
    };
    let mut grid = Grid::new(&["tag", "value", "state", "author", "time", "expires", "note"]);
    let mut changes = Vec::new();
    let in_seconds = |at: i64| print_timestamp(at - at % 1_000_000);
    for tag in connection.list_manual_tags(request).await?.tags {
        for change in tag.changes {
            changes.push(json!({
                "tag": tag.name,
                "value": text(&change.value),
                "state": change.state,
                "author": text(&change.author),
                "time": Instant::new(change.time_unix_us),
                "expires": change.expires_unix_us.map(Instant::new),
                "note": text(&change.note),
            }));
            grid.row([
                tag.name.clone(),
                change.value,
                change.state,
                change.author,
                in_seconds(change.time_unix_us),
                change.expires_unix_us.map(in_seconds).unwrap_or_default(),
                change.note,
            ]);
        }
    }
    if console.json(&json!({ "changes": changes }))? {
        return Ok(());
    }
    console.grid(&grid)
}
