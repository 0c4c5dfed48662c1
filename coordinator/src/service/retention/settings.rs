//! Reads and changes the retention settings, and advances the cutoffs before which the rows of
//! tables expire.

use tagma_core::{
    ErrorKind, LogIndex,
    catalog::{
        AnonymousExpiry, ApplyDocuments, Catalog, Command, Expected, RETENTION_KEY, RecordChange,
        RequestId, RetentionSettings,
    },
    message,
    schema::{MaxAge, Name},
    segment::nearest,
    time::{MICROS_PER_DAY, MICROS_PER_SECOND},
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    proposal::propose_accepted,
    service::Context,
};

/// The maximum age of one table's rows.
pub(crate) struct TableRetention {
    pub(crate) table: Name,
    pub(crate) max_age: Option<MaxAge>,
    pub(crate) time: Option<Name>,
    /// The time before which rows have expired, in UTC microseconds.
    pub(crate) expired_before_us: Option<i64>,
}

/// The log index of the last change of the settings; 0 if there was none.
pub(crate) fn revision(catalog: &Catalog) -> LogIndex {
    let record = catalog.records.get(RETENTION_KEY);
    record.map_or(LogIndex::ZERO, |record| record.revision)
}

/// The maximum ages of the declared tables of people that the caller may see.
pub(crate) async fn tables(context: &Context) -> Vec<TableRetention> {
    let catalog = context.listed_catalog().await;
    let current = catalog.tables.values().filter_map(|table| table.current());
    let declared = current.filter(|table| catalog.check_user_table(&table.name).is_ok());
    let tables = declared.filter(|table| table.kind.is_of_people());
    let limits = tables.map(|table| {
        let cutoff = table.max_age.and(catalog.row_cutoffs.get(&table.name));
        TableRetention {
            table: table.name.clone(),
            max_age: table.max_age,
            time: table.time.clone(),
            expired_before_us: cutoff.map(|cutoff| cutoff.before_us),
        }
    });
    limits.collect()
}

/// Parses a maximum age; an empty text means no limit.
///
/// # Errors
/// Invalid.
pub(crate) fn max_age(text: &str) -> Result<Option<MaxAge>> {
    let parsed = (!text.is_empty()).then(|| text.parse::<MaxAge>());
    let invalid = |message| Error::new(ErrorKind::Invalid, message);
    parsed.transpose().map_err(invalid)
}

/// Parses the length of the grace period; `off` is 0, and an empty text keeps the current length.
/// Returns `None` for the default of one day.
///
/// # Errors
/// Invalid.
pub(crate) fn grace_us(catalog: &Catalog, text: &str) -> Result<Option<i64>> {
    if text == "off" {
        return Ok(Some(0));
    }
    let given = max_age(text)?.map(MaxAge::micros);
    let length_us = given.or(catalog.retention().grace_us);
    Ok(length_us.filter(|length| *length != MICROS_PER_DAY))
}

/// The length of the grace period, as text that [`grace_us`] parses.
pub(crate) fn grace_text(settings: &RetentionSettings) -> String {
    let seconds = settings.grace_us.unwrap_or(MICROS_PER_DAY) / MICROS_PER_SECOND;
    let length = format!("{seconds}s").parse::<MaxAge>();
    length.map_or_else(|_| "off".to_owned(), |length| length.to_string())
}

/// Parses the expiry of anonymous people; `None` if `age` and `types` are both empty.
///
/// # Errors
/// Invalid if `age` is malformed, or only one of `age` and `types` is given; NotFound for an
/// unknown identifier type.
pub(crate) fn anonymous_expiry(
    catalog: &Catalog,
    age: &str,
    types: &[String],
) -> Result<Option<AnonymousExpiry>> {
    let max_age = match (max_age(age)?, types) {
        (None, []) => return Ok(None),
        (Some(max_age), [_, ..]) => max_age,
        _ => {
            let message = message!(
                "anonymous_expiry_incomplete",
                "the expiry of anonymous people needs both a maximum age and the identifier types \
                 that count as anonymous"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
    };
    let known = catalog.identifiers.keys();
    let known = Vec::from_iter(known.filter(|name| !catalog.deleted_identifiers.contains(*name)));
    let mut identifier_types = Vec::new();
    for text in types {
        let found = known
            .iter()
            .find(|name| name.as_str() == text.to_lowercase());
        let Some(name) = found else {
            let near = nearest(text, known.iter().map(|name| name.as_str()));
            return Err(Error::unknown("identifier", text, near));
        };
        identifier_types.push(Name::clone(name));
    }
    identifier_types.sort();
    identifier_types.dedup();
    Ok(Some(AnonymousExpiry {
        identifier_types,
        max_age,
    }))
}

/// Stores the retention settings, and returns their revision. Leader only. Idempotent.
///
/// # Errors
/// Conflict if other settings were stored after `based_on`; any error of the Raft proposal.
pub(crate) async fn store(
    context: &Context,
    settings: &RetentionSettings,
    based_on: LogIndex,
) -> Result<LogIndex> {
    context.leads().await;
    context.caller.note("settings", settings.to_body());
    let catalog = context.catalog();
    if catalog.retention() == *settings {
        return Ok(revision(&catalog));
    }
    let expected = match based_on {
        LogIndex::ZERO => Expected::Absent,
        revision => Expected::Revision(revision),
    };
    let change = RecordChange::put(RETENTION_KEY, expected, settings.to_body());
    let command = Command::ChangeRecords(vec![change]);
    Ok(propose_accepted(&context.raft, command, None).await?.index)
}

/// Advances the tables' row cutoffs that are due. The sequencer adds them to every entry that
/// applies documents, so an entry without documents is enough.
///
/// # Errors
/// Those of the sequencer.
pub(crate) async fn move_cutoffs(context: &Context) -> Result<()> {
    let due = context.catalog().due_cutoffs(&[], &[], now_micros());
    if due.is_empty() {
        return Ok(());
    }
    for (table, _) in &due {
        crate::service::delivery::record_refusals(context, table).await?;
    }
    let request = RequestId(format!("expire-{}", tagma_store::Nonce::random()));
    let moved = context.sequencer.define(ApplyDocuments::default(), request);
    moved.await.map(drop)
}
