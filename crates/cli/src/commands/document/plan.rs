//! `tagma plan`: what documents would change, and whom, before anything does.

use std::{collections::BTreeMap, io::Write, path::PathBuf};

use tagma_client::{Connection, Failure, thousands};
use tagma_load::export::{Existing, NewFile};
use tagma_proto::pb::catalog::v1::{PlanRequest, PlanResponse, PlannedChange, SegmentEffect};

use super::{
    plan_file::PlanFile,
    plan_response::{self, Answer, ChangeAnswer, PeopleAnswer, ReaderAnswer, SegmentAnswer},
    source_files,
};
use crate::{
    console::Console,
    output::{Grid, Instant},
};

/// Preview the changes that YAML documents would make and the people they would affect
///
/// Shows each new or changed document key by key, with the definitions that depend on it directly
/// or indirectly. For each segment that changes, or depends on a changed definition, it shows the
/// size before and after and how many people would enter and leave. Rule tags and column tags are
/// evaluated with the values that their next run would produce. If identifier rules change, it
/// shows how many people `tagma identity re-resolve` would merge and split. For a changed business
/// event or metric, it shows the totals before and after.
///
///     tagma plan -f definitions/
///     tagma plan -f definitions/ --out change.json && tagma apply --plan change.json
///     tagma plan -f definitions/ --prune     # also show what would be deleted
///
/// `tagma apply --plan` applies exactly what was shown, and fails if definitions have changed in
/// the meantime.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct PlanArgs {
    /// YAML files and directories
    #[arg(short, long = "file", value_name = "DIR|FILE", required = true, num_args = 1..)]
    files: Vec<PathBuf>,
    /// Treat the documents as the complete set: plan to delete the tags, segments, templates,
    /// views, connectors, scheduled exports (with their files), channels, campaigns and saved
    /// messages that they do not define, unless they were made in the console.
    /// Rejected if a remaining definition depends on one of these
    #[arg(long)]
    prune: bool,
    /// Save the plan to a file for `tagma apply --plan`
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Number of example people to show who would enter or leave each segment, or be merged or
    /// split
    #[arg(long, value_name = "N", default_value_t = 5,
          value_parser = clap::value_parser!(u32).range(0..=100))]
    sample: u32,
    /// Number of tag values to show that best distinguish the people who would enter or leave a
    /// segment from the whole population
    #[arg(long, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u32).range(0..=100))]
    values: u32,
}

pub(crate) async fn run(
    args: &PlanArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let files = source_files::read(&args.files)?;
    let request = PlanRequest {
        files: files.clone(),
        keep_identifier_types: false,
        segments: Vec::new(),
        edits: Vec::new(),
        delete_tags: Vec::new(),
        sample: args.sample,
        values: args.values,
        prune: args.prune,
    };
    let planned = connection.plan(request).await?;
    if let Some(path) = &args.out {
        let plan = PlanFile::new(planned.definitions_index, &files, args.prune);
        let mut file = NewFile::create(path, Existing::REPLACED)?;
        file.write_all(plan.to_json()?.as_bytes())
            .map_err(|error| Failure::file("cannot write", path, &error))?;
        file.publish()?;
    }
    let answer = answer(planned);
    if console.json(&answer)? {
        return Ok(());
    }
    show(&answer, console)?;
    if let Some(path) = &args.out {
        let path = path.display();
        console.note(&format!("to apply this plan: tagma apply --plan {path}"));
    }
    Ok(())
}

pub(super) fn answer(planned: PlanResponse) -> Answer {
    let breaking = breaking(&planned.changes, &planned.segments);
    let warnings = [
        breaking.clone(),
        planned.warnings,
        failing(&planned.changes, &planned.segments),
        consequences(&planned.changes),
        empty(&planned.segments).into_iter().collect(),
        runs(&planned.segments),
    ];
    Answer {
        breaking,
        warnings: warnings.concat(),
        people: planned
            .people
            .map(|effect| plan_response::people(effect, planned.population)),
        deliveries: planned.deliveries.into_iter().map(Into::into).collect(),
        metrics: planned.metrics.into_iter().map(Into::into).collect(),
        population: planned.population,
        definitions_index: planned.definitions_index,
        index: planned.log_index,
        as_of: Instant::new(planned.as_of_unix_us),
        changes: planned
            .changes
            .into_iter()
            .map(plan_response::change)
            .collect(),
        segments: planned
            .segments
            .into_iter()
            .map(plan_response::segment)
            .collect(),
    }
}

/// Readers of a definition that a terminal shows.
const READERS_SHOWN: usize = 8;

/// What becomes of a definition that is new.
const ADDED: &str = "added";

/// What becomes of a definition that is deleted.
const REMOVED: &str = "removed";

/// Keys of a tag that its values come from.
const ORIGINS: [&str; 5] = ["sql", "dialect", "source", "rules", "timezone"];

/// What changes do not do by themselves. Tags are told together: a new folder has dozens.
fn consequences(changes: &[PlannedChange]) -> Vec<String> {
    let named = |document: &str, is_meant: fn(&PlannedChange) -> bool| {
        let found = changes
            .iter()
            .filter(|planned| planned.document == document);
        let found = found.filter(|planned| is_meant(planned));
        found.map(|planned| planned.name.as_str()).collect()
    };
    let new: Vec<&str> = named("tag", |planned| planned.change == ADDED);
    let other: Vec<&str> = named("tag", |planned| {
        let keys = planned.keys.iter();
        keys.map(|key| key.key.as_str())
            .any(|key| ORIGINS.contains(&key))
    });
    let rules: Vec<&str> = named("identifier", |planned| {
        // A new hashed form applies to existing people by itself.
        planned.change == "changed" && planned.keys.iter().all(|key| key.key != "hash_of")
    });
    let unrun = |tags: &[&str], [one, several]: [&str; 2]| match tags {
        [] => None,
        [tag] => Some(format!(
            "tag `{tag}` {one} until it is run: tagma tag run {tag}"
        )),
        _ => Some(format!(
            "{} tags {several} until they are run: tagma tag run {}",
            tags.len(),
            tags.join(" ")
        )),
    };
    let told = [
        unrun(&new, ["has no values", "have no values"]),
        unrun(&other, ["keeps its values", "keep their values"]),
    ];
    let rules = rules.into_iter().map(changed_rules_warning);
    told.into_iter().flatten().chain(rules).collect()
}

/// The warning about a changed identifier type.
pub(super) fn changed_rules_warning(name: &str) -> String {
    format!(
        "identifier type `{name}`: the new rules apply only to new records; existing people are \
         unchanged until you run `tagma identity re-resolve`"
    )
}

/// What somebody would miss: definitions that are gone, segments that have no answer any more, and
/// those that lose everybody.
fn breaking(changes: &[PlannedChange], effects: &[SegmentEffect]) -> Vec<String> {
    let gone = changes.iter().filter(|planned| planned.change == REMOVED);
    let is_gone = |effect: &&SegmentEffect| {
        let mut gone = gone.clone();
        gone.any(|planned| planned.document == "segment" && planned.name == effect.name)
    };
    let told = gone.clone().map(|planned| {
        let (document, name) = (&planned.document, &planned.name);
        format!("{document} `{name}` would be deleted: requests that refer to it will fail")
    });
    let staying = effects.iter().filter(|effect| !is_gone(effect));
    let broken = staying.filter_map(|effect| {
        let name = &effect.name;
        if !effect.problem.is_empty() {
            let is_known = !is_new(changes, name);
            return is_known.then(|| format!("segment `{name}`: {}", effect.problem));
        }
        let before = effect.before.filter(|before| *before > 0)?;
        let before = thousands(before);
        is_empty(effect)
            .then(|| format!("segment `{name}` would be empty: it currently has {before} people"))
    });
    told.chain(broken).collect()
}

/// New segments that would have no answer: nobody misses them, and they are of no use.
fn failing(changes: &[PlannedChange], effects: &[SegmentEffect]) -> Vec<String> {
    let failing = effects.iter().filter(|effect| !effect.problem.is_empty());
    let new = failing.filter(|effect| is_new(changes, &effect.name));
    let told = new.map(|effect| {
        let (name, problem) = (&effect.name, &effect.problem);
        format!("new segment `{name}` cannot be computed: {problem}")
    });
    told.collect()
}

fn is_new(changes: &[PlannedChange], segment: &str) -> bool {
    let mut added = changes.iter().filter(|planned| planned.change == ADDED);
    added.any(|planned| planned.document == "segment" && planned.name == segment)
}

/// Segments that have nobody, and would have nobody.
fn empty(effects: &[SegmentEffect]) -> Option<String> {
    let effects = effects
        .iter()
        .filter(|effect| effect.before.unwrap_or(0) == 0);
    let names = effects.filter(|effect| is_empty(effect));
    let names: Vec<String> = names.map(|effect| format!("`{}`", effect.name)).collect();
    (!names.is_empty()).then(|| format!("these segments would be empty: {}", names.join(", ")))
}

/// Whether it is known that nobody would be in a segment.
fn is_empty(effect: &SegmentEffect) -> bool {
    effect.problem.is_empty() && effect.unknown_tags.is_empty() && effect.after == 0
}

/// What runs of tags have to do with sizes; segments that wait for the same tags are told together.
fn runs(effects: &[SegmentEffect]) -> Vec<String> {
    let mut known: BTreeMap<&[String], Vec<String>> = BTreeMap::new();
    let mut unknown: BTreeMap<&[String], Vec<String>> = BTreeMap::new();
    for effect in effects.iter().filter(|effect| effect.problem.is_empty()) {
        let (tags, segments) = match effect.unknown_tags.as_slice() {
            [] => (effect.awaited_tags.as_slice(), &mut known),
            tags => (tags, &mut unknown),
        };
        if !tags.is_empty() {
            let name = format!("`{}`", effect.name);
            segments.entry(tags).or_default().push(name);
        }
    }
    let known = known.into_iter().map(|(tags, segments)| {
        let (tags, segments) = (tags.join(", "), segments.join(", "));
        format!("the sizes shown for {segments} apply after the next run of {tags}")
    });
    let unknown = unknown.into_iter().map(|(tags, segments)| {
        let (tags, segments) = (tags.join(", "), segments.join(", "));
        format!("the members of {segments} are unknown until the next run of {tags}")
    });
    known.chain(unknown).collect()
}

pub(super) fn show(answer: &Answer, console: &mut Console) -> Result<(), Failure> {
    let differing = answer
        .changes
        .iter()
        .filter(|change| change.change != "unchanged");
    for change in differing.clone() {
        for line in lines(change) {
            console.line(&line)?;
        }
    }
    let differing = differing.count();
    if !answer.metrics.is_empty() {
        let mut grid = Grid::new(&["metric", "total now", "then"]);
        let cell = |value: Option<&str>| value.unwrap_or("-").to_owned();
        for metric in &answer.metrics {
            grid.row([
                metric.name.clone(),
                cell(metric.before.as_deref()),
                cell(metric.after.as_deref()),
            ]);
        }
        console.grid(&grid)?;
    }
    if !answer.segments.is_empty() {
        let heading = ["segment", "people now", "then", "enter", "leave"];
        let mut grid = Grid::new(&heading);
        for segment in &answer.segments {
            let none = if segment.problem.is_some() { "?" } else { "-" };
            let before = segment.before.map_or(none.to_owned(), |n| n.to_string());
            let counts = [segment.after, segment.entered, segment.left].map(|n| n.to_string());
            let is_known = segment.problem.is_none() && segment.unknown_tags.is_empty();
            let [after, entered, left] = match is_known {
                true => counts,
                false => ["?"; 3].map(str::to_owned),
            };
            grid.row([segment.name.clone(), before, after, entered, left]);
        }
        console.grid(&grid)?;
    }
    // Into a new one everybody comes.
    let known = answer.segments.iter();
    let known = known.filter(|segment| segment.before.is_some());
    for line in known.flat_map(moved_lines) {
        console.line(&line)?;
    }
    if let Some(people) = &answer.people {
        for line in people_lines(people) {
            console.line(&line)?;
        }
    }
    for delivery in &answer.deliveries {
        console.line(&delivery.line())?;
    }
    for warning in &answer.warnings {
        let sign = match answer.breaking.contains(warning) {
            true => "breaking",
            false => "note",
        };
        console.note(&format!("{sign}: {warning}"));
    }
    console.note(&format!(
        "{differing} of {} definitions differ; sizes at index {} as of {}, of {} people",
        answer.changes.len(),
        answer.index,
        answer.as_of.0,
        thousands(answer.population),
    ));
    Ok(())
}

/// Who enters a segment and who leaves it: what sets them apart, and some of them.
fn moved_lines(segment: &SegmentAnswer) -> Vec<String> {
    let sides = [
        ("enter", &segment.entered_values, &segment.entered_sample),
        ("leave", &segment.left_values, &segment.left_sample),
    ];
    let mut lines = Vec::new();
    for (what, values, people) in sides {
        let values = values.iter().map(|value| {
            let tgi = value.tgi.unwrap_or_default();
            format!("{} {} (TGI {tgi:.0})", value.tag, value.group.value)
        });
        let values: Vec<String> = values.collect();
        let people: Vec<String> = people.iter().map(|p| format!("oneid:{p}")).collect();
        let told = [values.join(", "), people.join(" ")];
        for told in told.iter().filter(|told| !told.is_empty()) {
            lines.push(format!("{} {what}: {told}", segment.name));
        }
    }
    lines
}

/// What re-resolving would do, with those who are named.
fn people_lines(people: &PeopleAnswer) -> Vec<String> {
    let mut lines = vec![format!(
        "people after re-resolution: {} merged into others, {} split, {} created by splits, {} \
         unchanged",
        thousands(people.merged),
        thousands(people.split),
        thousands(people.created),
        thousands(people.unchanged),
    )];
    if people.kept > 0 {
        lines.push(format!(
            "    {} have too many rows to be merged or split and would remain unchanged",
            thousands(people.kept)
        ));
    }
    let merged = people.merged_sample.iter();
    lines.extend(merged.map(|one| format!("    oneid:{} into oneid:{}", one.oneid, one.survivor)));
    let split = people.split_sample.iter();
    lines.extend(split.map(|one| format!("    oneid:{} into {} people", one.oneid, one.people)));
    lines
}

/// A change as people read it: `+` what is new, `-` what is deleted, `~` what differs, with the
/// keys that do.
fn lines(change: &ChangeAnswer) -> Vec<String> {
    let sign = match change.change.as_str() {
        ADDED => '+',
        REMOVED => '-',
        _ => '~',
    };
    let read = read_by(&change.readers);
    let mut lines = vec![format!("{sign} {} {}{read}", change.document, change.name)];
    for key in &change.keys {
        lines.push(format!("    {}:", key.key));
        let (gone, new) = differing_lines(
            key.before.as_deref().unwrap_or_default(),
            key.after.as_deref().unwrap_or_default(),
        );
        lines.extend(gone.iter().map(|line| format!("      - {line}")));
        lines.extend(new.iter().map(|line| format!("      + {line}")));
    }
    lines
}

/// Who reads a definition; of many the first.
fn read_by(readers: &[ReaderAnswer]) -> String {
    let shown = readers.iter().take(READERS_SHOWN);
    let shown: Vec<String> = shown
        .map(|r| format!("{} {}", r.document, r.name))
        .collect();
    match readers.len() {
        0 => String::new(),
        1..=READERS_SHOWN => format!(", used by {}", shown.join(", ")),
        all => format!(
            ", used by {} and {} more",
            shown.join(", "),
            all - READERS_SHOWN
        ),
    }
}

/// The lines of two texts without those that both begin and end with.
fn differing_lines<'a>(before: &'a str, after: &'a str) -> (Vec<&'a str>, Vec<&'a str>) {
    let (before, after): (Vec<&str>, Vec<&str>) =
        (before.lines().collect(), after.lines().collect());
    let same = |a: &mut dyn Iterator<Item = &&str>, b: &mut dyn Iterator<Item = &&str>| {
        a.zip(b).take_while(|(a, b)| a == b).count()
    };
    let start = same(&mut before.iter(), &mut after.iter());
    let (before, after) = (&before[start..], &after[start..]);
    let end = same(&mut before.iter().rev(), &mut after.iter().rev());
    (
        before[..before.len() - end].to_vec(),
        after[..after.len() - end].to_vec(),
    )
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::{
        catalog::v1::KeyChange,
        insight::v1::{Group, ValueTgi, group::Values},
    };

    use super::*;

    #[test]
    fn who_enters_is_told_by_values_and_by_name() {
        let value = ValueTgi {
            tag: "city".to_owned(),
            group: Some(Group {
                values: Some(Values::Value("上海".to_owned())),
            }),
            tgi: Some(149.6),
            ..ValueTgi::default()
        };
        let effect = SegmentEffect {
            name: "vip".to_owned(),
            entered_values: vec![value],
            entered_sample: vec![7, 9],
            left_sample: vec![8],
            ..SegmentEffect::default()
        };
        let expected = [
            "vip enter: city 上海 (TGI 150)",
            "vip enter: oneid:7 oneid:9",
            "vip leave: oneid:8",
        ];
        assert_eq!(moved_lines(&plan_response::segment(effect)), expected);
    }

    #[test]
    fn only_lines_that_differ_are_shown() {
        let before = "SELECT oneid, count(*) AS value\nFROM orders\nWHERE paid\nGROUP BY oneid";
        let after = "SELECT oneid, count(*) AS value\nFROM orders\nWHERE paid\n  AND NOT test\n\
                     GROUP BY oneid";
        assert_eq!(
            differing_lines(before, after),
            (vec![], vec!["  AND NOT test"])
        );
        assert_eq!(differing_lines("a\na", "a"), (vec!["a"], vec![]));
        assert_eq!(differing_lines("", "a"), (vec![], vec!["a"]));
    }

    #[test]
    fn a_segment_that_loses_everybody_is_warned_of() {
        let effect = |name: &str, before, after| SegmentEffect {
            name: name.to_owned(),
            before,
            after,
            ..SegmentEffect::default()
        };
        let effects = [
            effect("vip", Some(12_000), 0),
            effect("a", None, 0),
            effect("b", Some(3), 1),
            effect("c", Some(0), 0),
        ];
        let vip = "segment `vip` would be empty: it currently has 12,000 people";
        assert_eq!(breaking(&[], &effects), [vip]);
        let nobody = "these segments would be empty: `a`, `c`";
        assert_eq!(empty(&effects).as_deref(), Some(nobody));
    }

    #[test]
    fn a_new_segment_that_cannot_be_computed_breaks_nothing() {
        let effect = |name: &str| SegmentEffect {
            name: name.to_owned(),
            problem: "a number is too large".to_owned(),
            ..SegmentEffect::default()
        };
        let change = |name: &str, change: &str| PlannedChange {
            document: "segment".to_owned(),
            name: name.to_owned(),
            change: change.to_owned(),
            ..PlannedChange::default()
        };
        let changes = [change("new", ADDED), change("vip", "changed")];
        let effects = [effect("new"), effect("vip")];
        let vip = "segment `vip`: a number is too large";
        assert_eq!(breaking(&changes, &effects), [vip]);
        let new = "new segment `new` cannot be computed: a number is too large";
        assert_eq!(failing(&changes, &effects), [new]);
    }

    #[test]
    fn what_would_be_deleted_is_breaking_and_told_once() {
        let gone = PlannedChange {
            document: "segment".to_owned(),
            name: "old".to_owned(),
            change: REMOVED.to_owned(),
            ..PlannedChange::default()
        };
        let effect = SegmentEffect {
            name: "old".to_owned(),
            before: Some(7),
            left: 7,
            ..SegmentEffect::default()
        };
        let told = "segment `old` would be deleted: requests that refer to it will fail";
        assert_eq!(breaking(std::slice::from_ref(&gone), &[effect]), [told]);
        assert_eq!(lines(&plan_response::change(gone)), ["- segment old"]);
    }

    #[test]
    fn segments_that_wait_for_the_same_run_are_told_together() {
        let effect = |name: &str, awaited: &[&str], unknown: &[&str]| SegmentEffect {
            name: name.to_owned(),
            awaited_tags: awaited.iter().map(|tag| (*tag).to_owned()).collect(),
            unknown_tags: unknown.iter().map(|tag| (*tag).to_owned()).collect(),
            ..SegmentEffect::default()
        };
        let effects = [
            effect("a", &["stage"], &[]),
            effect("b", &["stage"], &["spent"]),
            effect("c", &["stage"], &[]),
            effect("d", &[], &[]),
        ];
        let expected = [
            "the sizes shown for `a`, `c` apply after the next run of stage",
            "the members of `b` are unknown until the next run of spent",
        ];
        assert_eq!(runs(&effects), expected);
        let nobody = "these segments would be empty: `a`, `c`, `d`";
        assert_eq!(
            empty(&effects).as_deref(),
            Some(nobody),
            "of `b` nothing is known"
        );
    }

    #[test]
    fn tags_that_have_to_be_run_are_told_with_the_command() {
        let change = |name: &str, change: &str, keys: &[&str]| PlannedChange {
            document: "tag".to_owned(),
            name: name.to_owned(),
            change: change.to_owned(),
            keys: keys
                .iter()
                .map(|key| KeyChange {
                    key: (*key).to_owned(),
                    ..KeyChange::default()
                })
                .collect(),
            ..PlannedChange::default()
        };
        assert_eq!(
            consequences(&[change("a", "added", &[]), change("b", "added", &[])]),
            ["2 tags have no values until they are run: tagma tag run a b"]
        );
        for key in ORIGINS {
            let told = consequences(&[
                change("a", "changed", &["owner", key]),
                change("b", "changed", &["owner"]),
            ]);
            let expected = "tag `a` keeps its values until it is run: tagma tag run a";
            assert_eq!(told, [expected], "{key}");
        }
    }
}
