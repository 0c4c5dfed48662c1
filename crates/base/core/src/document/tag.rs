//! `tag:` documents.

use std::collections::{BTreeMap, BTreeSet};

use super::{fields::Fields, node::Node, yaml::Content};
use crate::{
    diagnostic::Diagnostic,
    limits::TAG_HISTORY_DEFAULT,
    schedule::Schedule,
    schema::{
        Concept, ModelMethod, Name, OnMissing, Sensitivity, TableSchema, TagDefinition, TagKind,
        TagLevel, TagRefresh, TagStatus, UniqueText, ValueLabel,
    },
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

/// The maximum number of versions that a tag can keep.
const HISTORY_MAX: u32 = 10_000;

/// The maximum number of items in `values`.
const VALUES_MAX: usize = 1_000;

const VALUES_HINT: &str = "for example [new, loyal], or [{value: female, display: {zh: 女}}]";

/// Reads the document. Errors are recorded in `fields`, and may make the result `None`.
pub(super) fn tag(fields: &mut Fields<'_>, tables: &[TableSchema]) -> Option<TagDefinition> {
    let name = fields.required_name("tag");
    let live = live(fields);
    let refresh = refresh(fields, live);
    let is_predicted = ModelMethod::KEYS.into_iter().any(|key| fields.has(key));
    let on_missing_line = fields.line_of("on_missing");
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
    if is_predicted && on_missing == Some(OnMissing::KeepLast) {
        let problem = "a predicted tag cannot keep the scores of earlier models";
        fields.fault(on_missing_line, problem, "remove `on_missing`");
    }
    let history = fields
        .count("history", 1, HISTORY_MAX)
        .unwrap_or(TAG_HISTORY_DEFAULT);
    let sensitivity = fields.choice("sensitivity", &SENSITIVITIES);
    let schedule = fields.schedule();
    let tests = fields.tag_tests(kind);
    let (status, replaced_by) = life_cycle(fields);
    let text = unique_text(fields, kind);
    let values = values(fields, kind);
    let concept = concept(fields, kind);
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
        refresh,
        text,
        values,
        concept,
        expanded_sql: None,
        events: Default::default(),
    })
}

fn refresh(fields: &mut Fields<'_>, live: bool) -> Option<TagRefresh> {
    let line = fields.line_of("refresh");
    let all = [TagRefresh::OnLoad, TagRefresh::Manual];
    let refresh = fields.choice("refresh", &all.map(|one| (one.name(), one)))?;
    if live || fields.has("manual") {
        let problem = "`refresh` does not apply to a live or manual tag, which is always current";
        fields.fault(line, problem, "remove `refresh`");
        fields.diagnose(Diagnostic::new("refresh_not_needed"));
    }
    Some(refresh)
}

fn unique_text(fields: &mut Fields<'_>, kind: Option<TagKind>) -> Option<UniqueText> {
    let line = fields.line_of("text");
    let all = [UniqueText::Name, UniqueText::Code];
    let text = fields.choice("text", &all.map(|one| (one.name(), one)))?;
    if let Some(kind) = kind.filter(|kind| !text.fits(*kind)) {
        let problem = format!("`text: {}` does not apply to kind {kind}", text.name());
        let hint = "a name is of kind text or category, and a code can also be an integer";
        fields.fault(line, problem, hint);
        fields.diagnose(Diagnostic::new("unique_text_kind").with("type", kind));
    }
    Some(text)
}

fn concept(fields: &mut Fields<'_>, kind: Option<TagKind>) -> Option<Concept> {
    let line = fields.line_of("concept");
    let concept = fields.choice("concept", &Concept::ALL.map(|one| (one.name(), one)))?;
    if let Some(kind) = kind.filter(|kind| !concept.fits(*kind)) {
        let name = concept.name();
        let problem = format!("`concept: {name}` does not apply to kind {kind}");
        let hint = "a balance or a count is a number, a day is a date, and a layer is a category";
        fields.fault(line, problem, hint);
        fields.diagnose(Diagnostic::invalid_value("concept", name));
    }
    Some(concept)
}

/// Reads `values`: a list of plain values, or of maps with a value and its labels.
fn values(fields: &mut Fields<'_>, kind: Option<TagKind>) -> Vec<ValueLabel> {
    let line = fields.line_of("values");
    let has_maps = fields.remaining().any(|entry| match &entry.value.content {
        Content::List(items) if entry.key == "values" => {
            let mut items = items.iter();
            items.any(|item| matches!(item.content, Content::Map(_)))
        }
        _ => false,
    });
    let values: Vec<ValueLabel> = if has_maps {
        fields.records("values", ("value", VALUES_HINT), |fields| {
            let (value, display) = (fields.required_text("value"), fields.display());
            value.map(|(value, _)| ValueLabel { value, display })
        })
    } else {
        let plain = |value| ValueLabel {
            value,
            display: BTreeMap::new(),
        };
        fields.texts("values").into_iter().map(plain).collect()
    };
    let unfit = kind.filter(|kind| !matches!(kind, TagKind::Category | TagKind::Set));
    if let Some(kind) = unfit.filter(|_| !values.is_empty()) {
        let problem = format!("`values` applies to the kinds category and set, not to {kind}");
        fields.fault(line, problem, "remove `values`");
        fields.diagnose(Diagnostic::new("value_labels_kind").with("type", kind));
    }
    if values.len() > VALUES_MAX {
        let problem = format!("`values` has more than {VALUES_MAX} items");
        fields.fault(line, problem, "list only the most frequent values");
        fields.diagnose(Diagnostic::new("too_many_value_labels").with("limit", VALUES_MAX));
    }
    let mut seen = BTreeSet::new();
    if let Some(ValueLabel { value, .. }) = values.iter().find(|one| !seen.insert(&one.value)) {
        fields.fault(
            line,
            format!("`values` lists `{value}` twice"),
            "remove one",
        );
        fields.diagnose(Diagnostic::new("repeated_value_label").with("value", value));
    }
    values
}

/// `values` as a document writes it: plain if no value has a label.
pub(super) fn values_node(values: &[ValueLabel]) -> Node {
    let is_plain = values.iter().all(|one| one.display.is_empty());
    let item = |one: &ValueLabel| {
        let value = Node::Text(one.value.clone());
        if is_plain {
            return value;
        }
        let mut keys = vec![("value".to_owned(), value)];
        if !one.display.is_empty() {
            let labels = one.display.iter();
            let labels = labels.map(|(code, label)| (code.clone(), Node::Text(label.clone())));
            keys.push(("display".to_owned(), Node::Map(labels.collect())));
        }
        Node::Map(keys)
    };
    Node::List(values.iter().map(item).collect())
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

/// Reads `live`. Whether the tag's SQL or rules can be live is checked when they are planned.
fn live(fields: &mut Fields<'_>) -> bool {
    let Some((true, line)) = fields.flag("live") else {
        return false;
    };
    for key in ["recommend", "lookalike"]
        .into_iter()
        .chain(ModelMethod::KEYS)
    {
        if fields.has(key) {
            let problem = format!("a `{key}` tag is trained on all people, so it cannot be live");
            fields.fault(line, problem, "use `schedule` or `refresh: on_load`");
            fields.diagnose(Diagnostic::new("live_model"));
        }
    }
    if fields.has("manual") {
        let problem = "`live` does not apply to a manual tag, which is always current";
        fields.fault(line, problem, "remove `live`");
        fields.diagnose(Diagnostic::new("live_manual"));
    }
    if fields.has("on_missing") {
        let problem = "`on_missing` does not apply to a tag with `live: true`";
        fields.fault(line, problem, "remove one of them");
        fields.diagnose(Diagnostic::new("live_keeps_last"));
    }
    true
}

impl Fields<'_> {
    pub(super) fn schedule(&mut self) -> Option<String> {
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
