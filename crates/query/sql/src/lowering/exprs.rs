//! Lowers scalar expressions. Each node keeps DataFusion's function, and gets a kernel if one fits.

use std::collections::HashMap;
use std::sync::Arc;

use arrow::array::{ArrayRef, RecordBatch, RecordBatchOptions, new_null_array};
use arrow::datatypes::{DataType, Field, Schema, SchemaRef, TimeUnit};
use datafusion::common::DFSchema;
use datafusion::common::tree_node::{Transformed, TreeNode};
use datafusion::execution::SessionState;
use datafusion::logical_expr::physical_planning_context::PhysicalPlanningContext;
use datafusion::logical_expr::{Expr, Operator};
use datafusion::physical_expr::expressions::{
    BinaryExpr, CaseExpr, CastExpr, Column, IsNotNullExpr, IsNullExpr, Literal, NotExpr,
};
use datafusion::physical_expr::utils::collect_columns;
use datafusion::physical_expr::{PhysicalExpr, ScalarFunctionExpr, create_physical_expr};
use tagma_blocks::{self as blocks, Comparison, Function, Kernel};
use tagma_core::time::Zone;

use super::calendar::{by_local_time, days_apart, shifting};
use crate::session::{is_arithmetic, with_column_casts};

pub(super) type Physical = Arc<dyn PhysicalExpr>;

/// Lowers the expressions of one operator. Equal parts become clones of one.
pub(super) struct Exprs<'a> {
    pub(super) state: &'a SessionState,
    pub(super) schema: &'a DFSchema,
    known: HashMap<Physical, blocks::Expr>,
}

/// An expression of DataFusion over the arguments of a call.
#[derive(Debug)]
pub(super) struct General {
    expr: Physical,
    arguments: SchemaRef,
}

impl<'a> Exprs<'a> {
    pub(super) fn new(state: &'a SessionState, schema: &'a DFSchema) -> Self {
        let known = HashMap::new();
        Self {
            state,
            schema,
            known,
        }
    }

    pub(super) fn physical(&self, expr: &Expr) -> Option<Physical> {
        // The parts of a lambda have no value for a row.
        let has_lambda = expr.exists(|part| Ok(matches!(part, Expr::Lambda(_))));
        has_lambda.ok().filter(|found| !found)?;
        let context = PhysicalPlanningContext::default();
        create_physical_expr(expr, self.schema, self.state.execution_props(), &context).ok()
    }

    pub(super) fn lower(&mut self, expr: &Expr) -> Option<blocks::Expr> {
        self.node(&self.physical(expr)?)
    }

    /// As [`Self::lower`], if its values are equal only when they are the same.
    pub(super) fn key(&mut self, expr: &Expr) -> Option<blocks::Expr> {
        let node = self.physical(expr)?;
        is_key_type(&self.type_of(&node)?).then(|| self.node(&node))?
    }

    pub(super) fn type_of(&self, node: &Physical) -> Option<DataType> {
        node.data_type(self.schema.as_arrow()).ok()
    }

    pub(super) fn zone(&self) -> Option<Zone> {
        self.state
            .config()
            .get_extension::<Zone>()
            .map(|zone| *zone)
    }

    pub(super) fn node(&mut self, node: &Physical) -> Option<blocks::Expr> {
        if let Some(column) = node.downcast_ref::<Column>() {
            return Some(blocks::Expr::input(column.index()));
        }
        if let Some(literal) = node.downcast_ref::<Literal>() {
            return blocks::Expr::constant(&literal.value().to_array().ok()?).ok();
        }
        if let Some(known) = self.known.get(node) {
            return Some(known.clone());
        }
        let lowered = self.call(node)?;
        self.known.insert(Arc::clone(node), lowered.clone());
        Some(lowered)
    }

    fn call(&mut self, node: &Physical) -> Option<blocks::Expr> {
        let data_type = self.type_of(node)?;
        // A column has plain strings and wide decimals again when it is converted.
        if matches!(
            data_type,
            DataType::Dictionary(..) | DataType::Decimal64(..)
        ) {
            return None;
        }
        let children = Vec::from_iter(node.children().into_iter().cloned());
        let types = children.iter().map(|child| self.type_of(child));
        let mut kernel = kernel_of(node, &types.collect::<Option<Vec<_>>>()?, &data_type);
        let mut operands = children;
        if let Some(column) = self.only_text_column(node)
            && !matches!(kernel, Some(Kernel::IsNull | Kernel::IsNotNull))
        {
            kernel = None;
            operands = vec![column];
        } else if kernel.is_none() {
            operands.retain(|operand| !operand.is::<Literal>());
        }
        let general = self.general(node, &operands)?;
        let arguments = operands.iter().map(|operand| self.node(operand));
        let mut arguments = arguments.collect::<Option<Vec<_>>>()?;
        if let ([operand], [instant]) = (operands.as_slice(), arguments.as_slice())
            && let Some(calendar) = by_local_time(self, node, operand)
        {
            return Some(calendar.call(general, instant.clone(), data_type));
        }
        if let Some(days) = days_apart(self, node, &operands, &arguments) {
            return Some(days);
        }
        if kernel == Some(Kernel::Case) && arguments.len().is_multiple_of(2) {
            arguments.push(blocks::Expr::constant(&new_null_array(&data_type, 1)).ok()?);
        }
        let general = shifting(self, node, general);
        Some(blocks::Expr::call(general, kernel, arguments, data_type))
    }

    /// The one column that `node` reads, if that is text. All of `node` is then a function of its
    /// code.
    fn only_text_column(&self, node: &Physical) -> Option<Physical> {
        let columns = Vec::from_iter(collect_columns(node));
        let [only] = <[Column; 1]>::try_from(columns).ok()?;
        let only: Physical = Arc::new(only);
        (self.type_of(&only)? == DataType::Utf8).then_some(only)
    }

    /// `node` as a function of `operands`, which are among its parts and read all its columns.
    pub(super) fn general(&self, node: &Physical, operands: &[Physical]) -> Option<General> {
        let name = |position: usize| format!("argument_{position}");
        let mut fields = Vec::with_capacity(operands.len());
        for (position, operand) in operands.iter().enumerate() {
            let field = operand.return_field(self.schema.as_arrow()).ok()?;
            let field = Field::clone(&field).with_name(name(position));
            fields.push(field.with_nullable(true));
        }
        let replaced = Arc::clone(node).transform_down(|part| {
            let Some(position) = operands.iter().position(|operand| operand.eq(&part)) else {
                return Ok(Transformed::no(part));
            };
            let argument: Physical = Arc::new(Column::new(&name(position), position));
            Ok(Transformed::yes(argument))
        });
        Some(General {
            expr: with_column_casts(replaced.ok()?.data).ok()?,
            arguments: Arc::new(Schema::new(fields)),
        })
    }
}

impl General {
    /// `expr` over columns with these `types`.
    pub(super) fn new(expr: Physical, types: &[DataType]) -> Self {
        let fields = types.iter().map(|own| Field::new("", own.clone(), true));
        let arguments = Arc::new(Schema::new(Vec::from_iter(fields)));
        Self { expr, arguments }
    }
}

impl Function for General {
    fn call(&self, mut arguments: Vec<ArrayRef>, rows: usize) -> blocks::Result<ArrayRef> {
        // The kernel of a `CASE` may have one more.
        arguments.truncate(self.arguments.fields().len());
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let schema = Arc::clone(&self.arguments);
        let batch = RecordBatch::try_new_with_options(schema, arguments, &options)?;
        Ok(self.expr.evaluate(&batch)?.into_array(rows)?)
    }
}

/// Whether two values of the type are equal only if they are the same, unlike floats.
pub(crate) fn is_key_type(data_type: &DataType) -> bool {
    scale_of(data_type).is_some()
        || is_time(data_type)
        || matches!(data_type, DataType::Utf8 | DataType::Boolean)
}

fn is_time(data_type: &DataType) -> bool {
    matches!(
        data_type,
        DataType::Date32 | DataType::Timestamp(TimeUnit::Microsecond, _)
    )
}

/// The scale of an integer or a decimal.
pub(super) fn scale_of(data_type: &DataType) -> Option<u32> {
    match data_type {
        DataType::Int32 | DataType::Int64 | DataType::UInt64 => Some(0),
        DataType::Decimal128(_, scale) => u32::try_from(*scale).ok(),
        _ => None,
    }
}

/// What a number with one scale is multiplied by, to have a greater one.
pub(super) fn factor(from: u32, to: u32) -> Option<i64> {
    10_i64.checked_pow(to.checked_sub(from)?)
}

/// The kernel of `node`, whose children have `types`.
fn kernel_of(node: &Physical, types: &[DataType], result: &DataType) -> Option<Kernel> {
    if let Some(binary) = node.downcast_ref::<BinaryExpr>() {
        return binary_kernel(*binary.op(), types);
    }
    if let Some(call) = node.downcast_ref::<ScalarFunctionExpr>() {
        let scales = types.iter().map(scale_of).collect::<Option<Vec<u32>>>()?;
        let scale = scale_of(result)?;
        return match (call.name(), scales.as_slice()) {
            ("abs", [only]) if *only == scale => Some(Kernel::Abs),
            (name, [left, right]) if is_arithmetic(call.fun()) => {
                arithmetic_kernel(name, *left, *right, scale)
            }
            _ => None,
        };
    }
    if node.is::<CastExpr>() {
        let is_instant =
            |own: &DataType| matches!(own, DataType::Timestamp(TimeUnit::Microsecond, Some(_)));
        let from = types.first()?;
        if is_instant(from) && is_instant(result) {
            return Some(Kernel::Scale(1));
        }
        return factor(scale_of(from)?, scale_of(result)?).map(Kernel::Scale);
    }
    let case = node.downcast_ref::<CaseExpr>();
    let kernels = [
        (case.is_some_and(|own| own.expr().is_none()), Kernel::Case),
        (node.is::<NotExpr>(), Kernel::Not),
        (node.is::<IsNullExpr>(), Kernel::IsNull),
        (node.is::<IsNotNullExpr>(), Kernel::IsNotNull),
    ];
    let found = kernels.into_iter().find(|(is_it, _)| *is_it);
    found.map(|(_, kernel)| kernel)
}

fn binary_kernel(op: Operator, types: &[DataType]) -> Option<Kernel> {
    let comparison = match op {
        Operator::And => return Some(Kernel::And),
        Operator::Or => return Some(Kernel::Or),
        Operator::Eq => Comparison::Equal,
        Operator::NotEq => Comparison::NotEqual,
        Operator::Lt => Comparison::Less,
        Operator::LtEq => Comparison::LessOrEqual,
        Operator::Gt => Comparison::Greater,
        Operator::GtEq => Comparison::GreaterOrEqual,
        _ => return None,
    };
    let [left, right] = types else {
        return None;
    };
    let is_number = scale_of(left).is_some() || is_time(left);
    (left == right && is_number).then_some(Kernel::Compare(comparison))
}

/// The kernel of the exact operator `name`, from the scales of its operands and its result.
fn arithmetic_kernel(name: &str, left: u32, right: u32, result: u32) -> Option<Kernel> {
    match name {
        "plus" => Some(Kernel::Add([factor(left, result)?, factor(right, result)?])),
        "minus" => Some(Kernel::Add([
            factor(left, result)?,
            -factor(right, result)?,
        ])),
        "times" if result == left + right => Some(Kernel::Multiply),
        "divided_by" => factor(left, result + right).map(Kernel::Divide),
        _ => None,
    }
}
