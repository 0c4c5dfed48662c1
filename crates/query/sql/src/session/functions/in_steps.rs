//! Functions that make long texts, or take long over them.
//!
//! DataFusion computes them for a batch of rows at once, however long that takes, and tells nobody
//! of the texts that they make: a few lines of SQL could take all memory. Here they work in steps,
//! after each of which the query may end, and the memory pool knows of large results while they
//! live.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, make_array};
use arrow::buffer::Buffer;
use arrow::compute::concat;
use arrow::datatypes::{DataType, FieldRef};
use bytes::Bytes;
use datafusion::common::{DataFusionError, Result};
use datafusion::execution::memory_pool::{MemoryConsumer, MemoryPool, MemoryReservation};
use datafusion::logical_expr::{
    ColumnarValue, Expr, ReturnFieldArgs, ScalarFunctionArgs, ScalarUDF, ScalarUDFImpl, Signature,
};

use super::sizes::{bytes, is_growing};
use crate::session::allowance::Allowance;

/// Bytes that one step reads, compares or makes, at most and roughly: a fraction of a second.
const STEP_BYTES: usize = 32 << 20;

/// Such bytes of a single row; above it is refused.
const ROW_BYTES: usize = 256 << 20;

/// The same for a function whose result is as large as a number says, in one step and in one row.
const GROWN_BYTES: usize = 1 << 20;

/// Results below which the memory pool is not bothered.
const SMALL_BYTES: usize = 256 << 10;

/// One of them.
#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct InSteps {
    pub(super) function: Arc<ScalarUDF>,
    pub(super) allowance: Allowance,
}

impl ScalarUDFImpl for InSteps {
    fn name(&self) -> &str {
        self.function.name()
    }

    fn aliases(&self) -> &[String] {
        self.function.aliases()
    }

    fn schema_name(&self, args: &[Expr]) -> Result<String> {
        self.function.schema_name(args)
    }

    fn signature(&self) -> &Signature {
        self.function.signature()
    }

    fn coerce_types(&self, arg_types: &[DataType]) -> Result<Vec<DataType>> {
        self.function.coerce_types(arg_types)
    }

    fn return_type(&self, arg_types: &[DataType]) -> Result<DataType> {
        self.function.return_type(arg_types)
    }

    fn return_field_from_args(&self, args: ReturnFieldArgs) -> Result<FieldRef> {
        self.function.return_field_from_args(args)
    }

    fn is_strict(&self) -> bool {
        self.function.is_strict()
    }

    fn invoke_with_args(&self, args: ScalarFunctionArgs) -> Result<ColumnarValue> {
        let is_array = |arg: &ColumnarValue| matches!(arg, ColumnarValue::Array(_));
        if !args.args.iter().any(is_array) && !is_growing(self.name()) {
            self.check(bytes(self.name(), &args.args, 1))?;
            return self.function.invoke_with_args(args);
        }
        let mut parts = Vec::new();
        self.compute(args, &mut parts)?;
        if let [whole] = parts.as_slice() {
            return Ok(ColumnarValue::Array(Arc::clone(whole)));
        }
        let parts: Vec<&dyn Array> = parts.iter().map(AsRef::as_ref).collect();
        let whole = told(concat(&parts)?, &self.allowance.memory)?;
        Ok(ColumnarValue::Array(whole))
    }
}

impl InSteps {
    fn compute(&self, args: ScalarFunctionArgs, parts: &mut Vec<ArrayRef>) -> Result<()> {
        let rows = args.number_rows;
        let bytes = bytes(self.name(), &args.args, rows);
        if bytes > self.limit(STEP_BYTES) && rows > 1 {
            let half = rows / 2;
            self.compute(slice(&args, 0, half), parts)?;
            return self.compute(slice(&args, half, rows - half), parts);
        }
        self.check(bytes)?;
        let part = self.function.invoke_with_args(args)?.into_array(rows)?;
        parts.push(told(part, &self.allowance.memory)?);
        Ok(())
    }

    fn limit(&self, usual: usize) -> usize {
        if is_growing(self.name()) {
            GROWN_BYTES
        } else {
            usual
        }
    }

    fn check(&self, bytes: usize) -> Result<()> {
        self.allowance.stop.check()?;
        let (name, limit) = (self.name(), self.limit(ROW_BYTES));
        if bytes <= limit {
            return Ok(());
        }
        Err(if is_growing(name) {
            let limit = limit >> 20;
            DataFusionError::Execution(format!("a result of `{name}` can have at most {limit} MiB"))
        } else {
            DataFusionError::ResourcesExhausted(format!("the strings are too long for `{name}`"))
        })
    }
}

fn slice(args: &ScalarFunctionArgs, start: usize, rows: usize) -> ScalarFunctionArgs {
    let own = args.args.iter().map(|arg| match arg {
        ColumnarValue::Array(values) => ColumnarValue::Array(values.slice(start, rows)),
        ColumnarValue::Scalar(value) => ColumnarValue::Scalar(value.clone()),
    });
    ScalarFunctionArgs {
        args: own.collect(),
        arg_fields: args.arg_fields.clone(),
        number_rows: rows,
        return_field: Arc::clone(&args.return_field),
        config_options: Arc::clone(&args.config_options),
    }
}

/// A buffer of which the memory pool knows until it is dropped.
struct Told {
    buffer: Buffer,
    _memory: Arc<MemoryReservation>,
}

impl AsRef<[u8]> for Told {
    fn as_ref(&self) -> &[u8] {
        &self.buffer
    }
}

/// The same values, of which `memory` knows if they are large.
pub(super) fn told(values: ArrayRef, memory: &Arc<dyn MemoryPool>) -> Result<ArrayRef> {
    let bytes = values.get_array_memory_size();
    if bytes < SMALL_BYTES {
        return Ok(values);
    }
    let reservation = MemoryConsumer::new("string function results").register(memory);
    reservation.try_grow(bytes)?;
    let reservation = Arc::new(reservation);
    let data = values.to_data();
    let buffers = data.buffers().iter().map(|buffer| {
        Buffer::from(Bytes::from_owner(Told {
            buffer: buffer.clone(),
            _memory: Arc::clone(&reservation),
        }))
    });
    let buffers = buffers.collect();
    Ok(make_array(data.into_builder().buffers(buffers).build()?))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use arrow::array::{AsArray, StringArray};
    use arrow::datatypes::Field;
    use datafusion::common::ScalarValue;
    use datafusion::common::config::ConfigOptions;
    use datafusion::execution::SessionStateDefaults;
    use datafusion::execution::memory_pool::GreedyMemoryPool;

    use super::*;
    use crate::limits::Stop;

    fn call(
        name: &str,
        memory: &Arc<dyn MemoryPool>,
        (texts, others): (StringArray, &[&str]),
    ) -> Result<ArrayRef> {
        let functions = SessionStateDefaults::default_scalar_functions();
        let function = functions.into_iter().find(|f| f.name() == name);
        let function = InSteps {
            function: function.expect("a function"),
            allowance: Allowance {
                stop: Stop::after(Duration::from_secs(600)),
                memory: Arc::clone(memory),
            },
        };
        let rows = texts.len();
        let mut args = vec![ColumnarValue::Array(Arc::new(texts))];
        let others = others.iter().map(|text| ScalarValue::from(*text));
        args.extend(others.map(ColumnarValue::Scalar));
        let field = Arc::new(Field::new("text", DataType::Utf8, true));
        let called = function.invoke_with_args(ScalarFunctionArgs {
            arg_fields: args.iter().map(|_| Arc::clone(&field)).collect(),
            args,
            number_rows: rows,
            return_field: field,
            config_options: Arc::new(ConfigOptions::default()),
        });
        called?.into_array(rows)
    }

    fn pool(bytes: usize) -> Arc<dyn MemoryPool> {
        Arc::new(GreedyMemoryPool::new(bytes))
    }

    #[test]
    fn steps_give_the_same_and_what_they_hold_is_given_back() {
        let memory = pool(1 << 30);
        let long = "ab".repeat(2_000);
        let texts = (0..100).map(|n| (n % 7 > 0).then(|| format!("{n}{long}")));
        let texts: StringArray = texts.collect();
        let other = "c".repeat(100);
        let made =
            call("replace", &memory, (texts.clone(), &["b", other.as_str()])).expect("texts");
        assert!(memory.reserved() >= 100 * 6 / 7 * 2_000 * 100);
        for (text, made) in texts.iter().zip(made.as_string::<i32>()) {
            assert_eq!(text.map(|text| text.replace('b', &other)).as_deref(), made);
        }
        drop(made);
        assert_eq!(memory.reserved(), 0);
    }

    #[test]
    fn what_grows_beyond_the_memory_is_refused() {
        let memory = pool(4 << 20);
        let texts = || StringArray::from(vec!["a".repeat(1_000); 8_192]);
        let error = call("concat", &memory, (texts(), &["b"])).expect_err("8 MiB");
        std::assert_matches!(error.find_root(), DataFusionError::ResourcesExhausted(_));
        let huge = "c".repeat(1 << 20);
        let error = call("replace", &memory, (texts(), &["a", huge.as_str()])).expect_err("8 TiB");
        assert!(error.to_string().contains("`replace`"), "{error}");
        assert_eq!(memory.reserved(), 0);
    }
}
