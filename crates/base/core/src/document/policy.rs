//! `policy:` documents: the rules that tags must follow, and which tags need approval to change.

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize};

use super::{
    fields::is_language,
    key_values::{Definition, Said},
};
use crate::{
    Message, ToMessage,
    diagnostic::Diagnostic,
    message,
    schema::{Name, TagDefinition, TagLevel, ValuePattern},
};

/// The rule name of violations by tags whose category is not in `categories`.
const CATEGORIES: &str = "categories";

/// The keys that a rule can require, besides `display.LANGUAGE`.
const FIELDS: [&str; 6] = [
    "owner",
    "description",
    "category",
    "display",
    "schedule",
    "tests",
];

/// Maximum number of rules. Their patterns are compiled for each change of definitions.
const RULES_MAX: usize = 200;

/// A validated policy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TagPolicy {
    /// Its name.
    #[serde(rename = "policy")]
    pub name: Name,
    /// The paths of the category tree. Empty: every category is allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    categories: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    rules: Vec<PolicyRule>,
}

/// Requirements for the tags that `levels`, `category` and `except` select.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PolicyRule {
    name: Name,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    levels: Vec<TagLevel>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    category: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    except: Vec<Name>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pattern: Option<String>,
    #[serde(skip)]
    compiled: Option<ValuePattern>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    require: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    may_read: Option<Vec<TagLevel>>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    approval: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    message: Option<String>,
}

/// One way in which a tag breaks a rule.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Violation {
    /// The tag.
    pub tag: Name,
    /// The name of the rule.
    pub rule: String,
    /// The policy key that is not met: `categories`, `pattern`, `require` or `may_read`.
    pub check: &'static str,
    /// Depending on `check`: the category, the pattern, the missing key or the tag that is read.
    pub value: String,
    /// The rule's own `message`.
    pub advice: Option<String>,
}

impl TagPolicy {
    /// Reads and validates a document.
    ///
    /// # Errors
    /// The first problem.
    pub fn from_json(json: &str) -> Result<Self, String> {
        // Decode via a `Value`, so that errors omit positions in the JSON, which are not the
        // file's.
        let policy = serde_json::from_str(json).and_then(serde_json::from_value);
        let mut policy: Self = policy.map_err(|error| error.to_string())?;
        if policy.rules.len() > RULES_MAX {
            return Err(format!("a policy may have at most {RULES_MAX} rules"));
        }
        let selected = policy
            .rules
            .iter()
            .filter_map(|rule| rule.category.as_ref());
        for path in policy.categories.iter().chain(selected) {
            if path
                .split('/')
                .any(|part| part.is_empty() || part != part.trim())
            {
                return Err(format!(
                    "`{path}` is not a category: write a path such as value/rfm"
                ));
            }
            if !policy.has_category(path) {
                return Err(format!(
                    "a rule selects `{path}`, which is not in `categories`"
                ));
            }
        }
        let mut names = BTreeSet::from([CATEGORIES.to_owned()]);
        for rule in &mut policy.rules {
            let name = rule.name.to_string();
            rule.compile()
                .map_err(|problem| format!("rule `{name}`: {problem}"))?;
            if !names.insert(name) {
                return Err(format!("the rule name `{}` is already in use", rule.name));
            }
        }
        Ok(policy)
    }

    /// The canonical form of the document.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// Whether any rule requires approval.
    pub fn has_approval_rules(&self) -> bool {
        self.rules.iter().any(|rule| rule.approval)
    }

    /// The first rule that requires approval for changes of a tag.
    pub fn approval_rule(&self, tag: &TagDefinition) -> Option<&Name> {
        let rule = self
            .rules
            .iter()
            .find(|rule| rule.approval && rule.selects(tag));
        rule.map(|rule| &rule.name)
    }

    /// How a tag breaks the policy. `inputs` are the tags that it reads, directly or through saved
    /// segments.
    pub fn violations(&self, tag: &TagDefinition, inputs: &[&TagDefinition]) -> Vec<Violation> {
        let violation = |rule: Option<&PolicyRule>, check, value: &str| Violation {
            tag: tag.name.clone(),
            rule: rule
                .map_or(CATEGORIES, |rule| rule.name.as_str())
                .to_owned(),
            check,
            value: value.to_owned(),
            advice: rule.and_then(|rule| rule.message.clone()),
        };
        let unlisted = tag.category.iter().filter(|path| !self.has_category(path));
        let mut found = Vec::from_iter(unlisted.map(|path| violation(None, CATEGORIES, path)));
        for rule in self.rules.iter().filter(|rule| rule.selects(tag)) {
            if let (Some(text), Some(pattern)) = (&rule.pattern, &rule.compiled)
                && !pattern.fits(tag.name.as_str())
            {
                found.push(violation(Some(rule), "pattern", text));
            }
            for field in rule.require.iter().filter(|field| !has_field(tag, field)) {
                found.push(violation(Some(rule), "require", field));
            }
            let Some(levels) = &rule.may_read else {
                continue;
            };
            for input in inputs {
                if input.name != tag.name && !levels.contains(&input.level) {
                    found.push(violation(Some(rule), "may_read", input.name.as_str()));
                }
            }
        }
        found
    }

    fn has_category(&self, path: &str) -> bool {
        self.categories.is_empty() || self.categories.iter().any(|listed| is_under(listed, path))
    }
}

impl PolicyRule {
    fn compile(&mut self) -> Result<(), String> {
        let compiled = self.pattern.as_deref().map(ValuePattern::new).transpose();
        self.compiled = compiled.map_err(|error| format!("`pattern`: {error}"))?;
        for field in &self.require {
            let language = field.strip_prefix("display.");
            if !FIELDS.contains(&field.as_str()) && !language.is_some_and(is_language) {
                let known = FIELDS.join(", ");
                return Err(format!(
                    "cannot require `{field}`: use {known} or display.LANGUAGE"
                ));
            }
        }
        let has_check =
            self.pattern.is_some() || !self.require.is_empty() || self.may_read.is_some();
        if has_check || self.approval {
            return Ok(());
        }
        Err("set at least one of `pattern`, `require`, `may_read` and `approval`".to_owned())
    }

    fn selects(&self, tag: &TagDefinition) -> bool {
        let path = tag.category.as_deref().unwrap_or_default();
        (self.levels.is_empty() || self.levels.contains(&tag.level))
            && self
                .category
                .as_ref()
                .is_none_or(|root| is_under(path, root))
            && !self.except.contains(&tag.name)
    }
}

/// Whether `path` is `root` or below it. Spaces and stray slashes in `path` make no difference.
fn is_under(path: &str, root: &str) -> bool {
    let mut parts = path
        .split('/')
        .map(str::trim)
        .filter(|part| !part.is_empty());
    root.split('/').all(|part| parts.next() == Some(part))
}

fn has_field(tag: &TagDefinition, field: &str) -> bool {
    let text = match field {
        "tests" => return !tag.tests.is_empty(),
        "schedule" => return tag.live || tag.schedule.is_some() || tag.refreshes_on_load(),
        "owner" => tag.owner.as_ref(),
        "description" => tag.description.as_ref(),
        "category" => tag.category.as_ref(),
        "display" => tag.display.values().next(),
        _ => field
            .strip_prefix("display.")
            .and_then(|code| tag.display.get(code)),
    };
    text.is_some_and(|text| !text.trim().is_empty())
}

impl Definition for TagPolicy {
    fn said(&self) -> Said {
        let rules = self
            .rules
            .iter()
            .filter_map(|rule| serde_json::to_string(rule).ok());
        let mut said = vec![
            (CATEGORIES, self.categories.join("\n")),
            ("rules", Vec::from_iter(rules).join("\n")),
        ];
        said.retain(|(_, text)| !text.is_empty());
        said
    }
}

impl Violation {
    fn problem(&self) -> Message {
        let value = &self.value;
        match self.check {
            "pattern" => message!("policy_pattern", "its name must match `{value}`", value),
            "require" => message!("policy_require", "`{value}` is required", value),
            "may_read" => message!(
                "policy_may_read",
                "it may not read tags of the level of `{value}`",
                value
            ),
            _ => message!(
                "policy_category",
                "`{value}` is not in the category tree",
                value
            ),
        }
    }

    /// The violation as a message ID and arguments, for translation.
    pub fn diagnostic(&self) -> Diagnostic {
        Diagnostic::new("policy_violation")
            .with("tag", &self.tag)
            .with("policy_rule", &self.rule)
            .with_message("problem", &self.problem())
            .with("check", self.check)
            .with("value", &self.value)
            .with_optional("advice", self.advice.as_ref())
    }
}

impl ToMessage for Violation {
    fn to_message(&self) -> Message {
        Message::new(self, self.diagnostic())
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (tag, rule) = (&self.tag, &self.rule);
        write!(
            f,
            "tag `{tag}` breaks policy rule `{rule}`: {}",
            self.problem()
        )?;
        self.advice
            .iter()
            .try_for_each(|advice| write!(f, " ({advice})"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Document, parse_documents, yaml_to_json};

    fn policy(keys: &str) -> Result<TagPolicy, String> {
        let json = yaml_to_json(&format!("{{policy: p, {keys}}}"), "p.yaml");
        TagPolicy::from_json(&json.expect("YAML"))
    }

    fn tag(keys: &str) -> TagDefinition {
        let text = format!("{{kind: int, sql: SELECT 1, {keys}}}");
        match parse_documents(&text, "t.yaml").expect("valid").pop() {
            Some(Document::Tag(tag)) => tag,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn each_rule_applies_to_the_tags_that_it_selects() {
        let keys = "categories: [value/rfm, values], rules: [\
            {name: prefix, levels: [business], except: [old], pattern: 'biz_.+'}, \
            {name: owned, category: value, require: [owner, display.zh], approval: true}, \
            {name: layers, levels: [base], may_read: []}]";
        let policy = policy(keys).expect("valid");
        assert_eq!(
            TagPolicy::from_json(&policy.to_json()).as_ref(),
            Ok(&policy)
        );
        let input = tag("tag: input");
        for (keys, expected) in [
            ("tag: biz_a, level: business, category: values", ""),
            ("tag: a_biz_a, level: business", "prefix biz_.+"),
            ("tag: old, level: business", ""),
            ("tag: a, category: val", "categories val"),
            ("tag: a, category: value, display: {zh: 甲}", "owned owner"),
            ("tag: a, category: value/rfm, owner: b", "owned display.zh"),
            ("tag: a, level: base", "layers input"),
            ("tag: input, level: base", ""),
        ] {
            let found = policy.violations(&tag(keys), &[&input]).into_iter();
            let found: String = found
                .map(|one| format!("{} {}", one.rule, one.value))
                .collect();
            assert_eq!(found, expected, "{keys}");
        }
        for (category, expected) in [("value/rfm", true), ("/value /x", true), ("values", false)] {
            let tag = tag(&format!("tag: a, category: '{category}'"));
            assert_eq!(policy.approval_rule(&tag).is_some(), expected, "{category}");
        }
    }

    #[test]
    fn a_mistake_in_a_policy_is_rejected_instead_of_disabling_a_rule() {
        for (keys, expected) in [
            ("rules: [{name: a, aproval: true}]", "aproval"),
            ("rules: [{name: a, levels: [busines]}]", "busines"),
            ("rules: [{name: a}]", "at least one"),
            ("rules: [{name: a, pattern: '('}]", "rule `a`: `pattern`"),
            ("rules: [{name: a, require: [ownr]}]", "ownr"),
            (
                "rules: [{name: a, pattern: a}, {name: a, pattern: b}]",
                "in use",
            ),
            ("categories: [a//b]", "not a category"),
            ("categories: [a], rules: [{name: r, category: b}]", "`b`"),
        ] {
            let problem = policy(keys).expect_err(keys);
            assert!(problem.contains(expected), "{problem}");
        }
    }
}
