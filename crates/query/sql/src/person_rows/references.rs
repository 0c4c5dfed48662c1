//! JOIN and lookups: the columns of a reference table, as functions of its key.
//!
//! A column is thus looked up only for the rows that reach the expression that reads it.

use std::sync::Arc;

use arrow::array::ArrayRef;
use arrow::compute::cast;
use arrow::datatypes::DataType;
use datafusion::execution::TaskContext;
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryReservation};
use futures::TryStreamExt;
use tagma_blocks::{self as blocks, Block, Column, Expr, Function, LookupTable};
use tagma_core::schema::Name;
use tagma_core::segment::{JoinedTable, RowSource};

use super::reader::table;
use crate::arrow_types::column_data_type;
use crate::blocks::{ALL_ONEIDS, BlockRead, table_blocks};
use crate::tables::{Error, TableAt};

/// The memory of the index for one row, about.
const ENTRY_BYTES: usize = 32;

/// Decimals with at most so many digits fit 64 bits.
const NARROW_DIGITS: u8 = 18;

/// The reference tables of a source that are read. A clone shares them.
#[derive(Debug, Clone, Default)]
pub(super) struct References(Vec<Arc<Reference>>);

/// A reference table in memory.
#[derive(Debug)]
pub(super) struct Reference {
    /// Its position among the source's lookups; `None` for the JOIN.
    number: Option<usize>,
    pub(super) join: JoinedTable,
    /// Its columns, of which the first are the key.
    names: Vec<String>,
    rows: LookupTable,
    _memory: MemoryReservation,
}

/// One column of a reference table.
#[derive(Debug)]
struct Lookup(Arc<Reference>, usize);

/// A number as the text of its value in this type.
#[derive(Debug)]
struct NumberText(DataType);

impl References {
    /// `tables` include the reference tables of `source`.
    pub(super) async fn load(
        context: &Arc<TaskContext>,
        source: &RowSource,
        tables: &[TableAt],
    ) -> Result<Self, Error> {
        let lookups = source.lookups.iter().enumerate().rev();
        let mut joins = Vec::from_iter(lookups.map(|(number, join)| (Some(number), join)));
        joins.extend(source.join.as_ref().map(|join| (None, join)));
        let mut loaded: Vec<Arc<Reference>> = Vec::new();
        for (number, join) in joins {
            let mut names: Vec<&Name> = Vec::new();
            for column in &source.columns {
                names.extend((column.joined && column.lookup == number).then_some(&column.name));
            }
            for later in &loaded {
                if number.is_some() && later.join.through == number {
                    names.extend(later.join.on.iter().map(|(own, _)| own));
                }
            }
            if number.is_none() || !names.is_empty() {
                let at = table(tables, &join.table)?;
                let reference = Reference::load(context, at, number, join, &names).await?;
                loaded.push(Arc::new(reference));
            }
        }
        Ok(Self(loaded))
    }

    /// The lookup with this position, or the JOIN.
    pub(super) fn get(&self, number: Option<usize>) -> Result<Arc<Reference>, Error> {
        let found = self.0.iter().find(|own| own.number == number).cloned();
        found.ok_or(Error::Shape("a column has no reference table"))
    }
}

impl Reference {
    async fn load(
        context: &Arc<TaskContext>,
        at: TableAt,
        number: Option<usize>,
        join: &JoinedTable,
        columns: &[&Name],
    ) -> Result<Self, Error> {
        let mut read = BlockRead {
            at: at.resolved(),
            names: Vec::new(),
            filters: Vec::new(),
            oneids: ALL_ONEIDS,
            row_scope: None,
            needs_order: false,
        };
        let mut keys = Vec::with_capacity(join.on.len());
        for (_, name) in &join.on {
            keys.push(comparable(read.column(name.as_str()), join, name)?);
        }
        for name in columns {
            read.column(name.as_str());
        }
        let names = read.names.clone();
        let source = table_blocks(read, context)?;
        let mut parts = vec![source.empty];
        parts.extend(source.blocks.try_collect::<Vec<_>>().await?);
        let rows = Block::concat(&parts)?;
        let memory = MemoryConsumer::new("a reference table in a subquery");
        let memory = memory.register(context.memory_pool());
        memory.try_resize(rows.bytes() + rows.rows() * ENTRY_BYTES)?;
        Ok(Self {
            number,
            join: join.clone(),
            names,
            rows: LookupTable::new(rows.into(), &keys)?,
            _memory: memory,
        })
    }

    /// Its column `name` for the row with `keys`, or NULL.
    pub(super) fn column(self: Arc<Self>, name: &Name, keys: Vec<Expr>) -> Result<Expr, Error> {
        let position = self.names.iter().position(|own| own == name.as_str());
        let position = position.ok_or(Error::Shape("a column was not read"))?;
        let data_type = data_type(&self.join, name)?;
        let keys = keys.into_iter().zip(&self.join.on);
        let keys = keys.map(|(key, (_, own))| comparable(key, &self.join, own));
        let keys = keys.collect::<Result<_, _>>()?;
        let lookup = Box::new(Lookup(self, position));
        Ok(Expr::call(lookup, None, keys, data_type))
    }
}

fn data_type(join: &JoinedTable, name: &Name) -> Result<DataType, Error> {
    let column = join.table.column(name.as_str());
    let column = column.ok_or(Error::Shape("a JOIN column is not declared"))?;
    Ok(column_data_type(column.column_type))
}

/// The form in which `key` is compared with the column `name`: text, unless it fits 64 bits.
fn comparable(key: Expr, join: &JoinedTable, name: &Name) -> Result<Expr, Error> {
    let data_type = data_type(join, name)?;
    let is_wide = matches!(data_type, DataType::Decimal128(digits, _) if digits > NARROW_DIGITS);
    if !is_wide && data_type != DataType::Float64 {
        return Ok(key);
    }
    let function = Box::new(NumberText(data_type));
    Ok(Expr::call(function, None, vec![key], DataType::Utf8))
}

impl Function for Lookup {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        let keys = arguments.iter().map(Column::from_arrow);
        let keys = keys.collect::<blocks::Result<Vec<_>>>()?;
        self.0.rows.column_for(&keys, self.1)?.to_arrow()
    }

    fn of_columns(&self, keys: &[Column]) -> Option<Column> {
        self.0.rows.column_for(keys, self.1).ok()
    }
}

impl Function for NumberText {
    fn call(&self, arguments: Vec<ArrayRef>, _rows: usize) -> blocks::Result<ArrayRef> {
        cast(&cast(&arguments[0], &self.0)?, &DataType::Utf8)
    }
}
