//! Keeps the values of erased people out of the daily figures of tags.
//!
//! The figures do not say who had a value. One counts as an erased person's if few people had it
//! and no person has it now. Such values are hidden from an erasure on, and removed by its purge.
//! A bin's boundary is also one person's value, and is rounded.

use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};

use tagma_core::{
    ErrorKind,
    catalog::{Expected, ObjectChange, RecordAction, RecordChange, codec},
    schema::{Name, TagKind},
};

use super::{
    daily_figures::{Figures, GroupSize, RECORD_PREFIX},
    trends::{read_figures, tag_groups},
};
use crate::{Host, Result, Snapshot};

/// A value that at least this many people had identifies none of them.
const COMMON_PEOPLE: u64 = 5;

/// The significant digits that a rounded boundary keeps.
const BOUNDARY_DIGITS: usize = 3;

/// The values that people have at a snapshot, counted once for each tag that needs them.
pub(super) struct CurrentValues<'a> {
    point: &'a dyn Snapshot,
    by_tag: BTreeMap<Name, BTreeSet<String>>,
}

impl<'a> CurrentValues<'a> {
    pub(super) fn new(point: &'a dyn Snapshot) -> Self {
        Self {
            point,
            by_tag: BTreeMap::new(),
        }
    }

    /// Removes or rounds the rare values that no person has, and returns whether there were any.
    ///
    /// # Errors
    /// Those of counting.
    pub(super) async fn drop_rare(&mut self, tag: &Name, figures: &mut Figures) -> Result<bool> {
        let point = self.point;
        let version = point.catalog().version_at(tag.as_str(), point.index());
        let definition = version.map(|version| &version.definition);
        let kind = definition.map(|definition| definition.kind);
        let is_declared = |value: &str| {
            let mut rules = definition
                .into_iter()
                .flat_map(|definition| &definition.rules);
            matches!(value, "true" | "false") || rules.any(|rule| rule.value.to_text() == value)
        };
        let is_common = |group: &GroupSize| {
            group.high.is_none() && (group.people >= COMMON_PEOPLE || is_declared(&group.value))
        };
        if figures.groups.iter().all(is_common) {
            return Ok(false);
        }
        let current = match self.by_tag.entry(tag.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => {
                let mut groups = Vec::new();
                if kind.is_some_and(|kind| kind != TagKind::Text) {
                    groups = tag_groups(point, tag).await?.unwrap_or_default().1;
                }
                let mut values = BTreeSet::new();
                for group in groups.into_iter().filter(|group| group.people > 0) {
                    values.insert(group.value);
                    values.extend(group.high.map(|(high, _)| high));
                }
                unknown.insert(values)
            }
        };
        let before = figures.groups.len();
        let is_kept = |group: &GroupSize| {
            group.high.is_some() || is_common(group) || current.contains(&group.value)
        };
        figures.groups.retain(is_kept);
        let has_dropped = figures.groups.len() < before;
        figures.truncated |= has_dropped;
        let mut has_rounded = false;
        for group in &mut figures.groups {
            let Some((high, _)) = &mut group.high else {
                continue;
            };
            for boundary in [&mut group.value, high] {
                let coarse = rounded(boundary);
                if coarse != *boundary && !current.contains(boundary.as_str()) {
                    *boundary = coarse;
                    has_rounded = true;
                }
            }
        }
        Ok(has_dropped || has_rounded)
    }
}

/// The start of the month of a date or timestamp, or the leading digits of a number.
fn rounded(boundary: &str) -> String {
    if let Some(month) = boundary.get(..8).filter(|start| start.ends_with('-')) {
        let time = if boundary.contains('T') {
            "T00:00:00Z"
        } else {
            ""
        };
        return format!("{month}01{time}");
    }
    let mut digits = 0;
    let round = |letter: char| {
        let is_significant = letter.is_ascii_digit() && (digits > 0 || letter != '0');
        digits += usize::from(is_significant);
        if is_significant && digits > BOUNDARY_DIGITS {
            '0'
        } else {
            letter
        }
    };
    boundary.chars().map(round).collect()
}

/// On the leader, rewrites the recorded days without the values of erased people. Returns the
/// bytes that it has written.
///
/// # Errors
/// Those of counting, of the store and of committing.
#[tagma_macros::boxed]
pub async fn purge_trends(host: &dyn Host) -> Result<u64> {
    let point = host.leader_snapshot(None).await?;
    let (mut current, mut bytes) = (CurrentValues::new(&*point), 0);
    let days = point.catalog().records_under(RECORD_PREFIX);
    let days = Vec::from_iter(days.map(|(day, record)| (day.to_owned(), record.clone())));
    for (day, record) in days {
        let (Some(segments), Some(tags)) = (record.objects.front(), record.objects.get(1)) else {
            continue;
        };
        let key = format!("{RECORD_PREFIX}{day}");
        let expected = Expected::Revision(record.revision);
        let mut figures = match read_figures(host, tags).await {
            // What it holds is unknown, and trends skip the day anyway.
            Err(error) if error.kind() == ErrorKind::Corrupt => {
                let change = RecordChange::delete(key, expected);
                host.change_records(vec![change]).await?;
                continue;
            }
            read => read?,
        };
        let mut has_changed = false;
        for (tag, figures) in &mut figures.figures {
            has_changed |= current.drop_rare(tag, figures).await?;
        }
        if !has_changed {
            continue;
        }
        let tags = host.put(&codec::encode(&figures)).await?;
        bytes += tags.bytes;
        let action = RecordAction::Put {
            body: None,
            objects: ObjectChange::Replace(vec![segments.clone(), tags]),
        };
        let change = RecordChange {
            key,
            expected,
            action,
        };
        host.change_records(vec![change]).await?;
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rounded_boundary_is_no_longer_one_persons_value() {
        for (boundary, expected) in [
            ("13800138000", "13800000000"),
            ("-0.012345", "-0.012300"),
            ("42", "42"),
            ("1987-06-23", "1987-06-01"),
            ("2026-03-09T08:15:02Z", "2026-03-01T00:00:00Z"),
        ] {
            assert_eq!(rounded(boundary), expected);
            assert_eq!(rounded(expected), expected);
        }
    }
}
