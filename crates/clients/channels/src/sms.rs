//! The text of an SMS as the recipient gets it, and the number of parts that are charged.

use serde_json::{Map, Value};

use crate::{Content, FieldInfo, KindInfo, Medium, settings::scalar};

const MAINLAND: &str = "mainland";

/// The setting that marks a generic channel as a gateway for SMS.
pub(crate) const SMS: FieldInfo = FieldInfo::new(
    "sms",
    "Set it if `text` is sent as an SMS: the rules by which its parts are counted",
)
.one_of(&["international", MAINLAND]);

/// The setting with the signature that such a gateway adds.
pub(crate) const SIGN_NAME: FieldInfo = FieldInfo::new(
    "sign_name",
    "The signature (签名) that the gateway adds to a mainland SMS",
);

/// The content field with the text of a template that the vendor keeps.
pub(crate) const TEMPLATE_TEXT: FieldInfo = FieldInfo::new(
    "template_text",
    "The approved template's text, with ${name} for each variable; for previews and costs only",
)
.escaped(crate::Escape::Text);

/// The characters of the GSM 03.38 default alphabet, apart from ASCII letters and digits.
const GSM_BASIC: &str = "@£$¥èéùìòÇ\nØø\rÅåΔ_ΦΓΛΩΠΨΣΘΞÆæßÉ !\"#¤%&'()*+,-./:;<=>?¡ÄÖÑÜ§¿äöñüà";
/// Its extension table, whose characters take two septets.
const GSM_EXTENDED: &str = "\u{c}^{}\\[~]|€";

/// The rules by which an SMS is split into parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SmsEncoding {
    /// 160 characters, or 153 in each of several parts.
    Gsm7,
    /// For a text with any other character: 70, or 67 in each of several parts.
    Ucs2,
    /// Mainland China: as `Ucs2` whatever the characters, and including the signature.
    Mainland,
}

impl SmsEncoding {
    /// The name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::Gsm7 => "gsm7",
            Self::Ucs2 => "ucs2",
            Self::Mainland => MAINLAND,
        }
    }

    /// The capacity of a single part, and that of each of several.
    fn capacities(self) -> (u32, u32) {
        match self {
            Self::Gsm7 => (160, 153),
            Self::Ucs2 | Self::Mainland => (70, 67),
        }
    }

    fn width(self, character: char) -> u32 {
        match self {
            Self::Gsm7 => 1 + u32::from(GSM_EXTENDED.contains(character)),
            Self::Ucs2 | Self::Mainland => character.len_utf16() as u32,
        }
    }
}

/// One text message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sms {
    /// The whole text, with the signature.
    pub text: String,
    /// The rules that apply to it.
    pub encoding: SmsEncoding,
    /// Its length in septets or UTF-16 code units.
    pub length: u32,
    /// The number of its parts, at least 1.
    pub parts: u32,
    /// The maximum length for this number of parts.
    pub capacity: u32,
}

fn has_vendor_templates(kind: &KindInfo) -> bool {
    kind.name == "aliyun_sms"
}

fn setting(settings: &Map<String, Value>, field: &FieldInfo) -> Option<String> {
    scalar(settings.get(field.name)?).filter(|text| !text.is_empty())
}

impl Sms {
    /// Whether the messages of a channel are SMS.
    pub fn is_sent_by(kind: &KindInfo, settings: &Map<String, Value>) -> bool {
        kind.medium == Medium::Sms || setting(settings, &SMS).is_some()
    }

    /// The SMS with this content. `None` if the channel sends none, or if only the vendor knows
    /// the text.
    pub fn of(kind: &KindInfo, settings: &Map<String, Value>, content: &Content) -> Option<Self> {
        let text = if has_vendor_templates(kind) {
            fill(content.get(TEMPLATE_TEXT.name)?, content)
        } else if kind.name == "tencent_sms" {
            fill(
                &content.get(TEMPLATE_TEXT.name)?.replace('{', "${"),
                content,
            )
        } else if kind.name != "twilio_sms" && setting(settings, &SMS)? == MAINLAND {
            content.get("text")?.to_owned()
        } else {
            return Some(Self::international(content.get("text")?.to_owned()));
        };
        let text = match setting(settings, &SIGN_NAME) {
            Some(name) => format!("【{}】{text}", name.trim_matches(['【', '】'])),
            None => text,
        };
        Some(Self::new(text, SmsEncoding::Mainland))
    }

    fn international(text: String) -> Self {
        let is_gsm = |one: char| {
            one.is_ascii_alphanumeric() || GSM_BASIC.contains(one) || GSM_EXTENDED.contains(one)
        };
        if text.chars().all(is_gsm) {
            Self::new(text, SmsEncoding::Gsm7)
        } else {
            Self::new(text, SmsEncoding::Ucs2)
        }
    }

    fn new(text: String, encoding: SmsEncoding) -> Self {
        let (single, each) = encoding.capacities();
        let (mut length, mut parts, mut used) = (0, 1, 0);
        // A character that takes two units is never divided between parts.
        for width in text.chars().map(|one| encoding.width(one)) {
            if used + width > each {
                (parts, used) = (parts + 1, 0);
            }
            (length, used) = (length + width, used + width);
        }
        let (parts, capacity) = if length <= single {
            (1, single)
        } else {
            (parts, parts * each)
        };
        Self {
            text,
            encoding,
            length,
            parts,
            capacity,
        }
    }
}

/// Replaces each `${name}` with the entry of `params`. One without an entry stays.
fn fill(template: &str, content: &Content) -> String {
    let mut pieces = template.split("${");
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let filled = piece.split_once('}').and_then(|(name, rest)| {
            let (_, value) = content.entries("params").find(|one| one.0 == name)?;
            Some([value, rest])
        });
        text.extend(filled.unwrap_or(["${", piece]));
    }
    text
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn sms(kind: &str, settings: &Value, content: &[(&str, &str)]) -> Option<Sms> {
        let content = Content::from_iter(content.iter().copied());
        let kind = crate::kind(kind).expect("a kind");
        Sms::of(kind, settings.as_object().expect("an object"), &content)
    }

    #[test]
    fn international_parts_follow_the_alphabet() {
        use SmsEncoding::{Gsm7, Ucs2};
        let a = |count: usize| "a".repeat(count);
        for (text, expected) in [
            (a(160), (Gsm7, 160, 1, 160)),
            (a(161), (Gsm7, 161, 2, 306)),
            (a(306), (Gsm7, 306, 2, 306)),
            (a(307), (Gsm7, 307, 3, 459)),
            (a(158) + "€", (Gsm7, 160, 1, 160)),
            (a(159) + "€", (Gsm7, 161, 2, 306)),
            (a(152) + "€" + &a(152), (Gsm7, 306, 3, 459)),
            ("Müller, é\n".to_owned(), (Gsm7, 10, 1, 160)),
            (a(69) + "’", (Ucs2, 70, 1, 70)),
            (a(70) + "`", (Ucs2, 71, 2, 134)),
            (a(69) + "😀", (Ucs2, 71, 2, 134)),
            (a(66) + "😀" + &a(66), (Ucs2, 134, 3, 201)),
        ] {
            let settings = json!({"sms": "international"});
            let one = sms("webhook", &settings, &[("text", &text)]).expect("an SMS");
            let found = (one.encoding, one.length, one.parts, one.capacity);
            assert_eq!(found, expected, "{text}");
        }
    }

    #[test]
    fn a_mainland_sms_includes_its_signature_and_has_no_short_alphabet() {
        let settings = json!({"sms": "mainland", "sign_name": "悦颜"});
        for (letters, parts) in [(66, 1), (67, 2), (130, 2), (131, 3)] {
            let text = "a".repeat(letters);
            let one = sms("sandbox", &settings, &[("text", &text)]).expect("an SMS");
            assert_eq!((one.length, one.parts), (letters as u32 + 4, parts));
        }
        assert_eq!(sms("sandbox", &json!({}), &[("text", "a")]), None);
    }

    #[test]
    fn a_vendors_template_is_filled_once() {
        let settings = json!({"sign_name": "悦颜"});
        let content = [
            ("params.name", "${code}"),
            ("params.code", "A1"),
            ("template_text", "${name}，券码${code}，${other} ${"),
        ];
        let one = sms("aliyun_sms", &settings, &content).expect("an SMS");
        assert_eq!(one.text, "【悦颜】${code}，券码A1，${other} ${");
        assert_eq!(sms("aliyun_sms", &settings, &content[..2]), None);
    }
}
