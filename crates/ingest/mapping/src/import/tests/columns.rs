//! What the columns of a file are proposed to hold.

use std::collections::BTreeMap;

use serde_json::json;
use tagma_core::document::{Document, parse_json_document};

use super::{ImportRequest, propose, sample};
use crate::import::{ProposedColumn, looks_like_data, propose_columns};

/// The cluster has orders whose column `tel` holds a `mobile`, and a hashed form of that type.
fn columns(csv: &str) -> Vec<ProposedColumn> {
    let mut tables = Vec::new();
    let mut types = Vec::new();
    for document in [
        json!({"identifier": "mobile", "normalize": "phone"}),
        json!({"identifier": "mobile_md5", "normalize": "md5", "hash_of": "mobile"}),
        json!({"table": "orders", "kind": "keyed", "key": ["id"], "key_scope": "table",
            "identifiers": {"mobile": "tel"}, "columns": {"id": "text", "a": "int"}}),
    ] {
        match parse_json_document(document, &[]).unwrap() {
            Document::Table(table) => tables.push(table),
            Document::Identifier(spec) => types.push(spec.into_type(1, 2)),
            _ => panic!("neither a table nor a type"),
        }
    }
    let request = ImportRequest {
        samples: &[sample("a.csv", csv)],
        answers: &BTreeMap::new(),
        tables: &tables,
        identifier_types: &[],
        phone_region: "US",
        is_database: false,
    };
    propose_columns(&request, &propose(&request).unwrap(), &types)
}

#[test]
fn names_birthdays_and_codes_are_recognized() {
    for (csv, expected) in [
        (
            "昵称,姓名,顾问姓名,门店编号,卡号; a,b,c,1,2",
            "code,name,,,code",
        ),
        (
            "first_name,surname,gender; a,b,F",
            "first_name,last_name,gender",
        ),
        (
            "first_name,birthday,event; a,2026-01-01,b",
            "name,birthday,event",
        ),
        ("生日,年龄; 2026-01-01,1", ","),
    ] {
        let meanings = Vec::from_iter(columns(csv).iter().map(|column| column.meaning));
        assert_eq!(meanings.join(","), expected);
    }
}

#[test]
fn phones_get_the_existing_type_or_its_hashed_form() {
    let digest = "5DEF6BD8960D1A9D65BE27780F67FC8C";
    for (header, value, expected) in [
        ("手机号", "13700000001", "mobile CN"),
        ("tel", "(415) 555-0100", "mobile US"),
        ("tel", "+14155550100", "mobile US"),
        ("tel", "1-415-555-0100", "mobile US"),
        ("tel", "+86 137 0000 0001", "mobile CN"),
        ("手机号", digest, "mobile_md5 US"),
        ("checksum", digest, " US"),
    ] {
        let column = columns(&format!("{header}; {value}")).remove(0);
        let found = column
            .identifier_type
            .as_ref()
            .map_or("", |one| one.as_str());
        assert_eq!(format!("{found} {}", column.phone_region), expected);
    }
    assert_eq!(
        ["137-0000-0001", "a@x.fi", "phone2"].map(looks_like_data),
        [true, true, false]
    );
}

#[test]
fn only_the_order_number_refers_to_the_orders() {
    let found = columns("id,order_id,paid; 1,2,3").into_iter();
    let keys = Vec::from_iter(found.map(|column| column.parent_keys.len()));
    assert_eq!(keys, [0, 1, 0]);
}
