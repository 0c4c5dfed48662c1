//! Recognizes the columns that record marketing consent, or may, by their names and values.

use std::collections::BTreeSet;

use tagma_core::{
    catalog::Catalog,
    schema::{Column, ColumnType, Name, TableKind, TableSchema},
};

use super::{
    ConsentColumn, Medium,
    column_name::{
        AGREES, BLOCKS, CONSENTS, ColumnName, MARKETING, MESSAGES, NEGATED, OFFERS, OPT_IN,
        OPT_OUT, Polarity, REFUSES, TIME, UNRELATED,
    },
    wording::{Wording, has_opposites, is_choice, is_yes_or_no, speaks_of_consent},
};
use crate::Result;

/// These are consent without another word that says so.
const OPT_IN_WORDS: &str = "consent|consented|subscribed|newsletter|marketing|订阅";

/// A column with more distinct values is no flag.
const FLAG_VALUES_MAX: usize = 8;

/// A longer value is a text, and no choice from a list.
const CHOICE_BYTES_MAX: usize = 64;

/// How strongly a column's name speaks of consent, strongest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Evidence {
    /// It is consent, and is bound if its values are known.
    Clear,
    /// Any value may refuse, as the time of an opt-out does.
    AnyValue,
    /// It is consent, but its values or its topic need a decision.
    Likely,
    /// It is consent to something, if its values are answers.
    Possible,
    /// It names marketing itself, a prohibition or only messages, and is consent if it has two
    /// values.
    Suggestive,
    /// It names a medium or messages, and is consent if it is a yes/no column.
    Weak,
    /// Only its values can speak of consent.
    Absent,
}

impl Evidence {
    /// `None` unless the name speaks of consent. `is_occurrence`: the rows are orders or events.
    fn of(name: &ColumnName, is_occurrence: bool) -> Option<Self> {
        let is_marketing = name.names_marketing();
        let is_answer = [CONSENTS, AGREES, REFUSES, "do not"].map(|list| name.has(list));
        let is_answer = is_answer.contains(&true);
        let is_choice = name.has(OPT_IN) || (is_marketing && (is_answer || name.has(OPT_OUT)));
        let is_bare_choice = name.ends_with(OPT_IN_WORDS) && name.has_only(&[OPT_IN_WORDS]);
        let is_related = !name.has(UNRELATED);
        if is_related && name.has(TIME) {
            let may_refuse = name.polarity() != Some(Polarity::OptIn);
            let is_withdrawal = name.has(OPT_OUT) || (name.has(CONSENTS) && name.has(NEGATED));
            if (is_choice || is_withdrawal) && may_refuse && !is_occurrence {
                return Some(Self::AnyValue);
            }
        } else if is_related && (is_choice || is_bare_choice || name.has(OPT_OUT)) {
            // Without a word for marketing, 授权 is also the access that an app is granted.
            let is_access = name.has("授权") && !name.has(MARKETING);
            // In an order, 退订 may be a cancellation, and `subscribed` a plan.
            let is_sale = is_occurrence && !is_choice && !is_marketing;
            return Some(if is_access || is_sale {
                Self::Possible
            } else if name.polarity().is_some() {
                Self::Clear
            } else if name.has(OPT_OUT) {
                Self::AnyValue
            } else {
                Self::Likely
            });
        } else if is_related && (name.has(CONSENTS) || (is_answer && name.has(OFFERS))) {
            return Some(Self::Possible);
        }
        let has_subject = name.has_subject() || (name.has(OFFERS) && name.has_only(&[OFFERS]));
        let is_other = name.is_fact() || (is_occurrence && !is_answer && name.may_describe_sale());
        let has_choice = name.has(OPT_IN) || (is_related && name.has(OPT_OUT));
        let is_pointed = ["marketing|营销", NEGATED, BLOCKS]
            .iter()
            .any(|list| name.has(list));
        let is_only_messages =
            name.has_only(&[MARKETING, MESSAGES]) && (name.has(MARKETING) || name.is_phrase());
        let evidence = if is_related && (is_pointed || is_only_messages) {
            Self::Suggestive
        } else {
            Self::Weak
        };
        (has_choice || (has_subject && !is_other)).then_some(evidence)
    }
}

/// What a column's name suggests. The `values` of its methods are distinct and in lower case, and a
/// blank is empty.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Proposal {
    /// What it covers.
    pub medium: Medium,
    /// What "yes" means, if the name leaves no doubt.
    polarity: Option<Polarity>,
    evidence: Evidence,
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
        polarity: Some(Polarity::OptIn),
        evidence: Evidence::Absent,
    };

    /// `None` unless the name speaks of consent. `is_occurrence`: the rows are orders or events.
    pub(super) fn of(name: &str, is_occurrence: bool) -> Option<Self> {
        let name = ColumnName::read(name);
        Some(Self {
            medium: name.medium(),
            polarity: name.polarity(),
            evidence: Evidence::of(&name, is_occurrence)?,
        })
    }

    fn of_column(table: &TableSchema, column: &Column) -> Option<Self> {
        if is_identifier(table, &column.name) {
            return None;
        }
        let header = table.display_names.get(&column.name).map(String::as_str);
        let names = header.into_iter().chain([column.name.as_str()]);
        let proposals = names.filter_map(|name| Self::of(name, has_occurrences(table)));
        let proposal = proposals.reduce(Self::with_other_name)?;
        match column.column_type {
            ColumnType::Bool | ColumnType::Int | ColumnType::Text => Some(proposal),
            ColumnType::Date | ColumnType::Timestamp if proposal.may_be_withdrawal() => {
                Some(Self {
                    evidence: Evidence::AnyValue,
                    ..proposal
                })
            }
            _ => None,
        }
    }

    /// The proposal for a column whose header and name both speak of consent. It is clear only if
    /// they agree on what "yes" means.
    fn with_other_name(self, other: Self) -> Self {
        let mut stronger = std::cmp::min_by_key(self, other, |one| one.evidence);
        if self.polarity != other.polarity {
            stronger.polarity = None;
            if stronger.has_clear_name() {
                stronger.evidence = Evidence::Likely;
            }
        }
        stronger
    }

    /// Whether the name leaves no doubt, so that only the values can.
    pub fn has_clear_name(self) -> bool {
        self.evidence == Evidence::Clear
    }

    /// Whether the name determines what "yes" means.
    pub(super) fn has_polarity(self) -> bool {
        self.polarity.is_some()
    }

    /// Whether the name only mentions marketing, as those of many other columns do.
    pub fn has_weak_name(self) -> bool {
        self.evidence >= Evidence::Suggestive
    }

    /// Whether a time under this name may be that of a refusal.
    fn may_be_withdrawal(self) -> bool {
        self.evidence <= Evidence::Likely && self.polarity != Some(Polarity::OptIn)
    }

    fn is_opt_out(self) -> bool {
        self.polarity == Some(Polarity::OptOut)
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
        let has_answer = || given.iter().any(|value| Wording::of(value).is_some());
        let is_refusal = |value: &&String| Wording::of(value) == Some(Wording::Refused);
        let is_worded =
            || given.iter().any(is_refusal) && given.iter().any(|value| speaks_of_consent(value));
        match self.evidence {
            Evidence::Clear | Evidence::Likely => {
                is_flag || has_answer() || (self.is_opt_out() && !given.is_empty())
            }
            Evidence::AnyValue => !given.is_empty(),
            Evidence::Possible => is_flag && (has_answer() || has_opposites(&given)),
            Evidence::Suggestive if given.len() <= 2 && given.iter().all(|one| is_choice(one)) => {
                is_flag
            }
            // One word beside blanks is a tick.
            Evidence::Weak if given.len() == 1 && values.len() > 1 => is_choice(given[0]),
            Evidence::Suggestive | Evidence::Weak => {
                let names_opt_out = |value: &&String| {
                    let reading = (value.len() <= CHOICE_BYTES_MAX).then(|| Self::of(value, false));
                    let reading = reading.flatten();
                    reading.is_some_and(|one| one.has_clear_name() && one.is_opt_out())
                };
                is_flag && (is_yes_or_no(&given) || is_worded() || given.iter().any(names_opt_out))
            }
            Evidence::Absent => is_flag && is_worded(),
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
            Some(Wording::Yes) => self.polarity == Some(Polarity::OptIn),
            Some(Wording::No) => self.is_opt_out(),
            other => other == Some(Wording::Agreed),
        }
    }

    /// The proposed binding. A blank box is no consent, so an opt-in column requires an agreement.
    pub fn binding(self, table: &Name, column: &Name, values: &[String]) -> ConsentColumn {
        let mut agrees = Vec::from_iter(values.iter().filter(|one| self.agrees(one)).cloned());
        if agrees.is_empty() && self.has_clear_name() {
            agrees.push(if self.is_opt_out() { "no" } else { "yes" }.to_owned());
        }
        ConsentColumn {
            table: table.clone(),
            column: column.clone(),
            is_ignored: false,
            medium: self.medium,
            topic: String::new(),
            agrees: agrees.into_iter().collect(),
            blank_agrees: self.is_opt_out(),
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
                    && !ColumnName::read(column.name.as_str()).has(UNRELATED)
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
            ("unsubscribed_on", "1,2,3,4,5,6,7,8,9"),
            ("marketing list", "excluded,included"),
            ("不要短信", "1,2"),
            ("email_notifications", "on,off"),
            ("sms_status", "active,blocked"),
            ("exclude_from_email", "excluded,"),
            ("DONTCALL", "yes,no"),
            ("pushdisabled", "yes,no"),
            ("customer_has_newsletter", "yes,no"),
            ("Promotional Texts", "on,off"),
            ("uncontactable", "yes,no"),
            ("是否订阅会员", "是,否"),
            ("is_marketing", "yes,no"),
            ("consent_to_be_given", "yes,no"),
            ("勾选订阅", "已勾选,未勾选"),
        ] {
            assert_eq!(verdict(name, values, false), "doubtful", "{name}: {values}");
        }
        for (name, values) in [
            ("is_vip", "yes,no"),
            ("has_email", "true,false"),
            ("context_os_name", "ios,android"),
            ("context_device_ad_tracking_enabled", "true,false"),
            ("wechat_gender", "1,2"),
            ("contact_type", "person,company"),
            ("marketing_opt_in_level", "single_opt_in,confirmed_opt_in"),
            ("Verified Email", "true,false"),
            ("是否绑定微信", "是,否"),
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
            "Marketing consent removed",
            "Exclude from marketing",
            "不要营销短信",
            "emailable",
            "doNotSolicit",
            "撤回同意确认日期",
            "marketing_flag",
            "sms_consent_sent",
            "Accepts terms and marketing",
            "Marketing opt-in/opt-out",
            "Do not email (opted out)",
            "营销短信（不同意/同意）",
            "短信营销授权取消",
        ] {
            assert_eq!(verdict(name, "1,0", false), "doubtful", "{name}");
            let proposal = Proposal::of(name, false).expect(name);
            assert!(!proposal.agrees("1") && !proposal.agrees("0"), "{name}");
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
    fn any_unknown_word_takes_the_meaning_from_a_name() {
        let mut names = Vec::new();
        for clear in ["accepts marketing", "sms opt out", "newsletter", "同意营销"] {
            for word in ["lapsed", "sans", "2", "作废", "暂停"] {
                names.extend([format!("{word} {clear}"), format!("{clear} {word}")]);
            }
        }
        for name in &names {
            for is_occurrence in [false, true] {
                let found = verdict(name, "yes,no,", is_occurrence);
                assert_eq!(found, "doubtful", "{name}");
                let proposal = Proposal::of(name, is_occurrence).expect(name);
                assert!(!proposal.agrees("yes") && !proposal.agrees("no"), "{name}");
                assert_eq!(proposal.medium, Medium::All, "{name}");
            }
        }
    }

    #[test]
    fn a_name_that_mentions_marketing_needs_the_values_of_a_yes_no_column() {
        for values in [
            "x,",
            "开,关",
            "yes,no,unknown",
            "是",
            "email,sms,do not contact",
        ] {
            assert_eq!(verdict("Skip SMS", values, false), "doubtful", "{values}");
        }
        for values in [
            "0,1,2",
            "ann@example.com,",
            "google,bing,ask",
            "yes,ann,bob",
            "",
        ] {
            assert_eq!(verdict("Skip SMS", values, false), "ordinary", "{values}");
        }
    }

    #[test]
    fn a_header_and_a_name_must_agree_on_what_yes_means() {
        let verdict = |header: &str, name: &str| {
            let [header, name] = [header, name].map(|one| Proposal::of(one, false).expect(one));
            let both = header.with_other_name(name);
            (both.has_clear_name(), both.agrees("yes"))
        };
        assert_eq!(verdict("Email offers", "accepts_marketing"), (true, true));
        assert_eq!(
            verdict("Exclude from marketing", "marketing"),
            (false, false)
        );
        assert_eq!(verdict("Unsubscribed", "newsletter"), (false, false));
        let names = ["Unsubscribed At (UTC)", "unsubscribed_at"];
        let [header, name] = names.map(|one| Proposal::of(one, false).expect(one));
        let times = split("1,2,3,4,5,6,7,8,9");
        assert!(header.with_other_name(name).may_be_consent(&times));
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
        assert_eq!(verdict("是否微信支付", "是,否", true), "ordinary");
        assert_eq!(verdict("不要电话", "是,否", true), "doubtful");
        assert_eq!(verdict("opted_out_at_checkout", "yes,no", true), "doubtful");
        assert_eq!(verdict("Block SMS", "yes,no", true), "doubtful");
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
