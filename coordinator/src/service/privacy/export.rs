//! Reads everything that is stored about one person, for `tagma_privacy::render`.

use std::sync::Arc;

use serde_json::{Map, Value, json};
use tagma_core::{
    AsOf, ErrorKind, OneId, access::Label, catalog::Purpose, id::PeopleList, message,
    schema::TableSchema, segment::Expr, time::print_timestamp,
};
use tagma_exports::Export;
use tagma_privacy::{
    CONTENT_BYTES_MAX, ExportFormat, PersonData, TableRows, TagValue, export_too_large, render,
};
use tagma_sql::person_rows::RowPosition;

use super::{lookup, trash};
use crate::{
    error::{Error, Result},
    query::Recent,
    service::{
        Context, delivery,
        identity::lookup::{IdentityService, PersonName},
        read::{
            child_placement::children_placed,
            point::{ReadPoint, ReadRequest},
            refusals::refusing,
            selections,
        },
        segment::person::{Profile, ProfileQuery, ProfileService},
    },
};

/// The maximum number of rows that one call to a worker returns.
const PAGE_ROWS: u32 = 2_000;

/// The OneID and the export of the person whom `name` refers to. Needs the leader.
///
/// # Errors
/// PermissionDenied unless the caller may see all data; NotFound for an unknown person;
/// Unavailable while the person's rows are being moved; those of reading.
#[tagma_macros::boxed]
pub(crate) async fn export_person(
    context: &Context,
    name: &str,
    format: ExportFormat,
) -> Result<(OneId, String)> {
    if context.caller.label_limit() != Label::HIGHEST {
        let message = message!(
            "person_export_needs_clearance",
            "an export contains all of a person's data, so it needs the clearance `restricted`"
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    // Until it has followed its parent, a child row may be stored with another person.
    children_placed(context, context.catalog().applied).await?;
    let read = ReadRequest::linearizable();
    let point = ReadPoint::resolve(context, &read).await?;
    let (identity, name) = (
        IdentityService::new(context.clone()),
        PersonName::parse(name)?,
    );
    let oneid = identity.existing_person(&name, point.index).await?;
    check_rows_are_in_place(context, &point, oneid)?;
    let context = &context.acting_for(Arc::default());
    let query = ProfileQuery {
        person: format!("oneid:{oneid}"),
        read: ReadRequest::at_moment(point.index, point.as_of),
        template: None,
        without_template: true,
        rows: Some(0),
    };
    let profile = ProfileService::new(context.clone()).profile(query).await?;
    let sections = sections(context, &point, &profile).await?;
    let tags = profile.tags.into_iter().filter_map(|tag| {
        Some(TagValue {
            name: tag.name,
            value: tag.value?,
            computed: tag.version.map(|(_, as_of)| as_of.0),
        })
    });
    let segments = profile.segments.into_iter();
    let segments = segments.filter(|segment| segment.problem.is_none());
    let data = PersonData {
        oneid,
        index: point.index,
        exported: point.as_of.0,
        catalog: Arc::clone(&point.catalog),
        tags: tags.collect(),
        segments: segments.map(|segment| segment.name).collect(),
        tables: tables(context, &point, oneid).await?,
        sections,
    };
    let content = tokio::task::spawn_blocking(move || render(&data, format)).await;
    let content = content.map_err(|error| Error::wrap(ErrorKind::Internal, &error))?;
    Ok((oneid, content?))
}

/// Fails while the person's rows are being moved: during a merge some of them are elsewhere, and
/// during an unmerge the person has another's.
fn check_rows_are_in_place(context: &Context, point: &ReadPoint, oneid: OneId) -> Result<()> {
    let map = context.directory.snapshot();
    let tree = map.forest().subtree(map.forest().root(oneid));
    let mut holders = (tree.iter()).map(|member| map.forest().alias_at(*member, point.index));
    let mut unmerges = point.catalog.pending_unmerges.iter();
    if holders.all(|holder| holder == oneid)
        && !unmerges.any(|(person, unmerge)| *person == oneid || unmerge.holder == oneid)
    {
        return Ok(());
    }
    let message = message!(
        "person_rows_moving",
        "this person is being merged or split: try again"
    );
    Err(Error::new(ErrorKind::Unavailable, message))
}

async fn sections(
    context: &Context,
    point: &ReadPoint,
    profile: &Profile,
) -> Result<Map<String, Value>> {
    let oneid = profile.oneid;
    let time = |at: Option<AsOf>| at.map(|at| print_timestamp(at.0));
    let identifiers = Value::from_iter(profile.identifiers.iter().map(|known| {
        json!({
            "type": known.kind,
            "value": known.value,
            "source": known.evidence.source,
            "first_seen": time(known.evidence.at),
        })
    }));
    let hashes = lookup::person(&context.directory.snapshot(), oneid)?.identifiers;
    let letters = lookup::dead_letters(context, &hashes).await?;
    let letters = Value::from_iter(letters.iter().map(|letter| {
        json!({
            "table": letter.table,
            "source": letter.source,
            "received": time(letter.at),
            "row": letter.original,
        })
    }));
    let (person, mut purposes) = (PeopleList::new([oneid]), Vec::new());
    for purpose in Purpose::ALL {
        let refused = !refusing(context, purpose, Some(&person)).await?.is_empty();
        purposes.push(json!({"purpose": purpose.name(), "refused": refused}));
    }
    let mut sections = match delivery::erasure::person_data(context, oneid).await? {
        Value::Object(sections) => sections,
        _ => Map::new(),
    };
    sections.insert("identifiers".to_owned(), identifiers);
    sections.insert("dead_letters".to_owned(), letters);
    sections.insert("purposes".to_owned(), purposes.into());
    sections.insert("lists".to_owned(), lists(context, point, oneid).await?);
    sections.insert("exports".to_owned(), scheduled_exports(point)?);
    Ok(sections)
}

/// The scheduled exports. Earlier snapshots are gone, so any of them may have included the person,
/// even one who refuses sharing now.
fn scheduled_exports(point: &ReadPoint) -> Result<Value> {
    let exports = Export::all(&point.catalog)?.into_iter().map(|export| {
        let last = export.state.complete().next();
        json!({
            "name": export.name.as_str(),
            "third_party": export.document.as_ref().map(|stored| stored.definition.third_party),
            "time": last.map(|snapshot| print_timestamp(snapshot.as_of.0)),
        })
    });
    Ok(exports.collect())
}

/// The static lists that contain the person. A partner's matches are never shown for one person.
async fn lists(context: &Context, point: &ReadPoint, oneid: OneId) -> Result<Value> {
    let mut found = Vec::new();
    for name in point.catalog.list_names_at(point.index) {
        let list = point.catalog.list_at(name.as_str(), point.index);
        if list.is_none_or(|list| list.partner().is_some()) {
            continue;
        }
        let bound = point.bind_saved(&[&Expr::List(name.clone())])?;
        let question = selections::question(context, point, &bound).await?;
        let answer = context.router.person(&question, oneid).await?;
        if answer.holds.first() == Some(&true) {
            found.push(json!({"name": name.as_str()}));
        }
    }
    Ok(found.into())
}

async fn tables(context: &Context, point: &ReadPoint, person: OneId) -> Result<Vec<TableRows>> {
    let names = point.catalog.table_names_at(point.index).into_iter();
    let schemas = names.filter_map(|name| point.table(name.as_str()));
    let trashed = point.catalog.trashed_tables();
    let schemas = schemas.chain(trashed.map(|one| one.schema.clone()));
    // The rows of an array table are in its parent's column.
    let schemas = schemas.filter(|one| one.parent_array().is_none());
    let schemas: Vec<TableSchema> = schemas.filter(|one| one.kind.is_of_people()).collect();
    let (mut tables, mut bytes) = (Vec::new(), 0);
    for mut table in schemas {
        let mut rows = Vec::new();
        let mut page = Recent {
            person,
            tables: vec![table.clone()],
            limit: PAGE_ROWS,
            before: None,
            includes_trash: true,
        };
        loop {
            let read = (context.router).recent_rows(&point.catalog, point.index, &page);
            let read = read.await?.pop().unwrap_or_default();
            let last = read.last().filter(|_| read.len() == PAGE_ROWS as usize);
            page.before = last.map(|row| RowPosition {
                at: row.at,
                sequence: row.sequence,
            });
            let values = read.iter().flat_map(|row| &row.values);
            bytes += values.map(|(_, value)| value.len()).sum::<usize>();
            if bytes > CONTENT_BYTES_MAX {
                return Err(export_too_large(person));
            }
            rows.extend(read);
            if page.before.is_none() {
                break;
            }
        }
        trash::follow_parents(context, &point.catalog, &table, person, &mut rows).await?;
        let mut rows = Vec::from_iter(rows.into_iter().map(|row| row.values));
        for row in &mut rows {
            row.retain(|(name, _)| !table.is_internal_column(name));
        }
        table.columns = table.source_columns().cloned().collect();
        table.name = trash::shown_name(&point.catalog, &table.name);
        if !rows.is_empty() {
            tables.push(TableRows { table, rows });
        }
    }
    Ok(tables)
}
