//! Decides how the columns of files write numbers and dates, and what to do if nothing decides.
//!
//! A column's own values come first. Without evidence there, it follows the flags, its file, the
//! table, and last the other files of the command. A file is rejected if nothing decides a number
//! such as `1.200`, unless its format is one in which a point does not mark thousands.

use std::sync::Arc;

use tagma_core::{
    Message, message,
    schema::{ColumnType, DecimalMark},
};

use super::{
    header_words::Meaning,
    scan::{Scan, ScannedColumn},
    table_facts::TableFacts,
    text::Delimiter,
};
use crate::{
    Format,
    table::{
        conventions::{Evidence, NumberSource},
        guess::{ColumnContext, Example},
    },
};

/// What the columns of a file prove together.
pub(super) fn evidence_of(scan: &Scan) -> Evidence {
    let columns = scan.columns.iter().map(ScannedColumn::evidence);
    let evidence = columns.fold(Evidence::default(), Evidence::and);
    // Number cells always have a decimal point, however the text cells are written.
    match scan.format != Format::Text && evidence.has_decimal_comma() {
        true => evidence.with_mark(Some(DecimalMark::Comma)),
        false => evidence,
    }
}

/// The notation that a table which is created from `scans` remembers.
pub(crate) fn common_notation(scans: &[Scan]) -> Evidence {
    let notations = scans.iter().map(|scan| scan.notation);
    notations.fold(Evidence::default(), Evidence::and)
}

/// Chooses the reading of each column. `overall` is the evidence of all files of the command.
pub(super) fn decide(scan: &mut Scan, overall: Evidence) {
    let table = Arc::clone(&scan.rules.table);
    let (own, flags) = (evidence_of(scan), scan.rules.flags);
    let mark = own.decimal_mark();
    let mark = mark.filter(|mark| scan.format == Format::Text || *mark == DecimalMark::Comma);
    scan.notation = flags.or(own.with_mark(mark));
    scan.decisions.extend(differences(scan.notation, &table));
    let mut settled = own.or(table.notation).or(overall);
    if let Some(declared) = table.notation.decimal_mark() {
        // Strings in JSON usually have a point in any locale, as in exported dead letters.
        let usual = (scan.format == Format::Json).then_some(DecimalMark::Point);
        let proven = Evidence::declared(mark.or(usual), None);
        settled = settled.with_mark(Some(declared)).and(proven);
    }
    let source = match scan.format {
        Format::Text if scan.rules.text.dialect.delimiter == Delimiter::default() => {
            NumberSource::CommaDelimited
        }
        Format::Text => NumberSource::OtherDelimited,
        _ => NumberSource::Typed,
    };
    for column in &mut scan.columns {
        let is_partition = scan.partition_values.contains_key(&column.name);
        let is_code = is_partition || table.key.contains(&column.name);
        let context = ColumnContext {
            related: flags.or(settled),
            of_files: own.or(overall),
            source,
            meaning: if is_code {
                Meaning::Code
            } else {
                column.meaning()
            },
            cell_types: column.cell_types,
        };
        column.detect(context);
        let Some(column_type) = table.number_type(column).filter(|_| !is_partition) else {
            continue;
        };
        if let (Some(rounded), ColumnType::Float) = (&column.rounded, column_type) {
            scan.decisions.push(rounding_warning(column, rounded));
        }
        if flags.decimal_mark() == Some(DecimalMark::Point) {
            continue;
        }
        match ambiguity(column, &context, &table, scan.format) {
            // The load changes nothing, but the rows that the table has may be wrong.
            Some(problem) if scan.is_known => scan.decisions.push(problem),
            problem => scan.ambiguity = scan.ambiguity.take().or(problem),
        }
    }
}

/// If a decision warns that numbers may be wrong or missing: the warning, without cell values.
pub(crate) fn warning_in(decision: &str) -> Option<&str> {
    const WARNINGS: [&str; 4] = [
        "` is ambiguous",
        "may have lost digits",
        "ambiguous files follow it",
        "compare the row count with the source",
    ];
    let end = |warning: &&str| Some(decision.find(warning)? + warning.len());
    WARNINGS.iter().find_map(end).map(|end| &decision[..end])
}

/// Where the notation of a file is not that of its table, as sentences.
fn differences(file: Evidence, table: &TableFacts) -> impl Iterator<Item = Message> {
    let marks = file.decimal_mark().zip(table.notation.decimal_mark());
    let orders = file.date_order().zip(table.notation.date_order());
    let marks = marks.map(|(file, table)| ("decimal_mark", file.name(), table.name()));
    let orders = orders.map(|(file, table)| ("date_order", file.name(), table.name()));
    let both = marks.into_iter().chain(orders);
    both.filter(|(_, file, table)| file != table)
        .map(|(key, file, table)| {
            message!(
                "other_notation",
                "read with `{key}: {file}`, although the table has `{key}: {table}`: if the source \
                 has changed, change the table too, because ambiguous files follow it",
                key,
                file,
                table
            )
        })
}

fn rounding_warning(column: &ScannedColumn, Example { row, value }: &Example) -> Message {
    message!(
        "maybe_lost_digits",
        "column `{column}` has numbers that may have lost digits, such as `{value}` in row {row}: \
         if they are IDs, make the column text in the source application and export the file again",
        column = column.name,
        value,
        row
    )
}

/// The reason to reject a file whose numbers such as `1.200` have two plausible readings.
fn ambiguity(
    column: &ScannedColumn,
    context: &ColumnContext,
    table: &TableFacts,
    format: Format,
) -> Option<Message> {
    let ambiguity = column.ambiguity.as_ref()?;
    let scale = match table.types.get(&column.name) {
        Some(ColumnType::Decimal { scale, .. }) => Some(*scale),
        _ => None,
    };
    // Locales that group with a point do not delimit fields with a comma.
    let may_be_local = context.source == NumberSource::OtherDelimited || format == Format::Workbook;
    let is_new = !table.types.contains_key(&column.name);
    let may_be_thousands = context.related.has_decimal_comma()
        || ambiguity.suggests_thousands && (may_be_local || is_new)
        || scale.map_or(may_be_local, |scale| scale < 3);
    if !may_be_thousands || context.related.decimal_mark() == Some(DecimalMark::Point) {
        return None;
    }
    let Example { row, value } = &ambiguity.example;
    let mut problem = message!(
        "ambiguous_point",
        "column `{column}` is ambiguous, because the point of `{value}` in row {row} can mark \
         decimals or thousands",
        column = column.name,
        value,
        row
    );
    problem.text += ": use --decimal-comma --thousands . if it marks thousands, or --thousands , \
                     if it marks decimals; for all files of a table, set `decimal_mark: comma` or \
                     `decimal_mark: point` in its definition";
    Some(problem)
}
