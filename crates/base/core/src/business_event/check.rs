//! Validation of business events and metrics against the definitions that they name.

use super::{
    columns::NO_SHOW,
    definition::{BusinessEvent, EventKind},
    derived_tables::name_taken,
    metric::{Metric, MetricRef},
    resolved_metric::resolve_definition,
    view::{OCCURRENCES_SUFFIX, TypedEvent},
};
use crate::{
    Diagnostic, Message, ToMessage,
    journal::BUILT_IN,
    limits::NAME_BYTES_MAX,
    message,
    schema::{ColumnType, Derivation, ManualForm, Name},
    segment::{BindError, Scope, nearest},
    sql_text::PEOPLE,
};

/// What is wrong with a business event or a metric, and where in its document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct DefinitionError {
    /// Keys and zero-based list positions, such as `sources`, `0`, `amount`.
    pub path: Vec<String>,
    /// The problem.
    pub message: Message,
}

pub(super) type Checked<T> = Result<T, DefinitionError>;

impl From<Message> for DefinitionError {
    fn from(message: Message) -> Self {
        Self {
            path: Vec::new(),
            message,
        }
    }
}

impl ToMessage for DefinitionError {
    fn to_message(&self) -> Message {
        self.message.clone()
    }
}

impl DefinitionError {
    /// Converts it to the error of a query that reads the business event `event`.
    pub(super) fn in_event(self, event: &Name) -> BindError {
        BindError::Definition(self.message.about("business_event", event))
    }
}

/// Locates an error in a document.
pub(super) trait Located<T> {
    /// Prepends `keys` to the error's path.
    fn under(self, keys: &[&str]) -> Checked<T>;
}

impl<T, E: Into<DefinitionError>> Located<T> for Result<T, E> {
    fn under(self, keys: &[&str]) -> Checked<T> {
        self.map_err(|error| prefixed(error.into(), keys))
    }
}

fn prefixed(error: DefinitionError, keys: &[&str]) -> DefinitionError {
    let keys = keys.iter().map(|key| (*key).to_owned());
    DefinitionError {
        path: keys.chain(error.path).collect(),
        message: error.message,
    }
}

/// The message that no `kind` has this name, suggesting the most similar of the `known` names.
pub(super) fn unknown(kind: &str, name: &str, known: &[String]) -> Message {
    let near = nearest(name, known.iter().map(String::as_str));
    let hint = near.map_or(String::new(), |near| format!("; did you mean `{near}`?"));
    let text = format!("{} `{name}` does not exist{hint}", kind.replace('_', " "));
    Message::new(text, Diagnostic::unknown(kind, name, near))
}

impl BusinessEvent {
    /// Checks its name, and its sources against the tables of `scope`.
    ///
    /// # Errors
    /// The first problem.
    pub fn check(&self, scope: &dyn Scope) -> Result<(), DefinitionError> {
        self.check_name(scope).under(&["business_event"])?;
        let typed = TypedEvent::new(self, scope)?;
        let mut columns = typed.columns(self).into_iter();
        let no_show = columns.find(|column| column.name.as_str() == NO_SHOW);
        if self.kind == EventKind::Booking
            && no_show.is_some_and(|column| column.column_type != ColumnType::Bool)
        {
            let problem = message!(
                "booking_no_show_type",
                "the property `no_show` of a booking must be a condition, such as \
                 `state = 'missed'`"
            );
            return Err(problem).under(&["sources"]);
        }
        if self.uses_related_tables() {
            self.check_derived_tables(scope).under(&["sources"])?;
        }
        Ok(())
    }

    fn check_derived_tables(&self, scope: &dyn Scope) -> Result<(), Message> {
        let tables = self.derived_tables(scope);
        for table in tables.map_err(|error| error.to_message())? {
            let known = scope.table(table.name.as_str());
            if known.is_some_and(|known| known.derivation.is_none()) {
                return Err(name_taken(table.name.as_str()));
            }
            let of_guests = format!("{}{}", Derivation::GUESTS_PREFIX, table.name);
            if of_guests.len() > NAME_BYTES_MAX {
                return Err(name_taken(&of_guests));
            }
        }
        Ok(())
    }

    /// Checks that the event's name is valid, and that no table has the name of either of its
    /// views.
    pub(crate) fn check_name(&self, scope: &dyn Scope) -> Result<(), Message> {
        let own = self.name.as_str();
        let limit = NAME_BYTES_MAX - OCCURRENCES_SUFFIX.len();
        if own.len() > limit || own.ends_with(OCCURRENCES_SUFFIX) {
            return Err(message!(
                "invalid_event_name",
                "the name of a business event can have at most {limit} bytes, and must not end \
                 with `_occurrences`",
                limit
            ));
        }
        for name in [own, self.occurrences_view().as_str()] {
            let is_built_in = name == PEOPLE
                || BUILT_IN.contains(&name)
                || name.starts_with(ManualForm::TABLE_PREFIX);
            if is_built_in || scope.table(name).is_some() {
                return Err(message!(
                    "event_name_is_table",
                    "`{name}` cannot name both a table and a view of business event `{event}`: \
                     use another name",
                    name,
                    event = own
                ));
            }
        }
        Ok(())
    }
}

impl Metric {
    /// Checks the metric against the business events and the other metrics of `scope`.
    ///
    /// # Errors
    /// The first problem.
    pub fn check(&self, scope: &dyn Scope) -> Result<(), DefinitionError> {
        let reference = MetricRef {
            event: None,
            name: self.name.clone(),
        };
        resolve_definition(&reference, self, scope).map(drop)
    }
}
