//! Recognizes the columns that record marketing consent, or may, by their names and values.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::Catalog,
    outbound::{AGREED_WORDS, YES_WORDS},
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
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
/// Messages that need not be marketing.
const MESSAGES: &str = "message|messages|reminder|reminders|notification|notifications|news|\
    updates|mailing|mailings|communications|消息|信息|提醒|通知|资讯|回访|活动|优惠";
const TIME: &str = "date|time|at|时间|日期";
/// Facts about a consent other than its state, and consents to other things.
const UNRELATED: &str = "count|reason|source|level|url|cookie|cookies|tracking|terms|tos|surgery|\
    treatment|次数|原因|来源|退订单|退订金|协议|条款|知情|手术";
const OPT_OUT: &str = "unsub|unsubscribe|unsubscribed|nonsubscribed|optout|opt out|opted out|dnc|\
    dnd|no marketing|do not contact|do not email|do not mail|do not call|do not text|do not sms|\
    do not disturb|退订|取消订阅|免打扰|勿扰";
const OPT_IN: &str = "optin|opt in|opted in|contactable|marketable";
/// These count only as the whole name.
const OPT_IN_NAMES: &str = "consent|consented|has consent|consent given|consent status|subscribed|\
    is subscribed|newsletter|marketing|email marketing|sms marketing|订阅|是否订阅|订阅状态";
/// These speak of consent, whatever to.
const CONSENTS: &str = "consent|consents|consented|agree|agrees|agreed|opt|opted|subscribe|\
    subscribed|unsubscribed|subscriber|授权|同意|愿意|订阅";
/// These two do so only beside a word for marketing, a medium or messages.
const AGREES: &str = "accept|accepts|allow|allows|allowed|permission|subscription|ok|can|receive|\
    receives|want|wants|接受|接收|允许|许可|可联系|可触达|可营销";
const REFUSES: &str = "refuse|refuses|refused|declined|rejects|拒收|拒绝|禁止";
const NEGATED: &str = "not|no|never|未|不|撤回|取消";
/// In a name these probably reverse its meaning, which a user must confirm.
const REVERSED: &str = "withdrawn|withdrew|revoked|denied|cancelled|canceled|expired|paused|\
    stopped|blocked|disabled|cannot|can t|dont|don t|doesn t|non|outs|\
    撤销|停止|失效|关闭|屏蔽|无法";
/// The possible answers, as a header lists them.
const ANSWER_LISTS: &str = "yes no|yes or no|no yes|y n";

const NO: &str = "false|no|n|f|0|否|不|不是|无";
/// The other states in which mailing tools send nothing.
const INACTIVE: &str = "pending|withdrawn|revoked|denied|stop|cleaned|bounced|invalid|redacted";

/// A column with more distinct values is no flag.
const FLAG_VALUES_MAX: usize = 8;

/// What a value says by its wording.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wording {
    /// Its meaning depends on the column's name.
    Yes,
    /// Its meaning depends on the column's name.
    No,
    Agreed,
    Refused,
}

impl Wording {
    /// All plain spellings of yes, no and agreement.
    pub(super) fn usual_values() -> impl Iterator<Item = &'static str> {
        let lists = [YES_WORDS, NO, AGREED_WORDS].into_iter();
        lists.flat_map(|list| list.split('|'))
    }

    /// The wording of a value in lower case, if it is one of [`Self::usual_values`].
    pub(super) fn of_usual(value: &str) -> Option<Self> {
        if is_in(value, NO) {
            Some(Self::No)
        } else if is_in(value, YES_WORDS) {
            Some(Self::Yes)
        } else {
            is_in(&value.replace(['_', '-'], " "), AGREED_WORDS).then_some(Self::Agreed)
        }
    }

    pub(super) fn of(value: &str) -> Option<Self> {
        let label = words(value);
        let has = |list: &'static str| find(&label, list).is_some();
        let is_negated = has(NEGATED) && (has(CONSENTS) || has(AGREES) || label.is_ascii());
        let refuses = if has(OPT_OUT) {
            is_opt_out(&label)
        } else {
            is_negated || has(REFUSES) || has(INACTIVE) || label.ends_with("撤回")
        };
        Self::of_usual(value).or(refuses.then_some(Self::Refused))
    }
}

/// How strongly a column's name speaks of consent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Evidence {
    /// It is consent, and is bound if its values are known.
    Clear,
    /// It is consent, but its values or its topic need a decision.
    Likely,
    /// It is consent to something, if its values are answers.
    Possible,
    /// It only names messages, and is consent if all its values are answers.
    Weak,
    /// Only its values can speak of consent.
    Absent,
}

impl Evidence {
    fn unless(self, has_other_meaning: bool) -> Self {
        if has_other_meaning {
            Self::Possible
        } else {
            self
        }
    }
}

/// What a column's name suggests. The `values` of its methods are distinct and in lower case, and a
/// blank is empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposal {
    /// What it covers.
    pub medium: Medium,
    /// Whether "yes" refuses, as in `unsubscribed`.
    pub is_opt_out: bool,
    evidence: Evidence,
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

/// `label` with the spaces of an opt-out that it writes as one word, such as `donotcall`.
fn with_spaces(label: &str) -> String {
    let spaced = label.split(' ').map(|word| {
        let mut phrases = OPT_OUT.split('|').filter(|phrase| phrase.contains(' '));
        phrases
            .find(|phrase| phrase.replace(' ', "") == word)
            .unwrap_or(word)
    });
    Vec::from_iter(spaced).join(" ")
}

/// `label` without the answers that it lists, as in `consent (yes/no)` and 愿不愿意. Their negation
/// does not reverse its meaning.
fn without_answers(label: &str) -> String {
    let mut padded = format!(" {label} ");
    if let Some(answers) = find(label, ANSWER_LISTS) {
        padded = padded.replace(&format!(" {answers} "), " ");
    }
    if let Some((before, after)) = padded.split_once('不') {
        let mut starts = after.char_indices().map(|(end, _)| after[..end].trim());
        if starts.any(|start| !start.is_empty() && before.trim_end().ends_with(start)) {
            return format!("{before}{after}").trim().to_owned();
        }
    }
    padded.trim().to_owned()
}

/// Whether `label` explains codes, as `consent (1 = yes, 0 = no)` does.
fn has_legend(label: &str) -> bool {
    let numbers = label.split(|letter: char| !letter.is_ascii_digit());
    numbers.filter(|number| number.len() == 1).count() > 1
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

/// Whether `label` has a word for an opt-out that is not negated.
fn is_opt_out(label: &str) -> bool {
    find(label, OPT_OUT).is_some_and(|word| find(&label.replace(word, ""), NEGATED).is_none())
}

/// Whether `label` only names messages, as `sms offers` and 营销短信 do.
fn is_only_messages(label: &str) -> bool {
    let lists = MEDIA.iter().map(|one| one.1).chain([MARKETING, MESSAGES]);
    let mut rest = format!(" {label} ");
    for word in lists.flat_map(|list| list.split('|')) {
        if word.is_ascii() {
            rest = rest.replace(&format!(" {word} "), " ");
        } else {
            rest = rest.replace(word, "");
        }
    }
    rest.trim().is_empty()
}

/// Whether a value has a word for consent, as `unsubscribed` and 不同意 have.
fn speaks_of_consent(value: &str) -> bool {
    find(&words(value), CONSENTS).is_some()
}

/// Whether each row is an occurrence such as an order. A row whose key names its person describes
/// that person instead.
pub fn has_occurrences(table: &TableSchema) -> bool {
    let names_account = table.key.iter().any(|one| is_identifier(table, one));
    table.kind == TableKind::Events
        || (table.kind == TableKind::Keyed && table.time.is_some() && !names_account)
}

/// Whether a column has identifiers.
pub fn is_identifier(table: &TableSchema, column: &Name) -> bool {
    table.identifiers.iter().any(|one| one.1 == *column)
}

impl Proposal {
    /// For a column whose name says nothing.
    pub const UNNAMED: Self = Self {
        medium: Medium::All,
        is_opt_out: false,
        evidence: Evidence::Absent,
    };

    /// `None` unless the name speaks of consent. `is_occurrence`: the rows are orders or events.
    pub(super) fn of(name: &str, is_occurrence: bool) -> Option<Self> {
        let label = without_answers(&with_spaces(&words(name)));
        let has = |list: &'static str| find(&label, list).is_some();
        let media = Vec::from_iter(MEDIA.into_iter().filter(|one| has(one.1)));
        let is_marketing = has(MARKETING) || !media.is_empty();
        let is_answer = has(CONSENTS) || has(AGREES) || has(REFUSES) || has("屏蔽");
        let is_opt_out = if has(OPT_OUT) {
            is_opt_out(&label)
        } else {
            (has(REFUSES) || has(REVERSED)) != has(NEGATED)
        };
        let evidence = if has(UNRELATED) {
            None
        } else if has(TIME) {
            let is_withdrawal = has(MARKETING) && is_answer && has(REVERSED);
            ((has(OPT_OUT) || is_withdrawal) && !is_occurrence).then_some(Evidence::Likely)
        } else if has(OPT_IN) || (is_marketing && (is_answer || has(OPT_OUT))) {
            // Without a word for marketing, 授权 is also the access that an app is granted.
            let is_access = label.contains("授权") && !has(MARKETING);
            Some(Evidence::Clear.unless(is_access))
        } else if has(OPT_OUT) || is_in(&label, OPT_IN_NAMES) {
            // In an order, 退订 may be a cancellation, and `subscribed` a plan.
            Some(Evidence::Clear.unless(is_occurrence && !is_marketing))
        } else if has(CONSENTS) || (is_answer && has(MESSAGES)) {
            Some(Evidence::Possible)
        } else {
            (is_only_messages(&label) && !is_occurrence).then_some(Evidence::Weak)
        };
        // "No" also abbreviates "number", as in `phone_no_opt_in`.
        let has_bare_no = has("no") && !has("no marketing");
        let evidence = match evidence? {
            Evidence::Clear if has(REVERSED) || has_bare_no || has_legend(&label) => {
                Evidence::Likely
            }
            evidence => evidence,
        };
        let medium = if media.len() == 1 {
            media[0].0
        } else {
            Medium::All
        };
        Some(Self {
            medium,
            is_opt_out,
            evidence,
        })
    }

    fn of_column(table: &TableSchema, column: &Column) -> Option<Self> {
        if is_identifier(table, &column.name) {
            return None;
        }
        let header = table.display_names.get(&column.name).map(String::as_str);
        let names = header.into_iter().chain([column.name.as_str()]);
        let proposals = names.filter_map(|name| Self::of(name, has_occurrences(table)));
        let proposal = proposals.min_by_key(|one| (!one.is_ambiguous(), !one.has_clear_name()))?;
        match column.column_type {
            ColumnType::Bool | ColumnType::Int | ColumnType::Text => Some(proposal),
            ColumnType::Date | ColumnType::Timestamp if proposal.evidence == Evidence::Likely => {
                Some(proposal)
            }
            _ => None,
        }
    }

    /// Whether the name leaves no doubt, so that only the values can.
    pub fn has_clear_name(self) -> bool {
        self.evidence == Evidence::Clear
    }

    /// Whether the name is that of consent, but does not say which answer agrees.
    pub(super) fn is_ambiguous(self) -> bool {
        self.evidence == Evidence::Likely
    }

    /// Whether the column can be bound without a user.
    pub fn is_clear(self, values: &[String]) -> bool {
        let mut given = values.iter().filter(|value| !value.is_empty()).peekable();
        self.has_clear_name()
            && given.peek().is_some()
            && given.all(|value| Wording::of(value).is_some())
    }

    /// Whether the column may record refusals, so that marketing needs a decision about it.
    pub fn may_be_consent(self, values: &[String]) -> bool {
        let given = Vec::from_iter(values.iter().filter(|value| !value.is_empty()));
        let is_flag = (1..=FLAG_VALUES_MAX).contains(&given.len());
        let has_answer = given.iter().any(|value| Wording::of(value).is_some());
        match self.evidence {
            Evidence::Clear | Evidence::Likely => {
                is_flag || has_answer || (self.is_opt_out && !given.is_empty())
            }
            Evidence::Possible => is_flag && has_answer,
            Evidence::Weak => is_flag && given.iter().all(|value| Wording::of(value).is_some()),
            Evidence::Absent => {
                let is_refusal = |value: &&String| Wording::of(value) == Some(Wording::Refused);
                is_flag
                    && given.iter().any(is_refusal)
                    && given.iter().any(|value| speaks_of_consent(value))
            }
        }
    }

    /// Whether a sample of a column has few distinct values, and one with a word for consent.
    pub fn is_worded_like_consent(sample: &BTreeSet<String>) -> bool {
        // Its values may differ in case, and one is a blank.
        sample.len() <= 2 * FLAG_VALUES_MAX && sample.iter().any(|one| speaks_of_consent(one))
    }

    /// Whether a value clearly agrees.
    pub fn agrees(self, value: &str) -> bool {
        match Wording::of_usual(value) {
            Some(Wording::Yes) => !self.is_opt_out,
            Some(Wording::No) => self.is_opt_out,
            other => other == Some(Wording::Agreed),
        }
    }

    /// The proposed binding. A blank box is no consent, so an opt-in column requires an agreement.
    pub fn binding(self, table: &Name, column: &Name, values: &[String]) -> ConsentColumn {
        let mut agrees = Vec::from_iter(values.iter().filter(|one| self.agrees(one)).cloned());
        if agrees.is_empty() && self.has_clear_name() {
            agrees.push(if self.is_opt_out { "no" } else { "yes" }.to_owned());
        }
        ConsentColumn {
            table: table.clone(),
            column: column.clone(),
            is_ignored: false,
            medium: self.medium,
            topic: String::new(),
            agrees: agrees.into_iter().collect(),
            blank_agrees: self.is_opt_out,
            latest_row: false,
        }
    }

    /// For each table of accounts, the undecided text columns whose names say nothing.
    pub fn unnamed_columns(catalog: &Catalog) -> Result<Vec<(Name, Vec<Name>)>> {
        let decided = ConsentColumn::all(catalog)?;
        let tables = source_tables(catalog).filter(|table| !has_occurrences(table));
        let found = tables.map(|table| {
            let columns = table.columns.iter().filter(|column| {
                column.column_type == ColumnType::Text
                    && !is_identifier(table, &column.name)
                    && find(&words(column.name.as_str()), UNRELATED).is_none()
                    && Self::of_column(table, column).is_none()
                    && !decided.iter().any(|one| one.is(&table.name, &column.name))
            });
            let names = columns.map(|column| column.name.clone());
            (table.name.clone(), Vec::from_iter(names))
        });
        Ok(found.filter(|(_, names)| !names.is_empty()).collect())
    }
}

/// The tables that users load, and whose rows name people.
pub fn source_tables(catalog: &Catalog) -> impl Iterator<Item = &TableSchema> {
    let tables = catalog.tables.values().filter_map(|table| table.current());
    tables.filter(|table| {
        !table.identifiers.is_empty()
            && !catalog.trash.contains_key(&table.name)
            && catalog.check_user_table(&table.name).is_ok()
    })
}

/// The tables and columns whose names speak of consent, and that are neither bound nor ignored.
pub fn unbound_columns(catalog: &Catalog) -> Result<Vec<(Name, Name, Proposal)>> {
    let decided = ConsentColumn::all(catalog)?;
    let mut found = Vec::new();
    for table in source_tables(catalog) {
        let decision = |column: &Name| decided.iter().find(|one| one.is(&table.name, column));
        let columns = table.columns.iter();
        let named = columns.filter_map(|one| Some((&one.name, Proposal::of_column(table, one)?)));
        let is_ignored = |column: &Name| decision(column).is_some_and(|one| one.is_ignored);
        let named = Vec::from_iter(named.filter(|(name, _)| !is_ignored(name)));
        for &(name, mut proposal) in named.iter().filter(|one| decision(one.0).is_none()) {
            // Two columns for one medium may be topics, where a yes to one must not end a no to the
            // other.
            let has_twin = named.iter().any(|one| one.0 != name && one.1 == proposal);
            let was_unbound = ConsentColumn::was_unbound(catalog, &table.name, name);
            if proposal.has_clear_name() && (has_twin || was_unbound) {
                proposal.evidence = Evidence::Likely;
            }
            found.push((table.name.clone(), name.clone(), proposal));
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(values: &str) -> Vec<String> {
        values.split(',').map(str::to_owned).collect()
    }

    fn verdict(name: &str, values: &str, is_occurrence: bool) -> &'static str {
        let proposal = Proposal::of(name, is_occurrence).unwrap_or(Proposal::UNNAMED);
        if proposal.is_clear(&split(values)) {
            "clear"
        } else if proposal.may_be_consent(&split(values)) {
            "doubtful"
        } else {
            "ordinary"
        }
    }

    #[test]
    fn a_name_tells_the_medium_and_which_values_agree() {
        for (name, medium, agreeing, refusing) in [
            ("Accepts Marketing", Medium::All, "yes", "no"),
            ("acceptsEmailMarketing", Medium::Email, "true", "pending"),
            ("是否同意营销", Medium::All, "是", "否"),
            ("短信退订", Medium::Sms, "否", "是"),
            ("拒收短信", Medium::Sms, "否", "是"),
            ("do_not_call", Medium::Call, "0", "1"),
            ("donotemail", Medium::Email, "0", "1"),
            ("donotcall", Medium::Call, "0", "1"),
            ("未退订", Medium::All, "是", "否"),
            ("newsletter", Medium::Email, "subscribed", "not_subscribed"),
        ] {
            let proposal = Proposal::of(name, false).expect(name);
            assert_eq!(proposal.medium, medium, "{name}");
            assert!(
                proposal.agrees(agreeing) && !proposal.agrees(refusing),
                "{name}"
            );
            let values = format!("{agreeing},{refusing},");
            assert_eq!(verdict(name, &values, false), "clear", "{name}");
        }
    }

    #[test]
    fn doubt_needs_a_word_of_consent_in_the_name_or_in_the_values() {
        for (name, values) in [
            ("同意健康提醒", "是,否"),
            ("接收活动通知", "1,0"),
            ("wants_reminders", "y,n"),
            ("gdpr_consent", "true,false"),
            ("offers", "yes,no"),
            ("是否授权手机号", "是,否"),
            ("sms_opt_in", "yes,no,weekly"),
            ("newsletter", "ja,nein"),
            ("短信免打扰", "屏蔽,未屏蔽"),
            ("unsubscribed_at", "2026-03-01,"),
            ("status", "active,unsubscribed"),
            ("回访", "同意,不同意"),
        ] {
            assert_eq!(verdict(name, values, false), "doubtful", "{name}: {values}");
        }
        for (name, values) in [
            ("is_vip", "yes,no"),
            ("has_email", "true,false"),
            ("can_edit", "true,false"),
            ("calls", "0,1,2"),
            ("Cookie consent", "yes,no"),
            ("Surgery consent", "yes,no"),
            ("同意用户协议", "是,否"),
            ("opt_in_at", "2026-03-01"),
            ("退订金", "0,100"),
            ("联系电话", "19900000001,19900000002"),
            ("授权门店", "上海,北京"),
            ("subscription", "basic,pro"),
            ("payment", "accepted,declined"),
            ("状态", "已入住,已退订"),
            ("newsletter", ""),
        ] {
            assert_eq!(verdict(name, values, false), "ordinary", "{name}: {values}");
        }
    }

    #[test]
    fn the_answers_that_a_header_lists_do_not_reverse_it() {
        for (name, agreeing, refusing) in [
            ("Marketing consent (Yes/No)", "yes", "no"),
            ("marketing_consent_yes_no", "yes", "no"),
            ("Unsubscribed? (yes or no)", "no", "yes"),
            ("Do not allow emails (yes/no)", "no", "yes"),
            ("Newsletter (Y/N)", "y", "n"),
            ("愿不愿意接收短信", "是", "否"),
            ("是不是退订", "否", "是"),
            ("营销短信（同意/不同意）", "是", "否"),
            ("不接收短信", "否", "是"),
        ] {
            let proposal = Proposal::of(name, false).expect(name);
            assert!(proposal.has_clear_name(), "{name}");
            assert!(proposal.agrees(agreeing), "{name}");
            assert!(!proposal.agrees(refusing), "{name}");
        }
    }

    #[test]
    fn a_name_that_may_reverse_its_values_needs_a_decision() {
        for name in [
            "marketing_consent_withdrawn",
            "marketing_consent_withdrawn_at",
            "email_subscription_cancelled",
            "marketing_opt_outs",
            "Don't allow SMS",
            "撤销营销授权",
            "停止接收短信",
            "屏蔽营销短信",
        ] {
            assert_eq!(verdict(name, "1,0", false), "doubtful", "{name}");
            assert!(Proposal::of(name, false).expect(name).is_opt_out, "{name}");
        }
        for name in [
            "SMS consent (1 = yes, 0 = no)",
            "短信订阅（1订阅0退订）",
            "phone_no_opt_in",
        ] {
            assert_eq!(verdict(name, "1,0", false), "doubtful", "{name}");
        }
    }

    #[test]
    fn an_ambiguous_name_makes_no_further_value_agree() {
        let name = Name::new("email_opt_in_non_members").expect("a name");
        let proposal = Proposal::of(name.as_str(), false).expect("consent");
        let column = proposal.binding(&name, &name, &split("subscribed"));
        assert!(column.is_agreement("subscribed"));
        assert!(!column.is_agreement("no") && !column.is_agreement("yes"));
    }

    #[test]
    fn an_order_needs_a_word_for_marketing() {
        assert_eq!(verdict("Accepts Marketing", "yes,", true), "clear");
        assert_eq!(verdict("是否退订", "是,否", true), "doubtful");
        assert_eq!(verdict("promo", "yes,no", true), "ordinary");
    }

    #[test]
    fn a_binding_understands_the_usual_spellings_of_its_values() {
        let binding = |name: &str, values: &str| {
            let name = Name::new(name).expect("a name");
            let proposal = Proposal::of(name.as_str(), false).expect("consent");
            proposal.binding(&name, &name, &split(values))
        };
        for (name, values, agreeing, refusing) in [
            (
                "newsletter",
                "yes,no",
                "y,true,是,opted_in",
                "n,0,否,weekly",
            ),
            ("newsletter", "no", "yes,1", "false"),
            ("newsletter", "subscribed", "yes", "no,unsubscribed"),
            ("unsubscribed", "true", "false,否,subscribed", "yes,1"),
        ] {
            let column = binding(name, values);
            assert_eq!(column.blank_agrees, name == "unsubscribed", "{name}");
            assert!(split(agreeing).iter().all(|one| column.is_agreement(one)));
            assert!(!split(refusing).iter().any(|one| column.is_agreement(one)));
        }
    }
}
