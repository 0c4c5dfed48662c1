//! Generates the call tables of docs/reference/api.md, and checks that the page is current.

use prost_reflect::MethodDescriptor;
use tagma_core::ErrorKind;
use tagma_proto::rpc::{Requirement, Rule};
use tagma_proto::{code_of, http_status_of};

use super::{build_rules::comment, descriptors::pool, names::upper_snake};

const PAGE: &str = include_str!("../../../docs/reference/api.md");
const PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/api.md");
const HEADER: &str = "| Call | Purpose | Needs | Audit | Retry | Notes |\n\
                      | --- | --- | --- | --- | --- | --- |";

/// The page with a new table after each service's heading and first paragraph.
fn regenerate(page: &str) -> String {
    let mut blocks = Vec::from_iter(page.split("\n\n").map(str::to_owned));
    for service in pool().services() {
        let name = service.full_name();
        if service.methods().all(|method| row(&method, "").is_none()) {
            assert!(page.contains(&format!("- `{name}`")), "list {name}");
            continue;
        }
        let heading = format!("### `{name}`");
        let found = blocks.iter().position(|block| *block == heading);
        let table = 2 + found.unwrap_or_else(|| panic!("add {heading} and a paragraph to {PATH}"));
        if !blocks[table].starts_with('|') {
            blocks.insert(table, String::new());
        }
        let old = &blocks[table];
        let rows: String = service.methods().filter_map(|m| row(&m, old)).collect();
        blocks[table] = format!("{HEADER}{rows}");
    }
    blocks.join("\n\n")
}

/// The row of a public RPC, with its hand-written notes from the old table.
fn row(method: &MethodDescriptor, old_table: &str) -> Option<String> {
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    let rule = Rule::of(&path).expect("every RPC has a rule");
    let needs = match rule.requirement {
        Requirement::Nodes => return None,
        Requirement::Anyone => "nothing".to_owned(),
        Requirement::Needs([]) => "credentials".to_owned(),
        Requirement::Needs(all) => Vec::from_iter(all.iter().map(|one| one.name())).join(", "),
    };
    let audit = rule.audit.as_str_name().to_lowercase();
    let retry = rule.retry.as_str_name().to_lowercase();
    let comment = comment(method);
    let purpose = comment.split(". ").next()?.trim_end_matches('.');
    let call = format!("| `{}` |", method.name());
    let old = old_table.lines().find(|line| line.starts_with(&call));
    let notes = old
        .and_then(|row| row.splitn(7, '|').nth(6))
        .unwrap_or(" |");
    Some(format!(
        "\n{call} {purpose} | {needs} | {audit} | {retry} |{notes}"
    ))
}

#[test]
fn the_call_tables_match_the_protos() {
    let current = regenerate(PAGE);
    if std::env::var_os("TAGMA_PROTO_DOCS").is_some() {
        std::fs::write(PATH, &current).expect("the page is written");
    } else {
        assert!(current == PAGE, "run `cargo xtask proto --docs`");
    }
    let pool = pool();
    for name in PAGE.lines().filter_map(|line| line.strip_prefix("### `")) {
        let name = name.trim_end_matches('`');
        assert!(pool.get_service_by_name(name).is_some(), "remove {name}");
    }
}

#[test]
fn wrong_calls_and_rules_are_corrected() {
    for (right, wrong) in [
        ("| `ListLists` |", "| `Lists` |"),
        ("| never |", "| safe |"),
    ] {
        let edited = PAGE.replace(right, wrong);
        assert!(
            edited != PAGE && regenerate(&edited) == regenerate(PAGE),
            "{wrong}"
        );
    }
}

#[test]
fn every_kind_of_error_has_its_codes_on_the_page() {
    for &kind in ErrorKind::ALL {
        let code = upper_snake(&format!("{:?}", code_of(kind)));
        let row = format!("| `{kind}` | `{code}` | {} | ", http_status_of(kind));
        assert!(PAGE.contains(&row), "docs/reference/api.md lacks {row}");
    }
}
