//! Files as exporters write them load without flags, and the report says what was detected.

use encoding_rs::GB18030;

use super::bench::Bench;

const ROWS: [&str; 2] = ["a1|2026-01-31|1234.50|上海", "b2|2026-02-01|7.00|北京"];

/// The same two orders, and a part of the report.
const WAYS: [(&str, &str); 11] = [
    (
        "订单导出\n# 2026-02-02\n\nid,day,amount,city\na1,2026-01-31,1234.50,上海\n\
         b2,2026-02-01,7.00,北京\n",
        "rows above the header (--skip-rows)",
    ),
    (
        "id,day,amount,city\na1,2026-01-31,1234.50,上海\nb2,2026-02-01,7.00,北京\n合计,,1241.50,\n",
        "skipped the last row, a footer that starts `合计,,1241.50,` (--skip-footer)",
    ),
    (
        "id,day,amount,city\n`a1,`2026-01-31,`1234.50,`上海\n`b2,`2026-02-01,`7.00,`北京\n",
        "removed the padding or the exporter's marks",
    ),
    (
        "id, day, amount, city\na1\t, 2026-01-31, 1234.50, 上海  \nb2\t, 2026-02-01, 7.00, \"北京\"\n",
        "removed the padding or the exporter's marks",
    ),
    (
        "id,day,amount,city\na1,2026-01-31,\"¥1,234.50\",上海\nb2,2026-02-01,¥7.00,北京\n",
        "column `amount` has formatted numbers in ¥ with a decimal point",
    ),
    (
        "id;day;amount;city\na1;2026-01-31;1.234,50 €;上海\nb2;2026-02-01;7,00 €;北京\n",
        "with a decimal comma (--decimal-comma)",
    ),
    (
        "id,day,amount,city\na1,31/01/2026,1234.50,上海\nb2,01/02/2026,7.00,北京\n",
        "column `day` has dates in the order dmy (--date-order)",
    ),
    (
        "id,day,amount,city\na1,\"Jan 31, 2026\",1234.50,上海\nb2,1-Feb-2026,7.00,北京\n",
        "2 rows, 0 rejected",
    ),
    (
        "id,day,amount,city\na1,２０２６-０１-３１,１２３４.５０,上海\nb2,2026-02-01,7.00,北京\n",
        "2 rows, 0 rejected",
    ),
    (
        "id,day,amount,city\na1,1/31/26,1234.50,上海\nb2,2/1/26,7.00,北京\n",
        "column `day` has dates in the order mdy",
    ),
    (
        "id,day,amount,city\na1,46053,1234.50,上海\nb2,46054,7.00,北京\n",
        "column `day` holds Excel serial dates",
    ),
];

#[tokio::test(flavor = "multi_thread")]
async fn every_way_to_save_a_file_gives_the_same_rows() {
    let plain = "id,day,amount,city\na1,2026-01-31,1234.50,上海\nb2,2026-02-01,7.00,北京\n";
    let encoded = [(GB18030.encode(plain).0.to_vec(), "read as gb18030")];
    let ways = WAYS.map(|(text, report)| (text.as_bytes().to_vec(), report));
    for (bytes, report) in ways.into_iter().chain(encoded) {
        let bench = Bench::new().await;
        let file = bench.file("a.csv", bytes);
        let rest = bench.loaded(&[&file, "--time", "day"]).await;
        assert!(rest.contains(report), "{report}: {rest}");
        assert_eq!(bench.rows(&file), ROWS, "{rest}");
        let columns = ["day date", "amount decimal(18,2)", "city text"];
        assert_eq!(bench.columns(), columns, "{rest}");
        let again = bench.loaded(&[&file]).await;
        assert!(again.contains("nothing changed"), "{again}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unix_times_in_any_unit_are_timestamps() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,at\nx,1769846400\ny,1769846400000\n");
    bench.loaded(&[&file, "--time", "at"]).await;
    let rows = ["x|2026-01-31T08:00:00Z", "y|2026-01-31T08:00:00Z"];
    assert_eq!(bench.rows(&file), rows);
}

#[tokio::test(flavor = "multi_thread")]
async fn ambiguous_values_name_the_cause_and_the_flag() {
    let bench = Bench::new().await;
    let file = bench.file("a.csv", "id,day,n\nx,01/02/2026,\"1,234\"\n");
    let expected = "is ambiguous, because every day is 12 or less: it can be parsed with \
                    --date-order dmy or --date-order mdy";
    bench.refused(&[&file, "--time", "day"], expected).await;
    let rest = bench.loaded(&[&file]).await;
    assert_eq!(bench.columns(), ["day text", "n text"]);
    let cause = "the comma can mark decimals or thousands";
    assert!(rest.contains(expected) && rest.contains(cause), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn null_markers_are_null_and_counted_except_in_text() {
    let bench = Bench::new().await;
    let text = "id,n,note\na,1,x\nb,N/A,N/A\nc,NaN,y\nd,#DIV/0!,z\n";
    let file = bench.file("a.csv", text);
    let rest = bench.loaded(&[&file]).await;
    assert_eq!(bench.columns(), ["n int", "note text"]);
    assert_eq!(bench.rows(&file), ["a|1|x", "b|~|N/A", "c|~|y", "d|~|z"]);
    assert!(rest.contains("column `n`: 3 missing"), "{rest}");
}

#[tokio::test(flavor = "multi_thread")]
async fn headers_become_names() {
    let cases = [
        (
            "id,Order No.,$city,金额(元),,A,a\nx,1,2,3,4,5,6\n",
            "order_no _city 金额_元 column_5 a a_2",
        ),
        (
            "id,订单,,客户\n,金额,件数,城市\nx,1,2,上海\ny,3,4,北京\n",
            "订单_金额 订单_件数 客户_城市",
        ),
    ];
    for (text, expected) in cases {
        let bench = Bench::new().await;
        bench.loaded(&[&bench.file("a.csv", text)]).await;
        let columns = bench.columns();
        let names: Vec<&str> = columns.iter().filter_map(|c| c.split(' ').next()).collect();
        assert_eq!(names.join(" "), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn flags_override_detection() {
    let text = "id,n\n x ,1\ny,2\nTotal,3\n";
    for (flags, rows) in [
        (&[][..], &["x|1", "y|2"][..]),
        (&["--skip-footer", "0"], &["x|1", "y|2", "Total|3"]),
        (&["--no-detect"], &[" x |1", "y|2", "Total|3"]),
    ] {
        let bench = Bench::new().await;
        let file = bench.file("a.csv", text);
        bench.loaded(&[&[file.as_str()][..], flags].concat()).await;
        assert_eq!(bench.rows(&file), rows, "{flags:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn too_many_columns_are_rejected() {
    let bench = Bench::new().await;
    let headers: String = (0..60_000).map(|at| format!(",c{at}")).collect();
    let file = bench.file("a.csv", format!("id{headers}\nx{}\n", ",1".repeat(60_000)));
    let expected = "has more than 10,000 columns";
    bench.refused(&[&file], expected).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_and_typing_errors_are_not_a_notation() {
    let bench = Bench::new().await;
    let rows = "x,\"1,3\",1.250\n".repeat(20);
    let text = format!("id,tags,weight\n{rows}y,\"2,11\",\"1,25\"\n");
    bench.loaded(&[&bench.file("a.csv", text)]).await;
    assert_eq!(bench.columns(), ["tags text", "weight text"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn later_files_of_a_table_are_read_like_the_first() {
    let bench = Bench::new().await;
    let first = bench.file("a.csv", "id;hour;m\nx;2026030102;1,50\n");
    bench.loaded(&[&first, "--time", "hour"]).await;
    let plain = "x;2026030103;250\n".repeat(1_500);
    let text = format!("id;hour;m\n{plain}y;2026030104;2.300,50\n");
    let second = bench.file("b.csv", text);
    bench.loaded(&[&second]).await;
    let last = bench.rows(&second).pop();
    assert_eq!(last.as_deref(), Some("y|2026-02-28T20:00:00Z|2300.50"));
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_keep_the_meaning_of_their_values() {
    let bench = Bench::new().await;
    let text = "id;day;m;n\nx;31/01/2026;2.300,50;1\ny;01/02/2026;1.500;many\n";
    let file = bench.file("a.csv", text);
    bench.loaded(&[&file, "--type", "n=int"]).await;
    let letters = bench.letters(&file);
    let row = r#"{"day":"2026-02-01","id":"y","m":"1500","n":"many"}"#;
    assert!(letters[0].ends_with(row), "{letters:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn stray_values_reject_their_rows_and_keep_the_column_types() {
    let bench = Bench::new().await;
    let text = "id,at,n\na,2026-01-31 08:00:00,1\nb,2026-01-31 09:00:00,inf\nc,1380013800,2\n";
    let file = bench.file("a.csv", text);
    let rest = bench.loaded(&[&file, "--time", "at"]).await;
    assert!(rest.contains("1 row, 2 rejected"), "{rest}");
    assert_eq!(bench.columns(), ["at timestamp", "n int"]);
}
