//! What a load would see in a staged file: its layout, columns, first rows and invalid rows.

use std::io::Read as _;

use encoding_rs::{Encoding, UTF_8};
use tagma_client::{Connection, Failure};
use tagma_core::{ErrorKind, Message, message};
use tagma_proto::pb::ingest::v1::{
    ColumnSample, DeadLetter, EarlierLoad, InvalidRow, ListLoadsRequest, ListQualityRequest,
    PreviewUploadRequest, PreviewUploadResponse, UploadColumn, UploadRow,
};
use tokio_util::sync::CancellationToken;

use super::{
    StagedFile,
    job::failure_message,
    next_file::{add_estimate, add_proposals},
    options::{ReadOptions, format_name, target_options},
};
use crate::{
    Format, NoProgress, Session,
    export::{cannot_format, column_texts, text_or_empty},
    read::{
        chunk::{Read, arrow_schema},
        list_file::text_plan,
        scan::{Scan, ScannedColumn},
    },
    sample::{FileSampler, infer_columns},
    send::{
        one_file::open_chunks,
        staged::{CheckedRows, check_staged},
    },
};

/// Rows, and invalid rows, in a preview.
const ROWS_MAX: usize = 100;
/// Values in a preview, which has fewer rows if the file is very wide.
const VALUES_MAX: usize = 20_000;
const VALUE_CHARS_MAX: usize = 200;

/// The rows of a file that cannot be parsed.
#[derive(Debug, Default)]
pub(crate) struct InvalidRows {
    pub(super) count: u64,
    pub(super) first: Vec<InvalidRow>,
}

impl InvalidRows {
    pub(crate) fn add(&mut self, rejected: &[DeadLetter]) {
        self.count += rejected.len() as u64;
        for letter in rejected.iter().take(ROWS_MAX - self.first.len()) {
            let column = letter
                .reason_detail
                .as_ref()
                .filter(|detail| detail.id == "row_invalid_value")
                .and_then(|detail| detail.arguments.get("column"));
            self.first.push(InvalidRow {
                row: letter.source_row,
                column: column.cloned().unwrap_or_default(),
                reason: letter.reason.clone(),
                reason_detail: letter.reason_detail.clone(),
            });
        }
    }
}

/// Reads the file, and blocks its thread while it does. Without a connection, earlier loads and
/// the target are ignored.
pub(super) async fn preview(
    file: &StagedFile,
    request: PreviewUploadRequest,
    connection: Option<&Connection>,
    stop: CancellationToken,
) -> Result<PreviewUploadResponse, Failure> {
    let options = ReadOptions::resolve(file, &request.options.unwrap_or_default(), &stop)?;
    let (mut response, scan) = read(file, &options)?;
    let Some(connection) = connection else {
        return Ok(response);
    };
    response.earlier_loads = earlier_loads(connection, scan).await?;
    let target = request.target.as_ref().map(target_options);
    let chosen = target.as_ref().and_then(|target| target.as_ref().ok());
    add_proposals(&mut response, connection, chosen).await;
    let Some(target) = target else {
        return Ok(response);
    };
    let session = Session {
        connection,
        progress: &NoProgress,
        stop,
    };
    let checked = async {
        let target = options.for_load(target?);
        let CheckedRows { invalid, replaced } = check_staged(&session, file, &target).await?;
        response.invalid_count = invalid.count;
        response.invalid = invalid.first;
        response.replaced_count = replaced.count;
        if request.estimates_effect {
            add_estimate(&mut response, &session, file, &target).await?;
        }
        Ok::<(), Failure>(())
    };
    let checked = checked.await;
    match checked {
        Ok(()) => {}
        Err(failure) if matches!(failure.kind(), ErrorKind::Invalid | ErrorKind::NotFound) => {
            response.target_problem = Some(failure_message(&failure));
        }
        Err(failure) => return Err(failure),
    }
    Ok(response)
}

fn read(
    file: &StagedFile,
    options: &ReadOptions,
) -> Result<(PreviewUploadResponse, Scan), Failure> {
    let opened = options.open(file.name(), file.content())?;
    let scan = infer_columns(&opened.source, &options.text)?;
    let plan = text_plan(&scan, &[]);
    let mut chunks = open_chunks(&opened.source, &scan, &plan)?;
    let mut sampler = FileSampler::new(&scan);
    let (mut rows, mut invalid) = (Vec::new(), InvalidRows::default());
    let rows_max = (VALUES_MAX / scan.columns.len().max(1)).clamp(1, ROWS_MAX);
    while let Some(read) = chunks.next()? {
        invalid.add(&read.rejected);
        for position in 0..read.rows.min(rows_max - rows.len()) {
            rows.push(row(&read, position)?);
        }
        if sampler.wants_rows() {
            sampler.add(&read.sift(&arrow_schema(&plan)).good);
        }
    }
    let sample = sampler.finish(&opened, &scan)?;
    let (text, sheet) = (&scan.rules.text, opened.sheet.clone().unwrap_or_default());
    let (notes, note_details) = tagma_proto::messages_to_wire(&notes(&scan));
    let mut response = PreviewUploadResponse {
        format: format_name(scan.format).to_owned(),
        sheet: sheet.name,
        sheets: sheet.sheets,
        notes,
        note_details,
        row_count: scan.rows,
        columns: Vec::from_iter(scan.columns.iter().zip(&sample.columns).map(column)),
        rows,
        invalid_count: invalid.count,
        invalid: invalid.first,
        proposed_key: sample.key.clone(),
        sample: Some(sample),
        ..PreviewUploadResponse::default()
    };
    if matches!(scan.format, Format::Text | Format::Json) {
        let mut start = [0; 3];
        // A file that is shorter has no byte order mark.
        let _short = opened.source.open()?.read_exact(&mut start);
        let marked = Encoding::for_bom(&start).map(|(encoding, _)| encoding);
        let encoding = marked.or(text.encoding).unwrap_or(UTF_8);
        response.encoding = encoding.name().to_lowercase();
    }
    if scan.format == Format::Text {
        response.delimiter = text.dialect.delimiter.to_string();
    }
    Ok((response, scan))
}

fn row(read: &Read, position: usize) -> Result<UploadRow, Failure> {
    let values = read.columns.iter().map(|column| {
        let texts = column_texts(&column.slice(position, 1)).map_err(cannot_format)?;
        let text = text_or_empty(&texts, 0).chars().take(VALUE_CHARS_MAX);
        Ok(text.collect::<String>())
    });
    Ok(UploadRow {
        row: read.first_row + position as u64,
        values: values.collect::<Result<_, Failure>>()?,
    })
}

fn column((column, sample): (&ScannedColumn, &ColumnSample)) -> UploadColumn {
    UploadColumn {
        header: sample.header.clone(),
        name: sample.name.clone(),
        r#type: sample.r#type.clone(),
        value_count: sample.value_count,
        distinct_count: sample.distinct_count,
        looks_sensitive: column.looks_sensitive(),
    }
}

fn notes(scan: &Scan) -> Vec<Message> {
    let mut notes = [scan.decisions.clone(), scan.notes.clone()].concat();
    for column in &scan.columns {
        let name = &column.name;
        let decision = column
            .decision
            .clone()
            .into_iter()
            .chain(column.serial_dates());
        notes.extend(decision.map(|decision| {
            message!(
                "column_note",
                "column `{column}` {note}",
                column = name,
                note = decision
            )
        }));
        match (&column.hint, &column.doubt) {
            (Some(hint), _) => notes.push(message!(
                "column_note",
                "column `{column}` is inferred as text: {note}",
                column = name,
                note = hint
            )),
            (None, Some(doubt)) => notes.push(message!(
                "column_note",
                "column `{column}` {note}",
                column = name,
                note = doubt
            )),
            (None, None) => {}
        }
    }
    notes
}

async fn earlier_loads(connection: &Connection, scan: Scan) -> Result<Vec<EarlierLoad>, Failure> {
    let contents = [scan.content].into_iter().chain(scan.released).collect();
    let request = ListLoadsRequest {
        contents,
        ..ListLoadsRequest::default()
    };
    let listed = connection.list_loads(request).await?;
    let mut earlier = Vec::new();
    for load in listed.loads {
        if load.undone_log_index > 0 || load.rows + load.rejected == 0 {
            continue;
        }
        let table = load.table.clone();
        let reports = match connection.list_quality(ListQualityRequest { table }).await {
            Ok(listed) => listed.loads,
            Err(error) if error.kind == ErrorKind::NotFound => Vec::new(),
            Err(error) => return Err(error.into()),
        };
        let report = reports.iter().find(|one| one.producer == load.producer);
        earlier.push(EarlierLoad {
            finished_unix_us: report.map(|report| report.finished_unix_us),
            load: Some(load),
        });
    }
    Ok(earlier)
}
