//! The quality of sources: what is kept of finished loads, how each differs from the one before.

use tagma_core::{
    ErrorKind,
    catalog::{Catalog, ProducerId},
    quality::{Drift, FileProfile, LoadQuality, drift},
    schema::Name,
};

use crate::{
    error::{Error, Result},
    service::Context,
};

/// Reads the quality of loads.
#[derive(Clone)]
pub(crate) struct QualityService {
    context: Context,
}

/// A finished load, compared with the one before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EvaluatedLoad {
    /// The table.
    pub(crate) table: Name,
    /// What is kept of it.
    pub(crate) quality: LoadQuality,
    /// The load before it, and its file; `None`: none is kept.
    pub(crate) previous: Option<(ProducerId, String)>,
    /// What is flagged.
    pub(crate) drift: Vec<Drift>,
}

impl QualityService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Loads of a table, newest first; of no table: the last load of each, by table.
    ///
    /// # Errors
    /// NotFound for an unknown table, Unavailable where no leader is heard of.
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

    /// A load that was just finished; `None` where its quality is not kept.
    pub(crate) async fn of_load(&self, table: &Name, load: ProducerId) -> Option<EvaluatedLoad> {
        let mut loads = judged(self.context.view().await.visible(), table).into_iter();
        loads.find(|judged| judged.quality.load == load)
    }
}

/// What may be kept of a profile of a load's file: nothing that is an identifier of its table.
pub(in crate::service) fn admitted(
    catalog: &Catalog,
    load: ProducerId,
    profile: FileProfile,
) -> Option<FileProfile> {
    let load = catalog.producers.get(&load)?.load.as_ref()?;
    let table = catalog.table_at(load.table.as_str(), catalog.applied)?;
    Some(profile.admitted(table))
}

/// Loads of a table that are kept, oldest first.
fn judged(catalog: &Catalog, table: &Name) -> Vec<EvaluatedLoad> {
    let mut before: Option<&LoadQuality> = None;
    let mut all = Vec::new();
    for quality in catalog.load_quality.get(table).into_iter().flatten() {
        all.push(EvaluatedLoad {
            table: table.clone(),
            quality: quality.clone(),
            previous: before.map(|before| (before.load, before.file.clone())),
            drift: before.map_or_else(Vec::new, |before| drift(before, quality)),
        });
        before = Some(quality);
    }
    all
}
