//! The areas of the coordinator's `service/` are ordered, and each imports only from earlier ones.
//!
//! A re-export of `service/mod.rs` or a method that an area adds to `Context` would hide an import
//! from this check, so areas name each other, and only the base extends `Context`.

use syn::spanned::Spanned;

use crate::tidy::finding::Finding;
use crate::tidy::source::SourceFile;

pub(crate) const RULE: &str = "service-area";
const FOLDER: &str = "coordinator/src/service/";

/// The areas, lowest first.
const AREAS: &[&str] = &[
    "authn",
    "area_states",
    "context",
    "staging",
    "authz",
    "archive",
    "approval",
    "read",
    "host",
    "identity",
    "ingest",
    "segment",
    "manual",
    "delivery",
    "insight",
    "partner",
    "lookalike",
    "tag",
    "tag_health",
    "connector",
    "launch",
    "snapshots",
    "slots",
    "catalog",
    "events",
    "access",
    "cluster",
    "retention",
    "privacy",
    "business_events",
    "project",
];

/// The highest area that may add methods to `Context`.
const TOP_OF_BASE: &str = "authz";

pub(crate) fn check(file: &SourceFile) -> Vec<Finding> {
    let inner = file.path.strip_prefix(FOLDER);
    let area = inner.and_then(|inner| inner.split(['/', '.']).next());
    let Some(area) = area.filter(|area| *area != "mod" && !file.is_test) else {
        return Vec::new();
    };
    let finding = |line, item: &str, message| Finding::new(RULE, &file.path, line, item, message);
    if rank(area).is_none() {
        let message = format!("the area `{area}` is not in the order: add it to this rule's list");
        return vec![finding(1, area, message)];
    }
    let mut found = Vec::new();
    for mention in &file.mentions {
        if let [root, service, name, ..] = mention.path.as_slice()
            && root == "crate"
            && service == "service"
            && file.is_production(mention.line)
            && let Some(message) = import_problem(area, name)
        {
            found.push(finding(mention.line, name, message));
        }
    }
    if rank(area) > rank(TOP_OF_BASE) {
        for line in context_impls(file).filter(|line| file.is_production(*line)) {
            let message = format!(
                "`impl Context` is allowed only up to the area `{TOP_OF_BASE}`: write a function \
                 that takes the context"
            );
            found.push(finding(line, "Context", message));
        }
    }
    found.sort();
    found.dedup();
    found
}

fn rank(area: &str) -> Option<usize> {
    AREAS.iter().position(|known| *known == area)
}

/// Why `area` may not use `crate::service::NAME`.
fn import_problem(area: &str, name: &str) -> Option<String> {
    let source = if name == "Context" { "context" } else { name };
    match rank(source) {
        None => Some(format!(
            "`service::{name}` is not an area: import from the area that defines it"
        )),
        source_rank if source_rank > rank(area) => Some(format!(
            "the area `{area}` comes before `{source}` and may not import from it: move the \
             shared code down"
        )),
        Some(_) => None,
    }
}

/// The lines of the inherent `impl Context` blocks.
fn context_impls(file: &SourceFile) -> impl Iterator<Item = usize> {
    file.ast.items.iter().filter_map(|item| {
        let syn::Item::Impl(block) = item else {
            return None;
        };
        let syn::Type::Path(target) = &*block.self_ty else {
            return None;
        };
        let is_context = target.path.segments.last()?.ident == "Context";
        (is_context && block.trait_.is_none()).then(|| target.span().start().line)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::rules::snippet::lines;

    fn found(file: &str, text: &str) -> Vec<usize> {
        lines(check, &format!("{FOLDER}{file}"), text)
    }

    #[test]
    fn an_area_imports_only_from_itself_and_earlier_areas() {
        for text in [
            "use crate::service::tag::TagService;",
            "use super::super::{read, tag};",
            "fn a() { crate::service::tag::run(); }",
        ] {
            assert_eq!(found("read/x.rs", text), [1], "{text}");
            assert_eq!(found("tag/x.rs", text), [0; 0], "{text}");
            assert_eq!(found("catalog/x.rs", text), [0; 0], "{text}");
        }
        assert_eq!(found("context.rs", "use super::read::ReadPoint;"), [1]);
    }

    #[test]
    fn only_the_context_is_imported_through_a_re_export() {
        for text in ["use crate::service::Caller;", "use crate::service::*;"] {
            assert_eq!(found("tag/x.rs", text), [1], "{text}");
            assert_eq!(lines(check, "coordinator/src/grpc/x.rs", text), [0; 0]);
        }
        assert_eq!(found("tag/x.rs", "use crate::service::Context;"), [0; 0]);
        assert_eq!(found("authn/x.rs", "use crate::service::Context;"), [1]);
    }

    #[test]
    fn every_area_is_listed() {
        assert_eq!(found("billing/mod.rs", ""), [1]);
        assert_eq!(found("billing.rs", ""), [1]);
        assert_eq!(found("mod.rs", "use self::tag::TagService;"), [0; 0]);
    }

    #[test]
    fn only_the_base_adds_methods_to_the_context() {
        assert_eq!(found("approval/x.rs", "\nimpl Context {}"), [2]);
        assert_eq!(found("tag/x.rs", "impl crate::service::Context {}"), [1]);
        assert_eq!(found("authz/x.rs", "impl Context {}"), [0; 0]);
        assert_eq!(found("tag/x.rs", "impl TagService {}"), [0; 0]);
    }

    #[test]
    fn tests_may_import_from_any_area() {
        let text = "#[cfg(test)]\nmod tests {\n    use crate::service::{Caller, tag};\n}\n";
        assert_eq!(found("read/x.rs", text), [0; 0]);
    }
}
