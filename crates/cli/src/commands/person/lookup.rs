//! `tagma lookup`.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::sql_text::string_literal;
use tagma_proto::pb::profile::v1::{LookupRequest, LookupResult};

use crate::{
    args::{ReadAtArgs, parse_person, read_of},
    console::Console,
    output::{Grid, Instant, text},
};

/// Print named tags and segment memberships of one or more people
///
///     tagma lookup phone:13800138000 --tags level,spend --segments loyal
///     tagma lookup crm:4711 crm:4712 --tags level
///
/// Prints one row per person, read at one log index. An unknown person has no OneID.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct LookupArgs {
    /// Up to 1,000 people, each as TYPE:VALUE or oneid:N
    #[arg(value_name = "PERSON", value_parser = parse_person, required = true)]
    people: Vec<String>,
    /// Tags to read, separated by commas
    #[arg(long, value_name = "TAGS", value_delimiter = ',')]
    tags: Vec<String>,
    /// Saved segments to check, separated by commas
    #[arg(long, value_name = "SEGMENTS", value_delimiter = ',')]
    segments: Vec<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

#[derive(Debug, Serialize)]
struct LookupOutput {
    people: Vec<PersonOutput>,
    index: u64,
    as_of: Instant,
}

#[derive(Debug, Serialize)]
struct PersonOutput {
    person: String,
    oneid: Option<i64>,
    /// Without the tags for which the person has no value.
    tags: BTreeMap<String, String>,
    segments: BTreeMap<String, bool>,
    /// Why the value can never identify a person.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
    /// The error of each segment that could not be evaluated.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    problems: BTreeMap<String, String>,
}

impl PersonOutput {
    fn new(person: &str, result: LookupResult, segments: &[String]) -> Self {
        let problems = result.problems.into_iter().filter_map(|failed| {
            let segment = segments.get(failed.segment as usize)?;
            Some((segment.clone(), failed.problem))
        });
        Self {
            person: person.to_owned(),
            oneid: (result.oneid != 0).then_some(result.oneid),
            tags: result.tags.into_iter().collect(),
            segments: result.segments.into_iter().collect(),
            problem: text(&result.problem),
            problems: problems.collect(),
        }
    }
}

pub(crate) async fn run(
    args: &LookupArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let segments = args.segments.iter().map(|name| string_literal(name));
    let segments = Vec::from_iter(segments.map(|name| format!("segment({name})")));
    let read = read_of(&segments, &args.tags);
    let request = LookupRequest {
        typed: false,
        people: args.people.clone(),
        tags: args.tags.clone(),
        segments: args.segments.clone(),
        at: Some(args.at.after_refresh(read, connection, console).await?),
    };
    let response = connection.lookup(request).await?;
    console.warn(response.warnings);
    let people = args.people.iter().zip(response.people);
    let people = people.map(|(person, result)| PersonOutput::new(person, result, &args.segments));
    let output = LookupOutput {
        people: people.collect(),
        index: response.log_index,
        as_of: Instant::new(response.as_of_unix_us),
    };
    if console.json(&output)? {
        return Ok(());
    }
    console.grid(&table(args, &output.people))?;
    for person in &output.people {
        let name = &person.person;
        if person.oneid.is_none() {
            let problem = person.problem.as_deref().unwrap_or("no such person");
            console.note(&format!("{name}: {problem}"));
        }
        for (segment, problem) in &person.problems {
            console.note(&format!("{name}: segment `{segment}`: {problem}"));
        }
    }
    console.note(&format!("at index {}", output.index));
    Ok(())
}

fn table(args: &LookupArgs, people: &[PersonOutput]) -> Grid {
    let mut header = vec!["person", "oneid"];
    header.extend(args.tags.iter().chain(&args.segments).map(String::as_str));
    let mut grid = Grid::new(&header);
    for person in people {
        let oneid = person.oneid.map(|oneid| oneid.to_string());
        let values = args.tags.iter().map(|tag| person.tags.get(tag).cloned());
        let segments = args.segments.iter().map(|name| person.segments.get(name));
        let segments = segments.map(|holds| holds.map(ToString::to_string));
        let cells = [Some(person.person.clone()), oneid].into_iter();
        let cells = cells.chain(values).chain(segments);
        grid.row_of(cells.map(Option::unwrap_or_default).collect());
    }
    grid
}
