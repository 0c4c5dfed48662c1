//! Columns that record marketing consent: proposing and binding them, and their warnings.

use tagma_core::{
    ErrorKind, Message,
    access::Permission,
    catalog::Catalog,
    message,
    schema::{Name, Normalizer},
};
use tagma_delivery::{
    Engine,
    consent::{ConsentColumn, Medium, Proposal, RowSelection},
    spec::DeliverySpec,
};

use super::{
    LeaderEngine,
    addresses::copied_column,
    consent_host::version_of,
    consent_refusals::{record_new_refusals, unordered_warnings},
    consent_review::{bind_clear_columns, doubtful_columns, hidden_hold},
    people::PeopleReader,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        ingest::consent_values::{FREQUENT_VALUES_MAX, frequent_values, stored_values},
    },
};

/// A consent column that a user has decided on, or that is proposed.
pub(crate) struct ListedColumn {
    pub(crate) column: ConsentColumn,
    pub(crate) is_proposal: bool,
    /// The column's most frequent values, each with its number of rows, if the caller may see them.
    /// A blank is the empty string.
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

/// The decided and proposed consent columns that the caller may see. The column `extra` of `table`
/// is proposed even if it does not look like consent.
///
/// # Errors
/// NotFound for `extra`; those of reading.
pub(crate) async fn list_consent_columns(
    context: &Context,
    table: Option<Name>,
    extra: Option<Name>,
    unbound_only: bool,
) -> Result<Vec<ListedColumn>> {
    bind_clear_columns(context, table.as_ref()).await?;
    let doubtful = doubtful_columns(context, table.as_ref()).await?;
    let point = PeopleReader::latest(context.clone()).await?.point;
    let whole = context.catalog();
    let decided = ConsentColumn::all(&whole)?.into_iter();
    let mut all = Vec::from_iter(decided.map(|one| (one, false)));
    all.extend(doubtful.into_iter().map(|one| (one, true)));
    if let Some((table, column)) = table.as_ref().zip(extra) {
        if !has_column(&point.catalog, table, &column) {
            return Err(unknown_column(table.as_str(), column.as_str()));
        }
        if !all.iter().any(|(one, _)| one.is(table, &column)) {
            let values = stored_values(context, table, &column).await?;
            all.push((Proposal::UNNAMED.binding(table, &column, &values), true));
        }
    }
    all.retain(|(one, _)| table.as_ref().is_none_or(|table| *table == one.table));
    all.retain(|(_, is_proposal)| *is_proposal || !unbound_only);
    let mut listed = Vec::new();
    for (mut column, is_proposal) in all {
        let is_visible = has_column(&point.catalog, &column.table, &column.column);
        // The binding of a deleted column is listed for those who can remove it.
        let is_stale = !has_column(&whole, &column.table, &column.column)
            && context.caller.allows(Permission::ManagePolicy);
        let mut values: Vec<(String, u64)> = Vec::new();
        if is_visible && !column.is_ignored && context.caller.allows(Permission::Count) {
            values = frequent_values(context, &point, &column.table, &column.column).await?;
        }
        if is_proposal {
            // The listing includes only the values that the caller may see.
            let is_shown = |value: &String| values.iter().any(|(own, _)| own == value);
            column.agrees.retain(is_shown);
        }
        if is_visible || is_stale {
            listed.push(ListedColumn {
                column,
                is_proposal,
                values,
            });
        }
    }
    Ok(listed)
}

/// Stores a decision about a consent column, or removes it if `unbinds`. A first or stricter
/// binding only stops messages; everything else needs `manage_policy`. Returns warnings.
///
/// # Errors
/// NotFound for the column; PermissionDenied; Invalid for its values.
pub(crate) async fn set_consent_column(
    context: &Context,
    column: ConsentColumn,
    unbinds: bool,
) -> Result<Vec<Message>> {
    let engine = LeaderEngine::get(context).await?;
    bind_clear_columns(context, Some(&column.table)).await?;
    let view = context.view().await;
    let decided = ConsentColumn::all(view.whole())?;
    let known = decided
        .iter()
        .find(|one| one.is(&column.table, &column.column));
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
        let mut warnings = kept_warnings(&engine, known.filter(|_| was_bound)).await?;
        let doubtful = doubtful_columns(context, Some(&column.table)).await?;
        let own = doubtful.iter().filter(|one| one.column == column.column);
        warnings.extend(own.map(ConsentColumn::undecided));
        return Ok(warnings);
    }
    if known == Some(&column) {
        return Ok(Vec::new());
    }
    // A new binding re-evaluates the refusals of the previous one, and could lift them.
    let enforced = ConsentColumn::enforced(view.whole())?;
    let last = enforced.iter().find(|one| one.scope() == column.scope());
    if known.is_some_and(|one| one.is_ignored)
        || last.is_some_and(|last| !column.is_as_strict_as(last))
    {
        context.caller.require(Permission::ManagePolicy)?;
    }
    let mut warnings = check_values(context, &column).await?;
    // A changed binding may add a spelling from a blocked file, which no stored row has yet.
    warnings.retain(|_| !was_bound);
    engine.set_consent_column(&column, known.is_some()).await?;
    record_new_refusals(context, &column.table).await;
    let ended = known.filter(|_| was_bound && column.is_ignored);
    warnings.extend(kept_warnings(&engine, ended).await?);
    let table = view
        .whole()
        .table_at(column.table.as_str(), view.whole().applied);
    let is_undated = table.is_some_and(|one| version_of(one).is_none() && one.time.is_none());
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

/// Warns that the refusals from a consent column whose binding has just `ended` still apply.
async fn kept_warnings(engine: &Engine, ended: Option<&ConsentColumn>) -> Result<Vec<Message>> {
    let Some(ended) = ended else {
        return Ok(Vec::new());
    };
    let column = ended.scope();
    let accounts = engine.refusing_accounts(RowSelection::Column(&column));
    let accounts = accounts.await?;
    let warning = message!(
        "consent_refusals_kept",
        "the refusals recorded from `{column}` still stop marketing (accounts: {accounts}): if the \
         column never meant consent, run `tagma consent lift --column {column} --reason TEXT`",
        column,
        accounts
    );
    Ok(Vec::from_iter((accounts > 0).then_some(warning)))
}

/// Rejects a binding under which all of a column's several values would be refusals, and warns of
/// agreeing values that no row has.
async fn check_values(context: &Context, column: &ConsentColumn) -> Result<Vec<Message>> {
    let only_blank_agrees = column.agrees.is_empty() && column.blank_agrees;
    if column.is_ignored || only_blank_agrees || !context.caller.allows(Permission::Count) {
        return Ok(Vec::new());
    }
    let point = PeopleReader::latest(context.clone()).await?.point;
    let counts = frequent_values(context, &point, &column.table, &column.column).await?;
    let is_complete = counts.len() < FREQUENT_VALUES_MAX;
    let mut values = Vec::from_iter(counts.into_iter().map(|(value, _)| value));
    values.retain(|value| !value.is_empty());
    let mut absent = column.agrees.clone();
    absent.retain(|value| !values.contains(value));
    // `yes` is plausible for a column that has only `no` and `pending` so far.
    let usual = Proposal::UNNAMED;
    let is_plausible = absent.iter().any(|value| usual.agrees(value))
        && !values.iter().any(|value| usual.agrees(value));
    let has_agreement = values.iter().any(|value| column.is_agreement(value));
    if !has_agreement && values.len() > 1 && is_complete && !is_plausible {
        let message = message!(
            "consent_no_value_agrees",
            "no row of `{column}` would agree: choose the agreeing values from {values}",
            column = column.column,
            values = values.join(", ")
        );
        return Err(Error::new(ErrorKind::Invalid, message));
    }
    absent.retain(|value| !usual.agrees(value));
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

/// The warnings about undecided consent columns that block marketing, and about agreements that
/// lift no refusal, for the columns that `is_concerned` selects by table and medium.
pub(in crate::service) async fn column_warnings(
    context: &Context,
    is_concerned: &(dyn Fn(&Name, Medium) -> bool + Sync),
) -> Vec<Message> {
    let view = context.view().await;
    let mut doubtful = doubtful_columns(context, None).await.unwrap_or_default();
    doubtful.retain(|one| is_concerned(&one.table, one.medium));
    let mut warnings = Vec::from_iter(doubtful.iter().map(|one| {
        if has_column(view.visible(), &one.table, &one.column) {
            one.undecided()
        } else {
            hidden_hold()
        }
    }));
    // Errors are ignored, because only the leader has the consent record.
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
    for bound in ConsentColumn::bound(&catalog).unwrap_or_default() {
        if applies(bound.medium) && bound.is_missed(&catalog) {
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

/// Whether opt-outs can get lost, because only the current value of a channel's address is known
/// and no identifier type shows whose it is.
fn loses_opt_outs(catalog: &Catalog, address: Option<&str>) -> bool {
    let tag = address.and_then(|name| catalog.tag_called(&name.to_lowercase(), catalog.applied));
    let mut types = catalog.identifiers.values();
    tag.is_some_and(|tag| copied_column(tag).is_none())
        && !types.any(|one| matches!(one.normalize, Normalizer::Phone | Normalizer::Email))
}
