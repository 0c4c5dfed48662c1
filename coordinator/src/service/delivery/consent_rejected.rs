//! Records the consent refusals in rows that are not stored: rejected rows, and those of a blocked
//! file.

use std::{collections::BTreeSet, sync::Arc};

use arrow::array::ArrayRef;
use futures::future::{BoxFuture, ready};
use tagma_cells::{CellRules, ColumnBuilder, cells, key_column};
use tagma_core::{
    Value,
    catalog::Catalog,
    schema::{Name, TableSchema},
    time::Zone,
};
use tagma_delivery::consent::{ConsentColumn, ConsentRow, unbound_columns};
use tagma_identity::{HashKey, IdentifierHash, IdentityMap, Normalized, TypeRule};
use tagma_journal::{IdentifierScanner, SuppressionFilter};
use tagma_load::RENAMED_CONSENT_KEY;

use super::{
    LeaderEngine,
    consent_host::{first_bits, key_hash, needs_key, occurrence_time, version_of},
    consent_review::bind_undecided,
    values::cell,
};
use crate::{
    clock::now_micros,
    error::{Error, Result},
    keys::blocking,
    sequencer::PreparedWrite,
    service::{Context, ingest::consent_values::new_spellings},
};

/// The characters at which to split a line that could not be parsed into its columns.
const FIELD_SEPARATORS: [char; 5] = [',', ';', '\t', '|', '"'];

/// Makes the consent refusals in the rejected rows of a write durable.
///
/// # Errors
/// As [`record_unstored_refusals`]. The write must then be retried.
pub(crate) fn record_rejected_refusals<'a>(
    context: &'a Context,
    write: &'a PreparedWrite,
) -> BoxFuture<'a, Result<()>> {
    if write.dead.is_empty() {
        return Box::pin(ready(Ok(())));
    }
    let originals = Vec::from_iter(write.dead.iter().map(|row| row.original.clone()));
    let has_stored_rows = !write.source_rows.is_empty();
    let table = &write.table().name;
    Box::pin(record_unstored_refusals(
        context,
        table,
        originals,
        has_stored_rows,
    ))
}

/// Makes the consent refusals in `originals` durable, which have the form of dead letters. Without
/// `has_stored_rows`, no other row shows the values of a new column, so it is bound if its name
/// clearly means consent.
///
/// # Errors
/// NotFound for the table; NotLeader; those of reading and storing.
pub(crate) async fn record_unstored_refusals(
    context: &Context,
    table: &Name,
    originals: Vec<String>,
    has_stored_rows: bool,
) -> Result<()> {
    let catalog = context.catalog();
    let undecided = unbound_columns(&catalog)?;
    let originals = Arc::new(originals);
    for column in ConsentColumn::expected_in(&catalog, table, |_| true)? {
        let reader = RowReader::new(context, &column)?;
        let originals = Arc::clone(&originals);
        let mut rows = blocking(move || reader.refusals(&originals)).await?;
        let text = |row: &ConsentRow| row.value.to_text().trim().to_lowercase();
        let undecided = undecided.iter().find(|one| column.is(&one.0, &one.1));
        if undecided.is_some() {
            rows.retain(|row| !column.is_unknown(&text(row)));
        }
        let unknown = new_spellings(context, &column, rows.iter().map(text).collect()).await?;
        rows.retain(|row| !unknown.contains(&text(row)));
        if rows.is_empty() {
            continue;
        }
        if !has_stored_rows && undecided.is_some_and(|one| one.2.has_clear_name()) {
            bind_undecided(context, &column).await?;
        }
        let engine = LeaderEngine::get(context).await?;
        engine.record_rejected_rows(&column, &rows).await?;
    }
    Ok(())
}

/// Reads one consent column's refusals from the original text of rows that are not stored.
struct RowReader {
    catalog: Arc<Catalog>,
    table: TableSchema,
    column: ConsentColumn,
    zone: Zone,
    key: HashKey,
    map: IdentityMap,
    /// The identifier columns, strongest first.
    identifiers: Vec<(Name, TypeRule)>,
    now: i64,
}

impl RowReader {
    fn new(context: &Context, column: &ConsentColumn) -> Result<Self> {
        let catalog = context.catalog();
        let table = catalog.table_at(column.table.as_str(), catalog.applied);
        let table = table.ok_or_else(|| Error::unknown("table", column.table.as_str(), None))?;
        let declared = table.identifiers.iter();
        let declared =
            declared.filter_map(|(kind, name)| Some((name, catalog.identifiers.get(kind)?)));
        let mut declared = Vec::from_iter(declared);
        declared.sort_by_key(|(_, one)| (one.hash_of.is_some(), one.priority, one.number));
        let identifiers = declared.into_iter().filter_map(|(name, one)| {
            Some((
                name.clone(),
                TypeRule::among(one, &catalog.identifiers).ok()?,
            ))
        });
        Ok(Self {
            identifiers: identifiers.collect(),
            zone: column.zone(&catalog),
            table: table.clone(),
            column: column.clone(),
            key: context.directory.key().clone(),
            map: context.directory.snapshot(),
            now: now_micros(),
            catalog: Arc::clone(&catalog),
        })
    }

    /// The rows that refuse consent and have an identifier, except those of erased people.
    fn refusals(&self, originals: &[String]) -> Result<Vec<ConsentRow>> {
        let scanner = IdentifierScanner::new(&self.catalog.identifiers, &self.key);
        let erased = SuppressionFilter::new(&self.map, self.now);
        let table = self.table.name.as_str();
        let mut rows = Vec::new();
        for original in originals {
            let row = match named_values(original) {
                Some(values) => self.in_columns(&values),
                None => self.in_line(original),
            };
            if let Some(row) = row
                && !erased.blocks_dead_letter(&self.catalog, &scanner, table, original)?
            {
                rows.push(row);
            }
        }
        Ok(rows)
    }

    fn in_columns(&self, values: &[(Name, String)]) -> Option<ConsentRow> {
        let text = |name: &Name| {
            let found = values.iter().find(|(own, _)| own == name);
            found.map(|(_, value)| value.trim())
        };
        let parsed = |name: &Name| self.parse(name, text(name)?);
        let typed = |name: &Name| cell(&parsed(name)?, 0).ok();
        let value = if let Some(name) = self.new_name(values) {
            let answer = text(&name)?.to_lowercase();
            let refuses = self.column.refuses_when_named(&name, &answer);
            refuses.then(|| Value::Text("refused".to_owned()))?
        } else {
            let answer = text(&self.column.column).filter(|one| !one.is_empty())?;
            typed(&self.column.column).unwrap_or_else(|| Value::Text(answer.to_owned()))
        };
        if value.is_null() || self.column.is_agreement(&value.to_text().to_lowercase()) {
            return None;
        }
        let identifiers = self.identifiers.iter();
        let hashes = identifiers.filter_map(|(name, rule)| self.hash(rule, text(name)?));
        let mut row = self.row(&Vec::from_iter(hashes), value)?;
        let rank = version_of(&self.table).or(self.table.time.as_ref());
        row.rank = rank.and_then(typed).unwrap_or(Value::Null);
        row.occurred = occurrence_time(&self.table)
            .and_then(typed)
            .unwrap_or(Value::Null);
        if needs_key(&self.table) {
            let keys = Vec::from_iter(self.table.key.iter().filter_map(parsed));
            row.key = key_hash(&Vec::from_iter(&keys), 0).ok()?;
        }
        Some(row)
    }

    /// The column's new name, in a file that is blocked because it renames the column.
    fn new_name(&self, values: &[(Name, String)]) -> Option<Name> {
        let (_, pairs) = values
            .iter()
            .find(|one| one.0.as_str() == RENAMED_CONSENT_KEY)?;
        let mut pairs = pairs.split(' ').filter_map(|pair| pair.split_once('='));
        let (_, new) = pairs.find(|pair| pair.0 == self.column.column.as_str())?;
        Name::new(new).ok()
    }

    /// The refusal in a line with too many or too few fields. It counts if a field refuses, none
    /// agrees, and the fields identify exactly one known person.
    fn in_line(&self, line: &str) -> Option<ConsentRow> {
        let fields = line.split(FIELD_SEPARATORS).map(str::trim);
        let fields = Vec::from_iter(fields.filter(|field| !field.is_empty()));
        let mut answers = Vec::from_iter(fields.iter().map(|field| field.to_lowercase()));
        // Unless the column's agreeing values are single characters, a field such as `1` or `f` is
        // probably a quantity or a gender.
        let has_letters = self.column.agrees.iter().any(|one| one.len() == 1);
        answers.retain(|one| !self.column.is_unknown(one) && (one.len() > 1 || has_letters));
        if answers.iter().any(|one| self.column.is_agreement(one)) {
            return None;
        }
        let value = Value::Text(answers.pop()?);
        let mut hashes = Vec::new();
        let mut people = BTreeSet::new();
        for (_, rule) in &self.identifiers {
            for hash in fields.iter().filter_map(|field| self.hash(rule, field)) {
                if let Ok(Some(origin)) = self.map.lookup(hash) {
                    people.insert(self.map.forest().root(origin.oneid));
                    hashes.push(hash);
                }
            }
        }
        self.row(&hashes, value).filter(|_| people.len() == 1)
    }

    fn hash(&self, rule: &TypeRule, text: &str) -> Option<IdentifierHash> {
        let meant = tagma_cells::identifier(text).ok()?;
        match rule.normalize(&meant) {
            Normalized::Value(value) => Some(self.key.hash(rule.number(), value.as_bytes())),
            _ => None,
        }
    }

    /// Parses `text` as a one-row array of the column `name`; `None` if it is not of that type.
    fn parse(&self, name: &Name, text: &str) -> Option<ArrayRef> {
        let mut builder = ColumnBuilder::new(CellRules {
            has_compact_dates: self.table.time.as_ref() == Some(name),
            ..CellRules::new(self.table.column(name.as_str())?.column_type, self.zone)
        });
        builder.append(text).ok()?;
        Some(builder.finish())
    }

    /// The consent row for a value and its row's identifier `hashes`; `None` without an identifier.
    fn row(&self, hashes: &[IdentifierHash], value: Value) -> Option<ConsentRow> {
        // The row's strongest identifier can be new, while another one names its person.
        let mut known = hashes
            .iter()
            .filter_map(|hash| self.map.lookup(*hash).ok()?);
        (!hashes.is_empty()).then(|| ConsentRow {
            holder: None,
            origin: known.next().map(|found| found.oneid),
            accounts: hashes.iter().map(|hash| first_bits(&hash.0)).collect(),
            key: 0,
            value,
            rank: Value::Null,
            occurred: Value::Null,
            is_versioned: version_of(&self.table).is_some(),
            seq: 0,
            arrived: self.now,
        })
    }
}

/// The values by column of a row whose original text is a JSON object; otherwise `None`.
fn named_values(original: &str) -> Option<Vec<(Name, String)>> {
    let mut found = Vec::new();
    cells(original, &mut found).ok()?;
    let values = found.into_iter().filter_map(|(path, value)| {
        Some((
            key_column(&path)?,
            value.into_text(false).ok()??.into_owned(),
        ))
    });
    Some(values.collect())
}
