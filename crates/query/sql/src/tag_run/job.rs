//! One run over one shard.

use std::time::Duration;

use arrow::array::RecordBatch;
use datafusion::physical_plan::execute_stream;
use futures::TryStreamExt;
use tagma_core::schema::{Name, TagDefinition, TagKind};
use tagma_core::time::{self, TimeError, Zone};
use tagma_core::{OneId, Value};

use super::deadline::Deadline;
use super::error::Error;
use super::plan::plan;
use super::rows::Rows;
use crate::analyse::{Reach, TagQuery};
use crate::session::{ShardAt, SqlRuntime};

/// Which part of a tag is computed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum TagPart {
    /// Its values.
    #[default]
    Values,
    /// Its values, by SQL that has to have the form of a live tag.
    Live,
    /// The moments that the first or last values of a live tag are of, as timestamps;
    /// [`crate::analyse::NO_MOMENT`] where a row has none.
    Moments,
}

/// What is computed.
#[derive(Debug, Clone, PartialEq)]
pub struct TagSpec {
    /// The tag.
    pub name: Name,
    /// What its values are.
    pub kind: TagKind,
    /// `SELECT oneid, … AS value`.
    pub sql: String,
    /// The calendar of the SQL.
    pub zone: Zone,
    /// How long it may take, if that is less than every query may.
    pub timeout: Option<Duration>,
    /// Which part of it.
    pub part: TagPart,
    /// Whether a person whose value does not fit `kind` gets none. Otherwise the tag fails.
    pub omits_unfit: bool,
    /// What a section has for the living people without a value. A text tag ignores it.
    pub default: Option<Value>,
}

impl TagSpec {
    /// The values of a defined tag for all people. `default_zone` is the cluster's.
    ///
    /// # Errors
    /// The time zone is unknown.
    pub fn of(tag: &TagDefinition, default_zone: &str) -> Result<Self, TimeError> {
        Ok(Self {
            name: tag.name.clone(),
            kind: tag.kind,
            sql: tag.executed_sql().to_owned(),
            zone: time::zone(tag.timezone.as_deref().unwrap_or(default_zone))?,
            timeout: None,
            omits_unfit: tag.live,
            default: tag.filled_value(),
            part: if tag.live {
                TagPart::Live
            } else {
                TagPart::Values
            },
        })
    }
}

/// Takes the values, in the order of their people; an error ends the run.
pub type Sink<'a> =
    dyn FnMut(OneId, Value) -> Result<(), Box<dyn std::error::Error + Send + Sync>> + Send + 'a;

/// What a run did.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunReport {
    /// What it read.
    pub query: TagQuery,
    /// Values that the sink took, one a person.
    pub values: u64,
    /// Rows without a value.
    pub nulls: u64,
    /// Rows of people who do not live at the index: left out.
    pub not_alive: u64,
}

/// Computes the tag over the people of the shard. Dropping the future cancels the run.
///
/// Planning takes a blocking thread of the calling tokio runtime, which must give its threads at
/// least 16 MiB of stack.
///
/// # Errors
/// [`Error`]; what the sink took until then is to be dropped.
#[tagma_macros::boxed]
pub async fn run_tag(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    sink: &mut Sink<'_>,
) -> Result<RunReport, Error> {
    let mut rows = Rows::new(spec, shard, None);
    let query = execute(runtime, spec, shard, &mut |batch| rows.take(batch, sink)).await?;
    let counts = rows.finish(sink)?;
    Ok(RunReport {
        query,
        values: counts.values,
        nulls: counts.nulls,
        not_alive: counts.not_alive,
    })
}

/// Runs a tag's query, and passes each batch of `oneid` and `value` to `consume`.
pub(super) async fn execute(
    runtime: &SqlRuntime,
    spec: &TagSpec,
    shard: &ShardAt,
    consume: &mut (dyn FnMut(&RecordBatch) -> Result<(), Error> + Send + '_),
) -> Result<TagQuery, Error> {
    let deadline = Deadline::new(spec, runtime);
    let session = shard.session(spec.zone);
    let planning = plan(runtime, spec, session, (Reach::Person, deadline.stop()));
    let planned = deadline.within(planning).await??;
    let failed = |source| Error::running(&spec.name, source);
    let mut stream = execute_stream(planned.plan, planned.context).map_err(failed)?;
    while let Some(batch) = deadline.within(stream.try_next()).await?.map_err(failed)? {
        consume(&batch)?;
    }
    Ok(planned.query)
}
