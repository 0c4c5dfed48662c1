//! Finds the table of customers, and the columns that identify people.

use std::collections::{BTreeMap, BTreeSet};

use tagma_core::schema::{
    Name,
    proposal::{ProposedNormalization, is_chinese_mobile, is_email_address, is_phone_number},
};

use super::{
    ImportRequest, PlannedIdentifier,
    customer_columns::{ChosenColumns, CustomerColumn},
    names::STAFF,
    orders,
    source::{Field, ORDER_DATE, Source, is_placeholder},
};
use crate::events::{Content, words};

const MEMBER: &str = "member";
const CUSTOMER: &str = "customer";
const PLATFORM_IDS: [&str; 3] = ["unionid", "openid", "external_userid"];
pub(super) const PHONE: &str = "手机 电话 联系方式 *phone *mobile tel cell";
/// Columns about the recipient of an order, who is usually the buyer, but not of a gift.
pub(super) const RECIPIENT: &str = "*receiver *recipient shipping ship 收货 收件";
/// Columns that can be about another person than the customer, or about a business.
const OTHER_PARTY: &str = "*billing bill *fax *referr *invit parent emergency store shop company \
    by 传真 推荐 邀请 介绍 紧急 门店 添加人";
/// The digits of a phone number that do not depend on how its country and area are written.
const PHONE_DIGITS: usize = 8;
const OTHER_CUSTOMER: &str = "*referr *invit parent by 推荐 邀请 介绍";
const STAFF_COLUMN: &str = "hire_date hired salary report_to 入职 工资 工号";
/// Tables of things and places, even if they have a phone number or an owner.
const THING: &str = "product category brand sku store shop office branch shipper carrier \
    warehouse location region territory 商品 产品 分类 品牌 门店 店铺 仓库";
const PROFILE: &str = "姓名 昵称 性别 生日 出生 年龄 等级 级别 积分 注册 入会 开卡 办卡 =name \
    first_name last_name full_name customer_name member_name nickname gender sex *birth dob age \
    tier level point *regist *signup joined";

pub(super) fn has_phones(field: &Field<'_>) -> bool {
    if field.phrase.has(PHONE) {
        return field.mostly(is_phone_number);
    }
    !field.is_id() && field.mostly(is_chinese_mobile)
}

/// The type of a column with a person's own phone numbers, addresses or IDs on a platform.
fn contact_type(field: &Field<'_>) -> Option<&'static str> {
    let mut others = [RECIPIENT, OTHER_PARTY, STAFF].into_iter();
    if others.any(|list| field.phrase.has(list)) || field.values.is_empty() {
        return None;
    }
    let mut platforms = PLATFORM_IDS.into_iter();
    platforms
        .find(|name| field.phrase.compact.ends_with(&name.replace('_', "")))
        .or_else(|| has_phones(field).then_some("phone"))
        .or_else(|| field.mostly(is_email_address).then_some("email"))
}

/// Whether the members mostly have different values, unlike with a placeholder.
fn differs_by_member(field: &Field<'_>, member: &Field<'_>) -> bool {
    let rows = field.sample.values.iter().zip(&member.sample.values);
    let rows = rows.filter(|(value, member)| !value.is_empty() && !member.is_empty());
    let members = BTreeSet::from_iter(rows.map(|(_, member)| member));
    field.values.len() * 5 >= members.len() * 4
}

/// An e-mail address or a phone number, without the differences between its notations.
fn comparable(value: &str) -> String {
    if value.contains('@') {
        return value.trim().to_lowercase();
    }
    let digits = value.chars().rev().filter(char::is_ascii_digit);
    digits.take(PHONE_DIGITS).collect()
}

/// The member and the contact of each row that has both.
fn contacts_by_member<'a>(member: &Field<'a>, contact: &Field<'a>) -> Vec<(&'a str, String)> {
    let rows = member.sample.values.iter().zip(&contact.sample.values);
    let rows = rows.filter(|(member, contact)| !is_placeholder(member) && !is_placeholder(contact));
    Vec::from_iter(rows.map(|(member, contact)| (member.as_str(), comparable(contact))))
}

/// Whether at least four in five of the rows of `listed` members have the member's own contact.
fn mostly_agrees(rows: &[(&str, String)], listed: &BTreeMap<&str, String>) -> bool {
    let mut compared = 0_usize;
    let mut equal = 0_usize;
    for (member, contact) in rows {
        if let Some(own) = listed.get(member) {
            compared += 1;
            equal += usize::from(own == contact && !own.is_empty());
        }
    }
    equal >= 2 && equal * 5 >= compared * 4
}

/// `sales_by_store` has sales, not stores.
fn is_thing(source: &Source<'_>) -> bool {
    source.noun.ends_with(THING) && !orders::has_order_name(source)
}

pub(super) fn is_staff(source: &Source<'_>) -> bool {
    let noun = &source.noun;
    if noun.is_customer_table() && !noun.is_user_table() {
        return false;
    }
    let has_staff_column = source.fields.iter().any(|one| one.phrase.has(STAFF_COLUMN));
    // A receipt names its cashier.
    let is_of_sales = customer_column(source).is_some() || orders::order_number(source).is_some();
    noun.has(STAFF) || (has_staff_column && !is_of_sales)
}

/// The column that is named like a customer's number, or else like a customer.
fn customer_column(source: &Source<'_>) -> Option<usize> {
    let named =
        source.fields_where(|one| one.phrase.is_customer_column() && !one.values.is_empty());
    named.into_iter().min_by_key(|position| {
        let field = &source.fields[*position];
        (!field.is_id(), field.phrase.compact.starts_with("user"))
    })
}

pub(super) fn contacts(source: &Source<'_>) -> Vec<usize> {
    source.fields_where(|field| contact_type(field).is_some())
}

pub(super) fn traits(source: &Source<'_>) -> usize {
    source.fields_where(|field| field.phrase.has(PROFILE)).len()
}

/// Whether each row describes a customer, and not something that a customer did.
pub(super) fn is_per_customer(source: &Source<'_>) -> bool {
    if source.noun.is_customer_table() {
        return true;
    }
    let mut identifying = customer_column(source).into_iter().chain(contacts(source));
    let repeats = (identifying.next()).is_some_and(|one| !source.fields[one].is_mostly_unique());
    let has_events = matches!(source.content, Some(Content::Event(_) | Content::TopUps))
        && !source.activity_dates().is_empty()
        && traits(source) < 2;
    if repeats
        || has_events
        || orders::has_order_name(source)
        || orders::order_number(source).is_some()
    {
        return false;
    }
    // In a short export of visits, too, every customer appears once.
    source.activity_dates().into_iter().all(|date| {
        let phrase = &source.fields[date].phrase;
        if phrase.has("*creat 创建") {
            traits(source) >= 1
        } else {
            traits(source) >= 3 && !phrase.has(ORDER_DATE)
        }
    })
}

/// The lowest score that rests on more than links.
pub(super) const CERTAIN_SCORE: usize = 4;

/// How much a source looks like the list of customers. `None`: it is not one.
pub(super) fn customer_score(sources: &[Source<'_>], position: usize) -> Option<usize> {
    let source = &sources[position];
    let is_named = source.noun.is_customer_table();
    let number = customer_column(source);
    let has_contacts = !contacts(source).is_empty();
    let dated = Vec::from_iter(sources.iter().filter(|other| {
        other.links.iter().any(|link| link.target == position) && !other.activity_dates().is_empty()
    }));
    let is_extension = source
        .links
        .iter()
        .any(|link| Some(link.field) == number && sources[link.target].noun.is_customer_table());
    let is_identified = number.is_some() || has_contacts || source.key.len() == 1;
    let is_product = |key: &usize| source.fields[*key].rank(&words::PRODUCT_KEY).is_some();
    if is_extension || !is_identified || is_thing(source) || source.key.iter().any(is_product) {
        return None;
    }
    // Without a telling name, only a table that dated rows need for their customer qualifies.
    let is_needed = (dated.iter())
        .any(|one| customer_column(one).is_none() && contacts(one).is_empty() && !is_staff(one));
    let is_priced = source.has_amount() && !has_contacts && number.is_none();
    let is_described = number.is_some() || (has_contacts && traits(source) > 0);
    let is_likely = (is_described || is_needed) && !is_priced && is_per_customer(source);
    let signs = [
        (is_named, 4),
        (is_named && !source.noun.is_user_table(), 2),
        (number.is_some(), 2),
        (has_contacts, 2),
        (traits(source) > 1, 1),
        (!dated.is_empty(), 3),
    ];
    let points = signs.into_iter().filter(|(is_true, _)| *is_true);
    (is_named || is_likely).then(|| points.map(|(_, points)| points).sum())
}

/// Assigns identifier types, so that the columns with the same people get the same type.
pub(super) struct IdentifierFinder<'s> {
    pub(super) request: &'s ImportRequest<'s>,
    pub(super) sources: &'s [Source<'s>],
    /// The position of the list of customers.
    pub(super) customers: Option<usize>,
    pub(super) chosen: &'s ChosenColumns,
}

impl IdentifierFinder<'_> {
    /// The identifiers of a source, highest priority first.
    pub(super) fn identifiers(&self, position: usize) -> Vec<PlannedIdentifier> {
        let source = &self.sources[position];
        if let Some(table) = source.existing {
            let stored = table.identifiers.iter();
            return Vec::from_iter(stored.map(|(name, column)| plain(name.clone(), column, false)));
        }
        let is_customers = self.customers == Some(position);
        if !is_customers && is_thing(source) && !self.chosen.contains_key(&position) {
            return Vec::new();
        }
        let mut found = if is_customers {
            self.member_numbers(position)
        } else {
            Vec::from_iter(self.customer_of(position))
        };
        let member = found
            .first()
            .and_then(|one| source.field_named(&one.column));
        let member = member.map(|member| &source.fields[member]);
        let is_linked = !is_customers && self.customers.is_some();
        if is_linked && member.is_some_and(Field::identifies_every_row) {
            return found;
        }
        let mut fields = Vec::from_iter(source.fields.iter());
        fields.retain(|field| member.is_none_or(|member| differs_by_member(field, member)));
        let mut contacts = Vec::from_iter(fields.into_iter().filter_map(|one| self.contact(one)));
        if is_linked && let Some(number) = found.first() {
            contacts.extend(self.confirmed_contacts(source, number).unwrap_or_default());
        }
        // People can share a phone or an address, but not an account.
        contacts.sort_by_key(|one| ["phone", "email"].contains(&one.type_name.as_str()));
        for contact in contacts {
            let mut known = found.iter();
            if !known.any(|one| one.type_name == contact.type_name || one.column == contact.column)
            {
                found.push(contact);
            }
        }
        found
    }

    /// The columns that repeat the phone number or the e-mail address which the list of customers
    /// has for the row's `number`. Such a column is the buyer's, unless it names a recipient.
    fn confirmed_contacts(
        &self,
        source: &Source<'_>,
        number: &PlannedIdentifier,
    ) -> Option<Vec<PlannedIdentifier>> {
        let customers = self.customers?;
        let list = &self.sources[customers];
        let known = self.identifiers(customers);
        let listed_number = known.iter().find(|one| one.type_name == number.type_name)?;
        let listed_member = &list.fields[list.field_named(&listed_number.column)?];
        let member = &source.fields[source.field_named(&number.column)?];
        let mut confirmed = Vec::new();
        for identifier in &known {
            let Some(position) = list.field_named(&identifier.column) else {
                continue;
            };
            let own = &list.fields[position];
            if !has_phones(own) && !own.mostly(is_email_address) {
                continue;
            }
            let listed = BTreeMap::from_iter(contacts_by_member(listed_member, own));
            let agreeing = source.fields.iter().find(|field| {
                !field.phrase.has(RECIPIENT)
                    && mostly_agrees(&contacts_by_member(member, field), &listed)
            });
            confirmed.extend(agreeing.map(|field| PlannedIdentifier {
                column: field.name.clone(),
                ..identifier.clone()
            }));
        }
        Some(confirmed)
    }

    /// The numbers in the list of customers: the member number, and those that links use.
    fn member_numbers(&self, position: usize) -> Vec<PlannedIdentifier> {
        let source = &self.sources[position];
        // Olist's `customer_id` is new for each order, and `customer_unique_id` is the person.
        let mut numbers =
            source.fields_where(|one| one.phrase.is_customer_column() && one.phrase.has("unique"));
        let links = self.sources.iter().flat_map(|other| &other.links);
        let links = links.filter(|link| link.target == position);
        numbers.extend(links.map(|link| link.target_field));
        if numbers.is_empty() {
            numbers.extend(customer_column(source));
        }
        if numbers.is_empty()
            && let [key] = source.key[..]
            && (source.fields[key].is_id() || contacts(source).is_empty())
        {
            numbers.push(key);
        }
        let mut found: Vec<PlannedIdentifier> = Vec::new();
        for field in numbers.into_iter().map(|number| &source.fields[number]) {
            if found.iter().any(|one| one.column == *field.name) {
                continue;
            }
            let is_first = found.iter().all(|one| !one.is_unique);
            let contact = self.contact(field);
            found.push(contact.unwrap_or_else(|| self.number(field, is_first)));
        }
        let accounts = self.chosen.values().flatten().filter_map(|one| one.listed);
        for field in accounts.map(|account| &source.fields[account]) {
            if found.iter().all(|one| one.column != *field.name) {
                found.push(self.account(field));
            }
        }
        found
    }

    /// A column that identifies customers without being their member number.
    fn account(&self, field: &Field<'_>) -> PlannedIdentifier {
        self.contact(field)
            .unwrap_or_else(|| self.number(field, false))
    }

    /// A chosen column has the type of the column with its values in the list of customers.
    fn chosen_identifier(&self, source: &Source<'_>, chosen: &CustomerColumn) -> PlannedIdentifier {
        let field = &source.fields[chosen.field];
        let listed = self
            .customers
            .zip(chosen.listed)
            .and_then(|(list, listed)| {
                let mut known = self.identifiers(list).into_iter();
                known.find(|one| one.column == *self.sources[list].fields[listed].name)
            });
        PlannedIdentifier {
            column: field.name.clone(),
            ..listed.unwrap_or_else(|| self.account(field))
        }
    }

    /// The column with the customer of a row.
    pub(super) fn customer_of(&self, position: usize) -> Option<PlannedIdentifier> {
        if let Some(chosen) = self.chosen.get(&position) {
            return Some(self.chosen_identifier(&self.sources[position], chosen.as_ref()?));
        }
        self.listed_customer(position).or_else(|| {
            // The members may be loaded already, and the list here be another, such as of contacts.
            let source = &self.sources[position];
            let is_used = |field: &&Field<'_>| {
                let mut used = self.request.tables.iter().flat_map(|one| &one.identifiers);
                used.any(|(_, column)| column == field.name)
            };
            let field = match customer_column(source) {
                Some(column) => Some(&source.fields[column]).filter(is_used),
                // Beside contact details, a number such as `card_no` may be a gift card's.
                None if !contacts(source).is_empty() => None,
                None => source
                    .fields
                    .iter()
                    .filter(is_used)
                    .find(|field| field.phrase.id_stem().is_some_and(|stem| !stem.is_empty())),
            };
            field.map(|field| self.number(field, false))
        })
    }

    /// The column with the customer of a row, as far as the sources of this import decide it.
    fn listed_customer(&self, position: usize) -> Option<PlannedIdentifier> {
        let source = &self.sources[position];
        let named = customer_column(source).map(|column| &source.fields[column]);
        let Some(customers) = self.customers else {
            // `user_id` in one file and `customer_id` in another need not be the same numbers.
            let field = named?;
            let mut all = self.sources.iter();
            let first = all.find_map(|one| Some(&one.fields[customer_column(one)?]))?;
            let is_same = first.phrase.compact == field.phrase.compact;
            return Some(self.number(field, is_same));
        };
        let list = &self.sources[customers];
        let links = source.links.iter().filter(|link| link.target == customers);
        let pairs = links.map(|link| (&source.fields[link.field], &list.fields[link.target_field]));
        let pairs =
            pairs.filter(|(own, _)| !own.phrase.has(OTHER_CUSTOMER) && !own.phrase.has(STAFF));
        let linked = pairs.min_by_key(|(own, _)| !own.phrase.is_customer_column());
        // A list with only the new customers has few of the values.
        let (own, theirs) = linked.or_else(|| {
            let own = named?;
            let mut fields = list.fields.iter();
            Some((
                own,
                fields.find(|one| one.phrase.compact == own.phrase.compact)?,
            ))
        })?;
        let mut known = self.identifiers(customers).into_iter();
        let mut identifier = known.find(|one| one.column == *theirs.name)?;
        identifier.column = own.name.clone();
        Some(identifier)
    }

    /// A customer's number, with the type that existing tables give to a column of its name.
    fn number(&self, field: &Field<'_>, is_member: bool) -> PlannedIdentifier {
        let tables = self.request.tables.iter();
        let mut used = tables.flat_map(|table| &table.identifiers);
        let used = used.find(|(_, column)| column == field.name && column.as_str() != "id");
        let mut types = self.request.identifier_types.iter();
        let known = used.map(|(name, _)| name);
        let type_name = match known.or_else(|| types.find(|name| *name == field.name)) {
            Some(name) => name.clone(),
            None if is_member => type_named(self.member_type(field)),
            None => field.name.clone(),
        };
        plain(type_name, field.name, is_member)
    }

    /// Without a list of customers, a column `customer` names its type, as it does in a load. A
    /// later list must then use that type, or its people would have no orders.
    fn member_type(&self, field: &Field<'_>) -> &'static str {
        let types = self.request.identifier_types;
        let exists = |name: &str| types.iter().any(|one| one.as_str() == name);
        let is_named = self.customers.is_none() && field.name.as_str() == CUSTOMER;
        if !exists(MEMBER) && (is_named || exists(CUSTOMER)) {
            CUSTOMER
        } else {
            MEMBER
        }
    }

    /// `None` also for phone numbers whose region is unknown.
    fn contact(&self, field: &Field<'_>) -> Option<PlannedIdentifier> {
        let kind = contact_type(field)?;
        let mut identifier = plain(type_named(kind), field.name, false);
        if self
            .request
            .identifier_types
            .contains(&identifier.type_name)
        {
            return Some(identifier);
        }
        let region = self.request.phone_region;
        identifier.normalize = match kind {
            "phone" => {
                let values = Vec::from_iter(field.values.iter().copied());
                ProposedNormalization::of_phones(&values, region)?.to_string()
            }
            "email" => kind.to_owned(),
            _ => String::new(),
        };
        Some(identifier)
    }
}

fn type_named(name: &str) -> Name {
    Name::new(name).expect("the proposed types have valid names")
}

fn plain(type_name: Name, column: &Name, is_unique: bool) -> PlannedIdentifier {
    PlannedIdentifier {
        type_name,
        column: column.clone(),
        normalize: String::new(),
        is_unique,
    }
}
