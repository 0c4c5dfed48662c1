//! `tests:` of a `tag:` document: a list of maps of one key each.

use super::{fields::Fields, value::value_of};
use crate::{
    diagnostic::Diagnostic,
    message,
    number::Decimal,
    schema::{Millionths, TagKind, TagTest},
};

const HINT: &str = "for example {range: {min: 0}}, {coverage: {min: 0.3}}, {rows: {min: 1000}}, \
                    {drift: {psi_max: 0.2}} or {accepted: [a, b]}";

const KEYS: [&str; 5] = ["range", "coverage", "rows", "drift", "accepted"];

const ENDS: [&str; 2] = ["min", "max"];

impl Fields<'_> {
    pub(super) fn tag_tests(&mut self, kind: Option<TagKind>) -> Vec<TagTest> {
        self.records("tests", ("test", HINT), |fields| fields.tag_test(kind))
    }

    /// Reads one test. Every test key is consumed, so a misplaced one is not reported as unknown.
    fn tag_test(&mut self, kind: Option<TagKind>) -> Option<TagTest> {
        let given: Vec<&str> = KEYS.into_iter().filter(|key| self.has(key)).collect();
        let line = self.first_line();
        match given.as_slice() {
            [key] => {
                if let Some(kind) = kind.filter(|kind| !has_test(*kind, key)) {
                    let problem =
                        format!("the `{key}` test does not apply to a tag of kind {kind}");
                    self.fault(line, problem, "");
                    let diagnostic = Diagnostic::new("test_not_applicable").with("key", key);
                    self.diagnose(diagnostic.with("type", kind));
                }
            }
            [] => self.fault(line, "unknown test type", HINT),
            [..] => {
                let problem = format!("one item contains several tests: {}", given.join(" and "));
                self.fault(line, problem, "put each test in a separate list item");
            }
        }
        let range = self.range(kind);
        let coverage = self.coverage();
        let rows = self.rows();
        let drift = self.drift();
        let accepted = self.accepted(kind);
        range.or(coverage).or(rows).or(drift).or(accepted)
    }

    fn range(&mut self, kind: Option<TagKind>) -> Option<TagTest> {
        let [min, max] = self.figures("range", ENDS, "for example {min: 0, max: 100}", |text| {
            value_of(kind.unwrap_or(TagKind::Text), text)
        })?;
        Some(TagTest::Range { min, max })
    }

    fn coverage(&mut self) -> Option<TagTest> {
        let [min, max] = self.figures("coverage", ENDS, "for example {min: 0.3}", part)?;
        Some(TagTest::Coverage {
            min: min.unwrap_or(Millionths(0)),
            max: max.unwrap_or(Millionths::ALL),
        })
    }

    fn rows(&mut self) -> Option<TagTest> {
        let [min, max] = self.figures("rows", ENDS, "for example {min: 1000}", |text| {
            let number = text.parse::<u32>();
            number.map_err(|_| "expected a number of people as an integer".to_owned())
        })?;
        Some(TagTest::Rows {
            min: min.unwrap_or(0),
            max,
        })
    }

    fn drift(&mut self) -> Option<TagTest> {
        let [psi_max] = self.figures("drift", ["psi_max"], "for example {psi_max: 0.2}", part)?;
        psi_max.map(|psi_max| TagTest::Drift { psi_max })
    }

    fn accepted(&mut self, kind: Option<TagKind>) -> Option<TagTest> {
        let line = self.line_of("accepted");
        let is_there = self.has("accepted");
        let mut values = Vec::new();
        for (text, line) in self.lines("accepted") {
            match value_of(kind.unwrap_or(TagKind::Text), &text) {
                Ok(value) => values.push(value),
                Err(hint) => {
                    self.fault(line, format!("invalid value `{text}` in `accepted`"), &hint);
                    self.diagnose(Diagnostic::invalid_value("accepted", &text));
                }
            }
        }
        if is_there && values.is_empty() {
            self.fault(
                line,
                message!(
                    "missing_key",
                    "`accepted` must list at least one value",
                    key = "accepted"
                ),
                "for example [a, b]",
            );
        }
        values.sort();
        values.dedup();
        (!values.is_empty()).then_some(TagTest::Accepted(values))
    }

    /// Reads the map under `key`, which must have at least one of the keys `names`. Each value is
    /// parsed by `read`.
    fn figures<T, const N: usize>(
        &mut self,
        key: &'static str,
        names: [&str; N],
        hint: &str,
        read: impl Fn(&str) -> Result<T, String>,
    ) -> Option<[Option<T>; N]> {
        let line = self.line_of(key);
        let given = self.map_like(key, hint)?;
        if given.is_empty() {
            self.fault(line, message!("missing_key", "`{key}` is empty", key), hint);
        }
        let mut found = [const { None }; N];
        for (name, text, line) in given {
            let Some(place) = names.iter().position(|known| *known == name) else {
                let hint = format!("expected {}", names.join(" or "));
                self.fault(line, format!("unknown key `{key}.{name}`"), &hint);
                continue;
            };
            match read(&text) {
                Ok(value) => found[place] = Some(value),
                Err(hint) => {
                    let path = format!("{key}.{name}");
                    self.fault(line, format!("invalid value `{text}` for `{path}`"), &hint);
                    self.diagnose(Diagnostic::invalid_value(path, &text));
                }
            }
        }
        found.iter().any(Option::is_some).then_some(found)
    }
}

/// Parses a number with up to six decimal places.
fn part(text: &str) -> Result<Millionths, String> {
    let number = text.parse::<Decimal>().ok();
    let number = number.and_then(|number| number.rescale_exact(6));
    let number = number.and_then(|number| u32::try_from(number.unscaled()).ok());
    number
        .map(Millionths)
        .ok_or_else(|| "expected a number such as 0.3".to_owned())
}

fn has_test(kind: TagKind, test: &str) -> bool {
    match test {
        "range" => kind.is_ordered(),
        "drift" => kind != TagKind::Text,
        "accepted" => kind != TagKind::Bool,
        _ => true,
    }
}
