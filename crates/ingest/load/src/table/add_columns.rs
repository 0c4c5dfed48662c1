//! Adding columns to a table whose definition has `add_columns: true`.

use tagma_client::{Connection, Failure};
pub(crate) use tagma_core::schema::NewColumn;
use tagma_core::schema::{Name, Sensitivity};
use tagma_proto::pb::catalog::v1::{AddColumnsRequest, Column};

use super::target::{self, Target};

/// Adds `columns` to a table, all or none, and returns the table as it is afterwards. Requires the
/// `load` permission. A column that another client has added first keeps that client's type.
///
/// # Errors
/// As for every call; Invalid if the table has not opted in, a name is reserved, or the table would
/// have too many columns.
pub(crate) async fn add_columns(
    connection: &Connection,
    table: &Name,
    columns: &[NewColumn],
) -> Result<Target, Failure> {
    let columns = columns.iter().map(|column| Column {
        name: column.name.to_string(),
        r#type: column.column_type.to_string(),
        display_name: column.display_name.clone().unwrap_or_default(),
        sensitivity: if column.is_personal {
            Sensitivity::Sensitive.name()
        } else {
            ""
        }
        .to_owned(),
        ..Column::default()
    });
    let request = AddColumnsRequest {
        table: table.to_string(),
        columns: columns.collect(),
    };
    let table = connection.add_columns(request).await?.table;
    let table = table.unwrap_or_default();
    Ok(Target {
        table: target::from_wire(&table)?,
        first_types: target::first_types(&table),
        added_identifiers: target::added_identifiers(&table),
    })
}
