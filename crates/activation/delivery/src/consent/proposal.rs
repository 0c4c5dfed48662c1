//! Recognizes the columns that look like marketing consent, and their values that agree.

use tagma_core::{
    catalog::Catalog,
    outbound::{AGREED_WORDS, YES_WORDS},
    schema::{ColumnType, Name},
};

use super::{ConsentColumn, Medium};
use crate::Result;

const MEDIA: [(Medium, &str); 5] = [
    (Medium::Email, "email|emails|mail|edm|newsletter|邮件|邮箱"),
    (Medium::Sms, "sms|text|texts|phone|短信|手机"),
    (Medium::Call, "call|calls|phone|电话|外呼|手机"),
    (Medium::Wechat, "wechat|wecom|微信|企微|公众号|小程序"),
    (Medium::Push, "push|app推送"),
];
const MARKETING: &str = "marketing|promo|promos|promotion|promotions|promotional|offers|contact|\
    contacted|营销|推广|促销|广告|推送|触达|联系";
/// Facts about a consent other than its state, and consents to other things.
const UNRELATED: &str = "count|date|time|at|reason|source|level|url|cookie|cookies|tracking|\
    次数|时间|日期|原因|来源|退订单|退订金";
const OPT_OUT: &str = "unsub|unsubscribe|unsubscribed|optout|opt out|opted out|dnc|dnd|\
    no marketing|do not contact|do not email|do not mail|do not call|do not text|do not sms|\
    do not disturb|退订|取消订阅|免打扰|勿扰";
const OPT_IN: &str = "optin|opt in|opted in|contactable|marketable";
/// These count only as the whole name.
const OPT_IN_NAMES: &str = "consent|consented|has consent|consent given|consent status|subscribed|\
    is subscribed|newsletter|marketing|email marketing|sms marketing|订阅|是否订阅|订阅状态";
/// These two count only beside a word for marketing or for a medium.
const AGREES: &str = "consent|consented|accept|accepts|agree|agreed|allow|allows|allowed|\
    permission|subscribe|subscribed|subscriber|subscription|ok|can|receive|receives|\
    授权|同意|接受|接收|允许|许可|愿意|订阅|可联系|可触达|可营销";
const REFUSES: &str = "refuse|refuses|refused|declined|rejects|拒收|拒绝|禁止";
const NEGATED: &str = "not|no|never|未|不|撤回|取消";

const NO: &str = "false|no|n|f|0|否|不|不是|无";

/// What a column's name suggests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposal {
    /// What it covers.
    pub medium: Medium,
    /// Whether "yes" refuses, as in `unsubscribed`. A blank then agrees.
    pub is_opt_out: bool,
}

/// The words of a name or value in lower case, separated by one space.
fn words(text: &str) -> String {
    let mut spaced = String::new();
    for letter in text.chars() {
        if letter.is_uppercase() && spaced.ends_with(char::is_lowercase) {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphanumeric() {
            letter
        } else {
            ' '
        });
    }
    Vec::from_iter(spaced.split_whitespace())
        .join(" ")
        .to_lowercase()
}

/// The first entry of `list` in `label`. An English one must be whole words.
fn find(label: &str, list: &'static str) -> Option<&'static str> {
    let padded = format!(" {label} ");
    list.split('|').find(|word| {
        padded.contains(&format!(" {word} ")) || (!word.is_ascii() && label.contains(word))
    })
}

fn is_in(text: &str, list: &str) -> bool {
    list.split('|').any(|word| word == text)
}

impl Proposal {
    /// `None` unless a column of this name looks like consent.
    pub fn of(name: &str) -> Option<Self> {
        let label = words(name);
        let has = |list: &'static str| find(&label, list).is_some();
        let media = Vec::from_iter(MEDIA.into_iter().filter(|one| has(one.1)));
        let is_marketing = has(MARKETING) || !media.is_empty();
        let is_opt_out = if has(UNRELATED) {
            return None;
        } else if let Some(word) = find(&label, OPT_OUT) {
            find(&label.replace(word, ""), NEGATED).is_none()
        } else if is_marketing && has(REFUSES) {
            true
        } else if has(OPT_IN) || is_in(&label, OPT_IN_NAMES) || (is_marketing && has(AGREES)) {
            has(NEGATED)
        } else {
            return None;
        };
        let medium = if media.len() == 1 {
            media[0].0
        } else {
            Medium::All
        };
        Some(Self { medium, is_opt_out })
    }

    /// Whether a value clearly agrees.
    pub fn agrees(self, value: &str) -> bool {
        let value = words(value);
        is_in(&value, AGREED_WORDS) || is_in(&value, if self.is_opt_out { NO } else { YES_WORDS })
    }
}

/// The tables and columns that look like consent, and about which no user has decided.
pub fn unbound_columns(catalog: &Catalog) -> Result<Vec<(Name, Name, Proposal)>> {
    let decided = ConsentColumn::all(catalog)?;
    let mut found = Vec::new();
    let tables = catalog.tables.values().filter_map(|table| table.current());
    for table in tables.filter(|table| !table.identifiers.is_empty()) {
        for column in &table.columns {
            let name = &column.name;
            let is_flag = matches!(
                column.column_type,
                ColumnType::Bool | ColumnType::Int | ColumnType::Text
            );
            let is_decided = decided
                .iter()
                .any(|one| one.table == table.name && one.column == *name);
            if !is_flag || is_decided {
                continue;
            }
            let header = table.display_names.get(name).map(String::as_str);
            let proposal = header
                .and_then(Proposal::of)
                .or_else(|| Proposal::of(name.as_str()));
            found.extend(proposal.map(|proposal| (table.name.clone(), name.clone(), proposal)));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_the_medium_and_which_values_agree() {
        for (name, medium, agreeing, refusing) in [
            ("Accepts Marketing", Medium::All, "Yes", "no"),
            ("acceptsEmailMarketing", Medium::Email, "true", "pending"),
            ("是否同意营销", Medium::All, "是", "否"),
            ("短信退订", Medium::Sms, "否", "是"),
            ("do_not_call", Medium::Call, "0", "1"),
            ("未退订", Medium::All, "是", "否"),
            ("newsletter", Medium::Email, "subscribed", "not_subscribed"),
        ] {
            let proposal = Proposal::of(name).expect(name);
            assert_eq!(proposal.medium, medium, "{name}");
            assert!(
                proposal.agrees(agreeing) && !proposal.agrees(refusing),
                "{name}"
            );
        }
        for name in [
            "Cookie consent",
            "Surgery consent",
            "opt_in_at",
            "退订金",
            "联系电话",
            "email",
        ] {
            assert_eq!(Proposal::of(name), None, "{name}");
        }
    }
}
