//! Digests, and the hashed forms of plain values. The expected digests are those of `md5sum` and
//! `sha256sum`.

use imbl::OrdMap;
use tagma_core::document::{Document, parse_documents};
use tagma_core::schema::{IdentifierType, Name};

use super::{Normalized, TypeRule};

const TYPES: &str = "
{identifier: phone, normalize: phone, region: CN, blocked: ['138 0013 8000']}
---
{identifier: a, normalize: md5, hash_of: phone, spelling: national,
 blocked: [48F869D443998C01EF20745DC1486D76]}
---
{identifier: b, normalize: md5, hash_of: phone, spelling: e164_digits}
---
{identifier: c, normalize: sha256, hash_of: phone, spelling: e164}
---
{identifier: email, normalize: email}
---
{identifier: email_md5, normalize: md5, hash_of: email}
---
{identifier: member, allowed: ['0']}
---
{identifier: member_md5, normalize: md5, hash_of: member}
---
{identifier: unlinked, normalize: md5}
";

fn rule(name: &str) -> TypeRule {
    let documents = parse_documents(TYPES, "test.yaml").expect("valid");
    let types = (1..)
        .zip(documents)
        .map(|(number, document)| match document {
            Document::Identifier(spec) => (spec.name.clone(), spec.into_type(number, 2)),
            _ => panic!("not an identifier type"),
        });
    let types: OrdMap<Name, IdentifierType> = types.collect();
    TypeRule::among(&types[name], &types).expect("a rule")
}

fn digests(name: &str, raw: &str) -> Vec<Option<String>> {
    let rule = rule(name);
    let Normalized::Value(value) = rule.normalize(raw) else {
        panic!("`{raw}` is not usable");
    };
    rule.forms().iter().map(|one| one.digest(&value)).collect()
}

fn is_blocked(name: &str, raw: &str) -> bool {
    matches!(rule(name).normalize(raw), Normalized::Blocked(_))
}

#[test]
fn each_form_hashes_its_spelling_of_the_normalized_value() {
    let expected = [
        "5def6bd8960d1a9d65be27780f67fc8c",
        "8e48e071d861ce909fc551130452ea76",
        "bf0aaba32de5cd162c4b90636f425dabd83d96d56d613d0f49f94f3f41c9a348",
    ];
    let expected = expected.map(|digest| Some(digest.to_owned()));
    assert_eq!(digests("phone", "139-1234-0001"), expected);
    let address = Some("b819529764880171ef71e2971dc77e47".to_owned());
    assert_eq!(digests("email", " Li@Example.com"), [address]);
}

#[test]
fn a_foreign_number_has_no_national_spelling() {
    let found = digests("phone", "+49 1512 3456789");
    assert_eq!(found[0], None);
    assert_eq!(
        found[1].as_deref(),
        Some("7a9dd80ca8eb7bf9a3967f7755cdda57")
    );
}

#[test]
fn a_digest_has_its_length_in_hexadecimal_digits_of_either_case() {
    let (rule, digest) = (rule("a"), "5def6bd8960d1a9d65be27780f67fc8c");
    let written = format!(" {}\u{200b}", digest.to_uppercase());
    assert_eq!(rule.normalize(&written), Normalized::Value(digest.into()));
    let (long, other) = (digest.repeat(2), digest.replace('5', "g"));
    for raw in ["13912340001", &digest[1..], &long, &other] {
        let normalized = rule.normalize(raw);
        assert!(matches!(normalized, Normalized::Invalid(_)), "{raw}");
    }
    assert_eq!(rule.normalize(" "), Normalized::Empty);
}

#[test]
fn a_value_is_blocked_in_all_forms() {
    // The digests of 13800138000, the empty string, `null` and 11111111111.
    for digest in [
        "7945bd83237335e5376ff44d62e4f0ae",
        "d41d8cd98f00b204e9800998ecf8427e",
        "37a6259cc0c1dae299a7866489dff0bd",
        "adbc91a43e988a3b5b745b8529a90b61",
    ] {
        assert!(is_blocked("a", digest), "{digest}");
    }
    // The digests of 8613800138000 and 8611111111111.
    assert!(is_blocked("b", "3188d9b70320caec2e668ab7ccc50a27"));
    assert!(is_blocked("b", "a17201e7befeb03952bd76040ae4a86c"));
    // The hashed form `a` lists the digest of this number as blocked.
    assert!(is_blocked("phone", "13912340002"));
    assert!(!is_blocked("phone", "13912340001"));
    assert!(is_blocked("unlinked", "d41d8cd98f00b204e9800998ecf8427e"));
}

#[test]
fn the_digest_of_a_usable_value_is_not_junk() {
    // The digests of 0 and 11111111111.
    assert!(!is_blocked(
        "member_md5",
        "cfcd208495d565ef66e7dff9f98764da"
    ));
    assert!(!is_blocked(
        "member_md5",
        "adbc91a43e988a3b5b745b8529a90b61"
    ));
    assert!(is_blocked("member_md5", "37a6259cc0c1dae299a7866489dff0bd"));
}
