//! Reads and checks the document of a preview, and runs its SQL within the caller's row scope.

use std::time::Duration;

use arrow::array::RecordBatch;
use futures::{TryStreamExt, stream::BoxStream};
use serde_json::Value as Json;
use tagma_core::{
    AsOf, ErrorKind, LogIndex, Message, ToMessage,
    access::Permission,
    catalog::{ApplyDocuments, DataObject},
    document::{Document, parse_json_document},
    job::Workload,
    message,
    schema::{Computation, TagDefinition, TagKind},
    segment::Expr,
    sql_text::SqlDialect,
};
use tagma_sql::analyse::summarize;
use tagma_sql::tag_run::{PersonValues, inferred_tag_kind};

use super::{
    groups::{ValueCounter, ValueSummary},
    rfm::RfmSummary,
    rules::RuleSummary,
};
use crate::{
    error::{Error, Result},
    service::{
        Context,
        catalog::{
            definitions::{CatalogService, rejection},
            drafts::read_json,
        },
        read::{
            active_queries::admit,
            currencies::{amounts_in_tag, check_amounts},
            event_notices::event_warnings,
            global_sql::{SqlSnapshot, failed},
            point::{ReadPoint, ReadRequest},
            selections,
            sql::tags_in,
        },
        staging::{sql_dependencies::planned_reads, staged::StagedCatalog},
    },
};

/// The result of a preview: the tag, and summaries of the values that a run would give it.
#[derive(Debug)]
pub(crate) struct TagPreview {
    pub(crate) tag: TagDefinition,
    pub(crate) population: u64,
    pub(crate) values: ValueSummary,
    pub(crate) rules: Option<RuleSummary>,
    pub(crate) rfm: Option<RfmSummary>,
    pub(crate) index: LogIndex,
    pub(crate) as_of: AsOf,
    pub(crate) warnings: Vec<Message>,
}

/// Runs the queries of one preview at one snapshot.
pub(super) struct Previewer<'a> {
    pub(super) context: &'a Context,
    /// The snapshot, in the tag's time zone.
    pub(super) point: ReadPoint,
    /// The maximum number of example people.
    pub(super) sample: usize,
}

impl CatalogService {
    /// Computes the tag of a JSON document for the people whom the caller may see.
    ///
    /// # Errors
    /// Invalid for what applying or running the tag would reject; PermissionDenied for SQL without
    /// the `sql` permission; any error of resolving the snapshot.
    pub(crate) async fn preview_tag(
        &self,
        json: &str,
        sample: usize,
        read: &ReadRequest,
    ) -> Result<TagPreview> {
        let context = &self.context;
        let mut point = ReadPoint::resolve(context, read).await?;
        let is_past = point.limit_to_past_day(context, read).await;
        let as_of = point.as_of;
        let mut tag = Box::pin(read_tag(context, &point, json)).await?;
        let mut warnings = Box::pin(check(context, &point, &mut tag)).await?;
        point.select_version_before(&tag);
        if tag.live && !is_past {
            let now = tag.live_now(as_of, &point.cluster_zone);
            point.as_of = now.map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        }
        let zone = tag.timezone.as_ref().unwrap_or(&point.cluster_zone).clone();
        let may_list = context.caller.allows(Permission::ListMembers);
        let previewer = Previewer {
            context,
            point: point.in_zone(zone),
            sample: if may_list { sample } else { 0 },
        };
        let (mut values, rules) = if tag.rules.is_empty() {
            (Box::pin(previewer.sql_values(&tag)).await?, None)
        } else {
            let (values, rules) = Box::pin(previewer.rules(&tag)).await?;
            (values, Some(rules))
        };
        let mut rfm = None;
        let mut resolved = tag.clone();
        resolved.resolve_form(&previewer.point.catalog.event_scope(previewer.point.index));
        if let Some(form) = &resolved.form
            && let Some(form) = form.over_rows()
            && let Computation::Rfm(measures) = &form.computation
        {
            rfm = Some(Box::pin(previewer.rfm(measures, &form.rows)).await?);
        }
        let point = &previewer.point;
        let all = point.bind_saved(&[&Expr::All])?;
        let examples = Vec::from_iter(values.people.iter().map(|(person, _)| *person));
        if let Some(warning) = context.spend_examples(&examples).await? {
            warnings.push(warning);
            values.people.clear();
        }
        context.caller.note("people", values.people.len());
        Ok(TagPreview {
            population: selections::count(context, point, &all).await?.population,
            tag,
            values,
            rules,
            rfm,
            index: point.index,
            as_of,
            warnings,
        })
    }
}

/// Parses the JSON document into a tag. If it omits the name or the kind, the name is `preview` and
/// the kind is inferred from its SQL.
async fn read_tag(context: &Context, point: &ReadPoint, json: &str) -> Result<TagDefinition> {
    let mut keys = read_json(json)?;
    keys.retain(|_, value| !value.is_null());
    if keys.get("tag").is_none_or(|name| name == "") {
        keys.insert("tag".to_owned(), "preview".into());
    }
    if keys.contains_key("sql") {
        context.caller.require(Permission::Sql)?;
    }
    let snapshot = snapshot(point);
    if let Some(sql) = keys.get("sql").and_then(Json::as_str)
        && !keys.contains_key("kind")
    {
        let dialect = keys.get("dialect").and_then(Json::as_str);
        let dialect = dialect.map(SqlDialect::from_name).transpose();
        let dialect = dialect.map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
        let sql = dialect.map_or_else(|| sql.to_owned(), |dialect| dialect.declare(sql));
        let columns = snapshot.answer_columns(context, (&sql, &point.cluster_zone));
        let columns = columns.await?;
        let value = columns.field_with_name("value").ok();
        let kind = value.and_then(|value| inferred_tag_kind(value.data_type()));
        // If no kind can be inferred, use any: the tag's check then reports the wrong columns.
        let kind = kind.unwrap_or(TagKind::Category);
        keys.insert("kind".to_owned(), kind.to_string().into());
    }
    match parse_json_document(
        Json::Object(keys),
        &[snapshot.tables, snapshot.views].concat(),
    ) {
        Ok(Document::Tag(tag)) if tag.lookalike().is_some() => {
            let message = "preview a lookalike tag with `LookalikeService.Lookalike`";
            Err(Error::new(ErrorKind::Invalid, message))
        }
        Ok(Document::Tag(tag)) if tag.model().is_some() => {
            let message = message!(
                "model_has_no_preview",
                "a predicted tag has no preview: apply it, and run it to train its model"
            );
            Err(Error::new(ErrorKind::Invalid, message))
        }
        Ok(Document::Tag(tag)) => Ok(tag),
        Ok(_) => Err(Error::new(ErrorKind::Invalid, "the document is not a tag")),
        Err(problems) => Err(Error::from(problems)),
    }
}

/// Checks the tag as `apply` does, and notes for the audit log what it reads. Returns warnings.
async fn check(
    context: &Context,
    point: &ReadPoint,
    tag: &mut TagDefinition,
) -> Result<Vec<Message>> {
    let (nothing, sql) = (ApplyDocuments::default(), context.sql.sql());
    let staged = StagedCatalog::new(&point.catalog, &nothing, &point.cluster_zone);
    let wrong = staged.expand_tags(std::slice::from_mut(tag));
    if !wrong.is_empty() {
        return Err(rejection(&wrong));
    }
    let mut warnings = staged.check_tag(sql, tag).await?;
    check_amounts(context, point, &amounts_in_tag(point, tag)).await?;
    let mut events = tag.events.clone();
    for expr in point.catalog.all_conditions(tag, point.index) {
        events.extend(expr.tables().into_iter().cloned());
    }
    let notices = event_warnings(context, point, &events, &[]).await;
    warnings.extend(notices.iter().map(ToMessage::to_message));
    if !tag.rules.is_empty() {
        return Ok(warnings);
    }
    context.caller.note_query(|| tag.sql.clone());
    if context.access.is_some() && context.caller.allows(Permission::Reveal) {
        let reads = planned_reads(sql, &staged, tag).await.unwrap_or_default();
        let lineage = context.lineage_of(context.view().await.whole()).await;
        let columns = reads.columns.into_iter();
        let columns = columns.map(|(table, column)| DataObject::Column(table, column));
        let mut inputs = columns.chain(reads.tags.into_iter().map(DataObject::Tag));
        if inputs.any(|input| lineage.label(&input).identifying) {
            context.caller.note_reveal();
        }
    }
    Ok(warnings)
}

fn snapshot(point: &ReadPoint) -> SqlSnapshot {
    let at = (point.index, point.as_of);
    SqlSnapshot::at(&point.catalog, at, &point.cluster_zone)
}

impl Previewer<'_> {
    /// Runs ad hoc SQL within the caller's row scope. With a `kind`, it runs as the SQL of a tag of
    /// that kind.
    pub(super) async fn ask(
        &self,
        sql: &str,
        kind: Option<TagKind>,
    ) -> Result<BoxStream<'static, Result<RecordBatch>>> {
        let tags = tags_in(&self.point, &summarize(sql));
        self.point.catalog.require_day(&tags)?;
        let ticket = admit(self.context, sql).await?;
        let mut snapshot = snapshot(&self.point);
        snapshot.workload = Workload::AdHoc;
        snapshot.within = selections::sql_row_scope(self.context, &self.point).await?;
        let query = (sql, self.point.zone.as_str(), kind);
        let starting = snapshot.ask(self.context, query, Duration::MAX);
        let answer = ticket.run(Box::pin(starting)).await?;
        Ok(ticket.suspendable(answer.stop.at(), Box::pin(answer.rows.map_err(failed))))
    }

    async fn sql_values(&self, tag: &TagDefinition) -> Result<ValueSummary> {
        let mut batches = self.ask(tag.query_sql(), Some(tag.kind)).await?;
        let mut reader = PersonValues::new(tag.kind);
        let mut counter = ValueCounter::new(tag.kind);
        let mut people = Vec::new();
        let mut count = |person, value: tagma_core::Value| {
            if people.len() < self.sample {
                people.push((person, value.clone()));
            }
            counter.add(value, 1);
        };
        while let Some(batch) = batches.try_next().await? {
            let values = reader.read(&batch);
            let values = values.map_err(|problem| Error::new(ErrorKind::Invalid, problem))?;
            for (person, value) in values {
                count(person, value);
            }
        }
        if let Some((person, value)) = reader.finish() {
            count(person, value);
        }
        blocking(move || counter.finish(people)).await
    }
}

/// Runs CPU-heavy work, such as sorting one value per person, on a blocking thread.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::wrap(ErrorKind::Internal, &error))
}
