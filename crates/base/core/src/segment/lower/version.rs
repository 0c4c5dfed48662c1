//! Lowers calls of `previous` and `at_version`.

use super::{call::take, scalar::scalar};
use crate::segment::{
    parse::{Ast, Parsed, Problem},
    tree::{Literal, Scalar},
    version::VersionChoice,
};

const PREVIOUS: &str = "previous(tag [, versions back])";
const AT_VERSION: &str = "at_version(tag, version)";

pub(super) fn previous(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    if let [tag] = arguments {
        return versioned(PREVIOUS, tag, VersionChoice::Back(1));
    }
    let [tag, back] = take(at, PREVIOUS, arguments)?;
    versioned(PREVIOUS, tag, choice(back, VersionChoice::Back)?)
}

pub(super) fn at_version(at: usize, arguments: &[Ast]) -> Parsed<Scalar> {
    let [tag, number] = take(at, AT_VERSION, arguments)?;
    versioned(AT_VERSION, tag, choice(number, VersionChoice::Number)?)
}

fn choice(ast: &Ast, of: fn(u64) -> VersionChoice) -> Parsed<VersionChoice> {
    let Scalar::Literal(Literal::Int(number)) = scalar(ast)? else {
        return Err(Problem::new("expected a whole number").at(ast.at));
    };
    let choice = of(u64::try_from(number).unwrap_or(0));
    match choice.problem() {
        Some(problem) => Err(Problem::new(problem).at(ast.at)),
        None => Ok(choice),
    }
}

fn versioned(form: &str, tag: &Ast, choice: VersionChoice) -> Parsed<Scalar> {
    let Scalar::Tag(name) = scalar(tag)? else {
        let problem = Problem::new("expected a tag name without single quotes");
        return Err(problem.hint(format!("usage: {form}")).at(tag.at));
    };
    Ok(Scalar::VersionedTag(name, choice))
}
