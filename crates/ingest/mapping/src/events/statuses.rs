//! Assigns statuses to classes, by their wording or by the user's choice.

use tagma_core::{
    business_event::{BusinessEvent, EventSource, Refunds, StatusClass},
    error::ServiceResult as Result,
    message,
    schema::Name,
};

use super::{
    questions::invalid,
    words::{CANCELLED, COUNTED, PENDING, REFUNDED, position_in},
};

/// The class that a user has chosen for a status.
#[derive(Debug, Clone)]
pub struct StatusChoice {
    /// The name of a source or a table of refunds; `None`: every source that has a status.
    pub source: Option<String>,
    /// The status; `None` is NULL.
    pub value: Option<String>,
    /// Its class.
    pub class: StatusClass,
}

/// The class of a well-known status. In a table of refunds, the refunded rows are those that count.
pub(crate) fn suggested_class(value: &str, is_refund_table: bool) -> Option<StatusClass> {
    let lists = [
        (COUNTED, StatusClass::Counted),
        (PENDING, StatusClass::Pending),
        (CANCELLED, StatusClass::Cancelled),
        (REFUNDED, StatusClass::Refunded),
    ];
    let mut lists = lists.into_iter();
    let is_under_way = || position_in("processing in_process 未退款", value).is_some();
    match lists.find(|(list, _)| position_in(list, value).is_some())? {
        (_, StatusClass::Refunded) if is_refund_table => Some(StatusClass::Counted),
        // An order that is being processed has been paid, but such a refund has not.
        _ if is_refund_table && is_under_way() => None,
        (_, class) => Some(class),
    }
}

/// Applies the choices to a definition.
///
/// # Errors
/// Invalid if a choice applies to no source with a status.
pub fn classify(event: &mut BusinessEvent, choices: &[StatusChoice]) -> Result<()> {
    for choice in choices {
        let is_named = |name: &Name| choice.source.as_deref() == Some(name.as_str());
        let mut is_applied = false;
        for source in &mut event.sources {
            if choice.source.is_none() || is_named(&source.name) {
                is_applied |= assign(source, choice);
            } else if let Some(Refunds::Table(refunds)) = &mut source.refunds
                && is_named(&refunds.table)
            {
                is_applied |= assign(refunds, choice);
            }
        }
        if !is_applied {
            let source = choice.source.as_deref().unwrap_or(event.name.as_str());
            return Err(invalid(message!(
                "classify_without_status",
                "`{source}` has no status to classify: name a source that has a `status`",
                source
            )));
        }
    }
    Ok(())
}

fn assign(source: &mut EventSource, choice: &StatusChoice) -> bool {
    let Some(status) = &mut source.status else {
        return false;
    };
    status.classes.insert(choice.value.clone(), choice.class);
    // Returns in the source's own table have the statuses of its sales.
    if let Some(Refunds::Table(returns)) = &mut source.refunds
        && returns.table == source.table
        && let Some(own) = returns
            .status
            .as_mut()
            .filter(|own| own.value == status.value)
    {
        own.classes.insert(choice.value.clone(), choice.class);
    }
    true
}
