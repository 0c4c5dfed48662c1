//! The configuration of the template engine: limits, escaping, and how tags become its values.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use minijinja::{
    AutoEscape, Environment, Error, Output, State, UndefinedBehavior, Value, value::Object,
};
use percent_encoding::utf8_percent_encode;
use tagma_core::{
    Value as TagValue,
    time::{Zone, print_local_timestamp, utc_to_local},
};

use super::{formats, guards, labels};
use crate::{Escape, signature::RESERVED};

/// The budget of one field: one unit for each instruction, and for each 64 bytes read or produced.
const FUEL: u64 = 50_000;

/// An engine for UTC, without MiniJinja's functions, so that every free variable is a tag.
pub(super) fn engine() -> Environment<'static> {
    let mut engine = Environment::new();
    let functions: Vec<String> = engine.globals().map(|(name, _)| name.to_owned()).collect();
    for name in functions {
        engine.remove_global(&name);
    }
    guards::add_to(&mut engine);
    labels::add_to(&mut engine);
    formats::add_to(&mut engine, Zone::UTC);
    engine.set_fuel(Some(FUEL));
    engine.set_undefined_behavior(UndefinedBehavior::SemiStrict);
    engine.set_auto_escape_callback(|name| {
        if name.ends_with(".html") {
            AutoEscape::Html
        } else {
            AutoEscape::None
        }
    });
    engine.set_formatter(print);
    engine
}

/// The name of a field's template, whose ending selects the escaping.
pub(super) fn template_name(index: usize, escape: Escape) -> String {
    match escape {
        Escape::Html => format!("{index}.html"),
        Escape::Url => format!("{index}.url"),
        Escape::Text | Escape::Line => index.to_string(),
    }
}

fn print(output: &mut Output, state: &mut State, value: &Value) -> Result<(), Error> {
    if value.is_number() {
        // A whole amount is `1200`, not `1200.0`.
        let digits = value.to_string();
        output.write_str(digits.strip_suffix(".0").unwrap_or(&digits))?;
    } else if state.name().ends_with(".url") && !value.is_safe() {
        write!(
            output,
            "{}",
            utf8_percent_encode(&value.to_string(), RESERVED)
        )?;
    } else {
        minijinja::escape_formatter(output, state, value)?;
    }
    Ok(())
}

/// A tag's value in a template. NULL and the empty string are undefined.
///
/// With `is_exact`, it is for a formatting filter: a decimal keeps all digits, and a timestamp its
/// offset.
pub(super) fn value(tag: &TagValue, zone: Zone, is_exact: bool) -> Value {
    match tag {
        TagValue::Decimal { .. } | TagValue::Timestamp(_) if is_exact => Value::from(tag.to_text()),
        TagValue::Null => Value::UNDEFINED,
        TagValue::Text(text) if text.is_empty() => Value::UNDEFINED,
        TagValue::Text(text) => Value::from(text.as_str()),
        TagValue::Bool(flag) => Value::from(*flag),
        TagValue::Int(number) => i64::try_from(*number).map_or(Value::from(*number), Value::from),
        TagValue::Decimal { .. } => tag
            .to_text()
            .parse::<f64>()
            .map_or(Value::UNDEFINED, Value::from),
        TagValue::Date(_) => Value::from(tag.to_text()),
        TagValue::Timestamp(time) => utc_to_local(*time, zone).map_or(Value::UNDEFINED, |local| {
            print_local_timestamp(local).into()
        }),
        TagValue::Set(texts) => texts.iter().map(String::as_str).collect(),
    }
}

/// The variables of one render.
#[derive(Debug)]
pub(super) struct Variables {
    /// Sorted, and in the order of `values`.
    pub(super) names: Arc<[String]>,
    /// Each with whether it has been read.
    pub(super) values: Vec<(Value, AtomicBool)>,
}

impl Object for Variables {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.get_value_by_str(key.as_str()?)
    }

    fn get_value_by_str(self: &Arc<Self>, key: &str) -> Option<Value> {
        let index = self.names.binary_search_by(|name| name.as_str().cmp(key));
        let (value, is_read) = self.values.get(index.ok()?)?;
        is_read.store(true, Relaxed);
        (!value.is_undefined()).then(|| value.clone())
    }
}
