//! Holds a complete list whose file name shows that it is older than the table's contents.

use std::path::Path;

use tagma_core::{
    message,
    time::{parse_date, print_date},
};
use tagma_proto::pb::ingest::v1::RangeChange;

use super::{
    load_files::{Run, Scanned},
    next_file::TableHistory,
    range::OLDER_EXPORT,
};

impl Run<'_> {
    /// The hold of the complete list in `files`, if it is an older export. It has no ranges.
    pub(super) fn hold_older_list(
        &self,
        history: &TableHistory,
        files: &[Scanned],
    ) -> Option<RangeChange> {
        // An interrupted load was accepted when it began.
        let is_resumed = files.iter().any(|file| history.is_resumed(&file.scan));
        if self.options.allow_deletions || is_resumed {
            return None;
        }
        let new = newest(files.iter().map(|file| file.scan.file.as_path()))?;
        let stored = newest(history.current_files())?;
        if new.day >= stored.day {
            return None;
        }
        let message = message!(
            "list_older_export",
            "`{file}` was not loaded: its name has the date {date}, and the table already has \
             `{stored}` of {stored_date}, so this looks like an older export",
            file = new.path.display(),
            date = print_date(new.day),
            stored = stored.path.display(),
            stored_date = print_date(stored.day)
        );
        Some(RangeChange {
            held: OLDER_EXPORT.to_owned(),
            detail: tagma_proto::message_detail(&message),
            message: message.text,
            ..RangeChange::default()
        })
    }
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
