//! The seed of a random test, and how to repeat the test.
//!
//! | Variable | Seed |
//! | --- | --- |
//! | `TAGMA_SEED` | Its value. A test of many seeds runs only this one |
//! | `TAGMA_RUN_SEED`, which `--all` draws | Its value. A test of many seeds starts there |
//! | Neither | A constant, so that an unrelated change cannot fail on a new seed |

pub use tagma_store::test_seed;

/// The environment variable that overrides the seed of every random test.
const VARIABLE: &str = "TAGMA_SEED";

/// A seed, and the number of queries to generate from it.
#[derive(Debug, Clone, Copy)]
pub struct Run {
    /// The seed.
    pub seed: u64,
    /// The number of queries.
    pub questions: u64,
}

impl Run {
    /// A run of `questions` queries from [`test_seed`].
    pub fn new(questions: u64) -> Self {
        Self {
            seed: test_seed(),
            questions,
        }
    }
}

/// The command that reruns test `test` of test binary `binary` with this seed.
pub fn command(binary: &str, test: &str, seed: u64) -> String {
    // The flags of `cargo xtask test`, so that nothing is compiled again.
    let build = "--workspace --features tagma-cli/failpoints";
    format!("{VARIABLE}={seed} cargo test {build} --test {binary} -- {test}")
}

/// A guard that prints how to reproduce a run that panics, as assertions do not know the seed.
#[derive(Debug)]
pub struct Named(String);

impl Named {
    /// Prints `command` if the guard is dropped during a panic.
    pub fn new(command: String) -> Self {
        Self(command)
    }
}

impl Drop for Named {
    #[allow(
        clippy::print_stderr,
        reason = "the only way to add to a panic's message"
    )]
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("repeat with: {}", self.0);
        }
    }
}
