//! `tagma channel import-contacts`: runs the table's WeCom connector. Without one, the channel's
//! contacts become an ordinary load.

use std::{io::Write, path::Path, time::SystemTime};

use serde::Serialize;
use serde_json::json;
use tagma_client::{Connection, Failure, thousands};
use tagma_core::schema::{Name, TableKind};
use tagma_load::{
    IdColumn, LoadMode, LoadOptions, Session, TypedColumn, declared_table,
    export::{Existing, NewFile},
    load_files,
};
use tagma_proto::pb::{
    catalog::v1::ListTablesRequest,
    delivery::v1::ListContactsRequest,
    ingest::v1::{Connector, ListConnectorsRequest},
};
use tokio_util::sync::CancellationToken;

use crate::{
    commands::connector::run_once,
    console::Console,
    output::{Bars, Instant, quantity, text},
};

/// Declared, because an ID can look like a number and a column can be empty in the first import.
const COLUMN_TYPES: [&str; 5] = [
    "staff=text",
    "external_userid=text",
    "unionid=text",
    "added_at=timestamp",
    "imported_at=timestamp",
];

/// The file name of the imports of version 0.3 and earlier, which does not name their channel.
const RELEASED_FILE_NAME: &str = "wecom-contacts.ndjson";

/// Load the customers of a WeCom channel's staff into a table
///
///     tagma channel import-contacts wecom
///
/// The table is created if it does not exist. It has one row for each pair of a staff member and a
/// customer, with the columns staff, external_userid, unionid, added_at and imported_at. A later
/// import replaces the rows. If the table belongs to a `wecom` connector, that is run instead.
#[derive(Debug, clap::Args)]
#[command(verbatim_doc_comment)]
pub(crate) struct ImportArgs {
    /// Channel name
    name: String,
    /// Destination table
    #[arg(long, value_name = "TABLE", default_value = "wecom_contacts", value_parser = Name::new)]
    table: Name,
    /// Identifier type, and its column if the name differs; can be repeated, highest priority first
    /// [default: those of the table; for a new table, unionid and external_userid]
    #[arg(long = "id", value_name = "TYPE[=COLUMN]")]
    ids: Vec<IdColumn>,
    /// Delete the contacts that WeCom lacks, even if they are an unusual share of the table
    #[arg(long)]
    allow_deletions: bool,
    /// Only add and update rows, for a table that also has other sources
    #[arg(long, conflicts_with = "allow_deletions")]
    keep_missing: bool,
}

#[derive(Debug, Default, Serialize)]
struct Answer {
    table: String,
    rows: u64,
    rejected: u64,
    created: u64,
    index: u64,
    deleted: u64,
}

pub(super) async fn run(
    args: &ImportArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let listed = connection.list_connectors(ListConnectorsRequest {}).await?;
    let mut connectors = listed.connectors.iter();
    let own = connectors.find(|one| one.kind == "wecom" && one.table == args.table.as_str());
    if let Some(connector) = own {
        return run_connector(args, connector, connection, console).await;
    }
    let directory = tempfile::tempdir();
    let directory =
        directory.map_err(|error| Failure::internal("cannot create a temporary file", error))?;
    let path = directory.path().join(args.file_name());
    let bars = Bars::new(console.shows_progress());
    let mut answer = Answer {
        table: args.table.to_string(),
        ..Answer::default()
    };
    if download(&args.name, &path, connection, &bars).await? > 0 {
        let session = Session {
            connection,
            progress: &bars,
            stop: CancellationToken::new(),
        };
        let options = args.options(connection, console).await?;
        let done = load_files(&session, &[path], &options, &mut |_| {}).await?;
        if let Some(failed) = done.failed.into_iter().next() {
            return Err(failed.failure);
        }
        if let Some(replacement) = done.replacement {
            match replacement.held {
                Some(reason) => warn_of_kept_contacts(&reason, console),
                None => answer.deleted = replacement.deleted,
            }
        }
        if let Some(load) = done.loads.first() {
            (answer.rows, answer.rejected) = (load.rows, load.rejected);
            (answer.created, answer.index) = (load.created, load.index);
        }
    }
    drop(bars);
    console.note(&format!(
        "{} loaded into {}, {} rejected, {} created, {} deleted",
        quantity(answer.rows, "contact", "contacts"),
        answer.table,
        thousands(answer.rejected),
        quantity(answer.created, "person", "people"),
        quantity(answer.deleted, "contact", "contacts")
    ));
    console.json(&answer).map(drop)
}

/// A load would change rows behind the connector's back, which derives events from differences.
async fn run_connector(
    args: &ImportArgs,
    before: &Connector,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let name = &before.name;
    if args.keep_missing || !args.ids.is_empty() {
        return Err(Failure::Usage(format!(
            "--id and --keep-missing do not apply to the table of connector `{name}`"
        )));
    }
    let after = run_once(name, args.allow_deletions, connection).await?;
    let answer = Answer {
        table: after.table,
        rows: after.rows.saturating_sub(before.rows),
        rejected: after.rejected.saturating_sub(before.rejected),
        ..Answer::default()
    };
    console.warn(after.warnings);
    let changes = quantity(answer.rows, "change", "changes");
    console.note(&format!(
        "connector {name} wrote {changes} to {}",
        answer.table
    ));
    console.json(&answer).map(drop)
}

fn warn_of_kept_contacts(reason: &str, console: &mut Console) {
    console.warn(vec![format!(
        "no contact was deleted: {reason}; see --allow-deletions and --keep-missing"
    )]);
}

/// Writes all pages to a file, and returns the number of contacts.
async fn download(
    channel: &str,
    path: &Path,
    connection: &Connection,
    bars: &Bars,
) -> Result<u64, Failure> {
    let unwritable = |error| Failure::file("cannot write", path, &error);
    let mut file = NewFile::create(path, Existing::REPLACED)?;
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let now = Instant::new(i64::try_from(now.as_micros()).unwrap_or(0));
    let bar = bars.count("reading contacts");
    let (mut cursor, mut count) = (String::new(), 0);
    loop {
        let channel = channel.to_owned();
        let request = ListContactsRequest { channel, cursor };
        let page = connection.list_contacts(request).await?;
        for contact in &page.contacts {
            let row = json!({
                "staff": contact.staff,
                "external_userid": contact.external_userid,
                "unionid": text(&contact.unionid),
                "added_at": contact.added_unix_us.map(Instant::new),
                "imported_at": now,
            });
            writeln!(file, "{row}").map_err(unwritable)?;
            count += 1;
        }
        bar.reach(count);
        cursor = page.next_cursor;
        if cursor.is_empty() {
            bar.done();
            file.publish()?;
            return Ok(count);
        }
    }
}

impl ImportArgs {
    fn file_name(&self) -> String {
        format!("wecom-contacts-{}.ndjson", self.name.to_lowercase())
    }

    /// Whether the table has rows from a file or another channel, which this channel does not list.
    async fn has_other_loads(&self, connection: &Connection) -> Result<bool, Failure> {
        let name = self.table.as_str();
        let listed = connection.list_tables(ListTablesRequest::default()).await?;
        let table = listed.tables.into_iter().find(|table| table.name == name);
        let dump = table
            .and_then(|table| table.replacement)
            .unwrap_or_default();
        let listed = tagma_load::table_loads(connection, &self.table).await?;
        let own = self.file_name();
        Ok(listed.loads.iter().any(|load| {
            let is_current =
                load.last_log_index > dump.log_index || dump.loads.contains(&load.producer);
            let is_own = load.file.ends_with(&own) || load.file.ends_with(RELEASED_FILE_NAME);
            load.undone_log_index == 0 && is_current && !is_own
        }))
    }

    /// An existing table is used as it was declared.
    async fn options(
        &self,
        connection: &Connection,
        console: &mut Console,
    ) -> Result<LoadOptions, Failure> {
        let mut options = LoadOptions::new(self.table.clone());
        options.ids.clone_from(&self.ids);
        if let Some(table) = declared_table(connection, &options).await? {
            if table.kind == TableKind::Keyed && !self.keep_missing {
                if !self.allow_deletions && self.has_other_loads(connection).await? {
                    warn_of_kept_contacts("the table also has rows from another source", console);
                    return Ok(options);
                }
                options.mode = LoadMode::Replace {
                    allow_deletions: self.allow_deletions,
                };
            }
            return Ok(options);
        }
        let invalid = |error: String| Failure::internal("the columns of contacts", error);
        if options.ids.is_empty() {
            let ids = ["unionid", "external_userid"].map(str::parse::<IdColumn>);
            options.ids = ids.into_iter().collect::<Result<_, _>>().map_err(invalid)?;
        }
        let types = COLUMN_TYPES.map(str::parse::<TypedColumn>).into_iter();
        options.types = types.collect::<Result<_, _>>().map_err(invalid)?;
        let key = ["staff", "external_userid"].map(tagma_load::parse_column);
        options.key = key.into_iter().collect::<Result<_, _>>().map_err(invalid)?;
        options.kind = Some(TableKind::Keyed);
        options.keep_ids = true;
        options.create = true;
        Ok(options)
    }
}
