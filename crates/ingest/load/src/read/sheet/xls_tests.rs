//! Files named `.xls`: binary workbooks, HTML tables and text.

use encoding_rs::GBK;

use super::tests::read;
use crate::{
    TextOptions,
    read::test_file::{load, options},
};

/// Written with xlwt. The sheets are `封面` (a cover page), `会员`, and `long`, whose strings span
/// several records.
const MEMBERS: &[u8] = include_bytes!("fixtures/members.xls");

fn text_of(bytes: &[u8], sheet: Option<&str>) -> String {
    let (_, text) = read(bytes, sheet, &TextOptions::default()).expect("a sheet");
    text
}

fn rejection(bytes: &[u8]) -> String {
    let outcome = read(bytes, None, &TextOptions::default());
    outcome.expect_err("rejected").to_string()
}

#[test]
fn a_binary_workbook_is_read_as_excel_shows_it() {
    let expected = concat!(
        "id,姓名,phone,joined,paid_at,amount,vip,city\n",
        "000123,王喆,13800138000,2026-01-31,2026-02-01 08:30:00,12.34,true,上海\n",
        "000124,José,13800138001,2026-02-01,2026-02-02 12:00:00,-7,#DIV/0!,上海\n",
    );
    assert_eq!(text_of(MEMBERS, None), expected);
    let long = format!("note\n{}\n{}\nend\n", "a".repeat(9_000), "长".repeat(4_500));
    assert_eq!(text_of(MEMBERS, Some("long")), long);
}

#[test]
fn a_truncated_binary_workbook_is_rejected() {
    for length in (8..MEMBERS.len() - 512).step_by(509) {
        let error = rejection(&MEMBERS[..length]);
        assert!(error.contains("that is corrupt"), "{length}: {error}");
    }
}

#[test]
fn a_corrupt_binary_workbook_does_not_panic() {
    for position in (8..MEMBERS.len()).step_by(37) {
        let mut bytes = MEMBERS.to_vec();
        bytes[position] ^= 0xff;
        let _either = super::binary::read(&bytes);
    }
}

#[test]
fn html_cells_are_their_text() {
    let page = "<html><style>td > b {}</style><!-- <table> --><body><TABLE border=1>\
        <tr><td colspan=3>Members of 2026</td></tr>\
        <tr><th>id<th>name<th>city\
        <tr><td title='a > b'>007</td><td> <b>A</b>\n &amp; B &#x738B;&eacute; < 3</td>\
        <td ROWSPAN=\"2\">上海</td></tr>\
        <tr><td>008</td><td>x<br/>y</td></tr>\
        <tr><td rowspan=2>009</td><td>&nbsp;</td><td>R&D</td></tr>\
        <tr><td>z</td><td>杭州</td></tr></TABLE></body></html>";
    let expected =
        "id,name,city\n007,A & B 王é < 3,上海\n008,\"x\ny\",上海\n009,,R&D\n009,z,杭州\n";
    assert_eq!(text_of(page.as_bytes(), None), expected);
}

#[test]
fn html_without_a_complete_table_is_rejected() {
    let error = rejection(b"<html><body>Please sign in</body></html>");
    assert!(error.contains("without an HTML table"), "{error}");
    let error = rejection(b"<table><tr><td>id</td></tr><tr><td>1");
    assert!(error.contains("ends inside an HTML table"), "{error}");
}

#[test]
fn the_content_decides_how_an_xls_file_is_read() {
    let contents = [
        "\r\n<table><tr><td>id<td>城市<td>n<tr><td>a<td>上海<td>1<tr><td>b<td>北京<td>2</table>",
        "id\t城市\tn\r\na\t上海\t1\r\nb\t北京\t2\r\n",
        "id,城市,n\na,上海,1\nb,北京,2\n",
    ];
    for content in contents {
        let marked = format!("\u{feff}{content}");
        let wide: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let gbk = GBK.encode(content).0.into_owned();
        for bytes in [content.as_bytes(), marked.as_bytes(), &wide, &gbk] {
            let loaded = load("a.xls", bytes, &options()).expect("loaded");
            assert_eq!(loaded.rows, ["a|上海|1", "b|北京|2"], "{content}");
        }
    }
}
