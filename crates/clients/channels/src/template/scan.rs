//! One pass over the tokens of a template, before MiniJinja sees it.
//!
//! MiniJinja parses and compiles recursively, and its fuel does not cover lists that are built
//! lazily or share their items. This pass checks the limits that bound the recursion, inserts the
//! calls of [`guards`](super::guards), and finds the tags and the filters that are used. It takes
//! linear time and has no recursion, so it is safe for any text.

use std::{collections::BTreeMap, ops::Range};

use super::{
    formats,
    guards::{FACTOR, READ, READ_DEFINED},
    inputs::Source,
    labels::LABEL,
    lexer::{Kind, Token, plain_string, tokens},
    scopes::Scopes,
};

/// Operators, keywords and pairs of brackets in one `{{ }}` or `{% %}`. Each can add a level.
const MAX_OPERATORS: usize = 256;
/// Levels of brackets, and separately of blocks.
const MAX_DEPTH: usize = 32;
/// The `elif` branches around any position, each of which is a level for MiniJinja.
const MAX_BRANCHES: usize = 500;
/// Tokens in the parameters of a link. The bound keeps the look-ahead linear.
const MAX_LINK_TOKENS: usize = 256;

const UNSUBSCRIBE_URL: &str = "unsubscribe_url";
const KEYWORDS: [&str; 8] = ["and", "or", "not", "in", "is", "if", "else", "recursive"];
const CONSTANTS: [&str; 8] = [
    "true", "True", "false", "False", "none", "None", "loop", "self",
];

/// What a template uses, and the source to compile.
#[derive(Debug, Default)]
pub(super) struct Scan<'s> {
    /// The source with guards, and with ASCII aliases for names such as `姓名`.
    pub(super) rewritten: String,
    /// The variables of `rewritten` that the template does not define.
    pub(super) variables: BTreeMap<String, Variable>,
    pub(super) calls: Vec<Call<'s>>,
    pub(super) tokens: usize,
    /// The first limit that is exceeded, and the offset at which it is.
    pub(super) excess: Option<(usize, String)>,
}

/// A variable that the template does not define.
#[derive(Debug, Clone)]
pub(super) struct Variable {
    pub(super) source: Source,
    /// Only formatting filters read it, so it has its exact value as a string.
    pub(super) is_exact: bool,
    /// It is a property of an event that only `money` reads.
    pub(super) is_amount: bool,
    /// The argument of the `label` filter that directly follows a tag.
    pub(super) language: Option<String>,
}

/// The use of a filter, test, function or method.
#[derive(Debug)]
pub(super) struct Call<'s> {
    pub(super) kind: CallKind,
    pub(super) name: &'s str,
    pub(super) offset: usize,
    /// The position of its parentheses, if they contain only literals.
    pub(super) literal_arguments: Option<Range<usize>>,
}

/// How a name is called.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CallKind {
    Filter,
    Test,
    Function,
    /// The name is the URL of a `link()`.
    Link,
}

/// What the next name is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Expected {
    Statement,
    /// A variable that the statement assigns.
    Target,
    Operand,
    Operator,
    Attribute,
    Filter,
    Test,
}

/// An open bracket, or the outermost level of an expression.
#[derive(Default)]
struct Level {
    /// It encloses the arguments of a filter.
    is_arguments: bool,
    /// The right operand of `*` has not ended yet.
    is_in_factor: bool,
}

struct Scanner<'s, 't> {
    source: &'s str,
    tokens: &'t [Token<'s>],
    scan: Scan<'s>,
    /// Bytes of `source` that are in `scan.rewritten`.
    copied: usize,
    /// The tokens before this index are part of an input that has been replaced.
    replaced: usize,
    scopes: Scopes<'s>,
    /// The keyword of the current `{% %}`.
    statement: &'s str,
    /// Variables that the statement defines once their value is computed.
    targets: Vec<&'s str>,
    /// Whether the statement has had its `=`.
    has_value: bool,
    expected: Expected,
    levels: Vec<Level>,
    operators: usize,
}

/// Scans a template of any size, even one with syntax errors.
pub(super) fn scan(source: &str) -> Scan<'_> {
    let tokens = tokens(source);
    let mut scanner = Scanner {
        source,
        tokens: &tokens,
        scan: Scan::default(),
        copied: 0,
        replaced: 0,
        scopes: Scopes::default(),
        statement: "",
        targets: Vec::new(),
        has_value: false,
        expected: Expected::Operand,
        levels: Vec::new(),
        operators: 0,
    };
    for (index, token) in tokens.iter().enumerate() {
        match token.kind {
            _ if index < scanner.replaced => {}
            Kind::Start => scanner.start(token),
            Kind::End => scanner.end(token),
            Kind::Name => scanner.name(index),
            Kind::Literal => scanner.expected = Expected::Operator,
            Kind::Sign => scanner.sign(index),
        }
        scanner.check_limits(token);
    }
    scanner.insert(source.len(), "");
    scanner.scan.tokens = tokens.len();
    scanner.scan
}

/// MiniJinja accepts only ASCII names.
fn ascii_name(name: &str) -> String {
    if name.is_ascii() {
        name.to_owned()
    } else {
        format!("_utf8_{}", hex::encode(name))
    }
}

impl<'s> Scanner<'s, '_> {
    fn text(&self, index: usize) -> &'s str {
        self.tokens.get(index).map_or("", |token| token.text)
    }

    fn insert(&mut self, offset: usize, text: &str) {
        self.scan.rewritten += &self.source[self.copied..offset];
        self.scan.rewritten += text;
        self.copied = offset;
    }

    fn replace(&mut self, token: &Token<'_>, text: &str) {
        self.insert(token.offset, text);
        self.copied += token.text.len();
    }

    fn exceed(&mut self, token: &Token<'_>, problem: String) {
        self.scan.excess.get_or_insert((token.offset, problem));
    }

    fn check_limits(&mut self, token: &Token<'_>) {
        let problem = if self.scan.excess.is_some() {
            return;
        } else if self.operators > MAX_OPERATORS {
            format!("an expression can have at most {MAX_OPERATORS} operators")
        } else if self.levels.len() > 1 + MAX_DEPTH || self.scopes.depth() > MAX_DEPTH {
            format!("brackets and blocks can be nested at most {MAX_DEPTH} levels deep")
        } else if self.scopes.branches() > MAX_BRANCHES {
            format!("an `if` can have at most {MAX_BRANCHES} `elif` branches")
        } else {
            return;
        };
        self.exceed(token, problem);
    }

    fn start(&mut self, token: &Token<'_>) {
        (self.statement, self.has_value, self.operators) = ("", false, 0);
        self.levels = vec![Level::default()];
        self.expected = if token.text.starts_with("{%") {
            Expected::Statement
        } else {
            Expected::Operand
        };
    }

    fn end(&mut self, token: &Token<'_>) {
        self.end_factor(token);
        self.define_targets();
        if self.statement == "set" && !self.has_value {
            self.scopes.enter();
        }
    }

    fn define_targets(&mut self) {
        for name in self.targets.drain(..) {
            self.scopes.define(name);
        }
    }

    /// Guards the right operand of `*`, if one ends before `token`.
    fn end_factor(&mut self, token: &Token<'_>) {
        let level = self.levels.last_mut();
        if level.is_some_and(|level| std::mem::take(&mut level.is_in_factor)) {
            self.insert(token.offset, &format!("|{FACTOR} "));
        }
    }

    fn statement(&mut self, keyword: &'s str) -> Expected {
        self.statement = keyword;
        match keyword {
            "for" | "with" | "if" | "filter" | "autoescape" => self.scopes.enter(),
            "elif" | "else" => self.scopes.branch(keyword == "elif"),
            _ if keyword.starts_with("end") => self.scopes.leave(),
            _ => {}
        }
        match keyword {
            "for" | "with" | "set" => Expected::Target,
            "filter" => Expected::Filter,
            _ => Expected::Operand,
        }
    }

    /// The per-message value that starts at `index`, if one does, and the index of its last token.
    fn input(&self, index: usize) -> Option<(Source, usize)> {
        let argument = self.tokens.get(index + 2)?;
        let literal = plain_string(argument).filter(|_| self.text(index + 3) == ")");
        let is_property = argument.kind == Kind::Name && self.text(index + 3) != "(";
        match (self.text(index), self.text(index + 1)) {
            _ if self.expected != Expected::Operand => None,
            ("coupon", "(") => Some((Source::Coupon(literal?.to_lowercase()), index + 3)),
            ("link", "(") => Some((Source::Link(literal?.to_owned()), index + 3)),
            ("event", ".") if is_property && !self.scopes.is_local("event") => {
                Some((Source::Event(argument.text.to_lowercase()), index + 2))
            }
            _ => None,
        }
    }

    /// Replaces the tokens from `first` to `last` by a variable that stands for `source`.
    fn replace_input(&mut self, source: Source, first: usize, last: usize) {
        let (start, end, argument) = (
            self.tokens[first],
            self.tokens[last],
            self.tokens[first + 2],
        );
        let format = self.format(first, last).filter(|_| start.text == "event");
        let (filter, name) = (format.unwrap_or_default(), hex::encode(argument.text));
        let alias = format!("_{}_{filter}_{name}", start.text);
        let guard = if self.text(last + 1) == "[" {
            READ_DEFINED
        } else {
            READ
        };
        if let Source::Link(_) = source {
            self.scan.calls.push(Call {
                kind: CallKind::Link,
                name: plain_string(&argument).unwrap_or_default(),
                offset: start.offset,
                literal_arguments: None,
            });
        }
        self.insert(start.offset, &format!(" {guard}({alias})"));
        let variable = Variable {
            source,
            is_exact: format.is_some(),
            is_amount: format == Some("money"),
            language: None,
        };
        self.scan.variables.insert(alias, variable);
        (self.copied, self.replaced) = (end.offset + end.text.len(), last + 1);
        self.expected = Expected::Operator;
    }

    /// The URL of a `link('URL', NAME=VALUE, …)` that starts at `index`, if one does.
    fn link_with_parameters(&self, index: usize) -> Option<&'s str> {
        let texts = [0, 1, 3].map(|ahead| self.text(index + ahead));
        if self.expected != Expected::Operand || texts != ["link", "(", ","] {
            return None;
        }
        let is_named = |at: usize| self.text(at).is_ascii() && self.text(at + 1) == "=";
        let mut depth = 0;
        for at in (index + 3..self.tokens.len()).take(MAX_LINK_TOKENS) {
            match self.text(at) {
                ")" if depth == 0 => return plain_string(&self.tokens[index + 2]),
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" => depth -= 1,
                "," if depth == 0 && !is_named(at + 1) => return None,
                _ => {}
            }
        }
        None
    }

    /// Replaces `link('URL',` by the start of a call of a variable that stands for the URL.
    fn replace_link(&mut self, url: &'s str, index: usize) {
        let (start, comma) = (self.tokens[index], self.tokens[index + 3]);
        let alias = format!("_link_function_{}", hex::encode(url));
        self.scan.calls.push(Call {
            kind: CallKind::Link,
            name: url,
            offset: start.offset,
            literal_arguments: None,
        });
        self.insert(start.offset, &format!(" {alias}("));
        let variable = Variable {
            source: Source::LinkFunction(url.to_owned()),
            is_exact: false,
            is_amount: false,
            language: None,
        };
        self.scan.variables.insert(alias, variable);
        (self.copied, self.replaced) = (comma.offset + 1, index + 4);
        self.levels.push(Level::default());
        self.operators += 1;
    }

    fn name(&mut self, index: usize) {
        if let Some(url) = self.link_with_parameters(index) {
            return self.replace_link(url, index);
        }
        if let Some((source, last)) = self.input(index) {
            return self.replace_input(source, index, last);
        }
        let token = self.tokens[index];
        let (name, next) = (token.text, self.text(index + 1));
        let mut replacement = ascii_name(name);
        self.expected = match (self.expected, name) {
            (Expected::Statement, _) => self.statement(name),
            (Expected::Target, "in") if self.statement == "for" => Expected::Operand,
            (Expected::Target, _) => {
                // Such a variable could be read where it looks like the keyword, without a guard.
                if KEYWORDS.contains(&name) {
                    self.exceed(&token, format!("`{name}` cannot be the name of a variable"));
                }
                self.targets.push(name);
                Expected::Target
            }
            (Expected::Test, "not") => Expected::Test,
            (Expected::Test, _) => self.call(CallKind::Test, index),
            (Expected::Filter, _) => self.call(CallKind::Filter, index),
            (Expected::Operator, _) | (Expected::Operand, "not") if KEYWORDS.contains(&name) => {
                self.keyword(&token, next)
            }
            _ if next == "(" && !self.is_of_loop(index) => self.call(CallKind::Function, index),
            (Expected::Attribute, _) => Expected::Operator,
            // A name before `=` is that of an argument.
            _ if next == "=" || CONSTANTS.contains(&name) => Expected::Operator,
            _ => {
                let guard = if next == "[" { READ_DEFINED } else { READ };
                replacement = format!(" {guard}({})", self.variable(index));
                Expected::Operator
            }
        };
        self.replace(&token, &replacement);
    }

    /// Whether a name is `loop` or one of its methods, which are all that can be called.
    fn is_of_loop(&self, index: usize) -> bool {
        match (self.expected, self.text(index)) {
            (Expected::Attribute, "cycle" | "changed") => self.text(index - 2) == "loop",
            (Expected::Attribute, _) => false,
            (_, name) => name == "loop",
        }
    }

    fn keyword(&mut self, token: &Token<'_>, next: &str) -> Expected {
        self.end_factor(token);
        self.operators += 1;
        match (token.text, self.expected) {
            ("is", _) => return Expected::Test,
            ("not", Expected::Operator) if next == "in" => return Expected::Operator,
            ("if", _) if self.statement == "for" && self.levels.len() == 1 => self.define_targets(),
            _ => {}
        }
        Expected::Operand
    }

    /// Notes the variable at `index` if it is a tag, and returns its name in the new source.
    fn variable(&mut self, index: usize) -> String {
        let name = self.text(index);
        let is_exact = !self.scopes.may_be_local(name) && self.format(index, index).is_some();
        let is_labelled = !self.scopes.may_be_local(name)
            && [1, 2, 3].map(|ahead| self.text(index + ahead)) == ["|", LABEL, "("];
        let argument = self.tokens.get(index + 4).copied().filter(|_| is_labelled);
        let language = argument.as_ref().and_then(plain_string);
        let alias = match language {
            Some(language) => format!("_label_{}_{}", hex::encode(language), ascii_name(name)),
            None if is_exact => format!("_exact_{}", ascii_name(name)),
            None => ascii_name(name),
        };
        if !self.scopes.is_local(name) {
            let source = match name.to_lowercase() {
                name if name == UNSUBSCRIBE_URL => Source::UnsubscribeUrl,
                name => Source::Tag(name),
            };
            let variable = Variable {
                source,
                is_exact,
                is_amount: false,
                language: language.map(str::to_owned),
            };
            self.scan.variables.insert(alias.clone(), variable);
        }
        alias
    }

    /// The formatting filter to which the value from `first` to `last` goes, directly or through
    /// `default`.
    fn format(&self, first: usize, last: usize) -> Option<&'s str> {
        let filter = match [1, 2, 3].map(|ahead| self.text(last + ahead)) {
            ["|", "default" | "d", "("] => self.literals_end(last + 3).map(|end| end + 1),
            _ => Some(last + 1),
        };
        // A sign is applied before the filter, and needs a number.
        let bar = filter.filter(|&bar| self.text(first - 1) != "-" && self.text(bar) == "|")?;
        Some(self.text(bar + 1)).filter(|name| formats::FILTERS.contains(name))
    }

    /// The index of the `)` that matches the `(` at `open`, if only literals are between them.
    fn literals_end(&self, open: usize) -> Option<usize> {
        let is_literal = |&index: &usize| {
            self.tokens[index].kind == Kind::Literal
                || matches!(self.text(index), "," | "=" | "-")
                || self.text(index + 1) == "="
        };
        let end = (open + 1..self.tokens.len()).find(|index| !is_literal(index))?;
        (self.text(open) == "(" && self.text(end) == ")").then_some(end)
    }

    fn call(&mut self, kind: CallKind, index: usize) -> Expected {
        let token = self.tokens[index];
        let end = self.literals_end(index + 1);
        self.scan.calls.push(Call {
            kind,
            name: token.text,
            offset: token.offset,
            literal_arguments: end
                .map(|end| self.tokens[index + 1].offset..self.tokens[end].offset + 1),
        });
        // These filters take the name of another filter or of a test.
        let (kind, argument) = match (kind, token.text, self.text(index + 1)) {
            (CallKind::Filter, "map", "(") => (CallKind::Filter, index + 2),
            (CallKind::Filter, "select" | "reject", "(") => (CallKind::Test, index + 2),
            (CallKind::Filter, "selectattr" | "rejectattr", "(") if self.text(index + 3) == "," => {
                (CallKind::Test, index + 4)
            }
            _ => return Expected::Operator,
        };
        let name = self.tokens.get(argument).and_then(plain_string);
        self.scan.calls.extend(name.map(|name| Call {
            kind,
            name,
            offset: token.offset,
            literal_arguments: None,
        }));
        Expected::Operator
    }

    fn sign(&mut self, index: usize) {
        let token = self.tokens[index];
        let is_target = self.expected == Expected::Target;
        let is_outermost = self.levels.len() == 1;
        self.operators += usize::from(!matches!(token.text, "," | ":" | "=" | ")" | "]" | "}"));
        self.expected = match token.text {
            "(" | "[" | "{" => {
                let before_name = self.text(index.wrapping_sub(2));
                let is_arguments = token.text == "(" && matches!(before_name, "|" | "filter");
                self.levels.push(Level {
                    is_arguments,
                    is_in_factor: false,
                });
                Expected::Operand
            }
            ")" | "]" | "}" => {
                self.end_factor(&token);
                // A filter can put its argument into its result any number of times.
                if self.levels.pop().is_some_and(|level| level.is_arguments) {
                    self.replace(&token, &format!("{}|{READ} ", token.text));
                }
                Expected::Operator
            }
            "." => Expected::Attribute,
            "|" => Expected::Filter,
            "-" if self.expected == Expected::Operand => Expected::Operand,
            "*" if !matches!(self.text(index - 1), "(" | ",") => {
                self.insert(token.offset, &format!("|{FACTOR} "));
                if let Some(level) = self.levels.last_mut() {
                    level.is_in_factor = true;
                }
                Expected::Operand
            }
            "," if is_outermost && self.statement == "with" => {
                self.end_factor(&token);
                self.define_targets();
                Expected::Target
            }
            _ => {
                self.end_factor(&token);
                self.has_value |= is_outermost && token.text == "=";
                Expected::Operand
            }
        };
        if is_target && !matches!(token.text, "=" | "|") {
            self.expected = Expected::Target;
        }
    }
}
