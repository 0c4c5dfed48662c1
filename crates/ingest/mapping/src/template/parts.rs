//! [`Part`]: a document of a template, before its inputs are filled in.

use serde_json::Value;
use tagma_core::{
    ErrorKind,
    document::yaml_to_json,
    error::{ServiceError, ServiceResult as Result},
    schema::Concept,
};

use super::result::DisplayNames;

const PARTS: &str = include_str!("../../templates/parts.yaml");
const INDUSTRIES: &str = include_str!("../../templates/industries.yaml");
const CONCEPTS: &str = include_str!("../../templates/concepts.yaml");

/// The type keys that parts have.
const KINDS: [&str; 5] = ["tag", "segment", "template", "view", "campaign"];

/// A document in the notation that `parts.yaml` describes.
pub(super) struct Part {
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) concept: Option<Concept>,
    pub(super) json: Value,
}

impl Part {
    /// All parts, with the thresholds and words of an industry.
    pub(super) fn all(industry: &str) -> Result<Vec<Self>> {
        let industries = parse(INDUSTRIES)?;
        let settings = industries[industry].as_object();
        let settings = settings.ok_or_else(|| internal("the template has no thresholds"))?;
        let mut text = PARTS.to_owned();
        for (key, value) in settings {
            let own = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            text = text.replace(&format!("$({key})"), &own);
            if let Some(number) = value.as_i64() {
                text = text.replace(&format!("$({key} - 1)"), &(number - 1).to_string());
            }
        }
        text.split("\n---\n").map(Self::new).collect()
    }

    fn new(yaml: &str) -> Result<Self> {
        let json = parse(yaml)?;
        let kind = KINDS.into_iter().find(|kind| json[kind].is_string());
        let kind = kind.ok_or_else(|| internal("a part of the template has no type key"))?;
        let mut concepts = Concept::ALL.into_iter();
        Ok(Self {
            kind,
            name: json[kind].as_str().unwrap_or_default().to_owned(),
            concept: concepts.find(|concept| json["concept"] == concept.name()),
            json,
        })
    }

    /// The key by which later parts read it.
    pub(super) fn key(&self) -> &str {
        self.concept.map_or(self.name.as_str(), |one| one.name())
    }

    /// Its display names if it has no optional input.
    pub(super) fn display(&self) -> DisplayNames {
        let names = self.json.get("display").unwrap_or(&self.json["title"]);
        let last = names["either"].as_array().and_then(|all| all.last());
        display_names(last.unwrap_or(names))
    }
}

/// The display names of a concept or of `CONCEPT.COLUMN`. An unknown one is shown as it is.
pub(super) fn concept_display(key: &str) -> DisplayNames {
    let name = key.rsplit('.').next().unwrap_or(key);
    let known = parse(CONCEPTS).unwrap_or_default();
    let mut display = display_names(&known[name]);
    display.entry("en".to_owned()).or_insert(name.to_owned());
    display
}

pub(super) fn display_names(names: &Value) -> DisplayNames {
    serde_json::from_value(names.clone()).unwrap_or_default()
}

fn parse(yaml: &str) -> Result<Value> {
    let json = yaml_to_json(yaml, "template");
    let json = json.map_err(|error| ServiceError::wrap(ErrorKind::Internal, &error))?;
    serde_json::from_str(&json).map_err(|error| ServiceError::wrap(ErrorKind::Internal, &error))
}

fn internal(problem: &str) -> ServiceError {
    ServiceError::new(ErrorKind::Internal, problem.to_owned())
}
