//! `tagma consent columns`, `bind` and `unbind`: columns that record marketing consent.

use serde_json::{Value, json};
use tagma_client::{Connection, Failure, thousands};
use tagma_proto::pb::delivery::v1::{
    ConsentColumn, ListConsentColumnsRequest, SetConsentColumnRequest,
};

use crate::{console::Console, output::Grid};

/// Enforce a column as marketing consent in all sends, campaigns and syncs
///
/// A column whose name and values are clear is enforced without this command.
///
///     tagma consent bind customers.newsletter --agrees yes --blank refuses --for email
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct BindArgs {
    /// The column
    #[arg(value_name = "TABLE.COLUMN", value_parser = parse_column)]
    column: ConsentColumn,
    /// Value that agrees to marketing; can be repeated. Its usual spellings agree too, and all
    /// other values refuse
    #[arg(long, value_name = "VALUE")]
    agrees: Vec<String>,
    /// Whether a person who has said nothing anywhere gets marketing (agrees) or not (refuses)
    #[arg(long, value_parser = ["refuses", "agrees"])]
    blank: String,
    /// Kind of marketing that the column covers
    #[arg(long = "for", default_value = "all",
        value_parser = ["all", "email", "sms", "call", "wechat", "push"])]
    medium: String,
    /// Topic that the column covers [default: all marketing of that kind]
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// Let each account's newest row count [default: only a row with a later time or version ends
    /// a refusal]
    #[arg(long)]
    latest_row: bool,
}

/// Stop reading a column as marketing consent; its recorded refusals hold until they are lifted
#[derive(Debug, clap::Args)]
pub(crate) struct UnbindArgs {
    /// The column
    #[arg(value_name = "TABLE.COLUMN", value_parser = parse_column)]
    column: ConsentColumn,
    /// Record that the column is not consent, so that it does not hold marketing
    #[arg(long)]
    ignore: bool,
}

fn parse_column(text: &str) -> Result<ConsentColumn, String> {
    let (table, column) = text.split_once('.').ok_or("expected TABLE.COLUMN")?;
    Ok(ConsentColumn {
        table: table.to_owned(),
        column: column.to_owned(),
        ..ConsentColumn::default()
    })
}

fn blank_text(column: &ConsentColumn) -> &'static str {
    if column.blank_agrees {
        "agrees"
    } else {
        "refuses"
    }
}

fn to_json(column: &ConsentColumn) -> Value {
    let values = column
        .values
        .iter()
        .map(|one| json!({"value": one.value, "rows": one.rows}));
    json!({
        "table": column.table,
        "column": column.column,
        "state": column.state,
        "medium": column.medium,
        "topic": column.topic,
        "agrees": column.agrees,
        "blank": blank_text(column),
        "latest_row": column.latest_row,
        "values": Vec::from_iter(values),
    })
}

pub(super) async fn list(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = ListConsentColumnsRequest::default();
    let columns = connection.list_consent_columns(request).await?.columns;
    if console.json(&json!({"columns": Vec::from_iter(columns.iter().map(to_json))}))? {
        return Ok(());
    }
    let mut grid = Grid::new(&["column", "state", "for", "agrees", "blank", "rows by value"]);
    for column in &columns {
        let values = column
            .values
            .iter()
            .map(|one| format!("'{}' {}", one.value, thousands(one.rows)));
        grid.row([
            format!("{}.{}", column.table, column.column),
            column.state.clone(),
            format!("{} {}", column.medium, column.topic)
                .trim()
                .to_owned(),
            column.agrees.join(", "),
            blank_text(column).to_owned(),
            Vec::from_iter(values).join(", "),
        ]);
    }
    if columns.iter().any(|one| one.state == "unbound") {
        console.note("an unbound column holds marketing until it is bound or ignored");
    }
    console.grid(&grid)
}

pub(super) async fn bind(
    args: &BindArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let column = ConsentColumn {
        state: "bound".to_owned(),
        medium: args.medium.clone(),
        topic: args.topic.clone().unwrap_or_default(),
        agrees: args.agrees.clone(),
        blank_agrees: args.blank == "agrees",
        latest_row: args.latest_row,
        ..args.column.clone()
    };
    store(column, connection, console).await
}

pub(super) async fn unbind(
    args: &UnbindArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let state = if args.ignore { "ignored" } else { "unbound" };
    let column = ConsentColumn {
        state: state.to_owned(),
        ..args.column.clone()
    };
    store(column, connection, console).await
}

async fn store(
    decided: ConsentColumn,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let request = SetConsentColumnRequest {
        column: Some(decided.clone()),
    };
    console.warn(connection.set_consent_column(request).await?.warnings);
    let ConsentColumn {
        table,
        column,
        state,
        ..
    } = decided;
    console.note(&format!("{table}.{column} is {state}"));
    console
        .json(&json!({"table": table, "column": column, "state": state}))
        .map(drop)
}
