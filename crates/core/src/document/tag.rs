//! `tag:` documents.

use super::{fields::Fields, form::FORM_KEYS};
use crate::{
    diagnostic::Diagnostic,
    limits::TAG_HISTORY_DEFAULT,
    schedule::Schedule,
    schema::{Name, OnMissing, Sensitivity, TableSchema, TagDefinition, TagLevel, TagStatus},
    time::Zone,
};

const LEVELS: [TagLevel; 3] = [TagLevel::Base, TagLevel::Derived, TagLevel::Business];

const SENSITIVITIES: [(&str, Sensitivity); 4] = [
    ("public", Sensitivity::Public),
    ("internal", Sensitivity::Internal),
    ("sensitive", Sensitivity::Sensitive),
    ("restricted", Sensitivity::Restricted),
];

const MISSING: [OnMissing; 2] = [OnMissing::Empty, OnMissing::KeepLast];

/// Versions that a tag can keep.
const HISTORY_MAX: u32 = 10_000;

/// Reads the document; `None` where something is wrong, which is noted.
pub(super) fn tag(fields: &mut Fields<'_>, tables: &[TableSchema]) -> Option<TagDefinition> {
    let name = fields.required_name("tag");
    let live = live(fields);
    let (kind, origin) = if fields.has("manual") {
        fields.manual(name.as_ref())
    } else {
        fields.origin(tables)
    };
    let level = fields.choice("level", &LEVELS.map(|level| (level.name(), level)));
    let level = level.unwrap_or(TagLevel::Derived);
    let category = fields.words("category");
    let owner = fields.words("owner");
    let display = fields.display();
    let description = fields.words("description");
    let timezone = fields.timezone("timezone");
    let on_missing = fields.choice(
        "on_missing",
        &MISSING.map(|missing| (missing.name(), missing)),
    );
    let history = fields
        .count("history", 1, HISTORY_MAX)
        .unwrap_or(TAG_HISTORY_DEFAULT);
    let sensitivity = fields.choice("sensitivity", &SENSITIVITIES);
    let schedule = fields.schedule();
    let tests = fields.tag_tests(kind);
    let (status, replaced_by) = life_cycle(fields);
    let origin = origin?;
    Some(TagDefinition {
        name: name?,
        kind: kind?,
        sql: origin.sql,
        level,
        category,
        owner,
        display,
        description,
        timezone,
        on_missing: on_missing.unwrap_or(OnMissing::Empty),
        history,
        source: origin.source,
        rules: origin.rules,
        form: origin.form,
        sensitivity: sensitivity.unwrap_or_default(),
        schedule,
        tests,
        live,
        status,
        replaced_by,
    })
}

fn life_cycle(fields: &mut Fields<'_>) -> (TagStatus, Option<Name>) {
    let all = [
        TagStatus::Published,
        TagStatus::Deprecated,
        TagStatus::Retired,
    ];
    let status = fields.choice("status", &all.map(|status| (status.name(), status)));
    let status = status.unwrap_or_default();
    let replacement = fields.optional_name("replaced_by");
    if let Some((_, line)) = &replacement
        && status.is_published()
    {
        let problem = "`replaced_by` does not apply to a published tag";
        fields.fault(*line, problem, "set `status` to deprecated or retired");
    }
    (status, replacement.map(|(name, _)| name))
}

/// Whether the tag follows its rows, which only SQL and `aggregate` can.
fn live(fields: &mut Fields<'_>) -> bool {
    let Some((true, line)) = fields.flag("live") else {
        return false;
    };
    let forms = FORM_KEYS.into_iter().filter(|key| *key != "aggregate");
    for key in ["source", "rules", "manual"].into_iter().chain(forms) {
        if fields.has(key) {
            let problem =
                format!("`live: true` requires `sql` and cannot be combined with `{key}`");
            fields.fault(line, problem, "remove `live`, or define the tag with `sql`");
        }
    }
    if fields.has("on_missing") {
        let problem = "`on_missing` does not apply to a tag with `live: true`";
        fields.fault(line, problem, "remove one of them");
    }
    true
}

impl Fields<'_> {
    fn schedule(&mut self) -> Option<String> {
        let (text, line) = self.text("schedule")?;
        match Schedule::new(&text, Zone::UTC) {
            Ok(_) => Some(text),
            Err(problem) => {
                let hint = "expected a cron expression (minute, hour, day of month, month, day of \
                            week): '0 3 * * *' is every day at 03:00";
                self.fault(
                    line,
                    format!("invalid value `{text}` for `schedule`: {problem}"),
                    hint,
                );
                self.diagnose(Diagnostic::invalid_value("schedule", &text));
                None
            }
        }
    }
}
