//! What a column's header says about its numbers: codes, amounts, or neither.
//!
//! The values alone cannot tell the order number `1001` from the amount `1001`.

/// What the numbers of a column stand for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Meaning {
    /// They name something, as an order number or a postcode does.
    Code,
    /// They are numbers that nobody adds up, such as an age or a unit price.
    Attribute,
    /// They are added up.
    Amount,
    #[default]
    Unknown,
}

/// Last words of the headers of codes.
const CODE_WORDS: &str = "id ids uid uuid no nr nbr number numero número code codigo código key \
    ref reference sku ean upc gtin isbn imei iban card account pin zip plz cep phone tel mobile \
    fax qq version build model size room tags userid orderid orderno";

/// First words of the headers of codes, as in `id_cliente`.
const CODE_STARTS: &str = "id nr código codigo";

/// Endings of the headers of codes, for languages that join words.
const CODE_ENDINGS: &str =
    "nummer code phone telefon 号 號 码 碼 邮编 电话 手机 身份证 流水 版本 コード 번호";

const ATTRIBUTE_WORDS: &str = "year month week day quarter age level tier grade rank rating rate \
    ratio percent percentage pct average avg lat latitude lon lng longitude status type jahr";

/// Parts of the headers of attributes, in which words are joined.
const ATTRIBUTE_PARTS: &str = "unitprice priceper einzelpreis stückpreis \
    单价 單價 単価 率 比例 年份 月份 年龄 等级 经度 纬度";

const AMOUNT_WORDS: &str = "amount amt total subtotal sum price cost fee fees freight shipping \
    tax vat discount revenue sales spend paid payment refund balance profit value points qty \
    quantity count weight importe monto valor montant prix";

const AMOUNT_PARTS: &str =
    "betrag summe preis kosten umsatz menge 额 額 价 價 费 費 款 付 合计 总计 数 量 积分 优惠";

impl Meaning {
    /// The meaning that a header, or the last key of a JSON path, suggests.
    pub(crate) fn of(header: &str) -> Self {
        // A unit in brackets is not the last word.
        let name = header.split(['(', '（', '[']).next().unwrap_or_default();
        let words = words(name);
        let joined = words.concat();
        let is_in = |list: &str, word: &String| list.split(' ').any(|known| known == word);
        let has_part = |list: &str| list.split(' ').any(|part| joined.contains(part));
        let ends_in = |list: &str| words.last().is_some_and(|word| is_in(list, word));
        if ends_in(CODE_WORDS)
            || words.first().is_some_and(|word| is_in(CODE_STARTS, word))
            || CODE_ENDINGS.split(' ').any(|end| joined.ends_with(end))
            || name.contains('#')
        {
            Self::Code
        } else if ends_in(ATTRIBUTE_WORDS) || has_part(ATTRIBUTE_PARTS) || header.contains('%') {
            Self::Attribute
        } else if words.iter().any(|word| is_in(AMOUNT_WORDS, word)) || has_part(AMOUNT_PARTS) {
            Self::Amount
        } else {
            Self::Unknown
        }
    }
}

/// Whether a header suggests dates.
pub(super) fn names_a_date(header: &str) -> bool {
    const ENDS: &str = "at on since until time born dob birthday birthdate joined created expiry";
    let words = words(header);
    words
        .last()
        .is_some_and(|last| ENDS.split(' ').any(|end| end == last))
        || words.iter().any(|word| word == "date" || word == "fecha")
        || ["datum", "日期", "时间", "生日", "到期", "有效期"]
            .iter()
            .any(|part| words.concat().contains(part))
}

/// The words of `Order No.`, `order_no` or `orderNo`, in lower case.
fn words(header: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_lower = false;
    for c in header.chars() {
        if !c.is_alphanumeric() || follows_lower && c.is_uppercase() {
            spaced.push(' ');
        }
        if c.is_alphanumeric() {
            spaced.extend(c.to_lowercase());
        }
        follows_lower = c.is_lowercase();
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_suggest_what_their_numbers_are() {
        let cases = [
            (
                Meaning::Code,
                "Order No.|paymentId|address.zip|Order #|订单号|Kundennummer|id_cliente|app_version",
            ),
            (
                Meaning::Attribute,
                "Unit Price|tax_rate|Discount (%)|age|单价（元）",
            ),
            (
                Meaning::Amount,
                "paid|Order Total (EUR)|shippingFee|实付金额|Gesamtbetrag|件数",
            ),
            (Meaning::Unknown, "n|order|valid|number_of_visits|"),
        ];
        for (expected, headers) in cases {
            for header in headers.split('|') {
                assert_eq!(Meaning::of(header), expected, "{header}");
            }
        }
    }
}
