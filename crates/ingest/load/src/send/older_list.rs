//! Holds a complete list whose file name, file time or dates show that it is an older export.

use std::{path::Path, time::SystemTime};

use tagma_client::thousands;
use tagma_core::{
    Message, message,
    schema::TableSchema,
    time::{parse_date, print_date},
};
use tagma_proto::pb::ingest::v1::{ColumnProfile, FileProfile, ListQualityRequest, RangeChange};

use super::{
    load_files::{Run, Scanned},
    next_file::TableHistory,
    range::OLDER_EXPORT,
};
use crate::{
    Replacement,
    read::profile::FileProfiler,
    table::{plan, target},
};

const DAY_SECONDS: u64 = 86_400;

impl Run<'_> {
    /// The hold of the complete list in `files`, if it is an older export. It has no ranges.
    pub(super) async fn hold_older_list(
        &self,
        table: &TableSchema,
        history: &TableHistory,
        files: &[Scanned],
    ) -> Option<RangeChange> {
        // An interrupted load was accepted when it began.
        let is_resumed = files.iter().any(|file| history.is_resumed(&file.scan));
        if self.options.allow_deletions || is_resumed || is_named_newer(history, files) {
            return None;
        }
        let message = match older_file(history, files) {
            Some(message) => message,
            None => self.older_dates(table, history, files).await?,
        };
        Some(RangeChange {
            held: OLDER_EXPORT.to_owned(),
            detail: tagma_proto::message_detail(&message),
            message: message.text,
            ..RangeChange::default()
        })
    }

    /// Compares the files with the quality reports of the table's contents. A failure is no
    /// evidence: the caller may not see reports, and the load itself reports an unreadable file.
    async fn older_dates(
        &self,
        table: &TableSchema,
        history: &TableHistory,
        files: &[Scanned],
    ) -> Option<Message> {
        let connection = self.session.connection;
        let request = ListQualityRequest {
            table: table.name.to_string(),
        };
        let mut reports = connection.list_quality(request).await.ok()?.loads;
        reports.retain(|report| history.is_current(report.producer));
        let stored = Vec::from_iter(reports.into_iter().filter_map(|report| report.profile));
        let stored_rows: u64 = stored.iter().map(|profile| profile.rows).sum();
        let rows: u64 = files.iter().map(|file| file.scan.rows).sum();
        // A list that lacks a single row may merely have lost its latest member.
        if rows > stored_rows || rows + 1 == stored_rows || date_maxima(&stored).is_empty() {
            return None;
        }
        let zone = target::zone(connection, table).await.ok()?;
        let mut new = Vec::new();
        for file in files {
            let plan = plan::plan(&file.scan, self.options, table, zone).ok()?;
            let profiler = FileProfiler::new(&plan, table);
            let reading = self.read_rows(file, &plan, profiler, FileProfiler::add);
            let (profiler, _) = reading.await.ok()?;
            new.push(profiler.finish());
        }
        let elapsed = SystemTime::UNIX_EPOCH.elapsed().ok()?;
        let today = i32::try_from(elapsed.as_secs() / DAY_SECONDS).ok()?;
        let evidence = missing_latest_date(&stored, &new, today)?;
        Some(message!(
            "list_older_dates",
            "`{file}` was not loaded: {evidence}, so this looks like an older export",
            file = files.first()?.scan.file.display(),
            evidence
        ))
    }
}

/// The maximum of a date or timestamp column.
struct DateMaximum<'a> {
    column: &'a str,
    /// Days since 1970.
    day: i32,
}

fn date_maxima(profiles: &[FileProfile]) -> Vec<DateMaximum<'_>> {
    let columns = profiles.iter().flat_map(|profile| &profile.columns);
    columns.filter_map(date_maximum).collect()
}

fn date_maximum(column: &ColumnProfile) -> Option<DateMaximum<'_>> {
    if !matches!(column.r#type.as_str(), "date" | "timestamp") {
        return None;
    }
    Some(DateMaximum {
        column: column.name.as_str(),
        day: parse_date(column.max.as_deref()?.get(..10)?).ok()?,
    })
}

/// Describes the latest stored date if the new files end before it in every column. A column with
/// a date in the future, such as an expiry, does not show when a list was exported.
fn missing_latest_date(stored: &[FileProfile], new: &[FileProfile], today: i32) -> Option<Message> {
    let stored = date_maxima(stored);
    let new = date_maxima(new);
    let is_comparable = |column: &str| {
        let mut all = stored.iter().chain(&new);
        new.iter().any(|one| one.column == column)
            && !all.any(|one| one.column == column && one.day > today)
    };
    let stored_dates = stored.iter().filter(|one| is_comparable(one.column));
    let latest = stored_dates.max_by_key(|one| one.day)?;
    let new_dates = new.iter().filter(|one| is_comparable(one.column));
    let new_day = new_dates.map(|one| one.day).max()?;
    if new_day >= latest.day {
        return None;
    }
    Some(message!(
        "list_dates_end_earlier",
        "its dates end on {date}, and the table already has {stored_date} in `{column}`",
        date = print_date(new_day),
        stored_date = print_date(latest.day),
        column = latest.column
    ))
}

/// The warning that a list of `rows` rows has replaced a longer one.
pub(super) fn shrink_warning(replacement: &Replacement, rows: u64) -> Option<String> {
    if replacement.held.is_some()
        || replacement.already_replaced
        || replacement.deleted == 0
        || rows >= replacement.total
    {
        return None;
    }
    let loads = replacement.loads.iter();
    let undo = Vec::from_iter(loads.map(|id| format!("`tagma load undo {id}`")));
    Some(format!(
        "the shorter list deleted {} of the {} rows of `{}`: if it is an older export, run {}",
        thousands(replacement.deleted),
        thousands(replacement.total),
        replacement.table,
        undo.join(", ")
    ))
}

/// Whether the names of `files` have a later date than those of the table's files.
pub(super) fn is_named_newer(history: &TableHistory, files: &[Scanned]) -> bool {
    let new = newest(files.iter().map(|file| file.scan.file.as_path()));
    let stored = newest(history.current_files());
    matches!((new, stored), (Some(new), Some(stored)) if new.day > stored.day)
}

/// Whether files have changed the table since its last replacement, and dates in the names show
/// that `files` are newer than each of them.
pub(super) fn follows_added_files(history: &TableHistory, files: &[Scanned]) -> bool {
    let mut stored = history.current_files();
    history.has_added_files()
        && stored.all(|path| export_day(path).is_some())
        && is_named_newer(history, files)
}

/// Whether a file's name or modification time is earlier than that of one of the table's files.
pub(super) fn is_older_file(history: &TableHistory, file: &Scanned) -> bool {
    let files = std::slice::from_ref(file);
    !is_named_newer(history, files) && older_file(history, files).is_some()
}

fn older_file(history: &TableHistory, files: &[Scanned]) -> Option<Message> {
    older_name(history, files).or_else(|| history.older_modification(files))
}

fn older_name(history: &TableHistory, files: &[Scanned]) -> Option<Message> {
    let new = newest(files.iter().map(|file| file.scan.file.as_path()))?;
    let stored = newest(history.current_files())?;
    if new.day >= stored.day {
        return None;
    }
    Some(message!(
        "list_older_export",
        "`{file}` was not loaded: its name has the date {date}, and the table already has \
         `{stored}` of {stored_date}, so this looks like an older export",
        file = new.path.display(),
        date = print_date(new.day),
        stored = stored.path.display(),
        stored_date = print_date(stored.day)
    ))
}

/// A file with a date in its name.
struct DatedFile<'a> {
    path: &'a Path,
    /// Days since 1970.
    day: i32,
}

/// The file with the latest date in its name.
fn newest<'a>(paths: impl Iterator<Item = &'a Path>) -> Option<DatedFile<'a>> {
    let dated = paths.filter_map(|path| {
        let day = export_day(path)?;
        Some(DatedFile { path, day })
    });
    dated.max_by_key(|file| file.day)
}

/// The latest date in a file's name. Only dates that start with the year are unambiguous.
fn export_day(path: &Path) -> Option<i32> {
    let name = path.file_name()?.to_str()?;
    let parts = name.split(|character: char| !character.is_ascii_digit());
    let numbers = Vec::from_iter(parts.filter(|part| !part.is_empty()));
    let days = (0..numbers.len()).filter_map(|start| leading_day(&numbers[start..]));
    days.max()
}

/// The date from 2000 to 2099 that these groups of digits start with.
fn leading_day(numbers: &[&str]) -> Option<i32> {
    let text = match numbers {
        // `YYYYMMDD`, which `hhmm` or `hhmmss` may follow.
        [digits, ..] if matches!(digits.len(), 8 | 12 | 14) => {
            format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..8])
        }
        [year, month, day, ..] if year.len() == 4 => format!("{year}-{month:0>2}-{day:0>2}"),
        _ => return None,
    };
    parse_date(&text).ok().filter(|_| text.starts_with("20"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn date(name: &str) -> Option<String> {
        export_day(Path::new(name)).map(print_date)
    }

    #[test]
    fn the_export_date_is_the_latest_one_in_the_name() {
        for name in [
            "会员_20260314.csv",
            "会员2026年3月14日.xlsx",
            "store7-2026-03-14 (2).csv",
            "members_20260314093000.csv.gz",
            "2026-04-01/members_20260301-20260314.csv",
        ] {
            assert_eq!(date(name).as_deref(), Some("2026-03-14"), "{name}");
        }
    }

    fn profile(joined: &str, visited: &str) -> Vec<FileProfile> {
        let column = |name: &str, max: &str| ColumnProfile {
            name: name.to_owned(),
            r#type: "date".to_owned(),
            max: Some(max.to_owned()),
            ..ColumnProfile::default()
        };
        vec![FileProfile {
            columns: vec![column("joined", joined), column("visited", visited)],
            ..FileProfile::default()
        }]
    }

    #[test]
    fn a_list_is_older_if_all_of_its_past_dates_end_earlier() {
        let today = parse_date("2026-04-01").unwrap();
        let stored = profile("2026-03-20", "2026-03-21");
        let older = profile("2026-03-10", "2026-03-14");
        let evidence = missing_latest_date(&stored, &older, today).unwrap();
        assert_eq!(
            evidence.text,
            "its dates end on 2026-03-14, and the table already has 2026-03-21 in `visited`"
        );
        assert!(tagma_proto::message_detail(&evidence).is_some());
        let without_latest_member = profile("2026-03-10", "2026-03-28");
        assert!(missing_latest_date(&stored, &without_latest_member, today).is_none());
        let with_future_date = profile("2026-03-10", "2062-03-21");
        assert!(missing_latest_date(&with_future_date, &older, today).is_none());
    }

    #[test]
    fn other_numbers_are_no_export_date() {
        for name in [
            "members.csv",
            "members_03-04-2026.csv",
            "members_20261399.csv",
            "store_10010101.csv",
            "members_2026031412.csv",
            "20260314/members.csv",
        ] {
            assert_eq!(date(name), None, "{name}");
        }
    }
}
