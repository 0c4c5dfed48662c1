//! Row scopes of OIDC users: a segment expression into which the values of claims are inserted.

use serde_json::Value;
use tagma_core::segment::{Literal, Scalar, parse, print, print_scalar};

use super::claims::Claims;
use crate::error::AuthError;

/// Maximum number of values of one claim.
const VALUES_MAX: usize = 1_000;

/// Ends a placeholder whose values are integers. Providers often send numbers as strings, and the
/// segment language has no casts.
const INT_SUFFIX: &str = "|int";

/// A row scope such as `store IN ({stores})`, where `{stores}` stands for that claim's values as
/// strings, and `{stores|int}` for them as integers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScopeTemplate {
    /// Expression text and placeholders in turn, starting with text.
    parts: Vec<String>,
}

impl ScopeTemplate {
    /// Parses a template.
    ///
    /// # Errors
    /// `BadInput` if it is not a segment expression with each claim in the place of a value.
    pub fn parse(text: &str) -> Result<Self, AuthError> {
        let invalid = |problem: &str| {
            AuthError::BadInput(format!(
                "invalid row scope `{text}`: {problem}; write a segment expression with each \
                 claim in braces and without quotes, such as `store IN ({{stores}})`"
            ))
        };
        let (mut parts, mut rest) = (Vec::new(), text);
        while let Some((before, after)) = rest.split_once('{') {
            let closed = after.split_once('}').filter(|(name, _)| !name.is_empty());
            let (name, after) = closed.ok_or_else(|| invalid("`{` must start a claim's name"))?;
            parts.extend([before.to_owned(), name.to_owned()]);
            rest = after;
        }
        parts.push(rest.to_owned());
        let template = Self { parts };
        // Inside quotes or a comment, a claim could change the expression. A probe survives
        // parsing only where it is read as one plain string.
        let probes = template.claims().enumerate();
        let probes = Vec::from_iter(probes.map(|(n, _)| literal(format!("value's \\\\{n}"))));
        let probed = parse(&template.join(&probes));
        let printed = print(&probed.map_err(|error| invalid(&error.to_string()))?);
        // Adjacent literals are read as one.
        let is_adjacent = ["}{", "'{", "}'"].iter().any(|pair| text.contains(pair));
        if is_adjacent || !probes.iter().all(|probe| printed.contains(probe)) {
            return Err(invalid("a claim is not in the place of a value"));
        }
        Ok(template)
    }

    /// The names of the claims that it reads.
    pub(super) fn claims(&self) -> impl Iterator<Item = &str> {
        self.placeholders().map(|text| split_type(text).0)
    }

    fn placeholders(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().skip(1).step_by(2).map(String::as_str)
    }

    /// The template as it was written.
    pub(super) fn text(&self) -> String {
        let names = self.placeholders().map(|name| format!("{{{name}}}"));
        self.join(&Vec::from_iter(names))
    }

    /// The row scope of the user who has `claims`, as canonical text.
    pub(super) fn render(&self, claims: &Claims<'_>) -> Result<String, AuthError> {
        let mut lists = Vec::new();
        for (name, is_int) in self.placeholders().map(split_type) {
            lists.push(literals(claims.values(name), is_int).ok_or_else(|| {
                let kind = if is_int {
                    "non-negative integers"
                } else {
                    "non-empty strings"
                };
                let rule = format!("the claim `{name}` must have 1 to {VALUES_MAX} {kind}");
                AuthError::NoRowScope(rule)
            })?);
        }
        // The parser's message would quote the claims.
        let expr = parse(&self.join(&lists)).map_err(|_| {
            let rule = "a claim is too long, or has several values where the scope takes one";
            AuthError::NoRowScope(rule.to_owned())
        })?;
        Ok(print(&expr))
    }

    /// The expression, with one of `values` for each claim.
    fn join(&self, values: &[String]) -> String {
        let mut values = values.iter().map(String::as_str);
        let texts = self.parts.iter().step_by(2);
        let pairs = texts.flat_map(|text| [text.as_str(), values.next().unwrap_or_default()]);
        pairs.collect()
    }
}

/// A placeholder's claim, and whether its values are integers.
fn split_type(placeholder: &str) -> (&str, bool) {
    let name = placeholder.strip_suffix(INT_SUFFIX);
    (name.unwrap_or(placeholder), name.is_some())
}

fn literal(text: String) -> String {
    print_scalar(&Scalar::Literal(Literal::Text(text)))
}

/// Sorted, so that a provider that reorders a list does not change the scope.
fn literals(values: &[Value], is_int: bool) -> Option<String> {
    if !(1..=VALUES_MAX).contains(&values.len()) {
        return None;
    }
    let literals = values.iter().map(|value| {
        let text = match value {
            Value::String(text) if !text.is_empty() => text.clone(),
            Value::Number(number) => number.to_string(),
            _ => return None,
        };
        if is_int {
            // After a minus sign, a negative number would start a comment.
            text.parse::<u64>().ok().map(|number| number.to_string())
        } else {
            Some(literal(text))
        }
    });
    let mut literals = literals.collect::<Option<Vec<_>>>()?;
    literals.sort();
    literals.dedup();
    Some(literals.join(", "))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn render(template: &str, claims: &Value) -> Result<String, AuthError> {
        let template = ScopeTemplate::parse(template).expect("a valid template");
        template.render(&Claims::new(claims, &Value::Null))
    }

    #[test]
    fn claims_become_values_and_never_syntax() {
        let stores = "store IN ({org.stores})";
        for (values, expected) in [
            (json!(["b", "a", "b"]), "store IN ('a', 'b')"),
            (json!([7, "上海"]), "store IN ('7', '上海')"),
            (json!(["x') OR ('1", "y"]), "store IN ('x'') OR (''1', 'y')"),
            (json!(["a\\", "b\\' --"]), "store IN ('a\\', 'b\\'' --')"),
        ] {
            let claims = json!({"org": {"stores": values}});
            assert_eq!(render(stores, &claims).as_deref(), Ok(expected));
        }
        let claims = json!({"https://acme.example/city": "{tier}", "tier": 2});
        let scope = render(
            "city={https://acme.example/city} AND tier<={tier|int}",
            &claims,
        );
        assert_eq!(scope.as_deref(), Ok("city = '{tier}' AND tier <= 2"));
        assert_eq!(render("vip", &json!({})).as_deref(), Ok("vip"));
    }

    #[test]
    fn a_missing_or_unusable_claim_gives_no_scope() {
        let many = Vec::from_iter(0..=VALUES_MAX);
        for value in json!([null, "", [], ["a", null], {"a": 1}, true, many])
            .as_array()
            .unwrap()
        {
            let result = render("store IN ({stores})", &json!({"stores": value}));
            assert!(matches!(result, Err(AuthError::NoRowScope(_))), "{value}");
        }
        for value in [json!(-1), json!(1.5), json!("1) OR store IN (2")] {
            let result = render("store IN ({stores|int})", &json!({"stores": value}));
            assert!(matches!(result, Err(AuthError::NoRowScope(_))), "{value}");
        }
        let several = render("store = {stores}", &json!({"stores": ["a", "b"]}));
        std::assert_matches!(several, Err(AuthError::NoRowScope(_)));
    }

    #[test]
    fn a_claim_is_allowed_only_in_the_place_of_a_value() {
        for template in [
            "",
            "store = '{store}'",
            "store = 'cn-{store}'",
            "store = E{store}",
            "store = \"{store}\"",
            "store = {a}{b}",
            "vip -- {store}",
            "vip /* {store} */",
            "segment({team})",
            "store = {store",
            "store = {}",
        ] {
            assert!(ScopeTemplate::parse(template).is_err(), "{template}");
        }
    }
}
