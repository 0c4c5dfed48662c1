//! What shops call their tables, columns, statuses and events.
//!
//! [`crate::phrase`] says how the entries of a list match.

use tagma_core::schema::{Column, ColumnType, Name, TableSchema};

use crate::phrase::{Phrase, lower_words};

/// The words that suggest a role, and those that rule it out.
pub(crate) struct Role(pub(crate) &'static str, pub(crate) &'static str);

pub(crate) const ORDER_TABLE: Role = Role(
    "订单 销售 消费 交易 收银 小票 order orders purchase purchases sale sales receipts \
     transactions invoices invoice payments payment 到店 visits",
    "",
);
pub(crate) const REFUND_TABLE: Role = Role(
    "退款 退货 售后 refund refunds returns order_return sales_return",
    "含 with and",
);
pub(crate) const CATALOGUE: Role = Role("商品 产品 product products items catalogue catalog", "");
/// Tables that are named after products, but list something else.
pub(crate) const PRODUCT_GROUPS: Role = Role(
    "分类 品类 品牌 属性 category categories subcategory brand brands attribute attributes type \
     types model models line lines",
    "",
);
pub(crate) const ORDER_NUMBER: Role = Role(
    "主订单 订单号 订单编号 订单id order_number order_no order_id order_sn =order 小票号 小票编号 \
     单据号 单据编号 receipt_no receipt_number receipt_id =receipt invoice_no invoice_number \
     invoice_id =invoice bill_no ticket_no transaction_id basket_id visit_id 交易号 单号 流水号",
    "子订单 物流 快递 运单 支付单 退款单 退货单 售后单 sub",
);
/// Shopify's export calls the order number `Name`, and is recognized by its line items.
pub(crate) const SHOPIFY_LINE: Role = Role("lineitem", "");
pub(crate) const LINE_NUMBER: Role = Role(
    "行号 序号 line_no line_number item_no item_number =line =item =position",
    "",
);
pub(crate) const TIME: Role = Role(
    "下单 创建 ordered order created create purchase 付款 支付 paid",
    "",
);
pub(crate) const UPDATE_TIME: Role = Role("更新 修改 updated modified update modify", "");
pub(crate) const PAYMENT_TIME: Role = Role("付款 支付 paid pay payment", "due");
pub(crate) const CANCEL_TIME: Role = Role(
    "取消 作废 cancelled canceled cancel voided",
    "自动 截止 auto deadline",
);
pub(crate) const CURRENCY: Role = Role("currency 币种 货币", "presentment");
/// An exchange rate, or an amount in a fixed currency.
pub(crate) const CONVERTED: Role = Role(
    "汇率 本位币 人民币 exchange fx =rate base usd eur cny rmb",
    "",
);
pub(crate) const STATUS: Role = Role(
    "financial_status 订单状态 交易状态 order_status =状态 =status 支付状态 付款状态 \
     payment_status 状态 status order_state",
    "物流 发货 配送 评价 发票 会员 fulfillment fulfilment shipping delivery tax member marital",
);
/// Names that mean a status only if the values look like statuses.
pub(crate) const POSSIBLE_STATUS: Role = Role("=state =stage =result", "");
pub(crate) const EVENT: Role = Role(
    "=event event_name event_type =action 事件 行为 交易类型 单据类型 销售类型 业务类型 \
     transaction_type =type =kind =类型",
    "",
);

macro_rules! discounts {
    () => {
        "优惠 折扣 折让 减免 discount coupon promo promotion rebate "
    };
}
macro_rules! charges {
    () => {
        "运费 邮费 配送费 税额 税费 税金 shipping freight delivery tax vat fee "
    };
}

const NOT_PAID: &str = concat!(
    discounts!(),
    charges!(),
    "退 成本 原价 标价 积分 数量 余额 找零 佣金 次数 refund refunded returned points quantity qty \
     items products weight balance change tendered compare list id no count number key \
     cost_price integration 赠送 bonus"
);
const QUALIFIERS: &str =
    "before after with without including incl inc excluding excl ex 不含 含 前 后";
/// Names that give a key, a kind or a price, and not what is added or deducted.
const NOT_ADJUSTMENT: &str = "code id no key type count price 价 号 码";
pub(crate) const PAID: Role = Role(
    "实付 实际支付 实收 支付金额 付款金额 成交金额 paid pay_amount payment_amount payment_value",
    NOT_PAID,
);
pub(crate) const AMOUNT: Role = Role(
    "line_total line_amount 小计 =金额 =amount =total order_total grand_total 消费金额 销售额 \
     总金额 金额 总价 总额 合计 货款 total amount revenue sales spend gmv dollars order_value \
     subtotal",
    NOT_PAID,
);
/// An amount whose name says nothing else.
pub(crate) const PLAIN_AMOUNT: Role = Role(
    "line_total line_amount 小计 =金额 =amount =销售额 =消费金额",
    NOT_PAID,
);
/// The amount of a whole order, and not of a line or a payment.
pub(crate) const ORDER_TOTAL: Role = Role(
    "=total order_total grand_total order_value order_amount =revenue total_price total_amount \
     total_due 订单金额 订单总额 订单总金额 =总金额 应付金额",
    NOT_PAID,
);
pub(crate) const DISCOUNT: Role = Role(discounts!(), NOT_ADJUSTMENT);
/// What an order costs besides its goods.
pub(crate) const CHARGE: Role = Role(charges!(), NOT_ADJUSTMENT);
pub(crate) const PERCENT: Role = Role("percent percentage pct", "");
/// 折扣 is as often the share that is paid, in tenths or percent, as an amount.
pub(crate) const RATE: Role = Role("rate ratio 率 比 折扣", "");
/// What makes a discount an amount, and no rate.
pub(crate) const MONEY: Role = Role("金额 amount amt total cents", "");
pub(crate) const CENTS: Role = Role("cents fen", "");
pub(crate) const PRICE: Role = Role("成交价 单价 售价 价格 price item_cost unit_price", NOT_PAID);
/// A price before discounts, which matters only where there is no other.
pub(crate) const LIST_PRICE: Role = Role("list_price 标价 原价", "");
pub(crate) const PAYMENT_METHOD: Role = Role(
    "支付方式 付款方式 结算方式 收款方式 payment_method payment_type pay_type tender \
     pay_method paid_with paid_by =payment =method",
    "",
);
/// Payment methods that spend a customer's balance.
pub(crate) const STORED_VALUE: Role = Role(
    "储值 余额 卡扣 会员卡 卡金 充值卡 预存 钱包 stored_value balance store_credit account_credit \
     wallet prepaid member_card membership_card",
    "余额宝 微信钱包 apple google digital mobile e_wallet",
);
/// Sales that add to that balance.
pub(crate) const TOP_UP: Role = Role("充值 续充 top_up topup recharge reload", "");
pub(crate) const REFUND: Role = Role(
    "退款金额 退货金额 已退金额 退款 refunded refund refunds returned",
    "数量 单号 编号 状态 是否 quantity qty id no is status tax shipping",
);
pub(crate) const QUANTITY: Role = Role("=数量 =quantity 数量 件数 quantity qty units", "退");
pub(crate) const CATEGORY: Role = Role(
    "=category 品类 类目 类别 分类 大类 category category_name categories_name product_type",
    "id",
);
pub(crate) const ITEM: Role = Role(
    "商品名称 产品名称 项目名称 品名 标题 product_name products_name item_name lineitem_name \
     =商品 =产品 =项目 =product =item =project =package =title =description \
     服务项目 服务名称 预约项目 课程名称 service_name class_name =service =treatment",
    "",
);
pub(crate) const PRODUCT_KEY: Role = Role(
    "sku 商品编码 商品编号 商品id 产品编码 产品编号 项目编码 项目编号 商家编码 货号 条码 \
     product_id product_code item_id item_code stock_code barcode",
    "",
);
/// Columns about the customer, which do not describe a purchase.
pub(crate) const PERSONAL: Role = Role(
    "手机 电话 邮箱 地址 姓名 收货人 会员名 会员号 会员id 卡号 账号 身份证 留言 phone mobile email \
     address address1 address2 street zip postcode first_name last_name billing_name \
     shipping_name customer_name customer_note customer_id member_id user_id openid unionid \
     ship_name ship_address =customer =member",
    "",
);
/// Contact details that `looks_sensitive` does not know: fax numbers, and who receives an order.
pub(crate) const CONTACT: Role = Role(
    "=fax fax_no fax_number 传真 =shipname shipping_name billing_name recipient_name \
     receiver_name =收货人 =收件人 收货人姓名 收件人姓名",
    "store shop 门店 店铺",
);
/// Where or by whom something is sold.
pub(crate) const OUTLET: Role = Role(
    "store shop branch channel cashier 门店 店铺 渠道 收银员",
    "",
);

/// How an order is packed, which does not affect its payment.
pub(crate) const GIFT: Role = Role("gift 礼品 送礼", "card 卡");

/// The roles of a column with sales, the most telling first.
pub(crate) const SALES: [Role; 3] = [PAID, AMOUNT, PRICE];
/// The roles that a numeric column can have.
#[rustfmt::skip]
pub(crate) const NUMBERS: [Role; 14] = [
    PAID, AMOUNT, PRICE, LIST_PRICE, DISCOUNT, REFUND, QUANTITY, STATUS, LINE_NUMBER, ORDER_NUMBER,
    PRODUCT_KEY, OUTLET, PERSONAL, Role(NOT_PAID, ""),
];

// Statuses and event names match only as a whole: `unpaid` and `not paid` are not `paid`.
pub(crate) const COUNTED: &str = "paid completed complete processing shipped delivered fulfilled \
    success succeeded settled captured done finished partially_refunded trade_finished \
    trade_success in_process invoiced attended checked_out 完成 成功 正常 部分退款 未退款 无退款 \
    没有申请退款 卖家部分发货 买家已付款等待卖家发货 卖家已发货等待买家确认 已结算 \
    已核销 已到店";
pub(crate) const PENDING: &str = "pending pending_payment unpaid awaiting_payment on_hold \
    authorized draft checkout_draft wait_buyer_pay scheduled 挂单 草稿 待到店 待服务";
pub(crate) const CANCELLED: &str = "cancelled canceled void voided failed expired rejected trash \
    trade_closed unavailable no_show late_cancel 取消 关闭 作废 撤销 拒绝 失败 支付失败 无效订单 \
    爽约 未到店";
pub(crate) const REFUNDED: &str = "refunded refund returned return 退款 退货 退单 全额退款";
/// The steps that a Chinese status names as done or as awaited.
pub(crate) const PAYMENT_STEPS: &str = "付款 支付 结账 结清 收款 收费";
pub(crate) const DELIVERY_STEPS: &str = "出库 发货 配送 收货 确认收货 签收 评价";
/// A payment comes before an order, which may never be paid.
pub(crate) const PURCHASE_EVENTS: &str = "pay paid payment pay_order order_paid purchase \
    order_completed 支付 付款 支付成功 支付订单 购买 成交 消费 销售 sale buy treatment order \
    submit_order place_order order_created 下单 提交订单";

/// The position of a value in a list, ignoring case, punctuation and WooCommerce's prefix.
pub(crate) fn position_in(list: &str, value: &str) -> Option<usize> {
    let value = lower_words(value.strip_prefix("wc-").unwrap_or(value)).concat();
    let mut words = list.split_whitespace();
    words.position(|word| word.replace('_', "") == value)
}

/// The column that its name marks as the time of a row's last change, if the table has one.
pub fn update_time(table: &TableSchema) -> Option<&Name> {
    let is_time = |own| matches!(own, ColumnType::Timestamp | ColumnType::Date);
    UPDATE_TIME.columns(table, is_time).first().copied()
}

/// A column's name, header and labels.
fn column_names<'t>(table: &'t TableSchema, column: &'t Name) -> Vec<&'t str> {
    let mut names = vec![column.as_str()];
    names.extend(table.display_names.get(column).map(String::as_str));
    if let Some(labels) = table.labels.columns.get(column) {
        names.extend(labels.values().map(String::as_str));
    }
    names
}

/// A name without the part that only says what an amount includes: `Total incl. tax` is no tax,
/// and `优惠后金额` no discount.
fn unqualified(name: &str) -> Phrase {
    let phrase = Phrase::new(name);
    if !phrase.has(QUALIFIERS) {
        return phrase;
    }
    // `incl. 19% VAT`
    let words = phrase
        .snake
        .split('_')
        .filter(|word| word.parse::<u32>().is_err());
    let mut text = format!("_{}_", Vec::from_iter(words).join("_"));
    for word in concat!(discounts!(), charges!()).split_whitespace() {
        for qualifier in QUALIFIERS.split_whitespace() {
            let forms = if word.is_ascii() {
                [
                    format!("_{qualifier}_{word}_"),
                    format!("_{qualifier}_{word}s_"),
                ]
            } else {
                [format!("{qualifier}{word}"), format!("{word}{qualifier}")]
            };
            for form in forms {
                text = text.replace(&form, "_");
            }
            if let Some(start) = text.strip_suffix(&format!("{word}_{qualifier}_")) {
                text = start.to_owned();
            }
        }
    }
    Phrase::new(&text)
}

/// Whether a column is named as an amount before discounts.
pub(crate) fn is_gross(table: &TableSchema, column: &Name) -> bool {
    let mut names = column_names(table, column).into_iter().map(Phrase::new);
    names.any(|name| {
        name.has("gross subtotal 折前")
            || (name.has(discounts!()) && name.has("before without excluding excl ex 不含 前"))
    })
}

impl Role {
    /// Whether a value, such as a status, has the role.
    pub(crate) fn matches(&self, value: &str) -> bool {
        self.rank(&[value]).is_some()
    }

    /// How well the names of one thing suggest the role; 0 is best.
    pub(crate) fn rank(&self, names: &[&str]) -> Option<usize> {
        let names = Vec::from_iter(names.iter().copied().map(unqualified));
        if names.iter().any(|name| name.has(self.1)) {
            return None;
        }
        names.iter().filter_map(|name| name.position(self.0)).min()
    }

    pub(crate) fn fits_table(&self, table: &TableSchema) -> bool {
        let mut names = vec![table.name.as_str()];
        names.extend(table.labels.display.values().map(String::as_str));
        self.rank(&names).is_some()
    }

    pub(crate) fn column_rank(&self, table: &TableSchema, column: &Name) -> Option<usize> {
        self.rank(&column_names(table, column))
    }

    pub(crate) fn fits(&self, table: &TableSchema, column: &Name) -> bool {
        self.column_rank(table, column).is_some()
    }

    /// The columns of a suitable type that may have the role, the most likely first.
    pub(crate) fn columns<'t>(
        &self,
        table: &'t TableSchema,
        suits: fn(ColumnType) -> bool,
    ) -> Vec<&'t Name> {
        let suitable = data_columns(table).filter(|column| suits(column.column_type));
        let ranked = suitable.filter_map(|one| Some((self.column_rank(table, &one.name)?, one)));
        let mut ranked = Vec::from_iter(ranked);
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, one)| &one.name).collect()
    }
}

/// Whether a numeric column's name says what it is: money, a count, a code or a measure.
pub(crate) fn names_a_number(table: &TableSchema, column: &Name) -> bool {
    NUMBERS.iter().any(|role| role.fits(table, column))
}

/// The stored columns, except identifiers and Tagma's own.
pub(crate) fn data_columns(table: &TableSchema) -> impl Iterator<Item = &Column> {
    table.columns.iter().filter(move |column| {
        let mut identifiers = table.identifiers.iter();
        !column.name.as_str().starts_with('_') && !identifiers.any(|(_, one)| *one == column.name)
    })
}

pub(crate) fn is_number(found: ColumnType) -> bool {
    use ColumnType::{Decimal, Float, Int};
    matches!(found, Int | Float | Decimal { .. })
}

pub(crate) fn is_text(found: ColumnType) -> bool {
    found == ColumnType::Text
}

pub(crate) fn is_code(found: ColumnType) -> bool {
    matches!(found, ColumnType::Text | ColumnType::Int)
}

pub(crate) fn is_time(found: ColumnType) -> bool {
    matches!(found, ColumnType::Date | ColumnType::Timestamp)
}
