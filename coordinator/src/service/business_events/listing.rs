//! The business events and metrics that a caller may see. Nothing here reads rows.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use tagma_core::{
    ErrorKind, LogIndex, ToMessage,
    business_event::{
        BusinessEvent, EventRead, EventView, Lines, MetricRef, ResolvedMetric, columns, expand,
        resolve_metric,
    },
    catalog::{Catalog, DefinitionKind, DefinitionRef, LastChange},
    document::Node,
    schema::{Name, TableSchema},
    segment::{BindError, nearest},
};

use crate::{
    error::{Error, Result},
    service::{Context, staging::derived_tables::column_inputs},
};

/// How long a request waits for the index `at_least`.
const AT_LEAST_TIMEOUT: Duration = Duration::from_secs(30);

/// A saved or draft business event, with the schema and inputs that follow from its tables.
pub(crate) struct DescribedEvent {
    pub(crate) event: BusinessEvent,
    pub(crate) view: TableSchema,
    /// The time column of each source.
    pub(crate) times: Vec<Name>,
    /// Triples of a column of `view`, and a table and column that it reads.
    pub(crate) inputs: BTreeSet<[String; 3]>,
    /// The last change of the saved event with this name.
    pub(crate) last_change: Option<LastChange>,
}

pub(crate) struct DescribedMetric {
    pub(crate) metric: ResolvedMetric,
    pub(crate) description: Option<String>,
}

/// A tag, segment or saved view, rewritten to read a business event instead of its tables.
pub(crate) struct Conversion {
    pub(crate) definition: DefinitionRef,
    pub(crate) display: Vec<(String, String)>,
    pub(crate) document: Node,
    pub(crate) last_change: LastChange,
}

fn rejected(error: BindError) -> Error {
    Error::new(ErrorKind::Invalid, error.to_message())
}

impl DescribedEvent {
    pub(super) fn new(catalog: &Catalog, event: BusinessEvent) -> Result<Self> {
        let scope = catalog.event_scope(catalog.applied);
        // Without a key, `order_amount` would only repeat `amount`.
        let view = if event.has_key() {
            event.full_schema(&scope)
        } else {
            event.view_schema(EventView::Lines, &scope)
        };
        let view = view.map_err(rejected)?;
        let names = Vec::from_iter(view.columns.iter().map(|one| one.name.as_str()));
        let read = EventRead::new(&names, Lines::WithRefunds);
        let branches = expand(&event, &scope, &read).map_err(rejected)?.branches;
        let mut inputs = BTreeSet::new();
        for branch in &branches {
            let mut add = |name: &str, table: Option<&Name>, column: &Name| {
                let stored = match table {
                    Some(lookup) => BTreeSet::from([(lookup.clone(), column.clone())]),
                    None => column_inputs(&branch.table, column),
                };
                for (table, column) in stored {
                    inputs.insert([name.to_owned(), table.to_string(), column.to_string()]);
                }
            };
            for (name, value) in &branch.columns {
                for input in value.columns() {
                    add(name.as_str(), input.table.as_ref(), &input.name);
                }
            }
            for key in &branch.occurrence {
                add(columns::OCCURRENCE, None, key);
            }
        }
        let sources = branches.into_iter().filter(|branch| !branch.is_refund);
        let definition = DefinitionRef::new(DefinitionKind::BusinessEvent, &event.name);
        Ok(Self {
            times: sources.map(|branch| branch.time).collect(),
            last_change: catalog.last_change(&definition),
            event,
            view,
            inputs,
        })
    }
}

pub(super) async fn visible_catalog(
    context: &Context,
    at_least: Option<LogIndex>,
) -> Result<Arc<Catalog>> {
    if let Some(index) = at_least {
        context.applied_at(index, AT_LEAST_TIMEOUT).await?;
    }
    context.in_touch()?;
    Ok(Arc::clone(context.view().await.visible()))
}

/// The current definition of a business event.
pub(super) fn named_event<'c>(catalog: &'c Catalog, name: &Name) -> Result<&'c BusinessEvent> {
    let name = name.as_str();
    catalog
        .business_event_at(name, catalog.applied)
        .ok_or_else(|| {
            let known = catalog.business_events_at(catalog.applied).into_iter();
            Error::unknown(
                "business_event",
                name,
                nearest(name, known.map(|one| one.name.as_str())),
            )
        })
}

/// The current business events, and their built-in metrics followed by the saved ones.
///
/// # Errors
/// Unavailable without a leader, or if `at_least` times out.
pub(crate) async fn list(
    context: &Context,
    at_least: Option<LogIndex>,
) -> Result<(Vec<DescribedEvent>, Vec<DescribedMetric>)> {
    let catalog = visible_catalog(context, at_least).await?;
    let mut events = Vec::new();
    let mut named = Vec::new();
    for event in catalog.business_events_at(catalog.applied) {
        named.extend(event.metrics().into_iter().map(|metric| (metric, None)));
        events.push(DescribedEvent::new(&catalog, event.clone())?);
    }
    for metric in catalog.metrics_at(catalog.applied) {
        let name = metric.name.clone();
        named.push((MetricRef { event: None, name }, metric.description.clone()));
    }
    let scope = catalog.event_scope(catalog.applied);
    let mut metrics = Vec::new();
    for (reference, description) in named {
        let metric = resolve_metric(&reference, &scope).map_err(rejected)?;
        metrics.push(DescribedMetric {
            metric,
            description,
        });
    }
    Ok((events, metrics))
}

/// The definitions that could read a business event instead of its tables.
///
/// # Errors
/// NotFound; as [`list`].
pub(crate) async fn conversions(
    context: &Context,
    name: &Name,
    at_least: Option<LogIndex>,
) -> Result<Vec<Conversion>> {
    let catalog = visible_catalog(context, at_least).await?;
    let found = tagma_mapping::events::conversions(&catalog, named_event(&catalog, name)?);
    let found = found.into_iter().filter_map(|(definition, document)| {
        let name = definition.name.as_str();
        let display = match definition.kind {
            DefinitionKind::Tag => &catalog.tag_at(name, catalog.applied)?.display,
            DefinitionKind::View => &catalog.views.get(name)?.display,
            _ => &catalog.segments.get(name)?.current()?.display,
        };
        Some(Conversion {
            display: display.clone().into_iter().collect(),
            last_change: catalog.last_change(&definition)?,
            definition,
            document,
        })
    });
    Ok(found.collect())
}
