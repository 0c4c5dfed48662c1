//! The YAML that declares a table and its identifier types.

use tagma_core::{
    document::ToDocument,
    schema::{Name, TableSchema},
};

/// One document per identifier type, with its entry of `priorities`; only those that
/// are to be made, with the keys that say how each compares. Then the table.
pub(crate) fn render(
    table: &TableSchema,
    priorities: &[u32],
    compares_by: impl Fn(&Name) -> Option<String>,
) -> String {
    let mut documents = Vec::new();
    for ((identifier, _), priority) in table.identifiers.iter().zip(priorities) {
        if let Some(keys) = compares_by(identifier) {
            // JSON strings are YAML strings.
            let name = serde_json::Value::from(identifier.as_str());
            documents.push(format!("identifier: {name}\n{keys}priority: {priority}\n"));
        }
    }
    documents.push(table.to_document().to_yaml());
    documents.join("---\n")
}

#[cfg(test)]
#[path = "document_tests.rs"]
mod tests;
