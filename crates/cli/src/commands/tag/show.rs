//! `tagma tag show`.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{schema::ModelMethod, time::print_timestamp};
use tagma_proto::pb::tag::v1::{ShowRequest, Tag, Version};

use super::versions;
use crate::{
    console::Console,
    output::{FailureAnswer, Grid, TagAnswer, VersionAnswer},
};

/// Show a tag's definition, SQL or rules, and latest version
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// Tag name
    name: String,
}

#[derive(Debug, Serialize)]
struct Answer {
    tag: TagAnswer,
    versions: Vec<VersionAnswer>,
    failures: Vec<FailureAnswer>,
}

pub(crate) async fn run(
    args: &ShowArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = ShowRequest {
        name: args.name.clone(),
    };
    let shown = connection.show_tag(request).await?;
    let tag = shown
        .tag
        .ok_or_else(|| Failure::internal("Show", "the response contains no tag"))?;
    let answer = Answer {
        tag: TagAnswer::from(&tag),
        versions: shown.versions.iter().map(VersionAnswer::from).collect(),
        failures: shown.failures.iter().map(FailureAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    console.grid(&definition(&tag))?;
    console.line("")?;
    match tag.rules.is_empty() {
        true if tag.method == "lookalike" => {
            console.line(&format!("model: tagma lookalike --score-tag {}", tag.name))?;
        }
        true if ModelMethod::KEYS.contains(&tag.method.as_str()) => {
            console.line(&format!("model: tagma tag model {}", tag.name))?;
        }
        true => console.line(tag.sql.trim_end())?,
        false => console.grid(&rules(&tag))?,
    }
    if !tag.creator.is_empty() {
        console.line(&format!("creator: {}", tag.creator))?;
    }
    if !tag.schedule.is_empty() {
        console.line(&schedule(&tag))?;
    }
    for (key, value) in [
        ("refresh", &tag.refresh),
        ("text", &tag.text),
        ("concept", &tag.concept),
        ("tests", &tag.tests.join(", ")),
    ] {
        if !value.is_empty() {
            console.line(&format!("{key}: {value}"))?;
        }
    }
    console.line("")?;
    if let Some(note) = staleness(&tag) {
        console.note(&note);
    }
    versions::tell_failures(console, tag.failing.as_slice());
    let Some(newest) = shown.versions.first() else {
        console.note(&never_run(&tag));
        return Ok(());
    };
    note_live(console, &tag);
    console.grid(&versions::grid(std::slice::from_ref(newest)))?;
    versions::note_unassigned(console, std::slice::from_ref(newest));
    console.line(&inputs(newest))?;
    if !newest.deciles.is_empty() {
        console.line(&format!("deciles: {}", newest.deciles.join(" | ")))?;
    }
    if newest.top.is_empty() {
        return Ok(());
    }
    let mut top = Grid::new(&["value", "people", "share"]);
    for value in &newest.top {
        let share = versions::percent(value.count, newest.rows);
        top.row([value.value.clone(), value.count.to_string(), share]);
    }
    console.grid(&top)
}

fn note_live(console: &mut Console, tag: &Tag) {
    match tag.live_log_index {
        Some(index) => console.note(&format!(
            "live: includes all rows up to index {index}; the statistics are from its last run"
        )),
        None if tag.live => console.note(&never_run(tag)),
        None => {}
    }
    if let Some(now) = tag.live_now_unix_us {
        console.note(&format!("its now() is {}", print_timestamp(now)));
    }
}

fn staleness(tag: &Tag) -> Option<String> {
    let stale = tag.stale.as_ref().filter(|_| tag.newest.is_some())?;
    let cause = match stale.cause.as_str() {
        "data" => "its rows or people have changed since its last run",
        "definition" => {
            "its definition, or a segment or list in it, has changed since its last run"
        }
        "input" => "a tag that it reads has newer values or is stale",
        "date" => "it depends on the date and last ran on an earlier day",
        _ => "a run is in progress",
    };
    let state = if stale.refreshing {
        "being refreshed"
    } else {
        "stale"
    };
    Some(format!("{state}: {cause}"))
}

fn never_run(tag: &Tag) -> String {
    match tag.live {
        true => format!(
            "this tag becomes live after its first run, which starts automatically; if that \
             fails, `tagma tag run {}` shows the error",
            tag.name
        ),
        false => format!("never run: run it with `tagma tag run {}`", tag.name),
    }
}

/// When it runs, and what was left out.
fn schedule(tag: &Tag) -> String {
    let zone = match tag.timezone.as_str() {
        "" => "the cluster's time zone",
        zone => zone,
    };
    let next = tag.next_due_unix_us.map(print_timestamp);
    let next = next.map_or(String::new(), |next| format!(", next at {next}"));
    let missed = match tag.missed {
        0 => String::new(),
        missed => format!("; {missed} scheduled runs were missed before the last one"),
    };
    format!("schedule: {} in {zone}{next}{missed}", tag.schedule)
}

/// What a version was computed from.
fn inputs(version: &Version) -> String {
    let tables = version.input_tables.iter().map(ToString::to_string);
    let tags = version.input_tags.iter().map(|input| match input.version {
        0 => format!("tag {}", input.tag),
        number => format!("tag {} version {number}", input.tag),
    });
    let inputs: Vec<String> = tables.chain(tags).collect();
    let index = version.source_log_index;
    format!("computed from {} at index {index}", inputs.join(", "))
}

fn rules(tag: &Tag) -> Grid {
    let mut grid = Grid::new(&["rule", "value", "when"]);
    for (number, rule) in (1..).zip(&tag.rules) {
        let number: u32 = number;
        grid.row([
            number.to_string(),
            rule.value.clone(),
            rule.condition.clone(),
        ]);
    }
    grid
}

/// The level in effect.
fn sensitivity(tag: &Tag) -> String {
    let mut text = match tag.inherited_sensitivity.as_str() {
        "" => tag.sensitivity.clone(),
        inherited => format!("{inherited} (inherited)"),
    };
    if tag.identifying {
        text.push_str(", needs reveal");
    }
    text
}

fn definition(tag: &Tag) -> Grid {
    let mut grid = Grid::new(&[
        "tag",
        "kind",
        "level",
        "category",
        "owner",
        "sensitivity",
        "description",
    ]);
    grid.row([
        tag.name.clone(),
        tag.kind.clone(),
        tag.level.clone(),
        tag.category.clone(),
        tag.owner.clone(),
        sensitivity(tag),
        tag.description.clone(),
    ]);
    grid
}
