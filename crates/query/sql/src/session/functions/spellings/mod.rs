//! The names of other dialects' functions, which the guard replaces or rejects.

/// The format is described at the top of the file.
pub(crate) const ALIASES: &str = include_str!("aliases.txt");

/// Functions that are deliberately missing. Each line is `names: what to do instead`.
pub(crate) const UNSUPPORTED: &str = include_str!("unsupported.txt");

/// The functions that Spark and MySQL define differently, in the format of the aliases.
pub(crate) const DIALECT_FUNCTIONS: [&str; 2] =
    [include_str!("spark.txt"), include_str!("mysql.txt")];
