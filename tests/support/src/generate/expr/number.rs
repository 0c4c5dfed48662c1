//! Generates numeric expressions, such as tags, arithmetic, date functions, subqueries and funnels.

use rand::RngExt;
use tagma_core::segment::{ArithmeticOp, DatePart, Scalar};

use super::{
    super::coverage::arithmetic_name, Generator, order::FUNNELS, rows::NUMBERS, value::Sort,
};

#[derive(Clone, Copy)]
enum Form {
    Tag,
    Arithmetic(ArithmeticOp),
    DaysBetween,
    DatePart,
    Anniversary,
    Subquery,
    FunnelStep,
    Case,
    Coalesce,
}

impl Generator<'_> {
    pub(super) fn number(&mut self, depth: usize) -> Scalar {
        if depth == 0 || self.rng.random_bool(0.15) {
            return self.tag(Sort::Number);
        }
        let operators = [
            ArithmeticOp::Add,
            ArithmeticOp::Sub,
            ArithmeticOp::Mul,
            ArithmeticOp::Div,
        ];
        let operators = operators.map(|op| (arithmetic_name(op), Form::Arithmetic(op)));
        let mut forms = operators.to_vec();
        forms.extend([
            ("tag decimal", Form::Tag),
            ("days_between", Form::DaysBetween),
            ("date_part", Form::DatePart),
            ("days_until_anniversary", Form::Anniversary),
            ("case", Form::Case),
            ("coalesce", Form::Coalesce),
        ]);
        let rarest = self.rarest(&NUMBERS);
        if self.has_rows() {
            forms.push((rarest, Form::Subquery));
        }
        if self.has_rows() && depth > 1 {
            forms.push((self.rarest(&FUNNELS), Form::FunnelStep));
        }
        match self.choose(&forms) {
            Form::Subquery => self.subquery(Sort::Number, depth),
            Form::FunnelStep => self.funnel_step(depth),
            Form::Tag => self.tag(Sort::Number),
            Form::Arithmetic(op) => self.arithmetic(op, depth - 1),
            Form::DaysBetween => {
                let from = Box::new(self.moment(depth - 1));
                let to = Box::new(self.moment(depth - 1));
                Scalar::DaysBetween { from, to }
            }
            Form::DatePart => self.date_part(depth - 1),
            Form::Anniversary => Scalar::DaysUntilAnniversary(Box::new(self.moment(depth - 1))),
            Form::Case => self.case(Sort::Number, depth),
            Form::Coalesce => self.coalesce(Sort::Number, depth),
        }
    }

    fn arithmetic(&mut self, op: ArithmeticOp, depth: usize) -> Scalar {
        let left = self.number(depth);
        let right = if self.rng.random_bool(0.4) {
            Scalar::Literal(self.factor())
        } else {
            let depth = self.part_depth(1, depth);
            self.number(depth)
        };
        let swapped = self.rng.random_bool(0.2);
        let (left, right) = if swapped {
            (right, left)
        } else {
            (left, right)
        };
        let (left, right) = (Box::new(left), Box::new(right));
        Scalar::Arithmetic { op, left, right }
    }

    fn date_part(&mut self, depth: usize) -> Scalar {
        use DatePart::{Day, DayOfWeek, Dow, Hour, Month, Quarter, Year};
        let part = self.pick(&[Year, Quarter, Month, Day, DayOfWeek, Dow, Hour]);
        let value = Box::new(match part {
            Hour => self.timestamp(depth),
            _ => self.moment(depth),
        });
        Scalar::DatePart { part, value }
    }

    /// A random date or timestamp expression.
    fn moment(&mut self, depth: usize) -> Scalar {
        if self.rng.random_bool(0.5) {
            return self.date(depth);
        }
        self.timestamp(depth)
    }
}
