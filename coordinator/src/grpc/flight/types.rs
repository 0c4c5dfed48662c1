//! The scalar SQL types, as JDBC and ODBC describe them.

use arrow_flight::sql::{
    Nullable, Searchable, XdbcDataType as Xdbc,
    metadata::{XdbcTypeInfo, XdbcTypeInfoData, XdbcTypeInfoDataBuilder},
};

/// The name, type code, size and literal prefix of each type.
const TYPES: [(&str, Xdbc, i32, Option<&str>); 7] = [
    ("BOOLEAN", Xdbc::XdbcBit, 1, None),
    ("BIGINT", Xdbc::XdbcBigint, 19, None),
    ("DECIMAL", Xdbc::XdbcDecimal, 38, None),
    ("DOUBLE", Xdbc::XdbcDouble, 15, None),
    ("VARCHAR", Xdbc::XdbcVarchar, i32::MAX, Some("'")),
    ("DATE", Xdbc::XdbcDate, 10, Some("DATE '")),
    ("TIMESTAMP", Xdbc::XdbcTimestamp, 26, Some("TIMESTAMP '")),
];

/// The response to `GetXdbcTypeInfo`.
pub(super) fn types() -> XdbcTypeInfoData {
    let mut types = XdbcTypeInfoDataBuilder::new();
    for (name, data_type, size, prefix) in TYPES {
        let is_text = data_type == Xdbc::XdbcVarchar;
        let is_decimal = data_type == Xdbc::XdbcDecimal;
        let is_number = is_decimal || matches!(data_type, Xdbc::XdbcBigint | Xdbc::XdbcDouble);
        let maximum_scale = match data_type {
            Xdbc::XdbcBigint => Some(0),
            Xdbc::XdbcDecimal => Some(size),
            Xdbc::XdbcTimestamp => Some(6),
            _ => None,
        };
        types.append(XdbcTypeInfo {
            type_name: name.to_owned(),
            data_type,
            sql_data_type: data_type,
            column_size: Some(size),
            literal_prefix: prefix.map(str::to_owned),
            literal_suffix: prefix.map(|_| "'".to_owned()),
            create_params: is_decimal.then(|| vec!["precision".into(), "scale".into()]),
            nullable: Nullable::NullabilityNullable,
            case_sensitive: is_text,
            searchable: if is_text {
                Searchable::Full
            } else {
                Searchable::Basic
            },
            unsigned_attribute: is_number.then_some(false),
            auto_increment: is_number.then_some(false),
            minimum_scale: maximum_scale.map(|_| 0),
            maximum_scale,
            num_prec_radix: is_number.then_some(10),
            ..XdbcTypeInfo::default()
        });
    }
    types.build().expect("the columns have equal lengths")
}
