//! Derives the amount and the refunds of a source.

use tagma_core::{
    Message,
    business_event::{EventSource, Refunds, StatusClass},
    error::ServiceResult as Result,
    message,
    schema::{Name, TableSchema},
    segment::Scalar,
    sql_text::quoted,
};

use super::{
    formula::{Formula, TERMS_MAX, TOLERANCE, numbers, unnamed_numbers},
    questions::{none_option, plain_option},
    sample::{Sample, Spread},
    source::{SourceDraft, expression},
    words::{self, is_number, is_text},
};

/// A column with greater numbers is not offered as the quantity of a line.
const COUNT_MAX: f64 = 100.0;

/// What suggests an amount, from the best reason to the weakest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Basis {
    /// Its name says that it was paid.
    Paid,
    /// It is named like some amount.
    Named,
    /// An order's total that is on every line, and counts once.
    Total,
    /// An order's total that is on every line, and is read from line 1.
    FirstLine,
    /// A price, times the quantity if there is one.
    Price,
    /// An order's total that is on every line, so its sum is too high.
    Repeated,
    /// There is no amount.
    Absent,
    /// Any other number.
    Unnamed,
    /// What looks like a [`Self::Total`], added up over the lines.
    Summed,
}

/// A possible amount.
struct Amount<'a> {
    formula: Formula<'a>,
    basis: Basis,
}

/// A possible form of refunds, as an option of the question and as a definition.
type RefundOption = ((String, Message), Option<Refunds>);

/// The columns that are named like an amount or a price, the most likely first.
pub(super) fn money_columns(table: &TableSchema) -> Vec<&Name> {
    let columns = words::SALES
        .iter()
        .flat_map(|role| role.columns(table, is_number));
    columns.collect()
}

/// Whether a table is named as one of refunds, or has no other money.
pub(super) fn is_refund_table(table: &TableSchema) -> bool {
    let has_only_refunds =
        !words::REFUND.columns(table, is_number).is_empty() && money_columns(table).is_empty();
    words::REFUND_TABLE.fits_table(table)
        || (has_only_refunds && !words::ORDER_TABLE.fits_table(table))
}

/// The columns that may have the amount in a table of refunds, the most likely first.
pub(super) fn refund_columns(table: &TableSchema) -> Vec<&Name> {
    let lists = [
        words::REFUND.columns(table, is_number),
        money_columns(table),
    ];
    let named = lists.into_iter().find(|names| !names.is_empty());
    named.unwrap_or_else(|| words::MONEY.columns(table, is_number))
}

/// The column with the currency of a source's amount, unless the amount converts it.
pub fn currency_column<'t>(table: &'t TableSchema, source: &EventSource) -> Option<&'t Name> {
    let column = *words::CURRENCY.columns(table, is_text).first()?;
    let of_lines = source.lines.as_ref().and_then(|one| one.amount.as_ref());
    let amount = source.amount.as_ref().or(source.total.as_ref());
    let read = amount.or(of_lines)?.columns();
    let has_rate = source.all_lookups().any(|lookup| {
        lookup.on.iter().any(|(own, _)| own == column)
            && read
                .iter()
                .any(|one| one.table.as_ref() == Some(&lookup.table))
    });
    let converts = read
        .iter()
        .any(|one| one.name == *column || words::CONVERTED.fits(table, &one.name));
    (!has_rate && !converts).then_some(column)
}

/// The option for a column that has the whole order's value on each line.
fn repeated_option(column: &str, has_line_number: bool) -> (String, Message) {
    let text = if has_line_number {
        message!(
            "proposal_first_line",
            "{column}, from the first line of each order",
            column
        )
    } else {
        message!(
            "proposal_repeated",
            "{column}, which is the same on all lines of an order and would count once per line",
            column
        )
    };
    (column.to_owned(), text)
}

impl<'a> Amount<'a> {
    fn new(factors: &[&'a Name], basis: Basis) -> Self {
        let formula = Formula::of(factors);
        Self { formula, basis }
    }

    fn option(&self) -> (String, Message) {
        let text = self.formula.text();
        match self.basis {
            Basis::Total => {
                let column = text.as_str();
                let text = message!("proposal_total", "{column}, once for each order", column);
                (column.to_owned(), text)
            }
            Basis::Summed => (format!("sum({text})"), repeated_option(&text, false).1),
            Basis::FirstLine => repeated_option(&text, true),
            Basis::Repeated => repeated_option(&text, false),
            _ => self.formula.option(),
        }
    }
}

impl<'a> SourceDraft<'a, '_> {
    pub(super) async fn choose_amounts(&mut self) -> Result<()> {
        let amount = self.choose_amount()?;
        self.choose_unit(self.table, &amount.formula, None)?;
        let has_amount = !amount.formula.factors.is_empty() || self.child.is_some();
        if !has_amount || self.is_refund_table || self.source.refunds.is_some() {
            return Ok(());
        }
        let mut signed = amount.formula.factors.clone();
        signed.extend(self.quantity());
        if self.needs_order_keys() {
            signed = Vec::from_iter(self.negative_total(&amount.formula)?);
        }
        let mut negative: Vec<&Name> = Vec::new();
        for name in signed {
            let is_negative = |name, row| self.sample.number(name, row) < 0.0;
            let is_known = |row| negative.iter().any(|known| is_negative(known, row));
            let has_rows = self
                .sample
                .any(&|row| is_negative(name, row) && !is_known(row));
            if has_rows
                || (negative.is_empty() && self.host.has_negative(&self.table.name, name).await?)
            {
                negative.push(name);
            }
        }
        self.choose_refunds(&amount, &negative)?;
        if self.has_order_keys() {
            return Ok(());
        }
        self.keep_refunded_lines(&amount)
    }

    /// If each line has its own refund, a refunded line must count even without the order's total.
    fn keep_refunded_lines(&mut self, amount: &Amount<'_>) -> Result<()> {
        let Some(line) = &self.total_line else {
            return Ok(());
        };
        let total = amount.formula.factors[0];
        if let Some(refund) = self.line_refund(total).map(quoted) {
            let value = format!("CASE WHEN {line} THEN {} ELSE 0 END", quoted(total));
            self.total_line = Some(format!("({line} OR {refund} <> 0)"));
            self.source.amount = Some(expression(&value)?);
        }
        Ok(())
    }

    /// The column of the refunds, if each line of an order with this total has its own.
    pub(super) fn line_refund(&self, total: &Name) -> Option<&Name> {
        let Some(Refunds::Column(Scalar::Column(refund))) = &self.source.refunds else {
            return None;
        };
        let name = &refund.name;
        let sample = &self.sample;
        let is_per_line = if sample.spread(total) == Spread::Repeated {
            !sample.spreads(name).is_empty()
        } else {
            sample.any(&|row| sample.text(total, row).is_none() && sample.number(name, row) != 0.0)
        };
        (is_per_line && sample.spread(name) != Spread::Repeated).then_some(name)
    }

    /// The most likely amount of one line, beside the order's total.
    pub(super) fn line_amount(&self) -> Option<String> {
        let amount = self.amounts().into_iter().find(|one| match one.basis {
            Basis::Paid | Basis::Named => {
                self.sample.spread(one.formula.factors[0]) == Spread::PerLine
            }
            other => other == Basis::Price,
        });
        amount.map(|amount| amount.formula.sql())
    }

    /// Whether the source may have `total`.
    fn supports_total(&self) -> bool {
        self.host.supports_orders() && !self.is_refund_table
    }

    fn quantity(&self) -> Option<&'a Name> {
        words::QUANTITY
            .columns(self.table, is_number)
            .first()
            .copied()
    }

    /// The condition that selects exactly one line of every order.
    fn first_line(&self) -> Option<String> {
        let mut candidates = words::LINE_NUMBER
            .columns(self.table, is_number)
            .into_iter();
        let found = candidates.find(|name| {
            let is_first = |row: &&usize| self.sample.text(name, **row) == Some("1");
            let mut orders = self.sample.orders.iter();
            orders.all(|lines| lines.iter().filter(is_first).count() == 1)
        });
        found.map(|name| format!("{} = 1", quoted(name)))
    }

    fn value(&self, amount: &Amount<'_>, row: usize) -> f64 {
        amount.formula.value(&self.sample, row)
    }

    fn basis(&self, name: &Name) -> Basis {
        let table = self.table;
        let sample = &self.sample;
        let is_refund = self.is_refund_table && refund_columns(table).contains(&name);
        let is_paid = is_refund || words::PAID.fits(table, name);
        let is_zero =
            !sample.rows.is_empty() && !sample.any(&|row| sample.number(name, row) != 0.0);
        if is_zero || self.is_set_flag(name) {
            Basis::Unnamed
        } else if !is_paid && !words::AMOUNT.fits(table, name) {
            if words::PRICE.fits(table, name) {
                Basis::Price
            } else {
                Basis::Unnamed
            }
        } else if self.is_repeated_total(name) && self.supports_total() {
            Basis::Total
        } else if self.is_repeated_total(name) {
            self.first_line()
                .map_or(Basis::Repeated, |_| Basis::FirstLine)
        } else if is_paid {
            Basis::Paid
        } else {
            Basis::Named
        }
    }

    /// All possible amounts, the most likely first.
    fn amounts(&self) -> Vec<Amount<'a>> {
        let mut names = Vec::new();
        if self.is_refund_table {
            names = refund_columns(self.table);
        }
        names.extend(money_columns(self.table));
        names.extend(numbers(self.table));
        let mut amounts = vec![Amount::new(&[], Basis::Absent)];
        for name in names {
            if amounts.iter().any(|known| known.formula.factors == [name]) {
                continue;
            }
            let basis = self.basis(name);
            if let Some(quantity) = self.quantity().filter(|_| basis == Basis::Price) {
                amounts.push(Amount::new(&[name, quantity], basis));
            }
            if basis == Basis::Total || self.is_repeated_total(name) && basis == Basis::Unnamed {
                amounts.push(Amount::new(&[name], Basis::Summed));
            }
            amounts.push(Amount::new(&[name], basis));
        }
        amounts.sort_by_key(|amount| amount.basis);
        let total = amounts
            .iter()
            .position(|one| self.is_paid_instead(one, &amounts[0]));
        // If only one line says whether its order counts, the other lines must have no amount.
        let is_once = |name| self.sample.spread(name) == Spread::Once;
        let on_first_line = amounts
            .iter()
            .position(|one| one.basis <= Basis::Named && one.formula.column().is_some_and(is_once));
        let has_head = self.status.iter().chain(&self.flags).copied().any(is_once);
        let total = on_first_line.filter(|_| has_head).or(total);
        amounts[..=total.unwrap_or(0)].rotate_right(1);
        if self.is_refund_table || self.source.refunds.is_some() {
            amounts.retain(|amount| amount.basis != Basis::Absent);
        }
        amounts
    }

    /// Whether `total` is what an order cost, and its `lines` add up to something else, as they do
    /// before a discount or shipping.
    fn is_paid_instead(&self, total: &Amount<'_>, lines: &Amount<'_>) -> bool {
        let differs = |rows: &Vec<usize>| {
            let sum: f64 = rows.iter().map(|row| self.value(lines, *row)).sum();
            let mut totals = rows.iter().map(|row| self.value(total, *row));
            totals.all(|total| (total - sum).abs() > TOLERANCE)
        };
        let mut roles = [words::PAID, words::ORDER_TOTAL].into_iter();
        total.basis == Basis::Total
            && lines.basis == Basis::Named
            && self.sample.spread(lines.formula.factors[0]) == Spread::PerLine
            && roles.any(|role| role.fits(self.table, total.formula.factors[0]))
            && self.sample.orders.iter().any(differs)
    }

    fn choose_amount(&mut self) -> Result<Amount<'a>> {
        let mut amounts = self.amounts();
        let mut is_unclear = false;
        let basis = amounts[0].basis;
        if matches!(basis, Basis::Paid | Basis::Named | Basis::Price) && !self.is_refund_table {
            let net = amounts[0].formula.net(self.table, &self.sample);
            amounts.retain(|amount| !net.formulas.contains(&amount.formula));
            let formulas = net.formulas.into_iter();
            amounts.splice(0..0, formulas.map(|formula| Amount { formula, basis }));
            is_unclear = !net.is_clear;
        }
        let known = Vec::from_iter(amounts.iter().map(|amount| amount.formula.clone()));
        let further = self.further_formulas("amount", self.table, None, &known);
        let basis = Basis::Unnamed;
        amounts.extend(further.into_iter().map(|formula| Amount { formula, basis }));
        let best = &amounts[0];
        let is_rival = |other: &Amount<'_>| {
            let differs = |row| (self.value(best, row) - self.value(other, row)).abs() > TOLERANCE;
            let is_total = matches!(
                other.basis,
                Basis::Total | Basis::FirstLine | Basis::Repeated
            );
            let competes = other.basis == best.basis || (is_total && best.basis != Basis::Paid);
            competes && self.sample.any(&differs)
        };
        let only = best.formula.column();
        let is_once = only.is_some_and(|only| self.sample.spread(only) == Spread::Once);
        let has_amount_in_lines = self.child.is_some() && best.basis == Basis::Absent;
        let is_guess = best.basis > Basis::Named && !has_amount_in_lines;
        // No word prefers `net_amount` to `promo_amount`.
        let rank = |one: &Amount<'_>| words::AMOUNT.rank(&[one.formula.column()?.as_str()]);
        let is_tied = |other: &Amount<'_>| is_rival(other) && rank(other) == rank(best);
        is_unclear |= best.basis == Basis::Named
            && !words::ORDER_TOTAL.fits(self.table, best.formula.factors[0])
            && rank(best).is_some()
            && amounts[1..].iter().any(is_tied);
        is_unclear |= self.has_unnamed_money();
        let is_doubtful = is_unclear || is_once || is_guess || amounts[1..].iter().any(is_rival);
        let options = amounts.iter().map(Amount::option).collect();
        let text = message!("proposal_amount", "Which amount was actually paid?");
        let amount = amounts.swap_remove(self.decide("amount", text, options, is_doubtful)?);
        if is_unclear {
            self.require("amount");
        }
        if let Some(only) = amount.formula.column() {
            self.used.push(only);
            self.total_line = if matches!(amount.basis, Basis::Total | Basis::FirstLine) {
                self.first_line()
            } else {
                let has_head = self.sample.spread(only) == Spread::Once;
                has_head.then(|| format!("{} IS NOT NULL", quoted(only)))
            };
            let is_total = amount.basis == Basis::Total
                || self.total_line.is_some()
                || (amount.basis == Basis::Unnamed && self.is_repeated_total(only))
                || (amount.basis != Basis::Summed && self.is_order_event(only));
            self.total = (is_total && self.supports_total()).then_some(only);
        }
        if !amount.formula.factors.is_empty() {
            self.source.amount = Some(expression(&amount.formula.sql())?);
        }
        Ok(amount)
    }

    /// The amounts besides `known` that a question offers: the user's answer, and without names,
    /// the products of the unnamed numbers with a count. `sample` is that of a child `table`.
    pub(super) fn further_formulas(
        &self,
        topic: &str,
        table: &'a TableSchema,
        sample: Option<&Sample>,
        known: &[Formula<'a>],
    ) -> Vec<Formula<'a>> {
        let sample = sample.unwrap_or(&self.sample);
        let is_count = |name| {
            !sample.any(&|row| {
                let count = sample.number(name, row).abs();
                count.fract() != 0.0 || !(1.0..=COUNT_MAX).contains(&count)
            })
        };
        let mut terms = numbers(table);
        terms.retain(|_| money_columns(table).is_empty());
        terms.truncate(TERMS_MAX);
        let (counts, mut prices): (Vec<_>, Vec<_>) =
            terms.into_iter().partition(|one| is_count(*one));
        prices.retain(|name| unnamed_numbers(table).contains(name));
        let mut found = Vec::new();
        for price in prices {
            let products = counts.iter().map(|count| Formula::of(&[price, count]));
            for gross in products.chain([Formula::of(&[price])]) {
                found.extend(gross.with_deductions(table, sample));
            }
        }
        if let Some(answer) = self.answer(topic) {
            let mut all = Formula::all(table).into_iter();
            found.extend(all.find(|one| one.text() == answer && !found.contains(one)));
        }
        found.retain(|formula| !known.contains(formula));
        found
    }

    /// Whether the amount is what remains after the refund: the two add up to another column.
    fn is_net_of(&self, amount: &Amount<'_>, refund: &Name) -> bool {
        let refunded = |row| self.sample.number(refund, row).abs();
        let is_gross = |other: &Name| {
            !self.sample.any(&|row| {
                let rest = self.sample.number(other, row) - self.value(amount, row);
                refunded(row) > 0.0 && (rest - refunded(row)).abs() > TOLERANCE
            })
        };
        self.sample.any(&|row| refunded(row) > 0.0)
            && money_columns(self.table).into_iter().any(is_gross)
    }

    /// Whether negative rows may be something else than all refunds: a negative line within an
    /// order may be a discount, and an order that is marked as refunded may have no such row.
    fn doubts_negative_rows(&self, name: &Name) -> bool {
        let is_negative = |row: &usize| self.sample.number(name, *row) < 0.0;
        let mut orders = self.sample.orders.iter();
        orders.any(|lines| lines.iter().any(is_negative) && !lines.iter().all(is_negative))
            || self.status.is_some_and(|status| {
                let is_refunded = |row| self.class(status, row) == Some(StatusClass::Refunded);
                self.sample
                    .any(&|row| !is_negative(&row) && is_refunded(row))
            })
    }

    fn choose_refunds(&mut self, amount: &Amount<'a>, negative: &[&Name]) -> Result<()> {
        let mut likely: Vec<RefundOption> = Vec::new();
        let mut unlikely = Vec::new();
        let mut has_repeated = false;
        let named = words::REFUND.columns(self.table, is_number);
        let mut unnamed = amount.formula.possible_deductions(self.table, &self.sample);
        if amount.formula.factors.is_empty() {
            unnamed = unnamed_numbers(self.table);
            unnamed.retain(|name| self.sample.any(&|row| self.sample.number(name, row) == 0.0));
        }
        unnamed.retain(|name| {
            !self.is_set_flag(name) && !amount.formula.depends_on(self.table, &self.sample, name)
        });
        for &name in named.iter().chain(&unnamed) {
            let mut option = plain_option(name.as_str());
            let mut value = quoted(name);
            let mut is_likely =
                named.contains(&name) && !self.is_net_of(amount, name) && !self.is_set_flag(name);
            // A line's own refund never exceeds its amount.
            let exceeds = |row| self.sample.number(name, row) > self.value(amount, row) + TOLERANCE;
            let counts_once = self.total_line.is_some() || self.needs_order_keys();
            let is_repeated = !counts_once && self.sample.spread(name) == Spread::Repeated;
            if is_repeated {
                let first_line = self.first_line();
                option = repeated_option(name.as_str(), first_line.is_some());
                match first_line {
                    Some(first) => value = format!("CASE WHEN {first} THEN {value} END"),
                    None => is_likely &= !self.sample.any(&exceeds),
                }
            }
            has_repeated |= is_repeated;
            let list = if is_likely {
                &mut likely
            } else {
                &mut unlikely
            };
            list.push((option, Some(Refunds::Column(expression(&value)?))));
            self.used.extend(named.contains(&name).then_some(name));
        }
        if let Some(column) = negative.first() {
            let text = message!(
                "proposal_negative",
                "rows in which {column} is negative",
                column
            );
            let tests = negative.iter().map(|name| format!("{} < 0", quoted(name)));
            let refunds = Refunds::Where(expression(&Vec::from_iter(tests).join(" OR "))?);
            likely.push((("negative".to_owned(), text), Some(refunds)));
        }
        let is_doubtful = has_repeated
            || likely.len() > 1
            || !unlikely.is_empty()
            || negative.iter().any(|name| self.doubts_negative_rows(name));
        likely.push((none_option(), None));
        let (options, mut forms): (Vec<_>, Vec<_>) = likely.into_iter().chain(unlikely).unzip();
        let text = message!(
            "proposal_refunds",
            "Which refunds must be subtracted from the amount?"
        );
        let chosen = self.decide("refunds", text, options, is_doubtful)?;
        if !unnamed.is_empty() && named.is_empty() {
            self.require("refunds");
        }
        self.source.refunds = forms.swap_remove(chosen);
        Ok(())
    }
}
