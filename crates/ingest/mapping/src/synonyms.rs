//! How similar the name of an existing table, column or event is to one of a template.

/// Names in the templates, and what users call the same thing, the most likely first.
const SYNONYMS: [(&str, &str); 35] = [
    (
        "members crm_members",
        "会员 客户 顾客 用户 member customer client contact user",
    ),
    (
        "orders store_sales visits",
        "订单 销售 消费 交易 到店 order sale purchase transaction visit",
    ),
    (
        "online_events miniapp_events product_views",
        "线上 小程序 浏览 行为 埋点 online view event web",
    ),
    ("appointments", "预约 appointment booking"),
    ("wecom_contacts", "企业微信 企微 wecom"),
    ("checkups", "体检 checkup"),
    ("questionnaires", "问卷 questionnaire survey"),
    ("skin_tests", "肤质 皮肤 skin"),
    ("stores", "门店 store shop"),
    ("projects", "项目 商品 产品 treatment product"),
    (
        "amount",
        "实付金额 实付 实收 支付金额 成交金额 消费金额 订单金额 销售额 金额 amountpaid paid \
         amount total revenue price",
    ),
    ("category", "品类 类目 类别 分类 category"),
    (
        "product project package",
        "商品名称 产品名称 项目名称 商品 产品 项目 套餐 productname product item package sku",
    ),
    ("store store_id", "门店 店铺 store shop branch"),
    (
        "joined_on register_date",
        "入会 注册 开卡 加入 join regist signup signedup membersince created",
    ),
    (
        "consent marketing_consent",
        "营销 授权 订阅 consent optin marketing subscribed",
    ),
    ("birthday", "生日 出生 birth dob"),
    ("gender", "性别 gender sex"),
    ("city", "城市 city town"),
    ("level", "等级 级别 level tier grade"),
    ("channel source_channel", "来源 渠道 source channel"),
    (
        "consultant manager",
        "顾问 导购 管理师 负责人 consultant manager advisor",
    ),
    ("stored_value", "储值 余额 balance"),
    ("quantity", "数量 quantity qty"),
    ("coupon_amount", "优惠 折扣 coupon discount"),
    ("list_price", "标价 原价 listprice"),
    ("visit_id", "订单号 单号 orderid orderno ordernumber"),
    ("satisfaction", "满意 评分 rating satisfaction"),
    ("concern", "诉求 concern"),
    ("glucose", "血糖 glucose"),
    ("order treatment", "下单 购买 消费 支付 order purchase"),
    ("view", "浏览 查看 view"),
    ("cart", "加购 购物车 cart"),
    ("refund", "退款 退货 refund"),
    ("book", "预约 book"),
];

/// A name of fewer bytes is too likely to be a part of an unrelated word.
const PART_BYTES_MIN: usize = 4;

/// From 0 for unrelated names to 100 for equal ones. Both sides are a name, followed by its display
/// names.
pub(crate) fn similarity(template: &[&str], existing: &[&str]) -> usize {
    let existing: Vec<String> = existing.iter().map(|name| simplified(name)).collect();
    if template
        .iter()
        .any(|own| existing.contains(&simplified(own)))
    {
        return 100;
    }
    let is_listed = |names: &str| names.split(' ').any(|name| template.first() == Some(&name));
    let lists = SYNONYMS.iter().filter(|(names, _)| is_listed(names));
    let words = lists.flat_map(|(_, words)| words.split(' '));
    let scores = words.enumerate().map(|(rank, word)| {
        let is_part = word.len() >= PART_BYTES_MIN && existing.iter().any(|n| n.contains(word));
        let is_equal = existing.iter().any(|name| name == word);
        if is_equal || is_part {
            80 - 2 * rank + usize::from(is_equal)
        } else {
            0
        }
    });
    scores.max().unwrap_or(0)
}

fn simplified(name: &str) -> String {
    let letters = name.chars().filter(|letter| letter.is_alphanumeric());
    letters.flat_map(char::to_lowercase).collect()
}
