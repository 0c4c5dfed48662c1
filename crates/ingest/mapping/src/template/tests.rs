//! The parts that read a member list, and how they respect its consent.

use serde_json::{Value, json};
use tagma_core::{
    catalog::Catalog,
    document::{Document, parse_json_document},
};

use super::{Choices, DocumentState, TemplateRequest, parts::Part, plan};

/// The new document of a part for members with these columns; null if it is left out.
fn part(name: &str, columns: &Value) -> Value {
    let table = json!({
        "table": "members", "kind": "attributes", "identifiers": {"member": "card"},
        "columns": columns,
    });
    let Document::Table(table) = parse_json_document(table, &[]).unwrap() else {
        panic!("not a table");
    };
    let mut catalog = Catalog::default();
    let history = catalog.tables.entry(table.name.clone()).or_default();
    history.set(catalog.applied, Some(table));
    let request = TemplateRequest {
        template: "clinic",
        language: "en",
        choices: &Choices::default(),
        proposals: &[],
        allows_campaigns: true,
    };
    let documents = plan(&catalog, request).unwrap().documents;
    let document = documents.iter().find(|one| one.name == name).unwrap();
    let DocumentState::New(node) = &document.state else {
        return Value::Null;
    };
    assert!(document.missing.is_empty(), "{document:?}");
    serde_json::from_str(&node.to_json()).unwrap()
}

#[test]
fn the_name_is_the_members_own_also_if_it_has_two_columns() {
    let columns = json!({"first_name": "text", "surname": "text"});
    let split = part("member_name", &columns);
    assert_eq!(split["text"], "name");
    let sql = split["sql"].as_str().unwrap();
    assert!(sql.contains("first_name") && sql.contains("surname"));

    let columns = json!({"first_name": "text", "last_name": "text", "name": "text"});
    assert_eq!(part("member_name", &columns)["source"], "members.name");
    let columns = json!({"宠物姓名": "text", "顾客姓名": "text"});
    assert_eq!(part("member_name", &columns)["source"], "members.顾客姓名");
    let columns = json!({"顾问姓名": "text"});
    assert_eq!(part("member_name", &columns), Value::Null);
}

#[test]
fn consent_can_be_a_number_and_is_never_a_column_of_refusals() {
    let consent = part("marketing_consent", &json!({"marketing_opt_in": "int"}));
    let sql = consent["sql"].as_str().unwrap();
    assert!(sql.contains("'opted in'") && !sql.contains("NOT IN"));
    for column in ["no_marketing", "marketing_optout", "不接收营销", "拒收营销"] {
        let consent = part("marketing_consent", &json!({column: "bool"}));
        assert_eq!(consent, Value::Null, "{column}");
    }
}

/// The tag in a campaign's audience has only the latest value, which a refusal can outlast.
#[test]
fn the_tasks_of_the_layers_are_marketing() {
    let mut tasks = 0;
    for part in Part::all("clinic").unwrap() {
        let steps = part.json["steps"].as_array().into_iter().flatten();
        for task in steps.filter_map(|step| step.get("task")) {
            assert_eq!(task["purpose"], "marketing", "{}", part.name);
            tasks += 1;
        }
    }
    assert_eq!(tasks, 5);
}
