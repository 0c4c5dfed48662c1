//! `tagma tag health`.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_core::ErrorKind;
use tagma_proto::pb::tag::v1::{
    CheckHealthRequest, ListHealthRequest, ListHealthResponse, TagHealth,
};

use crate::{
    console::Console,
    output::{Grid, quantity},
};

/// Show the quality score and usage of tags, lowest score first
///
///     tagma tag health                     # all tags
///     tagma tag health recency             # reasons, advice and history
///     tagma tag health --unused
///     tagma tag health --duplicates
///     tagma tag health --fail-under 60     # for CI
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct HealthArgs {
    /// Tags to show in detail; a table of all tags if omitted
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Only tags of this owner
    #[arg(long)]
    owner: Option<String>,
    /// Only tags that nothing reads and that were not queried in 30 days
    #[arg(long)]
    unused: bool,
    /// Only tags that have almost the same values as another tag
    #[arg(long)]
    duplicates: bool,
    /// Exit with code 1 if a shown tag has a lower score
    #[arg(long, value_name = "SCORE", value_parser = clap::value_parser!(u32).range(..=100))]
    fail_under: Option<u32>,
    /// Also store today's scores and send due alerts now, instead of in the background
    #[arg(long)]
    check: bool,
}

pub(crate) async fn run(
    args: &HealthArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let ListHealthResponse {
        mut tags,
        unmeasured_tags,
        counted_since,
    } = measured(&args.names, connection).await?;
    let mut problems = Vec::new();
    if args.check {
        let failures = connection
            .check_health(CheckHealthRequest {})
            .await?
            .alert_failures;
        problems.extend(
            failures
                .iter()
                .map(|why| format!("an alert was not sent: {why}")),
        );
    }
    tags.retain(|tag| args.owner.as_ref().is_none_or(|owner| *owner == tag.owner));
    tags.retain(|tag| tag.unused || !args.unused);
    tags.retain(|tag| !tag.duplicates.is_empty() || !args.duplicates);
    tags.sort_by_key(|tag| tag.score);
    let answer = json!({
        "tags": Vec::from_iter(tags.iter().map(to_json)),
        "unmeasured_tags": unmeasured_tags,
        "counted_since": counted_since,
    });
    if !console.json(&answer)? {
        console.grid(&overview(&tags))?;
        for tag in tags.iter().filter(|_| !args.names.is_empty()) {
            print_details(tag, console)?;
        }
        console.note(&format!(
            "queries are those of the last 30 days; counting began on {counted_since}"
        ));
    }
    if unmeasured_tags > 0 {
        let message = format!(
            "{} could not be measured, so findings may be missing: see `tagma cluster status`",
            quantity(u64::from(unmeasured_tags), "tag", "tags")
        );
        return Err(Failure::local(ErrorKind::Unavailable, message));
    }
    let minimum = args.fail_under.unwrap_or(0);
    let low = Vec::from_iter(
        tags.iter()
            .filter(|tag| tag.score < minimum)
            .map(|tag| tag.name.as_str()),
    );
    if !low.is_empty() {
        problems.push(format!(
            "these tags score less than {minimum}: {}",
            low.join(", ")
        ));
    }
    if problems.is_empty() {
        Ok(())
    } else {
        Err(Failure::invalid(problems.join("\n")))
    }
}

/// Repeats the call while the leader makes progress with measuring.
async fn measured(
    names: &[String],
    connection: &Connection,
) -> Result<ListHealthResponse, Failure> {
    let mut unmeasured = u32::MAX;
    loop {
        let response = connection
            .list_health(ListHealthRequest {
                names: names.to_vec(),
            })
            .await?;
        if !(1..unmeasured).contains(&response.unmeasured_tags) {
            return Ok(response);
        }
        unmeasured = response.unmeasured_tags;
    }
}

fn overview(tags: &[TagHealth]) -> Grid {
    let mut grid = Grid::new(&[
        "tag", "score", "findings", "owner", "queries", "readers", "overlaps",
    ]);
    for tag in tags {
        let reasons = tag.findings.iter().map(|finding| finding.reason.as_str());
        let overlaps = tag
            .duplicates
            .iter()
            .map(|other| format!("{} {:.1}%", other.name, other.overlap * 100.0));
        grid.row([
            tag.name.clone(),
            tag.score.to_string(),
            Vec::from_iter(reasons).join(", "),
            tag.owner.clone(),
            tag.queries.to_string(),
            tag.readers.to_string(),
            Vec::from_iter(overlaps).join(", "),
        ]);
    }
    grid
}

fn print_details(tag: &TagHealth, console: &mut Console) -> Result<(), Failure> {
    console.line(&format!("\n{}: {}", tag.name, tag.grade))?;
    for finding in &tag.findings {
        let points = -i64::from(finding.points);
        console.line(&format!(
            "{points:>4}  {}\n      advice: {}",
            finding.message, finding.advice
        ))?;
    }
    let mut grid = Grid::new(&["date", "score", "queries"]);
    for day in tag.history.iter().rev() {
        let score = day.score.map(|score| score.to_string()).unwrap_or_default();
        grid.row([day.date.clone(), score, day.queries.to_string()]);
    }
    console.grid(&grid)
}

fn to_json(tag: &TagHealth) -> Value {
    let findings = tag.findings.iter().map(|one| {
        json!({
            "reason": one.reason,
            "points": one.points,
            "message": one.message,
            "advice": one.advice,
        })
    });
    let duplicates = tag.duplicates.iter().map(|one| {
        json!({"tag": one.name, "overlap": one.overlap, "compared_people": one.compared_people})
    });
    let history = tag.history.iter();
    let history =
        history.map(|day| json!({"date": day.date, "score": day.score, "queries": day.queries}));
    json!({
        "tag": tag.name,
        "owner": Some(&tag.owner).filter(|owner| !owner.is_empty()),
        "score": tag.score,
        "grade": tag.grade,
        "findings": Vec::from_iter(findings),
        "queries": tag.queries,
        "last_queried": Some(&tag.last_queried).filter(|date| !date.is_empty()),
        "readers": tag.readers,
        "unused": tag.unused,
        "duplicates": Vec::from_iter(duplicates),
        "history": Vec::from_iter(history),
    })
}
