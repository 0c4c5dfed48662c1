//! Which crate of the workspace may depend on which. Coordinator and worker never import each
//! other: they meet in proto.

use crate::tidy::finding::Finding;
use crate::tidy::manifest::Manifest;

pub(crate) const RULE: &str = "crate-arrow";
const PREFIX: &str = "tagma-";
const OURS_WITHOUT_PREFIX: &[&str] = &["xtask"];
const FAKE_CLUSTER: &str = "tagma-fake-cluster";
const FAKE_CHANNELS: &str = "tagma-fake-channels";
/// A dev-dependency of any crate, and never a dependency.
const TEST_SUPPORT: [&str; 2] = [FAKE_CLUSTER, FAKE_CHANNELS];

/// Crate, and what it may depend on; `*` is everything.
const ARROWS: &[(&str, &[&str])] = &[
    ("tagma-core", &[]),
    ("tagma-store", &[]),
    ("tagma-macros", &[]),
    ("tagma-kafka", &[]),
    ("tagma-identity", &["tagma-core"]),
    ("tagma-proto", &["tagma-core"]),
    ("tagma-engine", &["tagma-core"]),
    ("tagma-cells", &["tagma-core"]),
    ("tagma-auth", &["tagma-core"]),
    ("tagma-audit", &["tagma-store", "tagma-core"]),
    ("tagma-transport", &["tagma-proto", "tagma-core"]),
    (
        "tagma-client",
        &["tagma-transport", "tagma-proto", "tagma-core"],
    ),
    (
        "tagma-web",
        &["tagma-auth", "tagma-transport", "tagma-proto", "tagma-core"],
    ),
    (FAKE_CLUSTER, &["tagma-proto", "tagma-core"]),
    // The doubles share no code with the channels that they check.
    (FAKE_CHANNELS, &[]),
    (
        "tagma-channels",
        &["tagma-kafka", "tagma-store", "tagma-core"],
    ),
    ("tagma-delivery", &["tagma-channels", "tagma-core"]),
    // Nothing here reaches DataFusion or a server, so that a server can depend on it.
    (
        "tagma-load",
        &[
            "tagma-cells",
            "tagma-client",
            "tagma-kafka",
            "tagma-proto",
            "tagma-store",
            "tagma-core",
        ],
    ),
    (
        "tagma-demo",
        &["tagma-client", "tagma-load", "tagma-proto", "tagma-core"],
    ),
    ("tagma-sql", &["tagma-engine", "tagma-core"]),
    (
        "tagma-worker",
        &[
            "tagma-macros",
            "tagma-proto",
            "tagma-sql",
            "tagma-store",
            "tagma-core",
            "tagma-engine",
        ],
    ),
    (
        "tagma-coordinator",
        &[
            "tagma-macros",
            "tagma-proto",
            "tagma-sql",
            "tagma-store",
            "tagma-core",
            "tagma-identity",
            "tagma-auth",
            "tagma-audit",
            "tagma-channels",
            "tagma-delivery",
            "tagma-demo",
            "tagma-cells",
            "tagma-client",
            "tagma-load",
        ],
    ),
    (
        "tagma-cli",
        &[
            "tagma-coordinator",
            "tagma-worker",
            "tagma-cells",
            "tagma-client",
            "tagma-demo",
            "tagma-delivery",
            "tagma-transport",
            "tagma-web",
            "tagma-load",
            "tagma-proto",
            "tagma-sql",
            "tagma-store",
            "tagma-core",
        ],
    ),
    ("tagma-tests", &["*"]),
    ("xtask", &[]),
];

pub(crate) fn check(manifest: &Manifest) -> Vec<Finding> {
    let package = manifest.package.as_str();
    let Some((_, allowed)) = ARROWS.iter().find(|(name, _)| *name == package) else {
        let message = format!("`{package}` is in no arrow; add it to the table of {RULE} in xtask");
        return vec![Finding::new(RULE, &manifest.path, 1, package, message)];
    };
    let mut found = Vec::new();
    for dependency in &manifest.dependencies {
        let name = dependency.package.as_str();
        let ours = name.starts_with(PREFIX) || OURS_WITHOUT_PREFIX.contains(&name);
        let is_test_support = TEST_SUPPORT.contains(&name) && dependency.is_dev;
        if ours && !is_test_support && !allowed.contains(&"*") && !allowed.contains(&name) {
            let message = format!("`{package}` must not depend on `{name}`; {}", may(allowed));
            found.push(Finding::new(
                RULE,
                &manifest.path,
                dependency.line,
                name,
                message,
            ));
        }
    }
    found
}

fn may(allowed: &[&str]) -> String {
    if allowed.is_empty() {
        return "it may use no other crate of ours".to_owned();
    }
    format!("it may use {}", allowed.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn items(package: &str, dependencies: &[&str]) -> Vec<String> {
        let mut text = format!("[package]\nname = \"{package}\"\n[dependencies]\n");
        dependencies
            .iter()
            .for_each(|name| text.push_str(&format!("{name}.workspace = true\n")));
        let manifest = Manifest::parse("x/Cargo.toml", &text)
            .expect("TOML")
            .expect("a package");
        check(&manifest)
            .into_iter()
            .map(|finding| finding.item)
            .collect()
    }

    #[test]
    fn every_allowed_arrow_passes() {
        for (package, allowed) in ARROWS {
            let allowed: Vec<&str> = allowed
                .iter()
                .copied()
                .filter(|name| *name != "*")
                .collect();
            assert_eq!(items(package, &allowed), [""; 0], "{package}");
        }
        assert_eq!(
            items("tagma-tests", &["tagma-worker", "tagma-engine"]),
            [""; 0]
        );
    }

    #[test]
    fn every_other_arrow_is_found() {
        for (package, allowed) in ARROWS.iter().filter(|(_, allowed)| !allowed.contains(&"*")) {
            let others = ARROWS.iter().map(|(name, _)| *name);
            let others: Vec<&str> = others.filter(|name| !allowed.contains(name)).collect();
            let mut found = items(package, &others);
            found.sort_by_key(|name| others.iter().position(|other| other == name));
            assert_eq!(found, others, "{package}");
        }
    }

    #[test]
    fn dev_dependencies_are_arrows_too() {
        let text = "[package]\nname = \"tagma-core\"\n[dev-dependencies]\n\
            tagma-store.workspace = true\n";
        let manifest = Manifest::parse("x/Cargo.toml", text)
            .expect("TOML")
            .expect("a package");
        assert_eq!(check(&manifest).len(), 1);
    }

    #[test]
    fn the_fake_cluster_is_only_a_dev_dependency() {
        let text = "[package]\nname = \"tagma-load\"\n[dev-dependencies]\n\
            tagma-fake-cluster.workspace = true\n";
        let manifest = Manifest::parse("x/Cargo.toml", text)
            .expect("TOML")
            .expect("a package");
        assert_eq!(check(&manifest).len(), 0);
        assert_eq!(items("tagma-load", &[FAKE_CLUSTER]), [FAKE_CLUSTER]);
    }

    #[test]
    fn no_arrow_leads_from_the_loader_to_datafusion_or_a_server() {
        let mut reached = vec!["tagma-load", FAKE_CLUSTER];
        let mut next = 0;
        while let Some(package) = reached.get(next).copied() {
            assert!(!["tagma-sql", "tagma-coordinator", "tagma-worker"].contains(&package));
            let (_, allowed) = ARROWS
                .iter()
                .find(|(name, _)| *name == package)
                .expect("a crate");
            reached.extend(*allowed);
            next += 1;
        }
    }

    #[test]
    fn a_crate_without_arrows_is_found() {
        assert_eq!(items("tagma-new", &[]), ["tagma-new"]);
    }
}
