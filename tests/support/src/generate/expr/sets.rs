//! Generates set expressions: AND, OR and NOT over leaves, saved segments and lists.

use rand::RngExt;
use tagma_core::{schema::Name, segment::Expr};

use super::Generator;

#[derive(Clone, Copy)]
enum Form {
    And,
    Or,
    Not,
    Segment,
    List,
    All,
    Nothing,
}

impl Generator<'_> {
    /// A random set expression nested at most `depth` levels deep, which must be at least 1.
    pub(super) fn set(&mut self, depth: usize) -> Expr {
        if depth <= 1 {
            return self.flat(depth);
        }
        if self.rng.random_bool(0.3) {
            return Expr::Leaf(self.condition(depth, false));
        }
        let forms = [("and", Form::And), ("or", Form::Or), ("not", Form::Not)];
        match self.choose(&forms) {
            Form::And => self.connect(depth, true),
            Form::Or => self.connect(depth, false),
            _ => Expr::Not(Box::new(self.operand(depth - 1))),
        }
    }

    fn flat(&mut self, depth: usize) -> Expr {
        if self.rng.random_bool(0.1) {
            let forms = [("segment", Form::Segment), ("list", Form::List)];
            let form = self.choose(&forms);
            if let Some(named) = self.named(form) {
                return named;
            }
        }
        Expr::Leaf(self.condition(depth, false))
    }

    /// An operand of AND, OR or NOT, which may also be TRUE, FALSE, a saved segment or a list.
    fn operand(&mut self, depth: usize) -> Expr {
        let lags = ["all", "nothing", "segment", "list"]
            .iter()
            .any(|form| self.lags(form));
        if self.rng.random_bool(if lags { 0.3 } else { 0.1 }) {
            let forms = [
                ("segment", Form::Segment),
                ("list", Form::List),
                ("all", Form::All),
                ("nothing", Form::Nothing),
            ];
            match self.choose(&forms) {
                Form::All => return Expr::All,
                Form::Nothing => return Expr::Nothing,
                form => {
                    if let Some(named) = self.named(form) {
                        return named;
                    }
                }
            }
        }
        self.set(depth)
    }

    /// A reference to a random saved segment or list; `None` if none exists at the query's index.
    fn named(&mut self, form: Form) -> Option<Expr> {
        let (names, named): (_, fn(Name) -> Expr) = match form {
            Form::Segment => (self.segments(), Expr::Segment),
            _ => (self.world.lists_at(self.index), Expr::List),
        };
        (!names.is_empty()).then(|| named(self.pick(&names)))
    }

    /// AND or OR of two or three parts, flattened.
    fn connect(&mut self, depth: usize, and: bool) -> Expr {
        let mut parts = Vec::new();
        for part in 0..self.rng.random_range(2..=3) {
            let depth = self.part_depth(part, depth - 1);
            match self.operand(depth) {
                Expr::And(inner) if and => parts.extend(inner),
                Expr::Or(inner) if !and => parts.extend(inner),
                other => parts.push(other),
            }
        }
        if and {
            Expr::And(parts)
        } else {
            Expr::Or(parts)
        }
    }
}
