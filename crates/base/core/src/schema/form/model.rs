//! The structure of `predict`, `lifetime_value` and `uplift` tags, whose model every run trains.

use serde::{Deserialize, Serialize};

use super::{
    definition::RowSelection,
    lookalike::{decode_tree, encode_tree},
};
use crate::{
    schema::{Name, TagDefinition, TagForm, TagKind, TagSource},
    segment::Expr,
};

/// The settings that predicted tags have in common.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelForm {
    /// The rows to predict: events, purchases or conversions. The selection has no time window.
    pub rows: RowSelection,
    /// The length of the prediction window in days.
    pub horizon_days: u32,
    /// What is predicted.
    pub method: ModelMethod,
    /// If set, only people with one of these rows before the time of the prediction get a value.
    pub eligible: Option<RowSelection>,
    /// Columns to use although they are undated or sensitive, or look like identifiers.
    pub include: Vec<TagSource>,
    /// Tables, or single columns of them, not to use.
    pub exclude: Vec<(Name, Option<Name>)>,
    /// Expressions that mention everything that the other fields read, so that lineage finds it.
    /// With [`ExperimentForm::Groups`], the first two are the treated and the control group. With
    /// [`ExperimentForm::Campaign`], the last one reads the campaign's `entries`.
    #[serde(serialize_with = "encode_tree", deserialize_with = "decode_tree")]
    pub conditions: Vec<Expr>,
}

/// What a model predicts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ModelMethod {
    /// The probability of the event.
    Predict {
        /// Whether it is the probability that the event does not occur.
        negate: bool,
    },
    /// A forecast from each customer's purchases.
    LifetimeValue {
        /// Which figure of the forecast.
        value: LifetimeValue,
        /// The column with the amounts; set exactly for [`LifetimeValue::Spend`].
        amount: Option<Name>,
        /// Whether the model is the modified BG/NBD, in which a customer can leave after one
        /// purchase.
        is_modified: bool,
    },
    /// The effect of a message on the probability of the event.
    Uplift(ExperimentForm),
}

/// The value of a `lifetime_value` tag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum LifetimeValue {
    /// The expected sum of the amounts.
    Spend,
    /// The expected number of days with a purchase.
    Purchases,
    /// The probability of still being a customer.
    Active,
}

/// The experiment that an `uplift` tag learns from: who got the message, and who was held out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExperimentForm {
    /// The people who entered a campaign.
    Campaign {
        /// Its name.
        name: String,
        /// Its rows of the outcomes table with the events of [`ExperimentForm::ENTRY_EVENTS`].
        entries: RowSelection,
    },
    /// Two audiences that were drawn at random on one day.
    Groups {
        /// The expression for the people who got the message, as written.
        treated: String,
        /// The expression for the people who did not get it, as written.
        control: String,
        /// The day on which they were drawn, in days since 1970-01-01.
        start: i32,
    },
}

impl ExperimentForm {
    /// The outcomes table's `event` for entering a campaign, and for entering its hold-out group.
    pub const ENTRY_EVENTS: [&str; 2] = ["entered", "held_out"];
}

impl LifetimeValue {
    /// All values.
    pub const ALL: [Self; 3] = [Self::Spend, Self::Purchases, Self::Active];

    /// The name in documents.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl ModelMethod {
    /// The keys of a tag document that hold a [`ModelForm`].
    pub const KEYS: [&str; 3] = ["predict", "lifetime_value", "uplift"];

    /// The name of a purchase model in documents and in the API.
    pub fn purchase_model_name(is_modified: bool) -> &'static str {
        if is_modified {
            "modified_bg_nbd"
        } else {
            "bg_nbd"
        }
    }

    /// Its key in a document.
    pub fn key(&self) -> &'static str {
        match self {
            Self::Predict { .. } => Self::KEYS[0],
            Self::LifetimeValue { .. } => Self::KEYS[1],
            Self::Uplift(_) => Self::KEYS[2],
        }
    }

    /// The tag's kind if its document specifies none.
    pub(super) fn inferred_kind(&self) -> TagKind {
        let (precision, scale) = match self.lifetime_value() {
            Some(LifetimeValue::Spend) => (18, 2),
            Some(LifetimeValue::Purchases) => (12, 4),
            Some(LifetimeValue::Active) | None => (5, 4),
        };
        TagKind::Decimal { precision, scale }
    }

    pub(super) fn check_kind(&self, kind: TagKind) -> Result<(), &'static str> {
        let (digits, expected) = match self.lifetime_value() {
            Some(LifetimeValue::Spend) => (10, "decimal with 10 or more digits before the point"),
            Some(LifetimeValue::Purchases) => (4, "decimal with 4 or more digits before the point"),
            Some(LifetimeValue::Active) | None => (1, "decimal with a digit before the point"),
        };
        match kind {
            TagKind::Decimal { precision, scale } if precision >= scale + digits => Ok(()),
            _ => Err(expected),
        }
    }

    fn lifetime_value(&self) -> Option<LifetimeValue> {
        match self {
            Self::LifetimeValue { value, .. } => Some(*value),
            Self::Predict { .. } | Self::Uplift(_) => None,
        }
    }
}

impl TagDefinition {
    /// Its form, if it is a predicted tag.
    pub fn model(&self) -> Option<&ModelForm> {
        match self.form.as_deref()? {
            TagForm::Model(form) => Some(form),
            _ => None,
        }
    }
}
