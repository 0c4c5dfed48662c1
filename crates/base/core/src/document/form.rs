//! The keys of a `tag:` document that hold a [`TagForm`], such as `aggregate` and `rfm`.

use super::{fields::Fields, value::value_of};
use crate::{
    business_event::columns::NET_AMOUNT,
    diagnostic::Diagnostic,
    limits::CATEGORY_BYTES_MAX,
    message,
    number::Decimal,
    schema::{
        AggregateForm, AggregateFunction, Bin, Computation, EventValue, ModelMethod, Name,
        OrderLines, PreferenceForm, RFM_CLASSES, RfmForm, RowForm, RowSelection, TableSchema,
        TagForm, TagKind, Threshold,
    },
};

/// The keys that hold a [`TagForm`], except `manual`, which is read separately.
pub(super) const FORM_KEYS: [&str; 10] = [
    "aggregate",
    "first",
    "last",
    "preference",
    "rfm",
    "recommend",
    "lookalike",
    "predict",
    "lifetime_value",
    "uplift",
];

/// The maximum of `days`: a century.
pub(super) const DAYS_MAX: u32 = 36_600;

pub(super) const TOP_MAX: u32 = 100;

const BINS_MAX: usize = 100;

const BINS_HINT: &str = "for example [{below: 100, value: low}, {value: high}]";

impl Fields<'_> {
    /// Reads every form key, and returns the first valid form.
    pub(super) fn form(&mut self, tables: &[TableSchema]) -> Option<TagForm> {
        let forms = FORM_KEYS.map(|key| self.form_under(key, tables));
        forms.into_iter().flatten().next()
    }

    fn form_under(&mut self, key: &'static str, tables: &[TableSchema]) -> Option<TagForm> {
        if key == "lookalike" {
            let hint = "for example {source: is_vip, tags: [age, city]}";
            return self.record(key, hint, |fields| {
                fields.lookalike().map(TagForm::Lookalike)
            });
        }
        let hint = "for example {table: orders, …}";
        if ModelMethod::KEYS.contains(&key) {
            let form = self.record(key, hint, |fields| fields.model(key, tables));
            return form.map(Box::new).map(TagForm::Model);
        }
        self.record(key, hint, |fields| {
            fields.row_form(key, tables).map(TagForm::Rows)
        })
    }

    fn row_form(&mut self, key: &str, tables: &[TableSchema]) -> Option<RowForm> {
        let rows = self.row_selection();
        let table = rows.as_ref().map(|rows| &rows.table);
        let computation = match key {
            "aggregate" => self.aggregate(table).map(Computation::Aggregate),
            "first" => self.event_value().map(Computation::First),
            "last" => self.event_value().map(Computation::Last),
            "preference" => self.preference().map(Computation::Preference),
            "recommend" => self.recommend().map(Box::new).map(Computation::Recommend),
            _ => self.rfm(table, tables).map(Box::new).map(Computation::Rfm),
        };
        Some(RowForm {
            rows: rows?,
            computation: computation?,
        })
    }

    fn row_selection(&mut self) -> Option<RowSelection> {
        let table = self.required_name("table");
        let events = self.one_or_more("event").into_iter();
        let events = events.map(|(event, _)| event).collect();
        let filter = self.words("where");
        let days = self.count("days", 1, DAYS_MAX);
        Some(RowSelection {
            table: table?,
            events,
            filter,
            days,
            business_event: None,
        })
    }

    fn order_lines(&mut self, table: Option<&Name>) -> Option<OrderLines> {
        let line = self.line_of("refunds");
        let lines = OrderLines {
            order: self.optional_name("order").map(|(name, _)| name),
            refunds: self.words("refunds"),
        };
        if let Err(problem) = lines.check_syntax(table?) {
            let hint = "expected a condition such as amount < 0 or status = 'refunded'";
            self.fault(line, format!("`refunds`: {problem}"), hint);
            return None;
        }
        Some(lines)
    }

    fn aggregate(&mut self, table: Option<&Name>) -> Option<AggregateForm> {
        use AggregateFunction::{Count, CountDays, CountDistinct, Sum};
        let line = self.first_line();
        self.require("function");
        let function = self.choice("function", &AggregateFunction::ALL.map(|f| (f.name(), f)));
        let has_column = self.has("column");
        let column = self.optional_name("column").map(|(name, _)| name);
        let zero = self.flag("include_zero").map(|(flag, _)| flag);
        let include_zero = zero == Some(true);
        let bins = self.bins();
        let has_order = self.has("order");
        let lines = self.order_lines(table);
        let function = function?;
        let name = function.name();
        let takes_column = !matches!(function, Count | CountDays);
        if takes_column && !has_column {
            self.fault(
                line,
                message!(
                    "missing_key",
                    "the function `{function}` requires `column`",
                    function = name,
                    key = "column"
                ),
                "",
            );
        } else if has_column && !takes_column {
            let problem = format!("the function `{name}` takes no `column`");
            self.fault(line, problem, "remove it, or use `count_distinct`");
        }
        if include_zero && !function.has_zero() {
            let problem = format!("`include_zero` does not apply to the function `{name}`");
            self.fault(line, problem, "remove it");
        }
        if has_order && matches!(function, CountDays | CountDistinct | Sum) {
            let problem = format!("`order` does not change the result of the function `{name}`");
            self.fault(line, problem, "remove it");
        }
        Some(AggregateForm {
            function,
            column,
            include_zero,
            omits_zero: zero == Some(false) && function.has_zero(),
            bins,
            lines: lines?,
        })
    }

    fn bins(&mut self) -> Vec<Bin> {
        let (is_there, line) = (self.has("bins"), self.line_of("bins"));
        let bins = self.records("bins", ("bin", BINS_HINT), |fields| {
            let below = fields.text("below");
            let below = below.map(|(text, line)| fields.decimal_number("below", &text, line));
            let value = fields.required_text("value");
            let value = fields.category("value", value?)?;
            match below {
                Some(below) => Some((Some(below?), value)),
                None => Some((None, value)),
            }
        });
        let bounds: Vec<Decimal> = bins.iter().map_while(|(below, _)| *below).collect();
        if is_there && !(2..=BINS_MAX).contains(&bins.len()) {
            let problem = message!(
                "bin_count",
                "`bins` must have 2 to {limit} valid bins",
                limit = BINS_MAX
            );
            self.fault(line, problem, BINS_HINT);
        } else if is_there && bounds.len() + 1 != bins.len() {
            let problem = "every bin except the last must have `below`, and the last must not";
            self.fault(line, problem, BINS_HINT);
        } else if !bounds.is_sorted_by(|low, high| low < high) {
            self.fault(
                line,
                message!("bins_unordered", "the boundaries of `bins` must ascend"),
                BINS_HINT,
            );
        }
        let bins = bins.into_iter().map(|(below, value)| Bin {
            below: below.map(|below| below.to_string()),
            value,
        });
        bins.collect()
    }

    fn event_value(&mut self) -> Option<EventValue> {
        if self.has("value") && self.has("column") {
            let problem = "`column` cannot be combined with `value`";
            self.fault(self.line_of("column"), problem, "keep only one of them");
        }
        let choices = [
            ("time", &EventValue::Time),
            ("date", &EventValue::Date),
            ("days_since", &EventValue::DaysSince),
        ];
        let value = self.choice("value", &choices).cloned();
        let column = self.optional_name("column");
        let skips = self.flag("skip_blanks");
        let Some((column, _)) = column else {
            return value.or(Some(EventValue::Time));
        };
        Some(match skips {
            Some((true, _)) => EventValue::Column(column),
            _ => EventValue::RowColumn(column, skips.is_some()),
        })
    }

    fn preference(&mut self) -> Option<PreferenceForm> {
        let column = self.required_name("column");
        let top = self.count("top", 1, TOP_MAX).unwrap_or(1);
        let amount = self.optional_name("amount").map(|(name, _)| name);
        Some(PreferenceForm {
            column: column?,
            top,
            amount,
        })
    }

    fn rfm(&mut self, table: Option<&Name>, tables: &[TableSchema]) -> Option<RfmForm> {
        let schema = tables.iter().find(|known| Some(&known.name) == table);
        let amount = match schema.and_then(|schema| schema.column(NET_AMOUNT)) {
            Some(net) if !self.has("amount") => Some(net.name.clone()),
            _ => self.required_name("amount"),
        };
        let thresholds = ["recency", "frequency", "monetary"].map(|key| self.threshold(key));
        if self.has("order") && self.has("count") {
            let problem = "`count` cannot be combined with `order`, which counts orders";
            self.fault(self.line_of("count"), problem, "keep only one of them");
        }
        let lines = self.order_lines(table);
        let counts_days = self.choice("count", &[("rows", false), ("days", true)]);
        let classes = self.classes();
        let non_buyers = self.text("non_buyers");
        let non_buyers = non_buyers.and_then(|given| self.category("non_buyers", given));
        Some(RfmForm {
            amount: amount?,
            counts_days: counts_days.unwrap_or(false),
            thresholds,
            classes: classes?,
            non_buyers,
            lines: lines?,
        })
    }

    /// Reads an RFM threshold. It defaults to the mean if the key is absent or invalid.
    fn threshold(&mut self, key: &'static str) -> Threshold {
        let Some((text, line)) = self.text(key) else {
            return Threshold::Mean;
        };
        let percent: Option<u8> = text.strip_prefix('p').and_then(|rest| rest.parse().ok());
        match (text.as_str(), percent, text.parse::<Decimal>()) {
            ("mean", ..) => Threshold::Mean,
            ("median", ..) => Threshold::Percentile(50),
            (_, Some(percent @ 1..=99), _) => Threshold::Percentile(percent),
            (.., Ok(number)) => Threshold::Given(number.to_string()),
            _ => {
                let hint = "expected a number, mean, median, or a percentile from p1 to p99";
                self.fault(line, format!("invalid value `{text}` for `{key}`"), hint);
                self.diagnose(Diagnostic::invalid_value(key, &text));
                Threshold::Mean
            }
        }
    }

    fn classes(&mut self) -> Option<[String; 8]> {
        let (is_there, line) = (self.has("classes"), self.line_of("classes"));
        let given = self.lines("classes").into_iter();
        let given: Vec<String> = given
            .filter_map(|name| self.category("classes", name))
            .collect();
        if !is_there {
            return Some(RFM_CLASSES.map(str::to_owned));
        }
        let classes = given.try_into().ok();
        if classes.is_none() {
            self.fault(line, "`classes` must list exactly eight values", "");
        }
        classes
    }

    fn decimal_number(&mut self, key: &str, text: &str, line: u32) -> Option<Decimal> {
        let number = text.parse().ok();
        if number.is_none() {
            let problem = format!("invalid value `{text}` for `{key}`");
            self.fault(line, problem, "expected a number");
            self.diagnose(Diagnostic::invalid_value(key, text));
        }
        number
    }

    /// Checks that `text` is a valid, non-empty value of a category tag, or records an error.
    fn category(&mut self, key: &str, (text, line): (String, u32)) -> Option<String> {
        let hint = match value_of(TagKind::Category, &text) {
            Ok(_) if !text.is_empty() => return Some(text),
            Ok(_) => "it must not be empty".to_owned(),
            Err(hint) => hint,
        };
        self.fault(line, format!("invalid value for `{key}`"), &hint);
        self.diagnose(Diagnostic::new("invalid_category").with("limit", CATEGORY_BYTES_MAX));
        None
    }
}
