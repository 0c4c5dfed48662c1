//! The crate groups form one order: a crate depends only on its own group and on earlier ones.

use crate::tidy::finding::Finding;
use crate::tidy::manifest::Manifest;

pub(crate) const RULE: &str = "group-order";

/// The directories of `crates/`, as `docs/ARCHITECTURE.md` shows them.
const GROUPS: &[&str] = &[
    "base",
    "clients",
    "query",
    "ingest",
    "analysis",
    "activation",
    "governance",
    "interfaces",
    TESTING,
];

/// Any crate may use this group as a dev-dependency.
const TESTING: &str = "testing";

/// The group of a library; `None` for the servers, the binary and the tests, which come last.
fn group(manifest: &Manifest) -> Option<&str> {
    match manifest.path.split('/').collect::<Vec<_>>()[..] {
        ["proto", "Cargo.toml"] => Some("base"),
        ["crates", group, _, "Cargo.toml"] => Some(group),
        _ => None,
    }
}

fn rank(group: Option<&str>) -> usize {
    let position = GROUPS.iter().position(|known| Some(*known) == group);
    position.unwrap_or(GROUPS.len())
}

pub(crate) fn check(manifests: &[Manifest]) -> Vec<Finding> {
    let check_one = |manifest| check_crate(manifest, manifests);
    manifests.iter().flat_map(check_one).collect()
}

fn check_crate(manifest: &Manifest, all: &[Manifest]) -> Vec<Finding> {
    let Some(own) = group(manifest) else {
        return Vec::new();
    };
    if !GROUPS.contains(&own) {
        let message = format!("the group `{own}` has no place in the order of {RULE} in xtask");
        return vec![Finding::new(RULE, &manifest.path, 1, own, message)];
    }
    let mut found = Vec::new();
    for dependency in &manifest.dependencies {
        let name = dependency.package.as_str();
        let Some(used) = all.iter().find(|other| other.package == name) else {
            continue;
        };
        let is_test_support = dependency.is_dev && group(used) == Some(TESTING);
        if rank(group(used)) > rank(Some(own)) && !is_test_support {
            let message = format!(
                "a crate of `{own}` must not depend on `{name}`, which comes later in the order \
                 {}; move the shared code to an earlier group",
                GROUPS.join(", ")
            );
            let line = dependency.line;
            found.push(Finding::new(RULE, &manifest.path, line, name, message));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The findings if the crate in `user` depends on the one in `used`.
    fn findings(user: &str, section: &str, used: &str) -> Vec<String> {
        let manifest = |directory: &str, text: String| {
            let parsed = Manifest::parse(&format!("{directory}/Cargo.toml"), &text);
            parsed.expect("TOML").expect("a package")
        };
        let uses = format!("[package]\nname = \"user\"\n[{section}]\nused = \"1\"\nserde = \"1\"");
        let manifests = [
            manifest(user, uses),
            manifest(used, "[package]\nname = \"used\"".to_owned()),
        ];
        let found = check(&manifests).into_iter();
        found.map(|finding| finding.item).collect()
    }

    #[test]
    fn a_crate_may_use_its_own_and_earlier_groups() {
        for (user, used) in [
            ("crates/ingest/a", "crates/ingest/b"),
            ("crates/ingest/a", "crates/clients/b"),
            ("crates/base/a", "proto"),
            ("coordinator", "crates/interfaces/b"),
            ("crates/cli", "worker"),
        ] {
            assert_eq!(findings(user, "dependencies", used), [""; 0], "{user}");
        }
    }

    #[test]
    fn a_later_group_or_a_server_is_found() {
        for section in ["dependencies", "dev-dependencies"] {
            for (user, used) in [
                ("crates/query/a", "crates/ingest/b"),
                ("crates/ingest/a", "crates/activation/b"),
                ("proto", "crates/clients/b"),
                ("crates/interfaces/a", "coordinator"),
            ] {
                assert_eq!(findings(user, section, used), ["used"], "{user}");
            }
        }
    }

    #[test]
    fn the_doubles_are_only_dev_dependencies() {
        let with = |section| findings("crates/base/a", section, "crates/testing/b");
        assert_eq!(with("dev-dependencies"), [""; 0]);
        assert_eq!(with("dependencies"), ["used"]);
    }

    #[test]
    fn a_new_group_needs_a_place_in_the_order() {
        assert_eq!(findings("crates/new/a", "dependencies", "proto"), ["new"]);
    }

    #[test]
    fn the_architecture_shows_this_order() {
        let page = include_str!("../../../../docs/ARCHITECTURE.md");
        assert!(page.contains(&format!("\n{}\n", GROUPS.join(" ← "))));
    }
}
