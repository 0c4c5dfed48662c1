//! `tagma segment of`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::segment::v1::{ContainsManyRequest, PersonSegments};

use crate::{
    args::{ReadAtArgs, parse_person, read_of_all},
    console::Console,
    output::{Grid, Instant, text},
};

/// List the saved segments that a person belongs to
///
///     tagma segment of phone:13800138000
///     tagma segment of crm:4711 crm:4712 --as-of 2026-07-01
///
/// Accepts up to 1,000 people, all evaluated at one log index. A segment that cannot be evaluated
/// for a person is reported and does not affect the other segments.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct OfArgs {
    /// One or more people: TYPE:VALUE or oneid:N
    #[arg(value_name = "P", value_parser = parse_person, required = true)]
    people: Vec<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

#[derive(Debug, Serialize)]
struct Answer {
    people: Vec<PersonAnswer>,
    index: u64,
    as_of: Instant,
}

/// Somebody; without a OneID where nobody is meant.
#[derive(Debug, Serialize)]
struct PersonAnswer {
    person: String,
    oneid: Option<i64>,
    /// Those that the person is in, by name.
    segments: Vec<String>,
    /// Why nobody can have the name.
    #[serde(skip_serializing_if = "Option::is_none")]
    problem: Option<String>,
    /// Segments without an answer.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    problems: Vec<ProblemAnswer>,
}

#[derive(Debug, Serialize)]
struct ProblemAnswer {
    segment: String,
    problem: String,
}

pub(crate) async fn run(
    args: &OfArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ContainsManyRequest {
        exprs: Vec::new(),
        people: args.people.clone(),
        at: Some(
            args.at
                .after_refresh(read_of_all(), connection, console)
                .await?,
        ),
    };
    let found = connection.contains_many(request).await?;
    if found.people.len() != args.people.len() {
        let message = "the response does not have one result per requested person";
        return Err(Failure::local(ErrorKind::Internal, message));
    }
    let people = args.people.iter().zip(&found.people);
    let people = people.map(|(person, of)| answer(person, of, &found.segments));
    let answer = Answer {
        people: people.collect(),
        index: found.log_index,
        as_of: Instant::new(found.as_of_unix_us),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    tell(&answer, found.segments.len(), console)
}

fn answer(person: &str, found: &PersonSegments, segments: &[String]) -> PersonAnswer {
    let inside = segments.iter().zip(&found.contains);
    let inside = inside.filter(|(_, contains)| **contains);
    let problems = found.problems.iter().map(|problem| ProblemAnswer {
        segment: segments
            .get(problem.segment as usize)
            .cloned()
            .unwrap_or_default(),
        problem: problem.problem.clone(),
    });
    PersonAnswer {
        person: person.to_owned(),
        oneid: (found.oneid != 0).then_some(found.oneid),
        segments: inside.map(|(segment, _)| segment.clone()).collect(),
        problem: text(&found.problem),
        problems: problems.collect(),
    }
}

fn tell(answer: &Answer, saved: usize, console: &mut Console) -> Result<(), Failure> {
    let mut grid = Grid::new(&["person", "oneid", "segment"]);
    for person in &answer.people {
        for segment in &person.segments {
            let oneid = person
                .oneid
                .map_or(String::new(), |oneid| oneid.to_string());
            grid.row([person.person.clone(), oneid, segment.clone()]);
        }
    }
    console.grid(&grid)?;
    for person in &answer.people {
        let name = &person.person;
        match (&person.problem, person.oneid) {
            (Some(problem), _) => console.note(&format!("{name}: {problem}")),
            (None, None) => console.note(&format!("{name}: no person has this identifier")),
            (None, Some(_)) if person.segments.is_empty() => {
                console.note(&format!("{name}: not in any segment"));
            }
            (None, Some(_)) => {}
        }
        for failed in &person.problems {
            let ProblemAnswer { segment, problem } = failed;
            console.note(&format!(
                "{name}: segment {segment} cannot be evaluated: {problem}"
            ));
        }
    }
    console.note(&format!(
        "checked {saved} saved segments at index {}",
        answer.index
    ));
    Ok(())
}
