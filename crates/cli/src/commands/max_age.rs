//! `tagma max-age`.

use clap::ArgGroup;
use serde_json::{Value, json};
use tagma_client::{Connection, Failure};
use tagma_core::schema::{MaxAge, Name};
use tagma_load::set_max_age;
use tagma_proto::pb::privacy::v1::{GetRetentionRequest, RetentionSettings, SetRetentionRequest};

use crate::{
    console::Console,
    output::{Grid, quantity, text},
};

/// Show or set data retention: how long rows, anonymous people, deliveries and tasks are kept
#[derive(Debug, clap::Subcommand)]
pub(crate) enum MaxAgeVerb {
    /// Show all maximum ages
    Show,
    Table(TableArgs),
    Set(SetArgs),
}

/// Set the maximum age of a table's rows, which is `max_age` in its document
///
///     tagma max-age table page_views 400d --dry-run
///     tagma max-age table page_views 400d --yes
///
/// Older rows disappear from every result, also with --at, and are deleted permanently after the
/// grace period. Until then, a longer limit restores them. A row without a time expires by its
/// arrival. People stay linked as before.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct TableArgs {
    /// Table name
    #[arg(value_parser = Name::new)]
    name: Name,
    /// Maximum age, such as 730d or 12h, or off
    #[arg(value_name = "AGE", value_parser = parse_limit)]
    limit: Limit,
    #[command(flatten)]
    confirmation: Confirmation,
}

/// Set the maximum age of anonymous people, deliveries, tasks or delivery outcomes
///
///     tagma max-age set --anonymous 90d --anonymous-types device_id,cookie --dry-run
///     tagma max-age set --deliveries 400d --tasks 180d --yes
///
/// An age is a number of days, hours or seconds, such as 90d, or off. Other settings stay.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    group = ArgGroup::new("change")
        .required(true)
        .multiple(true)
        .args(["anonymous", "anonymous_types", "deliveries", "tasks", "outcomes", "grace"])
)]
pub(crate) struct SetArgs {
    /// Time without a new row after which an anonymous person is erased
    #[arg(long, value_name = "AGE", value_parser = parse_limit)]
    anonymous: Option<Limit>,
    /// Identifier types, separated by commas; a person who has no others is anonymous
    #[arg(long, value_name = "TYPES", value_delimiter = ',')]
    anonymous_types: Vec<String>,
    /// Maximum age of finished deliveries and campaigns, with their ledgers
    #[arg(long, value_name = "AGE", value_parser = parse_limit)]
    deliveries: Option<Limit>,
    /// Maximum age of closed staff tasks
    #[arg(long, value_name = "AGE", value_parser = parse_limit)]
    tasks: Option<Limit>,
    /// Maximum age of the rows in the table of delivery outcomes
    #[arg(long, value_name = "AGE", value_parser = parse_limit)]
    outcomes: Option<Limit>,
    /// Running time for which deleted tables and expired rows can be restored; initially 1d
    #[arg(long, value_name = "AGE", value_parser = parse_limit)]
    grace: Option<Limit>,
    #[command(flatten)]
    confirmation: Confirmation,
}

#[derive(Debug, clap::Args)]
struct Confirmation {
    /// Confirm a new or shorter limit, which deletes data permanently
    #[arg(long)]
    yes: bool,
    /// Print what would be deleted, and change nothing
    #[arg(long, conflicts_with = "yes")]
    dry_run: bool,
}

/// A maximum age, or none.
#[derive(Debug, Clone, Copy)]
struct Limit(Option<MaxAge>);

fn parse_limit(text: &str) -> Result<Limit, String> {
    let age = (text != "off").then(|| text.parse::<MaxAge>());
    let age = age.transpose().map_err(|error| format!("{error}, or off"));
    age.map(Limit)
}

pub(crate) async fn run(
    verb: &MaxAgeVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    match verb {
        MaxAgeVerb::Show => show(connection, console).await,
        MaxAgeVerb::Table(args) => set_table(args, connection, console).await,
        MaxAgeVerb::Set(args) => set(args, connection, console).await,
    }
}

async fn show(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let current = connection.get_retention(GetRetentionRequest {}).await?;
    let settings = current.settings.unwrap_or_default();
    let mut whole = settings_json(&settings);
    whole["tables"] = Value::from_iter(current.tables.iter().map(|table| {
        json!({"table": table.table, "max_age": text(&table.max_age), "time": text(&table.time)})
    }));
    if console.json(&whole)? {
        return Ok(());
    }
    let mut grid = settings_grid(&settings);
    for table in &current.tables {
        grid.row([
            format!("table {}", table.table),
            age_text(&table.max_age),
            text(&table.time).unwrap_or_else(|| "arrival".to_owned()),
        ]);
    }
    console.grid(&grid)
}

async fn set_table(
    args: &TableArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let (table, Limit(max_age)) = (&args.name, args.limit);
    let Confirmation { yes, dry_run } = args.confirmation;
    let mut change = set_max_age(connection, table, max_age, !yes).await?;
    if !yes && !dry_run && !change.is_shortened {
        change = set_max_age(connection, table, max_age, false).await?;
    }
    console.note_warnings(&change.warnings);
    if change.index.is_none() && !dry_run {
        return Err(unconfirmed());
    }
    console.json(&change)?;
    let kept = max_age.map_or("ever".to_owned(), |age| age.to_string());
    console.note(&match change.index {
        None => format!("table `{table}` was not changed"),
        Some(index) => format!(
            "table `{table}` keeps rows for {kept} from index {index}. Update the table's document \
             if you keep one"
        ),
    });
    if change.is_shortened && change.index.is_some() {
        console.note("`tagma trash list` shows until when a longer limit restores the rows");
    }
    Ok(())
}

async fn set(
    args: &SetArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let current = connection.get_retention(GetRetentionRequest {}).await?;
    let mut settings = current.settings.unwrap_or_default();
    let mut deletes = edit(&mut settings, args);
    let Confirmation { yes, dry_run } = args.confirmation;
    deletes &= !yes;
    let request = SetRetentionRequest {
        settings: Some(settings),
        revision: current.revision,
        dry_run: dry_run || deletes,
    };
    let response = connection.set_retention(request).await?;
    let settings = response.settings.unwrap_or_default();
    let mut whole = settings_json(&settings);
    if (dry_run || deletes) && !settings.anonymous.is_empty() {
        whole["expiring_people"] = response.expiring_people.into();
        let people = quantity(
            response.expiring_people,
            "anonymous person",
            "anonymous people",
        );
        console.note(&format!("{people} would be erased now"));
    }
    if deletes && !dry_run {
        return Err(unconfirmed());
    }
    if !console.json(&whole)? {
        console.grid(&settings_grid(&settings))?;
    }
    if dry_run {
        console.note("nothing was changed");
    }
    Ok(())
}

/// Applies the options to `settings`. Returns whether they then delete more.
fn edit(settings: &mut RetentionSettings, args: &SetArgs) -> bool {
    let mut types = args.anonymous_types.iter();
    let mut deletes = types.any(|name| !settings.anonymous_types.contains(name));
    for (setting, limit) in [
        (&mut settings.anonymous, args.anonymous),
        (&mut settings.deliveries, args.deliveries),
        (&mut settings.tasks, args.tasks),
        (&mut settings.outcomes, args.outcomes),
    ] {
        if let Some(Limit(new)) = limit {
            deletes |= MaxAge::is_shortened(setting.parse().ok(), new);
            *setting = new.map(|age| age.to_string()).unwrap_or_default();
        }
    }
    if let Some(Limit(new)) = args.grace {
        deletes |= new < settings.grace.parse::<MaxAge>().ok();
        settings.grace = new.map_or_else(|| "off".to_owned(), |age| age.to_string());
    }
    if !args.anonymous_types.is_empty() || settings.anonymous.is_empty() {
        settings.anonymous_types.clone_from(&args.anonymous_types);
    }
    deletes
}

fn unconfirmed() -> Failure {
    let message = "this limit deletes data permanently, so nothing was changed: pass --yes";
    Failure::Usage(message.to_owned())
}

fn settings_json(settings: &RetentionSettings) -> Value {
    json!({
        "anonymous": text(&settings.anonymous),
        "anonymous_types": settings.anonymous_types,
        "deliveries": text(&settings.deliveries),
        "tasks": text(&settings.tasks),
        "outcomes": text(&settings.outcomes),
        "grace": text(&settings.grace),
    })
}

fn settings_grid(settings: &RetentionSettings) -> Grid {
    let anonymous = match settings.anonymous_types.as_slice() {
        [] => "anonymous people".to_owned(),
        types => format!("anonymous people ({})", types.join(", ")),
    };
    let mut grid = Grid::new(&["data", "max age", "since"]);
    for (data, age, since) in [
        (anonymous.as_str(), &settings.anonymous, "last row"),
        ("deliveries", &settings.deliveries, "end"),
        ("tasks", &settings.tasks, "end"),
        ("delivery outcomes", &settings.outcomes, "outcome"),
        ("trash", &settings.grace, "deletion or expiry"),
    ] {
        grid.row([data.to_owned(), age_text(age), since.to_owned()]);
    }
    grid
}

fn age_text(age: &str) -> String {
    text(age).unwrap_or_else(|| "off".to_owned())
}
