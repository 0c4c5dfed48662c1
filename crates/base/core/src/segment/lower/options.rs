//! Named function arguments, such as `n => 1000`.

use crate::segment::{
    nearest,
    parse::{Ast, AstKind, Parsed, Problem},
};

/// The named arguments of one call.
pub(super) struct Options<'a> {
    /// The byte offset of the call.
    pub(super) at: usize,
    pub(super) form: &'static str,
    given: Vec<(&'a str, &'a Ast)>,
}

impl<'a> Options<'a> {
    /// Collects the arguments, rejecting unknown and duplicate names.
    pub(super) fn read(
        at: usize,
        (form, known): (&'static str, &[&str]),
        arguments: &'a [Ast],
    ) -> Parsed<Self> {
        let mut given: Vec<(&str, &Ast)> = Vec::with_capacity(arguments.len());
        for argument in arguments {
            let problem = match &argument.kind {
                AstKind::Named(name, value) => {
                    let twice = given.iter().any(|(other, _)| other == name);
                    if !twice && known.contains(&name.as_str()) {
                        given.push((name, value));
                        continue;
                    }
                    let shown: String = name.chars().take(40).collect();
                    match (twice, nearest(name, known.iter().copied())) {
                        (true, _) => Problem::new(format!("duplicate argument `{shown}`")),
                        (_, near) => {
                            let problem = Problem::new(format!("unknown argument `{shown}`"));
                            let hint = near.map(|near| format!("did you mean `{near}`?"));
                            problem.hint(hint.unwrap_or_else(|| format!("usage: {form}")))
                        }
                    }
                }
                _ => Problem::new("expected a named argument (name => value)")
                    .hint(format!("usage: {form}")),
            };
            return Err(problem.at(argument.at));
        }
        Ok(Self { at, form, given })
    }

    pub(super) fn find(&self, wanted: &str) -> Option<&'a Ast> {
        let found = self.given.iter().find(|(name, _)| *name == wanted);
        found.map(|(_, value)| *value)
    }
}
