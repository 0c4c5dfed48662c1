//! The events of messages that have been sent, for the inbox of a sandbox.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use tagma_core::{OneId, Value};

use super::{
    messages::step_of_delivery,
    queries::{hash_key, start_query},
};
use crate::{
    Engine, EventQuery, EventRow, Result, RowState, TiedRow,
    campaign::{
        journal::read_object,
        state::{Member, Run},
    },
};

impl Engine {
    /// The properties `names` of the events of a delivery's messages, by position. `people` has the
    /// current OneID for each wanted position. A campaign drops them after sending, so they are
    /// read from the table, as `viewer` may see it. A message whose row is not found is omitted.
    pub(crate) async fn sent_events(
        &self,
        viewer: &str,
        id: &str,
        names: Vec<String>,
        people: &BTreeMap<u32, OneId>,
    ) -> Result<BTreeMap<u32, Vec<(String, Value)>>> {
        let (host, mut events) = (&*self.host, BTreeMap::new());
        let step = self.load_delivery(id)?.header.step;
        let Some(step) = step.filter(|_| !names.is_empty()) else {
            return Ok(events);
        };
        let turn = self.campaigns.lock_turn(&step.campaign).await;
        let Some((run, record)) = Run::read(host, &step.campaign)? else {
            return Ok(events);
        };
        // The delivery can be that of an earlier campaign with this name.
        let (Some(start), Ok(own)) = (start_query(&run.spec), step_of_delivery(&run, id)) else {
            return Ok(events);
        };
        let mut wanted = BTreeMap::new();
        for object in &record.objects {
            for (_, Member { event, .. }) in read_object::<Member>(host, object).await? {
                for message in event.messages() {
                    if (message.step, message.is_fallback) == own
                        && let Some(&oneid) = people.get(&message.position)
                    {
                        wanted.insert((oneid, event.entry_key(), event.time()), message.position);
                    }
                }
            }
        }
        drop(turn);
        let mut oneids = Vec::from_iter(wanted.keys().map(|row| row.0));
        oneids.dedup();
        let query = EventQuery {
            since: wanted.keys().map(|row| row.2).min(),
            conditions: Vec::new(),
            properties: names,
            ..start
        };
        let (mut pages, mut rows) = (
            host.events(viewer, &query, Some(&oneids)).await?,
            Vec::new(),
        );
        while let Some(page) = pages.try_next().await? {
            for row in page {
                let identity = (row.oneid, hash_key(host, &row.key), row.earliest);
                rows.extend(wanted.get(&identity).map(|&position| (position, row)));
            }
        }
        rows.sort_unstable_by_key(|(_, row)| row.arrival);
        self.update_rows(viewer, &query, &mut rows).await?;
        for (position, row) in rows {
            let properties = query.properties.iter().cloned().zip(row.properties);
            events.entry(position).or_insert(properties.collect());
        }
        Ok(events)
    }

    /// Gives the events their rows' present values, as a message reads them.
    async fn update_rows(
        &self,
        viewer: &str,
        query: &EventQuery,
        rows: &mut [(u32, EventRow)],
    ) -> Result<()> {
        let mut tied = Vec::new();
        let mut updated = Vec::new();
        for (_, row) in rows {
            if let Some(origin) = row.origin.take() {
                tied.push(TiedRow {
                    key: origin.key,
                    arrival: row.arrival,
                    time: row.earliest,
                    oneids: vec![row.oneid],
                });
                updated.push((origin.line, row));
            }
        }
        let states = self.host.row_states(viewer, query, &tied).await?;
        for ((line, row), state) in updated.into_iter().zip(states) {
            let RowState::Present(lines) = state else {
                continue;
            };
            let own = lines.into_iter();
            let own = own.filter(|one| one.oneid == row.oneid && one.line == line);
            let own = own.min_by_key(|one| {
                let pairs = one.properties.iter().zip(&row.properties);
                pairs.filter(|(new, old)| new != old).count()
            });
            if let Some(own) = own {
                row.properties = own.properties;
            }
        }
        Ok(())
    }
}
