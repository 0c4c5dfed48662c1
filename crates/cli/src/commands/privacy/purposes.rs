//! `tagma privacy refuse`, `allow`, `purposes` and `derive`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, thousands};
use tagma_core::{catalog::Purpose, schema::Name};
use tagma_proto::pb::privacy::v1::{
    GetRefusalsRequest, ListPurposesRequest, SetPurposeSegmentRequest, SetRefusalsRequest,
};

use super::erase::TargetArgs;
use crate::{args::parse_person, console::Console, output::Grid};

/// Record that people refuse personalization or sharing
///
///     tagma privacy refuse personalization phone:13800138000
///     tagma privacy refuse sharing --file refusals.csv --id phone=mobile
///
/// personalization: no model training, scores, recommendations or personalized messages.
/// sharing: no partner matches, and no syncs to ad platforms or partners.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct RefuseArgs {
    #[command(flatten)]
    change: ChangeArgs,
}

/// Withdraw people's recorded refusals of a purpose
#[derive(Debug, clap::Args)]
pub(crate) struct AllowArgs {
    #[command(flatten)]
    change: ChangeArgs,
}

#[derive(Debug, clap::Args)]
struct ChangeArgs {
    /// Purpose
    #[arg(value_name = "PURPOSE", value_parser = Purpose::ALL.map(Purpose::name))]
    purpose: String,
    #[command(flatten)]
    target: TargetArgs,
}

/// Show how many people refuse each purpose, or what one person refuses
#[derive(Debug, clap::Args)]
pub(crate) struct PurposesArgs {
    /// Person: TYPE:VALUE or oneid:N
    #[arg(value_name = "P", value_parser = parse_person)]
    person: Option<String>,
}

/// Treat the members of a saved segment as refusing a purpose, in addition to recorded refusals
#[derive(Debug, clap::Args)]
pub(crate) struct DeriveArgs {
    /// Purpose
    #[arg(value_name = "PURPOSE", value_parser = Purpose::ALL.map(Purpose::name))]
    purpose: String,
    /// Segment of the people who refuse it
    #[arg(value_name = "SEGMENT", value_parser = Name::new, required_unless_present = "none")]
    segment: Option<Name>,
    /// Use only recorded refusals
    #[arg(long, conflicts_with = "segment")]
    none: bool,
}

pub(super) async fn refuse(
    args: &RefuseArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    change(&args.change, false, connection, console).await
}

pub(super) async fn allow(
    args: &AllowArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    change(&args.change, true, connection, console).await
}

async fn change(
    args: &ChangeArgs,
    withdraw: bool,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (purpose, target) = (&args.purpose, args.target.read(console).await?);
    let request = SetRefusalsRequest {
        purpose: purpose.clone(),
        withdraw,
        people: target.people,
        list: target.list,
    };
    let changed = connection.set_refusals(request).await?;
    let whole =
        json!({"index": changed.log_index, "people": changed.people, "unknown": changed.unknown});
    if console.json(&whole)? {
        return Ok(());
    }
    let verb = if withdraw { "withdrew" } else { "recorded" };
    let people = thousands(changed.people);
    console.line(&format!("{verb} refusals of {purpose}; people: {people}"))?;
    if changed.unknown > 0 {
        let unknown = thousands(changed.unknown);
        console.note(&format!(
            "identifiers that no person has: {unknown}; the change applies once a person has them"
        ));
    }
    Ok(())
}

pub(super) async fn show(
    args: &PurposesArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    if let Some(person) = &args.person {
        return show_person(person, connection, console).await;
    }
    let purposes = connection.list_purposes(ListPurposesRequest {}).await?;
    let (mut grid, mut rows) = (Grid::new(&["purpose", "refusing", "segment"]), Vec::new());
    for one in purposes.purposes {
        let text = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
        rows.push(json!({
            "purpose": one.purpose,
            "people": one.people,
            "segment": text(&one.segment),
            "problem": text(&one.problem),
        }));
        if !one.problem.is_empty() {
            console.note(&one.problem);
        }
        let people = one.people.map(thousands).unwrap_or_default();
        grid.row([one.purpose, people, one.segment]);
    }
    if console.json(&json!({"purposes": rows}))? {
        return Ok(());
    }
    console.grid(&grid)
}

async fn show_person(
    person: &str,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let person = person.to_owned();
    let found = connection
        .get_refusals(GetRefusalsRequest { person })
        .await?;
    let purposes = found.purposes.iter().map(|one| {
        json!({
            "purpose": one.purpose,
            "refused": one.refused,
            "recorded": one.recorded,
            "by_segment": one.by_segment,
        })
    });
    if console.json(&json!({"oneid": found.oneid, "purposes": Value::from_iter(purposes)}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["purpose", "status"]);
    for one in found.purposes {
        let status = match (one.recorded, one.by_segment) {
            (false, false) => "allowed",
            (true, false) => "refused",
            (false, true) => "refused, by the segment",
            (true, true) => "refused, also by the segment",
        };
        grid.row([one.purpose, status.to_owned()]);
    }
    console.grid(&grid)
}

pub(super) async fn derive(
    args: &DeriveArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (purpose, segment) = (&args.purpose, args.segment.as_ref());
    let request = SetPurposeSegmentRequest {
        purpose: purpose.clone(),
        segment: segment.map(Name::to_string).unwrap_or_default(),
    };
    let index = connection.set_purpose_segment(request).await?.log_index;
    if console.json(&json!({"index": index}))? {
        return Ok(());
    }
    console.line(&match segment {
        Some(segment) => format!("the members of `{segment}` now refuse {purpose}"),
        None => format!("only recorded refusals of {purpose} apply now"),
    })
}
