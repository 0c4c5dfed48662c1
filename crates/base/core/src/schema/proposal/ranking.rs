//! The priorities of a table's new identifier types, and which one is its member number.

use crate::schema::{IdentifierType, Name, Normalizer};

/// Name fragments that indicate a phone number or e-mail address. Underscores are ignored.
const CONTACTS: &str = "phone mobile mail 手机 电话 邮箱";
/// Name fragments that indicate a device or session, which several people can share.
const DEVICES: &str =
    "device cookie anonymous distinct visitor session idfa oaid imei 设备 访客 匿名";
/// Name fragments that indicate a platform account, of which one person can have several.
const ACCOUNTS: &str = "openid unionid externaluserid wechat 微信";
/// Name fragments that indicate a member number. Other numbers may be local to a cash register.
const MEMBERS: &str = "member customer user crm card 会员 客户 用户 卡";
/// Name fragments that indicate a card. A member can have several, so other numbers are preferred.
const CARDS: &str = "card 卡";

/// The default priority of a device type. It leaves stronger ones free for the types of later
/// tables.
const DEVICE_PRIORITY: u16 = 9;
/// The highest priority number that a document may have.
const PRIORITY_MAX: u16 = 1_000;

fn contains_any(name: &Name, parts: &str) -> bool {
    let flat = name.as_str().replace('_', "");
    parts.split(' ').any(|part| flat.contains(part))
}

/// What the values of an identifier type are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdentifierRole {
    /// A number that the business issues, or anything unknown.
    Number,
    /// An account on a platform.
    Account,
    /// A phone number or an e-mail address, or its digest.
    Contact,
    /// A device or a session.
    Device,
}

impl IdentifierRole {
    /// The role of a type with this name and, if it is known, this normalizer.
    pub fn of(name: &Name, normalizer: Option<Normalizer>) -> Self {
        use Normalizer::{Email, Md5, Phone, Sha256};
        if contains_any(name, DEVICES) {
            Self::Device
        } else if matches!(normalizer, Some(Phone | Email | Md5 | Sha256))
            || contains_any(name, CONTACTS)
        {
            Self::Contact
        } else if contains_any(name, ACCOUNTS) {
            Self::Account
        } else {
            Self::Number
        }
    }
}

/// What the ranking needs to know of an identifier type.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentifierOutline {
    /// Its name.
    pub name: Name,
    /// What its values are.
    pub role: IdentifierRole,
    /// Its stored or declared priority. `None`: the type is new, and the ranking assigns one.
    pub priority: Option<u16>,
}

impl From<&IdentifierType> for IdentifierOutline {
    fn from(stored: &IdentifierType) -> Self {
        Self {
            name: stored.name.clone(),
            role: IdentifierRole::of(&stored.name, Some(stored.normalize)),
            priority: Some(stored.priority),
        }
    }
}

/// The result of [`rank_identifiers`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentifierRanking {
    /// The table's types with their priorities: the member number first, and devices last.
    pub priorities: Vec<(Name, u16)>,
    /// The identifier type that most likely holds the member number.
    pub member_number: Option<Name>,
    /// Whether that type's name indicates a member number. Otherwise it was chosen for being first.
    pub is_named: bool,
    /// Whether the member number is a new type and outranks the identifiers that people share.
    /// Otherwise `unique` would drop it from a row, and keep the shared identifier.
    pub can_be_unique: bool,
}

/// Assigns priorities to the identifier types `of_table`, which are in the order of the table's
/// definition. `known` are all types that already have a priority.
///
/// A new type is weaker than the types before it, but never weaker than an existing type after it:
/// its values would then count against that type's sharing limit the wrong way round. A table
/// without a member number leaves priority 1 to that of a later table.
pub fn rank_identifiers(
    of_table: &[IdentifierOutline],
    known: &[IdentifierOutline],
) -> IdentifierRanking {
    let is_number = |one: &IdentifierOutline| one.role == IdentifierRole::Number;
    let is_named = |one: &IdentifierOutline| contains_any(&one.name, MEMBERS);
    let first = of_table
        .iter()
        .find(|one| one.role != IdentifierRole::Device);
    let numbers = of_table.iter().filter(|one| is_number(one));
    let candidates = numbers.filter(|one| is_named(one) || Some(*one) == first);
    let member = candidates.min_by_key(|one| {
        let is_card = contains_any(&one.name, CARDS);
        (!is_named(one), one.priority.is_none(), is_card)
    });
    let mut ordered = Vec::from_iter(of_table);
    ordered.sort_by_key(|one| (Some(*one) != member, one.role == IdentifierRole::Device));
    let mut weakest = u16::from(member.is_none());
    let mut priorities = Vec::new();
    for (position, one) in ordered.iter().enumerate() {
        let mut next = (weakest + 1).min(PRIORITY_MAX);
        if one.role == IdentifierRole::Device {
            next = next.max(DEVICE_PRIORITY);
        }
        let later = ordered[position..].iter().filter_map(|one| one.priority);
        let priority = one.priority.unwrap_or_else(|| later.fold(next, u16::min));
        weakest = weakest.max(priority);
        priorities.push((one.name.clone(), priority));
    }
    let mut strongest = known.iter().filter(|one| one.priority == Some(1));
    IdentifierRanking {
        priorities,
        member_number: member.map(|one| one.name.clone()),
        is_named: member.is_some_and(is_named),
        can_be_unique: member.is_some_and(|one| one.priority.is_none())
            && strongest.all(|one| is_number(one) && !of_table.contains(one)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses identifier types, written as `name` if they are new, or as `name:priority`.
    fn outlines(text: &str) -> Vec<IdentifierOutline> {
        let outline = |word: &str| {
            let (name, priority) = word.split_once(':').unwrap_or((word, ""));
            let name = Name::new(name).expect("a name");
            IdentifierOutline {
                role: IdentifierRole::of(&name, None),
                priority: priority.parse().ok(),
                name,
            }
        };
        text.split_whitespace().map(outline).collect()
    }

    #[test]
    fn the_member_number_is_the_strongest_and_a_device_the_weakest() {
        for (table, others, expected, is_unique) in [
            ("device phone member", "", "member:1 phone:2 device:9", true),
            (
                "openid 客户编号 phone",
                "",
                "客户编号:1 openid:2 phone:3",
                true,
            ),
            ("card_no member_id", "", "member_id:1 card_no:2", true),
            ("device_id email", "", "email:2 device_id:9", false),
            ("phone till_id", "", "phone:2 till_id:3", false),
            ("till_id member", "", "member:1 till_id:2", true),
            ("phone:2 member", "", "member:1 phone:2", true),
            (
                "email phone:5 openid",
                "",
                "email:2 phone:5 openid:6",
                false,
            ),
            ("member", "phone:1", "member:1", false),
            ("voucher member:1", "", "member:1 voucher:2", false),
        ] {
            let known = outlines(&format!("{table} {others}"));
            let ranking = rank_identifiers(&outlines(table), &known);
            let ranked = ranking.priorities.iter();
            let ranked = Vec::from_iter(ranked.map(|(name, rank)| format!("{name}:{rank}")));
            assert_eq!(ranked.join(" "), expected);
            assert_eq!(ranking.can_be_unique, is_unique, "{table}");
        }
    }
}
