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
const TEST_SUPPORT: [&str; 3] = [FAKE_CLUSTER, FAKE_CHANNELS, "tagma-fake-host"];

/// Crate, and the crates that it may depend on, all without the prefix.
const ARROWS: &[(&str, &str)] = &[
    ("core", ""),
    ("store", "macros"),
    ("macros", ""),
    ("cache", ""),
    ("fastant", ""),
    ("host", "core"),
    ("kafka", "macros"),
    ("identity", "core"),
    ("proto", "core"),
    ("engine", "core"),
    ("cells", "core"),
    ("auth", "macros core"),
    ("audit", "macros store core"),
    ("transport", "macros proto core"),
    ("client", "macros transport proto core"),
    ("web", "auth mcp transport proto core"),
    ("postgres", "auth cells macros transport proto core"),
    ("mcp", "auth macros transport proto core"),
    ("fake-cluster", "proto core"),
    ("fake-host", "host core"),
    // The doubles share no code with the channels that they check.
    ("fake-channels", ""),
    ("channels", "kafka store core"),
    ("delivery", "channels macros host core"),
    ("insight", "macros host core"),
    ("ml", "core"),
    ("lookalike", "insight macros ml host core"),
    ("predictions", "macros ml host core"),
    ("exports", "macros store host core"),
    ("slots", "channels delivery core"),
    ("partner", "identity insight macros host core"),
    ("manual-tags", "macros host core"),
    ("mapping", "core"),
    ("integrity", "macros store core"),
    ("archive", "macros store core"),
    ("privacy", "identity macros host core"),
    ("tag-health", "macros host core"),
    ("journal", "cells identity store core"),
    // Nothing here reaches DataFusion or a server, so that a server can depend on it.
    ("load", "cells client kafka macros proto store host core"),
    ("contacts", "cells channels client load macros proto core"),
    ("demo", "client load macros proto core"),
    ("blocks", ""),
    ("sql", "blocks store cache cells engine macros ml core"),
    ("worker", "cache engine macros ml proto sql store core"),
    (
        "coordinator",
        "audit auth cache cells channels client delivery host identity insight journal load \
         lookalike macros manual-tags mapping predictions partner ml privacy proto exports \
         integrity archive contacts slots sql store tag-health core",
    ),
    (
        "cli",
        "coordinator worker cells client delivery demo load mcp postgres proto sql store \
         slots transport web core",
    ),
    ("tests", "proto store transport core"),
    ("segment-tests", "engine proto sql store tests core"),
    // `cli` is never compiled for it; see the feature `unify`.
    ("e2e", "cli fake-channels proto store tests core"),
    ("xtask", ""),
];

fn short_name(package: &str) -> &str {
    package.strip_prefix(PREFIX).unwrap_or(package)
}

/// The crates that a crate may depend on; `None` if the table lacks it.
fn allowed(package: &str) -> Option<Vec<&'static str>> {
    let (_, allowed) = ARROWS
        .iter()
        .find(|(name, _)| *name == short_name(package))?;
    Some(allowed.split_whitespace().collect())
}

pub(crate) fn check(manifest: &Manifest) -> Vec<Finding> {
    let package = manifest.package.as_str();
    let Some(allowed) = allowed(package) else {
        let message = format!("`{package}` is in no arrow; add it to the table of {RULE} in xtask");
        return vec![Finding::new(RULE, &manifest.path, 1, package, message)];
    };
    let mut found = Vec::new();
    for dependency in &manifest.dependencies {
        let name = dependency.package.as_str();
        let ours = name.starts_with(PREFIX) || OURS_WITHOUT_PREFIX.contains(&name);
        let is_test_support = TEST_SUPPORT.contains(&name) && dependency.is_dev;
        if ours && !is_test_support && !allowed.contains(&short_name(name)) {
            let message = format!("`{package}` must not depend on `{name}`; {}", may(&allowed));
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

    fn full_name(name: &str) -> String {
        let prefix = if OURS_WITHOUT_PREFIX.contains(&name) {
            ""
        } else {
            PREFIX
        };
        format!("{prefix}{name}")
    }

    #[test]
    fn exactly_the_arrows_outside_the_table_are_found() {
        let all: Vec<String> = ARROWS.iter().map(|(name, _)| full_name(name)).collect();
        let all: Vec<&str> = all.iter().map(String::as_str).collect();
        for package in &all {
            let allowed = allowed(package).expect("in the table");
            let mut others = all.clone();
            others.retain(|name| !allowed.contains(&short_name(name)));
            assert_eq!(others.len() + allowed.len(), all.len(), "{package}");
            let mut found = items(package, &all);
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
        let mut reached = vec!["load", "fake-cluster", "tests", "journal"];
        let mut next = 0;
        while let Some(package) = reached.get(next).copied() {
            assert!(!["sql", "coordinator", "worker"].contains(&package));
            reached.extend(allowed(package).expect("a crate"));
            next += 1;
        }
    }

    #[test]
    fn a_crate_without_arrows_is_found() {
        assert_eq!(items("tagma-new", &[]), ["tagma-new"]);
    }
}
