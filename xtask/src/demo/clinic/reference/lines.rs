//! Text files of the generated world: commas between fields, none within, a heading.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Hands the wanted columns of every line to `take`.
pub(super) fn each_line<const N: usize>(
    path: &Path,
    columns: [&str; N],
    mut take: impl FnMut([&str; N]) -> Result<()>,
) -> Result<()> {
    let text =
        fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    let mut lines = text.lines();
    let heading: Vec<&str> = lines.next().unwrap_or_default().split(',').collect();
    let mut places = [0; N];
    for (place, column) in places.iter_mut().zip(columns) {
        let found = heading.iter().position(|name| *name == column);
        *place = found.with_context(|| format!("{} has no column `{column}`", path.display()))?;
    }
    for (number, line) in lines.enumerate() {
        let cells: Vec<&str> = line.split(',').collect();
        let picked = places.map(|place| cells.get(place).copied().unwrap_or_default());
        take(picked).with_context(|| format!("{} line {}", path.display(), number + 2))?;
    }
    Ok(())
}

/// The files of a source, in the order in which they are loaded.
pub(super) fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let entries =
        fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))?;
    let mut paths: Vec<PathBuf> = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<Result<_>>()?;
    paths.sort();
    Ok(paths)
}
