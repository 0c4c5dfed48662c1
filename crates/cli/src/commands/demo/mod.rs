//! The demo's world.

#[cfg(test)]
mod example_tests;
pub(crate) mod generate;
pub(crate) mod load;
pub(crate) mod score;
#[cfg(test)]
mod tests;

use clap::Subcommand;

/// Generate or load demo data, and score identity resolution against its ground truth
#[derive(Debug, Subcommand)]
pub(crate) enum DemoVerb {
    Generate(generate::GenerateArgs),
    Load(load::DemoLoadArgs),
    Score(score::ScoreArgs),
}
