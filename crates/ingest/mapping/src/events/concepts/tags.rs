//! Proposes the tags of concepts from lists of members and of cards.

use std::cmp::Reverse;

use serde_json::{Value as Json, json};
use tagma_core::{
    business_event::Definitions,
    document::{Document, parse_json_document},
    error::ServiceResult as Result,
    schema::{Concept, Name, NextFile, TableKind, TableSchema, TagDefinition},
    sql_text::quoted,
};

use super::{
    content::{Content, Headers},
    propose::{ConceptDefinition, ConceptProposal},
    words::{
        BALANCE, BIRTHDAY, CARD_NUMBER, CONSULTANT, DEPENDANT, EXPIRY, GENDER, HOME_STORE,
        JOINED_ON, MEMBER_LEVEL, REMAINING, REMAINING_VALUE, TOTAL_SESSIONS, USED_SESSIONS, VOID,
    },
};
use crate::events::{
    host::Host,
    sample::Sample,
    source::{is_none_of, texts},
    words::{STATUS, data_columns, is_code, is_number, is_text, is_time},
};

/// A column with more values holds neither genders nor levels.
const LEVELS_MAX: usize = 50;

/// A column that can give a concept.
struct Candidate<'a> {
    concept: Concept,
    column: &'a Name,
    /// The keys of a tag document that define its values.
    values: Json,
}

/// The tags for the concepts that `tags` lack. A column of the members comes before a sum of cards.
pub(super) async fn propose_tags(
    host: &dyn Host,
    saved: &Definitions<'_>,
    tags: &[TagDefinition],
    tables: &[&TableSchema],
) -> Result<Vec<ConceptProposal>> {
    let mut tables = tables.to_vec();
    tables.sort_by_cached_key(|table| Reverse(member_columns(table).len()));
    let mut known = tags.to_vec();
    let mut proposals = Vec::new();
    for table in tables {
        let mut candidates = member_columns(table);
        candidates.retain(|one| known.iter().all(|tag| tag.concept != Some(one.concept)));
        candidates = with_plausible_values(host, table, candidates).await?;
        if is_list_of_cards(host, table).await? {
            candidates.extend(holdings(host, table).await?);
        }
        for candidate in candidates {
            let Some(tag) = candidate.tag(table, saved, &known) else {
                continue;
            };
            known.retain(|one| one.name != tag.name);
            known.push(tag.clone());
            let definition = ConceptDefinition::Tag {
                tag: Box::new(tag),
                column: candidate.column.clone(),
            };
            proposals.push(ConceptProposal::new(definition, vec![table.name.clone()]));
        }
    }
    Ok(proposals)
}

/// The columns of a table of attributes that are named like concepts, the most likely first.
fn member_columns(table: &TableSchema) -> Vec<Candidate<'_>> {
    if table.kind != TableKind::Attributes || DEPENDANT.fits_table(table) {
        return Vec::new();
    }
    // The birthday that follows a breed is the pet's.
    let own = data_columns(table).take_while(|one| !DEPENDANT.fits(table, &one.name));
    let own = Vec::from_iter(own.map(|one| &one.name));
    let mut found = Vec::new();
    for (concept, names) in [
        (Concept::Balance, BALANCE.columns(table, is_number)),
        (
            Concept::RemainingSessions,
            REMAINING.columns(table, is_number),
        ),
        (Concept::Consultant, CONSULTANT.columns(table, is_text)),
        (Concept::Birthday, BIRTHDAY.columns(table, is_time)),
        (Concept::Gender, GENDER.columns(table, is_code)),
        (Concept::MemberLevel, MEMBER_LEVEL.columns(table, is_code)),
        (Concept::JoinedOn, JOINED_ON.columns(table, is_time)),
        (Concept::HomeStore, HOME_STORE.columns(table, is_code)),
    ] {
        let is_personal = matches!(concept, Concept::Birthday | Concept::Gender);
        for column in names {
            if !is_personal || own.contains(&column) {
                let values = json!({"source": format!("{}.{column}", table.name)});
                found.push(Candidate {
                    concept,
                    column,
                    values,
                });
            }
        }
    }
    let left = REMAINING.columns(table, is_number).first().copied();
    found.extend(left.and_then(|left| expiry(table, &quoted(left), None)));
    found
}

async fn with_plausible_values<'a>(
    host: &dyn Host,
    table: &TableSchema,
    mut candidates: Vec<Candidate<'a>>,
) -> Result<Vec<Candidate<'a>>> {
    let mut names = Vec::from_iter(candidates.iter().map(|one| one.column));
    names.sort();
    names.dedup();
    if names.is_empty() {
        return Ok(candidates);
    }
    let sample = Sample::of_columns(host, table, names).await?;
    candidates.retain(|one| {
        let count = sample.distinct(one.column, &sample.rows).len();
        let has_levels = matches!(one.concept, Concept::Gender | Concept::MemberLevel);
        count > 0 && (!has_levels || count <= LEVELS_MAX)
    });
    Ok(candidates)
}

/// Whether the table has each card once, also after its next export.
async fn is_list_of_cards(host: &dyn Host, table: &TableSchema) -> Result<bool> {
    if table.kind != TableKind::Keyed
        || matches!(table.next_file, Some(NextFile::Range { .. }))
        || Headers::of(table).content() != Some(Content::Cards)
    {
        return Ok(false);
    }
    let numbers = CARD_NUMBER.columns(table, is_code);
    if numbers.iter().all(|number| table.key.contains(number)) {
        return Ok(true);
    }
    // A card may have a row for each of its services, and `package_id` may name a product.
    let describing = data_columns(table).filter(|one| {
        is_text(one.column_type) || numbers.contains(&&one.name) || EXPIRY.fits(table, &one.name)
    });
    let mut key = Vec::from_iter(describing.map(|one| &one.name));
    key.retain(|name| numbers.contains(name) || !table.key.contains(name));
    let sample = Sample::of_columns(host, table, key.clone()).await?;
    key.retain(|name| sample.filled(name, &sample.rows) == sample.rows.len());
    let groups = sample.groups(&Vec::from_iter(key.into_iter().cloned()));
    Ok(groups.is_empty() || 4 * groups.len() >= 3 * sample.rows.len())
}

/// The sums over a person's cards, without those that are void, and without expired sessions.
async fn holdings<'a>(host: &dyn Host, table: &'a TableSchema) -> Result<Vec<Candidate<'a>>> {
    let mut valid = None;
    if let Some(&status) = STATUS.columns(table, is_text).first() {
        let values = host.values(&table.name, status).await?;
        let void = Vec::from_iter(texts(&values).filter(|value| VOID.matches(value)));
        valid = (!void.is_empty()).then(|| is_none_of(status, &void));
    }
    let sum = |concept, column: &'a Name, valid: Option<&str>| Candidate {
        concept,
        column,
        values: json!({"aggregate": {
            "table": table.name, "function": "sum", "column": column, "where": valid,
            "include_zero": true,
        }}),
    };
    let [remaining, total, used, balance, value] = [
        REMAINING,
        TOTAL_SESSIONS,
        USED_SESSIONS,
        BALANCE,
        REMAINING_VALUE,
    ]
    .map(|role| role.columns(table, is_number).first().copied());
    let sum_of_money = |column| sum(Concept::Balance, column, valid.as_deref());
    let mut found = Vec::from_iter(balance.map(sum_of_money));
    let unexpired = EXPIRY.columns(table, is_time).first().map(|column| {
        let column = quoted(column);
        format!("({column} IS NULL OR {column} >= today())")
    });
    let usable = Vec::from_iter(valid.iter().cloned().chain(unexpired)).join(" AND ");
    let usable = Some(usable.as_str()).filter(|text| !text.is_empty());
    if let Some(column) = remaining {
        found.push(sum(Concept::RemainingSessions, column, usable));
        found.extend(expiry(table, &quoted(column), usable));
    } else if let Some((column, used)) = total.zip(used) {
        let left = format!("{} - coalesce({}, 0)", quoted(column), quoted(used));
        let mut rows = quoted(&table.name);
        rows.extend(usable.map(|usable| format!("\nWHERE {usable}")));
        let sql = format!(
            "SELECT oneid, CAST(sum({left}) AS BIGINT) AS value\nFROM {rows}\nGROUP BY oneid"
        );
        found.push(Candidate {
            concept: Concept::RemainingSessions,
            column,
            values: json!({"kind": "int", "sql": sql}),
        });
        found.extend(expiry(table, &left, usable));
    } else {
        // Beside sessions, it would be their value, which cannot be spent on anything else.
        found.extend(value.map(sum_of_money));
    }
    Ok(found)
}

/// The earliest expiry in the `valid` rows for which the expression `left` is positive.
fn expiry<'a>(table: &'a TableSchema, left: &str, valid: Option<&str>) -> Option<Candidate<'a>> {
    let column = *EXPIRY.columns(table, is_time).first()?;
    let mut filter = format!("{left} > 0 AND {} IS NOT NULL", quoted(column));
    filter.extend(valid.map(|valid| format!(" AND {valid}")));
    // An `aggregate` tag is always a number.
    let sql = format!(
        "SELECT oneid, min(CAST({} AS DATE)) AS value\nFROM {}\nWHERE {filter}\nGROUP BY oneid",
        quoted(column),
        quoted(&table.name)
    );
    Some(Candidate {
        concept: Concept::SessionsExpiry,
        column,
        values: json!({"kind": "date", "sql": sql}),
    })
}

impl Candidate<'_> {
    /// The user's tag with these values, or else a new one. `None`: another tag has the concept, or
    /// the column's type does not suit it.
    fn tag(
        &self,
        table: &TableSchema,
        saved: &Definitions<'_>,
        known: &[TagDefinition],
    ) -> Option<TagDefinition> {
        if known.iter().any(|tag| tag.concept == Some(self.concept)) {
            return None;
        }
        let mut names = vec![self.column.to_string(), self.concept.name().to_owned()];
        if self.concept == Concept::RemainingSessions && self.values.get("sql").is_some() {
            // The column has the sessions that were bought.
            names.remove(0);
        }
        names.push(format!("{}_{}", table.name, self.column));
        let is_free = |name: &&String| known.iter().all(|tag| tag.name.as_str() != *name);
        let [english, chinese] = display_names(self.concept);
        let mut document = self.values.clone();
        document["tag"] = json!(names.iter().find(is_free)?);
        document["concept"] = json!(self.concept.name());
        document["display"] = json!({"en": english, "zh": chinese});
        document["level"] = json!("base");
        document["category"] = json!(table.name);
        document["refresh"] = json!("on_load");
        let Document::Tag(new) = parse_json_document(document, saved.tables).ok()? else {
            return None;
        };
        let own = known.iter().find(|tag| {
            let is_same = tag.sql == new.sql
                || (tag.name == *self.column && tag.sql.contains(table.name.as_str()));
            is_same
                && tag.concept.is_none()
                && tag.status.is_published()
                && self.concept.fits(tag.kind)
        });
        let mut tag = own.cloned().unwrap_or(new);
        tag.concept = Some(self.concept);
        Some(tag)
    }
}

fn display_names(concept: Concept) -> [&'static str; 2] {
    match concept {
        Concept::Balance => ["Balance", "储值余额"],
        Concept::RemainingSessions => ["Remaining sessions", "剩余次数"],
        Concept::SessionsExpiry => ["Sessions expire on", "卡项到期日"],
        Concept::Layer => ["Layer", "客户分层"],
        Concept::LastVisit => ["Last visit", "最近到店"],
        Concept::Consultant => ["Consultant", "归属顾问"],
        Concept::NextOffer => ["Next offer", "推荐项目"],
        Concept::Birthday => ["Birthday", "生日"],
        Concept::Gender => ["Gender", "性别"],
        Concept::MemberLevel => ["Member level", "会员等级"],
        Concept::JoinedOn => ["Joined on", "入会日期"],
        Concept::HomeStore => ["Home store", "所属门店"],
    }
}
