//! The SQL dialect: the parser's generic one, with lambdas, `DIV` and tightly binding JSON arrows.

use std::any::TypeId;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use sqlparser::ast::{
    BinaryOperator, Expr, Ident, LambdaFunction, LambdaFunctionParameter, LambdaSyntax, ObjectName,
    OneOrManyWithParens, Statement,
};
use sqlparser::dialect::{Dialect, GenericDialect, PostgreSqlDialect, Precedence};
use sqlparser::keywords::Keyword;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, TokenWithSpan};

use super::syntax::{binary, call_at};

/// Functions whose second argument is a lambda. Anywhere else, `->` reads JSON.
const LAMBDA_FUNCTIONS: &str = "transform array_transform list_transform filter array_filter \
    list_filter any_match array_any_match list_any_match array_first list_first";

/// ClickHouse's functions, whose first argument is a lambda.
const LAMBDA_FIRST_FUNCTIONS: [&str; 3] = ["arraymap", "arrayfilter", "arrayexists"];

/// Above multiplication and below `::`, so that `j ->> 'a' = 'x'` compares the value.
const ARROW_PRECEDENCE: u8 = 45;

/// Levels of the parser's own recursion: a parenthesis takes a few of them.
const PARSER_DEPTH: usize = 512;

/// Calls from the parser to the dialect. A token takes about ten, unless the parser backtracks:
/// it reads the arguments of `CAST(` and the like again if they have an error, at every level.
const STEPS_MAX: usize = 1_000_000;

/// The default parses without a limit on its steps.
#[derive(Debug, Default)]
pub(super) struct TagmaDialect {
    steps_left: Cell<Option<usize>>,
    /// Whether operators and their precedences are PostgreSQL's.
    is_postgres: bool,
}

/// Unwinds out of the parser, which would catch an error and try its next alternative.
struct OutOfSteps;

/// Parses the SQL of a user within limits on depth and work.
pub(super) fn parse(tokens: Vec<TokenWithSpan>) -> Result<Vec<Statement>, ParserError> {
    parse_with(tokens, false, |parser| parser.parse_statements())
}

/// As [`parse`], for the dialect `postgres`.
pub(super) fn parse_postgres(tokens: Vec<TokenWithSpan>) -> Result<Vec<Statement>, ParserError> {
    parse_with(tokens, true, |parser| parser.parse_statements())
}

/// Calls `read` with a parser that has those limits.
pub(super) fn parse_with<T>(
    tokens: Vec<TokenWithSpan>,
    is_postgres: bool,
    read: fn(&mut Parser) -> Result<T, ParserError>,
) -> Result<T, ParserError> {
    let dialect = TagmaDialect {
        steps_left: Cell::new(Some(STEPS_MAX)),
        is_postgres,
    };
    let mut parser = Parser::new(&dialect)
        .with_recursion_limit(PARSER_DEPTH)
        .with_tokens_with_locations(tokens);
    match catch_unwind(AssertUnwindSafe(|| read(&mut parser))) {
        Ok(parsed) => parsed,
        Err(cause) if cause.is::<OutOfSteps>() => Err(ParserError::ParserError(
            "it takes too many steps: look for a syntax error in its innermost parentheses".into(),
        )),
        Err(cause) => resume_unwind(cause),
    }
}

impl TagmaDialect {
    fn step(&self) {
        match self.steps_left.get() {
            Some(0) => resume_unwind(Box::new(OutOfSteps)),
            left => self.steps_left.set(left.map(|left| left - 1)),
        }
    }
}

macro_rules! as_generic {
    ($($feature:ident)*) => {
        $(fn $feature(&self) -> bool {
            self.step();
            GenericDialect {}.$feature()
        })*
    };
}

impl Dialect for TagmaDialect {
    fn dialect(&self) -> TypeId {
        self.step();
        if self.is_postgres {
            TypeId::of::<PostgreSqlDialect>()
        } else {
            TypeId::of::<GenericDialect>()
        }
    }

    fn is_delimited_identifier_start(&self, ch: char) -> bool {
        GenericDialect {}.is_delimited_identifier_start(ch)
    }

    fn is_identifier_start(&self, ch: char) -> bool {
        GenericDialect {}.is_identifier_start(ch)
    }

    fn is_identifier_part(&self, ch: char) -> bool {
        GenericDialect {}.is_identifier_part(ch)
    }

    fn get_next_precedence(&self, parser: &Parser) -> Option<Result<u8, ParserError>> {
        let postgres = self.is_postgres.then_some(PostgreSqlDialect {});
        postgres?.get_next_precedence(parser)
    }

    fn prec_value(&self, precedence: Precedence) -> u8 {
        match precedence {
            _ if self.is_postgres => PostgreSqlDialect {}.prec_value(precedence),
            Precedence::PgOther => ARROW_PRECEDENCE,
            other => GenericDialect {}.prec_value(other),
        }
    }

    fn parse_prefix(&self, parser: &mut Parser) -> Option<Result<Expr, ParserError>> {
        self.step();
        let Token::Word(word) = &parser.peek_token_ref().token else {
            return None;
        };
        if parser.peek_nth_token_ref(1).token != Token::LParen {
            // The generic dialect reads this common column name as a function.
            let is_column = word.keyword == Keyword::USER;
            return is_column.then(|| parser.parse_identifier().map(Expr::Identifier));
        }
        let name = word.value.to_lowercase();
        if name == "array" && !self.is_postgres {
            // The generic dialect expects a subquery here.
            let name = parser
                .parse_identifier()
                .map(|name| ObjectName::from(vec![name]));
            return Some(name.and_then(|name| parser.parse_function(name)));
        }
        let is_first = LAMBDA_FIRST_FUNCTIONS.contains(&name.as_str());
        let has_lambda = is_first || LAMBDA_FUNCTIONS.split(' ').any(|known| known == name);
        has_lambda.then(|| lambda_call(parser, is_first))
    }

    fn parse_infix(
        &self,
        parser: &mut Parser,
        left: &Expr,
        precedence: u8,
    ) -> Option<Result<Expr, ParserError>> {
        // The parser would read all of `b AND c` as the operand in `a IS DISTINCT FROM b AND c`.
        use Keyword::{DISTINCT, FROM, IS, NOT};
        let is_distinct = parser.parse_keywords(&[IS, DISTINCT, FROM]);
        if is_distinct || parser.parse_keywords(&[IS, NOT, DISTINCT, FROM]) {
            let test = if is_distinct {
                Expr::IsDistinctFrom
            } else {
                Expr::IsNotDistinctFrom
            };
            let right = parser.parse_subexpr(precedence);
            return Some(right.map(|right| test(Box::new(left.clone()), Box::new(right))));
        }
        parser.parse_keyword(Keyword::DIV).then(|| {
            let right = parser.parse_subexpr(precedence)?;
            Ok(binary(left.clone(), BinaryOperator::MyIntegerDivide, right))
        })
    }

    as_generic! {
        supports_unicode_string_literal supports_partition_by_after_order_by
        supports_array_join_syntax supports_group_by_expr supports_group_by_with_modifier
        supports_left_associative_joins_without_parens supports_connect_by
        supports_match_recognize supports_pipe_operator supports_start_transaction_modifier
        supports_window_function_null_treatment_arg supports_dictionary_syntax
        supports_window_clause_named_window_reference supports_parenthesized_set_variables
        supports_select_wildcard_except support_map_literal_syntax allow_extract_custom
        allow_extract_single_quotes supports_extract_comma_syntax
        supports_create_view_comment_syntax supports_parens_around_table_factor
        supports_values_as_table_factor supports_create_index_with_clause
        supports_explain_with_utility_options supports_limit_comma supports_update_order_by
        supports_from_first_select supports_projection_trailing_commas
        supports_asc_desc_in_column_definition supports_try_convert
        supports_bitwise_shift_operators supports_comment_on supports_load_extension
        supports_named_fn_args_with_assignment_operator supports_struct_literal
        supports_empty_projections supports_nested_comments supports_multiline_comment_hints
        supports_user_host_grantee supports_string_escape_constant
        supports_array_typedef_with_brackets supports_match_against supports_set_names
        supports_comma_separated_set_assignments supports_filter_during_aggregation
        supports_select_wildcard_exclude supports_data_type_signed_suffix
        supports_interval_options supports_quote_delimited_string supports_select_wildcard_replace
        supports_select_wildcard_ilike supports_select_wildcard_rename supports_optimize_table
        supports_install supports_detach supports_prewhere supports_with_fill supports_limit_by
        supports_interpolate supports_settings supports_select_format
        supports_comment_optimizer_hint supports_constraint_keyword_without_name
        supports_key_column_option supports_comma_separated_trim supports_cte_without_as
        supports_select_item_multi_column_alias supports_xml_expressions
    }
}

fn lambda_call(parser: &mut Parser, is_first: bool) -> Result<Expr, ParserError> {
    let name = parser.parse_identifier()?;
    parser.expect_token(&Token::LParen)?;
    let first = if is_first {
        lambda(parser)?
    } else {
        parser.parse_expr()?
    };
    parser.expect_token(&Token::Comma)?;
    let second = if is_first {
        parser.parse_expr()?
    } else {
        lambda(parser)?
    };
    parser.expect_token(&Token::RParen)?;
    Ok(call_at(name, vec![first, second]))
}

fn lambda(parser: &mut Parser) -> Result<Expr, ParserError> {
    let name: Ident = parser.parse_identifier()?;
    parser.expect_token(&Token::Arrow)?;
    let data_type = None;
    Ok(Expr::Lambda(LambdaFunction {
        params: OneOrManyWithParens::One(LambdaFunctionParameter { name, data_type }),
        body: Box::new(parser.parse_expr()?),
        syntax: LambdaSyntax::Arrow,
    }))
}
