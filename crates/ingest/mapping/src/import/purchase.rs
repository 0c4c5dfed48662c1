//! What samples say about the purchase that the loaded rows cannot: the chosen lines, and the
//! meaning of statuses and units in the comments of a database.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use async_trait::async_trait;
use tagma_core::{
    Value,
    business_event::{BusinessEvent, Definitions, EventSource, StatusClass},
    document::{Document, ToDocument, parse_documents},
    error::ServiceResult as Result,
    schema::{Name, TableSchema},
    segment::Scalar,
};

use super::{
    ColumnSample, ImportModel, PlannedTable, TableSample,
    documents::{column_named, table_document},
};
use crate::events::{
    ConceptProposal, ConceptRequest, Host, Proposal, ProposalRequest, Proposals, Question,
    StatusChoice, StatusTotal, VALUES_MAX, ValueCounts, classify, propose_concepts,
    questions::REFUNDS_TOPIC, status_column, suggested_class, words,
};

/// If more rows lack an amount, the source omits it on purpose.
const BLANK_AMOUNTS_PERCENT_MAX: usize = 10;

/// The inputs for proposing the purchase after the loads.
#[derive(Debug, Clone, Default)]
pub struct PurchaseHints {
    /// Answers that the samples decide, by [`Question::key`].
    pub answers: BTreeMap<String, String>,
    /// The statuses that column comments explain.
    pub statuses: Vec<StatusChoice>,
    /// The unconfirmed purchase as the samples suggest it. Empty: there is none.
    pub yaml: String,
    /// See [`unclassified_statuses`].
    pub unclassified: Vec<StatusTotal>,
    /// By table, the column with the amount that each of its rows should have.
    pub line_amounts: BTreeMap<Name, Name>,
    /// By table, the columns that identify an order.
    pub order_keys: BTreeMap<Name, Vec<Name>>,
}

impl PurchaseHints {
    /// Groups the guests of a new table by their orders, as `answers` or else the samples identify
    /// them. Otherwise, the first figures count each group as an order.
    pub fn group_guests(&self, table: &mut PlannedTable, answers: &BTreeMap<String, String>) {
        let answer = answers.get(&format!("{}.order", table.name));
        let answer = answer.map(|text| text.split(", ").flat_map(Name::new).collect());
        let key: Vec<Name> = answer
            .or_else(|| self.order_keys.get(&table.name).cloned())
            .unwrap_or_default();
        let is_split = table.guests_by.iter().any(|name| !key.contains(name));
        if is_split && !table.exists && !key.is_empty() && key.iter().all(|name| table.stores(name))
        {
            table.guests_by = key;
        }
    }
}

/// The tables of the purchase, of which the user may have declared some as refunds.
fn purchase_request(model: &ImportModel) -> ProposalRequest {
    let declared = model.questions.iter().filter(|one| {
        one.key == format!("{}.{REFUNDS_TOPIC}", one.table) && !one.answer.is_empty()
    });
    ProposalRequest {
        tables: model.purchase_tables.clone(),
        answers: declared
            .map(|one| (one.key.clone(), one.answer.clone()))
            .collect(),
        ..ProposalRequest::default()
    }
}

/// The hints for `model.purchase_tables`. They are empty if the samples give no purchase: the
/// proposal from the loaded rows then reports why.
///
/// # Errors
/// Invalid if a status cannot be classified.
pub async fn purchase_hints(model: &ImportModel, samples: &[TableSample]) -> Result<PurchaseHints> {
    let host = SampleHost { model, samples };
    let mut request = purchase_request(model);
    let Some(mut proposal) = host.propose(&request).await else {
        return Ok(PurchaseHints::default());
    };
    // An answer can raise another question: the unit belongs to the chosen lines.
    while let Some((key, answer)) = host.next_answer(&proposal, &request) {
        request.answers.insert(key, answer);
        let Some(next) = host.propose(&request).await else {
            return Ok(PurchaseHints::default());
        };
        proposal = next;
    }
    let mut statuses = Vec::new();
    for source in &proposal.event.sources {
        statuses.extend(host.status_choices(source, &source.name, false));
        if let Some(refunds) = source.refund_table() {
            statuses.extend(host.status_choices(refunds, &refunds.table, true));
        }
    }
    classify(&mut proposal.event, &statuses)?;
    let sources = proposal.event.sources.iter();
    let amounts = sources.filter_map(|one| Some((one.table.clone(), host.line_amount(one)?)));
    let mut unclassified = unclassified_statuses(model, samples, &proposal.event);
    // Which rows need a status depends on the answers.
    unclassified.retain(|_| proposal.questions.iter().all(|one| !one.is_required));
    Ok(PurchaseHints {
        line_amounts: amounts.collect(),
        order_keys: proposal
            .event
            .sources
            .iter()
            .map(|one| (one.table.clone(), one.occurrence.clone()))
            .collect(),
        unclassified,
        answers: request.answers,
        statuses,
        yaml: proposal.event.to_document().to_yaml(),
    })
}

/// The concepts that the samples suggest for the new tables, starting with the purchase. The
/// proposal from the loaded rows decides, because it also knows the catalog.
pub async fn concept_hints(model: &ImportModel, samples: &[TableSample]) -> Vec<ConceptProposal> {
    let request = purchase_request(model);
    let tables = model.new_tables();
    if tables.is_empty() {
        return Vec::new();
    }
    let host = SampleHost { model, samples };
    let found = host.propose_all(&request, &tables).await;
    let found = found.unwrap_or_default();
    let purchase = found.purchase.map(ConceptProposal::from);
    purchase.into_iter().chain(found.concepts).collect()
}

/// The sampled statuses that `event` has no class for, with their numbers of orders as `rows`. A
/// source is omitted if only its loaded rows can show which statuses need one.
pub fn unclassified_statuses(
    model: &ImportModel,
    samples: &[TableSample],
    event: &BusinessEvent,
) -> Vec<StatusTotal> {
    let host = SampleHost { model, samples };
    let mut found = Vec::new();
    for part in event.parts() {
        let Some(status) = &part.status else {
            continue;
        };
        let mut counts = host.orders_by_status(part).unwrap_or_default();
        counts.retain(|value, _| !status.classes.contains_key(value));
        found.extend(counts.into_iter().map(|(value, rows)| StatusTotal {
            source: part.table.clone(),
            value,
            class: None,
            suggested: None,
            rows,
            amount: None,
        }));
    }
    found
}

/// The codes and labels in a comment such as `0->待付款；1->待发货` or `0: unpaid, 1: paid`.
fn labelled_codes(comment: &str) -> Vec<(&str, &str)> {
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut found = Vec::new();
    for item in comment.split([';', '；', ',', '，', '、', '|', '\n']) {
        let mut codes = Vec::new();
        let mut rest = item;
        while let Some(start) = rest.find(is_digit) {
            let before = rest[..start].strip_suffix('-');
            let is_negative = before.is_some_and(|text| !text.ends_with(char::is_alphanumeric));
            let after = rest[start..].trim_start_matches(is_digit);
            let code = &rest[start - usize::from(is_negative)..rest.len() - after.len()];
            let label = after.split(is_digit).next().unwrap_or_default();
            let label = label.trim_start_matches(|letter: char| !letter.is_alphanumeric());
            codes.push((
                code,
                label
                    .split(['(', '（', ')', '）'])
                    .next()
                    .unwrap_or_default(),
            ));
            rest = after;
        }
        // In `unpaid=0 paid=1`, each label belongs to the next code.
        if codes.iter().all(|(_, label)| !label.is_empty()) {
            found.extend(codes);
        }
    }
    found
}

/// The codes whose labels in the column's comment are well-known statuses.
fn explained_statuses(column: &ColumnSample, is_refund_table: bool) -> Vec<(&str, StatusClass)> {
    let codes = labelled_codes(&column.comment).into_iter();
    codes
        .filter_map(|(code, label)| Some((code, suggested_class(label, is_refund_table)?)))
        .collect()
}

fn is_in_cents(column: &ColumnSample) -> bool {
    let comment = column.comment.replace([':', '：', ' '], "");
    let units = ["单位分", "单位为分", "(分)", "（分）"];
    units.iter().any(|unit| comment.contains(unit))
        || words::CENTS.rank(&[column.comment.as_str()]).is_some()
}

/// The samples, as if they were the loaded tables.
struct SampleHost<'a> {
    model: &'a ImportModel,
    samples: &'a [TableSample],
}

impl SampleHost<'_> {
    fn table(&self, name: &Name) -> Option<&PlannedTable> {
        self.model.tables.iter().find(|table| table.name == *name)
    }

    fn column(&self, table: &Name, column: &Name) -> Option<&ColumnSample> {
        column_named(self.table(table)?.newest_sample(self.samples), column)
    }

    fn cells(&self, table: &Name, column: &Name) -> &[String] {
        let column = self.column(table, column);
        column.map(|one| one.values.as_slice()).unwrap_or_default()
    }

    /// The column of a source's amount, unless many rows lack it, or only one row per order has it.
    fn line_amount(&self, source: &EventSource) -> Option<Name> {
        let Scalar::Column(amount) = source.amount.as_ref()? else {
            return None;
        };
        let amounts = self.cells(&source.table, &amount.name);
        let key = source.occurrence.iter();
        let key = Vec::from_iter(key.map(|name| self.cells(&source.table, name)));
        let order = |row: &usize| Vec::from_iter(key.iter().map(|cells| cells.get(*row)));
        let (blank, filled): (Vec<usize>, Vec<usize>) =
            (0..amounts.len()).partition(|row| amounts[*row].is_empty());
        let orders = BTreeSet::from_iter(filled.iter().map(order));
        let is_total = !blank.is_empty()
            && orders.len() == filled.len()
            && blank.iter().all(|row| orders.contains(&order(row)));
        let is_usual = 100 * blank.len() <= BLANK_AMOUNTS_PERCENT_MAX * amounts.len();
        (is_usual && !is_total && !filled.is_empty()).then(|| amount.name.clone())
    }

    fn schemas(&self) -> Vec<TableSchema> {
        let mut documents = Vec::new();
        for table in &self.model.tables {
            documents.push(table_document(self.model, table, self.samples));
        }
        let parsed = parse_documents(&documents.join("---\n"), "tables.yaml");
        let mut tables = Vec::new();
        for document in parsed.unwrap_or_default() {
            if let Document::Table(table) = document {
                tables.push(table);
            }
        }
        tables
    }

    /// `None` if the samples give no valid proposal.
    async fn propose_all(&self, purchase: &ProposalRequest, tables: &[Name]) -> Option<Proposals> {
        if purchase.tables.is_empty() && tables.is_empty() {
            return None;
        }
        let saved = Definitions {
            tables: &self.schemas(),
            events: &[],
            metrics: &[],
        };
        let request = ConceptRequest {
            purchase: purchase.clone(),
            tables: tables.to_vec(),
            statuses: Vec::new(),
        };
        propose_concepts(self, &saved, &[], &request).await.ok()
    }

    async fn propose(&self, request: &ProposalRequest) -> Option<Proposal> {
        self.propose_all(request, &[]).await?.purchase
    }

    /// The first question without an answer that the samples decide, and that answer.
    fn next_answer(
        &self,
        proposal: &Proposal,
        request: &ProposalRequest,
    ) -> Option<(String, String)> {
        let questions = proposal.questions.iter();
        let mut questions = questions.filter(|one| !request.answers.contains_key(&one.key));
        questions.find_map(|question| {
            let mut sources = proposal.event.sources.iter();
            let source = sources.find(|source| source.table == question.table)?;
            Some((question.key.clone(), self.answer(question, source)?))
        })
    }

    fn answer(&self, question: &Question, source: &EventSource) -> Option<String> {
        let options = question.options.iter();
        let mut names = options.filter_map(|(value, _)| Name::new(value).ok());
        match question.key.rsplit_once('.')?.1 {
            "lines" if question.is_open => {
                let chosen = names.find(|name| self.model.purchase_tables.contains(name));
                chosen.map(String::from)
            }
            "status" if source.status.as_ref()?.classes.is_empty() => {
                let explained = names.find(|name| {
                    let column = self.column(&source.table, name);
                    column.is_some_and(|column| !explained_statuses(column, false).is_empty())
                });
                explained.map(String::from)
            }
            "cents" => {
                let own = source.amount.as_ref().or(source.total.as_ref());
                let table = own.map(|_| &source.table).or(source.lines_table())?;
                let read = own
                    .or_else(|| source.lines.as_ref()?.amount.as_ref())?
                    .columns();
                let mut columns = read.iter().filter_map(|one| self.column(table, &one.name));
                columns.any(is_in_cents).then(|| "yes".to_owned())
            }
            _ => None,
        }
    }

    /// `None` if the samples lack a status, or not all of their rows belong to `part`.
    fn orders_by_status(&self, part: &EventSource) -> Option<BTreeMap<Option<String>, u64>> {
        let name = status_column(part).filter(|_| part.filter.is_none())?;
        let mut orders = BTreeMap::new();
        for &position in &self.table(&part.table)?.samples {
            let sample = &self.samples[position];
            let statuses = column_named(sample, name)?;
            let sampled = BTreeSet::from_iter(statuses.values.iter().filter(|one| !one.is_empty()));
            if !sample.is_complete && statuses.distinct_count > sampled.len() as u64 {
                return None;
            }
            let numbers = part.occurrence.iter();
            let numbers = Vec::from_iter(numbers.filter_map(|one| column_named(sample, one)));
            for (row, status) in statuses.values.iter().enumerate() {
                let number = Vec::from_iter(numbers.iter().map(|one| &one.values[row]));
                let alone = number.is_empty().then_some((position, row));
                let known = orders.entry((number, alone)).or_insert(None);
                // A flat export may have the status only on the first row of each order.
                if !status.is_empty() {
                    *known = Some(status.clone());
                }
            }
        }
        let mut counts = BTreeMap::new();
        for status in orders.into_values() {
            *counts.entry(status).or_insert(0) += 1;
        }
        Some(counts)
    }

    fn status_choices(
        &self,
        source: &EventSource,
        name: &Name,
        is_refund_table: bool,
    ) -> Vec<StatusChoice> {
        let Some(Scalar::Column(status)) = source.status.as_ref().map(|one| &one.value) else {
            return Vec::new();
        };
        let columns = self.column(&source.table, &status.name).into_iter();
        let explained = columns.flat_map(|column| explained_statuses(column, is_refund_table));
        let choices = explained.map(|(code, class)| StatusChoice {
            source: Some(name.to_string()),
            value: Some(code.to_owned()),
            class,
        });
        choices.collect()
    }
}

#[async_trait]
impl Host for SampleHost<'_> {
    async fn sample(&self, table: &Name, columns: &[&Name]) -> Result<Vec<Vec<Value>>> {
        // The rows of one order belong to one person.
        let person = self.table(table).and_then(|table| match &table.parent {
            Some(parent) => parent.on.first().map(|link| &link.column),
            None => table.identifiers.first().map(|one| &one.column),
        });
        let people = person.map(|column| self.cells(table, column));
        let mut all = vec![people.unwrap_or_default()];
        all.extend(columns.iter().map(|column| self.cells(table, column)));
        let count = all.iter().map(|cells| cells.len()).max().unwrap_or(0);
        let row = |row: usize| {
            Vec::from_iter(all.iter().map(|cells| {
                let cell = cells.get(row).filter(|cell| !cell.is_empty());
                cell.cloned().map_or(Value::Null, Value::Text)
            }))
        };
        Ok((0..count).map(row).collect())
    }

    async fn values(&self, table: &Name, column: &Name) -> Result<ValueCounts> {
        let mut counts = BTreeMap::new();
        for cell in self.cells(table, column) {
            let value = (!cell.is_empty()).then(|| cell.clone());
            *counts.entry(value).or_insert(0_u64) += 1;
        }
        let mut counts = Vec::from_iter(counts);
        counts.sort_by_key(|(_, rows)| Reverse(*rows));
        counts.truncate(VALUES_MAX + 1);
        Ok(counts)
    }

    async fn count_contained(&self, table: &Name, column: &Name, values: &[&str]) -> Result<usize> {
        // The rows beyond a sample are unknown, so the model's links decide.
        let is_partial = |one: &PlannedTable| !one.newest_sample(self.samples).is_complete;
        if self.table(table).is_some_and(is_partial) {
            return Ok(values.len());
        }
        let cells = BTreeSet::from_iter(self.cells(table, column).iter().map(String::as_str));
        Ok(values.iter().filter(|one| cells.contains(**one)).count())
    }

    async fn has_negative(&self, table: &Name, column: &Name) -> Result<bool> {
        let cells = self.cells(table, column);
        Ok(cells.iter().any(|cell| cell.starts_with('-')))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;
    use crate::import::documents::tests::{mall, name};

    #[test]
    fn comments_explain_codes_in_several_notations() {
        for (comment, expected) in [
            ("订单状态：0->待付款；1->待发货", "0 待付款,1 待发货"),
            ("status (0: unpaid, 10=paid)", "0 unpaid,10 paid"),
            ("-1已取消（超时）、2已完成", "-1 已取消,2 已完成"),
            ("unpaid=0 paid=1", ""),
        ] {
            let codes = labelled_codes(comment).into_iter();
            let codes = Vec::from_iter(codes.map(|(code, label)| format!("{code} {label}")));
            assert_eq!(codes.join(","), expected);
        }
    }

    #[test]
    fn the_comment_of_a_status_classifies_its_codes() {
        let (model, mut samples) = mall();
        let mut columns = samples[1].columns.iter_mut();
        let status = columns.find(|one| one.name == name("status")).unwrap();
        status.comment = "订单状态：0->待付款；1->待发货；4->已关闭；5->无效订单".to_owned();
        let hints = purchase_hints(&model, &samples).now_or_never();
        let hints = hints.unwrap().unwrap();
        let answers = [("oms_order.status".to_owned(), "status".to_owned())];
        assert_eq!(hints.answers, BTreeMap::from(answers));
        let classes = Vec::from_iter(hints.statuses.iter().map(|one| one.class.name()));
        assert_eq!(classes, ["pending", "counted", "cancelled", "cancelled"]);
        assert_eq!(hints.statuses[3].value.as_deref(), Some("5"));
        assert!(hints.yaml.contains("pay_amount"), "{}", hints.yaml);
    }

    #[test]
    fn tables_that_give_no_purchase_give_no_hints() {
        let (mut model, samples) = mall();
        model.purchase_tables = vec![name("ums_member")];
        let hints = purchase_hints(&model, &samples).now_or_never();
        assert_eq!(hints.unwrap().unwrap().yaml, "");
    }
}
