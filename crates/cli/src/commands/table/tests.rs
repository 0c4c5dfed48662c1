//! What `tagma table` shows. JSON texts are a promise: fields are added, never renamed or dropped.

use tagma_fake_cluster::Server;
use tagma_proto::pb::{
    catalog::v1::{Column, IdentifierColumn, Table},
    ingest::v1::{
        ColumnProfile, Drift, FileProfile, FrequentValue, IdentifierCoverage, LoadQuality,
        RefusedRows,
    },
};

use crate::runner_tests::RunTagma;

fn table() -> Table {
    let column = |name: &str, kind: &str| Column {
        name: name.to_owned(),
        r#type: kind.to_owned(),
        ..Column::default()
    };
    Table {
        name: "orders".to_owned(),
        kind: "keyed".to_owned(),
        columns: vec![
            column("order_id", "text"),
            column("amount", "decimal(12,2)"),
        ],
        identifiers: vec![IdentifierColumn {
            r#type: "phone".to_owned(),
            column: "mobile".to_owned(),
            display_name: String::new(),
            added: false,
        }],
        key: vec!["order_id".to_owned()],
        rows: 1_203,
        ..Table::default()
    }
}

fn quality() -> LoadQuality {
    let mobile = ColumnProfile {
        name: "mobile".to_owned(),
        r#type: "text".to_owned(),
        is_identifier: true,
        nulls: 1,
        distinct: 2_500,
        ..ColumnProfile::default()
    };
    let amount = ColumnProfile {
        name: "amount".to_owned(),
        r#type: "decimal(12,2)".to_owned(),
        refused: 2,
        distinct: 3,
        is_exact: true,
        min: Some("0.50".to_owned()),
        max: Some("9.00".to_owned()),
        top: vec![FrequentValue {
            value: "0.50".to_owned(),
            rows: 1_001,
        }],
        ..ColumnProfile::default()
    };
    let drift = Drift {
        rule: "vanished".to_owned(),
        subject: "order_id".to_owned(),
        before: "text".to_owned(),
        now: String::new(),
        message: "column `order_id` is missing".to_owned(),
        ..Drift::default()
    };
    let refused = |reason: &str, rows| RefusedRows {
        reason: reason.to_owned(),
        rows,
    };
    LoadQuality {
        producer: 4,
        table: "orders".to_owned(),
        file: "b.csv".to_owned(),
        log_index: 17,
        finished_unix_us: tagma_fake_cluster::AS_OF,
        rows: 1_002,
        rejected: 4,
        created: 900,
        suppressed: 0,
        profile: Some(FileProfile {
            rows: 1_004,
            refused: vec![refused("value", 2)],
            columns: vec![mobile, amount],
            columns_left_out: 0,
        }),
        identifiers: vec![IdentifierCoverage {
            r#type: "phone".to_owned(),
            rows: 1_000,
            usable: 998,
            blocked: 1,
            invalid: 0,
        }],
        previous_producer: 3,
        previous_file: "a.csv".to_owned(),
        drift: vec![drift],
        refused: vec![refused("unusable_identifier", 2), refused("value", 2)],
    }
}

async fn server(loads: &[LoadQuality]) -> Server {
    let server = Server::start().await;
    *server.fake.tables.lock().expect("not poisoned") = vec![table()];
    *server.fake.quality.lock().expect("not poisoned") = loads.to_vec();
    server
}

#[tokio::test(flavor = "multi_thread")]
async fn json_of_a_table_with_its_loads_keeps_its_shape() {
    let older = LoadQuality {
        producer: 3,
        table: "orders".to_owned(),
        file: "a.csv".to_owned(),
        ..LoadQuality::default()
    };
    let server = server(&[quality(), older]).await;
    let (code, data, rest) = server
        .tagma(&["table", "show", "Orders", "--output", "json"])
        .await;
    let expected = concat!(
        r#"{"name":"orders","kind":"keyed","time":null,"event":null,"timezone":null,"#,
        r#""key":["order_id"],"version":null,"rows":1203,"#,
        r#""identifiers":[{"type":"phone","column":"mobile"}],"#,
        r#""columns":[{"name":"order_id","type":"text"},"#,
        r#"{"name":"amount","type":"decimal(12,2)"}],"#,
        r#""loads":[{"id":4,"file":"b.csv","index":17,"finished_at":"1998-07-01T00:00:00Z","#,
        r#""rows":1002,"rejected":4,"created":900,"#,
        r#""refused":[{"reason":"unusable_identifier","rows":2},{"reason":"value","rows":2}],"#,
        r#""identifiers":[{"type":"phone","rows":1000,"usable":998,"blocked":1,"invalid":0,"#,
        r#""empty":1}],"profiled_rows":1004,"columns":["#,
        r#"{"name":"mobile","type":"text","is_identifier":true,"nulls":1,"refused":0,"#,
        r#""distinct":2500,"is_exact":false,"min":null,"max":null,"top":[]},"#,
        r#"{"name":"amount","type":"decimal(12,2)","is_identifier":false,"nulls":0,"refused":2,"#,
        r#""distinct":3,"is_exact":true,"min":"0.50","max":"9.00","#,
        r#""top":[{"value":"0.50","rows":1001}]}],"columns_left_out":0,"#,
        r#""drift":{"since":3,"file":"a.csv","flagged":[{"rule":"vanished","#,
        r#""subject":"order_id","before":"text","now":null,"#,
        r#""message":"column `order_id` is missing"}]}},"#,
        r#"{"id":3,"file":"a.csv","index":0,"finished_at":"1970-01-01T00:00:00Z","#,
        r#""rows":0,"rejected":0,"created":0,"refused":[],"identifiers":[],"profiled_rows":0,"#,
        r#""columns":[],"columns_left_out":0,"drift":null}]}"#,
        "\n"
    );
    assert_eq!((code, data.as_str(), rest.as_str()), (0, expected, ""));

    let (_, data, _) = server.tagma(&["table", "list", "--output", "json"]).await;
    let last = concat!(
        r#""last_load":{"id":4,"file":"b.csv","finished_at":"1998-07-01T00:00:00Z","#,
        r#""rows":1002,"rejected":4,"flagged":1}}]}"#,
        "\n"
    );
    assert!(data.ends_with(last), "{data}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_reads_as_lines_of_cells() {
    let server = server(&[quality()]).await;
    let (code, data, rest) = server.tagma(&["table", "show", "orders"]).await;
    let expected = "\
column\ttype\tmeaning\tnulls\tdifferent\tmin\tmax\tfrequent\trefused
mobile\ttext\tidentifier phone\t0.1%\t~2,500\t\t\t\t0
order_id\ttext\tkey\t-\t-\t-\t-\t-\t-
amount\tdecimal(12,2)\t\t0.0%\t3\t0.50\t9.00\t0.50 (1,001)\t2

identifier\tusable\tempty\tblocked\tno normal form
phone\t99.8%\t0.1%\t0.1%\t0.0%

refused because\trows
unusable_identifier\t2
value\t2

load\tfile\tfinished\tindex\trows\trejected\tpeople\tflagged
4\tb.csv\t1998-07-01T00:00:00Z\t17\t1,002\t4\t900\t1

load 4 differs from load 3 (a.csv):
  column `order_id` is missing
";
    assert_eq!((code, data.as_str()), (0, expected));
    assert_eq!(
        rest,
        "keyed table, 1,203 rows received, time zone: cluster default\n"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pattern_is_shown_with_how_many_values_are_unlike_it() {
    let mut load = quality();
    let columns = load.profile.as_mut().map(|profile| &mut profile.columns);
    columns.expect("a profile").push(ColumnProfile {
        name: "order_id".to_owned(),
        unlike: Some(1_200),
        ..ColumnProfile::default()
    });
    let server = server(&[load]).await;
    let pattern = "[0-9]+".to_owned();
    server.fake.tables.lock().expect("not poisoned")[0].columns[0].pattern = pattern;
    let (_, data, _) = server.tagma(&["table", "show", "orders"]).await;
    let expected = "\n\ncolumn\tpattern\tunlike it\norder_id\t[0-9]+\t1,200\n\nidentifier\t";
    assert!(data.contains(expected), "{data}");
    let (_, data, _) = server
        .tagma(&["table", "show", "orders", "--output", "json"])
        .await;
    for expected in [
        r#"{"name":"order_id","type":"text","pattern":"[0-9]+"}"#,
        r#""unlike":1200"#,
    ] {
        assert!(data.contains(expected), "no {expected} in {data}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_without_loads_has_its_columns() {
    let server = server(&[]).await;
    let (code, data, _) = server.tagma(&["table", "show", "orders"]).await;
    let expected = "column\ttype\tmeaning\nmobile\ttext\tidentifier phone\n\
                    order_id\ttext\tkey\namount\tdecimal(12,2)\t\n";
    assert_eq!((code, data.as_str()), (0, expected));
    let (_, data, _) = server.tagma(&["table", "list"]).await;
    assert!(data.ends_with("\tphone\t2\t1,202\t\t\n"), "{data}");
    let (code, _, rest) = server.tagma(&["table", "show", "none"]).await;
    assert_eq!(code, 1);
    assert!(rest.contains("table `none` does not exist"), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_load_that_differs_says_so_shortly() {
    let server = server(&[]).await;
    let drift = |number: usize| Drift {
        message: format!("difference {number}"),
        rule: "nulls".to_owned(),
        ..Drift::default()
    };
    let closed = LoadQuality {
        drift: (1..=7).map(drift).collect(),
        ..quality()
    };
    *server.fake.closed.lock().expect("not poisoned") = Some(closed);
    let folder = tempfile::tempdir().expect("folder");
    let path = folder.path().join("b.csv");
    std::fs::write(&path, "mobile,order_id,amount\n1,a,2.50\n,b,x\n").expect("written");
    let path = path.to_str().expect("UTF-8");
    let (code, _, rest) = server.tagma(&["load", path, "--table", "orders"]).await;
    assert_eq!(code, 0, "{rest}");
    let warning = "  differs from load 3 (a.csv):\n    difference 1\n    difference 2\n    \
                   difference 3\n    difference 4\n    difference 5\n    and 2 more: see \
                   `tagma table show`\n";
    assert!(rest.contains(warning), "{rest}");
    // What the file held was told.
    let loads = server.fake.loads.lock().expect("not poisoned").clone();
    let profile = loads.into_values().next().and_then(|load| load.profile);
    let profile = profile.expect("a profile");
    assert_eq!(profile.rows, 1);
    assert_eq!(profile.refused[0].reason, "value");
    let amount = &profile.columns[2];
    assert_eq!((amount.refused, amount.min.as_deref()), (1, Some("2.50")));
    let mobile = &profile.columns[0];
    assert!(mobile.is_identifier && mobile.min.is_none() && mobile.top.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deletion_is_polled_until_it_has_finished() {
    let server = server(&[]).await;
    let arguments = ["table", "delete", "Orders", "--output", "json"];
    let (code, data, rest) = server.tagma(&arguments).await;
    let expected = concat!(
        r#"{"table":"orders","already_deleted":false,"index":8,"finished_index":11,"rows":1203,"#,
        r#""people_removed":40,"people_split":0,"identifiers_removed":0,"people_kept":0,"#,
        r#""identifier_types":["phone"]}"#,
        "\n"
    );
    assert_eq!((code, data.as_str(), rest.as_str()), (0, expected, ""));
}
