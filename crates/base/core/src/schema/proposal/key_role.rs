//! What the name of a column says about its use in a key, and the key scope that follows.

use crate::schema::{KeyScope, Name, TableSchema};

/// The suffixes of ID column names. This list and the following ones are separated by spaces.
const ID_SUFFIXES: &str = "uuid guid number num code key ref id no nr sn 编号 编码 号码 号 码";
const RECORDS: &str = "order transaction txn trade invoice receipt payment bill ticket booking \
                       appointment reservation purchase sale refund shipment visit event message \
                       record bestell 单 流水 交易 票 单据 预约 消息 记录";
/// Words for records that always belong to one customer, unlike events, messages or visits.
const SALES: &str = "order transaction txn trade invoice receipt bestell 订单 流水 交易";
const LINES: &str = "line lineitem position 行 明细";
const SHARED: &str = "sku spu product item goods variant article store shop branch 品 货 项目 \
                      服务 门店 店铺 条";
const UNFIT: &str = "customer user member client buyer account card phone mobile email device \
                     session anonymous visitor open union campaign coupon promo zip post postal \
                     category staff employee name month year week day date period time amount \
                     price total row index 客户 会员 用户 卡 手机 电话 邮箱 证 账 名 名称 月 月份 年 \
                     年份 日期 时间 金额 序";

/// What the name of a column suggests about its use in a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyRole {
    /// The number of an order, a payment or a similar record.
    Record,
    /// An ID of something that the other roles do not cover.
    Id,
    /// A position within a record, such as the line number of an order.
    Line,
    /// Something that many records refer to, such as a product or a store.
    Shared,
    /// Something unsuitable as a key: a person, a period, an amount or a row number.
    Unfit,
    /// The name suggests nothing.
    Unknown,
}

impl KeyRole {
    /// The role of the column with this name.
    pub fn of(name: &Name) -> Self {
        let (name, flat) = (name.as_str(), name.as_str().replace('_', ""));
        let ends_with = |text: &str, words: &str| words.split(' ').any(|w| text.ends_with(w));
        let mut suffixes = ID_SUFFIXES.split(' ');
        let split = suffixes.find_map(|suffix| Some((flat.strip_suffix(suffix)?, suffix)));
        let (subject, suffix) = split.unwrap_or((&flat, ""));
        let is_about = |words: &str| ends_with(subject, words) || ends_with(&flat, words);
        // The suffix must be a whole word: `paid` and `casino` are not IDs.
        let is_word = name.rsplit('_').next() == Some(suffix) || !suffix.is_ascii();
        let is_row_number = subject.is_empty() && matches!(suffix, "no" | "nr" | "num" | "number");
        let mut titles = ["name", "title", "名称", "名"].into_iter();
        let titled = titles.find_map(|title| flat.strip_suffix(title));
        if titled.is_some_and(|subject| ends_with(subject, SHARED)) {
            Self::Shared
        } else if is_about(UNFIT) || is_row_number {
            Self::Unfit
        } else if is_about(LINES) && !is_about("online offline") {
            Self::Line
        } else if is_about(SHARED) {
            Self::Shared
        } else if !suffix.is_empty() && ends_with(subject, RECORDS) {
            Self::Record
        } else if is_word || subject.is_empty() {
            Self::Id
        } else {
            Self::Unknown
        }
    }

    /// How many unique rows make the column a plausible key; `None` if it is never a key by itself.
    pub fn rows_min(self) -> Option<usize> {
        match self {
            Self::Record => Some(2),
            Self::Id => Some(20),
            Self::Unknown => Some(100),
            Self::Line | Self::Shared | Self::Unfit => None,
        }
    }
}

impl TableSchema {
    /// The scope for a new key when there are no rows to check it. `table` would hide rows if
    /// people shared a key, so it is proposed only for a computed key, a sale's number or `id`.
    pub fn proposed_key_scope(&self) -> KeyScope {
        let is_record = |name: &Name| {
            let is_sale = SALES.split(' ').any(|word| name.as_str().contains(word));
            name.as_str() == "id" || is_sale && KeyRole::of(name) == KeyRole::Record
        };
        if self.has_computed_key() || self.key.iter().any(is_record) {
            KeyScope::Table
        } else {
            KeyScope::Person
        }
    }
}
