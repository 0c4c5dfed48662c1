//! Keeps prepaid money from counting twice: it is a sale when it is put on a card, and not when it
//! is spent.

use std::collections::BTreeSet;

use tagma_core::{
    Message,
    business_event::{BusinessEvent, Definitions, EventSource, Refunds},
    error::ServiceResult as Result,
    message,
    schema::{Name, TableSchema},
    segment::{Scalar, print_scalar},
    sql_text::string_literal,
};

use super::{
    concepts::{Content, Headers, words::CONSUMPTION},
    propose::{EventDraft, named_table},
    questions::{none_option, plain_option},
    sample::Sample,
    source::{SourceDraft, expression, is_none_of},
    words::{self, Role, STORED_VALUE, TOP_UP, is_text},
};

/// Sales that add to a balance, besides [`TOP_UP`].
const DEPOSIT: Role = Role(
    "储值 开卡 办卡 续卡 预存 store_credit account_credit stored_value prepaid",
    "消费 支付",
);
/// Both the sale of several sessions, and the payment with one of them.
const PACKAGE: Role = Role(
    "疗程 次卡 套餐 套卡 课包 划扣 扣次 package packages pack pass punch_card series bundle",
    "",
);
const GIFT_CARD: Role = Role("礼品卡 礼卡 gift_card giftcard gift_certificate", "");
/// Payment methods that bring in new money.
const TENDER: Role = Role(
    "微信 支付宝 现金 银行 银联 刷卡 信用卡 转账 扫码 美团 抖音 分期 =card credit_card debit cash visa \
     mastercard amex paypal pay wechat alipay transfer bank check cheque pos eftpos stripe",
    "",
);
/// Fewer customers do not show that a payment method spends top-ups.
const PAYERS_MIN: usize = 10;

/// The sampled rows of a table that has a column of payment methods.
struct Till<'a> {
    table: &'a TableSchema,
    sample: &'a Sample,
    method: &'a Name,
}

impl<'a> Till<'a> {
    fn of(table: &'a TableSchema, sample: &'a Sample) -> Option<Self> {
        let method = *words::PAYMENT_METHOD.columns(table, is_text).first()?;
        Some(Self {
            table,
            sample,
            method,
        })
    }

    fn methods(&self) -> BTreeSet<&'a str> {
        self.sample.distinct(self.method, &self.sample.rows)
    }

    fn methods_like(&self, role: &Role) -> Vec<&'a str> {
        Vec::from_iter(self.methods().into_iter().filter(|one| role.matches(one)))
    }

    /// The rows that sell something of these roles for new money.
    fn sales(&self, roles: &[Role]) -> Vec<usize> {
        let sample = self.sample;
        let mut rows = Vec::new();
        for kind in [words::EVENT, words::ITEM, words::CATEGORY] {
            for name in kind.columns(self.table, is_text) {
                let mut values = sample.distinct(name, &sample.rows);
                values.retain(|value| roles.iter().any(|role| role.matches(value)));
                let is_sold = |row: &&usize| {
                    let value = sample.text(name, **row);
                    value.is_some_and(|value| values.contains(value))
                };
                rows.extend(sample.rows.iter().filter(is_sold).copied());
            }
        }
        let prepaid = [STORED_VALUE, PACKAGE, GIFT_CARD].map(|role| self.methods_like(&role));
        let prepaid = prepaid.concat();
        rows.retain(|row| {
            let method = sample.text(self.method, *row);
            method.is_none_or(|method| !prepaid.contains(&method))
        });
        rows
    }

    /// The methods, whatever their names, that never pay for a top-up and that nearly only people
    /// with a top-up use.
    fn methods_after(&self, top_ups: &[usize]) -> Vec<&'a str> {
        let sample = self.sample;
        let holders = sample.people(top_ups);
        let for_top_ups = sample.distinct(self.method, top_ups);
        let is_telling = 10 * holders.len() <= 7 * sample.people(&sample.rows).len();
        let mut methods = self.methods();
        methods.retain(|method| {
            let payers = sample.people(&sample.rows_with(self.method, method));
            is_telling
                && !for_top_ups.contains(method)
                && !TENDER.matches(method)
                && payers.len() >= PAYERS_MIN
                && 10 * payers.intersection(&holders).count() >= 9 * payers.len()
        });
        Vec::from_iter(methods)
    }
}

/// Whether a table has both top-ups and payments from them.
pub(super) fn spends_own_top_ups(table: &TableSchema, sample: &Sample) -> bool {
    Till::of(table, sample).is_some_and(|till| {
        !till.methods_like(&STORED_VALUE).is_empty() && !till.sales(&[TOP_UP, DEPOSIT]).is_empty()
    })
}

pub(super) fn holds_top_ups(table: &TableSchema) -> bool {
    Headers::of(table).content() == Some(Content::TopUps)
}

fn exclusion_question(methods: &[&str]) -> (Message, Vec<(String, Message)>) {
    let text = message!(
        "proposal_stored_value",
        "Which payments must be excluded, because they spend top-ups that already count?"
    );
    (text, vec![plain_option(&methods.join(", ")), none_option()])
}

/// Whether a row is paid in several ways, so that only a part of its amount is prepaid.
fn is_mixed(method: &str) -> bool {
    method.contains(['+', '/', '、', ',', '，', '&'])
}

impl SourceDraft<'_, '_> {
    /// Excludes the payments from cards that the same table sells.
    pub(super) fn choose_stored_value(&mut self) -> Result<()> {
        let table = self.table;
        let Some(till) = Till::of(table, &self.sample).filter(|_| !self.is_refund_table) else {
            return Ok(());
        };
        let top_ups = till.sales(&[TOP_UP, DEPOSIT]);
        let mut is_prepaid = !top_ups.is_empty();
        let mut methods = BTreeSet::new();
        if is_prepaid {
            methods.extend(till.methods_like(&STORED_VALUE));
            methods.extend(till.methods_after(&top_ups));
        }
        for role in [PACKAGE, GIFT_CARD] {
            let named = till.methods_like(&role);
            if !till.sales(&[role]).is_empty() {
                methods.extend(named);
                is_prepaid = true;
            }
        }
        // Some tills also list the sessions that are taken from a card.
        let kinds = words::EVENT.columns(table, is_text);
        if let Some(name) = kinds.first().filter(|_| is_prepaid) {
            let mut given = Vec::from_iter(self.sample.distinct(name, &self.sample.rows));
            given.retain(|value| CONSUMPTION.matches(value));
            if !given.is_empty() {
                self.conditions.push(is_none_of(name, &given));
            }
        }
        let methods = Vec::from_iter(methods);
        if methods.is_empty() {
            return Ok(());
        }
        let condition = is_none_of(till.method, &methods);
        let is_doubtful = methods.iter().copied().any(is_mixed);
        let (text, options) = exclusion_question(&methods);
        if self.decide("stored_value", text, options, is_doubtful)? == 0 {
            self.conditions.push(condition);
        }
        Ok(())
    }
}

impl EventDraft<'_> {
    /// Whether a table of top-ups becomes a source: only if the others neither have the top-ups nor
    /// hide which of their sales were paid from them.
    pub(super) async fn accepts_top_ups(&mut self, top_ups: &TableSchema) -> Result<bool> {
        let mut is_known = true;
        let mut is_repeated = false;
        for source in &self.event.sources {
            let table = named_table(self.saved, &source.table)?;
            let sample = Sample::read(self.host, table).await?;
            let till = Till::of(table, &sample);
            is_repeated |= (till.iter()).any(|till| !till.sales(&[TOP_UP]).is_empty());
            is_known &= holds_top_ups(table)
                || till.is_some_and(|till| {
                    !till.methods_like(&STORED_VALUE).is_empty()
                        || till.methods().into_iter().all(|one| TENDER.matches(one))
                });
        }
        let text = message!(
            "proposal_top_ups",
            "Do these top-ups count as sales? No other table may have them, or count their spending"
        );
        self.decide_to_add(top_ups, text, is_known && !is_repeated, !is_known)
    }

    /// Excludes the payments from cards whose top-ups are in another source.
    pub(super) async fn exclude_card_payments(&mut self) -> Result<()> {
        let saved = self.saved;
        let is_top_ups =
            |one: &EventSource| named_table(saved, &one.table).is_ok_and(holds_top_ups);
        let Some(top_ups) = self.event.sources.iter().position(is_top_ups) else {
            return Ok(());
        };
        for (position, source) in self.event.sources.iter_mut().enumerate() {
            if !self.samples.contains_key(&top_ups) && !self.samples.contains_key(&position) {
                continue;
            }
            let table = named_table(saved, &source.table)?;
            let sample = Sample::read(self.host, table).await?;
            let Some(till) = Till::of(table, &sample) else {
                continue;
            };
            let mut filter = Vec::from_iter(source.filter.iter().map(print_scalar));
            let mut methods = till.methods_like(&STORED_VALUE);
            methods.retain(|method| !filter.concat().contains(&string_literal(method)));
            if methods.is_empty() {
                continue;
            }
            let is_doubtful = methods.iter().copied().any(is_mixed);
            let (text, options) = exclusion_question(&methods);
            let asked = &mut self.questionnaire;
            if asked.decide(&table.name, "card_payments", text, options, is_doubtful)? == 0 {
                filter.push(is_none_of(till.method, &methods));
                source.filter = Some(expression(&format!("({})", filter.join(") AND (")))?);
            }
        }
        Ok(())
    }
}

fn conjuncts(condition: &Scalar) -> Vec<Scalar> {
    match condition {
        Scalar::And(parts) => parts.iter().flat_map(conjuncts).collect(),
        other => vec![other.clone()],
    }
}

/// The receipts, however they were paid, of the sources that exclude payments from cards. They have
/// neither amounts nor properties, so that a table of service given can replace them later.
pub(super) fn visits_at_till(
    purchase: &BusinessEvent,
    saved: &Definitions<'_>,
) -> Vec<EventSource> {
    let mut visits = Vec::new();
    for source in &purchase.sources {
        let (Ok(table), Some(filter)) = (named_table(saved, &source.table), &source.filter) else {
            continue;
        };
        let excludes = |condition: &Scalar, role: &Role| {
            let read = condition.columns();
            matches!(condition, Scalar::Or(_)) && read.iter().all(|one| role.fits(table, &one.name))
        };
        let mut kept = conjuncts(filter);
        if !kept.iter().any(|one| excludes(one, &words::PAYMENT_METHOD)) {
            continue;
        }
        kept.retain(|one| !excludes(one, &words::PAYMENT_METHOD) && !excludes(one, &words::EVENT));
        if let Some(Refunds::Where(refund)) = &source.refunds {
            kept.push(Scalar::Not(Box::new(refund.clone())));
        }
        visits.push(EventSource {
            filter: if kept.len() > 1 {
                Some(Scalar::And(kept))
            } else {
                kept.pop()
            },
            time: source.time.clone(),
            occurrence: source.occurrence.clone(),
            status: source.status.clone(),
            ..EventSource::new(source.table.clone())
        });
    }
    visits
}
