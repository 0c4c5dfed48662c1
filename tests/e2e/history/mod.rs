//! Trends, transitions and paths.

mod paths;
mod site;
mod transitions;
mod trends;
