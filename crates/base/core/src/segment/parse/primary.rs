//! Primaries: literals, names, calls, CASE, parentheses.

use sqlparser::tokenizer::Token;

use super::{
    ast::{Ast, AstKind, Moment},
    error::{Parsed, Problem},
    grammar::Grammar,
};
use crate::segment::reserved::{clock, is_reserved};

impl Grammar {
    pub(super) fn primary(&mut self) -> Parsed<Ast> {
        let at = self.offset();
        match self.peek() {
            Some(Token::Number(digits, long)) => {
                let digits = if *long {
                    format!("{digits}L")
                } else {
                    digits.clone()
                };
                self.skip();
                Ast::new(at, AstKind::Number(digits))
            }
            Some(Token::SingleQuotedString(text)) => {
                let text = text.clone();
                self.skip();
                Ast::new(at, AstKind::Text(text))
            }
            Some(Token::LParen) => self.parenthesis(at),
            Some(Token::Word(_)) => self.named(at),
            _ => Err(self.no_value()),
        }
    }

    fn no_value(&self) -> Box<super::error::Placed> {
        self.unexpected(match self.in_rows {
            true => "a column, a literal or `(`",
            false => "a tag, a literal or `(`",
        })
    }

    fn parenthesis(&mut self, at: usize) -> Parsed<Ast> {
        self.skip();
        if self.at_select() {
            return self.nested(at, |grammar| grammar.scalar_subquery(at));
        }
        let inner = self.nested(at, Self::disjunction)?;
        if self.peek() == Some(&Token::Comma) {
            let problem = Problem::new("expected a single value, found a list");
            return Err(problem.hint("a list is allowed only after IN").at(at));
        }
        self.expect(&Token::RParen)?;
        Ok(inner)
    }

    /// Parses a primary that begins with a keyword or a name.
    fn named(&mut self, at: usize) -> Parsed<Ast> {
        let Some(word) = self.word() else {
            return self.quoted(at);
        };
        let text_follows = matches!(self.peek_at(1), Some(Token::SingleQuotedString(_)));
        match word.as_str() {
            "true" | "false" => self.constant(at, AstKind::Bool(word == "true")),
            "null" => self.constant(at, AstKind::Null),
            "case" => {
                self.skip();
                self.nested(at, |grammar| grammar.case(at))
            }
            "date" if text_follows => self.moment(at, Moment::Date),
            "timestamp" if text_follows => self.moment(at, Moment::Timestamp),
            "interval" => {
                self.skip();
                let interval = self.interval(at)?;
                Ast::new(at, AstKind::Interval(interval))
            }
            "exists" if self.peek_at(1) == Some(&Token::LParen) => {
                self.skip();
                self.skip();
                let in_funnel = std::mem::take(&mut self.in_funnel);
                self.in_rows &= !in_funnel;
                let exists = self.nested(at, |grammar| grammar.exists(at));
                (self.in_rows, self.in_funnel) = (in_funnel, in_funnel);
                exists
            }
            _ if self.peek_at(1) == Some(&Token::LParen) => self.call(at, &word),
            "date" | "timestamp" => self.name(at),
            _ if is_reserved(&word) => Err(self.reserved(&word)),
            _ => self.name(at),
        }
    }

    fn constant(&mut self, at: usize, kind: AstKind) -> Parsed<Ast> {
        self.skip();
        Ast::new(at, kind)
    }

    fn moment(&mut self, at: usize, moment: Moment) -> Parsed<Ast> {
        self.skip();
        let text = match self.peek() {
            Some(Token::SingleQuotedString(text)) => text.clone(),
            _ => return Err(self.unexpected("a string in single quotes")),
        };
        self.skip();
        Ast::new(at, AstKind::Moment(moment, text))
    }

    fn reserved(&self, word: &str) -> Box<super::error::Placed> {
        if let Some(instead) = clock(word) {
            let problem = Problem::new(format!("{} is not supported", word.to_uppercase()));
            return problem.hint(format!("use {instead}")).at(self.offset());
        }
        if word == "select" || word == "exists" || word == "with" {
            let problem = Problem::new("a subquery must be enclosed in its own parentheses");
            let hint = "write (SELECT count(*) FROM table) or EXISTS (SELECT 1 FROM table)";
            return problem.hint(hint).at(self.offset());
        }
        self.no_value()
    }

    /// Parses a quoted or unquoted name.
    fn name(&mut self, at: usize) -> Parsed<Ast> {
        let Some(Token::Word(word)) = self.peek() else {
            return Err(self.unexpected("a name"));
        };
        let name = word.value.clone();
        self.skip();
        if self.in_rows && self.take(&Token::Period) {
            return self.qualified(at, &name);
        }
        if self.peek() == Some(&Token::Period) {
            let problem = Problem::new("qualified names are not allowed here");
            return Err(problem.hint("use the tag name without a prefix").at(at));
        }
        Ast::new(at, AstKind::Name(name))
    }

    fn quoted(&mut self, at: usize) -> Parsed<Ast> {
        let name = self.name(at)?;
        if self.peek() == Some(&Token::LParen) {
            return Err(Problem::new("function names must not be quoted").at(at));
        }
        Ok(name)
    }

    fn call(&mut self, at: usize, word: &str) -> Parsed<Ast> {
        if word == "cast" || word == "try_cast" || word == "convert" {
            let problem = Problem::new("casts are not supported");
            let hint = "compare with a literal of the tag's type";
            return Err(problem.hint(hint).at(at));
        }
        if is_reserved(word) {
            return Err(self.reserved(word));
        }
        let asks_about_rows = matches!(word, "sequence" | "funnel_step" | "path_step");
        if asks_about_rows && self.in_rows {
            let problem = Problem::new(format!(
                "{word}() cannot be used in an expression on a single row"
            ));
            return Err(problem.hint("move it outside the subquery").at(at));
        }
        self.skip();
        self.skip();
        self.in_rows |= asks_about_rows;
        self.in_funnel |= word == "funnel_step";
        let arguments = if word == "extract" {
            self.nested(at, Self::extract_arguments)?
        } else {
            self.nested(at, Self::arguments)?
        };
        self.in_rows &= !asks_about_rows;
        self.in_funnel &= !asks_about_rows;
        Ast::new(at, AstKind::Call(word.to_owned(), arguments))
    }

    /// Parses `part FROM value)` of an `extract` call into the arguments of `date_part`.
    fn extract_arguments(&mut self) -> Parsed<Vec<Ast>> {
        let at = self.offset();
        let part = match self.peek() {
            Some(Token::SingleQuotedString(text)) => Some(text.clone()),
            _ => self.word(),
        };
        let Some(part) = part.filter(|_| self.at_word_ahead(1, "from")) else {
            let problem = Problem::new("expected a date part followed by FROM");
            return Err(problem.hint("usage: extract(month FROM time)").at(at));
        };
        self.skip();
        self.skip();
        let value = self.disjunction()?;
        self.expect(&Token::RParen)?;
        Ok(vec![Ast::new(at, AstKind::Text(part))?, value])
    }

    fn arguments(&mut self) -> Parsed<Vec<Ast>> {
        let mut list = Vec::new();
        if self.take(&Token::RParen) {
            return Ok(list);
        }
        loop {
            list.push(self.argument()?);
            if !self.take(&Token::Comma) {
                break;
            }
        }
        self.expect(&Token::RParen)?;
        Ok(list)
    }

    /// `value` or `name => value`.
    fn argument(&mut self) -> Parsed<Ast> {
        let at = self.offset();
        let name = self
            .word()
            .filter(|_| self.peek_at(1) == Some(&Token::RArrow));
        let Some(name) = name else {
            return self.disjunction();
        };
        self.skip();
        self.skip();
        let value = self.disjunction()?;
        Ast::new(at, AstKind::Named(name, Box::new(value)))
    }

    fn case(&mut self, at: usize) -> Parsed<Ast> {
        let operand = match self.at_word("when") {
            true => None,
            false => Some(Box::new(self.disjunction()?)),
        };
        let mut branches = Vec::new();
        while self.take_word("when") {
            let condition = self.disjunction()?;
            self.expect_word("then")?;
            branches.push((condition, self.disjunction()?));
        }
        if branches.is_empty() {
            return Err(self.unexpected("WHEN"));
        }
        let otherwise = match self.take_word("else") {
            true => Some(Box::new(self.disjunction()?)),
            false => None,
        };
        self.expect_word("end")?;
        let kind = AstKind::Case {
            operand,
            branches,
            otherwise,
        };
        Ast::new(at, kind)
    }
}
