//! `tagma retention`.

use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::Name,
    segment::{Expr, Rows, Scalar},
};
use tagma_proto::{
    convert::segment::expr_to_wire,
    pb::insight::v1::{Audience, Cohort, RetentionRequest, RetentionResponse},
};

use super::{
    request::{Period, audience},
    response::share,
    rows::{parse_table, rows_where},
    sheet::moment,
};
use crate::{
    args::{ReadAtArgs, read_of},
    commands::tag::versions::percent,
    console::Console,
    output::{Grid, Instant, json_output},
};

/// Show how many people of each cohort return; `max-age` sets how long data is kept
///
///     tagma retention --table events --first "event = 'register'" --again "event = 'open'"
///     tagma retention --table orders --by month --periods 6 --in "city = '上海'"
///
/// Each row is a cohort: the people who performed the initial action in that day, week or month.
/// The columns show how many of them returned in the same period (0), the next period (1), and so
/// on. The last period is still in progress.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct RetentionArgs {
    /// Table of the actions; it must have a time column
    #[arg(long, value_parser = parse_table)]
    table: Name,
    /// Row condition for the initial action [default: any row]
    #[arg(long, value_name = "CONDITION")]
    first: Option<String>,
    /// Row condition that counts as returning [default: same as --first]
    #[arg(long, value_name = "CONDITION")]
    again: Option<String>,
    /// Length of a period
    #[arg(long, visible_alias = "period", value_enum, default_value_t = Period::Week)]
    by: Period,
    /// First day of a week
    #[arg(long, value_name = "DAY", default_value = "monday")]
    #[arg(value_parser = ["monday", "sunday"])]
    week_start: String,
    /// Number of periods, from 2 to 31, ending with the current one
    #[arg(long, value_name = "N", default_value_t = 8)]
    periods: u32,
    /// Count only people who match this expression [default: all people]
    #[arg(long = "in", value_name = "EXPR")]
    audience: Option<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

json_output! {
    struct Answer from came: RetentionResponse {
        population: u64,
        cohorts: Vec<CohortAnswer>,
        index from log_index: u64,
        as_of from as_of_unix_us: Instant,
        elapsed_ms: f64 = came.elapsed_us as f64 / 1_000.0,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    }

    struct CohortAnswer from cohort: Cohort {
        /// The first day of the period.
        day: String,
        count: u64,
        /// In the same period, the next one, and so on.
        returned: Vec<u64>,
        shares: Vec<Option<f64>> = shares(cohort),
        /// The cohort, and who came back in this period, as expressions.
        segment: String,
        again: String,
    }
}

pub(crate) async fn run(
    args: &RetentionArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let rows = |what: &str, text: &str| rows_where(what, &args.table, text).map(did);
    let again = args.again.as_ref();
    let read = read_of(&args.audience, &[]);
    let request = RetentionRequest {
        first: Some(rows("--first", args.first.as_deref().unwrap_or_default())?),
        again: again.map(|again| rows("--again", again)).transpose()?,
        audience: args.audience.as_deref().map(audience),
        period: args.by.unit().into(),
        periods: args.periods,
        at: Some(args.at.after_refresh(read, connection, console).await?),
        week_start: args.week_start.clone(),
    };
    let came = connection.retention(request).await?;
    if console.json(&Answer::from(&came))? {
        return Ok(());
    }
    console.note_warnings(&came.warnings);
    console.grid(&triangle(&came.cohorts, args.again.is_some()))?;
    let moment = moment(came.log_index, came.as_of_unix_us, came.elapsed_us);
    console.note(&format!(
        "the last period of each cohort is still in progress; {moment}"
    ));
    Ok(())
}

/// The people who have such a row.
fn did(rows: Rows) -> Audience {
    let expr = Expr::Leaf(Scalar::Exists(Box::new(rows)));
    Audience {
        expression: Some(expr_to_wire(&expr).into()),
    }
}

fn shares(cohort: &Cohort) -> Vec<Option<f64>> {
    let returned = cohort.returned.iter();
    returned.map(|back| share(*back, cohort.count)).collect()
}

/// A line for each cohort, a column for each period after its own; its own only where coming back
/// is something else than what people did first.
fn triangle(cohorts: &[Cohort], shows_own: bool) -> Grid {
    let skipped = usize::from(!shows_own);
    let periods = (skipped..cohorts.len()).map(|period| period.to_string());
    let heading = ["from", "people"]
        .map(str::to_owned)
        .into_iter()
        .chain(periods);
    let heading: Vec<String> = heading.collect();
    let mut grid = Grid::new(&heading.iter().map(String::as_str).collect::<Vec<_>>());
    for cohort in cohorts {
        let mut row = vec![cohort.day.clone(), cohort.count.to_string()];
        let returned = cohort.returned.iter().skip(skipped);
        row.extend(returned.map(|back| percent(*back, cohort.count)));
        row.resize(heading.len(), String::new());
        grid.row_of(row);
    }
    grid
}
