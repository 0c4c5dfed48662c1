//! Tags that need no SQL: a computation that is stored as structure.

mod condition_sql;
mod defaults;
mod definition;
mod lookalike;
mod manual;
mod model;
mod order_lines;
mod over_event;
mod recommend;
mod sql;
mod tag_form;
mod typing;
mod whole_days;

pub(crate) use self::condition_sql::operand_with;
pub use self::definition::{
    AggregateForm, AggregateFunction, Bin, Computation, EventValue, PreferenceForm, RFM_CLASSES,
    RfmForm, RowForm, RowSelection, Threshold,
};
pub use self::lookalike::{LookalikeForm, LookalikeModel};
pub use self::manual::ManualForm;
pub use self::model::{ExperimentForm, LifetimeValue, ModelForm, ModelMethod};
pub use self::order_lines::OrderLines;
pub use self::over_event::EventShape;
pub use self::recommend::{ReasonTexts, RecommendForm, RecommendOptions};
pub use self::tag_form::TagForm;
pub(crate) use self::whole_days::with_whole_days;
