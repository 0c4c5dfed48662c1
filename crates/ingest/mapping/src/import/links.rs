//! Finds the columns that refer to other sources: declared, named like them, or by their values.

use tagma_core::{error::ServiceResult as Result, message, schema::ColumnType};

use super::{
    people::contacts,
    source::{Field, Link, Source, is_placeholder},
};
use crate::events::{
    questions::{Questionnaire, none_option, plain_option},
    words,
};

const CONFIRMED_PERCENT: usize = 90;
const POSSIBLE_PERCENT: usize = 50;
const UNNAMED_PERCENT: usize = 98;
const UNNAMED_VALUES_MIN: usize = 5;
/// Numbers that are a measure or a state, whichever key happens to contain them.
const MEASURE: &str = "*quantity qty unit count amount *price total cost stock level status state \
    type age point score rating sort position line year month day week hour discount weight size \
    数量 金额 价 次数 积分 年龄 状态 类型 等级 序号 行号";

/// A column that links can refer to.
struct Target<'s> {
    source: usize,
    position: usize,
    field: &'s Field<'s>,
    is_complete: bool,
    /// Of an incomplete sample in ascending order, the first and the last value.
    range: Option<[&'s str; 2]>,
    /// The maximum, if the values are small integers with few gaps, as many other columns' are.
    dense_maximum: Option<usize>,
}

/// Orders integers by their value, and other values as text.
fn sort_key<'v>(field: &Field<'_>, value: &'v str) -> (usize, &'v str) {
    let is_integer = field.column_type == ColumnType::Int;
    (if is_integer { value.len() } else { 0 }, value)
}

fn maximum(field: &Field<'_>) -> Option<usize> {
    let numbers = field.values.iter().map(|value| value.parse::<usize>());
    numbers.flatten().max()
}

impl<'s> Target<'s> {
    fn new(sources: &'s [Source<'s>], source: usize, position: usize) -> Self {
        let field = &sources[source].fields[position];
        let values = &field.sample.values;
        let is_sorted = values.iter().map(|one| sort_key(field, one)).is_sorted();
        let ends = values.first().zip(values.last()).filter(|_| is_sorted);
        let is_dense =
            |max: &usize| field.column_type == ColumnType::Int && *max <= field.values.len() * 10;
        Self {
            source,
            position,
            field,
            is_complete: sources[source].is_complete,
            range: ends.map(|(first, last)| [first.as_str(), last.as_str()]),
            dense_maximum: maximum(field).filter(is_dense),
        }
    }

    /// Whether the sample shows if the source has this value.
    fn covers(&self, value: &str) -> bool {
        let key = sort_key(self.field, value);
        let is_within = |[first, last]: [&str; 2]| {
            sort_key(self.field, first) <= key && key <= sort_key(self.field, last)
        };
        self.is_complete || self.range.is_some_and(is_within)
    }

    /// The percentage of the field's values that it has, if at least `minimum` can be tested.
    fn percent_of(&self, field: &Field<'_>, minimum: usize) -> Option<usize> {
        let mut tested = 0;
        let mut found = 0;
        for value in field.values.iter().copied() {
            if !is_placeholder(value) && self.covers(value) {
                tested += 1;
                found += usize::from(self.field.values.contains(value));
            }
        }
        (tested >= minimum).then(|| found * 100 / tested)
    }

    /// Whether the field's values, none of which can be tested, look like its own.
    fn has_shape_of(&self, field: &Field<'_>) -> bool {
        let lengths = self.field.values.iter().map(|value| value.len());
        let shortest = lengths.clone().min().unwrap_or(0);
        let longest = lengths.max().unwrap_or(0);
        let fits = |value: &&str| (shortest..=longest + 1).contains(&value.len());
        !field.values.is_empty()
            && field.column_type == self.field.column_type
            && (field.column_type == ColumnType::Int || field.values.iter().all(fits))
    }

    fn link_from(&self, field: usize) -> Link {
        Link {
            field,
            target: self.source,
            target_field: self.position,
        }
    }
}

/// Single keys, and the member numbers in lists of customers.
fn targets<'s>(sources: &'s [Source<'s>]) -> Vec<Target<'s>> {
    let mut targets = Vec::new();
    for (position, source) in sources.iter().enumerate() {
        let mut fields = Vec::new();
        if let [key] = source.key[..] {
            fields.push(key);
        }
        if source.noun.is_customer_table() {
            let mut numbers = source
                .fields_where(|one| one.phrase.is_customer_column() && one.is_mostly_unique());
            numbers.retain(|number| !fields.contains(number));
            fields.extend(numbers);
        }
        let found = fields.into_iter();
        targets.extend(found.map(|field| Target::new(sources, position, field)));
    }
    targets
}

/// How well a column's name suggests the key of a table; 0 is best.
fn name_rank(field: &Field<'_>, table: &Source<'_>, key: &Field<'_>) -> Option<usize> {
    let phrase = &field.phrase;
    let stem = phrase.id_stem().unwrap_or(&phrase.compact);
    if stem.is_empty() {
        return (phrase.compact == "sku" && key.phrase.compact == "sku").then_some(10);
    }
    let noun = &table.noun;
    let is_equal = phrase.compact == key.phrase.compact;
    // Plurals in other languages: `kunde_id` and `kunden`.
    let plural = noun.last_word().strip_prefix(stem);
    let is_plural = stem.len() > 3 && plural.is_some_and(|ending| ending.len() <= 2);
    let is_qualified = field.is_id() && stem.ends_with(noun.last_word());
    let ranks = [
        noun.words_before(stem),
        is_equal.then_some(10),
        is_plural.then_some(11),
        (phrase.is_customer_column() && noun.is_customer_table()).then_some(12),
        is_qualified.then_some(13),
    ];
    ranks.into_iter().flatten().min()
}

/// The possible links of one column, the most likely first.
struct Candidates {
    links: Vec<Link>,
    evidence: Evidence,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Confirmed,
    /// The name fits, and most of the values.
    Partial,
    /// Only small integers fit.
    Chance,
}

impl Candidates {
    fn one(link: Link, evidence: Evidence) -> Self {
        let links = vec![link];
        Self { links, evidence }
    }
}

struct LinkFinder<'s> {
    sources: &'s [Source<'s>],
    targets: Vec<Target<'s>>,
}

impl LinkFinder<'_> {
    fn candidates(&self, own: usize, position: usize) -> Option<Candidates> {
        let field = &self.sources[own].fields[position];
        if !field.sample.foreign_table.is_empty() {
            let link = self.declared(field, position)?;
            return (link.target != own).then(|| Candidates::one(link, Evidence::Confirmed));
        }
        if !field.is_code() {
            return None;
        }
        let named = self.named(own, position);
        named.or_else(|| self.unnamed(own, position))
    }

    fn declared(&self, field: &Field<'_>, position: usize) -> Option<Link> {
        let mut sources = self.sources.iter();
        let target = sources.position(|one| one.sample.source == field.sample.foreign_table)?;
        let mut fields = self.sources[target].fields.iter();
        Some(Link {
            field: position,
            target,
            target_field: fields
                .position(|one| one.sample.header == field.sample.foreign_column)?,
        })
    }

    fn named(&self, own: usize, position: usize) -> Option<Candidates> {
        let source = &self.sources[own];
        let field = &source.fields[position];
        // Of two tables with the same key, the one that the key is named after is the target.
        let is_key = source.key == [position];
        let own_rank = name_rank(field, source, field).filter(|_| is_key);
        let own_order = own_rank.map(|rank| (rank, usize::MAX - field.values.len(), own));
        let mut nominated = Vec::new();
        for target in self.targets.iter().filter(|target| target.source != own) {
            let table = &self.sources[target.source];
            let Some(rank) = name_rank(field, table, target.field) else {
                continue;
            };
            let order = (rank, usize::MAX - target.field.values.len(), target.source);
            if own_order.is_none_or(|own_order| order < own_order) {
                let has_other_prefix = table.noun.first_word() != source.noun.first_word();
                let has_other_name = target.field.phrase.compact != field.phrase.compact;
                nominated.push(((rank, has_other_prefix, has_other_name), target));
            }
        }
        nominated.sort_by_key(|(order, _)| *order);
        let mut partial = None;
        for (_, target) in nominated {
            let link = target.link_from(position);
            let percent = target.percent_of(field, 1);
            if percent.map_or_else(
                || target.has_shape_of(field),
                |one| one >= CONFIRMED_PERCENT,
            ) {
                return Some(Candidates::one(link, Evidence::Confirmed));
            }
            if partial.is_none() && percent.is_some_and(|one| one >= POSSIBLE_PERCENT) {
                partial = Some(Candidates::one(link, Evidence::Partial));
            }
        }
        partial
    }

    fn unnamed(&self, own: usize, position: usize) -> Option<Candidates> {
        let source = &self.sources[own];
        let field = &source.fields[position];
        if source.key == [position] || field.phrase.has(MEASURE) {
            return None;
        }
        let is_product = field.rank(&words::PRODUCT_KEY).is_some();
        let mut found = Vec::from_iter(self.targets.iter().filter(|target| {
            let percent = || target.percent_of(field, UNNAMED_VALUES_MIN);
            target.source != own
                && !(is_product && self.sources[target.source].noun.is_customer_table())
                && target.field.column_type == field.column_type
                && percent().is_some_and(|percent| percent >= UNNAMED_PERCENT)
        }));
        if let [only] = found[..]
            && only.dense_maximum.is_none()
        {
            let link = only.link_from(position);
            return Some(Candidates::one(link, Evidence::Confirmed));
        }
        // A real link reaches the upper half of the key. `store_id` already names another thing.
        let highest = maximum(field).filter(|_| field.phrase.last_word() != "id")?;
        found.retain(|target| target.dense_maximum.is_some_and(|max| highest >= max / 2));
        found.sort_by_key(|target| target.dense_maximum);
        (!found.is_empty()).then(|| Candidates {
            links: Vec::from_iter(found.iter().map(|target| target.link_from(position))),
            evidence: Evidence::Chance,
        })
    }

    fn links_of(&self, own: usize, asked: &mut Questionnaire<'_>) -> Result<Vec<Link>> {
        let source = &self.sources[own];
        let positions = 0..source.fields.len();
        let all = Vec::from_iter(positions.filter_map(|field| self.candidates(own, field)));
        let is_connected = all.iter().any(|one| one.evidence != Evidence::Chance)
            || source.noun.is_customer_table()
            || !contacts(source).is_empty()
            || source
                .fields
                .iter()
                .any(|one| one.phrase.is_customer_column());
        let mut links = Vec::new();
        for candidates in all {
            if candidates.evidence == Evidence::Confirmed {
                links.extend(candidates.links);
                continue;
            }
            let column = source.fields[candidates.links[0].field].name;
            let mut choices = Vec::from_iter(candidates.links.into_iter().map(Some));
            let is_unlikely = candidates.evidence == Evidence::Chance && is_connected;
            choices.insert(if is_unlikely { 0 } else { choices.len() }, None);
            let options = Vec::from_iter(choices.iter().map(|choice| match choice {
                Some(link) => plain_option(self.sources[link.target].name.as_str()),
                None => none_option(),
            }));
            let text = message!(
                "import_ask_link",
                "Which table does `{column}` of `{table}` refer to?",
                column,
                table = source.name
            );
            let topic = format!("link.{column}");
            links.extend(choices[asked.decide(&source.name, &topic, text, options, true)?]);
        }
        Ok(links)
    }
}

/// Sets the links of all sources, and corrects the keys that depend on them.
pub(super) fn link_sources(
    sources: &mut [Source<'_>],
    is_database: bool,
    asked: &mut Questionnaire<'_>,
) -> Result<()> {
    let mut all = Vec::new();
    let shared: &[Source<'_>] = sources;
    let finder = LinkFinder {
        sources: shared,
        targets: targets(shared),
    };
    for own in 0..shared.len() {
        all.push(finder.links_of(own, asked)?);
    }
    let linked = Vec::from_iter(all.iter().flatten().map(|link| link.target));
    for (position, (source, links)) in sources.iter_mut().zip(all).enumerate() {
        source.links = links;
        let is_lasting = is_database || source.existing.is_some() || linked.contains(&position);
        if !is_lasting
            && source
                .key
                .iter()
                .any(|key| source.fields[*key].counts_rows())
        {
            source.key.clear();
        }
        if source.key.is_empty() {
            source.key = source.pair_key().unwrap_or_default();
        }
    }
    Ok(())
}
