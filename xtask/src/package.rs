//! One crate of the workspace, and the cargo flags that build only that crate.
//!
//! Cargo unifies features over the selected packages, so a plain `-p CRATE` compiles the
//! dependencies again with fewer features. These flags also select the end-to-end tests, with a
//! feature that makes them depend on everything. That package has no library, so `--lib` and
//! `--test NAME` build nothing of it.

use anyhow::{Result, bail};
use serde::Deserialize;

use crate::cargo::Workspace;

const END_TO_END: &str = "tagma-e2e";

const UNIFY_FEATURES: &[&str] = &[
    "--locked",
    "--package=tagma-e2e",
    "--features=tagma-e2e/unify",
];

/// A member of the workspace, as `cargo metadata` describes it.
#[derive(Deserialize)]
pub(crate) struct Package {
    name: String,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
}

impl Package {
    /// The crate with this name, which may omit the prefix `tagma-`.
    ///
    /// # Errors
    /// There is none, or its tests need the `tagma` binary.
    pub(crate) fn find<'a>(workspace: &'a Workspace, name: &str) -> Result<&'a Self> {
        let packages = workspace.packages();
        let is_named = |package: &&Self| package.name == name || package.short_name() == name;
        match packages.iter().find(is_named) {
            Some(package) if package.name == END_TO_END => bail!(
                "the end-to-end tests need the whole build: \
                 run `cargo xtask test e2e` or `cargo xtask check`"
            ),
            Some(package) => Ok(package),
            None => {
                let names: Vec<&str> = packages.iter().map(Self::short_name).collect();
                bail!("no crate `{name}`; the crates are {}", names.join(", "))
            }
        }
    }

    /// Selects its library and its tests. Its dependencies are those of a build of the workspace.
    pub(crate) fn flags(&self) -> Vec<&str> {
        let mut flags = self.selection();
        for target in &self.targets {
            match target.kind.first().map(String::as_str) {
                Some("lib" | "proc-macro") => flags.push("--lib"),
                Some("bin") => flags.extend(["--bin", &target.name]),
                Some("test") => flags.extend(["--test", &target.name]),
                _ => {}
            }
        }
        flags
    }

    fn selection(&self) -> Vec<&str> {
        [UNIFY_FEATURES, &["--package", &self.name]].concat()
    }

    fn short_name(&self) -> &str {
        self.name.strip_prefix("tagma-").unwrap_or(&self.name)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::cargo::TEST_BUILD;

    /// Each package that a build uses, with its features.
    fn features(workspace: &Workspace, selection: &[&str], edges: &str) -> BTreeSet<String> {
        let format = ["--prefix=none", "--format={p} {f}", "--edges", edges];
        // Without a target, the tree merges a build dependency with the equal normal one, and shows
        // only the dependencies of whichever it reached first.
        let tree = ["tree", "--offline", "--target=host-tuple"];
        let arguments = [&tree, selection, &format].concat();
        let output = workspace.command(&arguments).output().expect("cargo runs");
        assert!(output.status.success(), "{output:?}");
        let tree = String::from_utf8(output.stdout).expect("UTF-8");
        let lines = tree.lines().filter(|line| !line.starts_with(END_TO_END));
        let lines = lines.map(|line| line.trim_end_matches("(*)").trim().to_owned());
        lines.collect()
    }

    /// Otherwise the demo, the tests and `test -p` would each compile a dependency again.
    #[test]
    fn every_selection_gives_the_dependencies_the_same_features() {
        let workspace = Workspace::locate().expect("a workspace");
        let tests = features(&workspace, TEST_BUILD, "normal,build,dev");
        let mut builds = vec![("demo", features(&workspace, TEST_BUILD, "normal,build"))];
        // xtask is built on its own in any case, before it can select anything.
        let packages = workspace.packages().iter();
        for package in packages.filter(|package| package.name != "xtask") {
            let found = features(&workspace, &package.selection(), "normal,build,dev");
            builds.push((package.name.as_str(), found));
        }
        for (name, found) in builds {
            let others: Vec<&String> = found.difference(&tests).collect();
            assert!(others.is_empty(), "{name} would compile again: {others:#?}");
        }
    }

    /// Otherwise every edit of a server would compile the end-to-end tests again.
    #[test]
    fn a_whole_build_does_not_link_the_binary_into_the_end_to_end_tests() {
        let workspace = Workspace::locate().expect("a workspace");
        let users = ["tree", "--offline", "--invert=tagma-coordinator"];
        let arguments = [&users, TEST_BUILD].concat();
        let output = workspace.command(&arguments).output().expect("cargo runs");
        let tree = String::from_utf8(output.stdout).expect("UTF-8");
        assert!(tree.contains("tagma-cli"), "{tree}");
        assert!(!tree.contains(END_TO_END), "{tree}");
    }

    #[test]
    fn a_crate_is_found_with_or_without_its_prefix() {
        let workspace = Workspace::locate().expect("a workspace");
        let find = |name| Package::find(&workspace, name).map_err(|error| error.to_string());
        let flags = find("delivery").expect("a crate").flags().join(" ");
        assert!(flags.ends_with("--package tagma-delivery --lib --test delivery"));
        assert_eq!(find("tagma-core").expect("a crate").name, "tagma-core");
        let error = find("cor").err().expect("misspelled");
        assert!(error.contains("no crate `cor`") && error.contains("core, "));
    }
}
