//! The normal forms of identifiers. A platform matches a hash only if it hashed the same bytes.

use md5::{Digest, Md5};

use crate::{FieldInfo, kinds::phone::mainland_mobile, settings::Settings};

/// The `id_type` setting of the Chinese platforms.
pub(super) const ID_TYPE: FieldInfo = FieldInfo::new("id_type", "What the address holds")
    .one_of(&["phone", "idfa", "imei", "oaid"])
    .required();

/// An identifier that the Chinese platforms match.
#[derive(Clone, Copy)]
pub(super) enum IdType {
    /// A mainland mobile number, as 11 digits.
    Phone,
    /// Apple's advertising ID, in upper case with hyphens.
    Idfa,
    /// A device's IMEI or MEID, in lower case.
    Imei,
    /// Android's advertising ID in China, as the device reports it.
    Oaid,
}

impl IdType {
    pub(super) fn of(settings: &Settings<'_>) -> Self {
        match settings.optional(ID_TYPE.name).as_deref() {
            Some("idfa") => Self::Idfa,
            Some("imei") => Self::Imei,
            Some("oaid") => Self::Oaid,
            _ => Self::Phone,
        }
    }

    pub(super) fn normalize(self, address: &str) -> Option<String> {
        let id = address.trim();
        let (normal, lengths) = match self {
            Self::Phone => return mainland_mobile(id),
            Self::Idfa => (id.to_ascii_uppercase(), 36..=36),
            Self::Imei => (id.to_ascii_lowercase(), 14..=15),
            Self::Oaid => (id.to_owned(), 8..=128),
        };
        let is_plain = id
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        // A device that limits tracking reports zeros.
        let is_zero = id.bytes().all(|byte| b"0-".contains(&byte));
        (is_plain && !is_zero && lengths.contains(&id.len())).then_some(normal)
    }
}

pub(super) fn md5_hex(bytes: &[u8]) -> String {
    hex::encode(Md5::digest(bytes))
}

/// An e-mail address, trimmed and in lower case.
pub(super) fn email(address: &str) -> Option<String> {
    let address = address.trim().to_lowercase();
    let (local, domain) = address.split_once('@')?;
    let valid = !local.is_empty() && domain.contains('.') && !address.contains(char::is_whitespace);
    valid.then_some(address)
}

/// A phone number as `+` and digits. A number without `+` or `00` needs `country_code`.
pub(super) fn international_phone(address: &str, country_code: Option<u64>) -> Option<String> {
    let number: String = address
        .trim()
        .chars()
        .filter(|c| !" -.()".contains(*c))
        .collect();
    let digits = match number
        .strip_prefix('+')
        .or_else(|| number.strip_prefix("00"))
    {
        Some(digits) => digits.trim_start_matches('0').to_owned(),
        None => format!("{}{}", country_code?, number.trim_start_matches('0')),
    };
    let valid = (7..=15).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
    valid.then(|| format!("+{digits}"))
}
