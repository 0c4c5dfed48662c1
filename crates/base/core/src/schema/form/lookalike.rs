//! The structure of a `lookalike` tag, whose model is trained again in every run.

use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{self, DeserializeOwned},
};

use crate::{
    catalog::codec,
    schema::{Name, TagDefinition, TagForm, TagKind},
    segment::Expr,
};

/// The settings of a `lookalike` tag.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LookalikeForm {
    /// The source audience, as written.
    pub source: String,
    /// The parsed form of `source`.
    #[serde(serialize_with = "encode_tree", deserialize_with = "decode_tree")]
    pub source_expr: Expr,
    /// The tags that the model may use.
    pub tags: Vec<Name>,
    /// An expression that names each of `tags`, through which lineage finds them.
    pub tags_expr: Expr,
    /// How the weights are fitted.
    pub model: LookalikeModel,
    /// Whether the people of the source audience get a score.
    pub include_source: bool,
}

/// Encodes an expression as nested bytes. [`TagForm`] has an untagged variant, so serde buffers it
/// while decoding, and that buffer cannot restore an expression's 128-bit numbers.
pub(super) fn encode_tree<T: Serialize, S: Serializer>(
    tree: &T,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    codec::encode(tree).serialize(serializer)
}

pub(super) fn decode_tree<'de, T: DeserializeOwned, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<T, D::Error> {
    let bytes = Vec::<u8>::deserialize(deserializer)?;
    codec::decode(&bytes, "expression of a tag").map_err(de::Error::custom)
}

/// How the weights of a lookalike model are fitted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LookalikeModel {
    /// Fits each tag on its own, from exact counts.
    #[default]
    NaiveBayes,
    /// Fits all tags together, by gradient boosting on a sample.
    Boosted,
}

impl LookalikeModel {
    /// All models.
    pub const ALL: [Self; 2] = [Self::NaiveBayes, Self::Boosted];

    /// The name in documents and in the API.
    pub fn name(self) -> &'static str {
        match self {
            Self::NaiveBayes => "naive_bayes",
            Self::Boosted => "boosted",
        }
    }
}

impl LookalikeForm {
    pub(super) const KIND: TagKind = TagKind::Int;

    pub(super) fn check_kind(kind: TagKind) -> Result<(), &'static str> {
        (kind == Self::KIND).then_some(()).ok_or("int")
    }

    /// The engine computes the scores, so there is no SQL.
    pub(super) fn sql(&self, _kind: TagKind) -> String {
        String::new()
    }
}

impl TagDefinition {
    /// Its form, if it is a `lookalike` tag.
    pub fn lookalike(&self) -> Option<&LookalikeForm> {
        let TagForm::Lookalike(form) = self.form.as_deref()? else {
            return None;
        };
        Some(form)
    }

    /// Whether the tag is defined by segment expressions instead of SQL.
    pub fn has_conditions(&self) -> bool {
        self.conditions().next().is_some()
    }

    /// The segment expressions that it reads: its rules, a lookalike's source and tags, or the
    /// [`super::ModelForm::conditions`] of a predicted tag.
    pub fn conditions(&self) -> impl Iterator<Item = &Expr> {
        let lookalike = self.lookalike().into_iter();
        let rules = self.rules.iter().map(|rule| &rule.expr);
        let lookalike = lookalike.flat_map(|form| [&form.source_expr, &form.tags_expr]);
        let model = self.model().into_iter().flat_map(|form| &form.conditions);
        rules.chain(lookalike).chain(model)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Document, parse_json_document};

    #[test]
    fn a_source_with_numbers_survives_the_log() {
        let form = serde_json::json!({"source": "spent > 900 OR rate < 0.5", "tags": ["a", "b"]});
        let document = serde_json::json!({"tag": "score", "lookalike": form});
        let Ok(Document::Tag(tag)) = parse_json_document(document, &[]) else {
            panic!("not a valid tag");
        };
        let decoded: TagDefinition = codec::decode(&codec::encode(&tag), "tag").unwrap();
        assert_eq!(decoded, tag);
    }
}
