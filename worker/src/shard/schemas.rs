//! Schemas of the tables whose rows a shard stores.
//!
//! Caches the schemas of declared tables, and fetches them from the coordinators when a flush has
//! rows that do not fit the cached one. A table only gains columns and wider types, so an older
//! schema is right for rows that fit it. Schemas are also refreshed periodically, because a
//! conversion to another kind does not show in the rows. A built-in table's schema is derived from
//! its rows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use arrow::datatypes::{Schema, SchemaRef};
use parking_lot::Mutex;
use tagma_core::LogIndex;
use tagma_core::journal::BUILT_IN;
use tagma_core::schema::{Column, HIDDEN_COLUMNS, Name, TableKind, TableSchema};
use tagma_sql::column_type;

use super::error::{Error, Result};
use crate::agent::{CoordinatorClient, StoredTable};

/// The tables known so far, by name and generation.
#[derive(Debug, Default)]
pub struct Schemas {
    known: Mutex<BTreeMap<(Name, LogIndex), TableSchema>>,
    /// The time of the last refresh, and the log index that was applied then.
    refreshed: Mutex<Option<(Instant, LogIndex)>>,
}

/// Whether a table is one that every cluster has.
fn is_built_in(table: &Name) -> bool {
    BUILT_IN.contains(&table.as_str())
}

impl Schemas {
    /// A schema of `table` that fits batches with the Arrow schemas `rows`.
    ///
    /// # Errors
    /// `Tables` if no coordinator responds, `UnknownTable` if the coordinator lags behind the
    /// journal. Both are transient.
    pub async fn of(
        &self,
        (home, cluster_id): (&Arc<dyn CoordinatorClient>, &str),
        table: &Name,
        generation: LogIndex,
        rows: &[SchemaRef],
    ) -> Result<TableSchema> {
        if is_built_in(table) {
            let first = rows.first().map(Arc::clone);
            return built_in(table, &first.unwrap_or_else(|| Arc::new(Schema::empty())));
        }
        let holds = |schema: &&TableSchema| rows.iter().all(|rows| holds(schema, rows));
        let key = (table.clone(), generation);
        if let Some(schema) = self.known.lock().get(&key).filter(holds) {
            return Ok(schema.clone());
        }
        self.fetch(home, cluster_id).await?;
        let known = self.known.lock();
        let declared = known.get(&key).filter(holds);
        declared.cloned().ok_or_else(|| Error::UnknownTable {
            table: table.to_string(),
        })
    }

    /// Fetches the schemas again if the log has advanced to `applied` and `interval` has passed
    /// since the last refresh. A failure only delays the next one.
    pub(super) async fn refresh(
        &self,
        (home, cluster_id): (&Arc<dyn CoordinatorClient>, &str),
        applied: LogIndex,
        interval: Duration,
    ) {
        {
            let mut refreshed = self.refreshed.lock();
            if refreshed.is_some_and(|(at, index)| applied <= index || at.elapsed() < interval) {
                return;
            }
            *refreshed = Some((Instant::now(), applied));
        }
        if let Err(error) = self.fetch(home, cluster_id).await {
            tracing::debug!(%error, "failed to refresh the table schemas");
        }
    }

    /// The table's most recently fetched schema, if any.
    pub(super) fn known(&self, table: &Name, generation: LogIndex) -> Option<TableSchema> {
        self.known.lock().get(&(table.clone(), generation)).cloned()
    }

    async fn fetch(&self, home: &Arc<dyn CoordinatorClient>, cluster_id: &str) -> Result<()> {
        let declared = home.tables(cluster_id).await.map_err(Error::Tables)?;
        let mut known = self.known.lock();
        for StoredTable { schema, generation } in declared {
            known.insert((schema.name.clone(), generation), schema);
        }
        Ok(())
    }
}

/// Whether batches with the Arrow schema `rows` can be stored under `schema`.
fn holds(schema: &TableSchema, rows: &Schema) -> bool {
    let fields = rows.fields().iter();
    let mut columns = fields.filter(|field| !HIDDEN_COLUMNS.contains(&field.name().as_str()));
    columns.all(|field| {
        let own = schema.column(field.name());
        let found = column_type(field.data_type());
        own.zip(found)
            .is_some_and(|(own, found)| found.fits_into(own.column_type))
    })
}

/// The schema of a built-in table, from its rows.
pub fn built_in(table: &Name, rows: &Schema) -> Result<TableSchema> {
    let mut columns = Vec::new();
    for field in rows.fields() {
        if HIDDEN_COLUMNS.contains(&field.name().as_str()) {
            continue;
        }
        let unfit = || Error::ColumnType {
            table: table.to_string(),
            column: field.name().clone(),
        };
        columns.push(Column {
            name: Name::new(field.name()).map_err(|_| unfit())?,
            column_type: column_type(field.data_type()).ok_or_else(unfit)?,
        });
    }
    Ok(TableSchema {
        columns,
        ..TableSchema::new(table.clone(), TableKind::Events)
    })
}

#[cfg(test)]
mod tests {
    use arrow::datatypes::{DataType, Field};

    use super::*;
    use crate::testing::{FakeCoordinator, name, orders};

    fn rows(columns: &[(&str, DataType)]) -> SchemaRef {
        let hidden = HIDDEN_COLUMNS.map(|name| Field::new(name, DataType::Int64, true));
        let columns = columns.iter();
        let columns = columns.map(|(name, data_type)| Field::new(*name, data_type.clone(), true));
        let fields: Vec<Field> = hidden.into_iter().chain(columns).collect();
        Arc::new(Schema::new(fields))
    }

    #[tokio::test]
    async fn a_schema_is_asked_for_again_where_the_known_one_does_not_hold_the_rows() {
        let fake = FakeCoordinator::new();
        let home = Arc::clone(&fake) as Arc<dyn CoordinatorClient>;
        let schemas = Schemas::default();
        let narrow = rows(&[("amount", DataType::Int64)]);
        let wide = rows(&[("amount", DataType::Decimal128(21, 2))]);
        let longer = rows(&[("amount", DataType::Int64), ("city", DataType::Utf8)]);
        let table = name("orders");
        let of = async |rows: &[SchemaRef]| {
            let first = LogIndex::ZERO;
            schemas.of((&home, "c"), &table, first, rows).await
        };
        let first = of(std::slice::from_ref(&narrow)).await.expect("known");
        assert_eq!(first, orders());
        for ahead in [&wide, &longer] {
            let behind = of(&[Arc::clone(&narrow), Arc::clone(ahead)]).await;
            let error = behind.expect_err("the coordinator does not know it yet");
            assert_eq!(error.kind(), tagma_core::ErrorKind::Unavailable);
        }
        let evolved = crate::testing::wide_orders();
        fake.declare(evolved.clone());
        let again = of(std::slice::from_ref(&narrow)).await.expect("known");
        assert_eq!(
            again,
            orders(),
            "what holds the rows is not asked for again"
        );
        let newest = of(&[narrow, wide, longer]).await.expect("declared");
        assert_eq!(newest, evolved);
        let recreated = schemas.of((&home, "c"), &table, LogIndex(9), &[]).await;
        recreated.expect_err("a deleted table's schema is not that of the next one");
    }
}
