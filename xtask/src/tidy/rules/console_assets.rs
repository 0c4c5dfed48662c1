//! The committed `console/dist` was built from the committed sources. The build records a digest of
//! its sources, so this check needs no Node.js.

use crate::tidy::finding::Finding;
use crate::tidy::tree::Tree;

pub(crate) const RULE: &str = "console-assets";
/// Where `cargo xtask console` records the digest. The server does not embed hidden files.
pub(crate) const DIGEST_PATH: &str = "console/dist/.sources";

const CONFIGURATION: &[&str] = &[
    "console/index.html",
    "console/package-lock.json",
    "console/tsconfig.json",
    "console/vite.config.ts",
];

/// Whether a file can change the built console.
pub(crate) fn is_source(path: &str) -> bool {
    let is_code = path.starts_with("console/src/") && !path.ends_with(".test.ts");
    is_code || CONFIGURATION.contains(&path)
}

/// 64-bit FNV-1a of the sources' paths and texts, whatever their line endings.
pub(crate) fn digest(tree: &Tree) -> String {
    let sources = tree.files().iter().filter(|(path, _)| is_source(path));
    let parts = sources.flat_map(|(path, text)| [path.as_str(), "\0", text.as_str(), "\0"]);
    let bytes = parts.flat_map(str::bytes).filter(|byte| *byte != b'\r');
    let hash = bytes.fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    format!("{hash:016x}")
}

pub(crate) fn check(tree: &Tree) -> Option<Finding> {
    let has_sources = tree.files().iter().any(|(path, _)| is_source(path));
    let is_current = tree.text(DIGEST_PATH).map(str::trim) == Some(digest(tree).as_str());
    let message = "console/dist was not built from these sources: run `cargo xtask console`";
    (has_sources && !is_current).then(|| Finding::new(RULE, DIGEST_PATH, 1, "", message))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> Tree {
        let files = files.iter();
        Tree::new(
            files
                .map(|(path, text)| ((*path).into(), (*text).into()))
                .collect(),
        )
    }

    #[test]
    fn only_a_changed_source_needs_a_new_build() {
        let source = ("console/src/main.tsx", "one\n");
        let recorded = digest(&tree(&[source]));
        let built = (DIGEST_PATH, recorded.as_str());
        let test = ("console/src/main.test.ts", "new");
        assert_eq!(check(&tree(&[source, built, test])), None);
        assert_eq!(check(&tree(&[(source.0, "one\r\n"), built])), None);
        assert!(check(&tree(&[(source.0, "two\n"), built])).is_some());
        assert!(check(&tree(&[("console/src/other.tsx", source.1), built])).is_some());
        assert!(check(&tree(&[source])).is_some());
    }
}
