//! What each column of a file seems to hold, whichever table the user chooses for the file.

use std::collections::BTreeMap;

use tagma_core::schema::{
    ColumnType, IdentifierType, Name, Normalizer, TableSchema, looks_sensitive,
    proposal::is_chinese_mobile,
};

use super::{ColumnSample, ImportModel, ImportRequest, TableSample, people::PHONE};
use crate::{events::words, phrase::Phrase};

pub(super) const FULL_NAME: &str = "=姓名 =名字 =真实姓名 =客户姓名 =会员姓名 =顾客姓名 =用户姓名 \
    =客户名 =会员名 =顾客名 =客户名称 =会员名称 =顾客名称 =name =fullname =customername \
    =membername =clientname =contactname =names =customernames =membernames =clientnames";
const FIRST_NAME: &str = "=firstname =givenname";
const LAST_NAME: &str = "=lastname =familyname =surname";
const NICKNAME: &str = "昵称 =nickname";
const CODE_ENDINGS: &str = "编号 编码 号码 证号 卡号 工号 单号 邮编 id no zip zipcode postcode \
    postalcode";
/// What many customers share although it is a number, such as that of a store.
const SHARED_CODE: &str =
    "门店 店铺 渠道 等级 顾问 导购 *store *shop *branch *channel *tier *level";
const FREE_TEXT: &str = "备注 说明 地址 住址 昵称 *lastname *familyname *firstname *givenname \
    *surname *note *remark *comment *address";
const CATEGORIES_MAX: u64 = 5_000;
/// In a short file, any column has mostly different values.
const CATEGORIES_MIN: u64 = 50;

/// The proposal for one column of a sample.
#[derive(Debug, Clone)]
pub struct ProposedColumn {
    /// The position of its sample.
    pub sample: usize,
    /// Its name.
    pub name: Name,
    /// One of the words of the API's `ProposedColumn.meaning`. Empty: an ordinary value.
    pub meaning: &'static str,
    /// The type of its identifiers, which may not exist yet.
    pub identifier_type: Option<Name>,
    /// The region of its values as phone numbers. Empty: unknown.
    pub phone_region: String,
    /// The key column that it is named after, by existing table.
    pub parent_keys: BTreeMap<Name, Name>,
}

/// Describes every column of the samples. `types` are the existing identifier types.
pub fn propose_columns(
    request: &ImportRequest<'_>,
    model: &ImportModel,
    types: &[IdentifierType],
) -> Vec<ProposedColumn> {
    let mut proposed = Vec::new();
    for (position, sample) in request.samples.iter().enumerate() {
        let mut tables = model.tables.iter();
        let table = tables.find(|table| table.samples.contains(&position));
        for column in &sample.columns {
            let mut identifiers = table.iter().flat_map(|table| &table.identifiers);
            let planned = identifiers.find(|one| one.column == column.name);
            let planned = planned.map(|one| &one.type_name);
            let plain = plain_type(&column.name, planned, request.tables, types);
            let values = column.values.iter().filter(|value| !value.is_empty());
            let chinese = values.clone().filter(|value| is_chinese_mobile(value));
            let region = if chinese.count() * 2 > values.count() {
                "CN"
            } else {
                request.phone_region
            };
            let parents = request.tables.iter();
            let keys =
                parents.filter_map(|table| Some((table.name.clone(), key_of(table, column)?)));
            proposed.push(ProposedColumn {
                sample: position,
                name: column.name.clone(),
                meaning: meaning(column, sample),
                identifier_type: hashed_type(column, plain, types).or(plain).cloned(),
                phone_region: region.to_owned(),
                parent_keys: keys.collect(),
            });
        }
    }
    proposed
}

/// Whether a supposed header is an email address or has a long number, as identifiers do.
pub fn looks_like_data(header: &str) -> bool {
    let text = header.replace([' ', '-'], "");
    let mut numbers = text.split(|letter: char| !letter.is_ascii_digit());
    text.trim_matches('@').contains('@') || numbers.any(|number| number.len() >= 5)
}

fn meaning(column: &ColumnSample, sample: &TableSample) -> &'static str {
    let phrase = Phrase::new(column.name.as_str());
    let named = |list: &'static str| {
        let columns = sample.columns.iter();
        columns.filter(move |one| Phrase::new(one.name.as_str()).has(list))
    };
    let text_named = |list| named(list).find(|one| one.column_type == Some(ColumnType::Text));
    let is_column = |found: Option<&ColumnSample>| found.is_some_and(|one| one.name == column.name);
    let is_split = || {
        let parts = text_named(FIRST_NAME).and(text_named(LAST_NAME));
        parts.is_some() && text_named(FULL_NAME).is_none()
    };
    let names = [FULL_NAME, FIRST_NAME, NICKNAME];
    let is_name = names.iter().any(|list| phrase.has(list))
        && is_column(names.into_iter().find_map(text_named));
    let is_time = column.column_type.is_some_and(words::is_time);
    if is_name {
        if is_split() { "first_name" } else { "name" }
    } else if phrase.has(LAST_NAME) && is_split() {
        "last_name"
    } else if is_time && phrase.has("生日 出生 *birth =dob") && named("=年龄 =age").count() == 0
    {
        "birthday"
    } else if phrase.has("性别 *gender =sex") {
        "gender"
    } else if phrase.has("=event =eventname =事件 =事件名称 =行为") {
        "event"
    } else if is_code(column, &phrase) {
        "code"
    } else {
        ""
    }
}

fn is_code(column: &ColumnSample, phrase: &Phrase) -> bool {
    let is_number = phrase.ends_with(CODE_ENDINGS) && !phrase.has(SHARED_CODE);
    if column.column_type != Some(ColumnType::Text) {
        return is_number && column.column_type == Some(ColumnType::Int);
    }
    let half = column.value_count / 2;
    let example = column.values.first().map_or("", String::as_str);
    is_number
        || phrase.has(FREE_TEXT)
        || column.distinct_count > half.clamp(CATEGORIES_MIN, CATEGORIES_MAX)
        || (column.distinct_count > half && looks_sensitive(&phrase.snake, example))
}

fn normalizing<'t>(rule: &str, types: &'t [IdentifierType]) -> Option<&'t Name> {
    let found = types.iter().find(|one| one.normalize.name() == rule);
    found.map(|one| &one.name)
}

/// The catalog can know a column, or have another name for its planned type.
fn plain_type<'t>(
    column: &Name,
    planned: Option<&'t Name>,
    tables: &'t [TableSchema],
    types: &'t [IdentifierType],
) -> Option<&'t Name> {
    let declared = |name: &Name| types.iter().map(|one| &one.name).find(|one| *one == name);
    let mut used = tables.iter().flat_map(|table| &table.identifiers);
    // Every table can have an `id` of its own.
    let used = used.find(|(_, name)| name == column && name.as_str() != "id");
    declared(column)
        .or(used.map(|(type_name, _)| type_name))
        .or_else(|| declared(planned?))
        .or_else(|| normalizing(planned?.as_str(), types))
        .or(planned)
}

/// A marketplace's column of digests often has the header of the plain values.
fn hashed_type<'t>(
    column: &ColumnSample,
    plain: Option<&Name>,
    types: &'t [IdentifierType],
) -> Option<&'t Name> {
    let phrase = Phrase::new(column.name.as_str());
    let rules = [(PHONE, "phone"), ("邮箱 *email", "email")];
    let rule = rules.into_iter().find(|(list, _)| phrase.has(list));
    let by_header = rule.and_then(|(_, rule)| normalizing(rule, types));
    let plain = plain.or(by_header)?;
    let values = || column.values.iter().filter(|value| !value.is_empty());
    let found = types.iter().find(|one| {
        let length = if one.normalize == Normalizer::Md5 {
            32
        } else {
            64
        };
        let digests = values().filter(|value| {
            value.len() == length && value.bytes().all(|byte| byte.is_ascii_hexdigit())
        });
        one.is_hash_of(plain) && digests.count() * 2 > values().count()
    });
    found.map(|one| &one.name)
}

/// The key column of a possible parent that `column` is named after.
fn key_of(table: &TableSchema, column: &ColumnSample) -> Option<Name> {
    if !table.has_table_keys() || table.parent.is_some() {
        return None;
    }
    let phrase = Phrase::new(column.name.as_str());
    let stem = phrase.compact.strip_suffix("id").unwrap_or_default();
    // A child's own `id` is not its parent's.
    let found = table.key.iter().find(|key| match key.as_str() {
        "id" => Phrase::of_table(table.name.as_str()).ends_with(stem),
        _ => **key == column.name,
    });
    found.cloned()
}
