//! `Expr`: a value for each row of a frame.
//!
//! A call is computed by its [`Kernel`] if it has one, else once for each distinct argument
//! (`memo`), and else by its general [`Function`]. All operands are computed for all rows, also
//! those of `CASE` and `AND`. An error may therefore be that of a row whose value is never used.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use arrow::array::{Array, ArrayRef};
use arrow::buffer::BooleanBuffer;
use arrow::datatypes::DataType;
use arrow::error::ArrowError;

use crate::Result;
use crate::column::Column;
use crate::frame::{Frame, LazyColumn};
use crate::kernel::Kernel;
use crate::memo::Memo;
use crate::simd::count_rows;

/// A function gets at most so many rows at a time, because its arguments have plain strings.
const CALL_ROWS: usize = 8_192;

/// The limit on the results of a function for one frame, which no memory pool counts.
const RESULT_BYTES_MAX: usize = 32 << 20;
/// The limit for a frame of millions of rows. Any number fits.
const RESULT_BYTES_PER_ROW: usize = 32;

/// A filter tests only the rows that have passed so far if they are fewer than one in so many.
const SPARSE_RATIO: usize = 32;

/// A deterministic function of each row.
pub trait Function: fmt::Debug + Send + Sync {
    /// The results for `arguments`, which each have `rows` rows, at least one.
    ///
    /// # Errors
    /// A row has no result.
    fn call(&self, arguments: Vec<ArrayRef>, rows: usize) -> Result<ArrayRef>;

    /// The same results without a conversion to Arrow, if it can compute them so.
    fn of_columns(&self, _arguments: &[Column]) -> Option<Column> {
        None
    }
}

/// An expression. The clones of a call are computed once for each frame.
#[derive(Debug, Clone)]
pub struct Expr(Node);

#[derive(Debug, Clone)]
enum Node {
    Person,
    Input(usize),
    /// One row.
    Constant(Column),
    Call(Arc<Call>),
}

#[derive(Debug)]
struct Call {
    function: Box<dyn Function>,
    kernel: Option<Kernel>,
    arguments: Vec<Expr>,
    data_type: DataType,
    memo: Mutex<Memo>,
}

impl Expr {
    /// The `oneid` of the row.
    pub const PERSON: Self = Self(Node::Person);

    /// The column at `position`.
    pub fn input(position: usize) -> Self {
        Self(Node::Input(position))
    }

    /// The only value of `array`.
    ///
    /// # Errors
    /// As [`Column::from_arrow`].
    pub fn constant(array: &ArrayRef) -> Result<Self> {
        Ok(Self(Node::Constant(Column::from_arrow(array)?)))
    }

    /// `function` of `arguments`, which returns `data_type`. `kernel` must have the same results.
    pub fn call(
        function: Box<dyn Function>,
        kernel: Option<Kernel>,
        arguments: Vec<Self>,
        data_type: DataType,
    ) -> Self {
        Self(Node::Call(Arc::new(Call {
            function,
            kernel,
            arguments,
            data_type,
            memo: Mutex::default(),
        })))
    }

    /// Its values.
    ///
    /// # Errors
    /// Those of its functions.
    pub fn evaluate(&self, frame: &Frame) -> Result<Column> {
        match &self.0 {
            Node::Person => Ok(Column::of_integers(frame.people()?.clone())),
            Node::Input(position) => frame.column(*position).cloned(),
            Node::Constant(value) => value.repeated(frame.rows()),
            Node::Call(call) if Arc::strong_count(call) > 1 => {
                frame.once(Arc::as_ptr(call).addr(), || call.evaluate(frame))
            }
            Node::Call(call) => call.evaluate(frame),
        }
    }

    /// The rows of `frame` for which all `conditions` are TRUE.
    ///
    /// # Errors
    /// Those of their functions.
    pub fn filter(conditions: &[Self], frame: Frame) -> Result<Frame> {
        let (cheap, others): (Vec<_>, Vec<_>) = conditions.iter().partition(|own| own.is_cheap());
        let mut frame = frame;
        let mut passed: Option<BooleanBuffer> = None;
        for condition in cheap {
            let own = condition.evaluate(&frame)?.true_rows();
            let all = passed.take().map_or_else(|| own.clone(), |all| &all & &own);
            // Testing all rows costs less than copying those that have passed, unless they are few.
            if count_rows(&all) * SPARSE_RATIO < frame.rows() {
                frame = frame.filtered(&all);
            } else {
                passed = Some(all);
            }
        }
        if let Some(passed) = passed {
            frame = frame.filtered(&passed);
        }
        for condition in others {
            frame = frame.filtered(&condition.evaluate(&frame)?.true_rows());
        }
        Ok(frame)
    }

    /// The same rows, with a column for each of `exprs`.
    ///
    /// # Errors
    /// Those of their functions.
    pub fn project(exprs: &[Self], frame: &Frame) -> Result<Frame> {
        let columns = exprs.iter().map(|expr| match &expr.0 {
            Node::Person => Ok(Arc::clone(frame.person_column())),
            Node::Input(position) => Ok(Arc::clone(&frame.columns[*position])),
            _ => expr.evaluate(frame).map(LazyColumn::new),
        });
        Ok(frame.with_columns(columns.collect::<Result<_>>()?))
    }

    /// Identifies the clones of a call.
    pub(crate) fn address(&self) -> Option<usize> {
        match &self.0 {
            Node::Call(call) => Some(Arc::as_ptr(call).addr()),
            _ => None,
        }
    }

    /// Whether it only compares columns with constants, or tests one column by its codes.
    fn is_cheap(&self) -> bool {
        let Node::Call(call) = &self.0 else {
            return true;
        };
        match (call.kernel, call.arguments.as_slice()) {
            (Some(Kernel::Add(_) | Kernel::Multiply | Kernel::Divide(_) | Kernel::Case), _) => {
                false
            }
            (Some(_), arguments) => arguments.iter().all(Self::is_cheap),
            (None, [Self(Node::Input(_))]) => call.data_type == DataType::Boolean,
            (None, _) => false,
        }
    }
}

impl Call {
    fn evaluate(&self, frame: &Frame) -> Result<Column> {
        if frame.rows() == 0 {
            return Column::of_nulls(&self.data_type, 0);
        }
        let arguments = self.arguments.iter().map(|own| own.evaluate(frame));
        let arguments = arguments.collect::<Result<Vec<_>>>()?;
        if let Some(kernel) = self.kernel
            && let Some(column) = kernel.apply(&arguments, &self.data_type)?
        {
            return Ok(column);
        }
        if let [only] = arguments.as_slice() {
            let function = |all: Column| self.of_rows(std::slice::from_ref(&all), all.rows());
            let mut memo = self.memo.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(column) = memo.apply(only, &function)? {
                return Ok(column);
            }
        }
        self.of_rows(&arguments, frame.rows())
    }

    fn of_rows(&self, arguments: &[Column], rows: usize) -> Result<Column> {
        if let Some(column) = self.function.of_columns(arguments) {
            return Ok(column);
        }
        let mut parts = Vec::with_capacity(rows.div_ceil(CALL_ROWS));
        let mut bytes = 0;
        for start in (0..rows).step_by(CALL_ROWS) {
            let count = CALL_ROWS.min(rows - start);
            let own = arguments.iter();
            let own = own.map(|argument| argument.slice(start, count).to_arrow());
            let part = self.function.call(own.collect::<Result<_>>()?, count)?;
            bytes += part.to_data().get_slice_memory_size()?;
            if bytes > RESULT_BYTES_MAX.max(RESULT_BYTES_PER_ROW * rows) {
                let reason = "the results of a function are too large for a block";
                return Err(ArrowError::MemoryError(reason.into()));
            }
            parts.push(part);
        }
        Column::from_parts(&parts)
    }
}
