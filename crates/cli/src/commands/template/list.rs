//! `tagma template list`.

use std::collections::BTreeMap;

use serde::Serialize;
use tagma_client::{Connection, Failure};
use tagma_proto::pb::profile::v1::{ListTemplatesRequest, Template};

use crate::{
    console::Console,
    output::{Grid, text},
};

/// List profile templates in the order in which they are matched
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {}

#[derive(Debug, Serialize)]
struct Answer {
    templates: Vec<TemplateAnswer>,
}

#[derive(Debug, Serialize)]
struct TemplateAnswer {
    name: String,
    priority: u32,
    /// Whom it fits; absent: everybody.
    when: Option<String>,
    display: BTreeMap<String, String>,
    owner: Option<String>,
    description: Option<String>,
    headings: Vec<String>,
}

impl From<Template> for TemplateAnswer {
    fn from(template: Template) -> Self {
        let sections = template.sections.into_iter();
        Self {
            priority: template.priority,
            when: text(&template.condition),
            display: template.display.into_iter().collect(),
            owner: text(&template.owner),
            description: text(&template.description),
            headings: sections.map(|section| section.heading).collect(),
            name: template.name,
        }
    }
}

pub(crate) async fn run(connection: &Connection, console: &mut Console) -> Result<(), Failure> {
    let request = ListTemplatesRequest::default();
    let listed = connection.list_templates(request).await?.templates;
    let answer = Answer {
        templates: listed.into_iter().map(TemplateAnswer::from).collect(),
    };
    if console.json(&answer)? {
        return Ok(());
    }
    let mut grid = Grid::new(&["priority", "template", "fits", "shows"]);
    for template in answer.templates {
        grid.row([
            template.priority.to_string(),
            template.name,
            template.when.unwrap_or_else(|| "everybody".to_owned()),
            template.headings.join(", "),
        ]);
    }
    console.grid(&grid)
}
