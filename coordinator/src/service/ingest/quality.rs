//! Source quality: the statistics of finished loads, and how each differs from the one before.

use tagma_core::{
    ErrorKind, LogIndex, Message,
    catalog::{Catalog, ProducerId},
    message,
    quality::{Drift, DriftRule, FileProfile, LoadQuality, drift},
    schema::{ColumnType, Name, NextFile},
};

use super::load_effect::{EffectSubject, LoadFigure, load_effect};
use crate::{
    error::{Error, Result},
    service::{Context, read::order_notices::waiting_warning},
};

/// Reads the quality of loads.
#[derive(Clone)]
pub(crate) struct QualityService {
    pub(super) context: Context,
}

/// A finished load, compared with the one before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EvaluatedLoad {
    /// The table.
    pub(crate) table: Name,
    /// Its recorded statistics.
    pub(crate) quality: LoadQuality,
    /// The previous load and its file name; `None` if no earlier one is recorded.
    pub(crate) previous: Option<(ProducerId, String)>,
    /// The differences from the previous load that are flagged as drift.
    pub(crate) drift: Vec<Drift>,
}

impl QualityService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// The loads of `table`, newest first. If `table` is empty, the last load of every table.
    ///
    /// # Errors
    /// NotFound for an unknown table, Unavailable without recent contact with a leader.
    pub(crate) async fn list(&self, table: &str) -> Result<Vec<EvaluatedLoad>> {
        self.context.in_touch()?;
        let catalog = self.context.listed_catalog().await;
        if table.is_empty() {
            let tables = catalog.load_quality.keys();
            return Ok(tables
                .filter_map(|table| judged(&catalog, table).pop())
                .collect());
        }
        let name = Name::new(table).ok();
        let name = name.filter(|name| catalog.tables.contains_key(name));
        let Some(name) = name else {
            let message = format!("table `{table}` does not exist: see `tagma table list`");
            return Err(Error::new(ErrorKind::NotFound, message));
        };
        let mut loads = judged(&catalog, &name);
        loads.reverse();
        Ok(loads)
    }

    /// Warnings about the rows of a table that [`QualityService::list`] has accepted.
    pub(crate) async fn warnings(&self, table: &str) -> Vec<Message> {
        let table = Name::new(table).ok();
        let Some(table) = table.filter(|_| self.context.caller.sees_statistics()) else {
            return Vec::new();
        };
        let catalog = self.context.listed_catalog().await;
        let mut warnings = version_warnings(&catalog, &table).unwrap_or_default();
        warnings.extend(waiting_warning(&self.context, &table).await);
        warnings
    }

    /// The columns that look sensitive but are not declared so, as `table.column`. An empty `table`
    /// means all tables.
    pub(crate) async fn proposed_sensitive(&self, table: &str) -> Vec<String> {
        let caller = &self.context.caller;
        // Without authentication, a sensitivity hides nothing.
        if caller.principal().is_none() || !caller.sees_statistics() {
            return Vec::new();
        }
        let catalog = self.context.listed_catalog().await;
        let tables = catalog.tables.values().filter_map(|one| one.current());
        let mut proposed = Vec::new();
        for schema in tables.filter(|one| table.is_empty() || one.name.as_str() == table) {
            let last = catalog
                .load_quality
                .get(&schema.name)
                .and_then(|loads| loads.last());
            for name in schema.columns.iter().map(|column| &column.name) {
                let example =
                    last.and_then(|load| load.profile.column(name.as_str())?.min.as_deref());
                if schema.is_proposed_sensitive(name, example.unwrap_or_default()) {
                    proposed.push(format!("{}.{name}", schema.name));
                }
            }
        }
        proposed
    }

    /// Figures before and after a load into `table`.
    ///
    /// # Errors
    /// As [`load_effect`].
    pub(crate) async fn load_effect(
        &self,
        table: &Name,
        subject: EffectSubject,
        at_least: Option<LogIndex>,
    ) -> Result<Vec<LoadFigure>> {
        load_effect(&self.context, table, subject, at_least).await
    }

    /// Evaluates one finished load; `None` if its quality is not recorded.
    pub(crate) async fn of_load(&self, table: &Name, load: ProducerId) -> Option<EvaluatedLoad> {
        let mut loads = judged(self.context.view().await.visible(), table).into_iter();
        loads.find(|judged| judged.quality.load == load)
    }
}

/// Warnings about version values in a table's last load that probably let the wrong row win.
fn version_warnings(catalog: &Catalog, table: &Name) -> Option<Vec<Message>> {
    let schema = catalog.table_at(table.as_str(), catalog.applied)?;
    let version = schema.version.as_ref()?;
    let last = catalog.load_quality.get(table)?.last()?;
    let (file, unversioned) = (&last.file, last.counts.unversioned);
    let mut warnings = Vec::new();
    if unversioned > 0 && catalog.rows_of(table).rows > catalog.producers.get(&last.load)?.rows {
        warnings.push(message!(
            "version_empty",
            "the version `{version}` is empty in {unversioned} of the rows of {file}: they have no \
             effect on keys that already have a version",
            version,
            unversioned,
            file
        ));
    }
    let column = last.profile.column(version.as_str());
    let column = column.filter(|column| column.column_type == ColumnType::Text);
    let bounds = column.and_then(|column| column.min.as_ref().zip(column.max.as_ref()));
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if bounds.is_some_and(|(min, max)| min.len() != max.len() && is_number(min) && is_number(max)) {
        warnings.push(message!(
            "version_compared_as_text",
            "the version `{version}` is text, so 9 is higher than 10, and {file} has numbers of \
             different lengths: pad them with zeros, or load into a table with an int version",
            version,
            file
        ));
    }
    Some(warnings)
}

/// The part of a file's profile that may be stored, which excludes the values of identifiers.
pub(in crate::service) fn admitted(
    catalog: &Catalog,
    load: ProducerId,
    profile: FileProfile,
) -> Option<FileProfile> {
    let info = catalog.producers.get(&load)?.load.as_ref()?;
    let table = catalog.table_at(info.table.as_str(), catalog.applied)?;
    let mut profile = profile.admitted(table);
    catalog.clear_removed_values(load, &mut profile);
    Some(profile)
}

/// The recorded loads of a table, oldest first, each compared with the one before.
fn judged(catalog: &Catalog, table: &Name) -> Vec<EvaluatedLoad> {
    let schema = catalog.table_at(table.as_str(), catalog.applied);
    // With these modes, a file can cover any period, so a change in its size means nothing.
    let has_partial_files = matches!(
        schema.and_then(|schema| schema.next_file.as_ref()),
        Some(NextFile::Range { .. } | NextFile::Changes)
    );
    let mut before: Option<&LoadQuality> = None;
    let mut all = Vec::new();
    for quality in catalog.load_quality.get(table).into_iter().flatten() {
        let mut flagged = before.map_or_else(Vec::new, |before| drift(before, quality));
        if has_partial_files && flagged.iter().any(|one| one.rule == DriftRule::Rows) {
            // A shorter period also has fewer different customers.
            flagged.retain(|one| !matches!(one.rule, DriftRule::Rows | DriftRule::Distinct));
        }
        all.push(EvaluatedLoad {
            table: table.clone(),
            quality: quality.clone(),
            previous: before.map(|before| (before.load, before.file.clone())),
            drift: flagged,
        });
        before = Some(quality);
    }
    all
}
