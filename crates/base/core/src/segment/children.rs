//! The values directly below a value, from which every walk over a tree is built.

use super::tree::Scalar;

/// The body of both methods below, which differ only in how they borrow.
macro_rules! visit_children {
    ($value:ident, $visit:ident, $iter:ident, $operands:ident) => {
        match $value {
            Self::Tag(_) | Self::Literal(_) | Self::Now | Self::Today | Self::Column(_) => {}
            Self::VersionedTag(..) => {}
            Self::PathStep(path) => path.$operands().for_each($visit),
            Self::Subquery(query) => {
                query.argument.$iter().for_each(&mut *$visit);
                query.rows.filter.$iter().for_each($visit);
            }
            Self::Exists(rows) => rows.filter.$iter().for_each($visit),
            Self::Sequence(sequence) => {
                sequence.conditions.$iter().for_each(&mut *$visit);
                sequence.filter.$iter().for_each($visit);
            }
            Self::FunnelStep(funnel) => {
                funnel.steps.$iter().for_each(&mut *$visit);
                funnel.exclusion.$iter().for_each(&mut *$visit);
                funnel.filter.$iter().for_each($visit);
            }
            Self::Growth { current, base, .. } => {
                $visit(current);
                $visit(base);
            }
            Self::Compare { left, right, .. } | Self::Arithmetic { left, right, .. } => {
                $visit(left);
                $visit(right);
            }
            Self::DaysBetween { from, to } => {
                $visit(from);
                $visit(to);
            }
            Self::Between {
                value, low, high, ..
            } => {
                $visit(value);
                $visit(low);
                $visit(high);
            }
            Self::In { value, .. }
            | Self::Like { value, .. }
            | Self::IsNull { value, .. }
            | Self::Shift { value, .. }
            | Self::DateTrunc { value, .. }
            | Self::DatePart { value, .. }
            | Self::DaysUntilAnniversary(value)
            | Self::Prefix { value, .. }
            | Self::Contains { value, .. }
            | Self::Has { value, .. } => $visit(value),
            Self::Not(inner) | Self::Lower(inner) => $visit(inner),
            Self::And(items) | Self::Or(items) | Self::Coalesce(items) => {
                items.$iter().for_each($visit);
            }
            Self::Case {
                branches,
                otherwise,
            } => {
                for (condition, value) in branches {
                    $visit(condition);
                    $visit(value);
                }
                if let Some(value) = otherwise {
                    $visit(value);
                }
            }
        }
    };
}

impl Scalar {
    /// Calls `visit` for each value directly below, in written order.
    pub(crate) fn each_child<'a>(&'a self, visit: &mut dyn FnMut(&'a Self)) {
        visit_children!(self, visit, iter, operands);
    }

    /// As [`Self::each_child`], to change the values.
    pub(crate) fn each_child_mut(&mut self, visit: &mut dyn FnMut(&mut Self)) {
        visit_children!(self, visit, iter_mut, operands_mut);
    }
}
