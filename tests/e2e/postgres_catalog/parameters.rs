//! Bind parameters in `SqlService` and Flight SQL.

use std::sync::Arc;

use anyhow::{Context, Result};
use arrow::array::{
    ArrayRef, AsArray, Date32Array, Float64Array, ListArray, NullArray, RecordBatch, StringArray,
    TimestampSecondArray,
};
use arrow::datatypes::{DataType, Int32Type, Int64Type};
use arrow::ipc::reader::StreamReader;
use arrow_flight::sql::client::FlightSqlServiceClient;
use futures::TryStreamExt;
use tagma_proto::channel::{GrpcChannel, connect};
use tagma_proto::pb::sql::v1::sql_service_client::SqlServiceClient;
use tagma_proto::pb::sql::v1::{DescribeRequest, Parameter, QueryRequest};
use tagma_tests::harness::Server;

/// A statement, and the types of its parameters.
const INFERRED: [(&str, &str); 5] = [
    (
        "SELECT city FROM orders WHERE ? < amount AND due BETWEEN ? AND ? + due LIMIT ?",
        "DECIMAL DATE BIGINT BIGINT",
    ),
    (
        "SELECT count(*) FROM orders WHERE paid_at > now() - $2 AND weight IN ($1, 2)",
        "DOUBLE INTERVAL",
    ),
    (
        "SELECT date_trunc(?, paid_at), substr(city, ?) FROM orders WHERE city LIKE ? || '%'",
        "TEXT BIGINT TEXT",
    ),
    (
        "SELECT oneid FROM people WHERE has_any(cities, ?) AND regular = ?",
        "TEXT BOOLEAN",
    ),
    (
        "SET dialect = postgres; SELECT $1::numeric(9, 2)[], $3 FROM orders \
         WHERE quantity = ANY($2)",
        "DECIMAL[] BIGINT[] TEXT",
    ),
];

/// A string that ends a literal or starts a comment in some dialect.
const AWKWARD: &str = "it's \\' -- \"上海\" /* ? $1 \\";

pub(super) async fn check(server: &Server) -> Result<()> {
    let channel = connect(server.client().endpoint())?;
    describe(&channel).await?;
    values(&channel).await?;
    flight_sql(channel).await
}

async fn describe(channel: &GrpcChannel) -> Result<()> {
    let mut api = SqlServiceClient::new(channel.clone());
    for (sql, types) in INFERRED {
        let request = DescribeRequest {
            sql: sql.to_owned(),
            ..DescribeRequest::default()
        };
        let description = api.describe(request).await.context(sql)?.into_inner();
        assert_eq!(description.parameter_types.join(" "), types, "{sql}");
    }
    let request = DescribeRequest {
        sql: "SELECT due, ? AS given FROM orders".to_owned(),
        parameter_types: vec!["BOOLEAN".to_owned()],
        ..DescribeRequest::default()
    };
    let description = api.describe(request).await?.into_inner();
    let schema = StreamReader::try_new(&description.schema_ipc[..], None)?.schema();
    assert_eq!(schema.field(0).data_type(), &DataType::Date32);
    assert_eq!(schema.field(1).data_type(), &DataType::Boolean);
    Ok(())
}

/// The first row of `sql` with these types and values, or the message of its error.
async fn first_row(channel: &GrpcChannel, sql: &str, values: &[(&str, &str)]) -> String {
    let parameters = values.iter().map(|(of_type, value)| Parameter {
        r#type: (*of_type).to_owned(),
        value: (*value != "NULL").then(|| (*value).to_owned()),
    });
    let request = QueryRequest {
        sql: sql.to_owned(),
        parameters: parameters.collect(),
        ..QueryRequest::default()
    };
    let row = async {
        let mut api = SqlServiceClient::new(channel.clone());
        let mut messages = api.query(request).await?.into_inner();
        while let Some(message) = messages.message().await? {
            let batches = StreamReader::try_new(&message.rows_ipc[..], None)?;
            let batches = batches.collect::<Result<Vec<_>, _>>()?;
            if let Some(row) = crate::flight_sql::texts(&batches)?.first() {
                return Ok(row.join("|"));
            }
        }
        anyhow::bail!("no rows")
    };
    row.await.unwrap_or_else(|error| error.to_string())
}

async fn values(channel: &GrpcChannel) -> Result<()> {
    for dialect in [
        "",
        "SET dialect = spark;",
        "SET dialect = mysql;",
        "SET dialect = postgres;",
    ] {
        let sql = format!("{dialect} SELECT '上?' AS a, -- ?\n? AS b, 1-? AS c /* $1 */");
        let row = first_row(channel, &sql, &[("TEXT", AWKWARD), ("BIGINT", "-2")]).await;
        assert_eq!(row, format!("上?|{AWKWARD}|3"), "{dialect}");
    }
    // A parameter with an offset is an instant, not a clock time.
    let sql = "SET dialect = postgres; SELECT extract(hour FROM $1 AT TIME ZONE 'Asia/Tokyo')::int";
    let instant = [("TIMESTAMP", "2026-01-01 10:00:00+08")];
    assert_eq!(first_row(channel, sql, &instant).await, "11");
    let count = "SELECT count(*) FROM orders WHERE";
    for (condition, values, expected) in [
        ("amount = ?", &[("DOUBLE", "19.99")][..], "1"),
        ("weight = ?", &[("DECIMAL", "0.1")], "1"),
        ("amount > $1 AND amount < $1 * 3", &[("", "60.25")], "2"),
        ("due = ?", &[("", "2026-02-01 +08")], "1"),
        ("paid_at = ?", &[("", "2026-02-02 16:00:00+08")], "1"),
        ("city = ANY(?)", &[("TEXT[]", r#"["xi'an", null]"#)], "1"),
        ("quantity = ANY(?)", &[("BIGINT[]", "{}")], "0"),
        ("city = ? OR quantity = ?", &[("", "NULL"), ("", "7")], "1"),
    ] {
        let row = first_row(channel, &format!("{count} {condition}"), values).await;
        assert_eq!(row, expected, "{condition}");
    }
    for (sql, values, words) in [
        ("SELECT ?", &[][..], "without a value"),
        ("SELECT ?, ?", &[("TEXT", "a")], "the SQL has 2"),
        ("SELECT 1", &[("", "a")], "the SQL has 0"),
        ("SELECT ?, $1", &[("TEXT", "a")], "both"),
        ("SELECT $0", &[("TEXT", "a")], "write $1"),
        ("SELECT ?", &[("BLOB", "a")], "unknown type"),
        ("SELECT ?", &[("BIGINT", "1 OR 1")], "not a valid BIGINT"),
        (
            "SELECT ?",
            &[("DATE", "2026-01-01' --")],
            "not a valid DATE",
        ),
        (
            "SELECT 1 /*! , ? */",
            &[("TEXT", "*/")],
            "remove the comment",
        ),
        ("SELECT * FROM ?", &[("TEXT", "/etc/passwd")], "not files"),
    ] {
        let message = first_row(channel, sql, values).await;
        assert!(message.contains(words), "{sql}: {message}");
    }
    Ok(())
}

async fn flight_sql(channel: GrpcChannel) -> Result<()> {
    let mut driver = FlightSqlServiceClient::new(channel);
    let sql = "SELECT count(*) AS n FROM orders WHERE city = ? AND amount > ? AND due <= ? \
               AND paid_at >= ? AND quantity = ANY(?) AND ? IS NULL";
    let mut prepared = driver.prepare(sql.to_owned(), None).await?;
    let announced = prepared.parameter_schema()?;
    assert_eq!(announced.fields().len(), 6);
    assert_eq!(announced.field(2).data_type(), &DataType::Date32);
    // The second run starts from the handle that the first one returned.
    for (city, expected) in [("shanghai", 2), ("xi'an", 1)] {
        let quantities = [Some([Some(2), Some(3)])];
        let columns: [ArrayRef; 6] = [
            Arc::new(StringArray::from(vec![city])),
            Arc::new(Float64Array::from(vec![20.5])),
            Arc::new(Date32Array::from(vec![20_544])),
            Arc::new(TimestampSecondArray::from(vec![1_768_000_000]).with_timezone("+08:00")),
            Arc::new(ListArray::from_iter_primitive::<Int32Type, _, _>(
                quantities,
            )),
            Arc::new(NullArray::new(1)),
        ];
        let named = ["a", "b", "c", "d", "e", "f"].into_iter().zip(columns);
        prepared.set_parameters(RecordBatch::try_from_iter(named)?)?;
        let endpoint = prepared.execute().await?.endpoint.remove(0);
        let ticket = endpoint.ticket.context("no ticket")?;
        let rows: Vec<RecordBatch> = driver.do_get(ticket).await?.try_collect().await?;
        assert_eq!(rows[0]["n"].as_primitive::<Int64Type>().value(0), expected);
    }
    let two: ArrayRef = Arc::new(StringArray::from(vec!["a", "b"]));
    prepared.set_parameters(RecordBatch::try_from_iter([("a", two)])?)?;
    let error = prepared.execute().await.err().context("two rows ran")?;
    assert!(error.to_string().contains("one row of values"), "{error}");
    Ok(())
}
