//! The queries of a campaign's events, and the times from which rows count.

use tagma_core::{Value, catalog::Catalog};

use crate::{
    EventQuery, Host, Result,
    campaign::{
        CampaignSpec, WaitFor,
        entry_event::{EntryKey, NO_KEY},
        graph::{in_step, step_id},
        state::Member,
    },
};

/// The rows that start entries, at any time, with all that the document reads of them.
pub(in crate::campaign) fn start_query(spec: &CampaignSpec) -> Option<EventQuery> {
    let start = spec.event_start()?;
    let conditions = spec.event_conditions().into_iter();
    Some(EventQuery {
        table: start.table.clone(),
        filter: start.filter.clone(),
        since: None,
        key: start.key.clone(),
        conditions: conditions.map(str::to_owned).collect(),
        properties: spec.event_properties(),
        omits_repeats: true,
        is_current: false,
        cancel: start.cancel.clone(),
        expected: None,
    })
}

/// The rows that end a wait, at any time. `None`: it waits for a click.
pub(super) fn wait_query(wait: &WaitFor) -> Option<EventQuery> {
    Some(EventQuery {
        table: wait.table.clone()?,
        filter: wait.filter.clone(),
        key: wait.key.clone(),
        ..EventQuery::default()
    })
}

/// Checks that `author` may read all that a query names.
pub(super) async fn check_query(host: &dyn Host, author: &str, query: &EventQuery) -> Result<()> {
    host.events(author, query, Some(&[])).await.map(drop)
}

/// Checks the tables, columns and conditions of the start and of each step.
pub(in crate::campaign) async fn check(
    host: &dyn Host,
    author: &str,
    spec: &CampaignSpec,
) -> Result<()> {
    let start = start_query(spec).map(|query| EventQuery {
        conditions: Vec::new(),
        properties: Vec::new(),
        ..query
    });
    if let Some(start) = &start {
        check_query(host, author, start).await?;
    }
    for (position, step) in spec.steps.iter().enumerate() {
        let alone = CampaignSpec {
            steps: vec![step.clone()],
            ..spec.clone()
        };
        let of_start = start_query(&alone).filter(|query| Some(query) != start.as_ref());
        let of_wait = step.wait_for.as_ref().and_then(wait_query);
        let of_date = step
            .date_column()
            .zip(start.clone())
            .map(|(column, start)| {
                let column = column.replace('"', "\"\"");
                EventQuery {
                    conditions: vec![format!("year(\"{column}\") IS NOT NULL")],
                    ..start
                }
            });
        for query in [of_wait, of_start, of_date].iter().flatten() {
            let checked = check_query(host, author, query).await;
            checked.map_err(|error| in_step(&step_id(&spec.steps, position), &error))?;
        }
    }
    Ok(())
}

/// The position after which rows start entries, if the campaign starts on an event.
pub(in crate::campaign) async fn first_position(
    host: &dyn Host,
    author: &str,
    spec: &CampaignSpec,
) -> Result<Option<String>> {
    let Some(query) = start_query(spec) else {
        return Ok(None);
    };
    Ok(Some(host.new_events(author, &query, None).await?.1))
}

/// The hash of a key. Columns of different types have the same key if their texts are equal.
pub(super) fn hash_key(host: &dyn Host, key: &Value) -> EntryKey {
    let text = key.to_text();
    let text = match key {
        Value::Null => return NO_KEY,
        Value::Decimal { scale: 1.., .. } => text.trim_end_matches('0').trim_end_matches('.'),
        _ => &text,
    };
    let hash = host.keyed_hash("campaign entry key", text.as_bytes());
    std::array::from_fn(|index| hash[index])
}

/// Whether a table is the one whose rows start the campaign's entries.
pub(super) fn is_start_table(spec: &CampaignSpec, table: &str) -> bool {
    let start = spec.event_start();
    start.is_some_and(|start| start.table.eq_ignore_ascii_case(table))
}

/// Whether a table or a business event shares a table with the campaign's start.
pub(super) fn reads_start_table(catalog: &Catalog, spec: &CampaignSpec, name: &str) -> bool {
    let tables = |name: &str| {
        let name = name.to_lowercase();
        match catalog.business_event_at(&name, catalog.applied) {
            Some(event) => Vec::from_iter(event.sources.iter().map(|one| one.table.to_string())),
            None => vec![name],
        }
    };
    let own = spec.event_start().map(|start| tables(&start.table));
    own.is_some_and(|own| tables(name).iter().any(|table| own.contains(table)))
}

/// The time from which a row of the goal makes a member leave. An order can be loaded together with
/// the cart that it follows, but the row that started the entry must not count.
pub(in crate::campaign) fn goal_since(
    catalog: &Catalog,
    spec: &CampaignSpec,
    member: &Member,
) -> i64 {
    match &spec.goal {
        Some(goal) if !reads_start_table(catalog, spec, &goal.table) => member.since(),
        _ => member.entered_at,
    }
}

impl Member {
    /// The time of the entry's event. One that is planned, as an appointment is, counts from entry.
    pub(in crate::campaign) fn since(&self) -> i64 {
        self.entered_at.min(self.event.time())
    }
}
