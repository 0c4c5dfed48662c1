//! Schema evolution: a table may gain columns and identifiers, its types may be widened, and a
//! table of people may be converted between `events`, `keyed` and `attributes`.
//!
//! Stored rows keep their values, because every value of a narrower type is exactly representable
//! in the wider one. This module does not depend on how rows are stored.

use super::{Column, ColumnType, Name, TableKind, TableSchema};
use crate::{Diagnostic, Message, ToMessage};

/// The number of digits of the maximum Int64.
pub(super) const INT_DIGITS: u8 = 19;

/// Why a schema change is not allowed, and what to do instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NoSuccessor {
    /// A column was removed.
    #[error(
        "the document omits column `{column}` of table `{table}`: columns cannot be removed, \
         because existing rows contain them; add it back"
    )]
    Removed {
        /// The table.
        table: Name,
        /// The column.
        column: Name,
    },
    /// A column's new type cannot hold all of its values.
    #[error(
        "column `{column}` of table `{table}` cannot be changed from {is} to {asked}: {hint}; keep \
         the type, or add a column with a different name"
    )]
    Narrowed {
        /// The table.
        table: Name,
        /// The column.
        column: Name,
        /// Its current type.
        is: ColumnType,
        /// The requested type.
        asked: ColumnType,
        /// Which changes are allowed, or why this one is not.
        hint: String,
    },
    /// The key of a converted table has a column that no existing row has.
    #[error(
        "key column `{column}` is not a column of existing table `{table}`, so its rows would have \
         no key: choose existing columns"
    )]
    NewKeyColumn {
        /// The table.
        table: Name,
        /// The column.
        column: Name,
    },
    /// A setting that cannot change differs.
    #[error(
        "`{what}` of existing table `{table}` cannot be changed from {is} to {asked}: only adding \
         columns or identifiers, widening types and converting between events, keyed and \
         attributes are allowed; keep the setting, or declare a table with a different name and \
         load into it"
    )]
    Other {
        /// The table.
        table: Name,
        /// The name of the setting in the table's document.
        what: &'static str,
        /// The current value.
        is: String,
        /// The requested value.
        asked: String,
    },
}

impl ToMessage for NoSuccessor {
    fn to_message(&self) -> Message {
        let diagnostic = match self {
            Self::Removed { column, .. } => {
                Diagnostic::new("column_removed").with("column", column)
            }
            Self::Narrowed {
                column, is, asked, ..
            } => Diagnostic::new("column_narrowed")
                .with("column", column)
                .with("from", is)
                .with("to", asked),
            Self::NewKeyColumn { column, .. } => {
                Diagnostic::new("new_key_column").with("column", column)
            }
            Self::Other { table, what, .. } => Diagnostic::new("table_setting_fixed")
                .with("table", table)
                .with("key", what),
        };
        Message::new(self, diagnostic)
    }
}

impl ColumnType {
    /// Whether `wider` can represent every value of this type exactly.
    ///
    /// An Int64 fits a decimal with 19 digits before the point, but not always a float. Every value
    /// has a canonical text form.
    pub fn fits_into(self, wider: Self) -> bool {
        let digits = |precision: u8, scale: u8| precision.saturating_sub(scale);
        match (self, wider) {
            (Self::Int, Self::Decimal { precision, scale }) => {
                digits(precision, scale) >= INT_DIGITS
            }
            (
                Self::Decimal {
                    precision: p,
                    scale: s,
                },
                Self::Decimal { precision, scale },
            ) => scale >= s && digits(precision, scale) >= digits(p, s),
            (_, Self::Text) => true,
            (a, b) => a == b,
        }
    }

    /// A hint for error messages that lists the types it can be widened to.
    fn wider_types(self) -> String {
        match self {
            Self::Int => {
                "an int can be widened only to decimal(p,s) with at least 19 digits before the \
                 decimal point, such as decimal(21,2), or to text"
                    .to_owned()
            }
            Self::Decimal { precision, scale } => format!(
                "it can be widened only to a decimal with at least {} digits before the decimal \
                 point and {scale} after it, or to text",
                precision.saturating_sub(scale)
            ),
            Self::Text => "existing values would not be preserved".to_owned(),
            Self::Bool | Self::Float | Self::Date | Self::Timestamp => {
                "it can be widened only to text".to_owned()
            }
        }
    }
}

impl TableSchema {
    /// Checks that rows stored under this schema can be read under `new`.
    ///
    /// # Errors
    /// The first incompatibility.
    pub fn check_successor(&self, new: &Self) -> Result<(), NoSuccessor> {
        self.check_fixed(new)?;
        for column in &self.columns {
            let Some(asked) = new.column(column.name.as_str()) else {
                return Err(NoSuccessor::Removed {
                    table: self.name.clone(),
                    column: column.name.clone(),
                });
            };
            let hint = if !column.column_type.fits_into(asked.column_type) {
                Some(column.column_type.wider_types())
            } else if becomes_text(column, asked) {
                self.obstacle_to_text(column, new).map(str::to_owned)
            } else {
                None
            };
            if let Some(hint) = hint {
                return Err(NoSuccessor::Narrowed {
                    table: self.name.clone(),
                    column: column.name.clone(),
                    is: column.column_type,
                    asked: asked.column_type,
                    hint,
                });
            }
        }
        let mut key = new.key.iter();
        match key.find(|name| self.column(name.as_str()).is_none()) {
            None => Ok(()),
            Some(column) => Err(NoSuccessor::NewKeyColumn {
                table: self.name.clone(),
                column: column.clone(),
            }),
        }
    }

    /// Why a column cannot be widened to text, if it orders or identifies rows.
    fn obstacle_to_text(&self, column: &Column, new: &Self) -> Option<&'static str> {
        let name = Some(&column.name);
        if self.time.as_ref() == name {
            Some("it is the time column")
        } else if new.version.as_ref() == name {
            Some("it is the version column, and text has a different order")
        } else if new.key.contains(&column.name) && column.column_type != ColumnType::Int {
            Some("it is a key column, and files can write one value in several ways")
        } else {
            None
        }
    }

    /// Whether `new` converts this table of people: its kind, key, version or time differs. Every
    /// row stays stored, so a conversion only changes which rows are in effect, and their order.
    pub fn is_converted_by(&self, new: &Self) -> bool {
        self.kind.is_of_people()
            && new.kind.is_of_people()
            && (self.kind, &self.key, &self.version, &self.time)
                != (new.kind, &new.key, &new.version, &new.time)
    }

    /// A description of which rows supersede each other: the table's kind, key and ranking column.
    /// Two schemas with the same text rank their rows alike.
    pub fn ranking_rule(&self) -> String {
        let (key, rank) = (listed(&self.key), named(self.rank_column()));
        match self.kind {
            // The text differs from that of older versions, so that runs whose superseded rows were
            // found without regard to identifiers are split again.
            TableKind::Attributes => format!("attributes per identifiers {rank}"),
            kind => format!("{} {key} {rank}", kind.name()),
        }
    }

    /// The columns that `new` widens to text.
    pub fn columns_widened_to_text<'a>(&'a self, new: &'a Self) -> impl Iterator<Item = &'a Name> {
        let widened = self.columns.iter().filter(|column| {
            let asked = new.column(column.name.as_str());
            asked.is_some_and(|asked| becomes_text(column, asked))
        });
        widened.map(|column| &column.name)
    }

    /// Whether existing rows are read differently under `new`: it converts the table, or widens a
    /// column to text. Such a change needs `ROW_CHANGES_LEVEL`.
    pub fn is_reinterpreted_by(&self, new: &Self) -> bool {
        self.is_converted_by(new) || self.columns_widened_to_text(new).next().is_some()
    }

    /// Whether a live tag over this table, published under this schema, may be wrong under `new`.
    /// Live values are updated with the schema that their run used.
    pub fn outdates_live_reader(&self, new: &Self, reads_column: &dyn Fn(&Name) -> bool) -> bool {
        self.is_converted_by(new) || self.columns_widened_to_text(new).any(reads_column)
    }

    /// The types and columns of the identifiers that only `new` has.
    pub fn identifiers_added_by<'a>(&self, new: &'a Self) -> Vec<&'a (Name, Name)> {
        new.identifiers
            .iter()
            .filter(|pair| !self.identifiers.contains(pair))
            .collect()
    }

    /// Checks the settings other than the columns, such as the kind, key, time and identifiers.
    fn check_fixed(&self, new: &Self) -> Result<(), NoSuccessor> {
        let zone = |table: &Self| {
            let own = table.timezone.clone();
            own.unwrap_or_else(|| "the cluster default".to_owned())
        };
        let pairs = |table: &Self| {
            let pairs = table.identifiers.iter();
            let mut pairs: Vec<String> = pairs
                .map(|(id, column)| format!("{id}: {column}"))
                .collect();
            // The order of identifiers sets priorities only for a new table, so ignore it here.
            pairs.sort_unstable();
            format!("{{{}}}", pairs.join(", "))
        };
        let is_stored = |name: &Name| self.column(name.as_str()).is_some();
        let parts: [(&'static str, [String; 2]); 8] = [
            ("kind", [self, new].map(|t| t.kind.name().to_owned())),
            ("key", [self, new].map(|t| listed(&t.key))),
            ("version", [self, new].map(|t| named(t.version.as_ref()))),
            ("time", [self, new].map(|t| named(t.time.as_ref()))),
            ("event", [self, new].map(|t| named(t.event.as_ref()))),
            ("timezone", [self, new].map(zone)),
            ("identifiers", [self, new].map(pairs)),
            ("keep_ids", [self, new].map(|t| t.keep_ids.to_string())),
        ];
        let gains_identifiers = !self.identifiers.is_empty()
            && !self.identifiers_added_by(new).is_empty()
            && new.identifiers_added_by(self).is_empty();
        for (what, [is, asked]) in parts {
            // A stored column that becomes an identifier stays stored.
            if gains_identifiers && (what == "identifiers" || (what == "keep_ids" && new.keep_ids))
            {
                continue;
            }
            let is_convertible = match what {
                "kind" | "key" | "version" => true,
                // Run files record whether they are sorted by time, but not by which column.
                "time" => self.time.is_none() && new.time.iter().all(is_stored),
                _ => false,
            };
            if is != asked && !(is_convertible && self.is_converted_by(new)) {
                return Err(NoSuccessor::Other {
                    table: self.name.clone(),
                    what,
                    is,
                    asked,
                });
            }
        }
        Ok(())
    }

    /// Whether rows that were written by `older` can be read by this schema.
    pub fn covers(&self, older: &Self) -> bool {
        let mut columns = older.columns.iter();
        (self.kind == older.kind || older.is_converted_by(self))
            && (older.time.is_none() || older.time == self.time)
            && columns.all(|column| self.covers_column(column))
    }

    /// Whether values of `column` can be read by this schema.
    pub fn covers_column(&self, column: &Column) -> bool {
        let own = self.column(column.name.as_str());
        own.is_some_and(|own| column.column_type.fits_into(own.column_type))
    }

    /// This schema with the types of `stored` where those are wider, so that it can read rows
    /// stored under either.
    #[must_use]
    pub fn widened_by<'a>(&self, stored: impl IntoIterator<Item = &'a Column>) -> Self {
        let mut widened = self.clone();
        for other in stored {
            let own = widened.columns.iter_mut();
            for column in own.filter(|column| column.name == other.name) {
                if column.column_type.fits_into(other.column_type) {
                    column.column_type = other.column_type;
                }
            }
        }
        widened
    }
}

fn becomes_text(old: &Column, new: &Column) -> bool {
    old.column_type != ColumnType::Text && new.column_type == ColumnType::Text
}

fn named(name: Option<&Name>) -> String {
    name.map_or_else(|| "none".to_owned(), |name| format!("`{name}`"))
}

fn listed(names: &[Name]) -> String {
    let names: Vec<&str> = names.iter().map(Name::as_str).collect();
    format!("[{}]", names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::{DecimalMark, KeyScope, TableKind};

    fn name(text: &str) -> Name {
        Name::new(text).expect("a name")
    }

    fn decimal(precision: u8, scale: u8) -> ColumnType {
        ColumnType::Decimal { precision, scale }
    }

    fn table(columns: &[(&str, ColumnType)]) -> TableSchema {
        let columns = columns
            .iter()
            .map(|(text, column_type)| Column::new(name(text), *column_type));
        TableSchema {
            columns: columns.collect(),
            identifiers: vec![(name("phone"), name("mobile"))],
            key: vec![name("a")],
            ..TableSchema::new(name("t"), TableKind::Keyed)
        }
    }

    #[test]
    fn a_type_is_wider_only_where_every_value_stays_exact() {
        let all = [
            ColumnType::Bool,
            ColumnType::Int,
            ColumnType::Float,
            ColumnType::Text,
            ColumnType::Date,
            ColumnType::Timestamp,
            decimal(12, 2),
            decimal(14, 2),
            decimal(14, 4),
            decimal(13, 4),
            decimal(19, 0),
            decimal(21, 2),
            decimal(38, 20),
        ];
        let wider = [
            (ColumnType::Int, decimal(19, 0)),
            (ColumnType::Int, decimal(21, 2)),
            (decimal(12, 2), decimal(14, 2)),
            (decimal(12, 2), decimal(14, 4)),
            (decimal(12, 2), decimal(21, 2)),
            (decimal(12, 2), decimal(38, 20)),
            (decimal(14, 2), decimal(21, 2)),
            (decimal(19, 0), decimal(21, 2)),
            (decimal(14, 2), decimal(38, 20)),
            (decimal(14, 4), decimal(38, 20)),
            (decimal(13, 4), decimal(14, 4)),
            (decimal(13, 4), decimal(38, 20)),
        ];
        for from in all {
            for to in all {
                let expected = from == to || to == ColumnType::Text || wider.contains(&(from, to));
                assert_eq!(from.fits_into(to), expected, "{from} → {to}");
            }
        }
    }

    #[test]
    fn columns_are_added_and_widened_in_any_order() {
        let old = table(&[("a", ColumnType::Int), ("b", decimal(12, 2))]);
        let new = table(&[
            ("c", ColumnType::Text),
            ("b", decimal(14, 3)),
            ("a", ColumnType::Int),
        ]);
        assert_eq!(old.check_successor(&new), Ok(()));
        let strict = TableSchema {
            patterns: vec![(name("c"), "[a-z]+".to_owned())],
            ..new.clone()
        };
        assert_eq!(new.check_successor(&strict), Ok(()));
        assert_eq!(strict.check_successor(&new), Ok(()));
        assert!(new.covers(&old) && !old.covers(&new));
        assert_eq!(
            old.widened_by(&new.columns),
            table(&[("a", ColumnType::Int), ("b", decimal(14, 3))])
        );
        assert_eq!(new.widened_by(&old.columns), new);
    }

    #[test]
    fn only_a_table_of_people_is_converted_and_only_with_an_existing_key() {
        let keyed = table(&[("a", ColumnType::Int), ("b", ColumnType::Date)]);
        let of_kind = |kind: TableKind| TableSchema {
            kind,
            key: keyed
                .key
                .iter()
                .filter(|_| kind.has_key())
                .cloned()
                .collect(),
            version: kind.has_key().then(|| name("b")),
            ..keyed.clone()
        };
        for from in TableKind::ALL {
            for to in TableKind::ALL {
                let expected = from == to || (from.is_of_people() && to.is_of_people());
                let (old, new) = (of_kind(from), of_kind(to));
                assert_eq!(
                    old.check_successor(&new).is_ok(),
                    expected,
                    "{from:?} {to:?}"
                );
                assert_eq!(new.covers(&old), expected, "{from:?} {to:?}");
            }
        }
        let switched = TableSchema {
            key_scope: Some(KeyScope::Table),
            decimal_mark: Some(DecimalMark::Comma),
            ..keyed.clone()
        };
        assert_eq!(keyed.check_successor(&switched), Ok(()));
        assert_eq!(switched.check_successor(&keyed), Ok(()));
        let mut events = of_kind(TableKind::Events);
        assert!(events.outdates_live_reader(&keyed, &|_| false));
        assert!(!events.outdates_live_reader(&events, &|_| true));
        events.columns.remove(0);
        let error = events
            .check_successor(&keyed)
            .expect_err("no row has a key");
        assert!(
            error
                .to_string()
                .starts_with("key column `a` is not a column")
        );
    }

    #[test]
    fn a_stored_column_becomes_the_time_of_a_table_that_has_none() {
        let without = table(&[("a", ColumnType::Int), ("b", ColumnType::Date)]);
        let timed = |time: &str| TableSchema {
            time: Some(name(time)),
            ..table(&[
                ("a", ColumnType::Int),
                ("b", ColumnType::Date),
                ("c", ColumnType::Date),
            ])
        };
        assert_eq!(without.check_successor(&timed("b")), Ok(()));
        assert!(without.is_reinterpreted_by(&timed("b")));
        let untimed = TableSchema {
            time: None,
            ..timed("b")
        };
        for (old, new) in [
            (&without, timed("c")),
            (&timed("b"), timed("c")),
            (&timed("b"), untimed),
        ] {
            let error = old.check_successor(&new).expect_err("rejected");
            assert!(error.to_string().starts_with("`time` of"), "{error}");
        }
    }

    #[test]
    fn columns_that_order_or_identify_rows_keep_their_meaning() {
        let with = |text: &str| {
            let columns = [
                ("a", ColumnType::Int),
                ("day", ColumnType::Date),
                ("v", ColumnType::Int),
                ("at", ColumnType::Timestamp),
                ("b", ColumnType::Float),
            ];
            let columns = columns.map(|c| {
                if c.0 == text {
                    (c.0, ColumnType::Text)
                } else {
                    c
                }
            });
            TableSchema {
                key: vec![name("a"), name("day")],
                version: Some(name("v")),
                time: Some(name("at")),
                ..table(&columns)
            }
        };
        let old = with("");
        for column in ["a", "b"] {
            assert_eq!(old.check_successor(&with(column)), Ok(()));
            assert!(old.is_reinterpreted_by(&with(column)));
        }
        for (column, role) in [("day", "key"), ("v", "version"), ("at", "time")] {
            let error = old.check_successor(&with(column)).expect_err("rejected");
            assert!(
                error.to_string().contains(&format!("{role} column")),
                "{error}"
            );
        }
        assert!(old.outdates_live_reader(&with("b"), &|name| name.as_str() == "b"));
        assert!(!old.outdates_live_reader(&with("b"), &|name| name.as_str() == "v"));
    }

    #[test]
    fn what_older_rows_could_not_be_read_by_is_refused_with_what_to_do() {
        let old = table(&[("a", ColumnType::Int), ("b", decimal(12, 2))]);
        let refused = |new: &TableSchema, parts: &[&str]| {
            let told = old.check_successor(new).expect_err("refused").to_string();
            for part in parts {
                assert!(told.contains(part), "{told}");
            }
        };
        let removed = table(&[("a", ColumnType::Int)]);
        refused(&removed, &["omits column `b`", "add it back"]);
        let narrowed = table(&[("a", ColumnType::Int), ("b", decimal(12, 1))]);
        refused(
            &narrowed,
            &["decimal(12,2)", "decimal(12,1)", "10 digits before"],
        );
        let inexact = table(&[("a", ColumnType::Float), ("b", decimal(12, 2))]);
        refused(
            &inexact,
            &[
                "from int",
                "cannot be changed from int to float",
                "decimal(21,2)",
            ],
        );
        let change = |f: &dyn Fn(&mut TableSchema)| {
            let mut new = old.clone();
            f(&mut new);
            new
        };
        refused(
            &change(&|t| t.kind = TableKind::Reference),
            &[
                "`kind` of existing table `t` cannot be changed from keyed to reference",
                "a different name",
            ],
        );
        for converted in [
            change(&|t| t.key = vec![name("a"), name("b")]),
            change(&|t| t.version = Some(name("b"))),
        ] {
            assert_eq!(old.check_successor(&converted), Ok(()));
            assert_ne!(old.ranking_rule(), converted.ranking_rule());
        }
        let gained = change(&|t| t.identifiers.push((name("crm_id"), name("crm_id"))));
        assert_eq!(old.check_successor(&gained), Ok(()));
        assert!(gained.check_successor(&old).is_err());
        refused(
            &change(&|t| t.identifiers = vec![(name("crm_id"), name("crm_id"))]),
            &[
                "`identifiers` of existing table `t` cannot be changed from {phone: mobile} to \
                 {crm_id: crm_id}",
            ],
        );
        refused(
            &change(&|t| t.timezone = Some("Asia/Shanghai".to_owned())),
            &[
                "`timezone` of existing table `t` cannot be changed from the cluster default to \
                 Asia/Shanghai",
            ],
        );
    }
}
