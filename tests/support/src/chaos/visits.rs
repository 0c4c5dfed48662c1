//! The rows that chaos writers send: visits, each of which is uniquely identifiable.
//!
//! Defines their table, their tags and each row's person, for both the writers and the checkers.

use tagma_proto::pb::ingest::v1::{Row, Value, WriteRequest, value::Kind};

use super::cast;
use super::history::{Question, Request};

/// The number of distinct people to whom the visits belong.
pub(super) const PEOPLE: u32 = 4_000;

/// The YAML definitions of the table, identifier and tags. The two tags are identical and are run
/// together.
pub(super) const DEFINITIONS: &str = "table: visits
kind: events
identifiers: {crm_id: who}
columns: {writer: int, request: int, place: int}
---
identifier: crm_id
normalize: none
priority: 1
---
tag: visits_one
refresh: manual
kind: int
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
---
tag: visits_two
refresh: manual
kind: int
sql: SELECT oneid, count(*) AS value FROM visits GROUP BY oneid
";

/// The names of the two identical tags that count each person's visits.
pub(super) const TAGS: [&str; 2] = ["visits_one", "visits_two"];

/// SQL that returns, per writer and request, the numbers of rows and of distinct rows, and the
/// highest row number.
pub(super) const LEDGER: &str = "SELECT writer, request, count(*) AS found, \
    count(DISTINCT place) AS different, max(place) AS last FROM visits \
    GROUP BY writer, request ORDER BY writer, request";

/// The number of a row's person, below [`PEOPLE`].
pub(super) fn person(request: &Request, row: u32) -> u32 {
    // SplitMix64 (Steele, Lea, Flood 2014), so that adjacent rows belong to unrelated people.
    let place = (u64::from(request.writer) << 48) ^ (u64::from(request.number) << 16);
    let mut mixed = (place ^ u64::from(row)).wrapping_add(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    ((mixed ^ (mixed >> 31)) % u64::from(PEOPLE)) as u32
}

/// The write request with the rows of `request`. The caller fills in the producer fields.
pub(super) fn rows(request: &Request) -> WriteRequest {
    let row = |place: u32| {
        let who = format!("P{}", person(request, place));
        let values = [
            ("who", Kind::TextValue(who)),
            ("writer", Kind::IntValue(request.writer.into())),
            ("request", Kind::IntValue(request.number.into())),
            ("place", Kind::IntValue(place.into())),
        ];
        let value = |(name, kind): (&str, Kind)| (name.to_owned(), Value { kind: Some(kind) });
        Row {
            values: values.into_iter().map(value).collect(),
        }
    };
    WriteRequest {
        table: "visits".to_owned(),
        first_row: 1,
        rows: (0..request.rows).map(row).collect(),
        ..WriteRequest::default()
    }
}

/// The segment expression of a count query.
pub(super) fn expression(question: Question) -> String {
    let [one, two] = TAGS;
    match question {
        Question::Everybody => format!("{} IS NULL", cast::MEMBER),
        Question::Visited(rows) => format!("(SELECT count(*) FROM visits) >= {rows}"),
        Question::Tagged(rows) => format!("{one} >= {rows}"),
        Question::Torn => format!(
            "({one} IS NULL AND {two} IS NOT NULL) OR ({one} IS NOT NULL AND {two} IS NULL) \
             OR {one} <> {two}"
        ),
    }
}
