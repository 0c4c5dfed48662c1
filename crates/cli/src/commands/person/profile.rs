//! `tagma profile`: everything that is known of one person.

use std::collections::BTreeMap;

use tagma_client::{Connection, Failure};
use tagma_proto::pb::{catalog::v1::ListTablesRequest, profile::v1::ProfileRequest};

use super::profile_response::{ProfileAnswer, SegmentAnswer, TableAnswer, TagAnswer};
use crate::{
    args::{ReadAtArgs, parse_person, read_of_all},
    commands::identity::explain::{identifiers, merges},
    console::Console,
    output::Grid,
};

/// Show a person's profile: identifiers, tag values, latest rows, segments and merges
///
///     tagma profile phone:13800138000
///     tagma profile oneid:4294967296 --as-of 2026-07-01 --template service --rows 3
///
/// Everything is read at one log index. A template (see `template:` documents and
/// `tagma get template`) defines what is shown and in which order. The first template that matches
/// the person is used; if none matches, all tags, segments and `events` tables are shown.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ProfileArgs {
    /// Person: TYPE:VALUE or oneid:N
    #[arg(value_name = "P", value_parser = parse_person)]
    person: String,
    /// Template to use [default: the first that matches]
    #[arg(long, value_name = "NAME")]
    template: Option<String>,
    /// Number of latest rows to show per table, up to 100 [default: 10]
    #[arg(long, value_name = "N")]
    rows: Option<u32>,
    #[command(flatten)]
    at: ReadAtArgs,
}

pub(crate) async fn run(
    args: &ProfileArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ProfileRequest {
        person: args.person.clone(),
        at: Some(
            args.at
                .after_refresh(read_of_all(), connection, console)
                .await?,
        ),
        template: args.template.clone().unwrap_or_default(),
        rows: args.rows,
        without_template: false,
    };
    let mut response = connection.profile(request).await?;
    console.warn(std::mem::take(&mut response.warnings));
    let answer = ProfileAnswer::from(response);
    if console.json(&answer)? {
        return Ok(());
    }
    console.grid(&identifiers(&answer.identifiers))?;
    match answer.sections.is_empty() {
        true => everything(&answer, console)?,
        false => by_template(&answer, console)?,
    }
    if !answer.merges.is_empty() {
        console.grid(&merges(&answer.merges))?;
    }
    if answer.template.is_none() && args.rows != Some(0) {
        note_omitted_tables(answer.oneid, connection, console).await;
    }
    for failed in &answer.failed_segments {
        let (name, problem) = (&failed.name, &failed.problem);
        console.note(&format!("segment {name} cannot be evaluated: {problem}"));
    }
    for problem in &answer.problems {
        console.note(problem);
    }
    let with_value = answer.tags.iter().filter(|tag| tag.value.is_some()).count();
    let template = answer.template.as_ref();
    let shown = template.map_or(String::new(), |name| format!(" in template {name}"));
    console.note(&format!(
        "oneid:{}: {with_value} of {} tags{shown} have a value, at index {} as of {}",
        answer.oneid,
        answer.tags.len(),
        answer.index,
        answer.as_of.0
    ));
    Ok(())
}

/// Without a template, a profile has only `events` tables. Names the other tables of people.
async fn note_omitted_tables(oneid: i64, connection: &Connection, console: &mut Console) {
    // A token that may look up people need not be allowed to list tables.
    let Ok(listed) = connection.list_tables(ListTablesRequest::default()).await else {
        console.note("only `events` tables are shown, unless a template names others");
        return;
    };
    let mut omitted = listed.tables;
    omitted.retain(|table| matches!(table.kind.as_str(), "keyed" | "attributes"));
    omitted.sort_by_key(|table| table.kind != "keyed");
    let Some(first) = omitted.first() else {
        return;
    };
    let names = Vec::from_iter(omitted.iter().map(|table| format!("`{}`", table.name)));
    console.note(&format!(
        "only `events` tables are shown, not {}. To see another table, name it in a template, or \
         run: tagma sql 'SELECT * FROM \"{}\" WHERE oneid = {oneid}'",
        names.join(", "),
        first.name
    ));
}

fn everything(answer: &ProfileAnswer, console: &mut Console) -> Result<(), Failure> {
    console.grid(&tags(answer.tags.iter()))?;
    for table in &answer.tables {
        rows(table, console)?;
    }
    console.grid(&segments(answer.segments.iter()))
}

/// Section by section, each under its heading; what the person has nothing of is left out.
fn by_template(answer: &ProfileAnswer, console: &mut Console) -> Result<(), Failure> {
    for section in &answer.sections {
        console.line(&section.heading)?;
        let named = |name: &String| answer.tags.iter().find(|tag| tag.name == *name);
        if !section.tags.is_empty() {
            console.grid(&tags(section.tags.iter().filter_map(named)))?;
        }
        for name in &section.tables {
            if let Some(table) = answer.tables.iter().find(|table| table.name == *name) {
                rows(table, console)?;
            }
        }
        let named = |name: &String| answer.segments.iter().find(|known| known.name == *name);
        if !section.segments.is_empty() {
            console.grid(&segments(section.segments.iter().filter_map(named)))?;
        }
    }
    Ok(())
}

/// Tags with a value.
fn tags<'a>(tags: impl Iterator<Item = &'a TagAnswer>) -> Grid {
    let mut grid = Grid::new(&["category", "tag", "value", "title", "as of"]);
    for tag in tags {
        let Some(value) = &tag.value else {
            continue;
        };
        let as_of = tag.as_of.as_ref().map_or("", |as_of| as_of.0.as_str());
        grid.row([
            tag.category.clone(),
            tag.name.clone(),
            value.clone(),
            called(&tag.display),
            as_of.to_owned(),
        ]);
    }
    grid
}

/// The newest rows, if there are some.
fn rows(table: &TableAnswer, console: &mut Console) -> Result<(), Failure> {
    if table.rows.is_empty() {
        return Ok(());
    }
    let mut grid = Grid::new(&[&table.name, "row"]);
    for row in &table.rows {
        let values = row.values.iter();
        let values = values.map(|value| format!("{}: {}", value.column, value.value));
        let at = row.at.as_ref().map_or("", |at| at.0.as_str());
        grid.row([at.to_owned(), values.collect::<Vec<_>>().join(", ")]);
    }
    console.grid(&grid)
}

fn segments<'a>(segments: impl Iterator<Item = &'a SegmentAnswer>) -> Grid {
    let mut grid = Grid::new(&["segment", "title"]);
    for segment in segments {
        grid.row([segment.name.clone(), called(&segment.display)]);
    }
    grid
}

/// Display names of all languages.
fn called(display: &BTreeMap<String, String>) -> String {
    let names: Vec<&str> = display.values().map(String::as_str).collect();
    names.join(" / ")
}
