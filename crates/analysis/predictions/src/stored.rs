//! The model that is stored with a tag version, and how a request finds it.
//!
//! It holds parameters, thresholds, counts, and values that at least 50 people share. It has no
//! person's key or row, so an erasure leaves it as it is.

use serde::{Deserialize, Serialize};
use tagma_core::{
    ErrorKind, Message, TagVersion,
    catalog::{Published, codec},
    error::ServiceError as Error,
    message,
};
use tagma_ml::{
    features::{ColumnRef, Omission},
    propensity::ValidationReport,
    scan::Scorer,
    uplift::{Estimate, Qini},
};

use crate::{
    host::{Host, Result},
    leakage, lifetime,
    words::FeatureDescription,
};

/// A trained model. Days are local, and count from 1970-01-01.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StoredModel {
    /// The time zone of its days.
    pub zone: String,
    /// The first day of the horizon.
    pub cutoff: i32,
    /// What computes the scores.
    pub scorer: Scorer,
    /// How good it is.
    pub report: Report,
    /// The positions of the used features with their shares, the most important first.
    pub importance: Vec<(usize, f64)>,
}

/// What training has found, by the kind of the tag.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Report {
    /// Of a `predict` tag.
    Predict {
        /// The cutoff of validation, and then those of training from the latest one.
        cutoffs: Vec<i32>,
        /// The results on the validation period.
        validation: Box<ValidationReport>,
    },
    /// Of a `lifetime_value` tag.
    LifetimeValue(LifetimeReport),
    /// Of an `uplift` tag.
    Uplift(UpliftReport),
}

/// The customers that a lifetime model was fitted on.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LifetimeReport {
    /// All people with a purchase.
    pub customers: u64,
    /// Those in the sample.
    pub sampled: u64,
    /// Those of the sample who bought on several days.
    pub repeat_buyers: u64,
    /// `None` if the earlier history is too short for a model.
    pub check: Option<LifetimeCheck>,
    /// The number of days by which the purchases end before the rows of their table.
    #[serde(default)]
    pub lag_days: u32,
}

/// A model of the purchases before an earlier cutoff, against the purchases after it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct LifetimeCheck {
    /// That cutoff.
    pub cutoff: i32,
    /// The days that are compared.
    pub days: u32,
    /// The sampled people who had bought before it.
    pub customers: u64,
    /// The expected and the actual sum of their days with a purchase.
    pub purchases: [f64; 2],
    /// The expected and the actual sum of their amounts.
    pub spend: [f64; 2],
    /// The share of the actual total that came from the top fifth of the customers: by the model,
    /// and by their total so far. It is of the spend, or else of the purchases. `None` without any.
    #[serde(default)]
    pub top_shares: Option<[f64; 2]>,
}

/// An experiment, and how well a model ranks its people.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UpliftReport {
    /// Its first day.
    pub start: i32,
    /// The people who were assigned to the message.
    pub treated: u64,
    /// The people who were held out.
    pub control: u64,
    /// The difference between their conversion rates.
    pub average_effect: Estimate,
    /// Of people whom the model has not seen.
    pub qini: Qini,
}

/// A version's model, as a caller may see it.
#[derive(Debug, Clone)]
pub struct ModelReport {
    /// The version.
    pub version: TagVersion,
    /// The days that its values are about.
    pub horizon_days: u32,
    /// The model.
    pub model: StoredModel,
    /// The used features with their shares, the most important first.
    pub features: Vec<(FeatureDescription, f64)>,
    /// The columns without features.
    pub omitted: Vec<(ColumnRef, Omission)>,
    /// Why its figures or values may be wrong.
    pub warnings: Vec<Message>,
}

/// The model of a tag's version; of the newest one without `version`.
///
/// # Errors
/// NotFound without such a model; PermissionDenied for a caller with a row scope.
#[tagma_macros::boxed]
pub async fn report(
    host: &dyn Host,
    tag: &str,
    version: Option<TagVersion>,
) -> Result<ModelReport> {
    if !host.sees_statistics() {
        let message = message!(
            "model_needs_all_people",
            "a model's report describes all people, so it is not available with a row scope"
        );
        return Err(Error::new(ErrorKind::PermissionDenied, message));
    }
    let published = versions(host, tag, version)?.remove(0);
    let model = load(host, published).await?;
    let (mut features, mut omitted) = (Vec::new(), Vec::new());
    if let Scorer::Trees(scorer) = &model.scorer {
        for (position, share) in &model.importance {
            features.push((FeatureDescription::of(&scorer.plan, *position)?, *share));
        }
        let tables = host.tables();
        let is_visible = |ColumnRef { table, column }: &ColumnRef| {
            let mut own = tables.iter().filter(|known| known.name == *table);
            own.any(|known| known.column(column.as_str()).is_some())
        };
        omitted.extend(
            scorer
                .plan
                .omitted
                .iter()
                .filter(|one| is_visible(&one.0))
                .cloned(),
        );
    }
    let mut warnings = leakage::warnings(host, &model.scorer);
    if let Report::LifetimeValue(report) = &model.report {
        warnings.extend(lifetime::warnings(report));
    }
    Ok(ModelReport {
        version: published.version,
        horizon_days: published
            .definition
            .model()
            .map_or(0, |form| form.horizon_days),
        warnings,
        model,
        features,
        omitted,
    })
}

/// The retained versions with a model, from the newest one, or only `wanted`. Never empty.
pub(crate) fn versions<'h>(
    host: &'h dyn Host,
    name: &str,
    wanted: Option<TagVersion>,
) -> Result<Vec<&'h Published>> {
    let (catalog, index, tag) = (host.catalog(), host.index(), name.to_lowercase());
    let state = catalog.tags.get(tag.as_str());
    let Some(state) = state.filter(|_| catalog.tag_at(&tag, index).is_some()) else {
        return Err(Error::new(
            ErrorKind::NotFound,
            Message::unknown("tag", &tag),
        ));
    };
    let mut found = Vec::from_iter(
        state
            .versions_at(index)
            .rev()
            .chain(state.backfills_at(index)),
    );
    if let Some(version) = wanted {
        found.retain(|one| one.version == version);
        if found.is_empty() {
            let message = message!(
                "no_such_version",
                "tag `{tag}` has no retained version {version}",
                tag,
                version
            );
            return Err(Error::new(ErrorKind::NotFound, message));
        }
    }
    if found
        .first()
        .is_none_or(|one| one.definition.model().is_none())
    {
        let message = message!(
            "no_model",
            "tag `{tag}` has no published model: run it, if it is a `predict`, `lifetime_value` \
             or `uplift` tag",
            tag
        );
        return Err(Error::new(ErrorKind::NotFound, message));
    }
    found.retain(|one| one.definition.model().is_some());
    Ok(found)
}

pub(crate) async fn load(host: &dyn Host, version: &Published) -> Result<StoredModel> {
    let bytes = host.stored_model(version).await?;
    codec::decode(&bytes, "model").map_err(|error| Error::wrap(error.kind(), &error))
}
