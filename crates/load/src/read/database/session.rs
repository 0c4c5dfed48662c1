//! A query's rows on their way to this disk, all as of one moment.

use std::{fs::File, io::Write, path::Path};

use futures::{TryStreamExt, pin_mut};
use tagma_client::{Failure, Progress};
use tagma_core::error::chain;
use tagma_core::{ErrorKind, schema::ColumnType};
use tokio_postgres::{Client, Error, NoTls, config::SslMode, error::ErrorPosition};

use super::{
    Address, Query,
    columns::{copy_statement, declared},
    tls,
};

/// Everything is read as of one moment, and nothing can be changed. Values are written as they are
/// read here, with all their digits, whatever the database prefers.
const BEGIN: &str = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; \
                     SET LOCAL datestyle TO 'ISO'; SET LOCAL intervalstyle TO 'postgres'; \
                     SET LOCAL extra_float_digits TO 3; SET LOCAL bytea_output TO 'hex'";

/// Writes the rows of a query into `output`, a heading first; answers the types of its columns.
///
/// # Errors
/// Of the database, with its own words; of the disk.
pub(crate) async fn fetch(
    address: &Address,
    query: &Query,
    output: &mut File,
    progress: &Progress,
) -> Result<Vec<Option<ColumnType>>, Failure> {
    let failed = |error: Error| refused(address, &error, place(&error));
    let client = connect(address).await?;
    client.batch_execute(BEGIN).await.map_err(failed)?;
    let asked = client.prepare(&query.text).await.map_err(failed)?;
    if !asked.params().is_empty() || asked.columns().is_empty() {
        let message = "--query must be a single SELECT without parameters, or a table name";
        return Err(Failure::Usage(message.to_owned()));
    }
    let copy = copy_statement(query, asked.columns());
    // Places in this statement are none of the query's.
    let failed = |error: Error| refused(address, &error, None);
    let pieces = client.copy_out(&copy).await.map_err(failed)?;
    pin_mut!(pieces);
    while let Some(piece) = pieces.try_next().await.map_err(failed)? {
        let written = output.write_all(&piece);
        let shown = Path::new(&address.shown);
        written.map_err(|error| Failure::file("cannot write a local copy of", shown, &error))?;
        progress.advance(piece.len() as u64);
    }
    client.batch_execute("COMMIT").await.map_err(failed)?;
    Ok(asked.columns().iter().map(declared).collect())
}

async fn connect(address: &Address) -> Result<Client, Failure> {
    let config = &address.config;
    let failed = |error: Error| refused(address, &error, None);
    // A connection ends with its client; what breaks it is told to whoever waits for an answer.
    if config.get_ssl_mode() == SslMode::Disable {
        let (client, connection) = config.connect(NoTls).await.map_err(failed)?;
        tokio::spawn(connection);
        return Ok(client);
    }
    // Where the server declines TLS, and nobody demands it, this goes on without.
    let tls = tls::connector(address.roots.as_deref())?;
    let (client, connection) = config.connect(tls).await.map_err(failed)?;
    tokio::spawn(connection);
    Ok(client)
}

/// Where in a statement something is wrong.
fn place(error: &Error) -> Option<u32> {
    match error.as_db_error()?.position()? {
        ErrorPosition::Original(character) => Some(*character),
        ErrorPosition::Internal { .. } => None,
    }
}

fn refused(address: &Address, error: &Error, place: Option<u32>) -> Failure {
    let shown = &address.shown;
    if let Some(reason) = tls::untrusted(error) {
        return Failure::invalid(format!(
            "{shown}: {reason}: add `sslrootcert=FILE` to the URL with the CA certificate that \
             signed the server's certificate, or disable TLS with `sslmode=disable`"
        ));
    }
    let Some(said) = error.as_db_error() else {
        let message = format!("{shown}: {}", chain(error));
        return Failure::local(ErrorKind::Unavailable, message);
    };
    let place = place.map(|character| format!(" at character {character}"));
    let hint = said.hint().map(|hint| format!(" ({hint})"));
    let message = format!(
        "{shown}: {}{}{}",
        said.message(),
        place.unwrap_or_default(),
        hint.unwrap_or_default()
    );
    // Connections, room, an operator's word: what passes by itself.
    let passes = ["08", "53", "57"]
        .iter()
        .any(|class| said.code().code().starts_with(class));
    let kind = if passes {
        ErrorKind::Unavailable
    } else {
        ErrorKind::Invalid
    };
    Failure::local(kind, message)
}

#[cfg(test)]
#[path = "session_tests.rs"]
mod tests;
