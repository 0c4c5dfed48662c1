//! Subqueries: `(SELECT aggregate FROM …)` and `EXISTS (SELECT … FROM …)`.
//!
//! An unsupported SQL clause is rejected with an error that names it and suggests an alternative.

use sqlparser::tokenizer::Token;

use super::{
    ast::{Aggregated, Ast, AstKind, Source},
    error::{Parsed, Placed, Problem},
    grammar::Grammar,
};
use crate::{
    schema::Name,
    segment::{
        nearest,
        reserved::is_clause,
        rows::{Aggregate, Join},
    },
};

const FORMS: &str =
    "count(*), count(x), count(DISTINCT x), sum(x), min(x), max(x), avg(x), first(x) or last(x)";

/// One side of an equality in a JOIN condition.
struct Side {
    at: usize,
    table: Option<Name>,
    column: Name,
}

impl Grammar {
    /// Whether a query begins here.
    pub(super) fn at_select(&self) -> bool {
        self.at_word("select") || self.at_word("with")
    }

    /// Parses a subquery from SELECT through its closing parenthesis.
    pub(super) fn scalar_subquery(&mut self, at: usize) -> Parsed<Ast> {
        self.begin_rows()?;
        let aggregated = self.aggregated()?;
        let source = self.source()?;
        Ast::new(at, AstKind::Select(Some(aggregated), Box::new(source)))
    }

    /// Parses what follows `EXISTS (`, through the closing parenthesis. The select list is ignored.
    pub(super) fn exists(&mut self, at: usize) -> Parsed<Ast> {
        self.begin_rows()?;
        self.take_word("distinct");
        loop {
            self.selected()?;
            if !self.take(&Token::Comma) {
                break;
            }
        }
        let source = self.source()?;
        Ast::new(at, AstKind::Select(None, Box::new(source)))
    }

    fn begin_rows(&mut self) -> Parsed<()> {
        if self.in_rows {
            let problem = Problem::new("subqueries cannot be nested");
            let hint = "JOIN a reference table, or compute the inner subquery as a tag";
            return Err(problem.hint(hint).at(self.offset()));
        }
        if self.at_word("with") {
            let problem = Problem::new("WITH is not supported in a subquery");
            let hint = "compute the value as a tag and use the tag here";
            return Err(problem.hint(hint).at(self.offset()));
        }
        self.expect_word("select")?;
        self.in_rows = true;
        Ok(())
    }

    fn selected(&mut self) -> Parsed<()> {
        let called = self
            .word()
            .filter(|_| self.peek_at(1) == Some(&Token::LParen));
        if called.is_some_and(|word| aggregate(&word).is_some()) {
            let problem = Problem::new(
                "EXISTS over an aggregate is always true, because an aggregate always returns a \
                 row",
            );
            let hint = "write EXISTS (SELECT 1 FROM …)";
            return Err(problem.hint(hint).at(self.offset()));
        }
        if !self.take(&Token::Mul) {
            self.sum()?;
        }
        Ok(())
    }

    fn aggregated(&mut self) -> Parsed<Aggregated> {
        let at = self.offset();
        let word = self.word();
        let called = word
            .as_deref()
            .filter(|_| self.peek_at(1) == Some(&Token::LParen));
        let Some(aggregate) = called.and_then(aggregate) else {
            return Err(no_aggregate(called).at(at));
        };
        self.skip();
        self.skip();
        let aggregate = match (aggregate, self.take_word("distinct")) {
            (Aggregate::Count, true) => Aggregate::CountDistinct,
            (_, true) => {
                let problem = Problem::new("DISTINCT is supported only in count(DISTINCT x)");
                return Err(problem.at(at));
            }
            (other, false) => other,
        };
        let argument = match aggregate == Aggregate::Count && self.take(&Token::Mul) {
            true => None,
            false => Some(Box::new(self.disjunction()?)),
        };
        self.expect(&Token::RParen)?;
        Ok(Aggregated {
            aggregate,
            argument,
        })
    }

    /// Parses from FROM through the closing parenthesis, after which names refer to tags again.
    fn source(&mut self) -> Parsed<Source> {
        if !self.at_word("from") {
            let unexpected = self.unexpected("FROM");
            return Err(unexpected
                .or_hint("a subquery must select exactly one aggregate, without an alias"));
        }
        self.skip();
        let table = self.table()?;
        let join = self.join(&table)?;
        let filter = match self.take_word("where") {
            true => Some(self.disjunction()?),
            false => None,
        };
        if let Some(problem) = self.word().as_deref().and_then(missing_clause) {
            return Err(problem.at(self.offset()));
        }
        self.expect(&Token::RParen)?;
        self.in_rows = false;
        Ok(Source {
            table,
            join,
            filter,
        })
    }

    /// Parses a table name, and rejects an alias after it.
    fn table(&mut self) -> Parsed<Name> {
        let table = self.plain_name("a table")?;
        let renamed = match self.peek() {
            Some(Token::Word(_)) => self.word().is_none_or(|word| !is_clause(&word)),
            _ => false,
        };
        if renamed || self.at_word("as") {
            let problem = Problem::new("table aliases are not supported");
            let hint = format!("write {table}.column");
            return Err(problem.hint(hint).at(self.offset()));
        }
        Ok(table)
    }

    /// Parses a name that is quoted or is not a clause keyword.
    fn plain_name(&mut self, what: &str) -> Parsed<Name> {
        let at = self.offset();
        let is_clause = self.word().is_some_and(|word| is_clause(&word));
        let Some(Token::Word(word)) = self.peek().filter(|_| !is_clause) else {
            return Err(self.unexpected(&format!("the name of {what}")));
        };
        let name = Name::new(&word.value).map_err(|error| Problem::new(error.to_string()).at(at));
        self.skip();
        name
    }

    fn join(&mut self, table: &Name) -> Parsed<Option<Join>> {
        if self.take_word("inner") {
            self.expect_word("join")?;
        } else if !self.take_word("join") {
            return Ok(None);
        }
        let reference = self.table()?;
        if self.at_word("using") {
            let problem = Problem::new("JOIN does not support USING");
            let hint = format!("write ON {table}.column = {reference}.column");
            return Err(problem.hint(hint).at(self.offset()));
        }
        self.expect_word("on")?;
        let mut on = Vec::new();
        loop {
            let left = self.side()?;
            self.expect(&Token::Eq)?;
            let right = self.side()?;
            on.push(pair(left, right, table, &reference)?);
            if !self.take_word("and") {
                break;
            }
        }
        if self.at_word("join") || self.at_word("inner") {
            let problem = Problem::new("a subquery can have only one JOIN");
            let hint = "combine the data into one reference table before loading it";
            return Err(problem.hint(hint).at(self.offset()));
        }
        let table = reference;
        Ok(Some(Join {
            table,
            on,
            through: None,
        }))
    }

    fn side(&mut self) -> Parsed<Side> {
        let at = self.offset();
        let first = self.plain_name("a column")?;
        Ok(match self.take(&Token::Period) {
            true => Side {
                at,
                table: Some(first),
                column: self.plain_name("a column")?,
            },
            false => Side {
                at,
                table: None,
                column: first,
            },
        })
    }

    /// Parses the column name after `table.`
    pub(super) fn qualified(&mut self, at: usize, table: &str) -> Parsed<Ast> {
        let table = Name::new(table).map_err(|error| Problem::new(error.to_string()).at(at))?;
        let Some(Token::Word(word)) = self.peek() else {
            return Err(self.unexpected("the name of a column"));
        };
        let column = word.value.clone();
        self.skip();
        Ast::new(at, AstKind::Qualified(table, column))
    }
}

fn aggregate(word: &str) -> Option<Aggregate> {
    let found = Aggregate::NAMES.iter().find(|(name, _)| *name == word);
    found.map(|(_, aggregate)| *aggregate)
}

fn no_aggregate(called: Option<&str>) -> Problem {
    let Some(name) = called else {
        let problem = Problem::new("a subquery must select an aggregate of the person's rows");
        return problem.hint(format!("select {FORMS}"));
    };
    let shown: String = name.chars().take(40).collect();
    let problem = Problem::new(format!("unknown aggregate function `{shown}`"));
    match nearest(name, Aggregate::NAMES.map(|(name, _)| name)) {
        Some(near) => problem.hint(format!("did you mean `{near}`?")),
        None => problem.hint(format!("select {FORMS}")),
    }
}

/// Orders the sides of a JOIN equality as (column of `table`, column of `reference`).
fn pair(left: Side, right: Side, table: &Name, reference: &Name) -> Parsed<(Name, Name)> {
    for side in [&left, &right] {
        let named = side.table.as_ref();
        if let Some(other) = named.filter(|named| *named != table && *named != reference) {
            let problem = Problem::new(format!("`{other}` is not a table of this subquery"));
            return Err(problem.at(side.at));
        }
    }
    let of = |side: &Side, name: &Name| side.table.as_ref() == Some(name);
    let straight = of(&left, table) || of(&right, reference);
    let turned = of(&left, reference) || of(&right, table);
    match (straight, turned) {
        (true, false) => Ok((left.column, right.column)),
        (false, true) => Ok((right.column, left.column)),
        _ => {
            let problem = Problem::new("a JOIN condition must compare one column from each table");
            let hint = format!("write {table}.column = {reference}.column");
            Err(problem.hint(hint).at(left.at))
        }
    }
}

/// The error, with an alternative, for a clause that subqueries do not support.
fn missing_clause(word: &str) -> Option<Problem> {
    let hint = match word {
        "group" | "having" => {
            "a subquery already aggregates the rows of one person; filter rows with WHERE"
        }
        "order" | "limit" | "offset" | "fetch" => {
            "use first(x) or last(x) to select by time, min(x) or max(x) to select by value"
        }
        "union" | "intersect" | "except" => {
            "use separate subqueries and combine their results in the outer expression"
        }
        "left" | "right" | "full" | "cross" | "natural" => {
            "use an inner join: JOIN reference ON table.column = reference.column"
        }
        "window" | "qualify" => "compute the value as a tag and use the tag here",
        _ => return None,
    };
    let what = word.to_ascii_uppercase();
    Some(Problem::new(format!("{what} is not supported in a subquery")).hint(hint))
}

impl Placed {
    /// Sets the hint unless there is one already.
    fn or_hint(mut self: Box<Self>, hint: &str) -> Box<Self> {
        self.problem = self.problem.or_hint(hint);
        self
    }
}
