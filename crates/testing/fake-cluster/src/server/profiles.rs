//! Somebody, as the fake cluster knows her.

use tagma_proto::pb::{identity::v1 as identity, profile::v1 as profile};
use tonic::{Request, Response, Status};

use crate::{AS_OF, Fake};

fn evidence() -> Option<identity::Evidence> {
    Some(identity::Evidence {
        source: "a.csv".to_owned(),
        source_row: 3,
        log_index: 7,
        at_unix_us: Some(0),
        load_undone_log_index: None,
    })
}

fn template() -> profile::Template {
    profile::Template {
        name: "service".to_owned(),
        priority: 10,
        condition: "frequency >= 5".to_owned(),
        sections: vec![profile::TemplateSection {
            heading: "价值".to_owned(),
            tags: vec!["recency".to_owned()],
            tables: vec!["visits".to_owned()],
            segments: vec!["loyal".to_owned()],
        }],
        ..profile::Template::default()
    }
}

fn person() -> profile::ProfileResponse {
    let tag = |name: &str, value: Option<&str>| profile::PersonTag {
        name: name.to_owned(),
        category: "消费".to_owned(),
        display: [("en".to_owned(), "Recency".to_owned())].into(),
        value: value.map(str::to_owned),
        version: if value.is_some() { 2 } else { 0 },
        as_of_unix_us: AS_OF,
    };
    let value = |column: &str, value: &str| profile::RowValue {
        column: column.to_owned(),
        value: value.to_owned(),
    };
    let segment = |name: &str, problem: &str| profile::PersonSegment {
        name: name.to_owned(),
        problem: problem.to_owned(),
        ..profile::PersonSegment::default()
    };
    profile::ProfileResponse {
        oneid: 4_294_967_296,
        identifiers: vec![identity::KnownIdentifier {
            r#type: "phone".to_owned(),
            value: "+8613800138000".to_owned(),
            origin_oneid: 4_294_967_296,
            evidence: evidence(),
        }],
        tags: vec![tag("recency", Some("7")), tag("loyalty", None)],
        tables: vec![profile::PersonTable {
            name: "visits".to_owned(),
            rows: vec![profile::PersonRow {
                at_unix_us: Some(AS_OF),
                values: vec![value("store", "7"), value("amount", "12.50")],
            }],
        }],
        segments: vec![segment("loyal", ""), segment("risky", "it has no answer")],
        merges: Vec::new(),
        template: None,
        problems: Vec::new(),
        problem_details: Vec::new(),
        warnings: Vec::new(),
        warning_details: Vec::new(),
        log_index: 42,
        as_of_unix_us: AS_OF,
    }
}

#[tonic::async_trait]
impl profile::profile_service_server::ProfileService for Fake {
    not_scripted!(timeline, profile::TimelineRequest);
    not_scripted!(summarize_person, profile::SummarizePersonRequest);
    not_scripted!(search_people, profile::SearchPeopleRequest);
    not_scripted!(get_names, profile::GetNamesRequest);

    async fn profile(
        &self,
        request: Request<profile::ProfileRequest>,
    ) -> Result<Response<profile::ProfileResponse>, Status> {
        self.enter("profile")?;
        let is_by_template = !request.into_inner().template.is_empty();
        Ok(Response::new(profile::ProfileResponse {
            template: is_by_template.then(template),
            ..person()
        }))
    }

    not_scripted!(lookup, profile::LookupRequest);

    async fn list_templates(
        &self,
        _: Request<profile::ListTemplatesRequest>,
    ) -> Result<Response<profile::ListTemplatesResponse>, Status> {
        self.enter("list_templates")?;
        let templates = vec![template()];
        Ok(Response::new(profile::ListTemplatesResponse { templates }))
    }
}
