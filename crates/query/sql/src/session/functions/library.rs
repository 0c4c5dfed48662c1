//! The scalar functions of DataFusion, `datafusion-spark` and `datafusion-functions-json`.
//!
//! Every function of these libraries is available, unless it is listed as unsupported or Tagma
//! defines the name itself.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use datafusion::execution::SessionStateDefaults;
use datafusion::logical_expr::{ScalarUDF, Signature, Volatility};
use datafusion_functions_json::udfs as json;

use super::adapted::Adapted;
use super::in_steps::InSteps;
use super::native::native_names;
use super::reference::usage;
use super::sizes::is_growing;
use super::spellings::UNSUPPORTED;
use crate::session::allowance::Allowance;
use crate::session::unnest::UNNEST_ELEMENT;

/// Tagma's scalar functions that are not in the tables of native functions.
pub(super) const OWN: &str = "now current_timestamp today current_date days_between date_trunc \
    abs ceil floor round trunc has_any has_all to_array recommend";

/// Library functions that the guard replaces with other SQL.
const REPLACED: &str = "if mod pmod negative signum pow base64 unbase64 map array date_diff \
    dateadd unix_seconds to_unixtime monthname ceiling datetrunc";

/// Used unchanged: the optimizer rewrites them, or they return an argument as it is.
const UNCHANGED: &str = "coalesce nvl nvl2 nullif greatest least starts_with date_part get_field \
    named_struct struct";

/// Their time and their result are at most proportional to the argument, so they need no steps.
const LINEAR: &str = "ascii btrim character_length chr ends_with initcap left lower ltrim md5 \
    octet_length right rtrim split_part strpos substr upper";

/// Spark's version is used although DataFusion has one.
const SPARK_FIRST: &str = "array_contains";

fn is_in(names: &str, name: &str) -> bool {
    names.split(' ').any(|own| own == name)
}

/// What one name calls.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) function: Arc<ScalarUDF>,
    /// Used instead for arrays.
    for_arrays: Option<Arc<ScalarUDF>>,
    usage: Arc<str>,
    // Every session builds every function, so the lists of names are searched only once.
    is_unchanged: bool,
    is_linear: bool,
    volatility: Volatility,
}

type Functions = BTreeMap<String, Arc<ScalarUDF>>;

fn by_name(functions: Vec<Arc<ScalarUDF>>) -> Functions {
    let mut named = Functions::new();
    for function in functions {
        let aliases = function.aliases().iter().map(String::as_str);
        for name in aliases.chain([function.name()]) {
            named.insert(name.to_owned(), Arc::clone(&function));
        }
    }
    named
}

fn is_available(name: &str) -> bool {
    let mut unsupported = UNSUPPORTED.lines().filter_map(|line| line.split_once(": "));
    !unsupported.any(|(names, _)| is_in(names, name))
        && !is_in(OWN, name)
        && !is_in(REPLACED, name)
        && native_names().all(|own| own != name)
}

/// Every name, aliases included.
pub(super) static LIBRARY: LazyLock<BTreeMap<String, Entry>> = LazyLock::new(|| {
    let spark = by_name(datafusion_spark::all_default_scalar_functions());
    let mut all = by_name(SessionStateDefaults::default_scalar_functions());
    for (name, function) in &spark {
        if !all.contains_key(name) || is_in(SPARK_FIRST, name) {
            all.insert(name.clone(), Arc::clone(function));
        }
    }
    all.extend(by_name(vec![
        json::json_as_text_udf(),
        json::json_get_array_udf(),
        json::json_get_bool_udf(),
        json::json_get_float_udf(),
        json::json_get_int_udf(),
        json::json_get_json_udf(),
        json::json_get_str_udf(),
        json::json_length_udf(),
        json::json_object_keys_udf(),
    ]));
    all.insert("json_has".into(), json::json_contains_udf());
    for (name, like) in [
        ("size", "cardinality"),
        ("element_at", "get_field"),
        (UNNEST_ELEMENT, "array_any_value"),
    ] {
        all.extend(
            all.get(like)
                .cloned()
                .map(|function| (name.to_owned(), function)),
        );
    }
    let entries = all.iter().filter(|(name, _)| is_available(name));
    let entries = entries.map(|(name, function)| {
        let for_arrays = match name.as_str() {
            "concat" => all.get("array_concat"),
            "concat_ws" => spark.get("concat_ws"),
            "contains" => all.get("array_has"),
            "element_at" => all.get("array_element"),
            "length" | "size" => all.get("array_length"),
            "reverse" => all.get("array_reverse"),
            _ => None,
        };
        let entry = Entry {
            function: Arc::clone(function),
            for_arrays: for_arrays.cloned(),
            usage: usage(name, function).into(),
            is_unchanged: is_in(UNCHANGED, function.name()) && for_arrays.is_none(),
            is_linear: is_in(LINEAR, function.name()),
            volatility: if is_growing(function.name()) {
                Volatility::Volatile
            } else {
                Volatility::Immutable
            },
        };
        (name.clone(), entry)
    });
    entries.collect()
});

impl Entry {
    /// The function of a session, called `name`.
    pub(super) fn build(&self, name: &str, allowance: &Allowance) -> Arc<ScalarUDF> {
        if self.is_unchanged {
            return Arc::clone(&self.function);
        }
        let in_steps = |function: &Arc<ScalarUDF>| {
            Arc::new(ScalarUDF::new_from_impl(InSteps {
                function: Arc::clone(function),
                allowance: allowance.clone(),
            }))
        };
        Arc::new(ScalarUDF::new_from_impl(Adapted {
            name: name.to_owned(),
            function: if self.is_linear {
                Arc::clone(&self.function)
            } else {
                in_steps(&self.function)
            },
            for_arrays: self.for_arrays.as_ref().map(in_steps),
            usage: Arc::clone(&self.usage),
            signature: Signature::user_defined(self.volatility),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An upgrade of a library must not add a function that reads a clock or draws numbers.
    #[test]
    fn every_available_function_is_deterministic() {
        for (name, entry) in LIBRARY.iter() {
            assert_eq!(
                entry.function.signature().volatility,
                Volatility::Immutable,
                "{name}"
            );
        }
    }
}
