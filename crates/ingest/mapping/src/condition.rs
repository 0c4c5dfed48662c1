//! Rewrites segment expressions and row conditions.

use tagma_core::{
    business_event::columns::SOURCE,
    schema::{Name, TableSchema},
    segment::{ColumnRef, Scalar, parse, print_scalar, references},
};

use crate::{
    EVERY_ROW,
    inputs::Inputs,
    template::{has_column, is_event_column},
    tokens::{Token, TokenKind, compared_values, literal, print, tokenize, value_name},
};

impl<'a> Inputs<'a> {
    /// A segment expression, or a `funnel_step` or `path_step` call.
    pub(crate) fn expression(&mut self, text: &str) -> String {
        let parsed = parse(text).or_else(|_| parse(&format!("{text} IS NULL")));
        if let Ok(expr) = &parsed {
            for tag in expr.tags() {
                self.document("tag", tag.as_str());
            }
            for segment in references(expr) {
                self.document("segment", segment.as_str());
            }
        }
        self.row_condition(text, None)
    }

    /// A condition whose names are columns of `table`.
    pub(crate) fn row_condition(&mut self, text: &str, table: Option<&'a TableSchema>) -> String {
        let mut tokens = tokenize(text);
        self.rewrite_names(&mut tokens, table);
        print(&tokens)
    }

    /// The table that `tokens` name outside of parentheses.
    pub(crate) fn named_table(&self, tokens: &[Token]) -> Option<&'a TableSchema> {
        let mut words = tokens.iter().filter_map(Token::word);
        words.find_map(|word| self.template.table(word))
    }

    fn rewrite_names(&mut self, tokens: &mut Vec<Token>, outer: Option<&'a TableSchema>) {
        let scope = self.named_table(tokens).or(outer);
        let mut position = 0;
        while position < tokens.len() {
            if let TokenKind::Group(inner) = &mut tokens[position].kind {
                self.rewrite_names(inner, scope);
            } else if let Some(text) = self.replacement(tokens, position, scope) {
                tokens[position].kind = TokenKind::Other(text);
            }
            position += 1;
        }
    }

    /// The new text for the name at `position`. A comparison of events is replaced as a whole.
    fn replacement(
        &mut self,
        tokens: &mut Vec<Token>,
        position: usize,
        scope: Option<&TableSchema>,
    ) -> Option<String> {
        if let Some(table) = self.template.table(tokens[position].word()?) {
            return Some(printed_name(self.table_name(table)));
        }
        let name = value_name(tokens, position)?;
        let table = scope.filter(|table| has_column(table, name))?;
        let values = compared_values(&tokens[position + 1..]);
        if name == SOURCE
            && self.template.is_purchase(table)
            && let Some(sources) = &values
        {
            tokens.drain(position + 1..position + 3);
            return Some(format!(
                "{SOURCE} IN ({})",
                self.events(table, sources).join(", ")
            ));
        }
        let Some(values) = values.filter(|_| is_event_column(table, name)) else {
            return Some(printed_name(self.column(table, name)));
        };
        tokens.drain(position + 1..position + 3);
        let events = self.events(table, &values);
        let literals: Vec<String> = events.iter().map(|event| literal(event)).collect();
        Some(match literals.as_slice() {
            _ if self.is_every_row(table, &events) => "TRUE".to_owned(),
            [only] => format!("event = {only}"),
            all => format!("event IN ({})", all.join(", ")),
        })
    }

    /// Whether the counterparts `events` select all rows of the counterpart of `table`.
    pub(crate) fn is_every_row(&mut self, table: &TableSchema, events: &[&str]) -> bool {
        let target = self.table(table);
        events.contains(&EVERY_ROW) && target.is_some_and(|own| own.event.is_none())
    }
}

/// A name as the segment language writes it: quoted if it is a keyword.
fn printed_name(name: String) -> String {
    let column = |name| print_scalar(&Scalar::Column(ColumnRef { table: None, name }));
    Name::new(&name).map_or(name, column)
}
