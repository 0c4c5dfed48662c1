//! Recognizes columns of personal data by their names and values.

use super::{ColumnType, Name, NewColumn, Sensitivity, TableSchema};

/// Words that make a column sensitive wherever they are in its name.
const SENSITIVE_WORDS: &str = "身份证 证件号 护照 银行卡 住址 病史 诊断 过敏 idcard id_card id_number \
    national_id passport ssn iban bank_account salary income diagnosis diagnoses allergy allergies \
    address_line";

/// Endings of the names of columns with contact details. `phone_model` and `email_consent` have
/// none.
const CONTACT_ENDINGS: &str = "地址 住址 电话 电话号码 手机 手机号 手机号码 联系方式 邮箱 微信号 \
    address address_line street phone telephone tel mobile phone_no phone_number phonenumber \
    mobile_no mobile_number email e_mail";

/// Endings of the names of columns with a person's name, or with text that a person has written.
const FREE_TEXT_ENDINGS: &str = "姓名 名字 昵称 用户名 会员名 客户名称 会员名称 收货人 收件人 联系人 \
    备注 留言 评论 first_name last_name full_name real_name given_name family_name user_name \
    customer_name member_name buyer_name contact_name billing_name shipping_name firstname \
    lastname fullname username surname nickname nick recipient note notes comment comments remark \
    remarks memo message feedback";

/// Beginnings of the names of columns that describe the business, such as `store_address`.
const BUSINESS_BEGINNINGS: &str = "门店 店铺 页面 图片 链接 营业 销售 store shop page";

/// Endings of the names of columns with serial numbers, which can resemble phone numbers by chance.
const SERIAL_ENDINGS: &str = "单号 编号 编码 流水号 id no sn code sku";

/// Converts `Shipping Address2` to `_shipping_address_`, so that English words match only as a
/// whole.
fn delimited(name: &str) -> String {
    let mut text = String::from("_");
    let mut follows_lowercase = false;
    for letter in name.chars().chain(['_']) {
        let is_boundary = !letter.is_alphabetic() || (follows_lowercase && letter.is_uppercase());
        if is_boundary && !text.ends_with('_') {
            text.push('_');
        }
        if letter.is_alphabetic() {
            text.extend(letter.to_lowercase());
        }
        follows_lowercase = letter.is_lowercase();
    }
    text
}

/// Whether `test` holds for the name and one of `words`. Chinese words have no boundaries.
fn has_word(name: &str, words: &str, test: fn(&str, &str) -> bool) -> bool {
    let name = delimited(name);
    words.split(' ').any(|word| {
        if word.is_ascii() {
            test(&name, &format!("_{word}_"))
        } else {
            test(name.trim_matches('_'), word)
        }
    })
}

fn has_ending(name: &str, words: &str) -> bool {
    has_word(name, words, |name, word| name.ends_with(word))
}

fn is_email(value: &str) -> bool {
    let domain = value.split_once('@').filter(|(user, _)| !user.is_empty());
    let is_host = |host: &str| host.contains('.') && host.ends_with(char::is_alphabetic);
    !value.contains([' ', '/']) && domain.is_some_and(|(_, host)| is_host(host))
}

/// Whether a value is an international phone number, or a Chinese mobile number.
fn is_phone(value: &str) -> bool {
    match value.replace([' ', '-'], "").as_bytes() {
        [b'+', rest @ ..] => (10..=15).contains(&rest.len()) && rest.iter().all(u8::is_ascii_digit),
        [b'1', b'3'..=b'9', rest @ ..] => rest.len() == 9 && rest.iter().all(u8::is_ascii_digit),
        _ => false,
    }
}

/// Whether a column seems to hold contact details, document numbers, income or health data.
/// `example` is one of its values, or empty.
pub fn looks_sensitive(name: &str, example: &str) -> bool {
    let is_personal = has_word(name, SENSITIVE_WORDS, |name, word| name.contains(word))
        || has_ending(name, CONTACT_ENDINGS)
        || has_ending(name, "收入")
        || is_email(example)
        || (is_phone(example) && !has_ending(name, SERIAL_ENDINGS));
    is_personal && !is_of_business(name)
}

/// Whether a name suggests people's phone numbers, or their postal or e-mail addresses.
pub fn looks_like_contact(name: &str) -> bool {
    has_ending(name, CONTACT_ENDINGS) && !is_of_business(name)
}

fn is_of_business(name: &str) -> bool {
    has_word(name, BUSINESS_BEGINNINGS, |name, word| {
        name.starts_with(word)
    })
}

/// Whether a text column's name suggests people's names, or text that a person has written.
pub fn looks_like_free_text(name: &str) -> bool {
    name.eq_ignore_ascii_case("name") || has_ending(name, FREE_TEXT_ENDINGS)
}

impl ColumnType {
    /// Whether a column of this type can be proposed as sensitive. Booleans, dates and timestamps,
    /// such as `has_email` or `diagnosis_date`, cannot.
    pub fn can_look_sensitive(self) -> bool {
        !matches!(self, Self::Bool | Self::Date | Self::Timestamp)
    }
}

impl TableSchema {
    /// Whether a column has no sensitivity, and one may be proposed. Identifiers are hidden
    /// already, unparsed values inherit theirs, and hiding a structural column would hide the
    /// table.
    pub fn lacks_sensitivity(&self, name: &Name) -> bool {
        let column = self.column(name.as_str());
        self.kind.is_of_people()
            && column.is_some_and(|column| column.column_type.can_look_sensitive())
            && self.declared_sensitivity(name).is_none()
            && self.source_of_unparsed(name).is_none()
            && self.identifiers.iter().all(|(_, column)| column != name)
            && self.structural_columns().all(|column| column != name)
    }

    /// Whether a column [lacks a sensitivity](Self::lacks_sensitivity) and looks sensitive.
    pub fn is_proposed_sensitive(&self, name: &Name, example: &str) -> bool {
        let header = self
            .display_names
            .get(name)
            .map_or(name.as_str(), String::as_str);
        (looks_sensitive(header, example) || looks_sensitive(name.as_str(), ""))
            && self.lacks_sensitivity(name)
    }

    /// Marks as `sensitive` the columns that `stored` lacks, that declare no sensitivity, and that
    /// look sensitive by their names or, according to `sampled`, by their values.
    pub fn protect_new_columns(&mut self, stored: Option<&Self>, sampled: &[NewColumn]) {
        for name in Vec::from_iter(self.columns.iter().map(|column| column.name.clone())) {
            let is_new = stored.is_none_or(|stored| stored.column(name.as_str()).is_none());
            let is_personal = || {
                let has_values = sampled
                    .iter()
                    .any(|one| one.name == name && one.is_personal);
                self.is_proposed_sensitive(&name, "") || has_values && self.lacks_sensitivity(&name)
            };
            if is_new && is_personal() {
                self.sensitivity.push((name, Sensitivity::Sensitive));
            }
        }
    }

    /// Keeps the column sensitivities of `stored` that this definition omits, and their order.
    pub fn keep_sensitivity_of(&mut self, stored: &Self) {
        for (name, level) in &stored.sensitivity {
            if self.column(name.as_str()).is_some() && self.declared_sensitivity(name).is_none() {
                self.sensitivity.push((name.clone(), *level));
            }
        }
        let position = |name: &Name| stored.sensitivity.iter().position(|(own, _)| own == name);
        self.sensitivity
            .sort_by_cached_key(|(name, _)| position(name).unwrap_or(usize::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn personal_columns_are_recognized_by_name_or_value() {
        for (name, example, expected) in [
            ("收货地址", "", true),
            ("Shipping Address2", "", true),
            ("backupPhone", "", true),
            ("diagnosis_code", "", true),
            ("f7", "139 0000 0001", true),
            ("contact", "li@example.com", true),
            ("order_no", "13900000001", false),
            ("门店地址", "", false),
            ("手机型号", "X1", false),
            ("email_consent", "yes", false),
            ("hotel", "@home.now", false),
            ("sdk", "web@1.2", false),
        ] {
            assert_eq!(looks_sensitive(name, example), expected, "{name}");
        }
    }
}
