//! Reads and writes the keys `predict`, `lifetime_value` and `uplift` of a tag.

use super::{
    fields::Fields,
    form::DAYS_MAX,
    node::Node,
    write::{Keys, ToDocument, list, selection},
};
use crate::{
    diagnostic::Diagnostic,
    limits::OUTCOMES_TABLE,
    message,
    schema::{
        ExperimentForm, LifetimeValue, ModelForm, ModelMethod, Name, RowSelection, TableSchema,
        TagSource,
    },
    segment::{Expr, Scalar, parse},
    sql_text::{quoted, string_literal},
    time::{parse_date, print_date},
};

const HORIZON_DAYS_MAX: u32 = 365;
const LIFETIME_DAYS_DEFAULT: u32 = 365;
const LIFETIME_DAYS_MAX: u32 = 3_650;

const GROUP_KEYS: [&str; 3] = ["treated", "control", "start"];

const COLUMN_HINT: &str = "expected table.column, for example profile.city";

impl Fields<'_> {
    pub(super) fn model(&mut self, key: &str, tables: &[TableSchema]) -> Option<ModelForm> {
        let (rows, mut conditions) = (self.dated_rows(), Vec::new());
        let (mut eligible, mut include, mut exclude) = (None, Vec::new(), Vec::new());
        let (horizon_days, method);
        if key == "lifetime_value" {
            let horizon = self.count("horizon", 1, LIFETIME_DAYS_MAX);
            horizon_days = horizon.or(Some(LIFETIME_DAYS_DEFAULT));
            method = Some(self.lifetime_value());
        } else {
            self.require("horizon");
            horizon_days = self.count("horizon", 1, HORIZON_DAYS_MAX);
            method = if key == "uplift" {
                let experiment = self.experiment(tables, &mut conditions);
                experiment.map(ModelMethod::Uplift)
            } else {
                let negate = self.flag("negate").is_some_and(|(flag, _)| flag);
                Some(ModelMethod::Predict { negate })
            };
            let hint = "for example {table: orders, days: 180}";
            eligible = self.record("eligible", hint, |fields| {
                let (rows, days) = (fields.dated_rows(), fields.count("days", 1, DAYS_MAX));
                Some(RowSelection { days, ..rows? })
            });
            (include, exclude) = (self.included(), self.excluded());
        }
        let mut form = ModelForm {
            rows: rows?,
            horizon_days: horizon_days?,
            method: method?,
            eligible,
            include,
            exclude,
            conditions,
        };
        for rows in named_rows(&form) {
            let rows = rows
                .filtered()
                .map_err(|problem| self.fault(self.first_line(), problem, ""));
            let exists = Scalar::Exists(Box::new(rows.ok()?));
            form.conditions.push(Expr::Leaf(exists));
        }
        Some(form)
    }

    /// Reads a row selection without a time window. Its `where` must not use the current time,
    /// because a model also learns from earlier days.
    fn dated_rows(&mut self) -> Option<RowSelection> {
        let (table, line) = (self.required_name("table"), self.line_of("where"));
        let events = self.one_or_more("event").into_iter();
        let events = events.map(|(event, _)| event).collect();
        let filter = self.words("where");
        let rows = RowSelection {
            table: table?,
            events,
            filter,
            days: None,
            business_event: None,
        };
        if let Err(problem) = rows.filter_sql() {
            self.fault(line, format!("`where`: {problem}"), "");
            return None;
        }
        let condition = rows.filtered().ok()?.filter.map(Expr::Leaf);
        if condition.is_some_and(|expr| expr.time_use().reads_clock()) {
            let problem = message!(
                "model_filter_reads_clock",
                "`where` cannot use the current time, because a model also learns from earlier days"
            );
            self.fault(line, problem, "use `horizon`, or `days` under `eligible`");
        }
        Some(rows)
    }

    fn lifetime_value(&mut self) -> ModelMethod {
        let value = self.choice("value", &LifetimeValue::ALL.map(|one| (one.name(), one)));
        let value = value.unwrap_or(LifetimeValue::Spend);
        let models = [true, false].map(|one| (ModelMethod::purchase_model_name(one), one));
        let is_modified = self.choice("model", &models).unwrap_or(true);
        if value == LifetimeValue::Spend {
            self.require("amount");
        }
        let amount = self.optional_name("amount");
        if let Some((_, line)) = amount.as_ref().filter(|_| value != LifetimeValue::Spend) {
            let problem = message!(
                "model_amount_unused",
                "`amount` applies only to `value: spend`"
            );
            self.fault(*line, problem, "remove it");
        }
        ModelMethod::LifetimeValue {
            value,
            amount: amount.map(|(name, _)| name),
            is_modified,
        }
    }

    /// Reads the experiment of an `uplift` tag. For `treated` and `control`, it adds their
    /// expressions to `conditions`.
    fn experiment(
        &mut self,
        tables: &[TableSchema],
        conditions: &mut Vec<Expr>,
    ) -> Option<ExperimentForm> {
        let given = GROUP_KEYS.iter().filter(|key| self.has(key)).count();
        let campaign = self.words("campaign");
        let [treated, control, start] = GROUP_KEYS.map(|key| self.text(key));
        if given
            != if campaign.is_some() {
                0
            } else {
                GROUP_KEYS.len()
            }
        {
            let problem = message!(
                "model_experiment_keys",
                "the experiment is either `campaign`, or all of `treated`, `control` and `start`"
            );
            let hint = "for example {treated: arm = 'a', control: arm = 'b', start: 2026-03-01}";
            self.fault(self.first_line(), problem, hint);
            return None;
        }
        if let Some(name) = campaign {
            let entries = RowSelection {
                table: outcomes_table(tables),
                events: ExperimentForm::ENTRY_EVENTS.map(str::to_owned).to_vec(),
                filter: Some(format!("campaign = {}", string_literal(&name))),
                days: None,
                business_event: None,
            };
            return Some(ExperimentForm::Campaign { name, entries });
        }
        let (treated, control, (start, line)) = (treated?, control?, start?);
        for (key, (text, line)) in GROUP_KEYS.iter().zip([&treated, &control]) {
            match parse(text) {
                Ok(expr) => conditions.push(expr),
                Err(error) => {
                    self.fault(*line, format!("`{key}`: {error}"), "");
                    self.diagnose(error.diagnostic());
                }
            }
        }
        let Ok(day) = parse_date(&start) else {
            let problem = format!("invalid value `{start}` for `start`");
            self.fault(line, problem, "expected a date such as 2026-03-01");
            self.diagnose(Diagnostic::invalid_value("start", &start));
            return None;
        };
        Some(ExperimentForm::Groups {
            treated: treated.0,
            control: control.0,
            start: day,
        })
    }

    fn included(&mut self) -> Vec<TagSource> {
        let mut columns = Vec::new();
        for (text, line) in self.one_or_more("include") {
            match self.table_or_column(&text, line) {
                Some((table, Some(column))) => columns.push(TagSource { table, column }),
                Some((_, None)) => {
                    let problem = format!("invalid value `{text}` for `include`");
                    self.fault(line, problem, COLUMN_HINT);
                    self.diagnose(Diagnostic::invalid_value("include", &text));
                }
                None => {}
            }
        }
        columns
    }

    fn excluded(&mut self) -> Vec<(Name, Option<Name>)> {
        let items = self.one_or_more("exclude").into_iter();
        let items = items.filter_map(|(text, line)| self.table_or_column(&text, line));
        items.collect()
    }

    fn table_or_column(&mut self, text: &str, line: u32) -> Option<(Name, Option<Name>)> {
        Some(match text.split_once('.') {
            Some((table, column)) => (self.name(table, line)?, Some(self.name(column, line)?)),
            None => (self.name(text, line)?, None),
        })
    }
}

/// The name of the outcomes table among `tables`, or its default name. It is the only table of
/// people whose name starts with the default and that has no identifiers.
fn outcomes_table(tables: &[TableSchema]) -> Name {
    let built_in = tables.iter().find(|table| {
        table.name.as_str().starts_with(OUTCOMES_TABLE)
            && table.kind.is_of_people()
            && table.identifiers.is_empty()
    });
    let default = || Name::new(OUTCOMES_TABLE).expect("a valid name");
    built_in.map_or_else(default, |table| table.name.clone())
}

/// The rows and columns that a predicted tag's form mentions, each as a row selection.
fn named_rows(form: &ModelForm) -> Vec<RowSelection> {
    let with_column = |table: &Name, column: &Name| RowSelection {
        filter: Some(format!("{} IS NOT NULL", quoted(column))),
        ..RowSelection::all_of(table.clone())
    };
    let mut named = vec![form.rows.clone()];
    named.extend(form.eligible.clone());
    let included = form.include.iter();
    named.extend(included.map(|one| with_column(&one.table, &one.column)));
    match &form.method {
        ModelMethod::LifetimeValue {
            amount: Some(amount),
            ..
        } => named.push(with_column(&form.rows.table, amount)),
        ModelMethod::Uplift(ExperimentForm::Campaign { entries, .. }) => {
            named.push(entries.clone());
        }
        _ => {}
    }
    named
}

impl ToDocument for ModelForm {
    fn to_document(&self) -> Node {
        let Self {
            rows,
            horizon_days,
            method,
            eligible,
            include,
            exclude,
            conditions: _,
        } = self;
        let keys: Keys = selection(rows).with("horizon", Node::Number(*horizon_days));
        let keys = match method {
            ModelMethod::Predict { negate } => keys.with("negate", Node::Flag(*negate)),
            ModelMethod::LifetimeValue {
                value,
                amount,
                is_modified,
            } => keys
                .text("value", value.name())
                .optional("amount", amount.as_ref())
                .text("model", ModelMethod::purchase_model_name(*is_modified)),
            ModelMethod::Uplift(ExperimentForm::Campaign { name, .. }) => {
                keys.text("campaign", name)
            }
            ModelMethod::Uplift(ExperimentForm::Groups {
                treated,
                control,
                start,
            }) => keys
                .text("treated", treated)
                .text("control", control)
                .text("start", print_date(*start)),
        };
        let exclude = exclude.iter().map(|(table, column)| match column {
            Some(column) => format!("{table}.{column}"),
            None => table.to_string(),
        });
        let eligible = eligible.as_ref().map(|rows| selection(rows).done());
        keys.maybe("eligible", eligible)
            .with("include", list(include))
            .with("exclude", list(exclude))
            .done()
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        catalog::codec,
        document::{Document, ToDocument, parse_documents},
        schema::TagDefinition,
    };

    fn tag(yaml: &str) -> Result<TagDefinition, String> {
        match parse_documents(yaml, "tags.yaml").map(|mut all| all.remove(0)) {
            Ok(Document::Tag(tag)) => Ok(tag),
            other => Err(format!("{other:?}")),
        }
    }

    #[test]
    fn each_kind_survives_the_log_and_an_export() {
        let forms = [
            "predict: {table: t, event: pay, where: n > 1.5, horizon: 9, negate: true, \
             eligible: {table: u, days: 7}, include: p.age, exclude: [v, t.note]}",
            "predict: {table: t, horizon: 9, where: ts < as_of}",
            "lifetime_value: {table: t, amount: n}",
            "lifetime_value: {table: t, value: active, model: bg_nbd}",
            "uplift: {table: t, horizon: 14, campaign: wake_up}",
            "uplift: {table: t, horizon: 7, treated: arm = 1, control: arm = 0, start: 2026-03-01}",
        ];
        for form in forms {
            let read = tag(&format!("tag: score\n{form}")).unwrap();
            assert!(read.is_model_output(&Default::default()));
            let decoded: TagDefinition = codec::decode(&codec::encode(&read), "tag").unwrap();
            assert_eq!(decoded, read);
            assert_eq!(tag(&read.to_document().to_yaml()).unwrap(), read);
        }
    }

    #[test]
    fn an_invalid_form_names_its_problem() {
        let cases = [
            ("predict: {table: t}", "`horizon` is missing"),
            ("predict: {table: t, horizon: 366}", "1 to 365"),
            (
                "predict: {table: t, horizon: 9, include: p}",
                "table.column",
            ),
            (
                "predict: {table: t, horizon: 9, where: ts < now()}",
                "current time",
            ),
            (
                "kind: int\npredict: {table: t, horizon: 9}",
                "before the point",
            ),
            (
                "live: true\npredict: {table: t, horizon: 9}",
                "cannot be live",
            ),
            (
                "on_missing: keep_last\npredict: {table: t, horizon: 9}",
                "earlier models",
            ),
            ("lifetime_value: {table: t}", "`amount` is missing"),
            (
                "lifetime_value: {table: t, value: active, amount: n}",
                "only to",
            ),
            (
                "uplift: {table: t, horizon: 9, treated: a}",
                "either `campaign`",
            ),
        ];
        for (form, expected) in cases {
            let problem = tag(&format!("tag: score\n{form}")).unwrap_err();
            assert!(problem.contains(expected), "{form}: {problem}");
        }
    }
}
