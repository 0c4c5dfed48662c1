//! How identifier types that are made with a table compare their values.
//!
//! That stays for as long as a type is there, since only digests of normal values are kept.

use std::str::FromStr;

use tagma_core::{
    message,
    schema::{GUEST_NAMES, Name, Normalizer},
};
use tagma_proto::pb::catalog::v1::IdentifierType;

use crate::{LoadError, LoadOptions};

/// A type and what makes two of its texts the same: `--normalize TYPE=RULE[:REGION]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Normalization {
    /// The identifier type.
    pub identifier: Name,
    /// What becomes of its texts.
    pub normalizer: Normalizer,
    /// Of phone numbers without a country code.
    pub region: Option<String>,
}

impl FromStr for Normalization {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (identifier, rule) = text.split_once('=').ok_or("expected TYPE=RULE")?;
        let (rule, region) = match rule.split_once(':') {
            Some((rule, region)) => (rule, Some(region.to_uppercase())),
            None => (rule, None),
        };
        let mut known = Normalizer::ALL.into_iter();
        let normalizer = known.find(|known| known.name() == rule.trim());
        let normalizer = normalizer.ok_or_else(|| {
            format!(
                "unknown rule `{rule}`: use phone:REGION, email, md5, sha256, lower, upper, trim \
                 or none"
            )
        })?;
        if region.is_some() && normalizer != Normalizer::Phone {
            return Err("a region applies only to phone numbers".to_owned());
        }
        Ok(Self {
            identifier: Name::new(identifier.trim()).map_err(|error| error.to_string())?,
            normalizer,
            region,
        })
    }
}

/// The keys of a document that make a type so.
pub(crate) fn keys(options: &LoadOptions, identifier: &Name) -> String {
    let mut keys = match find(options, identifier) {
        None => "normalize: trim\n".to_owned(),
        Some(comparison) => {
            let region = comparison.region.as_ref();
            let region = region.map(|region| format!("region: \"{region}\"\n"));
            let rule = comparison.normalizer.name();
            format!("normalize: \"{rule}\"\n{}", region.unwrap_or_default())
        }
    };
    if options.unique.as_ref() == Some(identifier) {
        keys.push_str("unique: true\n");
    }
    if options.devices.contains(identifier) {
        keys.push_str("sharing_limit: 1\n");
    }
    let is_plain = find(options, identifier).is_none_or(|one| one.normalizer == Normalizer::Trim);
    if is_plain {
        keys += &format!("blocked: {}\n", serde_json::json!(GUEST_NAMES));
    }
    keys
}

/// Checks that the flags speak of identifiers of the files, and agree with types that exist.
///
/// # Errors
/// The first that does not.
pub(crate) fn check(options: &LoadOptions, known: &[IdentifierType]) -> Result<(), LoadError> {
    for comparison in &options.comparisons {
        let name = &comparison.identifier;
        if !options.ids.iter().any(|id| id.identifier == *name) {
            let message =
                format!("--normalize refers to identifier type `{name}`, which no --id specifies");
            return Err(LoadError::Options(message.into()));
        }
        let Some(known) = known.iter().find(|known| known.name == name.as_str()) else {
            continue;
        };
        let region = comparison.region.as_deref().unwrap_or_default();
        let is_same = known.normalize == comparison.normalizer.name()
            && known.region.eq_ignore_ascii_case(region);
        if !is_same {
            return Err(LoadError::Options(message!(
                "normalization_differs",
                "identifier type `{name}` already exists with the rule `{normalizer}`, which \
                 --normalize cannot change: omit --normalize, or use a different type name",
                name,
                normalizer = [known.normalize.as_str(), known.region.as_str()]
                    .join(":")
                    .trim_end_matches(':')
            )));
        }
    }
    Ok(())
}

/// The rule that the options give a type.
pub(crate) fn find<'o>(options: &'o LoadOptions, identifier: &Name) -> Option<&'o Normalization> {
    let mut comparisons = options.comparisons.iter();
    comparisons.find(|comparison| comparison.identifier == *identifier)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(comparisons: &[&str]) -> LoadOptions {
        let comparisons = comparisons.iter().map(|text| text.parse().expect("a rule"));
        LoadOptions {
            ids: vec!["phone=mobile".parse().expect("an id")],
            comparisons: comparisons.collect(),
            ..LoadOptions::new(Name::new("t").expect("a name"))
        }
    }

    #[test]
    fn rules_are_read_and_written_as_documents_have_them() {
        let phone = Name::new("phone").expect("a name");
        let keys = |rules: &[&str]| keys(&options(rules), &phone);
        assert!(keys(&[]).starts_with("normalize: trim\nblocked: "));
        let expected = "normalize: \"phone\"\nregion: \"CN\"\n";
        assert_eq!(keys(&["Phone=phone:cn"]), expected);
        assert_eq!(keys(&["phone=none"]), "normalize: \"none\"\n");
        for bad in ["", "phone", "phone=e164", "phone=trim:CN", "a b=trim"] {
            assert!(bad.parse::<Normalization>().is_err(), "{bad}");
        }
    }

    #[test]
    fn only_a_type_of_numbers_blocks_the_names_of_guests() {
        let member = Name::new("member").expect("a name");
        let phone = Name::new("phone").expect("a name");
        let options = options(&["phone=phone:CN"]);
        let proposed = keys(&options, &member);
        assert!(proposed.contains("\nblocked: [\"散客\","), "{proposed}");
        assert!(!keys(&options, &phone).contains("blocked"));
    }

    #[test]
    fn a_type_that_exists_keeps_its_rule() {
        let known = [IdentifierType {
            name: "phone".to_owned(),
            normalize: "phone".to_owned(),
            region: "CN".to_owned(),
            ..IdentifierType::default()
        }];
        assert!(check(&options(&["phone=phone:CN"]), &known).is_ok());
        assert!(check(&options(&["phone=trim"]), &[]).is_ok());
        let refused = |rules: &[&str]| {
            let error = check(&options(rules), &known).expect_err("refused");
            error.to_string()
        };
        let kept = refused(&["phone=trim"]);
        assert!(
            kept.contains("with the rule `phone:CN`, which --normalize cannot change"),
            "{kept}"
        );
        let unknown = refused(&["device=trim"]);
        assert!(
            unknown.contains("`device`, which no --id specifies"),
            "{unknown}"
        );
    }
}
