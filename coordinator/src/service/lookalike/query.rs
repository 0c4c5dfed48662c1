//! Lookalikes on request: the report, and the top people as a static list.

use tagma_core::{
    ErrorKind, LogIndex,
    access::{Label, Permission},
    catalog::{DataObject, Frozen, RequestId},
    schema::{LookalikeModel, Name},
    segment::print,
};
use tagma_identity::Entries;

use super::{
    features::requested,
    report::Report,
    training::{TrainedModel, TrainingSpec},
};
use crate::{
    error::{Error, Result},
    service::{
        Context, ExpressionInput, IdentityService, ListService, PersonName, ReadRequest,
        partner::PartnerAudience, read::point::ReadPoint,
    },
};

/// The people whom a lookalike resembles.
pub(crate) enum LookalikeSource {
    Audience(ExpressionInput),
    Partner(String),
    /// A `lookalike` tag, which also gives the other options.
    ScoreTag(String),
}

/// A model as a client specifies it.
pub(crate) struct LookalikeQuery {
    pub(crate) source: LookalikeSource,
    pub(crate) tags: Vec<String>,
    pub(crate) exclude: Vec<String>,
    pub(crate) model: LookalikeModel,
    pub(crate) include_source: bool,
    pub(crate) read: ReadRequest,
}

/// Finds the people who resemble an audience.
#[derive(Clone)]
pub(crate) struct LookalikeService {
    context: Context,
}

impl LookalikeService {
    pub(crate) fn new(context: Context) -> Self {
        Self { context }
    }

    /// Trains and evaluates a model, and explains the score of `person` unless that is empty.
    ///
    /// # Errors
    /// Invalid for too few people or no usable tags; NotFound for unknown names.
    pub(crate) async fn report(
        &self,
        query: LookalikeQuery,
        features: usize,
        person: &str,
    ) -> Result<Report> {
        let context = &self.context;
        let (point, spec) = self.resolve(query).await?;
        let mut explained = None;
        if !person.is_empty() {
            context.caller.require(Permission::Lookup)?;
            let (people, name) = (
                IdentityService::new(context.clone()),
                PersonName::parse(person)?,
            );
            explained = Some(people.existing_person(&name, point.index).await?);
        }
        let _permit = context.gates.insights.enter().await?;
        let trained = Box::pin(TrainedModel::train(context, point, spec)).await?;
        let mut report = trained.report(features).await?;
        if let Some(person) = explained {
            report.explanation = Some((person, trained.explain(person).await?));
        }
        Ok(report)
    }

    /// Saves the `size` people with the highest scores, and returns how many there are.
    ///
    /// # Errors
    /// As [`LookalikeService::report`]; AlreadyExists for the name.
    pub(crate) async fn save(
        &self,
        query: LookalikeQuery,
        size: u64,
        name: &str,
        request: Option<RequestId>,
    ) -> Result<(LogIndex, u64)> {
        let context = &self.context;
        context.leads().await;
        let name = Name::new(name).map_err(|error| Error::wrap(ErrorKind::Invalid, &error))?;
        if size == 0 {
            return Err(Error::new(ErrorKind::Invalid, "`size` must be at least 1"));
        }
        let (point, spec) = self.resolve(query).await?;
        let _permit = context.gates.insights.enter().await?;
        let trained = Box::pin(TrainedModel::train(context, point, spec)).await?;
        let sets = vec![trained.candidates()];
        let scores = trained
            .score(sets.clone(), trained.score_spec(None))
            .await?;
        let selecting = trained.score_spec(Some(scores.histograms[0].selection(size)));
        let people = trained.score(sets, selecting).await?.top(size as usize);
        let frozen = Frozen {
            index: trained.point.index,
            as_of: trained.point.as_of,
            expr: format!("lookalike of {}", print(&trained.spec.source)),
            label: Some(self.label(&trained).await),
            partner: None,
        };
        let (lists, entries) = (
            ListService::new(context.clone()),
            Entries::new(Vec::new(), people),
        );
        let kept = lists.keep(name, None, (&entries, Some(frozen)), request);
        let (index, (_, list)) = kept.await?;
        Ok((index, list.people))
    }

    /// The label of the chosen people. A ranking of all people does not show who matched a partner.
    async fn label(&self, trained: &TrainedModel) -> Label {
        let (context, spec) = (&self.context, &trained.spec);
        let lineage = context.lineage_of(&context.catalog()).await;
        let mut label = Label::LOWEST;
        if spec.min_group_size.is_none() || !spec.include_source {
            label = lineage.label_of(&spec.source);
        }
        for feature in &trained.model.features {
            let tag = DataObject::Tag(spec.bound.tags[feature.slot].name.clone());
            label = label.join(lineage.label(&tag));
        }
        label
    }

    async fn resolve(&self, query: LookalikeQuery) -> Result<(ReadPoint, TrainingSpec)> {
        let point = ReadPoint::resolve(&self.context, &query.read).await?;
        let mut include_source = query.include_source;
        let (bound, source, min_group_size) = match query.source {
            LookalikeSource::ScoreTag(name) => return of_score_tag(point, &name),
            LookalikeSource::Audience(audience) => {
                let source = audience.read()?;
                (point.bind(&[&source])?, source, None)
            }
            LookalikeSource::Partner(_) if query.model != LookalikeModel::NaiveBayes => {
                let message = "a partner audience requires the model `naive_bayes`, whose \
                               weights for small groups can be withheld";
                return Err(Error::new(ErrorKind::Invalid, message));
            }
            LookalikeSource::Partner(name) => {
                let partner = PartnerAudience::find(&self.context, &name, point.index)?;
                // Otherwise, the matched people would be those whom the largest list lacks.
                include_source |= point
                    .catalog
                    .list_at(partner.name.as_str(), point.index)
                    .is_none();
                let bound = partner.bind(&self.context, &point, &[])?;
                (bound, partner.expr(), Some(partner.import.min_group_size))
            }
        };
        let spec = TrainingSpec {
            source,
            bound,
            tags: requested(&point, &query.tags, &query.exclude)?,
            method: query.model,
            include_source,
            min_group_size,
        };
        Ok((point, spec))
    }
}

fn of_score_tag(point: ReadPoint, name: &str) -> Result<(ReadPoint, TrainingSpec)> {
    let tag = point.catalog.tag_called(&name.to_lowercase(), point.index);
    let tag = tag
        .ok_or_else(|| Error::unknown("tag", name, None))?
        .clone();
    let Some(form) = tag.lookalike() else {
        let message = format!("tag `{name}` is not a lookalike tag");
        return Err(Error::new(ErrorKind::Invalid, message));
    };
    let zone = tag.timezone.as_ref().unwrap_or(&point.cluster_zone).clone();
    let point = point.in_zone(zone);
    let spec = TrainingSpec::of_form(&point, form)?;
    Ok((point, spec))
}
