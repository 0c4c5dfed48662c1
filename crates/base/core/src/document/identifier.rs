//! `identifier:` documents.

use std::fmt;

use super::fields::Fields;
use crate::{
    limits::{IDENTIFIER_QUARANTINE_DEFAULT, REGEX_BYTES_MAX},
    schema::{
        BlockedPatterns, HashOf, IdentifierType, Name, Normalizer, PersonLimit, PhoneSpelling,
    },
};

/// The keys that a hashed form inherits from its plain type.
const INHERITED_KEYS: [&str; 7] = [
    "priority",
    "limit",
    "unique",
    "sharing_limit",
    "quarantine",
    "blocked_patterns",
    "allowed",
];

/// The maximum priority number. 1 is the strongest.
const PRIORITY_MAX: u32 = 1_000;

/// Maximum value of `quarantine`.
const QUARANTINE_MAX: u32 = 1_000_000;

/// The default sharing limit from normalizer version 2. It is above the size of a household, and
/// below the limit on people merged into one, which would otherwise stop a junk value first.
const SHARING_LIMIT_DEFAULT: u32 = 20;

/// Maximum value of `sharing_limit`.
const SHARING_LIMIT_MAX: u32 = 1_000_000;

/// The key `sharing_limit` of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SharingLimit {
    /// The key is absent: the default of the type's normalizer version applies.
    Default,
    /// `off`: there is no limit.
    Off,
    /// The maximum number of values of one stronger type that one value may link, at least 1.
    Values(u32),
}

/// An identifier type as declared in a document. The catalog assigns its number.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentifierSpec {
    /// Its name.
    pub name: Name,
    /// How values are normalised; `None`: as in the existing type, or as proposed for a new one.
    pub normalize: Option<Normalizer>,
    /// Default region of phone numbers, ISO 3166 alpha-2 in upper case.
    pub region: Option<String>,
    /// Its priority, where 1 is strongest; `None`: as in the existing type, or as proposed.
    pub priority: Option<u16>,
    /// Values that never identify a person, as written.
    pub blocked: Vec<String>,
    /// Regular expressions for whole normalized values that never identify a person.
    pub blocked_patterns: Vec<String>,
    /// The limit of values per person.
    pub limit: Option<PersonLimit>,
    /// Whether a person has at most one value, ever; `None`: as in the existing type, or proposed.
    pub unique: Option<bool>,
    /// The maximum number of merges that one value may cause.
    pub quarantine: u32,
    /// The normalizer version, if the document specifies one.
    pub normalize_version: Option<u16>,
    /// The maximum number of values of one stronger type that one value may link.
    pub sharing_limit: SharingLimit,
    /// Values that identify a person in this type although the built-in list blocks them, as
    /// written.
    pub allowed: Vec<String>,
    /// Set if this type is a hashed form: which type's values it hashes.
    pub hash_of: Option<HashOf>,
}

impl IdentifierSpec {
    /// The type that the catalog keeps; `default_version` applies if the document has no version.
    pub fn into_type(self, number: u16, default_version: u16) -> IdentifierType {
        let normalize_version = self.normalize_version.unwrap_or(default_version);
        let sharing_limit = match self.sharing_limit {
            SharingLimit::Default => (normalize_version > 1).then_some(SHARING_LIMIT_DEFAULT),
            SharingLimit::Off => None,
            SharingLimit::Values(values) => Some(values),
        };
        IdentifierType {
            number,
            name: self.name,
            normalize: self.normalize.unwrap_or(Normalizer::Trim),
            normalize_version,
            region: self.region,
            priority: self.priority.unwrap_or(1),
            blocked: self.blocked,
            blocked_patterns: self.blocked_patterns,
            limit: self.limit,
            unique: self.unique.unwrap_or(false),
            quarantine: self.quarantine,
            sharing_limit,
            allowed: self.allowed,
            hash_of: self.hash_of,
        }
    }
}

/// Prints a document, so that `parse(print(spec)) = spec`. Keys with default values are omitted.
impl fmt::Display for IdentifierSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "identifier: {}", quoted(self.name.as_str()))?;
        if let Some(normalize) = self.normalize {
            writeln!(f, "normalize: {}", normalize.name())?;
        }
        if let Some(version) = self.normalize_version {
            writeln!(f, "normalize_version: {version}")?;
        }
        if let Some(region) = &self.region {
            writeln!(f, "region: {}", quoted(region))?;
        }
        if let Some(priority) = self.priority {
            writeln!(f, "priority: {priority}")?;
        }
        if let Some(hash_of) = &self.hash_of {
            writeln!(f, "hash_of: {}", quoted(hash_of.identifier.as_str()))?;
            if let Some(spelling) = hash_of.spelling {
                writeln!(f, "spelling: {}", spelling.name())?;
            }
            if hash_of.confirmed {
                writeln!(f, "confirmed: true")?;
            }
        }
        if let Some(limit) = &self.limit {
            writeln!(f, "limit: {limit}")?;
        }
        if let Some(unique) = self.unique {
            writeln!(f, "unique: {unique}")?;
        }
        if self.quarantine != IDENTIFIER_QUARANTINE_DEFAULT {
            writeln!(f, "quarantine: {}", self.quarantine)?;
        }
        match self.sharing_limit {
            SharingLimit::Default => {}
            SharingLimit::Off => writeln!(f, "sharing_limit: off")?,
            SharingLimit::Values(values) => writeln!(f, "sharing_limit: {values}")?,
        }
        let lists = [
            ("blocked", &self.blocked),
            ("blocked_patterns", &self.blocked_patterns),
            ("allowed", &self.allowed),
        ];
        for (key, texts) in lists.into_iter().filter(|(_, texts)| !texts.is_empty()) {
            let texts: Vec<String> = texts.iter().map(|text| quoted(text)).collect();
            writeln!(f, "{key}: [{}]", texts.join(", "))?;
        }
        Ok(())
    }
}

/// The text as a JSON string, which is also a valid YAML string.
fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Reads the document. Errors are recorded in `fields`, and may make the result `None`.
pub(super) fn identifier(fields: &mut Fields<'_>) -> Option<IdentifierSpec> {
    let name = fields.required_name("identifier");
    let normalize = fields.choice("normalize", &Normalizer::ALL.map(|one| (one.name(), one)));
    let region = region(fields, normalize.unwrap_or(Normalizer::Phone));
    let normalize = normalize.or(region.as_ref().map(|_| Normalizer::Phone));
    let hash_of = hash_of(fields, normalize.unwrap_or(Normalizer::Trim));
    let priority = fields.count("priority", 1, PRIORITY_MAX);
    let blocked = fields.texts("blocked");
    let blocked_patterns = blocked_patterns(fields);
    let limit = fields.limit();
    let unique = unique(fields, limit);
    let quarantine = fields.count("quarantine", 1, QUARANTINE_MAX);
    let sharing_limit = sharing_limit(fields);
    let allowed = fields.texts("allowed");
    let newest = u32::from(IdentifierType::NEWEST_VERSION);
    let normalize_version = fields.count("normalize_version", 1, newest);
    Some(IdentifierSpec {
        name: name?,
        normalize,
        region,
        priority: priority.map(|priority| priority as u16),
        blocked,
        blocked_patterns,
        limit,
        unique,
        quarantine: quarantine.unwrap_or(IDENTIFIER_QUARANTINE_DEFAULT),
        normalize_version: normalize_version.map(|version| version as u16),
        sharing_limit,
        allowed,
        hash_of,
    })
}

fn hash_of(fields: &mut Fields<'_>, normalize: Normalizer) -> Option<HashOf> {
    let (is_hashed, spelling_line) = (fields.has("hash_of"), fields.line_of("spelling"));
    let spelling = fields.choice("spelling", &PhoneSpelling::ALL.map(|one| (one.name(), one)));
    if spelling.is_some() && !is_hashed {
        let hint = "set `hash_of` to the type of the phone numbers that are hashed";
        fields.fault(spelling_line, "`spelling` requires `hash_of`", hint);
    }
    let (confirmed, confirmed_line) = fields.flag("confirmed").unwrap_or_default();
    if confirmed && !is_hashed {
        let hint = "remove it: only a hashed form needs a confirmation";
        fields.fault(confirmed_line, "`confirmed` requires `hash_of`", hint);
    }
    let (identifier, line) = fields.optional_name("hash_of")?;
    if !normalize.is_digest() {
        let hint = "set `normalize: md5` or `normalize: sha256`";
        fields.fault(line, "`hash_of` applies only to digests", hint);
    }
    for key in INHERITED_KEYS {
        if fields.has(key) {
            let problem = format!("`{key}` cannot be combined with `hash_of`");
            let hint = format!("set it on `{identifier}`: a hashed form has the same rules");
            fields.fault(fields.line_of(key), problem, &hint);
        }
    }
    Some(HashOf {
        identifier,
        spelling,
        confirmed,
    })
}

fn sharing_limit(fields: &mut Fields<'_>) -> SharingLimit {
    let Some((text, line)) = fields.text("sharing_limit") else {
        return SharingLimit::Default;
    };
    match text.parse() {
        Ok(values @ 1..=SHARING_LIMIT_MAX) => SharingLimit::Values(values),
        // YAML 1.1 tools rewrite `off` as `false`.
        _ if text == "off" || text == "false" => SharingLimit::Off,
        _ => {
            let problem = format!("invalid value `{text}` for `sharing_limit`");
            let hint = format!("expected an integer from 1 to {SHARING_LIMIT_MAX}, or off");
            fields.fault(line, problem, &hint);
            SharingLimit::Default
        }
    }
}

fn unique(fields: &mut Fields<'_>, limit: Option<PersonLimit>) -> Option<bool> {
    let (unique, line) = fields.flag("unique")?;
    if unique && limit.is_some() {
        let hint = "remove `limit`: a unique identifier type already allows only one value per \
                    person, with no time window";
        fields.fault(line, "`unique: true` cannot be combined with `limit`", hint);
    }
    Some(unique)
}

fn blocked_patterns(fields: &mut Fields<'_>) -> Vec<String> {
    let (mut patterns, mut bytes) = (Vec::new(), 0);
    for (pattern, line) in fields.lines("blocked_patterns") {
        bytes += pattern.len();
        if bytes > REGEX_BYTES_MAX {
            let problem =
                format!("`blocked_patterns` can have at most {REGEX_BYTES_MAX} bytes in total");
            fields.fault(line, problem, "list single values under `blocked`");
            break;
        }
        if let Err(error) = BlockedPatterns::new(std::slice::from_ref(&pattern)) {
            let hint = "use a regular expression that matches the whole value, such as 'test.*'";
            fields.fault(line, error.to_string(), hint);
        }
        patterns.push(pattern);
    }
    patterns
}

fn region(fields: &mut Fields<'_>, normalize: Normalizer) -> Option<String> {
    let (text, line) = fields.text("region")?;
    if text.len() != 2 || !text.bytes().all(|b| b.is_ascii_alphabetic()) {
        fields.fault(
            line,
            format!("invalid value `{text}` for `region`"),
            "expected a two-letter country code, such as CN",
        );
        return None;
    }
    if normalize != Normalizer::Phone {
        fields.fault(
            line,
            "`region` applies only to phone numbers",
            "set `normalize: phone`",
        );
        return None;
    }
    Some(text.to_ascii_uppercase())
}
