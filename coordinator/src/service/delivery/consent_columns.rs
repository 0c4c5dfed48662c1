//! Columns that record marketing consent: proposing and binding them, and their warnings.

use tagma_core::{
    ErrorKind, Message,
    access::Permission,
    catalog::Catalog,
    message,
    schema::{Name, Normalizer},
    sql_text::{count_in, quoted},
};
use tagma_delivery::{
    Engine,
    consent::{ConsentColumn, Medium, Proposal, unbound_columns},
    spec::DeliverySpec,
};

use super::{
    LeaderEngine,
    addresses::copied_column,
    consent_refusals::{record_new_refusals, unordered_warnings},
    people::PeopleReader,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        read::{internal_sql::select, point::ReadPoint},
    },
};

const VALUES_MAX: usize = 50;

/// A decision or a proposal.
pub(crate) struct ListedColumn {
    pub(crate) column: ConsentColumn,
    pub(crate) is_proposal: bool,
    /// With their numbers of rows. A blank is empty.
    pub(crate) values: Vec<(String, u64)>,
}

pub(super) fn has_column(catalog: &Catalog, table: &Name, column: &Name) -> bool {
    let table = catalog.table_at(table.as_str(), catalog.applied);
    table.is_some_and(|one| one.kind.is_of_people() && one.column(column.as_str()).is_some())
}

fn unknown_column(table: &str, column: &str) -> Error {
    Error::new(
        ErrorKind::NotFound,
        Message::unknown("column", &format!("{table}.{column}")),
    )
}

/// The decided and proposed columns that the caller may see. `extra` is proposed in any case.
///
/// # Errors
/// NotFound for `extra`; those of reading.
pub(crate) async fn list_consent_columns(
    context: &Context,
    table: Option<Name>,
    extra: Option<Name>,
    unbound_only: bool,
) -> Result<Vec<ListedColumn>> {
    let point = PeopleReader::latest(context.clone()).await?.point;
    let whole = context.catalog();
    let mut proposed = unbound_columns(&whole)?;
    if let Some((table, column)) = table.clone().zip(extra) {
        if !has_column(&point.catalog, &table, &column) {
            return Err(unknown_column(table.as_str(), column.as_str()));
        }
        proposed.push((
            table,
            column,
            Proposal {
                medium: Medium::All,
                is_opt_out: false,
            },
        ));
    }
    let mut all = Vec::from_iter(
        ConsentColumn::all(&whole)?
            .into_iter()
            .map(|one| (one, None)),
    );
    for (table, column, proposal) in proposed {
        if all
            .iter()
            .all(|(one, _)| one.table != table || one.column != column)
        {
            let column = ConsentColumn {
                table,
                column,
                is_ignored: false,
                medium: proposal.medium,
                topic: String::new(),
                agrees: [].into(),
                blank_agrees: proposal.is_opt_out,
                latest_row: false,
            };
            all.push((column, Some(proposal)));
        }
    }
    all.retain(|(one, _)| table.as_ref().is_none_or(|table| *table == one.table));
    all.retain(|(_, proposal)| proposal.is_some() || !unbound_only);
    let mut listed = Vec::new();
    for (mut column, proposal) in all {
        let is_visible = has_column(&point.catalog, &column.table, &column.column);
        // The binding of a deleted column is listed for those who can remove it.
        let is_stale = !has_column(&whole, &column.table, &column.column)
            && context.caller.allows(Permission::ManagePolicy);
        let mut values: Vec<(String, u64)> = Vec::new();
        if is_visible && !column.is_ignored && context.caller.allows(Permission::Count) {
            values = frequent_values(context, &point, &column).await?;
        }
        if let Some(proposal) = proposal {
            let texts = values.iter().map(|(value, _)| value.clone());
            column.agrees = texts.filter(|value| proposal.agrees(value)).collect();
        }
        if is_visible || is_stale {
            listed.push(ListedColumn {
                column,
                is_proposal: proposal.is_some(),
                values,
            });
        }
    }
    Ok(listed)
}

/// Stores a decision, or removes it if `unbinds`. A first binding only stops messages, and
/// everything else needs `manage_policy`. Returns warnings.
///
/// # Errors
/// NotFound for the column; PermissionDenied; Invalid for its values.
pub(crate) async fn set_consent_column(
    context: &Context,
    column: ConsentColumn,
    unbinds: bool,
) -> Result<Vec<Message>> {
    let engine = LeaderEngine::get(context).await?;
    let view = context.view().await;
    let decided = ConsentColumn::all(view.whole())?;
    let known = decided
        .iter()
        .find(|one| one.table == column.table && one.column == column.column);
    let is_removal = unbinds && known.is_some();
    if unbinds || column.is_ignored {
        context.caller.require(Permission::ManagePolicy)?;
    }
    if !is_removal && !has_column(view.visible(), &column.table, &column.column) {
        return Err(unknown_column(
            column.table.as_str(),
            column.column.as_str(),
        ));
    }
    let was_bound = known.is_some_and(|one| !one.is_ignored);
    if unbinds {
        engine
            .unbind_consent_column(&column.table, &column.column)
            .await?;
        return kept_warnings(&engine, known.filter(|_| was_bound)).await;
    }
    match known {
        Some(known) if *known == column => return Ok(Vec::new()),
        Some(_) => context.caller.require(Permission::ManagePolicy)?,
        None => {}
    }
    // A new binding judges the refusals of the former one again, and could end them.
    let former = ConsentColumn::former(view.whole())?;
    if let Some(former) = former.iter().find(|one| one.scope() == column.scope())
        && (former.agrees != column.agrees
            || former.medium != column.medium
            || former.latest_row != column.latest_row)
    {
        context.caller.require(Permission::ManagePolicy)?;
    }
    let mut warnings = check_values(context, &column).await?;
    engine.set_consent_column(&column, known.is_some()).await?;
    record_new_refusals(context, &column.table).await;
    let ended = known.filter(|_| was_bound && column.is_ignored);
    warnings.extend(kept_warnings(&engine, ended).await?);
    let table = view
        .whole()
        .table_at(column.table.as_str(), view.whole().applied);
    let is_undated = table.is_some_and(|one| one.version.is_none() && one.time.is_none());
    if is_undated && !column.latest_row && !column.is_ignored {
        warnings.push(message!(
            "consent_undated",
            "table `{table}` has no time or version, so a refusal holds even if a later file \
             agrees: bind with `--latest-row` if no old file is ever loaded",
            table = column.table
        ));
    }
    Ok(warnings)
}

/// The warning that the refusals of a binding that has just ended still hold.
async fn kept_warnings(engine: &Engine, ended: Option<&ConsentColumn>) -> Result<Vec<Message>> {
    let Some(ended) = ended else {
        return Ok(Vec::new());
    };
    let accounts = engine.refusing_accounts(ended).await?;
    let warning = message!(
        "consent_refusals_kept",
        "the refusals recorded from `{column}` still stop marketing (accounts: {accounts}): if the \
         column never meant consent, run `tagma consent lift --column {column} --reason TEXT`",
        column = ended.scope(),
        accounts
    );
    Ok(Vec::from_iter((accounts > 0).then_some(warning)))
}

/// The most frequent values of a column, with their numbers of rows. A blank is empty.
async fn frequent_values(
    context: &Context,
    point: &ReadPoint,
    column: &ConsentColumn,
) -> Result<Vec<(String, u64)>> {
    let sql = format!(
        "SELECT coalesce(lower(trim(CAST({} AS VARCHAR))), ''), count(*) FROM {} \
         GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT {VALUES_MAX}",
        quoted(&column.column),
        quoted(&column.table)
    );
    let rows = select(context, point, &sql).await?;
    Ok(Vec::from_iter(
        rows.iter().map(|row| (row[0].to_text(), count_in(row, 1))),
    ))
}

/// Rejects a binding by which all of several values refuse, and warns of values that no row has.
async fn check_values(context: &Context, column: &ConsentColumn) -> Result<Vec<Message>> {
    let only_blank_agrees = column.agrees.is_empty() && column.blank_agrees;
    if column.is_ignored || only_blank_agrees || !context.caller.allows(Permission::Count) {
        return Ok(Vec::new());
    }
    let point = PeopleReader::latest(context.clone()).await?.point;
    let counts = frequent_values(context, &point, column).await?;
    let is_complete = counts.len() < VALUES_MAX;
    let mut values = Vec::from_iter(counts.into_iter().map(|(value, _)| value));
    values.retain(|value| !value.is_empty());
    let mut absent = column.agrees.clone();
    absent.retain(|value| !values.contains(value));
    // `yes` is plausible for a column that has only `no` and `pending` so far.
    let usual = Proposal {
        medium: column.medium,
        is_opt_out: false,
    };
    let is_plausible = absent.iter().any(|value| usual.agrees(value))
        && !values.iter().any(|value| usual.agrees(value));
    if absent == column.agrees && values.len() > 1 && is_complete && !is_plausible {
        let message = message!(
            "consent_no_value_agrees",
            "no row of `{column}` would agree: choose the agreeing values from {values}",
            column = column.column,
            values = values.join(", ")
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    let warnings = absent.into_iter().map(|value| {
        message!(
            "consent_value_absent",
            "`{value}` was not found in `{column}`: check its spelling, as other values refuse",
            value,
            column = column.column
        )
    });
    Ok(warnings.collect())
}

/// The warnings about unbound columns, and about agreements that end no refusal, in the columns
/// that `is_concerned` selects by table and medium.
pub(in crate::service) async fn column_warnings(
    context: &Context,
    is_concerned: &(dyn Fn(&Name, Medium) -> bool + Sync),
) -> Vec<Message> {
    let view = context.view().await;
    let mut unbound = unbound_columns(view.whole()).unwrap_or_default();
    unbound.retain(|(table, _, proposal)| is_concerned(table, proposal.medium));
    let warnings = unbound.into_iter().map(|(table, column, _)| {
        if !has_column(view.visible(), &table, &column) {
            return message!(
                "consent_unbound_hidden",
                "a column above your clearance looks like marketing consent, but is not \
                 enforced: ask an admin to bind it"
            );
        }
        message!(
            "consent_unbound",
            "`{table}.{column}` looks like marketing consent, but people who refuse still get \
             messages: see `tagma consent columns`, and bind it",
            table,
            column
        )
    });
    let mut warnings = Vec::from_iter(warnings);
    // Only the leader has the record.
    let unordered = unordered_warnings(context, is_concerned).await;
    warnings.extend(unordered.unwrap_or_default());
    warnings
}

/// The warnings about consent for messages that are about to be sent.
pub(crate) async fn consent_warnings(context: &Context, specs: &[&DeliverySpec]) -> Vec<Message> {
    let engine = LeaderEngine::get(context).await.ok();
    let channels = engine
        .and_then(|engine| engine.list_channels().ok())
        .unwrap_or_default();
    let mut media = Vec::new();
    for spec in specs.iter().filter(|spec| spec.purpose().is_marketing()) {
        let channel = channels
            .iter()
            .find(|one| one.document.name.as_str() == spec.channel);
        match channel.map(|one| &one.document) {
            Some(one) if one.kind_info().is_ok_and(|kind| kind.addresses_staff()) => {}
            document => media.push(document.map_or(Medium::All, |one| one.medium())),
        }
    }
    let applies = |own: Medium| media.iter().any(|medium| own.covers(*medium));
    let is_concerned = |_: &Name, medium: Medium| applies(medium);
    let mut warnings = column_warnings(context, &is_concerned).await;
    let catalog = context.catalog();
    for bound in ConsentColumn::all(&catalog).unwrap_or_default() {
        if !bound.is_ignored
            && applies(bound.medium)
            && !has_column(&catalog, &bound.table, &bound.column)
        {
            warnings.push(bound.missing());
        }
    }
    for channel in &channels {
        let document = &channel.document;
        let is_used = specs
            .iter()
            .any(|spec| spec.channel == document.name.as_str());
        if is_used && loses_opt_outs(&catalog, document.address.as_deref()) {
            warnings.push(message!(
                "address_is_computed",
                "the address of channel `{channel}` is a computed tag and no identifier, so a \
                 merge can lose a STOP reply: set `address` to a column",
                channel = document.name
            ));
        }
    }
    warnings
}

/// Whether only the current value of a channel's address is known, and not whose it is.
fn loses_opt_outs(catalog: &Catalog, address: Option<&str>) -> bool {
    let tag = address.and_then(|name| catalog.tag_called(&name.to_lowercase(), catalog.applied));
    let mut types = catalog.identifiers.values();
    tag.is_some_and(|tag| copied_column(tag).is_none())
        && !types.any(|one| matches!(one.normalize, Normalizer::Phone | Normalizer::Email))
}
