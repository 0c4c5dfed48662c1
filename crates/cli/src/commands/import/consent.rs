//! Binds the columns of imported tables that record marketing consent.

use tagma_client::Failure;
use tagma_proto::pb::{
    delivery::v1::{ConsentColumn, ListConsentColumnsRequest, SetConsentColumnRequest},
    ingest::v1::ProposeImportResponse,
};

use super::{
    command::ImportSession,
    questions::confirm,
    tables::{is_new_table, table_name},
};

/// Returns the columns that it has bound, as `TABLE.COLUMN`. The import is complete by now, so a
/// failure is only a warning. In the `is_first` import, existing tables count as new, because an
/// interrupted run may have created them.
pub(super) async fn offer_consent_columns(
    session: &mut ImportSession<'_>,
    model: &ProposeImportResponse,
    is_first: bool,
) -> Vec<String> {
    let mut bound = Vec::new();
    if let Err(failure) = bind_columns(session, model, is_first, &mut bound).await {
        session.console.warn(vec![format!(
            "consent columns may be unbound, see `tagma consent columns`: {failure}"
        )]);
    }
    bound
}

async fn bind_columns(
    session: &mut ImportSession<'_>,
    model: &ProposeImportResponse,
    is_first: bool,
    bound: &mut Vec<String>,
) -> Result<(), Failure> {
    let connection = session.connection;
    let request = ListConsentColumnsRequest {
        unbound_only: true,
        ..ListConsentColumnsRequest::default()
    };
    let mut columns = connection.list_consent_columns(request).await?.columns;
    columns.retain(|column| {
        model
            .tables
            .iter()
            .any(|one| table_name(one) == column.table)
    });
    for mut column in columns {
        let name = format!("{}.{}", column.table, column.column);
        let rule = format!(
            "`{}` agrees, other values refuse, and a blank {}",
            column.agrees.join("` or `"),
            if column.blank_agrees {
                "agrees"
            } else {
                "refuses"
            }
        );
        // A later import must not revert a `tagma consent unbind`.
        let is_new = is_first || is_new_table(model, &column.table);
        let mut binds = is_new && !column.agrees.is_empty();
        if binds && session.is_interactive {
            let question = format!("Enforce `{name}` as marketing consent, where {rule}?");
            binds = confirm(session, &question).await?;
        } else {
            binds &= is_unambiguous(&column);
        }
        if !binds {
            session.console.warn(vec![format!(
                "`{name}` looks like marketing consent, and is not enforced: see `tagma consent \
                 columns`"
            )]);
            continue;
        }
        "bound".clone_into(&mut column.state);
        let request = SetConsentColumnRequest {
            column: Some(column),
        };
        session
            .console
            .warn(connection.set_consent_column(request).await?.warnings);
        session.console.note(&format!(
            "`{name}` is enforced as marketing consent: {rule}"
        ));
        bound.push(name);
    }
    Ok(())
}

/// Whether a load's warning reports an unbound consent column of `table`. The last step of an
/// import binds such a column or warns of it.
pub(super) fn is_unbound_warning(text: &str, table: &str) -> bool {
    text.starts_with(&format!("`{table}.")) && text.contains("` looks like marketing consent")
}

/// Whether at most one value is neither blank nor a known way to agree, so that it must mean "no".
fn is_unambiguous(column: &ConsentColumn) -> bool {
    let values = column.values.iter().map(|one| &one.value);
    let others = values.filter(|value| !value.is_empty() && !column.agrees.contains(value));
    others.count() <= 1
}

#[cfg(test)]
mod tests {
    use tagma_proto::pb::delivery::v1::ConsentValue;

    use super::*;

    #[test]
    fn only_the_consent_warning_of_the_loaded_table_is_deferred() {
        let warning = "`members.sms` looks like marketing consent, but people who refuse still get";
        assert!(is_unbound_warning(warning, "members"));
        assert!(!is_unbound_warning(warning, "orders"));
        assert!(!is_unbound_warning("`members.sms` is empty", "members"));
    }

    #[test]
    fn a_third_value_makes_a_column_ambiguous() {
        let column = |values: &[&str]| ConsentColumn {
            agrees: vec!["yes".to_owned()],
            values: Vec::from_iter(values.iter().map(|value| ConsentValue {
                value: (*value).to_owned(),
                rows: 1,
            })),
            ..ConsentColumn::default()
        };
        assert!(is_unambiguous(&column(&["yes", "no", ""])));
        assert!(!is_unambiguous(&column(&["yes", "no", "weekly"])));
    }
}
