//! How one text file is read.

use encoding_rs::Encoding;
use tagma_cells::Spelling;
use tagma_core::{Message, schema::Name};

use super::Dialect;
use crate::read::layout::Layout;

/// The flags for text files, resolved for one of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct TextRules {
    pub(crate) dialect: Dialect,
    /// `None`: as a byte order mark says, else UTF-8.
    pub(crate) encoding: Option<&'static Encoding>,
    pub(crate) has_heading: bool,
    /// Names instead of the heading's; empty: those.
    pub(crate) columns: Vec<Name>,
    pub(crate) skip_rows: u64,
    /// Last rows that are not data; `None`: detected.
    pub(crate) skip_footer: Option<usize>,
    pub(crate) spelling: Spelling,
    /// Whether footers, wrapped values and the notation of numbers and dates are detected.
    pub(crate) detects: bool,
    /// The detected rows above the data, unless they are just one header row.
    pub(crate) layout: Option<Layout>,
    /// Whether a row of units or descriptions was detected below the header.
    pub(crate) has_units_row: bool,
    /// For each field, the detected mark before its values.
    pub(crate) marks: Vec<Option<char>>,
    /// What was detected, as sentences.
    pub(crate) decisions: Vec<Message>,
}

impl TextRules {
    /// The same for a file of one JSON object a line.
    pub(crate) fn for_json(&self) -> Self {
        Self {
            dialect: Dialect::whole_lines(),
            encoding: self.encoding,
            has_heading: false,
            skip_rows: self.skip_rows,
            spelling: self.spelling.of_dates(),
            detects: self.detects,
            ..Self::default()
        }
    }
}
