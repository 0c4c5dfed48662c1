//! The identifiers that loads quarantined for linking too many people.

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::ingest::v1::AwaitMergesRequest;

use crate::LoadReport;

/// Identifiers that exceeded the sharing limit of their type. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Quarantined {
    /// How many there are.
    pub count: u64,
    /// How many of them still link people, who have too many rows to be split.
    pub unsplit: u64,
    /// The first ten.
    pub values: Vec<QuarantinedValue>,
}

/// One quarantined identifier. Field names are a promise to scripts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct QuarantinedValue {
    /// Its type.
    pub identifier_type: String,
    /// The normalized value, masked if the server has authentication on; null: not available.
    pub value: Option<String>,
    /// The type of which it linked too many values.
    pub stronger_type: String,
}

impl Quarantined {
    /// What `loads`, whose merges are applied, have quarantined; `None`: nothing.
    ///
    /// # Errors
    /// Those of the server.
    pub(crate) async fn by(
        connection: &Connection,
        loads: &[LoadReport],
    ) -> Result<Option<Self>, Failure> {
        let sent = loads.iter().filter(|load| !load.already_loaded);
        let request = AwaitMergesRequest {
            log_index: 0,
            report_producers: sent.map(|load| load.producer).collect(),
            table: String::new(),
        };
        if request.report_producers.is_empty() {
            return Ok(None);
        }
        let report = connection.await_merges(request).await?.quarantined;
        Ok(report.map(|report| {
            let values = report.values.into_iter().map(|one| QuarantinedValue {
                identifier_type: one.identifier_type,
                value: one.value,
                stronger_type: one.stronger_type,
            });
            Self {
                count: report.count,
                unsplit: report.unsplit,
                values: values.collect(),
            }
        }))
    }

    /// The report as warnings for the terminal.
    pub fn lines(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.values.iter().map(QuarantinedValue::line).collect();
        let more = self.count.saturating_sub(self.values.len() as u64);
        if more > 0 {
            lines.push(format!("warning: {more} more values were quarantined"));
        }
        lines.push(match self.unsplit {
            0 => "  people who were linked only by a quarantined value are separate".to_owned(),
            unsplit => format!(
                "  the people linked by {unsplit} of these values have too many rows to be split: \
                 block the values, undo the loads that contain them, and load the files again"
            ),
        });
        lines.push(
            "  if a value does identify one person, raise `sharing_limit` of its type or correct \
             the priorities, then run `tagma identity release TYPE:VALUE` and `tagma identity \
             re-resolve`"
                .to_owned(),
        );
        lines
    }
}

impl QuarantinedValue {
    fn line(&self) -> String {
        let (kind, stronger) = (&self.identifier_type, &self.stronger_type);
        let subject = match &self.value {
            Some(value) => format!("`{kind}:{}`", value.escape_debug()),
            None => format!("a value of `{kind}`"),
        };
        format!("warning: {subject} was quarantined: it is shared by too many `{stronger}` values")
    }
}
