//! Whom an export omits for its purpose. Any coordinator can estimate it from the tables, but only
//! the leader has the record of consent by which sends are judged.

use std::sync::Arc;

use tagma_core::{
    ErrorKind,
    catalog::{Catalog, Purpose},
    id::PeopleList,
    message,
    outbound::DeliveryPurpose,
    schema::{ColumnType, TableKind},
    segment::{Expr, ExpressionInput},
    sql_text::{quoted, string_literal},
};
use tagma_delivery::{ControlGroup, consent::ConsentColumn};

use crate::{
    error::{Error, Result},
    keys::blocking,
    service::{
        Context,
        delivery::LeaderEngine,
        read::{
            point::{ReadPoint, ReadRequest},
            refusals::{matching, refusing, with_merged},
        },
    },
};

/// What an export is for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ExportUse {
    /// `None`: not stated.
    pub(crate) purpose: Option<DeliveryPurpose>,
    /// Whether a partner gets it.
    pub(crate) third_party: bool,
}

impl ExportUse {
    /// The use that a request states, if the caller may state it. An empty `purpose` is none.
    ///
    /// # Errors
    /// Invalid for an unknown purpose; those of [`Context::authorize_purposes`].
    pub(crate) fn requested(context: &Context, purpose: &str, third_party: bool) -> Result<Self> {
        let named = DeliveryPurpose::named(purpose);
        if named.is_none() && !purpose.is_empty() {
            let message = message!(
                "unknown_delivery_purpose",
                "`purpose` must be marketing, service or operations"
            );
            return Err(Error::new(ErrorKind::Invalid, message));
        }
        context.authorize_purposes(named)?;
        if third_party {
            context.caller.note("third_party", true);
        }
        Ok(Self {
            purpose: named,
            third_party,
        })
    }

    /// Whether refusals of messages apply, so that only the leader can call [`Self::omitted`].
    pub(crate) fn needs_leader(self) -> bool {
        matches!(
            self.purpose,
            Some(DeliveryPurpose::Marketing | DeliveryPurpose::Service)
        )
    }

    /// The people to omit now, whatever the caller may see. `None`: no use is stated.
    ///
    /// # Errors
    /// NotLeader; those of reading. The export must then fail.
    #[tagma_macros::boxed]
    pub(crate) async fn omitted(self, context: &Context) -> Result<Option<PeopleList>> {
        let catalog = context.catalog();
        let mut conditions = Vec::new();
        match self.purpose {
            Some(DeliveryPurpose::Marketing) => {
                conditions = marketing_refusals(&catalog)?;
                conditions.extend(ControlGroup::of(&catalog)?.map(|group| group.expr()));
            }
            Some(DeliveryPurpose::Service) => {
                conditions.extend(recorded(&catalog, "refuses AND purpose = 'all'"));
            }
            None if !self.third_party => return Ok(None),
            Some(DeliveryPurpose::Operations) | None => {}
        }
        let mut people = matching_any(context, &conditions).await?;
        if self.needs_leader() {
            let is_marketing = self.purpose == Some(DeliveryPurpose::Marketing);
            let skipped = skipped_by_sends(context, is_marketing).await?;
            people = PeopleList::new(people.iter().chain(skipped.iter()));
        }
        if self.third_party {
            let unshared = refusing(context, Purpose::Sharing, None).await?;
            people = PeopleList::new(people.iter().chain(unshared.iter()));
        }
        Ok(Some(people))
    }
}

/// The people who refuse marketing in any medium, whatever the caller may see.
///
/// # Errors
/// Invalid if a bound column no longer exists; those of reading.
pub(in crate::service) async fn refusing_marketing(context: &Context) -> Result<PeopleList> {
    let conditions = marketing_refusals(&context.catalog())?;
    matching_any(context, &conditions).await
}

/// The people whom a send would skip as refusing, with their aliases. The record has only hashes of
/// addresses and accounts, so those of all people are compared with it.
#[tagma_macros::boxed]
async fn skipped_by_sends(context: &Context, is_marketing: bool) -> Result<PeopleList> {
    let engine = LeaderEngine::get(context).await?;
    let context = &context.acting_for(Arc::default());
    let read = ReadRequest {
        at_least: Some(context.catalog().applied),
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let all = matching(context, &point, &Expr::All, None).await?;
    let people = engine.refusing_anywhere(&all, is_marketing).await?;
    let map = context.directory.snapshot();
    blocking(move || Ok(with_merged(map.forest(), &people))).await
}

/// The people who match any of the conditions now, with their aliases.
#[tagma_macros::boxed]
async fn matching_any(context: &Context, conditions: &[String]) -> Result<PeopleList> {
    if conditions.is_empty() {
        return Ok(PeopleList::default());
    }
    let context = &context.acting_for(Arc::default());
    let read = ReadRequest {
        at_least: Some(context.catalog().applied),
        ..ReadRequest::default()
    };
    let point = ReadPoint::resolve(context, &read).await?;
    let expr = ExpressionInput::Text(conditions.join(" OR ")).read()?;
    let people = matching(context, &point, &expr, None).await?;
    context.directory.reached_soon(point.index).await?;
    let map = context.directory.snapshot();
    blocking(move || Ok(with_merged(map.forest(), &people))).await
}

/// The condition that the record of consent has such a row; `None` if there is no record yet.
fn recorded(catalog: &Catalog, filter: &str) -> Option<String> {
    let table = quoted(&catalog.consent_table()?.name);
    Some(format!("EXISTS (SELECT 1 FROM {table} WHERE {filter})"))
}

/// The record's table lags behind a load, and lacks blanks, so the columns are read too.
fn marketing_refusals(catalog: &Catalog) -> Result<Vec<String>> {
    let mut conditions = Vec::from_iter(recorded(catalog, "refuses"));
    let lifted = recorded(catalog, "choice = 'lifted'").unwrap_or_else(|| "FALSE".to_owned());
    for bound in ConsentColumn::bound(catalog)? {
        let schema = catalog.table_at(bound.table.as_str(), catalog.applied);
        let found = schema.and_then(|one| Some((one, one.column(bound.column.as_str())?)));
        let missing = || Error::new(ErrorKind::Invalid, bound.missing());
        let (schema, column) = found.ok_or_else(missing)?;
        let (table, name) = (quoted(&bound.table), quoted(&bound.column));
        let agrees = |value: &str| agreement(&bound, column.column_type, value);
        let refuses = |value: &str| match column.column_type {
            ColumnType::Text => format!("{value} <> '' AND NOT ({})", agrees(value)),
            _ => format!("{value} IS NOT NULL AND NOT ({})", agrees(value)),
        };
        let newest = if schema.kind != TableKind::Attributes && schema.time.is_some() {
            refuses(&format!("(SELECT last({name}) FROM {table})"))
        } else {
            format!("EXISTS (SELECT 1 FROM {table} WHERE {})", refuses(&name))
        };
        conditions.push(format!("({newest} AND NOT {lifted})"));
        if !bound.blank_agrees {
            let agreeing = agrees(&name);
            conditions.push(format!(
                "NOT EXISTS (SELECT 1 FROM {table} WHERE {agreeing})"
            ));
        }
    }
    Ok(conditions)
}

/// The condition that `value`, of a column's type, is one of those that agree.
fn agreement(column: &ConsentColumn, column_type: ColumnType, value: &str) -> String {
    let equals = |text: &String| match column_type {
        ColumnType::Text => Some(format!("lower({value}) = {}", string_literal(text))),
        ColumnType::Bool => Some(format!("{value} = {}", text.parse::<bool>().ok()?)),
        _ => Some(format!("{value} = {}", text.parse::<f64>().ok()?)),
    };
    let tests = column.agrees.iter().filter_map(equals);
    Vec::from_iter(tests.chain(["FALSE".to_owned()])).join(" OR ")
}
