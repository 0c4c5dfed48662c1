//! Canal's flat messages, and TiCDC's Canal-JSON. Every value is a string or null.

use tagma_cells::elements;
use tagma_core::schema::ColumnType;

use super::{
    encoding::{Caveat, Encoding, Field, Fields, decimal_type},
    event::{Action, Changes, Event, Object, RowChange, text},
};

/// The JDBC codes of `CHAR` and `VARCHAR`.
const SQL_STRINGS: [u128; 2] = [1, 12];

/// `None` for a message that changes no rows.
///
/// # Errors
/// The message is not in this envelope.
pub(super) fn parse(message: Object<'_>) -> Result<Option<Event<'_>>, String> {
    // Flink CDC omits `isDdl`.
    let is_envelope = message.has("isDdl") || message.has("data");
    let Some(kind) = message.text("type").filter(|_| is_envelope) else {
        let reason = "the message is not a Canal envelope, which has `type` and `data`: check the \
                      envelope setting";
        return Err(reason.to_owned());
    };
    let action = match kind.as_ref() {
        "TRUNCATE" | "ERASE" => Ok(Action::Truncate),
        "ALTER" if removes_partition(&message) => Ok(Action::Truncate),
        "QUERY" | "TIDB_WATERMARK" => return Ok(None),
        _ if message.get("isDdl") == Some("true") => return Ok(None),
        kind => changes(kind, &message).map(Action::Change),
    };
    Ok(Some(Event {
        table: message.names(&["database", "table"]),
        server: String::new(),
        action,
    }))
}

fn removes_partition(message: &Object<'_>) -> bool {
    let sql = message.text("sql").unwrap_or_default().to_lowercase();
    let words: Vec<&str> = sql.split_whitespace().collect();
    let removes = |pair: &[&str]| matches!(pair, ["drop" | "truncate" | "exchange", "partition"]);
    words.windows(2).any(removes)
}

fn changes<'a>(kind: &str, message: &Object<'a>) -> Result<Changes<'a>, String> {
    let tidb = message.object("_tidb").unwrap_or_default();
    if tidb.get("onlyHandleKey") == Some("true") || !tidb.names(&["claimCheckLocation"]).is_empty()
    {
        let reason = "TiCDC sent only the key of a large row: raise max-message-bytes, and turn \
                      off large-message-handle";
        return Err(reason.to_owned());
    }
    let data = message.get("data").filter(|data| data.starts_with('['));
    let data = data.ok_or("the change has no rows in `data`: set binlog_format=ROW")?;
    let mut old = elements(message.get("old").unwrap_or_default()).map(Object::parse);
    let row = |json: &'a str| {
        let row = Object::parse(json).ok_or("`data` must be an array of objects")?;
        match kind {
            // Alibaba Cloud DTS marks the rows of its initial copy with INIT.
            "INSERT" | "INIT" => Ok(RowChange::Insert(row)),
            "DELETE" => Ok(RowChange::Delete(row)),
            "UPDATE" => Ok(RowChange::Update {
                before: old.next().flatten().map(|old| completed(old, &row)),
                after: row,
            }),
            _ => Err("`type` is not one of INSERT, UPDATE and DELETE"),
        }
    };
    Ok(Changes {
        rows: elements(data).map(row).collect::<Result<_, _>>()?,
        time_ms: message.time_ms("es").unwrap_or_default(),
        // Canal gives no binlog position, only when and in which batch it sent the message.
        position: match tidb.number("commitTs") {
            Some(commit) => vec![commit],
            None => Vec::from(["ts", "id"].map(|key| message.number(key).unwrap_or(0))),
        },
        schema: message.get("mysqlType"),
        sql_types: message.get("sqlType"),
        has_fillers: false,
        snapshot: None,
    })
}

/// The whole old row. Canal lists only the columns that have changed.
fn completed<'a>(mut old: Object<'a>, new: &Object<'a>) -> Object<'a> {
    let unchanged = new.0.iter().filter(|(name, _)| !old.has(name));
    let unchanged: Vec<_> = unchanged.cloned().collect();
    old.0.extend(unchanged);
    old
}

/// The columns in `mysqlType` and `sqlType`.
pub(super) fn fields(mysql_types: &str, sql_types: Option<&str>) -> Fields {
    let sql_types = sql_types.and_then(Object::parse).unwrap_or_default();
    let columns = Object::parse(mysql_types).unwrap_or_default().0.into_iter();
    let named = columns.filter_map(|(name, declared)| {
        let is_string = sql_types
            .number(&name)
            .is_some_and(|code| SQL_STRINGS.contains(&code));
        Some((name.into_owned(), field(&text(declared)?, is_string)))
    });
    named.collect()
}

/// `is_string` means that an enum's or a set's value is its label, and not its number.
fn field(declared: &str, is_string: bool) -> Field {
    use ColumnType::{Date, Float, Int, Text, Timestamp};
    let (name, rest) = declared.split_once(['(', ' ']).unwrap_or((declared, ""));
    let is_unsigned = rest.to_lowercase().contains("unsigned");
    let (encoding, column_type) = match name.to_lowercase().as_str() {
        "bigint" if is_unsigned => (Encoding::Plain, decimal_type(Some(20), Some(0))),
        "tinyint" | "smallint" | "mediumint" | "int" | "integer" | "bigint" | "year" | "bit" => {
            (Encoding::Plain, Int)
        }
        "decimal" | "numeric" => {
            let mut numbers = rest.split([',', ')']).map(|part| part.trim().parse().ok());
            let (precision, scale) = (numbers.next().flatten(), numbers.next().flatten());
            (
                Encoding::Plain,
                decimal_type(precision, scale.or(precision.map(|_| 0))),
            )
        }
        "float" | "double" => (Encoding::Plain, Float),
        "date" => (Encoding::MysqlDate, Date),
        "datetime" | "timestamp" => (Encoding::MysqlDate, Timestamp),
        "enum" if !is_string => (Encoding::Enum(labels(rest)), Text),
        "set" if !is_string => (Encoding::Set(labels(rest)), Text),
        _ => (Encoding::Plain, Text),
    };
    Field {
        encoding,
        column_type,
        caveat: name
            .eq_ignore_ascii_case("timestamp")
            .then_some(Caveat::ProducerZone),
    }
}

/// The SQL strings in a list such as `'new','it''s paid')`.
fn labels(list: &str) -> Vec<String> {
    let (mut labels, mut label) = (Vec::new(), None::<String>);
    let mut characters = list.chars().peekable();
    while let Some(c) = characters.next() {
        let Some(open) = &mut label else {
            label = (c == '\'').then(String::new);
            continue;
        };
        let is_doubled = matches!(c, '\'' | '\\') && characters.next_if_eq(&c).is_some();
        if c == '\'' && !is_doubled {
            labels.extend(label.take());
        } else {
            open.push(c);
        }
    }
    labels
}
