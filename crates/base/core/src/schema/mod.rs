//! The definitions that the catalog keeps: tables, identifier types, tags, templates and views.

mod added_columns;
mod blocked;
mod concept;
mod dashboard;
mod derivation;
mod evolution;
mod form;
mod identifier;
mod inheritance;
mod live_tag;
mod max_age;
mod name;
mod nested_type;
mod next_file;
mod outcome_filter;
mod pattern;
mod personal_data;
pub mod proposal;
mod related;
mod table;
mod tag;
mod tag_test;
mod tag_values;
mod template;
mod view;
mod widening;

pub use self::added_columns::{AddColumnError, NewColumn};
pub use self::blocked::{BlockedPatterns, GUEST_NAMES, InvalidPattern};
pub use self::concept::Concept;
pub use self::dashboard::{TILES_MAX, Tile, TileKind};
pub use self::derivation::{Derivation, LineJoin, LineLink, OrderFacts};
pub use self::evolution::NoSuccessor;
pub use self::form::{
    AggregateForm, AggregateFunction, Bin, Computation, EventShape, EventValue, ExperimentForm,
    LifetimeValue, LookalikeForm, LookalikeModel, ManualForm, ModelForm, ModelMethod, OrderLines,
    PreferenceForm, RFM_CLASSES, ReasonTexts, RecommendForm, RecommendOptions, RfmForm, RowForm,
    RowSelection, TagForm, Threshold,
};
pub(crate) use self::form::{operand_with, with_whole_days};
pub use self::identifier::{
    HashOf, IdentifierType, LimitWindow, Normalizer, PersonLimit, PhoneSpelling,
};
pub use self::inheritance::POSITION;
pub use self::max_age::MaxAge;
pub use self::name::{InvalidName, Name};
pub use self::nested_type::NestedType;
pub use self::next_file::{NextFile, ROW_KEY_COLUMN, similar_tables};
pub use self::outcome_filter::OutcomeFilter;
pub use self::pattern::ValuePattern;
pub use self::personal_data::{looks_like_contact, looks_like_free_text, looks_sensitive};
pub use self::related::{ARRIVAL, Guests, PARENT_TIME, Parent, ParentLink};
pub use self::table::{
    CLEAR_COLUMN, Column, ColumnType, DELETED_COLUMN, DateOrder, DecimalMark, HIDDEN_COLUMNS,
    KeyScope, TableKind, TableLabels, TableSchema, cleared_names,
};
pub use self::tag::{
    OnMissing, Sensitivity, TagDefinition, TagKind, TagLevel, TagRule, TagSource, TagStatus,
};
pub use self::tag_test::{Millionths, TagTest};
pub use self::tag_values::{TagRefresh, UniqueText, ValueLabel};
pub use self::template::{TemplateDefinition, TemplateSection};
pub use self::view::{ViewDefinition, ViewQuery, WrittenExpr};
