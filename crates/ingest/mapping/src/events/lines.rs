//! Derives the `lines` of a source from a child of its table.

use tagma_core::{
    business_event::{Definitions, SourceLines, StatusClass, column},
    error::ServiceResult as Result,
    message,
    schema::{ColumnType, Name, TableSchema},
    segment::Scalar,
    sql_text::quoted,
};

use super::{
    amounts::money_columns,
    questions::{none_option, plain_option},
    sample::Sample,
    source::{SourceDraft, expression, is_none_of},
    statuses::suggested_class,
    words::{self, data_columns, is_code, is_number, is_text},
};

/// The children of `table` that may have its lines. Products come before payments.
pub(super) fn line_tables<'s>(
    saved: &Definitions<'s>,
    table: &TableSchema,
) -> Vec<&'s TableSchema> {
    let mut children = Vec::from_iter(saved.tables.iter().filter(|child| {
        let parent = child.parent.as_ref();
        parent.is_some_and(|parent| parent.table == table.name) && holds_lines(child)
    }));
    children.sort_by_key(|child| (money_columns(child).is_empty(), !has_products(child)));
    children
}

/// The parent of `table`, if it may have that table's lines.
pub(super) fn orders_of<'s>(
    saved: &Definitions<'s>,
    table: &TableSchema,
) -> Option<&'s TableSchema> {
    let parent = table.parent.as_ref().filter(|_| holds_lines(table))?;
    saved.tables.iter().find(|one| one.name == parent.table)
}

fn holds_lines(child: &TableSchema) -> bool {
    !words::REFUND_TABLE.fits_table(child)
        && (has_products(child) || !money_columns(child).is_empty())
}

fn has_products(child: &TableSchema) -> bool {
    let roles = [words::ITEM, words::PRODUCT_KEY];
    roles
        .iter()
        .any(|one| !one.columns(child, is_code).is_empty())
}

/// A possible amount of a line.
struct LineAmount<'a> {
    /// As the user answers it. Empty: there is none.
    text: String,
    sql: String,
    /// The column that has the amount or the price.
    column: Option<&'a Name>,
    /// Whether the names and the values leave no doubt about its meaning.
    is_clear: bool,
}

impl<'a> LineAmount<'a> {
    fn of(column: &'a Name, is_clear: bool) -> Self {
        Self {
            text: column.to_string(),
            sql: quoted(column),
            column: Some(column),
            is_clear,
        }
    }

    /// This amount followed by `rest`, in which `{}` stands for another column's `sql`.
    fn with(&self, rest: &str, name: &Name, sql: &str, is_clear: bool) -> Self {
        Self {
            text: format!("{} {}", self.text, rest.replace("{}", name.as_str())),
            sql: format!("{} {}", self.sql, rest.replace("{}", sql)),
            column: self.column,
            is_clear,
        }
    }

    /// The ways to deduct a discount: as a share of the amount, or as an amount itself.
    fn discounted(&self, child: &TableSchema, discount: &Name, sample: &Sample) -> Vec<Self> {
        let sql = format!("coalesce({}, 0)", quoted(discount));
        if words::PERCENT.fits(child, discount) {
            return vec![self.with("* (1 - {} * 0.01)", discount, &sql, true)];
        }
        let is_share = !sample.any(&|row| !(0.0..=1.0).contains(&sample.number(discount, row)));
        let is_given = sample.any(&|row| sample.number(discount, row) != 0.0);
        let mut amounts = vec![
            self.with("* (1 - {})", discount, &sql, is_given),
            self.with("- {}", discount, &sql, false),
        ];
        if !is_share {
            amounts.reverse();
        }
        amounts
    }
}

/// Whether an amount stays within the price of one unit on all lines with several units. It is
/// then a reduced price or a deduction, and not what the line costs.
fn is_per_unit(sample: &Sample, amount: &Name, price: &Name, quantity: &Name) -> bool {
    let has_several = |row| sample.number(quantity, row) >= 2.0;
    let exceeds = |row| sample.number(amount, row) > sample.number(price, row);
    sample.any(&has_several) && !sample.any(&|row| has_several(row) && exceeds(row))
}

/// All possible amounts of a child's rows, the most likely first.
fn line_amounts<'a>(child: &'a TableSchema, sample: &Sample) -> Vec<LineAmount<'a>> {
    let quantity = words::QUANTITY.columns(child, is_number).first().copied();
    let discount = words::DISCOUNT.columns(child, is_number).first().copied();
    let mut amounts = Vec::new();
    for name in words::PAID.columns(child, is_number) {
        amounts.push(LineAmount::of(name, true));
    }
    let mut prices = words::PRICE.columns(child, is_number);
    if prices.is_empty() {
        prices = words::LIST_PRICE.columns(child, is_number);
    }
    let mut named = words::AMOUNT.columns(child, is_number);
    // `total_price` is named like both.
    let unit_price = prices.iter().copied().find(|name| !named.contains(name));
    if let Some((price, quantity)) = unit_price.zip(quantity) {
        named.retain(|name| !is_per_unit(sample, name, price, quantity));
    }
    for &name in &named {
        amounts.push(LineAmount::of(name, named.len() == 1 && discount.is_none()));
    }
    for &name in &prices {
        let mut gross = LineAmount::of(name, false);
        if let Some(quantity) = quantity {
            gross = gross.with("* {}", quantity, &quoted(quantity), prices.len() == 1);
        }
        if let Some(discount) = discount {
            for mut net in gross.discounted(child, discount, sample) {
                net.is_clear &= gross.is_clear;
                amounts.push(net);
            }
        }
        amounts.push(gross);
    }
    amounts.push(LineAmount {
        text: String::new(),
        sql: String::new(),
        column: None,
        is_clear: false,
    });
    let numbers = data_columns(child).filter(|one| is_number(one.column_type));
    amounts.extend(numbers.map(|one| LineAmount::of(&one.name, false)));
    let mut distinct: Vec<LineAmount<'a>> = Vec::new();
    for amount in amounts {
        if distinct.iter().all(|known| known.text != amount.text) {
            distinct.push(amount);
        }
    }
    distinct
}

impl<'a> SourceDraft<'a, '_> {
    pub(super) fn choose_child(&mut self, children: &[&'a TableSchema]) -> Result<()> {
        if children.is_empty() {
            return Ok(());
        }
        let names = children.iter().map(|child| child.name.as_str());
        let options = names.map(plain_option).chain([none_option()]).collect();
        let text = message!("proposal_lines", "Which table has the lines of an order?");
        let chosen = self.decide("lines", text, options, children.len() > 1)?;
        self.child = children.get(chosen).copied();
        Ok(())
    }

    /// Gives the source the lines of the chosen child.
    pub(super) async fn read_child(&mut self) -> Result<()> {
        let Some(child) = self.child else {
            return Ok(());
        };
        let sample = Sample::read(self.host, child).await?;
        let mut lines = SourceLines {
            table: Some(child.name.clone()),
            filter: self.choose_line_status(child).await?,
            amount: self.choose_line_amount(child, &sample)?,
            ..SourceLines::default()
        };
        let refunds = words::REFUND.columns(child, is_number);
        if self.source.refunds.is_none() && lines.amount.is_some() && !refunds.is_empty() {
            let names = refunds.iter().map(|name| name.as_str());
            let options = names.map(plain_option).chain([none_option()]).collect();
            let text = message!(
                "proposal_refunds",
                "Which refunds must be subtracted from the amount?"
            );
            let chosen = self.decide("line_refunds", text, options, refunds.len() > 1)?;
            lines.refund = refunds.get(chosen).copied().map(column);
        }
        let links = child.parent_key().unwrap_or(&self.table.key);
        for name in data_columns(child).map(|one| &one.name) {
            let value = Some(column(name));
            let is_technical = links.contains(name)
                || child.time.as_ref() == Some(name)
                || matches!(child.key.as_slice(), [only] if only == name);
            if !is_technical && lines.amount != value && lines.refund != value {
                self.line_properties.push(name.clone());
            }
        }
        self.source.lines = Some(Box::new(lines));
        Ok(())
    }

    /// The condition that omits lines such as failed payments.
    async fn choose_line_status(&mut self, child: &TableSchema) -> Result<Option<Scalar>> {
        let mut names = words::STATUS.columns(child, is_text);
        names.extend(words::POSSIBLE_STATUS.columns(child, is_text));
        for name in names {
            let counts = self.host.values(&child.name, name).await?;
            let mut void = Vec::from_iter(counts.iter().filter_map(|(value, _)| value.as_deref()));
            void.retain(|value| {
                suggested_class(value, false).is_some_and(|class| class != StatusClass::Counted)
            });
            if void.is_empty() {
                continue;
            }
            let options = vec![plain_option(name.as_str()), none_option()];
            let text = message!(
                "proposal_line_status",
                "Which column says whether a line counts?"
            );
            if self.decide("line_status", text, options, true)? != 0 {
                break;
            }
            return expression(&is_none_of(name, &void)).map(Some);
        }
        Ok(None)
    }

    fn choose_line_amount(
        &mut self,
        child: &TableSchema,
        sample: &Sample,
    ) -> Result<Option<Scalar>> {
        let amounts = line_amounts(child, sample);
        let options = amounts.iter().map(|amount| match amount.column {
            Some(_) => plain_option(&amount.text),
            None => none_option(),
        });
        let text = message!("proposal_line_amount", "What is the amount of one line?");
        // With a total, sales are right whatever the lines add up to.
        let has_total = self.source.amount.is_some();
        let is_doubtful = !amounts[0].is_clear && !has_total;
        let amount = &amounts[self.decide("line_amount", text, options.collect(), is_doubtful)?];
        let Some(name) = amount.column else {
            return Ok(None);
        };
        if !has_total && self.is_in_cents(child, name, sample)? {
            return expression(&format!("({}) * 0.01", amount.sql)).map(Some);
        }
        expression(&amount.sql).map(Some)
    }

    /// Payment systems store amounts as integers, in hundredths of the currency.
    fn is_in_cents(&mut self, child: &TableSchema, name: &Name, sample: &Sample) -> Result<bool> {
        let declared = child.column(name.as_str());
        let is_integer = declared.is_some_and(|one| one.column_type == ColumnType::Int);
        // Refunds on the orders or the lines would be in another unit than the amount.
        let has_refunds =
            self.source.refunds.is_some() || !words::REFUND.columns(child, is_number).is_empty();
        if !is_integer || has_refunds {
            return Ok(false);
        }
        let is_round = !sample.any(&|row| sample.number(name, row) % 100.0 != 0.0);
        let options = vec![
            ("no".to_owned(), message!("proposal_whole_units", "no")),
            (
                "yes".to_owned(),
                message!("proposal_hundredths", "yes, divide it by 100"),
            ),
        ];
        let text = message!("proposal_cents", "Is `{column}` in cents?", column = name);
        let is_doubtful = is_round || words::CENTS.fits(child, name);
        Ok(self.decide("cents", text, options, is_doubtful)? == 1)
    }
}
