//! `tagma retention`.

use clap::ValueEnum;
use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_core::{
    schema::Name,
    segment::{Expr, Rows, Scalar},
};
use tagma_proto::{
    convert::segment::expr_to_wire,
    pb::{
        insight::v1::{Audience, Cohort, RetentionRequest, RetentionResponse},
        segment::v1::DateUnit,
    },
};

use super::{
    answer::share,
    rows::{parse_table, rows_where},
    sheet::moment,
};
use crate::{
    args::ReadAtArgs,
    commands::tag::versions::percent,
    console::Console,
    output::{Grid, Instant},
};

/// Show how many people come back after they did something
///
///     tagma retention --table events --first "event = 'register'" --again "event = 'open'"
///     tagma retention --table orders --by month --periods 6 --in "city = '上海'"
///
/// Each line is a cohort: the people who did it in that day, week or month. Beside it stands how
/// many of them came back in the same period (0), in the next one (1), and so on. The last period
/// is still running.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct RetentionArgs {
    /// The table whose rows say what people do; it has a time
    #[arg(long, value_parser = parse_table)]
    table: Name,
    /// What people do first, as a condition on a row [default: any row]
    #[arg(long, value_name = "CONDITION")]
    first: Option<String>,
    /// What counts as coming back [default: the same]
    #[arg(long, value_name = "CONDITION")]
    again: Option<String>,
    /// Length of a period
    #[arg(long, value_enum, default_value_t = Period::Week)]
    by: Period,
    /// How many periods, the last one being the present one: 2 to 31
    #[arg(long, value_name = "N", default_value_t = 8)]
    periods: u32,
    /// Only the people of this expression [default: everybody]
    #[arg(long = "in", value_name = "EXPR")]
    audience: Option<String>,
    #[command(flatten)]
    at: ReadAtArgs,
}

/// Of the local calendar.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Period {
    Day,
    /// From Monday
    Week,
    Month,
}

#[derive(Debug, Serialize)]
struct Answer {
    population: u64,
    cohorts: Vec<CohortAnswer>,
    index: u64,
    as_of: Instant,
    elapsed_ms: f64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Debug, Serialize)]
struct CohortAnswer {
    /// The first day of the period.
    day: String,
    count: u64,
    /// In the same period, the next one, and so on.
    returned: Vec<u64>,
    shares: Vec<Option<f64>>,
    /// The cohort, and who came back in this period, as expressions.
    segment: String,
    again: String,
}

pub(crate) async fn run(
    args: &RetentionArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let rows = |what: &str, text: &str| rows_where(what, &args.table, text).map(did);
    let again = args.again.as_ref();
    let request = RetentionRequest {
        first: Some(rows("--first", args.first.as_deref().unwrap_or_default())?),
        again: again.map(|again| rows("--again", again)).transpose()?,
        audience: args.audience.clone().map(|expr| Audience {
            expression: Some(expr.into()),
        }),
        period: match args.by {
            Period::Day => DateUnit::Day,
            Period::Week => DateUnit::Week,
            Period::Month => DateUnit::Month,
        }
        .into(),
        periods: args.periods,
        at: Some(args.at.resolve(connection).await?),
    };
    let came = connection.retention(request).await?;
    if console.json(&answer(&came))? {
        return Ok(());
    }
    for warning in &came.warnings {
        console.note(&format!("warning: {warning}"));
    }
    console.grid(&triangle(&came.cohorts, args.again.is_some()))?;
    let moment = moment(came.log_index, came.as_of_unix_us, came.elapsed_us);
    console.note(&format!(
        "the last period of each line is still running; {moment}"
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

fn answer(came: &RetentionResponse) -> Answer {
    let cohorts = came.cohorts.iter().map(|cohort| CohortAnswer {
        day: cohort.day.clone(),
        count: cohort.count,
        returned: cohort.returned.clone(),
        shares: cohort
            .returned
            .iter()
            .map(|back| share(*back, cohort.count))
            .collect(),
        segment: cohort.segment.clone(),
        again: cohort.again.clone(),
    });
    Answer {
        population: came.population,
        cohorts: cohorts.collect(),
        index: came.log_index,
        as_of: Instant::new(came.as_of_unix_us),
        elapsed_ms: came.elapsed_us as f64 / 1_000.0,
        warnings: came.warnings.clone(),
    }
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
