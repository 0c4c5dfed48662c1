//! The server's capabilities, which drivers read with `GetSqlInfo`.

use std::collections::BTreeMap;

use arrow_flight::sql::{
    SqlInfo, SqlNullOrdering, SqlSupportedCaseSensitivity, SqlSupportedTransaction,
    metadata::{SqlInfoData, SqlInfoDataBuilder},
};

/// The boolean properties that are reported as true.
const SUPPORTED: [SqlInfo; 10] = [
    SqlInfo::FlightSqlServerReadOnly,
    SqlInfo::FlightSqlServerSql,
    SqlInfo::SqlAllTablesAreSelectable,
    SqlInfo::SqlSupportsColumnAliasing,
    SqlInfo::SqlSupportsTableCorrelationNames,
    SqlInfo::SqlSupportsExpressionsInOrderBy,
    SqlInfo::SqlSupportsOrderByUnrelated,
    SqlInfo::SqlNullPlusNullIsNull,
    SqlInfo::SqlCorrelatedSubqueriesSupported,
    SqlInfo::SqlCatalogAtStart,
];

const UNSUPPORTED: [SqlInfo; 20] = [
    SqlInfo::FlightSqlServerSubstrait,
    SqlInfo::FlightSqlServerCancel,
    SqlInfo::SqlDdlCatalog,
    SqlInfo::SqlDdlSchema,
    SqlInfo::SqlDdlTable,
    SqlInfo::SqlSupportsDifferentTableCorrelationNames,
    SqlInfo::SqlSupportsLikeEscapeClause,
    SqlInfo::SqlSupportsNonNullableColumns,
    SqlInfo::SqlSupportsIntegrityEnhancementFacility,
    SqlInfo::SqlSelectForUpdateSupported,
    SqlInfo::SqlStoredProceduresSupported,
    SqlInfo::SqlMaxRowSizeIncludesBlobs,
    SqlInfo::SqlTransactionsSupported,
    SqlInfo::SqlDataDefinitionCausesTransactionCommit,
    SqlInfo::SqlDataDefinitionsInTransactionsIgnored,
    SqlInfo::SqlBatchUpdatesSupported,
    SqlInfo::SqlSavepointsSupported,
    SqlInfo::SqlNamedParametersSupported,
    SqlInfo::SqlLocatorsUpdateCopy,
    SqlInfo::SqlStoredFunctionsUsingCallSyntaxSupported,
];

/// Common keywords and functions, for highlighting in SQL editors.
const WORDS: [(SqlInfo, &[&str]); 5] = [
    (
        SqlInfo::SqlKeywords,
        &["DIV", "ILIKE", "LIMIT", "OFFSET", "QUALIFY"],
    ),
    (
        SqlInfo::SqlNumericFunctions,
        &["ABS", "EXP", "FLOOR", "LOG", "POWER", "ROUND", "SQRT"],
    ),
    (
        SqlInfo::SqlStringFunctions,
        &["CONCAT", "LEFT", "LENGTH", "REPLACE", "RIGHT"],
    ),
    (SqlInfo::SqlSystemFunctions, &["IFNULL"]),
    (
        SqlInfo::SqlDatetimeFunctions,
        &["HOUR", "MINUTE", "MONTH", "NOW", "QUARTER", "YEAR"],
    ),
];

/// Properties that are bitmasks. Bit N means that value N of the property's enum is supported.
const FORMS: [(SqlInfo, i32); 15] = [
    (SqlInfo::SqlSupportedGrammar, 0b1),
    (SqlInfo::SqlAnsi92SupportedLevel, 0b1),
    // Limited and full outer joins.
    (SqlInfo::SqlOuterJoinsSupportLevel, 0b110),
    (SqlInfo::SqlSchemasSupportedActions, 0),
    (SqlInfo::SqlCatalogsSupportedActions, 0),
    (SqlInfo::SqlSupportedPositionedCommands, 0),
    // Only the level "none".
    (SqlInfo::SqlSupportedTransactionsIsolationLevels, 0b1),
    // Results are forward-only and read-only.
    (SqlInfo::SqlSupportedResultSetTypes, 0b10),
    (
        SqlInfo::SqlSupportedConcurrenciesForResultSetUnspecified,
        0b10,
    ),
    (
        SqlInfo::SqlSupportedConcurrenciesForResultSetForwardOnly,
        0b10,
    ),
    (
        SqlInfo::SqlSupportedConcurrenciesForResultSetScrollSensitive,
        0,
    ),
    (
        SqlInfo::SqlSupportedConcurrenciesForResultSetScrollInsensitive,
        0,
    ),
    (SqlInfo::SqlSupportedGroupBy, 0b11),
    (SqlInfo::SqlSupportedUnions, 0b11),
    // Subqueries work in comparisons, EXISTS and IN, but not with ANY and ALL.
    (SqlInfo::SqlSupportedSubqueries, 0b111),
];

/// Every SQL property, in the type to which the JDBC driver casts it.
pub(super) fn abilities() -> SqlInfoData {
    let mut told = SqlInfoDataBuilder::new();
    // For a limit, 0 means none or unknown. The one boolean in this range is replaced below.
    for limit in SqlInfo::SqlMaxBinaryLiteralLength as u32..=SqlInfo::SqlMaxUsernameLength as u32 {
        told.append(limit, 0_i64);
    }
    for name in UNSUPPORTED {
        told.append(name, false);
    }
    for (name, words) in WORDS {
        told.append(name, words);
    }
    for name in SUPPORTED {
        told.append(name, true);
    }
    for (name, forms) in FORMS {
        told.append(name, forms);
    }
    told.append(SqlInfo::FlightSqlServerName, "Tagma");
    told.append(SqlInfo::FlightSqlServerVersion, env!("CARGO_PKG_VERSION"));
    told.append(SqlInfo::FlightSqlServerArrowVersion, arrow::ARROW_VERSION);
    told.append(SqlInfo::SqlDefaultTransactionIsolation, 0_i64);
    told.append(
        SqlInfo::SqlSupportsConvert,
        BTreeMap::<i32, Vec<i32>>::new(),
    );
    told.append(SqlInfo::SqlSearchStringEscape, "\\");
    told.append(SqlInfo::SqlExtraNameCharacters, "");
    told.append(SqlInfo::SqlProcedureTerm, "procedure");
    // The enumeration has no value for case-sensitive names.
    let exact = SqlSupportedCaseSensitivity::SqlCaseSensitivityUnknown as i32;
    told.append(SqlInfo::SqlQuotedIdentifierCase, exact);
    let none = SqlSupportedTransaction::None as i32;
    told.append(SqlInfo::FlightSqlServerTransaction, none);
    told.append(SqlInfo::SqlIdentifierQuoteChar, "\"");
    let lower = SqlSupportedCaseSensitivity::SqlCaseSensitivityLowercase as i32;
    told.append(SqlInfo::SqlIdentifierCase, lower);
    let nulls = SqlNullOrdering::SqlNullsSortedHigh as i32;
    told.append(SqlInfo::SqlNullOrdering, nulls);
    told.append(SqlInfo::SqlSchemaTerm, "schema");
    told.append(SqlInfo::SqlCatalogTerm, "catalog");
    told.build().expect("each name has one value")
}
