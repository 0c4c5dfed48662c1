//! The rows of a subquery. Each row is evaluated as if it were a person whose tags are its columns.

use std::{collections::BTreeMap, rc::Rc};

use tagma_core::{
    OneId, ShardId, Value,
    schema::{Name, TableKind, TagKind},
    segment::{ColumnRef, Join, Rows, Scalar},
};

use super::{
    Evaluator,
    scalar::Column,
    types::{Type, kind_type},
};
use crate::oracle::{OracleError, Table};

/// The rows that a subquery reads, for all evaluated people.
#[derive(Debug)]
pub(super) struct RowSet {
    columns: Vec<RowColumn>,
    /// The values of each row, by row number.
    values: Vec<Vec<Value>>,
    /// The person of each row.
    owners: Vec<OneId>,
}

#[derive(Debug)]
struct RowColumn {
    table: Name,
    name: Name,
    kind: TagKind,
    /// The column's index in a row's values.
    place: usize,
    /// Whether it is a date column read as `ts`, which gives its midnight in the cluster's zone.
    is_lifted: bool,
}

/// The fake OneID that represents a row during evaluation.
fn row_id(number: usize) -> OneId {
    let number = u32::try_from(number).expect("few rows");
    OneId::new(ShardId::new(1).expect("1 is a shard"), number)
}

impl RowSet {
    /// The person to whom a row belongs.
    pub(super) fn owner(&self, row: OneId) -> OneId {
        self.owners[row.ordinal() as usize]
    }

    fn find(&self, column: &ColumnRef) -> Result<&RowColumn, OracleError> {
        let named = self.columns.iter().filter(|own| own.name == column.name);
        let mut meant = named.filter(|own| {
            column
                .table
                .as_ref()
                .is_none_or(|table| *table == own.table)
        });
        match (meant.next(), meant.next()) {
            (Some(found), None) => Ok(found),
            _ => Err(OracleError::UnknownColumn(column.name.clone())),
        }
    }

    fn add_columns(&mut self, name: &Name, table: &Table, from: usize) {
        let mut add = |own: &Name, place: usize, is_lifted: bool| {
            self.columns.push(RowColumn {
                table: name.clone(),
                name: own.clone(),
                kind: match is_lifted {
                    true => TagKind::Timestamp,
                    false => table.columns[place].1,
                },
                place: from + place,
                is_lifted,
            });
        };
        for (place, (own, _)) in table.columns.iter().enumerate() {
            add(own, place, false);
        }
        for (alias, declared) in [("ts", &table.time), ("event", &table.event)] {
            let alias = Name::new(alias).expect("a name");
            let place = declared.as_ref().and_then(|declared| table.place(declared));
            if let Some(place) = place.filter(|_| table.place(&alias).is_none()) {
                let is_date = table.columns[place].1 == TagKind::Date;
                add(&alias, place, is_date && alias.as_str() == "ts");
            }
        }
    }
}

impl Evaluator<'_> {
    /// An evaluator over the rows that `people` have in the source `rows`. Its filter is not
    /// applied.
    pub(super) fn about_rows(&self, rows: &Rows, people: &[OneId]) -> Result<Self, OracleError> {
        let table = self.table(&rows.table)?;
        if self.rows.is_some() || table.kind == TableKind::Reference {
            return Err(OracleError::Mismatch("rows of nobody".to_owned()));
        }
        let mut set = RowSet {
            columns: Vec::new(),
            values: Vec::new(),
            owners: Vec::new(),
        };
        set.add_columns(&rows.table, table, 0);
        let joined = rows.join.as_ref().map(|join| self.joined(table, join));
        let joined = joined.transpose()?;
        if let (Some(join), Some(_)) = (&rows.join, &joined) {
            set.add_columns(&join.table, self.table(&join.table)?, table.columns.len());
        }
        let mut known: BTreeMap<OneId, Vec<&[Value]>> =
            people.iter().map(|person| (*person, Vec::new())).collect();
        for row in table.rows.iter().filter(|row| row.is_there_at(self.index)) {
            let owner = row
                .person
                .map(|person| self.world.meaning(person, self.index));
            let own = owner.and_then(|owner| known.get_mut(&owner));
            own.into_iter().for_each(|own| own.push(&row.values));
        }
        for (person, own) in known {
            let counting: Vec<Vec<Value>> = match table.kind {
                TableKind::Attributes => table.latest(&own).into_iter().collect(),
                _ => table
                    .counting(own)
                    .into_iter()
                    .map(<[Value]>::to_vec)
                    .collect(),
            };
            let with_partner = |mut row: Vec<Value>| {
                let partner = match &joined {
                    Some(joined) => joined.partner(&row)?,
                    None => &[],
                };
                row.extend_from_slice(partner);
                Some(row)
            };
            for row in counting.into_iter().filter_map(with_partner) {
                set.values.push(row);
                set.owners.push(person);
            }
        }
        Ok(Self {
            people: (0..set.values.len()).map(row_id).collect(),
            rows: Some(Rc::new(set)),
            ..self.clone()
        })
    }

    fn table(&self, name: &Name) -> Result<&Table, OracleError> {
        let unknown = || OracleError::UnknownTable(name.clone());
        self.world.tables.get(name).ok_or_else(unknown)
    }

    fn joined(&self, table: &Table, join: &Join) -> Result<Joined<'_>, OracleError> {
        let reference = self.table(&join.table)?;
        let unknown = |name: &Name| OracleError::UnknownColumn(name.clone());
        let mut on = Vec::new();
        for (own, other) in &join.on {
            let own = table.place(own).ok_or_else(|| unknown(own))?;
            on.push((own, reference.place(other).ok_or_else(|| unknown(other))?));
        }
        let there = reference
            .rows
            .iter()
            .filter(|row| row.is_there_at(self.index));
        let rows = there.map(|row| row.values.as_slice()).collect();
        Ok(Joined {
            on,
            rows: reference.counting(rows),
        })
    }

    /// The current subquery's rows; an error outside a subquery.
    pub(super) fn row_set(&self) -> Result<&RowSet, OracleError> {
        let outside = || OracleError::Mismatch("a column outside of a subquery".to_owned());
        self.rows.as_deref().ok_or_else(outside)
    }

    pub(super) fn column_type(&self, column: &ColumnRef) -> Result<Type, OracleError> {
        Ok(kind_type(self.row_set()?.find(column)?.kind))
    }

    pub(super) fn column_scale(&self, column: &ColumnRef) -> Result<u8, OracleError> {
        Ok(match self.row_set()?.find(column)?.kind {
            TagKind::Decimal { scale, .. } => scale,
            _ => 0,
        })
    }

    /// Whether reading the column converts a date to a timestamp, which may fail.
    pub(super) fn is_lifted(&self, column: &ColumnRef) -> Result<bool, OracleError> {
        Ok(self.row_set()?.find(column)?.is_lifted)
    }

    pub(super) fn column_values(
        &self,
        column: &ColumnRef,
        rows: &[OneId],
    ) -> Result<Column, OracleError> {
        let set = self.row_set()?;
        let column = set.find(column)?;
        let at_home = Self {
            zone: self.world.zone,
            ..self.clone()
        };
        let value = |row: &OneId| match &set.values[row.ordinal() as usize][column.place] {
            Value::Date(day) if column.is_lifted => Ok(Value::Timestamp(at_home.midnight(*day)?)),
            other => Ok(other.clone()),
        };
        rows.iter().map(value).collect()
    }

    /// The value of `scalar` for each row that the evaluated people have in the source `rows`.
    pub(in crate::oracle) fn row_values(
        &self,
        rows: &Rows,
        scalar: &Scalar,
    ) -> Result<Column, OracleError> {
        self.about_rows(rows, &self.people)?.values(scalar)
    }
}

/// The current rows of a joined reference table, and the columns of the join.
struct Joined<'r> {
    /// The indexes of the joined columns: (in the subquery's table, in the reference table).
    on: Vec<(usize, usize)>,
    rows: Vec<&'r [Value]>,
}

impl Joined<'_> {
    /// The reference row whose key matches `row`. A NULL key matches nothing.
    fn partner(&self, row: &[Value]) -> Option<&[Value]> {
        let fits = |partner: &&&[Value]| {
            let mut pairs = self
                .on
                .iter()
                .map(|(own, other)| (&row[*own], &partner[*other]));
            pairs.all(|(own, other)| !own.is_null() && own == other)
        };
        self.rows.iter().find(fits).copied()
    }
}
