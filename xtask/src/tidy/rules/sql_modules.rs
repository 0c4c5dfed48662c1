//! The modules of `tagma-sql` are ordered, and each imports only from earlier ones.
//!
//! A re-export of `lib.rs` would hide an import from this check, so modules name each other.

use crate::tidy::finding::Finding;
use crate::tidy::source::SourceFile;

pub(crate) const RULE: &str = "sql-module";
const FOLDER: &str = "crates/query/sql/src/";

/// What `lib.rs` re-exports from an earlier crate.
const FOREIGN: &[&str] = &[
    "column_type",
    "columns",
    "from_ipc",
    "ipc_batches",
    "to_ipc",
    "unpack_columns",
];

/// The modules, lowest first.
const MODULES: &[&str] = &[
    // Stored rows.
    "arrow_types",
    "values",
    "plan_methods",
    "metrics",
    "limits",
    "run",
    "errors",
    "runtime",
    "tables",
    // Operators.
    "blocks",
    "person_rows",
    // SQL.
    "owners",
    "session",
    "guard",
    "planning",
    "analyse",
    "lowering",
    "global",
    "tag_run",
    "setup",
];

pub(crate) fn check(file: &SourceFile) -> Vec<Finding> {
    let inner = file.path.strip_prefix(FOLDER);
    let module = inner.and_then(|inner| inner.split(['/', '.']).next());
    let module = module.filter(|module| !["lib", "test_world"].contains(module));
    let Some(module) = module.filter(|_| !file.is_test) else {
        return Vec::new();
    };
    let finding = |line, item: &str, message| Finding::new(RULE, &file.path, line, item, message);
    if rank(module).is_none() {
        let message = format!("`{module}` is not in the order: add it to this rule's list");
        return vec![finding(1, module, message)];
    }
    let mut found = Vec::new();
    for mention in &file.mentions {
        if let [root, name, ..] = mention.path.as_slice()
            && root == "crate"
            // Only tests can import it, but a variable may have the name of such an import.
            && name != "test_world"
            && file.is_production(mention.line)
            && let Some(message) = import_problem(module, name)
        {
            found.push(finding(mention.line, name, message));
        }
    }
    found.sort();
    found.dedup();
    found
}

fn rank(module: &str) -> Option<usize> {
    MODULES.iter().position(|known| *known == module)
}

/// Why `module` may not use `crate::NAME`.
fn import_problem(module: &str, name: &str) -> Option<String> {
    match rank(name) {
        None if !FOREIGN.contains(&name) => Some(format!(
            "`crate::{name}` is not a module: import from the module that defines it"
        )),
        source_rank if source_rank > rank(module) => Some(format!(
            "`{module}` comes before `{name}` and may not import from it: move the shared code down"
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::rules::snippet::lines;

    fn found(file: &str, text: &str) -> Vec<usize> {
        lines(check, &format!("{FOLDER}{file}"), text)
    }

    #[test]
    fn a_module_imports_only_from_itself_and_earlier_modules() {
        for text in [
            "use crate::blocks::BlockCache;",
            "use super::super::{blocks, run};",
            "fn a() { crate::blocks::table_blocks(); }",
        ] {
            assert_eq!(found("tables/x.rs", text), [1], "{text}");
            assert_eq!(found("blocks/x.rs", text), [0; 0], "{text}");
            assert_eq!(found("global/x.rs", text), [0; 0], "{text}");
        }
    }

    #[test]
    fn only_other_crates_are_imported_through_a_re_export() {
        assert_eq!(found("global/x.rs", "use crate::run_tag;"), [1]);
        assert_eq!(found("run/x.rs", "use crate::columns::numbers;"), [0; 0]);
    }

    #[test]
    fn every_module_is_listed() {
        assert_eq!(found("dense/mod.rs", ""), [1]);
        assert_eq!(found("lib.rs", "pub use tag_run::run_tag;"), [0; 0]);
    }

    #[test]
    fn tests_may_import_from_any_module() {
        let text = "#[cfg(test)]\nmod tests {\n    use crate::{run_tag, session};\n}\n";
        assert_eq!(found("run/x.rs", text), [0; 0]);
    }
}
