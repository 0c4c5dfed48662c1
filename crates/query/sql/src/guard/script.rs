//! Reads a script of Hive or Spark as one query, which the guard then checks like any other. Its
//! views and tables become `WITH` queries, and its `INSERT` is reduced to its query.

use std::collections::{BTreeMap, BTreeSet};

use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    Cte, Ident, ObjectName, ObjectNamePart, ObjectType, Query, Statement, TableAlias,
    TableAliasColumnDef, TableFactor, Use, With,
};
use sqlparser::keywords::Keyword as K;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::dialect::{parse, parse_with};
use super::error::{Error, Place, not_a_query, place_of, refused, syntax};
use super::rewrite::limit_depth;
use super::views::{WithScopes, table_alias};
use super::walk::{Node, Step, walk_query};
use crate::session::SCHEMA;

const QUERY_STARTS: [K; 5] = [K::SELECT, K::WITH, K::FROM, K::VALUES, K::TABLE];
const BEFORE_NEW_TABLE: [K; 5] = [K::CREATE, K::REPLACE, K::TEMPORARY, K::TEMP, K::EXTERNAL];

#[derive(Default)]
struct Script {
    /// The database of the last `USE`, or empty.
    database: String,
    /// Its views and tables, each named `database$name`, which no table of Tagma can be.
    views: Vec<Cte>,
    /// The names of those that are not dropped.
    existing: BTreeSet<String>,
    /// The database in which it expects each of Tagma's tables.
    databases: BTreeMap<String, String>,
    result: Option<Box<Query>>,
}

/// The query that computes the result of a script.
pub(super) fn read(tokens: Vec<TokenWithSpan>) -> Result<Box<Query>, Error> {
    let tokens = parse_with(tokens, false, standard_tokens).map_err(syntax)?;
    let statements = tokens.split(|own| own.token == Token::SemiColon);
    let starts = Vec::from_iter(statements.filter_map(|own| Some(own.first()?.span)));
    let mut script = Script::default();
    for (statement, start) in parse(tokens).map_err(syntax)?.into_iter().zip(starts) {
        script.add(statement, start.into())?;
    }
    let mut query = script.result.ok_or(Error::Empty)?;
    if !script.views.is_empty() {
        let with = query.with.get_or_insert(With {
            with_token: AttachedToken::empty(),
            recursive: false,
            cte_tables: Vec::new(),
        });
        with.cte_tables.splice(..0, script.views);
    }
    Ok(query)
}

/// The tokens without the head of an `INSERT`, and with standard SQL in place of Hive's clauses.
fn standard_tokens(parser: &mut Parser) -> Result<Vec<TokenWithSpan>, ParserError> {
    let mut tokens: Vec<TokenWithSpan> = Vec::new();
    while parser.peek_token_ref().token != Token::EOF {
        let span = parser.peek_token_ref().span;
        let keyword = |word| TokenWithSpan::new(Token::make_keyword(word), span);
        let previous = tokens.last().map_or(&Token::SemiColon, |own| &own.token);
        // A window can start with DISTRIBUTE BY, and a query cannot.
        let is_opening = *previous == Token::LParen;
        if *previous == Token::SemiColon && parser.parse_keyword(K::CACHE) {
            // Skips LAZY.
            if !parser.peek_keyword(K::TABLE) {
                parser.advance_token();
            }
            tokens.push(keyword("CREATE"));
        } else if is_one_of(previous, &BEFORE_NEW_TABLE) && parser.peek_keyword(K::TABLE) {
            tokens.extend(table_head(parser)?);
        } else if is_opening && (is_by(parser, K::DISTRIBUTE) || is_by(parser, K::CLUSTER)) {
            tokens.extend(["PARTITION", "BY"].map(keyword));
        } else if is_by(parser, K::DISTRIBUTE) {
            parser.parse_comma_separated(Parser::parse_expr)?;
        } else if is_by(parser, K::SORT) || is_by(parser, K::CLUSTER) {
            tokens.extend(["ORDER", "BY"].map(keyword));
        } else if !is_opening
            && (parser.parse_keywords(&[K::INSERT, K::OVERWRITE])
                || parser.parse_keywords(&[K::INSERT, K::INTO]))
        {
            let _ = parser.parse_keyword(K::TABLE);
            parser.parse_object_name(false)?;
            if parser.parse_keyword(K::PARTITION) {
                parser.expect_token(&Token::LParen)?;
                parser.parse_comma_separated(Parser::parse_expr)?;
                parser.expect_token(&Token::RParen)?;
            }
        } else {
            tokens.push(parser.next_token());
        }
    }
    Ok(tokens)
}

/// The tokens of `TABLE name`. Skips how the table is stored, up to its query if it has one.
fn table_head(parser: &mut Parser) -> Result<Vec<TokenWithSpan>, ParserError> {
    let start = parser.index();
    parser.advance_token();
    let _ = parser.parse_keywords(&[K::IF, K::NOT, K::EXISTS]);
    parser.parse_object_name(false)?;
    let head = Vec::from_iter((start..parser.index()).map(|at| parser.token_at(at).clone()));
    while !matches!(parser.peek_token_ref().token, Token::SemiColon | Token::EOF) {
        let next = &parser.peek_nth_token_ref(1).token;
        let is_query = *next == Token::LParen || is_one_of(next, &QUERY_STARTS);
        if (is_query && parser.peek_keyword(K::AS)) || parser.peek_keyword(K::SELECT) {
            break;
        }
        parser.advance_token();
    }
    Ok(head)
}

fn is_one_of(token: &Token, keywords: &[K]) -> bool {
    matches!(token, Token::Word(word) if keywords.contains(&word.keyword))
}

/// Consumes `keyword BY`, if it comes next.
fn is_by(parser: &mut Parser, keyword: K) -> bool {
    parser.parse_keywords(&[keyword, K::BY])
}

impl Script {
    fn add(&mut self, statement: Statement, place: Place) -> Result<(), Error> {
        match statement {
            Statement::Query(_) if self.result.is_some() => {
                let instead = "a script has one result, so split it or use a temporary view";
                return Err(refused("a second query or INSERT", place, instead));
            }
            Statement::Query(query) => self.result = Some(self.resolved(query)?),
            Statement::CreateView(view) => {
                let columns = view.columns.into_iter().map(|column| column.name).collect();
                self.define(&view.name, view.temporary, columns, view.query)?;
            }
            Statement::CreateTable(table) if table.query.is_some() => {
                let query = table.query.expect("checked by the arm");
                self.define(&table.name, false, Vec::new(), query)?;
            }
            // Declares or caches a table that Tagma has, or the one that the script writes.
            Statement::CreateTable(table) if !table.temporary => {}
            Statement::Drop {
                object_type: ObjectType::Table | ObjectType::View,
                ref names,
                if_exists,
                ..
            } if if_exists || names.iter().all(|name| self.view_called(name).is_some()) => {
                let views = Vec::from_iter(names.iter().filter_map(|name| self.view_called(name)));
                self.existing.retain(|view| !views.contains(view));
            }
            Statement::Use(Use::Object(name)) => self.database = split(&name).1,
            Statement::UNCache { .. } | Statement::Analyze(_) | Statement::Msck(_) => {}
            other => {
                let instead = not_a_query(&other).to_string();
                return Err(refused("this statement", place, &instead));
            }
        }
        Ok(())
    }

    fn define(
        &mut self,
        name: &ObjectName,
        is_temporary_view: bool,
        columns: Vec<Ident>,
        query: Box<Query>,
    ) -> Result<(), Error> {
        let (prefix, table) = split(name);
        let database = prefix.or((!is_temporary_view).then(|| self.current_database()));
        let view = format!("{}${table}", database.unwrap_or_default());
        // Spark would also change the views that read the first definition.
        if self.views.iter().any(|own| own.alias.name.value == view) {
            let what = format!("a second definition of `{name}`");
            return Err(refused(what, place_of(name), "give it another name"));
        }
        let mut alias = table_alias(Ident::with_quote('"', &view));
        let columns = columns.into_iter().map(|name| TableAliasColumnDef {
            name,
            data_type: None,
        });
        alias.columns.extend(columns);
        let query = self.resolved(query)?;
        self.views.push(Cte {
            alias,
            query,
            from: None,
            materialized: None,
            closing_paren_token: AttachedToken::empty(),
        });
        self.existing.insert(view);
        Ok(())
    }

    fn current_database(&self) -> String {
        if self.database.is_empty() {
            return "default".to_owned();
        }
        self.database.clone()
    }

    /// The view of the script that `name` refers to at this point.
    fn view_called(&self, name: &ObjectName) -> Option<String> {
        let (prefix, table) = split(name);
        let databases = prefix.map_or(vec![String::new(), self.current_database()], |own| {
            vec![own]
        });
        let mut views = databases.iter().map(|own| format!("{own}${table}"));
        views.find(|view| self.existing.contains(view))
    }

    /// `query` with the name of a view of the script, or of a table of Tagma, for each table.
    fn resolved(&mut self, mut query: Box<Query>) -> Result<Box<Query>, Error> {
        limit_depth(&mut query)?;
        let mut scopes = WithScopes::default();
        walk_query(&mut query, &mut |step| {
            scopes.follow(&step);
            if let Step::Enter(Node::Table(TableFactor::Table { name, alias, .. })) = step
                && !scopes.defines(name)
            {
                self.resolve(name, alias)?;
            }
            Ok(())
        })?;
        Ok(query)
    }

    fn resolve(
        &mut self,
        name: &mut ObjectName,
        alias: &mut Option<TableAlias>,
    ) -> Result<(), Error> {
        let (prefix, table) = split(name);
        let database = prefix.as_ref().unwrap_or(&self.database);
        let Some(last) = name.0.last().and_then(ObjectNamePart::as_ident).cloned() else {
            return Ok(());
        };
        if let Some(view) = self.view_called(name) {
            *name = vec![Ident::with_quote_and_span('"', last.span, view)].into();
            alias.get_or_insert(table_alias(last));
        } else if !["", SCHEMA, "information_schema"].contains(&database.as_str()) {
            let first = self.databases.entry(table).or_insert(database.clone());
            if first != database {
                let what = format!("reading `{last}` from both `{first}` and `{database}`");
                let instead = "Tagma has one database, so load them under different names";
                return Err(refused(what, last.span, instead));
            }
            // With Tagma's schema, the name cannot refer to a `WITH` query.
            if prefix.is_some() {
                *name = vec![Ident::with_span(last.span, SCHEMA), last].into();
            }
        }
        Ok(())
    }
}

/// The database in `name`, if any, and its last part, in lowercase.
fn split(name: &ObjectName) -> (Option<String>, String) {
    let parts = name.0.iter().rev().filter_map(ObjectNamePart::as_ident);
    let mut parts = parts.map(|part| part.value.to_lowercase());
    let table = parts.next().unwrap_or_default();
    (parts.next().filter(|own| own != "global_temp"), table)
}
