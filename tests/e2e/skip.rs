//! Ends a test early on a machine that lacks what it needs. `cargo xtask test` reports these tests.

/// The value of an option. For `None`, prints what the test needs and returns `Ok(())` from it.
macro_rules! or_skip {
    ($found:expr, $needs:expr) => {
        match $found {
            Some(found) => found,
            None => {
                let needs: &str = $needs;
                println!("skipped: needs {needs}");
                return Ok(());
            }
        }
    };
}

/// Skips the test unless the binary was built with crash points.
macro_rules! skip_without_crash_points {
    () => {
        let found = tagma_tests::harness::has_crash_points()?.then_some(());
        or_skip!(found, "the binary with feature failpoints");
    };
}
