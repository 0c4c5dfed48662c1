//! ProfileService.

use tagma_core::{
    LogIndex, OneId,
    number::Decimal,
    schema::{Name, TemplateDefinition},
};
use tagma_proto::pb::profile::v1::{
    self as pb, ListTemplatesRequest, ListTemplatesResponse, ProfileRequest, ProfileResponse,
    profile_service_server::ProfileService,
};
use tagma_proto::pb::segment::v1::SegmentProblem;
use tonic::Status;

use super::{
    convert::{invalid, non_empty, read_request, status, warning_details, warning_texts},
    identity::{identifier, merge},
    rpc_table::rpc_table,
};
use crate::query::RecentRow;
use crate::service::{
    CatalogService, Context,
    person::{
        self, EventSummary, LookupQuery, Occurrence, PersonLookup, Profile, ProfileQuery,
        SearchPage, SearchQuery, SpendGroup, TagOfPerson, TimelineQuery,
    },
};

rpc_table! { ProfileService for Context;
    local profile(ProfileRequest) => profile;
    local lookup(pb::LookupRequest) => lookup;
    local timeline(pb::TimelineRequest) => timeline;
    local summarize_person(pb::SummarizePersonRequest) => summarize_person;
    local search_people(pb::SearchPeopleRequest) => search_people;
    local get_names(pb::GetNamesRequest) => get_names;
    local list_templates(ListTemplatesRequest) => list_templates;
}

async fn profile(context: &Context, request: ProfileRequest) -> Result<ProfileResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let query = ProfileQuery {
        person: request.person,
        read: read_request(request.at),
        template: non_empty(request.template),
        without_template: request.without_template,
        rows: request.rows,
    };
    let profile = service.profile(query).await.map_err(status)?;
    Ok(profile_to_wire(profile))
}

async fn lookup(
    context: &Context,
    request: pb::LookupRequest,
) -> Result<pb::LookupResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let query = LookupQuery {
        people: request.people,
        tags: request.tags.into(),
        segments: request.segments.into(),
        is_typed: request.typed,
        read: read_request(request.at),
    };
    let found = service.lookup(&query).await.map_err(status)?;
    let people = found
        .people
        .into_iter()
        .map(|one| lookup_to_wire(&query, one));
    Ok(pb::LookupResponse {
        people: people.collect(),
        tag_kinds: found.kinds.iter().map(ToString::to_string).collect(),
        warnings: warning_texts(&found.warnings),
        warning_details: warning_details(&found.warnings),
        log_index: found.index.0,
        as_of_unix_us: found.as_of.0,
    })
}

async fn timeline(
    context: &Context,
    request: pb::TimelineRequest,
) -> Result<pb::TimelineResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let query = TimelineQuery {
        person: request.person,
        tables: request.tables,
        occurrences: request.occurrences,
        occurrences_only: request.occurrences_only,
        page_size: (request.page_size > 0).then_some(request.page_size),
        after: non_empty(request.after),
        read: read_request(request.at),
    };
    let page = service.timeline(query).await.map_err(status)?;
    let entries = page.entries.into_iter().map(|entry| pb::TimelineEntry {
        table: entry.table.to_string(),
        event: entry.event.unwrap_or_default(),
        row: Some(person_row(entry.row)),
        campaign_title: entry.campaign_title,
        occurrence: entry.occurrence.map(occurrence_to_wire),
    });
    Ok(pb::TimelineResponse {
        oneid: page.oneid.get(),
        entries: entries.collect(),
        next: page.next.unwrap_or_default(),
        log_index: page.index.0,
        as_of_unix_us: page.as_of.0,
    })
}

async fn summarize_person(
    context: &Context,
    request: pb::SummarizePersonRequest,
) -> Result<pb::SummarizePersonResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let read = read_request(request.at);
    let summary = service
        .summary(&request.person, &read)
        .await
        .map_err(status)?;
    let concepts = summary.concepts.into_iter();
    let concepts = concepts.map(|(concept, tag)| (concept.name().to_owned(), person_tag(tag)));
    Ok(pb::SummarizePersonResponse {
        concepts: concepts.collect(),
        visit_event: summary.visit_event.map(String::from).unwrap_or_default(),
        oneid: summary.oneid.get(),
        events: summary.events.into_iter().map(summary_to_wire).collect(),
        log_index: summary.index.0,
        as_of_unix_us: summary.as_of.0,
    })
}

async fn search_people(
    context: &Context,
    request: pb::SearchPeopleRequest,
) -> Result<pb::SearchPeopleResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let after = Some(request.after_oneid).filter(|oneid| *oneid != 0);
    let query = SearchQuery {
        text: request.query,
        with: request.with,
        after: after.map(OneId::try_from).transpose().map_err(invalid)?,
        page_size: request.page_size as usize,
        read: read_request(request.at),
    };
    let page = service.search(query).await.map_err(status)?;
    Ok(page_to_wire(page))
}

async fn get_names(
    context: &Context,
    request: pb::GetNamesRequest,
) -> Result<pb::GetNamesResponse, Status> {
    let service = person::ProfileService::new(context.clone());
    let people = Vec::from_iter(request.oneids.into_iter().filter_map(OneId::from_i64));
    let names = service.names(&people, &read_request(request.at)).await;
    let names = names.map_err(status)?.into_iter();
    let names = names.map(|(oneid, name)| pb::PersonName {
        oneid: oneid.get(),
        name,
    });
    Ok(pb::GetNamesResponse {
        names: names.collect(),
    })
}

async fn list_templates(
    context: &Context,
    request: ListTemplatesRequest,
) -> Result<ListTemplatesResponse, Status> {
    let catalog = CatalogService::new(context.clone());
    let index = request.log_index.map(LogIndex);
    let templates = catalog.templates(index).await.map_err(status)?;
    Ok(ListTemplatesResponse {
        templates: templates.into_iter().map(template).collect(),
    })
}

fn page_to_wire(page: SearchPage) -> pb::SearchPeopleResponse {
    let people = page.people.into_iter().map(|person| pb::ListedPerson {
        oneid: person.oneid.get(),
        name: person.name.unwrap_or_default(),
        phone: person.masked_phone.unwrap_or_default(),
        matched_type: person.matched_type.unwrap_or_default(),
        tags: person.values.into_iter().collect(),
    });
    pb::SearchPeopleResponse {
        people: people.collect(),
        next_after_oneid: page.next.map_or(0, OneId::get),
        total: page.total,
        name_tags: page.name_tags,
        phone_types: page.phone_types,
        log_index: page.index.0,
    }
}

fn person_row(row: RecentRow) -> pb::PersonRow {
    pb::PersonRow {
        at_unix_us: row.at,
        values: row_values(row.values),
    }
}

fn row_values(values: Vec<(String, String)>) -> Vec<pb::RowValue> {
    let values = values.into_iter();
    values
        .map(|(column, value)| pb::RowValue { column, value })
        .collect()
}

fn occurrence_to_wire(occurrence: Occurrence) -> pb::PersonOccurrence {
    let text = |number: Option<Decimal>| number.map(|one| one.to_string()).unwrap_or_default();
    let lines = occurrence.lines.into_iter().map(|line| pb::OccurrenceLine {
        status: line.status.unwrap_or_default(),
        status_class: line.class,
        counted: line.is_counted,
        amount: text(line.amount),
        refund: text(line.refund),
        properties: row_values(line.properties),
    });
    pb::PersonOccurrence {
        business_event: occurrence.event.to_string(),
        key: occurrence.key.join(" / "),
        is_refund: occurrence.is_refund,
        date: occurrence.date.unwrap_or_default(),
        amount: text(occurrence.amount),
        refund: text(occurrence.refund),
        lines: lines.collect(),
    }
}

fn summary_to_wire(summary: EventSummary) -> pb::PersonEventSummary {
    let group = |group: SpendGroup| pb::SpendGroup {
        value: group.value,
        net_amount: group.net_amount,
        lines: group.lines,
    };
    pb::PersonEventSummary {
        business_event: summary.event,
        confirmed: summary.confirmed,
        occurrences: summary.occurrences,
        first_unix_us: summary.first_us,
        last_unix_us: summary.last_us,
        amount: summary.amount,
        refund: summary.refund,
        net_amount: summary.net_amount,
        excluded_lines: summary.excluded_lines,
        mixes_currencies: summary.mixes_currencies,
        months: summary.months.into_iter().map(group).collect(),
        favourite_property: summary
            .favourite_property
            .map(String::from)
            .unwrap_or_default(),
        favourites: summary.favourites.into_iter().map(group).collect(),
    }
}

fn lookup_to_wire(query: &LookupQuery, person: PersonLookup) -> pb::LookupResult {
    let mut wire = pb::LookupResult::default();
    match person {
        PersonLookup::Unknown => {}
        PersonLookup::Unusable(problem) => wire.problem = problem,
        PersonLookup::Found(oneid, results) => {
            wire.oneid = oneid.get();
            wire.tags.reserve(results.values.len());
            let values = query.tags.iter().zip(results.values);
            let values = values.filter_map(|(tag, value)| value.map(|value| (tag.clone(), value)));
            wire.tags.extend(values);
            for ((segment, name), holds) in (0..).zip(query.segments.iter()).zip(results.holds) {
                match holds {
                    Ok(holds) => {
                        wire.segments.insert(name.clone(), holds);
                    }
                    Err(problem) => wire.problems.push(SegmentProblem {
                        segment,
                        problem_detail: tagma_proto::message_detail(&problem),
                        problem: problem.text,
                    }),
                }
            }
        }
    }
    wire
}

fn person_tag(tag: TagOfPerson) -> pb::PersonTag {
    pb::PersonTag {
        name: tag.name.into(),
        category: tag.category.unwrap_or_default(),
        display: tag.display.into_iter().collect(),
        value: tag.value,
        version: tag.version.map_or(0, |(version, _)| version.0),
        as_of_unix_us: tag.version.map_or(0, |(_, as_of)| as_of.0),
    }
}

fn profile_to_wire(profile: Profile) -> ProfileResponse {
    let tags = profile.tags.into_iter().map(person_tag);
    let tables = profile.tables.into_iter().map(|(name, rows)| {
        let rows = rows.into_iter().map(person_row);
        pb::PersonTable {
            name: name.to_string(),
            rows: rows.collect(),
        }
    });
    let segments = profile.segments.into_iter();
    let segments = segments.map(|segment| pb::PersonSegment {
        name: segment.name.to_string(),
        display: segment.display.into_iter().collect(),
        problem_detail: segment
            .problem
            .as_ref()
            .and_then(tagma_proto::message_detail),
        problem: segment.problem.unwrap_or_default().text,
    });
    let (problems, problem_details) = tagma_proto::messages_to_wire(&profile.problems);
    ProfileResponse {
        oneid: profile.oneid.get(),
        identifiers: profile.identifiers.into_iter().map(identifier).collect(),
        tags: tags.collect(),
        tables: tables.collect(),
        segments: segments.collect(),
        merges: profile.merges.into_iter().map(merge).collect(),
        template: profile.template.map(template),
        problems,
        problem_details,
        warnings: warning_texts(&profile.warnings),
        warning_details: warning_details(&profile.warnings),
        log_index: profile.index.0,
        as_of_unix_us: profile.as_of.0,
    }
}

fn template(template: TemplateDefinition) -> pb::Template {
    let names = |names: &[Name]| names.iter().map(Name::to_string).collect();
    let sections = template.sections.iter().map(|section| pb::TemplateSection {
        heading: section.heading.clone(),
        tags: names(&section.tags),
        tables: names(&section.tables),
        segments: names(&section.segments),
    });
    pb::Template {
        name: template.name.to_string(),
        priority: template.priority,
        condition: template.when.unwrap_or_default(),
        display: template.display.into_iter().collect(),
        owner: template.owner.unwrap_or_default(),
        description: template.description.unwrap_or_default(),
        sections: sections.collect(),
    }
}
