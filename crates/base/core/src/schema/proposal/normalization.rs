//! The normalization of a new identifier type, which cannot change later.

use std::fmt;

use super::IdentifierRole;
use crate::{
    Message, message,
    schema::{Name, Normalizer, looks_sensitive},
};

/// A column counts as phone numbers or e-mail addresses if at least one in this many values is
/// valid. The other values may be masked.
const CONTACTS_ONE_IN: usize = 5;

/// Whether a value is a mobile number in China. A North American number with its country code
/// also has 11 digits and starts with 1.
pub fn is_chinese_mobile(value: &str) -> bool {
    let number = value.replace([' ', '-'], "");
    let local = number.strip_prefix("+86").or(number.strip_prefix("86"));
    let digits = local.unwrap_or(&number).as_bytes();
    digits.len() == 11
        && value.trim().split([' ', '-']).next() != Some("1")
        && matches!(digits, [b'1', b'3'..=b'9', ..])
        && digits.iter().all(u8::is_ascii_digit)
}

/// Whether a value can be a phone number of any region.
pub fn is_phone_number(value: &str) -> bool {
    let is_part = |letter: char| letter.is_ascii_digit() || "+ ().-".contains(letter);
    value.chars().all(is_part) && value.chars().filter(char::is_ascii_digit).count() >= 7
}

/// Whether a value can be an e-mail address.
pub fn is_email_address(value: &str) -> bool {
    let parts = value.split_once('@');
    !value.trim().contains(' ')
        && parts.is_some_and(|(user, host)| !user.is_empty() && host.contains('.'))
}

/// The region of the phone numbers in a cluster with this time zone. Empty: unknown.
pub fn region_of_zone(zone: &str) -> &'static str {
    if zone == "Asia/Shanghai" { "CN" } else { "" }
}

/// The proposed normalization of a new identifier type's values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProposedNormalization {
    /// The normalizer.
    pub normalizer: Normalizer,
    /// The region of phone numbers without a country code.
    pub region: Option<String>,
}

impl ProposedNormalization {
    /// Proposes the normalization for an identifier type with this name. `values` is a sample, and
    /// may be empty. `region` is the default for phone numbers without a country code, or empty if
    /// unknown.
    ///
    /// # Errors
    /// The type holds phone numbers whose region is unknown.
    pub fn of_type(name: &Name, values: &[&str], region: &str) -> Result<Self, Message> {
        let plain = |normalizer| Self {
            normalizer,
            region: None,
        };
        // Names such as `mailing_id` and `phone_model` do not indicate contact details.
        let is_contact = IdentifierRole::of(name, None) == IdentifierRole::Contact
            && looks_sensitive(name.as_str(), "");
        let is_email = name.as_str().contains("mail") || name.as_str().contains("邮箱");
        let fits = if is_email {
            is_email_address
        } else {
            is_phone_number
        };
        let contacts = Vec::from_iter(values.iter().copied().filter(|value| fits(value)));
        if !is_contact || contacts.len() * CONTACTS_ONE_IN < values.len() {
            return Ok(plain(Normalizer::Trim));
        }
        if is_email {
            return Ok(plain(Normalizer::Email));
        }
        Self::of_phones(&contacts, region).ok_or_else(|| {
            message!(
                "phone_region_required",
                "new identifier type `{name}` needs the country of its phone numbers, which \
                 cannot change later: add a flag such as `--normalize {name}=phone:GB` to the \
                 load, or `region: GB` to its document. The rule `trim` compares them as written",
                name
            )
        })
    }

    /// Proposes the normalization for phone numbers. `None` if they need `region`, and it is empty.
    pub fn of_phones(values: &[&str], region: &str) -> Option<Self> {
        let count = |test: fn(&str) -> bool| values.iter().filter(|value| test(value)).count();
        let region = if count(is_chinese_mobile) * 2 > values.len() {
            Some("CN".to_owned())
        } else if !region.is_empty() {
            Some(region.to_owned())
        } else if count(|value| value.starts_with('+')) * 5 >= values.len().max(1) * 4 {
            None
        } else {
            return None;
        };
        Some(Self {
            normalizer: Normalizer::Phone,
            region,
        })
    }
}

/// Prints it as in `--normalize`: `email`, or `phone:CN`.
impl fmt::Display for ProposedNormalization {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.normalizer.name())?;
        match &self.region {
            Some(region) => write!(f, ":{region}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_nominates_a_rule_and_the_values_decide() {
        let cases: [(&str, &[&str], &str, Option<&str>); 9] = [
            ("email", &[], "", Some("email")),
            ("email", &["5d41402abc4b2a76"], "", Some("trim")),
            ("mailing_id", &[], "", Some("trim")),
            ("member", &["19900001201"], "", Some("trim")),
            (
                "手机号",
                &["199 0000 1201", "199****1202"],
                "GB",
                Some("phone:CN"),
            ),
            ("phone", &["+44 20 7946 0958"], "", Some("phone")),
            ("phone", &["020 7946 0958"], "GB", Some("phone:GB")),
            ("phone", &["020 7946 0958"], "", None),
            ("phone", &[], "", None),
        ];
        for (name, values, region, expected) in cases {
            let name = Name::new(name).expect("a name");
            let proposed = ProposedNormalization::of_type(&name, values, region);
            let proposed = proposed.ok().map(|one| one.to_string());
            assert_eq!(proposed.as_deref(), expected, "{name} {values:?}");
        }
    }
}
