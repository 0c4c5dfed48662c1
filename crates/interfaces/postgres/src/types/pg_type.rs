//! The types of columns and parameters, and which Arrow types they stand for.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, FieldRef, Schema};
use pgwire::messages::data::{FieldDescription, RowDescription};

use crate::error::{Error, Result, code};

/// The key in a field's metadata with which `pg_catalog` names a column's type by OID.
const TYPE_KEY: &str = "pg_type";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scalar {
    Bool,
    Bytea,
    Char,
    Name,
    Int2,
    Int4,
    Int8,
    Oid,
    Float4,
    Float8,
    Numeric,
    Text,
    Varchar,
    Bpchar,
    Json,
    Jsonb,
    Uuid,
    Date,
    Time,
    Timestamp,
    Timestamptz,
    Interval,
}

struct TypeEntry {
    scalar: Scalar,
    oid: u32,
    array_oid: u32,
    /// In bytes; -1 if it varies.
    size: i16,
    /// The type of such a parameter in the SQL service.
    sql_name: &'static str,
}

/// Of the entries with one `sql_name`, the first describes a parameter of that type.
const TYPES: [TypeEntry; 22] = [
    entry(Scalar::Bool, 16, 1000, 1, "BOOLEAN"),
    entry(Scalar::Int8, 20, 1016, 8, "BIGINT"),
    entry(Scalar::Int4, 23, 1007, 4, "INTEGER"),
    entry(Scalar::Int2, 21, 1005, 2, "INTEGER"),
    entry(Scalar::Oid, 26, 1028, 4, "OID"),
    entry(Scalar::Float8, 701, 1022, 8, "DOUBLE"),
    entry(Scalar::Float4, 700, 1021, 4, "DOUBLE"),
    entry(Scalar::Numeric, 1700, 1231, -1, "DECIMAL"),
    entry(Scalar::Text, 25, 1009, -1, "TEXT"),
    entry(Scalar::Varchar, 1043, 1015, -1, "TEXT"),
    entry(Scalar::Bpchar, 1042, 1014, -1, "TEXT"),
    entry(Scalar::Name, 19, 1003, 64, "TEXT"),
    entry(Scalar::Char, 18, 1002, 1, "TEXT"),
    entry(Scalar::Json, 114, 199, -1, "TEXT"),
    entry(Scalar::Jsonb, 3802, 3807, -1, "TEXT"),
    entry(Scalar::Uuid, 2950, 2951, 16, "TEXT"),
    entry(Scalar::Bytea, 17, 1001, -1, "TEXT"),
    entry(Scalar::Time, 1083, 1183, 8, "TIME"),
    entry(Scalar::Date, 1082, 1182, 4, "DATE"),
    entry(Scalar::Timestamptz, 1184, 1185, 8, "TIMESTAMP"),
    entry(
        Scalar::Timestamp,
        1114,
        1115,
        8,
        "TIMESTAMP WITHOUT TIME ZONE",
    ),
    entry(Scalar::Interval, 1186, 1187, 16, "INTERVAL"),
];

const fn entry(
    scalar: Scalar,
    oid: u32,
    array_oid: u32,
    size: i16,
    sql_name: &'static str,
) -> TypeEntry {
    TypeEntry {
        scalar,
        oid,
        array_oid,
        size,
        sql_name,
    }
}

/// A scalar type, or a one-dimensional array of one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PgType {
    pub(super) scalar: Scalar,
    pub(super) is_array: bool,
}

/// A column of a result.
#[derive(Debug, Clone)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) pg_type: PgType,
    /// The precision and scale of a decimal, or -1.
    pub(crate) modifier: i32,
}

pub(crate) type Columns = Arc<[Column]>;

/// Which of a list of values are binary. One entry applies to all values, and none means text.
#[derive(Debug, Clone, Default)]
pub(crate) struct Formats(Vec<bool>);

impl Scalar {
    /// Types without a counterpart are sent as text.
    pub(super) fn of(data_type: &DataType) -> Self {
        use DataType as Arrow;
        match data_type {
            Arrow::Boolean => Self::Bool,
            Arrow::Int8 | Arrow::Int16 | Arrow::UInt8 => Self::Int2,
            Arrow::Int32 | Arrow::UInt16 => Self::Int4,
            // Ranks and row numbers are unsigned.
            Arrow::Int64 | Arrow::UInt32 | Arrow::UInt64 => Self::Int8,
            Arrow::Float16 | Arrow::Float32 => Self::Float4,
            Arrow::Float64 => Self::Float8,
            Arrow::Decimal32(..)
            | Arrow::Decimal64(..)
            | Arrow::Decimal128(..)
            | Arrow::Decimal256(..) => Self::Numeric,
            Arrow::Binary | Arrow::LargeBinary | Arrow::BinaryView | Arrow::FixedSizeBinary(_) => {
                Self::Bytea
            }
            Arrow::Date32 | Arrow::Date64 => Self::Date,
            Arrow::Time32(_) | Arrow::Time64(_) => Self::Time,
            Arrow::Timestamp(_, None) => Self::Timestamp,
            Arrow::Timestamp(_, Some(_)) => Self::Timestamptz,
            Arrow::Interval(_) | Arrow::Duration(_) => Self::Interval,
            Arrow::Dictionary(_, values) => Self::of(values),
            _ => Self::Text,
        }
    }

    fn entry(self) -> &'static TypeEntry {
        let entry = TYPES.iter().find(|entry| entry.scalar == self);
        entry.expect("every type has an entry")
    }

    /// Whether the binary format of a value is its text.
    pub(super) fn is_text(self) -> bool {
        matches!(
            self,
            Self::Text | Self::Varchar | Self::Bpchar | Self::Name | Self::Json
        )
    }

    fn can_hold(self, data_type: &DataType) -> bool {
        let own = Self::of(data_type);
        let converts = match self {
            Self::Int2 | Self::Int4 | Self::Int8 | Self::Oid | Self::Numeric => {
                matches!(own, Self::Int2 | Self::Int4 | Self::Int8 | Self::Numeric)
            }
            Self::Float8 => data_type.is_numeric(),
            Self::Char | Self::Jsonb | Self::Uuid => own == Self::Text,
            _ => self.is_text(),
        };
        own == self || converts || data_type.is_null()
    }
}

impl PgType {
    pub(crate) const TEXT: Self = Self {
        scalar: Scalar::Text,
        is_array: false,
    };

    pub(super) fn of(data_type: &DataType) -> Self {
        let element = list_element(data_type);
        Self {
            scalar: Scalar::of(element.map_or(data_type, |field| field.data_type())),
            is_array: element.is_some(),
        }
    }

    pub(crate) fn from_oid(oid: u32) -> Option<Self> {
        let has_oid = |entry: &&TypeEntry| oid == entry.oid || oid == entry.array_oid;
        TYPES.iter().find(has_oid).map(|entry| Self {
            scalar: entry.scalar,
            is_array: oid == entry.array_oid,
        })
    }

    /// The type of a parameter that the SQL service has described.
    pub(crate) fn from_sql_name(name: &str) -> Self {
        let element = name.strip_suffix("[]");
        let scalar_name = element.unwrap_or(name);
        let entry = TYPES.iter().find(|entry| entry.sql_name == scalar_name);
        Self {
            scalar: entry.map_or(Scalar::Text, |entry| entry.scalar),
            is_array: element.is_some(),
        }
    }

    pub(crate) fn sql_name(self) -> String {
        let brackets = if self.is_array { "[]" } else { "" };
        format!("{}{brackets}", self.scalar.entry().sql_name)
    }

    pub(crate) fn oid(self) -> u32 {
        let entry = self.scalar.entry();
        if self.is_array {
            entry.array_oid
        } else {
            entry.oid
        }
    }

    /// Whether a column of `data_type` can be sent as this type. Single values may still not fit.
    pub(crate) fn can_hold(self, data_type: &DataType) -> bool {
        match list_element(data_type) {
            Some(element) if self.is_array => self.scalar.can_hold(element.data_type()),
            None if self.is_array => data_type.is_null(),
            _ => self.scalar.can_hold(data_type),
        }
    }
}

pub(super) fn list_element(data_type: &DataType) -> Option<&FieldRef> {
    match data_type {
        DataType::List(field) | DataType::LargeList(field) | DataType::FixedSizeList(field, _) => {
            Some(field)
        }
        _ => None,
    }
}

impl Column {
    /// The columns of a result with this schema.
    pub(crate) fn all_of(schema: &Schema) -> Result<Columns> {
        if i16::try_from(schema.fields().len()).is_err() {
            let message = format!("a result can have at most {} columns", i16::MAX);
            return Err(Error::new(code::LIMIT_EXCEEDED, message));
        }
        Ok(schema
            .fields()
            .iter()
            .map(|field| Self::of(field))
            .collect())
    }

    fn of(field: &Field) -> Self {
        let oid = field.metadata().get(TYPE_KEY);
        let named = oid.and_then(|oid| PgType::from_oid(oid.parse().ok()?));
        let named = named.filter(|named| named.can_hold(field.data_type()));
        let modifier = match field.data_type() {
            // Computed decimals have the greatest precision, and PostgreSQL declares none for them.
            DataType::Decimal128(precision @ ..38, scale @ 0..) => {
                (i32::from(*precision) << 16) + i32::from(*scale) + 4
            }
            _ => -1,
        };
        Self {
            name: field.name().replace('\0', " "),
            pg_type: named.unwrap_or_else(|| PgType::of(field.data_type())),
            modifier,
        }
    }
}

impl Formats {
    pub(crate) fn new(codes: &[i16]) -> Result<Self> {
        if let Some(code) = codes.iter().find(|code| !matches!(code, 0 | 1)) {
            let message = format!("unknown format code {code}: use 0 for text or 1 for binary");
            return Err(Error::protocol(message));
        }
        Ok(Self(codes.iter().map(|code| *code == 1).collect()))
    }

    /// Checks that the formats apply to `count` values.
    pub(crate) fn check(&self, count: usize) -> Result<()> {
        match self.0.len() {
            formats if formats <= 1 || formats == count => Ok(()),
            formats => Err(Error::protocol(format!(
                "the Bind message has {formats} formats for {count} values"
            ))),
        }
    }

    pub(crate) fn is_binary(&self, index: usize) -> bool {
        self.0.get(index).or(self.0.first()) == Some(&true)
    }

    /// The message that announces `columns` in these formats.
    pub(crate) fn describe(&self, columns: &[Column]) -> Result<RowDescription> {
        self.check(columns.len())?;
        let fields = columns.iter().enumerate().map(|(index, column)| {
            let PgType { scalar, is_array } = column.pg_type;
            let size = if is_array { -1 } else { scalar.entry().size };
            let (name, oid) = (column.name.clone(), column.pg_type.oid());
            let format = self.is_binary(index).into();
            FieldDescription::new(name, 0, 0, oid, size, column.modifier, format)
        });
        Ok(RowDescription::new(fields.collect()))
    }
}
