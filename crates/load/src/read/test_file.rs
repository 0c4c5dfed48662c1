//! Reads a file in a test as a load would, without a cluster.

use arrow::util::display::{ArrayFormatter, FormatOptions};
use tagma_client::Progress;
use tagma_core::{schema::Name, time::zone};

use super::{
    chunk::arrow_schema,
    detect::{detect_conventions, scan_file},
    header::NameRules,
    json::keep_maps_whole,
    scan::{Scan, ScanRules},
    source::Source,
};
use crate::{
    LoadError, LoadOptions,
    send::one_file::open_chunks,
    table::{plan::plan, schema::infer},
};

/// What loading a file into a new table gives.
#[derive(Debug, Default)]
pub(super) struct Loaded {
    /// The name and type of each stored column.
    pub(super) columns: Vec<String>,
    /// Values joined by `|`, with `~` for null.
    pub(super) rows: Vec<String>,
    /// The number and reason of each rejected row.
    pub(super) rejected: Vec<String>,
    pub(super) null_markers: u64,
    pub(super) decisions: Vec<String>,
}

/// Options for a table with the identifier `id`.
pub(super) fn options() -> LoadOptions {
    LoadOptions {
        ids: vec!["id".parse().expect("an identifier")],
        ..LoadOptions::new(Name::new("t").expect("a name"))
    }
}

/// Reads the file `name` with these bytes. The cluster's time zone is Asia/Shanghai.
pub(super) fn load(name: &str, bytes: &[u8], options: &LoadOptions) -> Result<Loaded, LoadError> {
    let directory = tempfile::tempdir().expect("a directory");
    let path = directory.path().join(name);
    std::fs::write(&path, bytes).expect("written");
    let source = Source::look_at(&path, None)?;
    let scan = first_pass(&source, options)?;
    let table = infer(options, std::slice::from_ref(&scan))?;
    let zone = zone("Asia/Shanghai").expect("a time zone");
    let plan = plan(&scan, options, &table, zone)?;
    let columns = table.columns.iter();
    let mut loaded = Loaded {
        columns: columns
            .map(|c| format!("{} {}", c.name, c.column_type))
            .collect(),
        decisions: scan.decisions.clone(),
        ..Loaded::default()
    };
    let mut chunks = open_chunks(&source, &scan, &plan)?;
    let format = FormatOptions::new().with_null("~");
    while let Some(read) = chunks.next()? {
        let rejected = read.rejected.iter();
        loaded
            .rejected
            .extend(rejected.map(|row| format!("{}: {}", row.source_row, row.reason)));
        loaded.null_markers += read.refusals.null_markers.iter().sum::<u64>();
        let good = read.sift(&arrow_schema(&plan)).good;
        let formatters = good
            .columns()
            .iter()
            .map(|column| ArrayFormatter::try_new(column, &format));
        let formatters: Vec<_> = formatters.collect::<Result<_, _>>().expect("printable");
        for row in 0..good.num_rows() {
            let values: Vec<String> = formatters
                .iter()
                .map(|f| f.value(row).to_string())
                .collect();
            loaded.rows.push(values.join("|"));
        }
    }
    Ok(loaded)
}

fn first_pass(source: &Source, options: &LoadOptions) -> Result<Scan, LoadError> {
    let rules = ScanRules {
        names: NameRules {
            exclude: options.exclude.clone(),
            rename: options.rename.clone(),
        },
        time: options.time.clone(),
        infers: true,
        ..ScanRules::default()
    };
    let mut scan = scan_file(source, &options.text, &rules, &Progress::hidden())?;
    keep_maps_whole(&mut [&mut scan], &options.types, None);
    detect_conventions(&mut [&mut scan]);
    Ok(scan)
}
