//! `tagma demo generate`: the demo's world as files.

use std::path::PathBuf;

use tagma_client::{Failure, Progress, thousands};
use tagma_core::time::parse_date;
use tagma_demo::{FileFormat, Settings, Summary, generate};

use crate::{console::Console, output::Bar, output::Grid};

/// Generate the demo data set: a chain of clinics with five noisy sources and ground truth
///
///     tagma demo generate --out clinic
///     tagma demo generate --out clinic --people 2000000 --format parquet
///
/// The same --people, --seed, --today and --format produce identical files on every machine.
/// `truth/` maps each record to its real person; do not load its files.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct GenerateArgs {
    /// Output directory, which must be empty or not exist
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Number of people
    #[arg(
        long,
        value_name = "N",
        default_value_t = 200_000,
        value_parser = clap::value_parser!(u32).range(1..=20_000_000)
    )]
    people: u32,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Current date of the data set; the data ends on the day before
    #[arg(long, value_name = "DATE", default_value = "2026-07-01", value_parser = day)]
    today: i32,
    /// File format of the sources
    #[arg(long, value_enum, default_value = "csv")]
    format: FormatFlag,
    /// Replace an existing data set in the output directory
    #[arg(long)]
    force: bool,
}

/// The values of `--format`.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum FormatFlag {
    Csv,
    Parquet,
}

impl From<FormatFlag> for FileFormat {
    fn from(flag: FormatFlag) -> Self {
        match flag {
            FormatFlag::Csv => Self::Csv,
            FormatFlag::Parquet => Self::Parquet,
        }
    }
}

/// 2024-01-01: three years before it, every shop was open.
const FIRST_DAY: i32 = 19_723;
/// 2100-12-31.
const LAST_DAY: i32 = 47_846;

fn day(text: &str) -> Result<i32, String> {
    let day = parse_date(text).map_err(|error| error.to_string())?;
    if (FIRST_DAY..=LAST_DAY).contains(&day) {
        return Ok(day);
    }
    Err("the date must be between 2024-01-01 and 2100-12-31".to_owned())
}

pub(crate) async fn run(args: &GenerateArgs, console: &mut Console) -> Result<(), Failure> {
    let settings = Settings {
        people: args.people,
        seed: args.seed,
        today: args.today,
        dataset: tagma_demo::Dataset::Reference,
    };
    let bar = Bar::rows(console.shows_progress(), settings.people.into(), "people");
    let summary = generate(
        settings,
        args.format.into(),
        &args.out,
        args.force,
        &Progress::new(bar),
    )
    .await?;
    if console.json(&summary)? {
        return Ok(());
    }
    tell(console, &summary)
}

fn tell(console: &mut Console, summary: &Summary) -> Result<(), Failure> {
    let mut grid = Grid::new(&["table", "rows"]);
    for (table, rows) in &summary.world.rows {
        grid.row([(*table).to_owned(), thousands(*rows)]);
    }
    console.grid(&grid)?;
    let world = &summary.world;
    let noise = &world.noise;
    for (what, share) in [
        ("people in one source only", noise.single_source_people),
        ("shared phones", noise.shared_phones),
        (
            "mistyped identifiers among those entered by hand",
            noise.mistyped_identifiers,
        ),
        ("devices that changed owner", noise.handed_on_devices),
        ("masked phones", noise.masked_phones),
        ("appointments corrected later", noise.corrected_appointments),
    ] {
        let (count, of) = (thousands(share.count), thousands(share.of));
        console.note(&format!("{what}: {count} of {of}"));
    }
    let (decidable, people) = (
        thousands(world.people.decidable),
        thousands(world.people.all),
    );
    console.note(&format!("decidable people: {decidable} of {people}"));
    console.note(&format!(
        "{} rows in {} files, {:.1} s ({} rows/s)",
        thousands(summary.rows),
        thousands(summary.files),
        summary.seconds,
        thousands((summary.rows as f64 / summary.seconds.max(1e-3)) as u64)
    ));
    Ok(())
}
