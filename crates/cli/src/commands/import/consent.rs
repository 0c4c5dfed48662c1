//! Reports the columns of imported tables that the server enforces as marketing consent.

use tagma_proto::pb::{delivery::v1::ListConsentColumnsRequest, ingest::v1::ProposeImportResponse};

use super::{command::ImportSession, tables::table_name};

/// Returns them as `TABLE.COLUMN`. The import is complete by now, so a failure is only a warning.
pub(super) async fn report_consent_columns(
    session: &mut ImportSession<'_>,
    model: &ProposeImportResponse,
) -> Vec<String> {
    let mut columns = Vec::new();
    // A listing counts the values of each column, so other tables are not requested.
    for table in &model.tables {
        let request = ListConsentColumnsRequest {
            table: table_name(table).to_owned(),
            ..ListConsentColumnsRequest::default()
        };
        match session.connection.list_consent_columns(request).await {
            Ok(listed) => columns.extend(listed.columns),
            Err(error) => {
                let warning = format!("cannot list the consent columns: {error}");
                session.console.warn(vec![warning]);
                return Vec::new();
            }
        }
    }
    columns.retain(|column| column.state == "bound");
    let names = columns.iter().map(|column| {
        let name = format!("{}.{}", column.table, column.column);
        session.console.note(&format!(
            "`{name}` is enforced as consent to {} marketing: `{}` agrees, and a blank {}",
            column.medium,
            column.agrees.join("` or `"),
            if column.blank_agrees {
                "says nothing"
            } else {
                "says nothing, so only customers who have agreed get marketing"
            }
        ));
        name
    });
    names.collect()
}
