//! PostgreSQL's date patterns as strftime patterns, and its regular expressions as Tagma's.
//!
//! Tagma's own functions would read `yyyy-mm-dd` as Spark does, with `mm` as the minute.

use std::cmp::Reverse;

use regex_syntax::ast::parse::Parser;
use regex_syntax::ast::{Ast, RepetitionKind, RepetitionRange::Exactly};
use sqlparser::ast::Expr;

use crate::guard::syntax::{as_string, call, number, string, take};

/// The first field that matches is used. Numbers ignore case, and the prefix `FM` removes their
/// padding.
const NUMBERS: &str = "YYYY=Y YY=y IYYY=G IW=V ID=u Q=q MM=m DDD=j DD=d HH24=H HH12=I HH=I MI=M \
    SS=S MS=3f US=6f";
const NAMES: &str = "Month=B Mon=b Day=A Dy=a AM=p PM=p am=P pm=P";

/// Fields that `postgres_format` writes itself, because strftime lacks them or their padding.
const WRITTEN: &str = "Month MONTH month Mon MON mon Day DAY day Dy DY dy WW ww W w D d";

/// `None` if the pattern has a field that is not supported.
pub(super) fn strftime_pattern(pattern: &str, is_output: bool) -> Option<String> {
    let (mut translated, mut rest, mut is_quoted) = (String::new(), pattern, false);
    while let Some(next) = rest.chars().next() {
        let mut length = next.len_utf8();
        if next == '"' {
            is_quoted = !is_quoted;
        } else if next == '%' {
            translated.push_str("%%");
        } else if is_quoted || !next.is_ascii_alphabetic() {
            translated.push(next);
        } else {
            let is_unpadded = starts_with(rest, "FM");
            rest = &rest[if is_unpadded { 2 } else { 0 }..];
            let written = WRITTEN.split(' ').find(|name| rest.starts_with(name));
            if let Some(name) = written.filter(|_| is_output && !starts_with(rest, "DD")) {
                translated.extend([if is_unpadded { "%{-" } else { "%{" }, name, "}"]);
                rest = &rest[name.len()..];
                continue;
            }
            let (name, code) = field(rest)?;
            let has_padding = "dmjHIMSV".contains(code);
            translated.push_str(if is_unpadded && has_padding {
                "%-"
            } else {
                "%"
            });
            translated.push_str(code);
            length = name.len();
        }
        rest = &rest[length..];
    }
    translated.contains('%').then_some(translated)
}

fn starts_with(text: &str, name: &str) -> bool {
    let start = text.get(..name.len());
    start.is_some_and(|start| start.eq_ignore_ascii_case(name))
}

/// The field at the start of `text`, and its code in strftime.
fn field(text: &str) -> Option<(&'static str, &'static str)> {
    let fields = |table: &'static str| table.split(' ').filter_map(|own| own.split_once('='));
    // `SSSS` is the seconds since midnight, not `SS` twice.
    let is_number = |name: &str| starts_with(text, name) && !starts_with(text, "SSSS");
    fields(NAMES)
        .find(|(name, _)| text.starts_with(name))
        .or_else(|| fields(NUMBERS).find(|(name, _)| is_number(name)))
}

/// Rewrites a constant regular expression. In PostgreSQL, `\y` is a word boundary, `\b` is a
/// backspace, and `.` matches a line break.
pub(super) fn respell_regex(pattern: &mut Expr, is_multiline: bool) {
    let Some(text) = as_string(pattern) else {
        return;
    };
    let parts = text
        .split(r"\\")
        .map(|own| own.replace(r"\b", r"\x08").replace(r"\y", r"\b"));
    let flags = if text.contains('.') && !is_multiline {
        "(?s)"
    } else {
        ""
    };
    *pattern = string(format!("{flags}{}", Vec::from_iter(parts).join(r"\\")));
}

/// PostgreSQL takes the longest match, and Tagma the first alternative that matches. This puts
/// longer alternatives of a constant pattern first, and makes `text` fail if they still differ.
pub(super) fn check_matches(text: &mut Expr, pattern: &mut Expr, flags: &str) {
    let Some(mut regex) = as_string(pattern).and_then(|own| Parser::new().parse(own).ok()) else {
        return;
    };
    let Some(is_greedy) = sort_alternatives(&mut regex) else {
        return;
    };
    *pattern = string(regex.to_string());
    let modes = flags
        .matches(['i', 'm', 'x'])
        .map(|own| format!("(?{own})"));
    let regex = string(format!("{}{regex}", String::from_iter(modes)));
    let [all, shortest] = [flags.contains('g'), !is_greedy].map(|own| number(own.into()));
    *text = call("postgres_matched", vec![take(text), regex, all, shortest]);
}

/// Returns whether the first choice prefers a long match, which decides for the whole expression.
fn sort_alternatives(regex: &mut Ast) -> Option<bool> {
    match regex {
        Ast::Group(group) => sort_alternatives(&mut group.ast),
        Ast::Concat(all) => all
            .asts
            .iter_mut()
            .map(sort_alternatives)
            .fold(None, Option::or),
        Ast::Repetition(own) => {
            let inner = sort_alternatives(&mut own.ast);
            let is_fixed = matches!(own.op.kind, RepetitionKind::Range(Exactly(_)));
            if is_fixed { inner } else { Some(own.greedy) }
        }
        Ast::Alternation(all) => {
            // Groups and flags must keep their positions, and a repetition has no fixed length.
            let is_plain = |own: &Ast| !own.to_string().contains(['(', '*', '+', '?', '{']);
            if all.asts.iter().all(is_plain) {
                all.asts.sort_by_key(|own| {
                    Reverse(match own {
                        Ast::Concat(parts) => parts.asts.len(),
                        other => usize::from(!other.is_empty()),
                    })
                });
            }
            Some(true)
        }
        _ => None,
    }
}

/// Rewrites the constant replacement of `regexp_replace`, in which only `\` is special.
pub(super) fn respell_replacement(replacement: &mut Expr) {
    if let Some(text) = as_string(replacement) {
        let parts = text
            .split(r"\\")
            .map(|own| own.replace('$', "$$").replace(r"\&", "${0}"));
        // An unknown group is empty, and separates a backslash from a following digit.
        *replacement = string(Vec::from_iter(parts).join(r"\${none}"));
    }
}
