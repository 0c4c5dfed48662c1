//! Derives the source of a consumption, a visit or a booking from one table.

use std::cmp::Reverse;

use tagma_core::{
    Message,
    business_event::{EventKind, EventSource, Refunds, StatusClass, Statuses, column, columns},
    error::ServiceResult as Result,
    message,
    schema::{ColumnType, Name, TableSchema},
    segment::Scalar,
    sql_text::quoted,
};

use super::words::{
    ATTENDED, ATTENDED_FLAG, BOOKING_TABLE, CONSUMED_AMOUNT, CONSUMPTION, NO, NO_SHOW, OTHER_TIME,
    OUTCOME, UPCOMING, VOID, YES,
};
use crate::events::{
    host::{Host, VALUES_MAX, ValueCounts},
    questions::{Questionnaire, none_option, plain_option},
    sample::Sample,
    source::{expression, is_one_of, texts, time_columns},
    statuses::suggested_class,
    words::{ORDER_NUMBER, data_columns, is_code, is_number, is_text, position_in},
};

/// A source, and the columns that describe its rows.
pub(super) async fn derive_activity(
    host: &dyn Host,
    table: &TableSchema,
    kind: EventKind,
    questionnaire: &mut Questionnaire<'_>,
) -> Result<(EventSource, Vec<Name>)> {
    let mut draft = ActivityDraft {
        host,
        table,
        kind,
        source: EventSource::new(table.name.clone()),
        used: Vec::new(),
        questionnaire,
    };
    draft.choose_time().await?;
    draft.choose_occurrence();
    draft.choose_status().await?;
    if kind == EventKind::Booking && draft.source.properties.is_empty() {
        draft.read_no_show_flag().await?;
    }
    if kind == EventKind::Consumption {
        draft.choose_amount().await?;
    }
    let mut properties = Vec::from_iter(data_columns(table).map(|one| one.name.clone()));
    properties.retain(|name| !draft.used.contains(&name));
    Ok((draft.source, properties))
}

struct ActivityDraft<'a, 'q> {
    host: &'a dyn Host,
    table: &'a TableSchema,
    kind: EventKind,
    source: EventSource,
    /// The columns that have a role, and so are not properties.
    used: Vec<&'a Name>,
    questionnaire: &'a mut Questionnaire<'q>,
}

impl<'a> ActivityDraft<'a, '_> {
    /// The first column, unless the user chooses another or, if that is allowed, none.
    fn choose(
        &mut self,
        topic: &str,
        text: Message,
        names: &[&'a Name],
        is_optional: bool,
    ) -> Result<Option<&'a Name>> {
        let mut options = Vec::from_iter(names.iter().map(|name| plain_option(name.as_str())));
        options.extend(is_optional.then(none_option));
        let asked = &mut self.questionnaire;
        let chosen = asked.decide(&self.table.name, topic, text, options, false)?;
        let chosen = names.get(chosen).copied();
        self.used.extend(chosen);
        Ok(chosen)
    }

    /// A service comes after the purchase of its card, and an appointment after it was made.
    async fn choose_time(&mut self) -> Result<()> {
        let table = self.table;
        let mut times = time_columns(table);
        if times.len() > 1 {
            let sample = Sample::of_columns(self.host, table, times.clone()).await?;
            times.sort_by_cached_key(|name| {
                let filled = sample.filled(name, &sample.rows);
                let latest = sample.distinct(name, &sample.rows).pop_last();
                (OTHER_TIME.fits(table, name), Reverse((filled, latest)))
            });
        }
        let text = message!("proposal_time", "Which column says when it happened?");
        let time = self.choose("event_time", text, &times, false)?;
        self.source.time = time
            .filter(|one| table.time.as_ref() != Some(*one))
            .cloned();
        Ok(())
    }

    /// The number of a receipt is not that of a visit: one course is many visits.
    fn choose_occurrence(&mut self) {
        let table = self.table;
        let mut numbers = ORDER_NUMBER.columns(table, is_code);
        numbers.retain(|name| CONSUMPTION.fits(table, name) || BOOKING_TABLE.fits(table, name));
        if let [key] = table.key.as_slice()
            && !table.has_computed_key()
            && data_columns(table).any(|one| one.name == *key)
        {
            numbers.push(key);
        }
        if let Some(&number) = numbers.first() {
            self.source.occurrence = vec![number.clone()];
            self.used.push(number);
        }
    }

    async fn choose_status(&mut self) -> Result<()> {
        let table = self.table;
        let mut found: Vec<(&Name, ValueCounts)> = Vec::new();
        for name in OUTCOME.columns(table, is_text) {
            let values = self.host.values(&table.name, name).await?;
            if values.len() <= VALUES_MAX
                && texts(&values).any(|one| activity_class(self.kind, one).is_some())
            {
                found.push((name, values));
            }
        }
        found.sort_by_key(|(_, values)| !texts(values).any(|one| NO_SHOW.matches(one)));
        let names = Vec::from_iter(found.iter().map(|(name, _)| *name));
        let text = message!("proposal_status", "Which column says whether a row counts?");
        let chosen = self.choose("event_status", text, &names, true)?;
        let Some((name, values)) = found.into_iter().find(|(name, _)| chosen == Some(*name)) else {
            return Ok(());
        };
        let mut status = Statuses {
            value: column(name),
            classes: Default::default(),
            inferred: Default::default(),
        };
        for value in texts(&values) {
            let class = activity_class(self.kind, value);
            let entry = class.map(|class| (Some(value.to_owned()), class));
            status.classes.extend(entry);
        }
        let missed = Vec::from_iter(texts(&values).filter(|one| NO_SHOW.matches(one)));
        let counted = status.of(&[StatusClass::Counted]);
        if counted.iter().flatten().all(|one| missed.contains(one)) {
            // Whatever it is called, the usual status is that of a service that was given.
            let is_open = |value: &Option<String>| {
                let class = status.classes.get(value);
                class.is_none_or(|class| *class == StatusClass::Pending)
            };
            let open = values.iter().filter(|(value, _)| is_open(value));
            let usual = open.max_by_key(|(_, rows)| *rows);
            let entry = usual.map(|(value, _)| (value.clone(), StatusClass::Counted));
            status.classes.extend(entry);
        }
        self.source.status = Some(status);
        if self.kind == EventKind::Booking && !missed.is_empty() {
            self.set_no_show(expression(&is_one_of(name, &missed))?);
        }
        Ok(())
    }

    fn set_no_show(&mut self, condition: Scalar) {
        let name = Name::new(columns::NO_SHOW).expect("it is a name");
        self.source.properties.push((name, condition));
    }

    /// Reads a column such as `no_show` or `attended`, which has only yes and no.
    async fn read_no_show_flag(&mut self) -> Result<()> {
        let table = self.table;
        for (role, missed) in [(NO_SHOW, YES), (ATTENDED_FLAG, NO)] {
            let is_flag = |found| is_code(found) || found == ColumnType::Bool;
            let Some(&name) = role.columns(table, is_flag).first() else {
                continue;
            };
            let found = table.column(name.as_str()).map(|one| one.column_type);
            let condition = match found {
                Some(ColumnType::Bool) => format!("{} = {}", quoted(name), missed == YES),
                Some(ColumnType::Int) => format!("{} = {}", quoted(name), u8::from(missed == YES)),
                _ => {
                    let values = self.host.values(&table.name, name).await?;
                    let mut values = Vec::from_iter(texts(&values));
                    values.retain(|value| position_in(missed, value).is_some());
                    if values.is_empty() {
                        continue;
                    }
                    is_one_of(name, &values)
                }
            };
            self.used.push(name);
            self.set_no_show(expression(&condition)?);
            break;
        }
        Ok(())
    }

    async fn choose_amount(&mut self) -> Result<()> {
        let names = CONSUMED_AMOUNT.columns(self.table, is_number);
        let text = message!(
            "proposal_consumed",
            "Which column has the value of the service?"
        );
        let Some(name) = self.choose("event_amount", text, &names, true)? else {
            return Ok(());
        };
        self.source.amount = Some(column(name));
        let sample = Sample::of_columns(self.host, self.table, vec![name]).await?;
        let is_negative = |row| sample.number(name, row) < 0.0;
        if !sample.any(&|row| sample.number(name, row) > 0.0) && sample.any(&is_negative) {
            // The card's point of view: every service is a debit.
            self.source.amount = Some(expression(&format!("0 - {}", quoted(name)))?);
        } else if self.host.has_negative(&self.table.name, name).await? {
            let reversals = expression(&format!("{} < 0", quoted(name)))?;
            self.source.refunds = Some(Refunds::Where(reversals));
            self.source.matches_refunds = self.source.can_match_refunds();
        }
        Ok(())
    }
}

/// The class of a well-known status of a service, a visit or a booking.
pub(crate) fn activity_class(kind: EventKind, value: &str) -> Option<StatusClass> {
    let is_no_show = NO_SHOW.matches(value);
    let is_booking = kind == EventKind::Booking;
    if is_no_show && is_booking {
        Some(StatusClass::Counted)
    } else if is_no_show || VOID.matches(value) {
        Some(StatusClass::Cancelled)
    } else if UPCOMING.matches(value) {
        // A confirmed service has been given.
        (is_booking || value.starts_with('待')).then_some(StatusClass::Pending)
    } else if ATTENDED.matches(value) {
        Some(StatusClass::Counted)
    } else {
        suggested_class(value, false)
    }
}
