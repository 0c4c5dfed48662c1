//! Checks the keys that are guessed from files.
//!
//! A sample shows only that a key has not repeated yet. An order can get a second line, payment or
//! refund, or the same product twice, and a load keeps one row per key. So the names of its columns
//! must support a guessed key. Without one, a load computes a key that keeps every row.

use super::{
    orders,
    roles::{Decision, SourceRole},
    source::Source,
};
use crate::events::words;

/// What identifies a line, at least within its order.
const LINE_ID: &str = "*lineid *lineitemid *orderitemid *detailid 明细id 明细编号 明细号 明细单号 \
    子订单号 子订单编号";
/// What counts the lines or payments of an order.
const LINE_NUMBER: &str = "=line =orderline =lineitem line_no line_nr line_num *linenumber \
    =position position_no position_number *sequen seq 行号 序号";
const ROW_ID: &str = "=id =uuid =guid =编号";
/// What the ID of a payment or a refund is named after.
const TRANSACTION: &str = "payment transaction refund return 支付单 付款单 退款单 退货单 售后单 \
    退款 交易 流水";
const MEASURE_OR_TIME: &str = "*amount *price *quantity qty total time timestamp ts date at \
    金额 价 数量 时间 日期";

/// Replaces each key of lines or activity that a later row can repeat. `sources` must be files.
pub(super) fn correct_guessed_keys(sources: &mut [Source<'_>], decisions: &mut [Decision]) {
    let links = decisions.iter().filter_map(|decision| decision.parent);
    let parents = Vec::from_iter(links.map(|link| link.target));
    for (position, (source, decision)) in sources.iter_mut().zip(decisions).enumerate() {
        let is_guessed = match decision.role {
            Some(SourceRole::Lines) => true,
            Some(SourceRole::Activity) => decision.keeps_key(source),
            _ => false,
        };
        if !is_guessed || source.existing.is_some() || parents.contains(&position) {
            continue;
        }
        let check = KeyCheck {
            source,
            parent_link: decision.parent.map(|link| link.field),
        };
        if !check.accepts_guess() {
            let key = check.named_key().unwrap_or_default();
            decision.needs_computed_key = key.is_empty();
            source.key = key;
        }
    }
}

/// Evaluates the columns of one source as keys. Columns are positions in its `fields`.
struct KeyCheck<'s, 'a> {
    source: &'s Source<'a>,
    /// The column with the parent's key, in a child table.
    parent_link: Option<usize>,
}

impl KeyCheck<'_, '_> {
    fn accepts_guess(&self) -> bool {
        match (self.source.key.as_slice(), self.parent_link) {
            (&[only], Some(_)) => self.is_row_id(only),
            // Orders are often numbered by a column whose name says nothing.
            (&[only], None) => self.is_row_id(only) || !self.can_repeat(only),
            (&[first, second], Some(link)) => first == link && self.identifies_line(second),
            (&[first, second], None) => {
                !self.is_shared(first) && (self.identifies_line(second) || self.is_updated_by_key())
            }
            _ => false,
        }
    }

    /// Whether the rows can change, and a load has detected the key. Without a key, a file replaces
    /// whole days, so a file of only the changed orders would delete the others.
    fn is_updated_by_key(&self) -> bool {
        let source = self.source;
        let statuses = source.fields_where(|one| one.rank(&words::STATUS).is_some());
        (!statuses.is_empty() || source.updated().is_some())
            && source.time().is_some()
            && source.names(&source.key) == source.sample.key
    }

    /// The ID of a row, or else an order with the number of its line.
    fn named_key(&self) -> Option<Vec<usize>> {
        let source = self.source;
        let unique = source.fields_where(|one| one.is_code() && one.is_full && one.is_unique);
        if let Some(id) = unique.into_iter().find(|one| self.is_row_id(*one)) {
            return Some(vec![id]);
        }
        let order = self.parent_link.or_else(|| orders::order_number(source))?;
        let line = (0..source.fields.len()).find(|one| {
            *one != order && self.identifies_line(*one) && source.is_unique_pair(order, *one)
        })?;
        Some(vec![order, line])
    }

    fn is_link(&self, column: usize) -> bool {
        self.source.links.iter().any(|link| link.field == column)
    }

    /// Whether it names a product or a store.
    fn is_shared(&self, column: usize) -> bool {
        let field = &self.source.fields[column];
        let roles = [words::PRODUCT_KEY, words::ITEM, words::OUTLET];
        roles.iter().any(|role| field.rank(role).is_some())
            && field.rank(&words::ORDER_NUMBER).is_none()
    }

    /// Whether its name or its link says that several rows can have the same value.
    fn can_repeat(&self, column: usize) -> bool {
        let field = &self.source.fields[column];
        let stem = field.phrase.id_stem().unwrap_or(&field.phrase.compact);
        let is_order = stem.ends_with("order") || stem.ends_with("订单");
        self.is_link(column)
            || self.is_shared(column)
            || field.phrase.has(LINE_NUMBER)
            || (!field.is_id() && field.phrase.has(MEASURE_OR_TIME))
            || (is_order && orders::is_payments_or_refunds(self.source))
    }

    /// Whether it is named as the ID of the source's own rows.
    fn is_row_id(&self, column: usize) -> bool {
        let source = self.source;
        let phrase = &source.fields[column].phrase;
        let is_named = phrase.id_stem().is_some_and(|stem| {
            let mut transactions = TRANSACTION.split_whitespace();
            let is_transaction = transactions.any(|word| stem.ends_with(word));
            (!stem.is_empty() && source.noun.words_before(stem).is_some())
                || (is_transaction && orders::is_payments_or_refunds(source))
        });
        self.is_line_id(column) || ((is_named || phrase.has(ROW_ID)) && !self.can_repeat(column))
    }

    /// `item_id` can be a product. It is a line's ID if it is unique beside a product's column.
    fn is_line_id(&self, column: usize) -> bool {
        let field = &self.source.fields[column];
        let mut others = self.source.fields.iter();
        let is_item = field.phrase.has("=itemid")
            && field.is_unique
            && others.any(|one| one.name != field.name && one.rank(&words::PRODUCT_KEY).is_some());
        !self.is_link(column) && (is_item || field.phrase.has(LINE_ID))
    }

    /// Whether it identifies a line within its order. The row numbers of a file do not.
    fn identifies_line(&self, column: usize) -> bool {
        let field = &self.source.fields[column];
        let is_number = field.phrase.has(LINE_NUMBER) && !field.counts_rows();
        self.is_line_id(column) || (is_number && !self.is_link(column))
    }
}
