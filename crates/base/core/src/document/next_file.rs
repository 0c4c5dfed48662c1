//! The keys `next_file` and `range_scope` of `table:` documents.

use super::{fields::Fields, table::check_column};
use crate::schema::{Column, ColumnType, NextFile, TableKind, TableSchema};

/// Reads `next_file` and `range_scope`.
pub(super) fn next_file(fields: &mut Fields<'_>, columns: &[(Column, u32)]) -> Option<NextFile> {
    let scope_line = fields.line_of("range_scope");
    let names = ["complete", "range", "changes"].map(|name| (name, name));
    let chosen = fields.choice("next_file", &names);
    let mut scope = Vec::new();
    for (text, line) in fields.lines("range_scope") {
        if let Some(name) = fields.name(&text, line) {
            let hint = "`range_scope` cannot be a float: use decimal or text";
            check_column(fields, columns, (&name, line), hint, ColumnType::fits_key);
            scope.push(name);
        }
    }
    if !scope.is_empty() && chosen != Some("range") {
        fields.fault(scope_line, "`range_scope` requires `next_file: range`", "");
    }
    NextFile::named(chosen?, scope)
}

/// Checks that the table supports its `next_file`, which is declared on `line`.
pub(super) fn check_next_file(fields: &mut Fields<'_>, table: &TableSchema, line: u32) {
    let has_dates = table.time.is_some() && table.parent.is_none();
    let problem = match &table.next_file {
        Some(NextFile::Complete) if table.kind == TableKind::Events => {
            "`next_file: complete` requires a keyed, attributes or reference table"
        }
        Some(NextFile::Range { .. }) if !(has_dates && table.has_table_keys()) => {
            "`next_file: range` requires a keyed table with `time` and `key_scope: table`, and \
             without `parent`"
        }
        _ => return,
    };
    fields.fault(line, problem, "");
}

#[cfg(test)]
mod tests {
    use crate::document::{Document, parse_documents};

    const TILL: &str = "table: till\nidentifiers: {id: id}\ntime: at\ncolumns: {store: text}\n";
    const KEYED: &str = "kind: keyed\nkey: [_row_key]\nkey_scope: table\n";

    #[test]
    fn a_range_has_a_scope_and_requires_table_wide_keys() {
        let text = format!("{TILL}{KEYED}next_file: range\nrange_scope: [store]\n");
        let documents = parse_documents(&text, "a.yaml").expect("valid");
        let [Document::Table(table)] = documents.as_slice() else {
            panic!("{documents:?}");
        };
        assert!(table.has_computed_key());
        assert_eq!(table.range_scope()[0].as_str(), "store");
        for keys in [
            "kind: events\nnext_file: range\n",
            "kind: events\nnext_file: complete\n",
            "kind: events\nrange_scope: [store]\n",
        ] {
            let parsed = parse_documents(&format!("{TILL}{keys}"), "a.yaml");
            assert!(parsed.is_err(), "{keys}");
        }
    }
}
