//! How identifier types that are made with a table compare their values.
//!
//! That stays for as long as a type is there, since only digests of normal values are kept.

use std::str::FromStr;

use tagma_core::{
    message,
    schema::{GUEST_NAMES, Name, Normalizer, TableSchema},
};
use tagma_proto::pb::catalog::v1::IdentifierType;

use super::member_number::Types;
use crate::{LoadError, LoadOptions};

/// The highest priority number that a document may have.
const PRIORITY_MAX: u32 = 1_000;

/// Parts of names of types whose values are written in several ways, and what to make them with.
const WRITTEN_IN_WAYS: [(&str, &str); 6] = [
    ("phone", "phone:CN"),
    ("mobile", "phone:CN"),
    ("手机", "phone:CN"),
    ("电话", "phone:CN"),
    ("mail", "email"),
    ("邮箱", "email"),
];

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
    let is_plain = find(options, identifier).is_none_or(|one| one.normalizer == Normalizer::Trim);
    if options.proposes_unique && is_plain {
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

/// What people should know about a type that is made without a word on how it compares.
pub(crate) fn note(options: &LoadOptions, identifier: &Name) -> Option<String> {
    let mut ways = WRITTEN_IN_WAYS.into_iter();
    let (_, rule) = ways.find(|(part, _)| identifier.as_str().contains(part))?;
    find(options, identifier).is_none().then(|| {
        format!(
            "new identifier type `{identifier}` will always compare values as written; create it \
             with --normalize {identifier}={rule} to match different formats of the same value"
        )
    })
}

/// The priority of each of a table's identifier types, which are listed strongest first.
///
/// A new type is weaker than the types before it, but never weaker than an existing type after it:
/// its values would then count against that type's sharing limit the wrong way round. A proposal
/// without a member number leaves priority 1 to that of a later table.
pub(crate) fn priorities(
    options: &LoadOptions,
    table: &TableSchema,
    known: &[IdentifierType],
) -> Vec<u32> {
    let existing = |(name, _): &(Name, Name)| {
        let found = known.iter().find(|known| known.name == name.as_str());
        found.map(|known| known.priority)
    };
    let mut existing: Vec<Option<u32>> = table.identifiers.iter().map(existing).collect();
    let types = Types { options, known };
    if options.proposes_unique && types.member_number().is_none() {
        existing.insert(0, Some(1));
        return assign_priorities(&existing).split_off(1);
    }
    assign_priorities(&existing)
}

fn assign_priorities(existing: &[Option<u32>]) -> Vec<u32> {
    let mut priorities: Vec<u32> = Vec::new();
    for (position, priority) in existing.iter().enumerate() {
        let next = priorities.iter().max().map_or(1, |weakest| weakest + 1);
        let later = existing[position..].iter().flatten().copied();
        priorities.push(priority.unwrap_or_else(|| later.fold(next.min(PRIORITY_MAX), u32::min)));
    }
    priorities
}

/// A note for each new type that is listed before an existing one, but cannot be made stronger.
pub(crate) fn priority_notes(
    table: &TableSchema,
    known: &[IdentifierType],
    priorities: &[u32],
) -> Vec<String> {
    let names: Vec<&str> = table
        .identifiers
        .iter()
        .map(|(name, _)| name.as_str())
        .collect();
    let is_known = |name: &str| known.iter().any(|known| known.name == name);
    let notes = names.iter().enumerate().filter_map(|(position, name)| {
        let mut later = names.iter().zip(priorities).skip(position + 1);
        let (other, priority) = later
            .find(|(other, priority)| is_known(other) && **priority == priorities[position])?;
        (!is_known(name)).then(|| {
            format!(
                "new identifier type `{name}` has the same priority ({priority}) as `{other}`, so \
                 one `{other}` value can link any number of `{name}` values; to limit that, apply \
                 a document that gives `{other}` a higher priority number"
            )
        })
    });
    notes.collect()
}

/// Proposes `unique` for a table's strongest type, if it is new and weaker ones can merge it.
pub(crate) fn uniqueness_note(table: &TableSchema, known: &[IdentifierType]) -> Option<String> {
    let ((name, _), weaker) = table.identifiers.split_first()?;
    let (other, _) = weaker.last()?;
    let is_new = known.iter().all(|known| known.name != name.as_str());
    is_new.then(|| {
        format!(
            "different `{name}` values that share one `{other}` become one person; if a person has \
             only one `{name}`, add `unique: true` to that identifier type, and run `tagma \
             identity re-resolve`"
        )
    })
}

fn find<'o>(options: &'o LoadOptions, identifier: &Name) -> Option<&'o Normalization> {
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
        assert_eq!(keys(&[]), "normalize: trim\n");
        let expected = "normalize: \"phone\"\nregion: \"CN\"\n";
        assert_eq!(keys(&["Phone=phone:cn"]), expected);
        assert_eq!(keys(&["phone=none"]), "normalize: \"none\"\n");
        for bad in ["", "phone", "phone=e164", "phone=trim:CN", "a b=trim"] {
            assert!(bad.parse::<Normalization>().is_err(), "{bad}");
        }
    }

    #[test]
    fn only_a_proposed_type_of_numbers_blocks_the_names_of_guests() {
        let member = Name::new("member").expect("a name");
        let phone = Name::new("phone").expect("a name");
        let mut options = options(&["phone=phone:CN"]);
        assert_eq!(keys(&options, &member), "normalize: trim\n");
        options.proposes_unique = true;
        let proposed = keys(&options, &member);
        assert!(proposed.contains("\nblocked: [\"散客\","), "{proposed}");
        assert!(!keys(&options, &phone).contains("blocked"));
    }

    #[test]
    fn new_types_keep_their_order_relative_to_existing_ones() {
        assert_eq!(assign_priorities(&[None, None, None]), [1, 2, 3]);
        assert_eq!(assign_priorities(&[Some(3), None]), [3, 4]);
        assert_eq!(assign_priorities(&[None, None, Some(1)]), [1, 1, 1]);
        assert_eq!(assign_priorities(&[None, Some(5), None]), [1, 5, 6]);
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

    #[test]
    fn types_whose_values_have_several_spellings_are_told_of() {
        let name = |text: &str| Name::new(text).expect("a name");
        let told = note(&options(&[]), &name("phone")).expect("a note");
        assert!(told.contains("--normalize phone=phone:CN"), "{told}");
        assert_eq!(note(&options(&[]), &name("crm_id")), None);
        assert_eq!(note(&options(&["phone=trim"]), &name("phone")), None);
    }
}
