//! [`TagForm`]: every way to define a tag by structured settings instead of SQL or rules.

use serde::{Deserialize, Serialize};

use super::definition::RowForm;
use super::lookalike::LookalikeForm;
use super::manual::ManualForm;
use super::model::ModelForm;
use crate::schema::{Name, TableSchema, TagKind, TagSource};

/// A tag's structured definition. Its SQL, if it has any, is derived from it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TagForm {
    /// A score of similarity to an audience.
    Lookalike(LookalikeForm),
    /// Values that users set by hand.
    Manual(ManualForm),
    /// A prediction.
    Model(Box<ModelForm>),
    /// A computation over the rows of one table. It is stored without the variant's name.
    #[serde(untagged)]
    Rows(RowForm),
}

impl TagForm {
    /// Its key in a document.
    pub fn key(&self) -> &'static str {
        match self {
            Self::Lookalike(_) => "lookalike",
            Self::Manual(_) => "manual",
            Self::Model(form) => form.method.key(),
            Self::Rows(form) => form.computation.key(),
        }
    }

    /// The form, if it computes over the rows of one table.
    pub fn over_rows(&self) -> Option<&RowForm> {
        match self {
            Self::Rows(form) => Some(form),
            Self::Lookalike(_) | Self::Manual(_) | Self::Model(_) => None,
        }
    }

    /// The SQL of a tag of this kind; empty for lookalike and predicted tags.
    ///
    /// # Errors
    /// What is wrong with the row filter.
    pub fn sql(&self, kind: TagKind) -> Result<String, String> {
        match self {
            Self::Lookalike(form) => Ok(form.sql(kind)),
            Self::Rows(form) => form.sql(kind),
            Self::Manual(form) => Ok(form.sql(kind)),
            Self::Model(_) => Ok(String::new()),
        }
    }

    /// Checks a kind that the document gives.
    ///
    /// # Errors
    /// The kinds that the tag can have.
    pub fn check_kind(&self, kind: TagKind) -> Result<(), &'static str> {
        match self {
            Self::Lookalike(_) => LookalikeForm::check_kind(kind),
            Self::Manual(_) => Ok(()),
            Self::Model(form) => form.method.check_kind(kind),
            Self::Rows(form) => form.check_kind(kind),
        }
    }

    /// The tag's kind if its document specifies none.
    ///
    /// # Errors
    /// The column that the kind depends on, if `tables` do not have it.
    pub fn inferred_kind(&self, tables: &[TableSchema]) -> Result<TagKind, TagSource> {
        match self {
            Self::Lookalike(_) => Ok(LookalikeForm::KIND),
            Self::Manual(_) => Ok(TagKind::Category),
            Self::Model(form) => Ok(form.method.inferred_kind()),
            Self::Rows(form) => kind_of_rows(form, tables),
        }
    }
}

fn kind_of_rows(form: &RowForm, tables: &[TableSchema]) -> Result<TagKind, TagSource> {
    let table = form.rows.table.clone();
    let kind = form.inferred_kind(|column: &Name| {
        let mut named = tables.iter().filter(|known| known.name == table);
        named.find_map(|known| known.queried_type(column))
    });
    kind.map_err(|column| TagSource { table, column })
}
